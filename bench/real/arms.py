"""Runs arms of one task and seed against a server of its own, and prints a JSON line for each result.

`bench real` starts this script; bench/REAL.md describes the arms.
"""

import argparse
import json
import logging
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any

import augmentations
import direct
import numpy as np
from PIL import Image
from service import Service, service
from task import Data, Task, joined, taken

import hone

# An arm is one way to train a model. Throughout, made is the generated samples, and labelled lists the rows of the
# task's pool of real examples whose labels may be used. Data is a pair (inputs, labels), so len(made[1]) is the number
# of samples. task.given lists the rows that are labelled from the start.

ROUNDS = 4  # of a campaign with a training job
QUICK_SAMPLES = 215  # --like needs 200

Choose = Callable[[Any, int, list[int]], list[int]]
"""Given a model, a number and the labelled rows, returns that many further rows to label."""
Round = tuple[Data, Callable[[Any], object] | None]
"""The samples so far and, if the campaign takes scores, a function that posts them."""


class Bench:
    """The arms of one task and seed. They share work, but no result depends on which other arms run."""

    def __init__(self, name: str, task: Task, server: Service, folder: Path, seed: int) -> None:
        self.name = name
        self.task = task
        self.server = server
        self.folder = folder
        self.seed = seed
        self.samples: int = task.campaign["samples"]
        self.nothing = taken(task.pool, slice(0))

        order = np.random.default_rng([seed, 1]).permutation(len(task.pool[1])).tolist()
        self.random: list[int] = task.given + [row for row in order if row not in task.given]
        """The pool's rows in the order in which random labelling takes them."""

        self.generate = cache(self._generate)
        self.steer = cache(self._steer)
        self._first: tuple[Data, Any] | None = None

        self.space = self.put_space(task.space)
        for strategy in ("hone", "uniform"):
            server.run("policy", "put", "-", document={"name": strategy, "strategy": strategy})

    def model(self, arm: str, labels: int) -> Any:
        """The model of an arm with this many real labels."""
        random = self.random[:labels]
        if arm in augmentations.ARMS:
            return self.fit(self.augmented(arm), random, effort=1)
        match arm:
            case "hone" | "usefulness":
                return self.fit(*self.steer(arm, labels))
            case "to-label":
                return self.fit(*self.loop(self.uniform_rounds, labels, self.task.choose))
            case "clue" | "dropquery":
                import active_learning

                choose = partial(active_learning.choose, strategy=arm, pool=self.task.pool, seed=self.seed)
                return self.fit(*self.loop(self.uniform_rounds, labels, choose))
            case "real-alone":
                return self.fit(self.nothing, random)
            case "appended":
                return self.fit(self.generate("uniform"), random, share=labels / (labels + self.samples))
            case "weights":
                return self.weighted(labels)
        return self.fit(self.generate(arm), random)

    def _generate(self, arm: str) -> Data:
        """The samples of an arm that generates without real labels."""
        steering = self.task.steering
        match arm:
            case "uniform" if steering:
                made = steering.encode(self.renders[0]), self.renders[1]
            case "uniform":
                made = self.uniform_rounds[-1][0]
            case "eye" if steering and steering.by_eye:
                images, labels = direct.draw(self.task, steering.by_eye, self.seed)
                made = steering.encode(images), labels
            case "like":
                made = self.make_like()
            case "camera" if steering:
                made = self.make_like("--camera", *steering.camera_flags)
            case _:
                raise ValueError(f"the task has no arm {arm}")
        assert len(made[1]) == self.samples, f"{arm} has {len(made[1])} samples instead of {self.samples}"
        return made

    def augmented(self, arm: str) -> Data:
        """The samples of a competitor of the camera: a differently augmented copy of the renders for each epoch."""
        steering = self.task.steering
        assert steering is not None
        assert self.task.images is not None
        augmenter = augmentations.Augmenter(self.name.partition("-")[0], self.task.images, self.seed)
        images, labels = augmenter.copies(arm, self.renders, steering.epochs)
        return steering.encode(images), labels

    def _steer(self, arm: str, labels: int) -> tuple[Data, list[int]]:
        """Runs a campaign that the model's scores tilt. Only the arm hone also chooses which rows to label."""
        choose: Choose = self.task.choose if arm == "hone" else self.choose_randomly
        return self.loop(self.rounds(f"{arm}-{labels}", self.space), labels, choose)

    def choose_randomly(self, _model: Any, n: int, labelled: list[int]) -> list[int]:
        return self.random[len(labelled) :][:n]

    def loop(self, rounds: Iterable[Round], labels: int, choose: Choose) -> tuple[Data, list[int]]:
        """The samples and the labelled rows after the last round. Each earlier round adds equally many labels."""
        labelled = list(self.task.given)
        for number, (made, post_scores) in enumerate(rounds, 1):
            # Nothing is chosen or scored after the last round: the caller trains the final model.
            if number == ROUNDS:
                continue

            wanted = (labels - len(labelled)) // (ROUNDS - number)
            model = None
            if wanted or self.task.scores_need_model:
                model = self.fit_first(made) if number == 1 else self.fit(made, labelled)
            if wanted:
                labelled += choose(model, wanted, labelled)
            if post_scores:
                post_scores(self.task.score(model, made, labelled))

        assert len(set(labelled)) == labels
        assert len(made[1]) == self.samples
        return made, labelled

    def fit(self, made: Data, labelled: list[int], **settings: Any) -> Any:
        """Trains for a number of steps in proportion to the samples, but at least half of the last round's."""
        effort = max(0.5, len(made[1]) / self.samples) if len(made[1]) else 1
        # task.shares gives the real examples' share of training for some numbers of labels. Take the nearest by ratio.
        nearest = min(self.task.shares, key=lambda count: abs(np.log(count / max(1, len(labelled)))))
        defaults = {"share": self.task.shares[nearest], "effort": effort}
        return self.task.fit(made, taken(self.task.pool, labelled), **defaults | settings)

    def fit_first(self, made: Data) -> Any:
        """The model after the first round, whose samples are usually the same in all arms."""
        if self._first is None or not np.array_equal(made[0], self._first[0][0]):
            self._first = (made, self.fit(made, self.task.given))
        return self._first[1]

    def weighted(self, labels: int) -> Any:
        """Retrains Hone's model without real labels, with weights for which part of the pool is labelled."""
        made, _ = self.steer("hone", 0)
        model = self.fit(made, [])

        inputs, classes = taken(self.task.pool, self.random)
        known = np.where(np.arange(len(classes)) < labels, classes, -1)  # -1 marks an unlabelled row
        embeddings, probabilities = model(made[0])
        real_embeddings, real_probabilities = model(inputs)
        weights = hone.sample_weights(embeddings, probabilities, made[1], real_embeddings, real_probabilities, known)
        return self.fit(made, [], weights=weights)

    def make_like(self, *further: str) -> Data:
        """The samples of `hone make --like` for the pool's images, with further flags."""
        flags = {"space": self.space, "generator": "generator", "like": self.photographs, "seed": self.seed}
        flags |= self.task.campaign
        arguments = [f"--{flag.replace('_', '-')}={value}" for flag, value in flags.items()]
        result = json.loads(self.server.run("--output", "json", "make", *arguments, *further))
        return self.task.read(hone.dataset(result["dataset"], client=self.server.client))

    def rounds(self, name: str, space: str, **keys: Any) -> Iterator[Round]:
        """Creates a campaign that waits for a model after each round."""
        self.create(name, space, learn_from=[{"model_line": name}], **keys)
        client = self.server.client
        made = self.nothing
        previous = None
        for round in client.rounds(name):
            data = hone.dataset(round.dataset, client=client)
            made = joined(made, self.task.read(data.since(previous)))
            previous = data
            with hone.Run(space=space, model=f"{name}@{round.number}", trained_on=data, client=client) as run:
                yield made, partial(run.log_scores, data)

    def create(self, name: str, space: str, **keys: Any) -> None:
        document = {"name": name, "space": space, "policy": "hone", "generator": "generator", "seed": self.seed}
        document |= {"rounds": ROUNDS, **self.task.campaign, **keys}
        self.server.run("campaign", "create", "-", document=document)

    def put_space(self, document: str) -> str:
        """Returns the space's name."""
        path = self.folder / "space.yaml"
        path.write_text(document)
        return str(json.loads(self.server.run("--output", "json", "space", "put", str(path)))["name"])

    @cached_property
    def uniform_rounds(self) -> list[Round]:
        return [(made, None) for made, _ in self.rounds("uniform", self.space, policy="uniform")]

    @cached_property
    def renders(self) -> Data:
        """Uniform images and their labels, from the generator alone."""
        return direct.draw(self.task, self.task.space, self.seed)

    @cached_property
    def photographs(self) -> Path:
        """A folder with the pool's images."""
        assert self.task.images is not None
        folder = self.folder / "pool"
        folder.mkdir()
        for row, image in enumerate(self.task.images):
            Image.fromarray(image).save(folder / f"{row}.png", compress_level=1)
        return folder


def load(args: argparse.Namespace, folder: Path) -> Task:
    """Imports only what the task needs: PyTorch is optional, and slow to import."""
    if args.task.startswith("bccd"):
        from blood_cells import BloodCells

        return BloodCells(args.task, args.data / "bccd", args.cache, folder, args.seed)

    import classification

    return classification.load(args.task, args.data, args.cache, args.seed, quick=args.quick)


@cache
def commit() -> str:
    """The checkout's commit, or "" without Git."""
    command = ["git", "-C", str(Path(__file__).parent), "rev-parse", "--short=8", "HEAD"]
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    except FileNotFoundError:
        return ""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", required=True)
    parser.add_argument("--task", required=True)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--cache", type=Path, required=True, help="a folder for the outputs of frozen encoders")
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--quick", action="store_true", help=f"only {QUICK_SAMPLES} samples")
    parser.add_argument("cells", nargs="+", metavar="ARM:LABELS")
    args = parser.parse_args()
    args.cache.mkdir(exist_ok=True)
    logging.getLogger("hone").setLevel(logging.ERROR)  # with few real examples, classes without any are expected

    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        task = load(args, folder)
        if args.quick:
            task.campaign = {**task.campaign, "samples": QUICK_SAMPLES}

        with service(args.hone, folder, "generator", task.generator) as server:
            bench = Bench(args.task, task, server, folder, args.seed)
            for cell in args.cells:
                arm, labels = cell.split(":")
                model = bench.model(arm, int(labels))
                line = {"task": args.task, "seed": args.seed, "labels": int(labels), "arm": arm, "commit": commit()}
                line["accuracy"] = task.measure(model)
                if arm in ("uniform", "camera") and hasattr(model, "unadapted"):
                    line["unadapted"] = task.measure(model.unadapted)
                print(json.dumps(line) + "\n", end="", flush=True)  # one write: other jobs append to the same file


if __name__ == "__main__":
    main()
