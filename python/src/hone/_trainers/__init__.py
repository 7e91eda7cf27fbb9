"""Callbacks for training libraries: their hooks, the rows of an evaluation, and where those go."""
