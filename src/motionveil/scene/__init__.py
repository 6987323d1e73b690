"""What is in a video: plain data, and its file. Analysis writes a scene, and rendering reads it."""
