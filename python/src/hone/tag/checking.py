"""Collects human labels for real images: one pass for all factors, and a second one for surprising answers."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

from ..errors import HoneError
from .folder import Folder
from .judging import LEAST
from .page import serve
from .pictures import find, read
from .questions import Questions
from .terminal import ask

__all__ = ["check"]


def check(
    pictures: str,
    tagger: str = "tagger",
    *,
    count: int = 50,
    column: str = "",
    terminal: bool = False,
    port: int = 0,
    tell: Callable[[str], None] = lambda text: print(text, file=sys.stderr, flush=True),
) -> dict[str, Any]:
    """Asks a person to label ``count`` of the images, and returns when all are labelled.

    The questions appear on a page served on loopback only, or in the terminal. Each answer is saved immediately, so an
    interrupted session resumes where it stopped.
    """
    folder = Folder(tagger)
    learnt = folder.read()
    chosen = find(pictures, column).distinct[:count]
    if len(chosen) < LEAST:
        raise HoneError(f"{pictures} has {len(chosen)} distinct images, but shares need {LEAST} checked images")

    for _ in read(chosen):  # report an unreadable image now, not after fifty answers
        pass

    questions = Questions(folder, learnt, chosen)
    if terminal:
        ask(questions)
    else:
        serve(questions, port, tell)

    answered = sum(map(questions.done, range(len(chosen))))
    return {"checked": answered, "pictures": len(chosen), "tagger": tagger}
