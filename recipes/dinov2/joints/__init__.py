"""The sixth head on frozen DINOv2: joints. The pose network teaches it on clear photographs; it sees hard views."""
