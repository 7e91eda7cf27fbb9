"""Measures what the default policy gains from pass-or-fail outcomes on unseen samples. See CURRICULA.md.

A point is an input of the simulator, with each factor scaled to the range from 0 to 1.
"""

import argparse
import json
import tempfile
from pathlib import Path

import numpy as np
from scipy import linalg, spatial, stats
from service import Service, service
from sklearn.linear_model import LogisticRegression
from surrogate_model import Array
from unseen_simulators import SIMULATORS

import hone

# Lower seeds were used to choose the rule.
FIRST_SEED = 1000
# Each condition sets the tolerance so that a model of Halton points fails about this often.
FAILURE_RATES = {"rare": 0.04, "frequent": 0.3}
# The settings of the baseline.
CANDIDATES_PER_SAMPLE = 8
UNSTEERED_SHARE = 0.2


class Model:
    """Kernel ridge regression, with a Matérn kernel."""

    def __init__(self, points: Array, outputs: Array) -> None:
        self.points = points
        self.mean = outputs.mean(axis=0)
        regularised = self._kernel(points) + 1e-4 * np.eye(len(points))
        self.weights = linalg.solve(regularised, outputs - self.mean, assume_a="pos")

    def _kernel(self, points: Array) -> Array:
        typical_distance = np.sqrt(points.shape[1] / 6)
        distances = spatial.distance.cdist(points, self.points) / typical_distance
        return np.asarray((1 + distances) * np.exp(-distances))

    def errors(self, points: Array, outputs: Array) -> Array:
        batches = np.array_split(points, 1 + len(points) // 100)  # these fit the CPU's cache
        predicted = np.vstack([self._kernel(batch) @ self.weights for batch in batches]) + self.mean
        return np.asarray(np.linalg.norm(predicted - outputs, axis=1))


def fitted_chances(tested: Array, failed: Array, candidates: Array) -> Array:
    """Predicts the candidates' chances of failure, by logistic regression on the factors and their squares."""
    if failed.all() or not failed.any():
        return np.ones(len(candidates))

    centred = 2 * np.vstack([tested, candidates]) - 1
    known, unknown = np.split(np.hstack([centred, 2 * centred**2]), [len(tested)])
    return np.asarray(LogisticRegression(C=0.5).fit(known, failed).predict_proba(unknown)[:, 1])


class Task:
    """A simulator and its test set. Each arm is a method that returns its last model's errors on that set."""

    def __init__(self, name: str, server: Service, arguments: argparse.Namespace) -> None:
        self.name = name
        self.server = server
        self.arguments = arguments
        self.simulator = SIMULATORS[name]
        points = np.random.default_rng(0).random((arguments.test, len(self.simulator.ranges)))
        self.test = points, self.simulator(points)

        factors = [{"name": factor, "range": ends} for factor, ends in self.simulator.ranges.items()]
        server.run("space", "put", "-", document={"name": name, "factors": factors})

    def halton(self, seed: int) -> Array:
        points = stats.qmc.Halton(len(self.simulator.ranges), seed=seed).random(self.arguments.samples)
        return Model(points, self.simulator(points)).errors(*self.test)

    def unsteered(self, seed: int) -> Array:
        name = self._create_campaign("uniform", seed, policy="uniform", rounds=1)
        _, points, outputs = self._read(next(iter(self.server.client.rounds(name))).dataset)
        return Model(points, outputs).errors(*self.test)

    def by_chance(self, seed: int, tolerance: float) -> Array:
        """The baseline, without Hone: chooses among Halton points in proportion to their fitted chance of failure."""
        rng = np.random.default_rng(seed)
        sequence = stats.qmc.Halton(len(self.simulator.ranges), seed=seed)
        size = self.arguments.samples // self.arguments.rounds
        points = sequence.random(size)
        outputs = self.simulator(points)
        first_tested = size // 2
        failed: Array = np.empty(0, bool)

        for _ in range(self.arguments.rounds - 1):
            seen = first_tested + len(failed)
            errors = Model(points[:seen], outputs[:seen]).errors(points[seen:], outputs[seen:])
            failed = np.append(failed, errors > tolerance)

            candidates = sequence.random(CANDIDATES_PER_SAMPLE * size)
            chances = fitted_chances(points[first_tested:], failed, candidates)
            odds = UNSTEERED_SHARE + (1 - UNSTEERED_SHARE) * chances / chances.mean()
            chosen = rng.choice(candidates, size, replace=False, p=odds / odds.sum())
            points = np.vstack([points, chosen])
            outputs = np.vstack([outputs, self.simulator(chosen)])
        return Model(points, outputs).errors(*self.test)

    def steered(self, seed: int, policy: str, condition: str, tolerance: float) -> Array:
        name = self._create_campaign(f"{policy}-{condition}", seed, policy, self.arguments.rounds)
        for round in self.server.client.rounds(name):
            samples, points, outputs = self._read(round.dataset)
            unseen = np.array([sample.round == round.number for sample in samples])
            if round.number == 1:  # no model exists yet, so half of the round trains one
                unseen[: len(unseen) // 2] = False

            errors = Model(points[~unseen], outputs[~unseen]).errors(points[unseen], outputs[unseen])
            with round.run(eval_set=round.dataset, trained_on=round.dataset) as run:
                for index, error in zip(np.flatnonzero(unseen), errors):
                    failed = bool(error > tolerance)
                    result = {"loss": float(failed)} if policy == "tail" else {"correct": not failed}
                    run.log({"sample": samples[index], "unseen": True, **result})
        return Model(points, outputs).errors(*self.test)

    def _read(self, dataset: str) -> tuple[list[hone.Sample], Array, Array]:
        samples = list(hone.dataset(dataset, client=self.server.client))
        points = np.array([self.simulator.point(sample.scenario) for sample in samples])
        return samples, points, np.array([json.loads(sample.members["outputs.json"]) for sample in samples])

    def _create_campaign(self, arm: str, seed: int, policy: str, rounds: int) -> str:
        name = f"{self.name}-{arm}-{seed}"
        campaign = {
            "name": name,
            "space": self.name,
            "generator": "simulator",
            "policy": policy,
            "seed": seed,
            "samples": self.arguments.samples,
            "rounds": rounds,
            "unit_size": 512,
            "learn_from": [{"model_line": name}],
            "gates": [{"media": {"may_repeat": True}}],
        }
        self.server.run("campaign", "create", "-", document=campaign)
        return name


def reduction(control: Array, rates: Array) -> str:
    """Formats how many per cent fewer failures an arm has, with its 95 % interval over the seeds."""
    gains = 100 * (control - rates) / control.mean()
    return f"{gains.mean():+.0f} ± {stats.sem(gains) * stats.t.ppf(0.975, len(gains) - 1):.0f}"


def compare(task: Task, seeds: range) -> None:
    """Prints a row for each condition."""
    calibration = task.halton(seed=0)
    halton = [task.halton(seed) for seed in seeds]
    unsteered = [task.unsteered(seed) for seed in seeds]
    for condition, rate in FAILURE_RATES.items():
        tolerance = float(np.quantile(calibration, 1 - rate))
        by_chance = [task.by_chance(seed, tolerance) for seed in seeds]
        tail = [task.steered(seed, "tail", condition, tolerance) for seed in seeds]
        default = [task.steered(seed, "hone", condition, tolerance) for seed in seeds]
        control, *others = (np.array([halton, unsteered, by_chance, tail, default]) > tolerance).mean(axis=2)
        cells = [task.name, f"{100 * control.mean():.1f} %", *(reduction(control, rates) for rates in others)]
        print("|", " | ".join(cells), "|", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--simulators", nargs="+", choices=SIMULATORS, default=list(SIMULATORS))
    parser.add_argument("--seeds", type=int, default=6)
    parser.add_argument("--samples", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--test", type=int, default=10_000, help="the size of the test set")
    arguments = parser.parse_args()
    if arguments.seeds < 2:
        parser.error("an interval needs --seeds 2 or more")

    generator = Path(__file__).with_name("unseen_simulators.py")
    with (
        tempfile.TemporaryDirectory() as folder,
        service(arguments.hone, Path(folder), "simulator", generator) as server,
    ):
        print("| simulator | failure rate with Halton points | `uniform` | baseline | `tail` | default policy |")
        print("| --- " * 6 + "|")
        for name in arguments.simulators:
            compare(Task(name, server, arguments), range(FIRST_SEED, FIRST_SEED + arguments.seeds))


if __name__ == "__main__":
    main()
