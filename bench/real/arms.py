"""Runs every regime and arm of one task and seed against a server of its own, and prints a JSON line for each.

`bench real` starts this script; bench/REAL.md describes the regimes and arms.
"""

from __future__ import annotations

import argparse
import json
import logging
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from tasks import Predict, Task, load

import hone
from digits import Floats, Labels
from service import Service, service

SAMPLES, ROUNDS = 2000, 4
PROBES = 200  # evaluation samples a round, of the arm with the twin test
MAIN = "steer-1000"  # the regime that also has the ablations

Data = tuple[Floats, Labels]


@dataclass(frozen=True)
class Regime:
    """Which real examples a team has, as positions in the task's pool."""

    name: str
    labelled: Labels
    unlabelled: Labels
    trained: bool = False
    """Whether the labelled examples are in the training set."""


def regimes(task: Task, seed: int) -> Iterator[Regime]:
    """Smaller sets of real examples are parts of the larger ones."""
    order = np.random.default_rng(seed).permutation(len(task.rare))
    none = order[:0]
    for count in (1000, 200, 30):
        yield Regime(f"steer-{count}", order[:count], none)
    for count in (1000, 30):
        yield Regime(f"unlabelled-{count}", none, order[:count])
    for count in (1000, 200):
        yield Regime(f"trained-{count}", order[:count], none, trained=True)
    deployment, rest = order[:400], order[400:]
    yield Regime("rare", rest[~task.rare[rest]][:400], deployment, trained=True)


class Bench:
    """The arms of one task and seed."""

    def __init__(self, task: Task, server: Service, space: str, seed: int) -> None:
        self.task, self.server, self.space, self.seed = task, server, space, seed
        self._without_real: list[tuple[str, dict[str, float]]] = []
        self.uniform, self.tripled = (
            task.read(self.dataset(next(self.campaign(f"uniform{n}", "uniform", samples=n * SAMPLES, rounds=1))))
            for n in (1, 3)
        )

    def campaign(self, name: str, policy: str, **keys: Any) -> Iterator[hone.Round]:
        """Creates a campaign, whose model line has its name."""
        document = {"name": name, "space": self.space, "policy": policy, "generator": "generator", "seed": self.seed}
        document |= {"samples": SAMPLES, "rounds": ROUNDS, "quota_by": self.task.label}
        document |= {"learn_from": [{"model_line": name}], **keys}
        self.server.run("campaign", "create", "-", document=document)
        return self.server.client.rounds(name)

    def dataset(self, round: hone.Round) -> hone.Dataset:
        """The training samples up to a round."""
        return hone.dataset(round.dataset, client=self.server.client)

    def fit(self, made: Data, real: Labels, weights: Floats | None = None) -> Predict:
        """Trains on synthetic samples and some real examples."""
        inputs, labels = (np.concatenate([own, pool[real]]) for own, pool in zip(made, self.task.pool))
        return self.task.fit(inputs, labels, self.seed, weights)

    def measure(self, made: Data, regime: Regime, weights: Floats | None = None) -> dict[str, float]:
        """Accuracy on the test split, in percent: of all examples, and of the worst class."""
        inputs, labels = self.task.test
        predict = self.fit(made, regime.labelled if regime.trained else regime.labelled[:0], weights)
        correct = predict(inputs)[1].argmax(axis=1) == labels
        worst = (np.bincount(labels, correct) / np.bincount(labels)).min()
        return {"mean": 100 * float(correct.mean()), "worst": 100 * float(worst)}

    def validate(self, made: Data, regime: Regime, number: int) -> tuple[Predict, Labels, Any]:
        """The model of a round before the last, the real examples that it was not trained on, and which it gets right.

        Where real examples are trained on, the rounds take turns to hold out half of them.
        """
        held = regime.labelled[number % 2 :: 2] if regime.trained else regime.labelled
        predict = self.fit(made, np.setdiff1d(regime.labelled, held))
        inputs, labels = self.task.pool
        return predict, held, predict(inputs[held])[1].argmax(axis=1) == labels[held] if len(held) else held

    def oversample(self, regime: Regime) -> Data:
        """After a uniform round, each class gets samples in proportion to its smoothed error rate on real examples."""
        labels, random = self.tripled[1], np.random.default_rng(self.seed)
        chosen, rates = labels[:0], np.ones(labels.max() + 1)
        for number in range(ROUNDS):
            if number:
                _, held, correct = self.validate(self.some(chosen), regime, number)
                real = self.task.pool[1][held]
                errors, counts = (np.bincount(real, weights, len(rates)) for weights in (~correct, None))
                rates = (errors + 0.01 + 2 * np.mean(~correct)) / (counts + 2)
            left = np.setdiff1d(np.arange(len(labels)), chosen)
            odds = (rates / np.maximum(np.bincount(labels[left], minlength=len(rates)), 1))[labels[left]]
            chosen = np.concatenate([chosen, random.choice(left, SAMPLES // ROUNDS, False, odds / odds.sum())])
        return self.some(chosen)

    def mine(self, regime: Regime) -> Data:
        """After a uniform round, each round keeps the third of its candidates with the highest loss."""
        inputs, labels = self.tripled
        first, *later = np.array_split(np.random.default_rng(self.seed).permutation(len(labels)), ROUNDS)
        chosen = first[: SAMPLES // ROUNDS]
        for candidates in later:
            predict = self.fit(self.some(chosen), regime.labelled if regime.trained else chosen[:0])
            right = predict(inputs[candidates])[1][np.arange(len(candidates)), labels[candidates]]
            chosen = np.concatenate([chosen, candidates[np.argsort(right)[: SAMPLES // ROUNDS]]])
        return self.some(chosen)

    def some(self, at: Labels) -> Data:
        """Samples of the tripled uniform campaign, from which the two baselines above choose."""
        return self.tripled[0][at], self.tripled[1][at]

    def loop(self, regime: Regime, arm: str) -> tuple[Data, Floats]:
        """Follows a campaign by the strategy hone; returns its samples and their importance weights."""
        name, made = f"{arm}-{regime.name}", self.some(regime.labelled[:0])
        failures = arm in ("outcomes", "twins")
        evaluation = {"probe": PROBES} if arm == "twins" else {}
        for round in self.campaign(name, "small" if failures else "hone", evaluation=evaluation):
            data = self.dataset(round)
            inputs, labels = self.task.read(data[len(made[1]) :])
            made = np.concatenate([made[0], inputs]), np.concatenate([made[1], labels])
            if round.number == ROUNDS:
                break
            with hone.Run(space=self.space, model=f"{name}@{round.number}", client=self.server.client) as run:
                if arm == "scores":
                    predict = self.fit(made, regime.labelled if regime.trained else labels[:0])
                else:
                    predict, held, correct = self.validate(made, regime, round.number)
                    for example, scenario, right in zip(held, self.task.scenarios(held) if len(held) else [], correct):
                        run.log({"example": example, "scenario": scenario, "correct": right}, eval_set="real")
                if not failures:
                    run.log_scores(data, self.scores(predict, made, regime))
                if round.eval_dataset:
                    self.probe(predict, round.eval_dataset, run)
        return made, np.array(data.weights())

    def scores(self, predict: Predict, made: Data, regime: Regime) -> Any:
        """hone.usefulness with its defaults."""
        inputs, labels = self.task.pool
        real = np.concatenate([regime.labelled, regime.unlabelled])
        known = np.concatenate([labels[regime.labelled], np.full(len(regime.unlabelled), -1)])
        return hone.usefulness(*predict(made[0]), made[1], *predict(inputs[real]), known)

    def probe(self, predict: Predict, eval_set: str, run: hone.Run) -> None:
        """Posts outcomes on the synthetic evaluation samples of a round."""
        samples = list(hone.dataset(eval_set, client=self.server.client))
        inputs, labels = self.task.read(samples)
        for sample, right in zip(samples, predict(inputs)[1].argmax(axis=1) == labels):
            run.log({"sample": sample, "correct": right}, eval_set=eval_set)

    def blind(self, regime: Regime) -> list[tuple[str, dict[str, float]]]:
        """The results of the arms that real examples do not steer: equal in all regimes that do not train on any."""
        if not regime.trained and self._without_real:
            return self._without_real
        sets = {"uniform": self.uniform, "uniform x3": self.tripled, "hard mining": self.mine(regime)}
        results = [(arm, self.measure(made, regime)) for arm, made in sets.items()]
        if not regime.trained:
            self._without_real = results
        return results

    def run(self, regime: Regime) -> Iterator[tuple[str, dict[str, float]]]:
        """The results of the arms that a regime allows."""
        yield from self.blind(regime)
        arms = ["hone"]
        if len(regime.labelled):
            yield "oversampling", self.measure(self.oversample(regime), regime)
            arms += ["outcomes", *{MAIN: ["scores", "twins"], "trained-1000": ["scores"]}.get(regime.name, [])]
        for arm in arms:
            made, weights = self.loop(regime, arm)
            yield arm, self.measure(made, regime)
            if regime.name == MAIN and arm in ("hone", "outcomes"):
                for name, power in (("tempered", 0.5), ("full", 1)):
                    yield f"{arm}, {name} weights", self.measure(made, regime, weights**power / np.mean(weights**power))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("hone", "task", "data", "cache"):
        parser.add_argument(f"--{name}", required=True)
    parser.add_argument("--seed", type=int, required=True)
    given = parser.parse_args()
    logging.getLogger("hone").setLevel(logging.ERROR)  # with 30 real examples, classes without any are expected
    task = load(given.task, Path(given.data), Path(given.cache))
    with tempfile.TemporaryDirectory() as folder, service(given.hone, Path(folder), "generator", task.generator) as s:
        (Path(folder) / "space.yaml").write_text(task.space)
        space = json.loads(s.run("--output", "json", "space", "put", f"{folder}/space.yaml"))["name"]
        for policy in (
            {"name": "hone"},
            {"name": "small", "minimum_rows": 200},
            {"name": "uniform", "strategy": "uniform"},
        ):
            s.run("policy", "put", "-", document=policy)
        bench = Bench(task, s, space, given.seed)
        for regime in regimes(task, given.seed):
            for arm, result in bench.run(regime):
                line = {"task": given.task, "seed": given.seed, "regime": regime.name, "arm": arm, **result}
                print(json.dumps(line), flush=True)


if __name__ == "__main__":
    main()
