"""Evaluation outcomes and sample scores: their encoding, their upload, and slice discovery."""
