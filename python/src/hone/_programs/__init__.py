"""Generators and gates that are written in Python, and their protocol with a worker."""
