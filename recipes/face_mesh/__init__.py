"""Exports the embedded Attention Mesh. Nothing is trained."""
