"""The labelling questions in a terminal, which draws each image with coloured blocks."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from PIL import Image

from .pictures import decoded
from .questions import Questions

__all__ = ["ask", "drawn"]

COLUMNS = 64
"""The maximum image width. Each character shows two pixels, one above the other."""


def ask(questions: Questions) -> None:
    """Asks all unanswered questions. After Ctrl-C or Ctrl-D, the next session resumes there."""
    _ask_unanswered(questions)
    if questions.look_again():
        _ask_unanswered(questions)


def _ask_unanswered(questions: Questions) -> None:
    for number in range(len(questions.asked)):
        if not questions.done(number):
            _ask(questions, number)


def _ask(questions: Questions, number: int) -> None:
    """Draws an image, and asks for each factor that has no answer yet."""
    question = questions.asked[number]
    width, _ = os.get_terminal_size(sys.stderr.fileno()) if sys.stderr.isatty() else (80, 24)
    title = "Once more, please" if question.again else f"Image {number + 1} of {len(questions.asked)}"
    tell(f"\n{title}: {question.picture.path}\n")
    for line in drawn(question.picture.path, min(COLUMNS, width)):
        tell(line)

    for factor in question.factors:
        if factor in questions.answers[number]:
            continue

        choices = questions.choices(factor)
        tell("  ".join([f"{index} {choice}" for index, choice in enumerate(choices, 1)] + ["? cannot tell"]))
        while True:
            reply = input(f"{factor}: ").strip()
            is_number = reply.isdecimal() and 0 < int(reply) <= len(choices)
            level = choices[int(reply) - 1] if is_number else reply
            if reply and (level == "?" or level in choices):
                break
            tell(f"a number from 1 to {len(choices)}, the level itself, or ?")

        questions.say(number, {factor: "" if level == "?" else level})


def tell(text: str) -> None:
    """Prints to standard error, keeping standard output for scripts."""
    print(text, file=sys.stderr)


def drawn(path: Path, wide: int) -> Iterator[str]:
    """Renders the image as lines of half blocks."""
    picture = decoded(path.read_bytes(), str(path))
    height = max(2, round(wide * picture.height / picture.width / 2) * 2)
    resampling = Image.Resampling.BOX if picture.width > wide else Image.Resampling.NEAREST

    pixels = np.asarray(picture.resize((wide, height), resampling)).reshape(height // 2, 2, wide, 3)
    for upper, lower in pixels:
        yield "".join(map(_block, upper.tolist(), lower.tolist())) + "\x1b[0m"  # the code resets the colours


def _block(upper: list[int], lower: list[int]) -> str:
    """A half block with the upper pixel's colour as its foreground, and the lower one's as its background."""
    return "\x1b[38;2;{};{};{}m\x1b[48;2;{};{};{}m▀".format(*upper, *lower)
