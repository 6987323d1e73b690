"""Exports the embedded SAM 2.1. Nothing is trained."""
