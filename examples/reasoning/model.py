"""A stand-in for a language model: it writes a calculation digit by digit, and learns by GRPO (arXiv 2402.03300)."""

import random
from bisect import bisect
from collections.abc import Callable
from typing import Any

import numpy as np

Entry = dict[str, Any]  # a problem of reasoning-gym
Context = tuple[int, ...]  # what the model sees when it writes a digit
Write = Callable[[Context, int], int]


class Model:
    """A softmax over the ten digits for each context. solve lays out the calculation, and verify scores its answer."""

    skill = 3.0
    learning_rate = 0.5

    def __init__(self, solve: Callable[[Entry, Write], str], verify: Callable[[str, Entry], float], seed: int) -> None:
        self.solve = solve
        self.verify = verify
        self.seed = seed
        self.random = random.Random(seed).random
        self.logits: dict[Context, Any] = {}
        self.cumulative: dict[Context, list[float]] = {}

    def rollout(self, entry: Entry) -> tuple[float, list[tuple[Context, int]]]:
        """Samples an answer. Returns its reward, and the digits that led to it."""
        steps = []

        def write(context: Context, right: int) -> int:
            if context not in self.logits:
                # This replaces pretraining, and is the only use of the right digit: the base model tends towards it.
                logits = np.random.default_rng([self.seed, *context]).normal(0, 2, 10)
                logits[right] += self.skill
                self.store([context], logits[None])

            digit = bisect(self.cumulative[context], self.random())
            steps.append((context, digit))
            return digit

        return self.verify(self.solve(entry, write), entry), steps

    def train(self, entry: Entry) -> tuple[float, ...]:
        """Takes one gradient step on a group of eight rollouts, and returns their rewards."""
        rewards, rollouts = zip(*(self.rollout(entry) for _ in range(8)))
        if min(rewards) == max(rewards):
            return rewards  # every advantage is 0, so the problem teaches nothing

        # A digit's credit is the sum of the advantages of the rollouts that wrote it in that context.
        advantages = (rewards - np.mean(rewards)) / np.std(rewards)
        credit: dict[Context, list[float]] = {}
        for advantage, steps in zip(advantages.tolist(), rollouts):
            for context, digit in steps:
                credit.setdefault(context, [0] * 10)[digit] += advantage

        # The policy gradient of a softmax: each digit's credit, minus its expected share of the context's credit.
        logits = np.array([self.logits[context] for context in credit])
        gradient = np.array(list(credit.values()))
        gradient -= gradient.sum(1, keepdims=True) * softmax(logits)
        self.store(list(credit), logits + self.learning_rate * gradient)
        return rewards

    def store(self, contexts: list[Context], logits: Any) -> None:
        """Sets the logits of contexts, and the cumulative probabilities from which rollout samples."""
        self.logits.update(zip(contexts, logits))
        self.cumulative.update(zip(contexts, softmax(logits).cumsum(1)[:, :-1].tolist()))


def softmax(logits: Any) -> Any:
    odds = np.exp(logits - logits.max(1, keepdims=True))
    return odds / odds.sum(1, keepdims=True)
