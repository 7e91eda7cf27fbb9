"""Text from the server cannot control the terminal that shows it."""

import json
import logging

import pytest

from hone.errors import problem

HOSTILE = "old\x1b[2J\x1b]0;title\a\x9b\r"
SHOWN = "old[2J]0;title"


def test_warnings_have_no_control_characters(caplog: pytest.LogCaptureFixture) -> None:
    logging.getLogger("hone").warning("dataset %s: %s", "field@1", HOSTILE)
    assert caplog.messages == [f"dataset field@1: {SHOWN}"]


def test_errors_have_no_control_characters() -> None:
    document = {"detail": HOSTILE, "errors": [{"location": HOSTILE, "message": f"{HOSTILE} ({HOSTILE})"}]}
    error = problem(410, "application/problem+json", json.dumps(document).encode())
    assert str(error) == f"{SHOWN}\n  {SHOWN}: {SHOWN} ({SHOWN})"
    assert str(problem(500, "text/plain", HOSTILE.encode())) == SHOWN
