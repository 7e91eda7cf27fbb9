"""Evaluation outcomes and sample scores: their encoding, the runs that log them, and slice discovery."""
