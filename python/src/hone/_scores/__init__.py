"""Scores and weights of training samples, and the choice of real examples to label.

``scores`` and ``labelling`` have the public functions. The other modules need numpy, so they are imported on first use.
"""
