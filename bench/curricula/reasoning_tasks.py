"""The tasks of reasoning.py. As a program, this is their generator.

An entry is one problem of reasoning-gym. A task's solver follows the written algorithm, but lets the simulated model
produce each digit: write(context, right) returns the model's digit, given the step's inputs and the correct digit.
"""

import itertools
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any

import numpy as np
import task as chain_sum
from reasoning_gym import create_dataset

import hone
from model import Entry, Model, Write

Cell = tuple[int, ...]  # a level of each factor


@dataclass
class Task:
    """problems takes a level of each factor, and returns a dataset of reasoning-gym."""

    factors: dict[str, range]
    problems: Callable[..., Any]
    solve: Callable[[Entry, Write], str]
    learning_rate: float

    def cells(self) -> list[Cell]:
        return list(itertools.product(*self.factors.values()))

    def base_model(self, seed: int) -> Model:
        model = Model(self.solve, self.problems(*self.cells()[0]).score_answer, seed)
        model.learning_rate = self.learning_rate
        return model

    def accuracy(self, model: Model, count: int) -> float:
        """Returns pass@1 on about count problems, equally many of each cell, whose seeds training does not use."""
        cells = self.cells()
        seeds = itertools.count(2**64)
        entries = (self.problems(*cell)[next(seeds)] for cell in cells * max(1, count // len(cells)))
        return float(np.mean([model.rollout(entry)[0] == 1 for entry in entries]))


def products(terms: int, digits: int) -> Any:
    return create_dataset("products", seed=0, min_terms=terms, max_terms=terms, min_digits=digits, max_digits=digits)


def multiply(entry: Entry, write: Write) -> str:
    """Long multiplication. The model writes the digits of the partial products, so all cells share their contexts."""
    product, *factors = entry["metadata"]["expression"].split(" * ")
    for factor in factors:
        digits = [int(digit) for digit in reversed(product)]
        total = 0
        for multiplier in map(int, factor):
            total *= 10
            carry = 0
            place = 1
            for digit in digits:
                context = (digit, multiplier, carry)
                carry, right = divmod(digit * multiplier + carry, 10)
                total += write(context, right) * place
                place *= 10
            total += carry * place
        product = str(total)
    return str(product)


def conversions(base: int, digits: int) -> Any:
    values = {"min_value": 10 ** (digits - 1), "max_value": 10**digits - 1}
    return create_dataset("base_conversion", seed=0, min_base=base, max_base=base + 1, **values)


def convert(entry: Entry, write: Write) -> str:
    """Repeated short division. The model writes the digits of the quotients, and must learn each base separately."""
    value = entry["metadata"]["decimal_value"]
    base = entry["metadata"]["target_base"]
    answer = ""
    while value and len(answer) < 24:  # wrong quotients need not shrink
        quotient = 0
        remainder = 0
        for digit in str(value):
            dividend = 10 * remainder + int(digit)
            right, remainder = divmod(dividend, base)
            is_leading_zero = quotient == right == 0
            if not is_leading_zero:
                quotient = 10 * quotient + write((base, dividend), right)
        answer = "0123456789abcdef"[remainder] + answer
        value = quotient
    return answer


TASKS = {
    "chain_sum": Task(
        factors={"terms": range(2, 9), "digits": range(1, 7)},
        problems=cache(chain_sum.problems),
        solve=chain_sum.solve,
        learning_rate=Model.learning_rate,
    ),
    "products": Task(
        factors={"terms": range(2, 4), "digits": range(1, 6)},
        problems=cache(products),
        solve=multiply,
        learning_rate=1.0,
    ),
    "base_conversion": Task(
        factors={"base": range(2, 16), "digits": range(2, 7)},
        problems=cache(conversions),
        solve=convert,
        learning_rate=1.0,
    ),
}


@hone.generator(version="1", outputs=["problem.json"], deterministic=True, settings={"task": list(TASKS)})
def make(draft: hone.Draft) -> dict[str, Any]:
    levels = {name: int(level) for name, level in draft.scenario.items()}
    return {"problem.json": TASKS[draft.settings["task"]].problems(**levels)[draft.seed]}


if __name__ == "__main__":
    hone.serve(make)
