"""Runs every arm of one task and seed against a server of its own, and prints a JSON line for each result.

`bench real` starts this script; bench/REAL.md describes the arms.
"""

from __future__ import annotations

import argparse
import json
import logging
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import classification
import numpy as np
from PIL import Image
from service import Service, service
from task import Data, Task

import hone

# An arm is one way to train a model. Throughout, made is the generated samples, and labelled lists the rows of the
# task's pool of real examples whose labels may be used.

ROUNDS = 4
WITHHELD = (0, 100, 1000)  # labels that may not be trained on


def joined(*parts: Data) -> Data:
    return np.concatenate([part[0] for part in parts]), np.concatenate([part[1] for part in parts])


def taken(data: Data, rows: Any) -> Data:
    return data[0][rows], data[1][rows]


class Bench:
    """The arms of one task and seed. times is how many times the usual samples the largest arm has."""

    def __init__(self, task: Task, server: Service, space: str, seed: int, times: int) -> None:
        self.task, self.server, self.space, self.seed = task, server, space, seed
        self.samples: int = task.campaign["samples"]
        self.campaigns = 0
        order = np.random.default_rng([seed, 1]).permutation(len(task.pool[1])).tolist()
        self.random: list[int] = task.given + [row for row in order if row not in task.given]
        """The pool's rows in the order in which random labelling takes them."""
        uniform = [made for _, made, _ in self.rounds("uniform", times)]
        self.uniform, self.tripled = uniform[:ROUNDS], uniform[-1]
        self.first = self.fit(uniform[0], task.given)
        """The model after the first round, which is the same in all arms."""

    def rounds(self, policy: str, times: int = 1) -> Iterator[tuple[hone.Dataset, Data, hone.Run]]:
        """Creates a campaign. Yields each round's samples so far, and the run that is sealed before the next round."""
        self.campaigns += 1
        name, client = f"{policy}{self.campaigns}", self.server.client
        document = {"name": name, "space": self.space, "policy": policy, "generator": "generator", "seed": self.seed}
        document |= {**self.task.campaign, "samples": times * self.samples, "rounds": times * ROUNDS}
        self.server.run("campaign", "create", "-", document=document | {"learn_from": [{"model_line": name}]})
        made, previous = taken(self.task.pool, slice(0)), None
        for round in client.rounds(name):
            data = hone.dataset(round.dataset, client=client)
            made, previous = joined(made, self.task.read(data.since(previous))), data
            with hone.Run(space=self.space, model=f"{name}@{round.number}", trained_on=data, client=client) as run:
                yield data, made, run

    def share(self, labelled: list[int]) -> float:
        """The tuned share for the nearest number of labels."""
        return self.task.shares[min(self.task.shares, key=lambda count: abs(np.log(count / max(1, len(labelled)))))]

    def fit(self, made: Data, labelled: list[int], **settings: Any) -> Any:
        """Trains for a number of steps in proportion to the samples, but at least half of the last round's."""
        effort = max(0.5, len(made[1]) / self.samples) if len(made[1]) else 1
        defaults = {"share": self.share(labelled), "effort": effort}
        return self.task.fit(made, taken(self.task.pool, labelled), **defaults | settings)

    def loop(self, labels: int, *, tilt: bool, choose: bool) -> tuple[Data, list[int]]:
        """The samples and the labelled rows after the last round. Each earlier round adds a third of the labels."""
        labelled = list(self.task.given)
        rounds = self.rounds("hone") if tilt else ((None, made, None) for made in self.uniform)
        for number, (data, made, run) in enumerate(rounds, 1):
            if number == ROUNDS:
                continue
            # Train on the samples so far, label more rows, and post the scores that tilt the next round.
            model = self.first if np.array_equal(made[0], self.uniform[0][0]) else self.fit(made, labelled)
            if n := (labels - len(labelled)) // (ROUNDS - number):
                labelled += self.task.choose(model, n, labelled) if choose else self.random[len(labelled) :][:n]
            if data and run:
                run.log_scores(data, self.task.score(model, made, labelled))
        assert len(set(labelled)) == labels
        assert len(made[1]) == self.samples
        return made, labelled

    def self_trained(self, model: Any, made: Data, labelled: list[int]) -> Any:
        """Three passes, in which a growing part of the unlabelled pool joins the samples."""
        unlabelled = np.setdiff1d(self.random, labelled)
        for part in (0.5, 0.75, 1):
            pseudo = self.task.pseudo_label(model, unlabelled, part)
            model = self.fit(joined(made, pseudo), labelled, effort=1, share=min(0.5, self.share(labelled)))
        return model

    def curve(self, labels: int) -> Iterator[tuple[int, str, Any]]:
        """The model of each arm with this many labels."""
        random, uniform, detailed = self.random[:labels], self.uniform[-1], labels in self.task.detailed
        ours = self.loop(labels, tilt=True, choose=True)
        for arm, data in (("baseline", (uniform, random)), ("hone", ours)):
            yield labels, arm, (model := self.fit(*data))
            if detailed:
                yield labels, f"{arm}, self-trained", self.self_trained(model, *data)
        # Without labels, the arms that need none run instead. model is now that of the arm hone.
        if labels:
            yield labels, "real alone", self.fit(taken(uniform, slice(0)), random)
        else:
            yield from self.weighted(model, ours[0])
            yield from self.like()
        if detailed:
            yield labels, "samples x3", self.fit(self.tripled, random)
        if detailed and labels:
            yield labels, "appended", self.fit(uniform, random, share=labels / (labels + self.samples))
            yield labels, "chosen labels", self.fit(*self.loop(labels, tilt=False, choose=True))
        if detailed and 0 < labels <= 100:  # with more labels, "hone" minus "chosen labels" shows the tilt
            yield labels, "tilt", self.fit(*self.loop(labels, tilt=True, choose=False))

    def weighted(self, model: Any, made: Data) -> Iterator[tuple[int, str, Any]]:
        """Retrains the model without real labels, with weights for which part of the pool is labelled."""
        inputs, classes = taken(self.task.pool, self.random)
        (embeddings, probabilities), (real, real_probabilities) = model(made[0]), model(inputs)
        arrays = embeddings, probabilities, made[1], real, real_probabilities
        for labels in (min(count, len(classes)) for count in WITHHELD):
            known = np.where(np.arange(len(classes)) < labels, classes, -1)
            weights = hone.sample_weights(*arrays, known)
            yield labels, "withheld", model
            yield labels, "withheld, weights", self.fit(made, [], weights=weights)

    def like(self) -> Iterator[tuple[int, str, Any]]:
        """The model of `hone make --like`, which sees the pool as a folder of images. Only some tasks have one."""
        if self.task.images is None:
            return
        with tempfile.TemporaryDirectory() as folder:
            for row, image in enumerate(self.task.images):
                Image.fromarray(image).save(f"{folder}/{row}.png")
            flags = {"space": self.space, "generator": "generator", "like": folder, "seed": self.seed}
            flags |= {"samples": self.samples, "quota-by": self.task.campaign["quota_by"]}
            result = self.server.run(
                "--output", "json", "make", *(f"--{flag}={value}" for flag, value in flags.items())
            )
        made = self.task.read(hone.dataset(json.loads(result)["dataset"], client=self.server.client))
        assert len(made[1]) == self.samples
        yield 0, "like", self.fit(made, [])

    def only_like(self) -> Iterator[tuple[int, str, Any]]:
        for result in self.like():
            yield 0, "baseline", self.fit(self.uniform[-1], [])
            yield result

    def run(self, only: list[int]) -> Iterator[tuple[int, str, Any]]:
        """Labels, arm and model of all results, or only of those for some numbers of labels."""
        for labels in only or (len(self.task.given), *self.task.shares):
            yield from self.curve(labels)
        for labels in () if only else self.task.further:
            yield labels, "baseline", self.fit(self.uniform[-1], self.random[:labels])


def load(name: str, data: Path, cache: Path, folder: Path, seed: int) -> Task:
    if name == "bccd":
        from blood_cells import BloodCells  # needs torch

        return BloodCells(data / name, folder, seed)
    return classification.load(name, data, cache, seed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("hone", "task", "data", "cache"):
        parser.add_argument(f"--{name}", required=True)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--labels", type=int, action="append", default=[])
    parser.add_argument("--like", action="store_true", help="only the arm like, and its baseline")
    parser.add_argument("--quick", action="store_true", help="a tenth of the samples")
    args = parser.parse_args()
    logging.getLogger("hone").setLevel(logging.ERROR)  # with few real examples, classes without any are expected
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        task = load(args.task, Path(args.data), Path(args.cache), folder, args.seed)
        if args.quick:
            task.campaign = {**task.campaign, "samples": task.campaign["samples"] // 10}
        with service(args.hone, folder, "generator", task.generator) as server:
            (folder / "space.yaml").write_text(task.space)
            space = json.loads(server.run("--output", "json", "space", "put", f"{folder}/space.yaml"))["name"]
            for strategy in ("hone", "uniform"):
                server.run("policy", "put", "-", document={"name": strategy, "strategy": strategy})
            bench = Bench(task, server, space, args.seed, times=1 if args.like else 3)
            for labels, arm, model in bench.only_like() if args.like else bench.run(args.labels):
                line = {"task": args.task, "seed": args.seed, "labels": labels, "arm": arm}
                print(json.dumps(line | {"accuracy": task.measure(model)}), flush=True)


if __name__ == "__main__":
    main()
