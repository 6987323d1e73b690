"""The embedded DINOv2 and its head for people: ``make dinov2 DATA=folder``."""
