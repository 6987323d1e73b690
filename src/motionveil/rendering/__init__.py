"""The second pass: what to cover, according to a scene, and what to draw there. No network runs here."""
