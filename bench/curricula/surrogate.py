"""Compares ways to choose a simulator's inputs by the errors of the surrogate that they train. See CURRICULA.md.

Each way is an arm. Its gain is the multiple of its samples that uniform sampling needs to reach the same error.
A point is an input of the simulator, with each factor scaled to the range from 0 to 1.
"""

import argparse
import json
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property, partial
from pathlib import Path

import numpy as np
from scipy import stats
from service import Service, service
from surrogate_model import Array, Model
from surrogate_simulators import SIMULATORS

import hone

# The uniform arms, and the multiple of the budget of samples that each gets.
MULTIPLES = {"uniform": 1, "uniform, 2 times": 2, "uniform, 4 times": 4}
CANDIDATES_PER_SAMPLE = 50
# Lower seeds were used to choose the rule of tail.
FIRST_SEED = 1000
# These keep random streams apart: the test points from the training points, and SBAL's second model from its first.
TRAINING_STREAM = 1
TEST_STREAM = 2
SECOND_MODEL_OFFSET = 2**16


class Task:
    """A simulator with standardised outputs, and its test set."""

    def __init__(self, name: str, test_size: int) -> None:
        self.name = name
        self.simulator = SIMULATORS[name]
        self.factors = len(self.simulator.ranges)
        self.test_points = np.random.default_rng([0, TEST_STREAM]).random((test_size, self.factors))
        outputs = self.simulator(self.test_points)
        self.mean = outputs.mean(axis=0)
        self.deviation = outputs.std(axis=0)
        self.test_outputs = self.standardised(outputs)

    def standardised(self, outputs: Array) -> Array:
        return np.asarray((outputs - self.mean) / self.deviation)

    def simulate(self, points: Array) -> Array:
        return self.standardised(self.simulator(points))

    def new_model(self, seed: int) -> Model:
        return Model(self.factors, len(self.mean), seed)

    def score(self, model: Model) -> list[float]:
        """The 99th percentile and the mean of a model's errors."""
        errors = model.errors(self.test_points, self.test_outputs)
        return [float(np.quantile(errors, 0.99)), float(errors.mean())]


@dataclass(frozen=True)
class Trial:
    """What the arms of one seed share. Each arm is a method that returns its last model."""

    task: Task
    seed: int
    samples: int
    rounds: int

    @cached_property
    def _uniform_data(self) -> tuple[Array, Array]:
        rng = np.random.default_rng([self.seed, TRAINING_STREAM])
        points = rng.random((max(MULTIPLES.values()) * self.samples, self.task.factors))
        return points, self.task.simulate(points)

    def uniform(self, multiple: int) -> Model:
        points, outputs = self._uniform_data
        end = multiple * self.samples
        return self._without_feedback(points[:end], outputs[:end])

    def sobol(self) -> Model:
        sequence = stats.qmc.Sobol(self.task.factors, seed=self.seed)
        # Sobol points come in powers of two: draw the next one above the budget.
        points = sequence.random_base2(self.samples.bit_length())[: self.samples]
        return self._without_feedback(points, self.task.simulate(points))

    def _without_feedback(self, points: Array, outputs: Array) -> Model:
        """Trains in rounds like the other arms, so that every arm gets the same number of steps."""
        model = self.task.new_model(self.seed)
        for number in range(1, self.rounds + 1):
            end = len(points) * number // self.rounds
            model.train(points[:end], outputs[:end])
        return model

    def sbal(self) -> Model:
        """Stochastic batch active learning: draws candidates in proportion to the variance between two models."""
        rng = np.random.default_rng([self.seed, TRAINING_STREAM])
        models = [self.task.new_model(self.seed), self.task.new_model(self.seed + SECOND_MODEL_OFFSET)]
        size = self.samples // self.rounds
        points: list[Array] = []
        outputs = []
        for _ in range(self.rounds):
            candidates = rng.random((CANDIDATES_PER_SAMPLE * size, self.task.factors))
            chosen = candidates[:size]
            if points:
                variance = np.var([model(candidates) for model in models], axis=0, dtype=float).mean(axis=1)
                chosen = rng.choice(candidates, size, replace=False, p=variance / variance.sum())

            points.append(chosen)
            outputs.append(self.task.simulate(chosen))
            for model in models:
                model.train(np.vstack(points), np.vstack(outputs))
        return models[0]

    def tail(self, server: Service) -> Model:
        """Follows a campaign with the built-in policy tail, which targets the largest errors.

        It tests each sample before it trains on it.
        """
        model = self.task.new_model(self.seed)
        for round in server.client.rounds(self._create_campaign(server)):
            samples = list(hone.dataset(round.dataset, client=server.client))
            points = np.array([self.task.simulator.point(sample.scenario) for sample in samples])
            simulated = np.array([json.loads(sample.members["outputs.json"]) for sample in samples])
            outputs = self.task.standardised(simulated)

            # The dataset is cumulative. Report the errors on this round's samples, which the tested model has not seen.
            tested = model
            unseen = np.flatnonzero([sample.round == round.number for sample in samples])
            if round.number == 1:
                # No trained model exists yet. Half of the round trains one, which is then discarded, so that this arm
                # gets no extra steps.
                seen, unseen = np.array_split(unseen, 2)
                tested = self.task.new_model(self.seed)
                tested.train(points[seen], outputs[seen])

            with round.run(eval_set=round.dataset) as run:
                for index, error in zip(unseen, tested.errors(points[unseen], outputs[unseen])):
                    run.log({"sample": samples[index], "unseen": True, "loss": error})
            model.train(points, outputs)
        return model

    def _create_campaign(self, server: Service) -> str:
        factors = [{"name": name, "range": ends} for name, ends in self.task.simulator.ranges.items()]
        server.run("space", "put", "-", document={"name": self.task.name, "factors": factors})

        name = f"{self.task.name}-{self.seed}"
        campaign = {
            "name": name,
            "space": self.task.name,
            "generator": "simulator",
            "policy": "tail",
            "seed": self.seed,
            "samples": self.samples,
            "rounds": self.rounds,
            "learn_from": [{"model_line": name}],
            "gates": [{"media": {"may_repeat": True}}],
        }
        server.run("campaign", "create", "-", document=campaign)
        return name

    def arms(self, server: Service) -> dict[str, Callable[[], Model]]:
        return {
            **{name: partial(self.uniform, multiple) for name, multiple in MULTIPLES.items()},
            "Sobol points": self.sobol,
            "SBAL": self.sbal,
            "Hone, `tail`": partial(self.tail, server),
        }


def log_gains(log_errors: Array) -> Array:
    """Returns the logarithm of each arm's gain, given the logarithm of its error. The uniform arms come first.

    They define a curve of log error over log multiple, which is interpolated linearly and inverted. Beyond its ends,
    the curve continues with its mean slope. If it does not fall, there are no gains.

    With uniform errors of 0.4, 0.2 and 0.1 at 1, 2 and 4 times, an error of 0.2 is a gain of 2, and 0.05 one of 8.
    """
    log_multiples = np.log(list(MULTIPLES.values()))
    curve = log_errors[: len(log_multiples)]
    if np.any(np.diff(curve) >= 0):
        return np.full_like(log_errors, np.nan)

    slope = (curve[-1] - curve[0]) / log_multiples[-1]
    clipped = log_errors.clip(curve[-1], curve[0])
    # np.interp needs ascending values, so the errors are negated. The second term extrapolates.
    return np.asarray(np.interp(-clipped, -curve, log_multiples) + (log_errors - clipped) / slope)


def mean_log_gains(log_errors: Array) -> Array:
    """Reduces log errors by (task, seed, arm, statistic) to log gains by (arm, statistic)."""
    over_seeds = log_errors.mean(axis=1)  # (task, arm, statistic)
    by_task = np.apply_along_axis(log_gains, 1, over_seeds)  # along the arms; the same shape
    return np.asarray(by_task.mean(axis=0))


def jackknife_factors(log_errors: Array) -> Array:
    """Returns f by (arm, statistic), such that a gain's 95 % interval is gain / f to gain * f.

    The standard error is sqrt(seeds - 1) times the deviation of the estimates that each leave out one seed.
    """
    seeds = log_errors.shape[1]
    replicates = [mean_log_gains(np.delete(log_errors, seed, axis=1)) for seed in range(seeds)]
    return np.asarray(np.exp(stats.t.ppf(0.975, seeds - 1) * np.std(replicates, axis=0) * np.sqrt(seeds - 1)))


def print_table(title: str, arms: list[str], errors: Array) -> None:
    """Prints geometric means. The axes of errors are task, seed, arm and statistic (the p99, then the mean)."""
    logs = np.log(errors)
    interval_factors = jackknife_factors(logs)
    gains = np.exp(mean_log_gains(logs))
    means = np.exp(logs.mean(axis=(0, 1)))

    print(f"\n| {title} | p99 error | gain | mean error | gain |\n| --- | --- | --- | --- | --- |")
    for index, arm in enumerate(arms):
        cells = [arm]
        for mean, gain, factor in zip(means[index], gains[index], interval_factors[index]):
            cells.append(f"{mean:#.3g}")
            cells.append("" if arm in MULTIPLES else f"{gain:.2f} ({gain / factor:.2f} to {gain * factor:.2f})")
        print("|", " | ".join(cells), "|", flush=True)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--simulators", nargs="+", choices=SIMULATORS, default=list(SIMULATORS))
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--samples", type=int, default=4000)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--test", type=int, default=20_000, help="the size of the test set")
    parser.add_argument("--store", type=Path, help="a JSON file that keeps finished runs, which are not repeated")
    arguments = parser.parse_args()
    if arguments.seeds < 2:
        parser.error("an interval needs --seeds 2 or more")
    return arguments


def compare(arguments: argparse.Namespace, server: Service, store: Path) -> None:
    scores = json.loads(store.read_text()) if store.exists() else {}
    errors = []
    for name in arguments.simulators:
        task = Task(name, arguments.test)
        task_errors = []
        for seed in range(FIRST_SEED, FIRST_SEED + arguments.seeds):
            arms = Trial(task, seed, arguments.samples, arguments.rounds).arms(server)
            finished = scores.setdefault(f"{name} {seed} {arguments.samples} {arguments.rounds} {arguments.test}", {})
            for arm, train in arms.items():
                if arm not in finished:
                    finished[arm] = task.score(train())
                    store.write_text(json.dumps(scores))
            task_errors.append([finished[arm] for arm in arms])

        print_table(name, list(arms), np.array([task_errors]))
        errors.append(task_errors)
    if len(errors) == len(SIMULATORS):
        print_table("all three", list(arms), np.array(errors))


def main() -> None:
    arguments = parse_arguments()
    generator = Path(__file__).with_name("surrogate_simulators.py")
    with (
        tempfile.TemporaryDirectory() as folder,
        service(arguments.hone, Path(folder), "simulator", generator) as server,
    ):
        compare(arguments, server, arguments.store or Path(folder, "scores.json"))


if __name__ == "__main__":
    main()
