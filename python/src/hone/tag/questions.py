"""The labelling questions about real images, and their answers."""

from __future__ import annotations

import math
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from ..errors import HoneError
from .folder import Folder, Learnt, views
from .judging import LEAST, NONE, doubted
from .pictures import Picture

__all__ = ["Question", "Questions"]

RECHECK_SHARE = 0.1
"""The maximum fraction of each factor's answers that is asked again: about the human error rate."""


@dataclass(frozen=True)
class Question:
    """An image, and the factors that a person is asked about."""

    picture: Picture
    factors: tuple[str, ...]
    again: bool = False  # a second look at answers that the taggers doubt


class Questions:
    """The state of a labelling session, shared by the web page and the terminal."""

    def __init__(self, folder: Folder, learnt: Learnt, pictures: Sequence[Picture]) -> None:
        self.folder = folder
        self.learnt = learnt
        # A question's number is its index in asked and in answers. An answer maps factors to levels.
        self.asked = [Question(picture, tuple(learnt.factors)) for picture in pictures]
        saved = folder.answers()
        self.answers = [self._answers_to(question, saved.get(question.picture.digest, {})) for question in self.asked]

        # Compute the features in the background while the person answers, since encoders are slow.
        self._features = ThreadPoolExecutor(1).submit(
            lambda: folder.seen(views(learnt.encoders), pictures, lambda _: None)
        )

    @staticmethod
    def _answers_to(question: Question, levels: dict[str, str]) -> dict[str, str]:
        return {factor: levels[factor] for factor in question.factors if factor in levels}

    def done(self, number: int) -> bool:
        """Whether that question has all of its answers."""
        return len(self.answers[number]) == len(self.asked[number].factors)

    def say(self, number: int, levels: dict[str, str]) -> None:
        """Saves an answer: a level per factor, or ``""`` if the person cannot tell."""
        question = self.asked[number]
        for factor, level in levels.items():
            if factor not in question.factors or level not in ("", *self.choices(factor)):
                raise HoneError(f"{factor}={level} is not a valid answer to any question")

        self.folder.say(question.picture, levels)
        self.answers[number] |= levels

    def choices(self, factor: str) -> list[str]:
        """The allowed answers for a factor."""
        return [*self.learnt.factors[factor].levels, NONE]

    def look_again(self) -> int:
        """Adds a question for each image with answers that the taggers find unlikely, and returns their number.

        The person sees neither their earlier answer nor the tagger's prediction.
        """
        first_pass = [number for number, question in enumerate(self.asked) if not question.again]
        features = self._features.result()

        suspect: dict[int, list[str]] = {}  # the factors to ask again, by question
        for name, factor in self.learnt.factors.items():
            answered = [number for number in first_pass if self.answers[number].get(name)]
            if len(answered) < LEAST:
                continue

            rows = {view: matrix[answered] for view, matrix in features.items()}
            levels = [self.answers[number][name] for number in answered]
            most = math.ceil(RECHECK_SHARE * len(answered))
            for position in doubted(factor, rows, levels, most):
                suspect.setdefault(answered[position], []).append(name)

        for number, names in sorted(suspect.items()):
            self.asked.append(Question(self.asked[number].picture, tuple(names), again=True))
        self.answers += [{} for _ in suspect]
        return len(suspect)
