"""Clips as network input: decoded once, then sampled and cropped."""
