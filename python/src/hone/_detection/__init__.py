"""Outcomes and targets from boxes, keypoints and masks.

``detection`` and ``target_comparison`` have the public functions. The other modules need numpy, so they are imported on
first use.
"""
