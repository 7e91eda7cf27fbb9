"""Your folder of images, and how it is used. After an edit, hone run starts new campaigns."""

FOLDER = "data"
"""Images with VOC, COCO or YOLO labels, in any layout. A relative path starts at the project's folder."""
LABELS = 10
"""The images that keep their labels, including those that the generator cuts from."""
IMAGES = 600
"""The most images to use."""
SIDE = 222
"""Images are resized to about SIDE x SIDE pixels, at their aspect ratio."""
SPLIT_SEED = 0
"""Decides which images are held out, and which ones the generator cuts from."""
