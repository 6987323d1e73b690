"""The first pass: networks find what is in keyframes, and tracking and refinement turn that into a scene."""
