"""DINOv2, fine-tuned on COCO to find people, their outlines and their joints.

`pack` and `export` need motionveil. The rest needs only PyTorch, Transformers and OpenCV, to run on any GPU server.
"""
