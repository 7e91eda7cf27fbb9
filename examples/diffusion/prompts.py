"""Turns a scenario of space.yaml into a prompt."""

from collections.abc import Mapping
from typing import Any


def prompt(scenario: Mapping[str, Any]) -> str:
    """For example, "a red circle at night"."""
    when = {"day": "by day", "night": "at night"}[scenario["light"]]
    return f"a {scenario['colour']} {scenario['shape']} {when}"
