"""Measures ways to choose each night's samples while deployment drifts. See bench/NIGHTLY.md."""

import argparse
import json
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date, timedelta
from pathlib import Path
from typing import Any

import numpy as np
from nightly_model import Array, Classifier
from nightly_world import COMPONENTS, FACTORS, PHASES, SHAPE, SIGNS, UNKNOWN, TrainingSet, World, normalised
from scipy import stats
from service import Service, service

import hone

NIGHTLY_SAMPLES = 80
FIRST_DAY = date(2025, 1, 1)
GENERATOR = Path(__file__).with_name("nightly_generator.py")

BASELINES = ("original", "equal", "script")
CAMPAIGN_KEYS: dict[str, dict[str, Any]] = {
    "hone": {},
    "follow": {"follow_deployment": True},
    "weights": {"follow_deployment": True, "weights": "present"},
}
COMPARED_WITH = ("original", "equal", "script", "hone")


class Baseline:
    """An arm without Hone."""

    def __init__(self, name: str, world: World, seed: int) -> None:
        self._name = name
        self._declared = world.declared_shares()
        self._rng = np.random.default_rng([seed, 4])
        self._seen: list[Array] = []
        self._failed: list[Array] = []

    def _shares(self, factor: int) -> Array:
        if self._name == "equal":
            return np.ones(SHAPE[factor])
        if self._name == "original" or not self._seen:
            return self._declared[factor]

        def last_week(days: list[Array]) -> Array:
            levels = np.concatenate(days[-7:])[:, factor]
            return np.bincount(levels[levels != UNKNOWN], minlength=SHAPE[factor])

        # The script multiplies the week's counts by its error rates, and smooths both.
        seen = last_week(self._seen)
        failed = last_week(self._failed)
        error_rates = (failed + 5 * failed.sum() / seen.sum()) / (seen + 5)
        return np.asarray((seen + 20 * self._declared[factor]) * error_rates)

    def samples(self, night: int) -> tuple[list[int], Array]:
        """The cells of the new samples, by systematic sampling, and the weights of all samples."""
        shares = normalised(np.einsum("i,j,k", *map(self._shares, range(len(SHAPE)))))
        points = (np.arange(NIGHTLY_SAMPLES) + self._rng.random()) / NIGHTLY_SAMPLES
        cells = np.searchsorted(shares.cumsum()[:-1], points)
        return cells.tolist(), np.ones(NIGHTLY_SAMPLES * (night + 1))

    def post(self, _night: int, levels: Array, predictions: Array) -> None:
        """Records a day's results."""
        self._seen.append(levels)
        self._failed.append(levels[predictions != levels[:, 0]])


class Campaign:
    """An unattended campaign with the default policy."""

    def __init__(self, server: Service, world: World, keys: dict[str, Any]) -> None:
        factors = []
        for (name, levels), shares in zip(FACTORS.items(), world.declared_shares()):
            kind = "categorical" if name == "label" else "ordinal"
            factors.append({"name": name, "kind": kind, "levels": dict(zip(levels, shares.tolist()))})
        server.run("space", "put", "-", document={"name": "field", "factors": factors})
        server.run("policy", "put", "-", document={"name": "defaults"})

        campaign = {
            "name": "nightly",
            "space": "field",
            "policy": "defaults",
            "generator": "seeds",
            "unit_size": 512,
            "quota_by": "label",
            "learn_from": [{"model_line": "nightly"}],
        }
        server.run("campaign", "create", "-", document=campaign | keys)
        self._client = server.client
        self._is_weighted = "weights" in keys
        self._previous: hone.Dataset | None = None

    def samples(self, night: int) -> tuple[list[int], Array]:
        """The cells of the round's samples, and the weights of all samples."""
        self._round = self._client.wait_for_round("nightly", night + 1)
        data = hone.dataset(self._round.dataset, client=self._client)
        cells = []
        for sample in data.since(self._previous):
            levels = [names.index(sample.scenario[factor]) for factor, names in FACTORS.items()]
            cells.append(int(np.ravel_multi_index(levels, SHAPE)))

        self._previous = data
        return cells, np.array(data.weights()) if self._is_weighted else np.ones(len(data))

    def post(self, night: int, levels: Array, predictions: Array) -> None:
        """Posts a day's observations, and then the outcomes that begin the next round."""
        scenarios = [
            {factor: FACTORS[factor][level] for factor, level in zip(FACTORS, row) if level != UNKNOWN}
            for row in levels
        ]
        day = FIRST_DAY + timedelta(night)
        self._client.observe("field", scenarios, source="cars", start=day, end=day)

        outcomes = [
            {"example": f"{night}/{row}", "scenario": scenario, "label": scenario["label"], "prediction": f"c{sign}"}
            for row, (scenario, sign) in enumerate(zip(scenarios, predictions))
        ]
        with self._round.run(trained_on=self._round.dataset) as run:
            run.log(outcomes, eval_set=f"field@{night + 1}")


@contextmanager
def started(name: str, world: World, seed: int, options: argparse.Namespace) -> Iterator[Baseline | Campaign]:
    """An arm. Each campaign has a server of its own, so that it sees only its own observations."""
    if name in BASELINES:
        yield Baseline(name, world, seed)
        return

    rounds = options.nights * len(PHASES)
    keys = {"seed": seed, "rounds": rounds, "samples": rounds * NIGHTLY_SAMPLES, **CAMPAIGN_KEYS[name]}
    with tempfile.TemporaryDirectory() as folder, service(options.hone, Path(folder), "seeds", GENERATOR) as server:
        yield Campaign(server, world, keys)


def nightly_errors(arm: Baseline | Campaign, world: World, seed: int, nights: int) -> Iterator[float]:
    """Yields the error of each night's model."""
    data = TrainingSet(world, seed)
    model = Classifier(COMPONENTS, SIGNS)
    for night, phase in enumerate(np.repeat(list(PHASES), nights)):
        cells, weights = arm.samples(night)
        for cell in cells:
            data.add(cell)
        model.fit(np.array(data.inputs), np.array(data.labels), weights)
        yield world.error(model, phase)

        photographs = world.day(phase, seed, night)
        arm.post(night, photographs.levels, model.predict(photographs.inputs))


def print_table(errors: dict[str, Array]) -> None:
    """Prints the errors after the launch. Each arm's array is indexed by seed, phase and night."""
    means = {name: values[:, 1:].mean(axis=(1, 2)) for name, values in errors.items()}
    others = [name for name in COMPARED_WITH if name in errors]
    header = ["arm", "error", *(f"gain over `{name}`" for name in others), *list(PHASES)[1:]]
    rows = [header, ["---"] * len(header)]

    for name, values in errors.items():
        gains = ["" if other == name else interval(means[other] - means[name]) for other in others]
        by_phase = [f"{error:.1f}" for error in values[:, 1:].mean(axis=(0, 2))]
        rows.append([f"`{name}`", f"{means[name].mean():.1f} %", *gains, *by_phase])
    for row in rows:
        print("|", " | ".join(row), "|")


def interval(gains: Array) -> str:
    """The mean, with its 95 % interval if there are several seeds."""
    if len(gains) == 1:
        return f"{gains[0]:+.1f}"
    return f"{gains.mean():+.1f} ± {stats.sem(gains) * stats.t.ppf(0.975, len(gains) - 1):.1f}"


def main() -> None:
    arms = [*BASELINES, *CAMPAIGN_KEYS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has gtsrb")
    parser.add_argument("--arms", nargs="+", choices=arms, default=arms)
    parser.add_argument("--seeds", type=int, default=4)
    parser.add_argument("--first-seed", type=int, default=100)
    parser.add_argument("--nights", type=int, default=12, help="of each phase")
    parser.add_argument("--renders", type=int, default=40, help="of each cell, which all runs share")
    parser.add_argument("--store", type=Path, help="a JSON file that keeps finished runs, so that a rerun skips them")
    options = parser.parse_args()

    os.environ["SIGN_TEMPLATES"] = str((options.data / "gtsrb/Meta").resolve())
    world = World(options.data / "gtsrb", options.renders)
    runs = json.loads(options.store.read_text()) if options.store and options.store.exists() else {}

    def errors_of(name: str, seed: int) -> Array:
        key = f"{name}, seed {seed}, {options.nights} nights, {options.renders} renders"
        if key not in runs:
            with started(name, world, seed, options) as arm:
                runs[key] = list(nightly_errors(arm, world, seed, options.nights))
            if options.store:
                options.store.write_text(json.dumps(runs))
        return np.reshape(runs[key], (len(PHASES), options.nights))

    seeds = range(options.first_seed, options.first_seed + options.seeds)
    print_table({name: np.array([errors_of(name, seed) for seed in seeds]) for name in options.arms})


if __name__ == "__main__":
    main()
