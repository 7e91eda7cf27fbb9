"""The client of a campaign: rounds, label requests, streams of problems, and projects in notebooks."""
