"""Measures a nightly loop that has only unlabelled photographs, or five labels a night. See bench/NIGHTLY.md.

An arm is SAMPLES, or SAMPLES:LABELS, or SAMPLES:LABELS:DELAY, where the labels arrive DELAY nights late.
SAMPLES is equal, pinned or follow. LABELS is random, margin or chosen.
"""

import argparse
import io
import tempfile
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import yaml
from nightly import interval
from nightly_model import Array
from photographs_features import plain_features
from photographs_model import Ridge
from photographs_tasks import DEPLOYMENTS, Deployment
from PIL import Image
from service import Service, service
from task import SPACES, Data, read_arrays, taken

import hone

NIGHTLY_SAMPLES = 200
DAILY_PHOTOGRAPHS = 200
NIGHTLY_LABELS = 5

COMPARISONS = (
    "pinned/equal",
    "follow/equal",
    "follow/pinned",
    "equal:random/equal",
    "equal:chosen/equal:random",
    "equal:chosen/equal:margin",
    "follow:chosen/equal:chosen",
    "equal:chosen:3/equal:chosen",
    "equal:chosen:3/equal:random:3",
    "equal:chosen:3/equal:margin:3",
    "follow:chosen:3/equal:chosen:3",
)


class Arm(NamedTuple):
    """Where a job's samples come from, how it chooses photographs to label, and how long the labels take."""

    samples: str
    labels: str
    delay: int

    @classmethod
    def parse(cls, text: str) -> Arm:
        """The arm that is written as in the module's description."""
        samples, _, rest = text.partition(":")
        labels, _, delay = rest.partition(":")
        if samples not in ("equal", "pinned", "follow") or labels not in ("", "random", "margin", "chosen"):
            raise ValueError(text)
        return cls(samples, labels, int(delay or 0))


class Run:
    """The nights of one seed. All arms see the same photographs."""

    def __init__(self, deployment: Deployment, seed: int, options: argparse.Namespace) -> None:
        self._deployment = deployment
        self._seed = seed
        self._options = options
        self._nights = range(options.nights * len(deployment.phases))
        self._space_name = deployment.name if options.wide else f"{deployment.name}-by-eye"
        self._space = yaml.safe_load((SPACES / f"{self._space_name}.yaml").read_text())
        self._class_factor = self._space["factors"][0]
        self._tests = [(plain_features(images), labels) for _, (images, labels) in deployment.phases]
        self._days = [self._photographs(night) for night in self._nights]
        self._inputs_of_days = [plain_features(images) for images, _ in self._days]
        self._training_set = cache(self._load_training_set)

    def _photographs(self, night: int) -> Data:
        pool = self._deployment.phases[night // self._options.nights].pool
        rows = np.random.default_rng([self._seed, night]).permutation(len(pool[1]))
        return taken(pool, rows[:DAILY_PHOTOGRAPHS])

    def _equal_samples(self) -> Iterator[tuple[Array, int]]:
        """Yields samples with equal classes, and values that are uniform on each factor's scale."""
        rng = np.random.default_rng(self._seed)
        classes = self._class_factor["levels"]
        for number in range(len(self._nights) * NIGHTLY_SAMPLES):
            scenario = {self._class_factor["name"]: classes[number % len(classes)]}
            for factor in self._space["factors"][1:]:
                is_log = factor.get("scale") == "log"
                value = np.exp(rng.uniform(*np.log(factor["range"]))) if is_log else rng.uniform(*factor["range"])
                scenario[factor["name"]] = float(value)
            yield self._deployment.render(scenario, int(rng.integers(2**63)))

    def _import(self, server: Service, night: int) -> None:
        with tempfile.TemporaryDirectory() as folder:
            for number, image in enumerate(self._days[night][0]):
                Image.fromarray(image).save(Path(folder, f"{night}-{number}.png"))
            server.run("import", folder, "--space", self._space_name, "--name", "photographs")

    def _create_campaign(self, server: Service, *, follows: bool) -> None:
        campaign: dict[str, Any] = {
            "name": "nightly",
            "space": self._space_name,
            "policy": "defaults",
            "generator": "images",
            "seed": self._seed,
            "unit_size": 256,
            "quota_by": self._class_factor["name"],
            "samples": len(self._nights) * NIGHTLY_SAMPLES,
            "rounds": len(self._nights),
            "gates": [{"likeness": {"reference": "photographs"}}],
            "tilt_by": "likeness",
            "follow_deployment": follows,
        }
        server.run("policy", "put", "-", document={"name": "defaults"})
        server.run("campaign", "create", "-", document=campaign)

    def _steered_samples(self, *, follows: bool) -> Iterator[tuple[Array, int]]:
        """Yields the samples of a campaign. If it follows deployment, each day's import begins a round."""
        with (
            tempfile.TemporaryDirectory() as folder,
            service(self._options.hone, Path(folder), "images", self._deployment.generator) as server,
        ):
            server.run("space", "put", "-", document=self._space)
            self._import(server, 0)
            self._create_campaign(server, follows=follows)

            previous = None
            for night in self._nights:
                if follows and night > 0:
                    self._import(server, night)
                finished = server.client.wait_for_round("nightly", night + 1)
                data = hone.dataset(finished.dataset, client=server.client)
                for sample in data.since(previous):
                    image = np.asarray(Image.open(io.BytesIO(sample.members["image.png"])))
                    yield image, self._class_factor["levels"].index(sample.scenario[self._class_factor["name"]])
                previous = data

    def _load_training_set(self, source: str) -> Data:
        """The inputs and labels of all nights' samples. Labels do not steer, so the arms of a source share them."""
        path = self._options.store / f"{self._space_name}-{source}-seed-{self._seed}-nights-{len(self._nights)}.npz"
        if not path.exists():
            samples = self._equal_samples() if source == "equal" else self._steered_samples(follows=source == "follow")
            images, labels = zip(*samples)
            if len(labels) != len(self._nights) * NIGHTLY_SAMPLES:
                raise RuntimeError(f"{source} made {len(labels)} samples in {len(self._nights)} nights")
            np.savez(path, images=images, labels=labels)

        all_images, all_labels = read_arrays(path)
        return plain_features(all_images), all_labels

    def accuracies(self, arm: Arm) -> Iterator[float]:
        """Yields the accuracy of each night's model, in percent."""
        samples = self._training_set(arm.samples)
        model = Ridge(len(self._class_factor["levels"]), self._seed)
        asked: dict[bytes, Array] = {}  # the inputs by the image, which may recur on another day
        answers: dict[int, Data] = {}  # by the night of their arrival

        for night, (images, labels), inputs in zip(self._nights, self._days, self._inputs_of_days):
            if arm.labels:
                new = np.flatnonzero([image.tobytes() not in asked for image in images])
                rows = new[choose(arm.labels, model, inputs[new], list(asked.values()))]
                asked |= {images[row].tobytes(): inputs[row] for row in rows}
                answers[night + arm.delay] = (inputs[rows], labels[rows])

            model.add(*taken(samples, np.s_[night * NIGHTLY_SAMPLES : (night + 1) * NIGHTLY_SAMPLES]), is_real=False)
            if night in answers:
                model.add(*answers[night], is_real=True)
            model.fit()

            test_inputs, test_labels = self._tests[night // self._options.nights]
            yield 100 * float(np.mean(model.probabilities(test_inputs).argmax(axis=1) == test_labels))


def choose(method: str, model: Ridge, inputs: Array, asked: list[Array]) -> Array:
    """The rows to label. Photographs whose answers are pending count as labelled. The first night has no model."""
    if method == "random" or not asked:
        return np.arange(len(inputs))[:NIGHTLY_LABELS]  # a day's photographs are in random order
    if method == "margin":
        ranked = np.sort(model.probabilities(inputs), axis=1)
        return np.argsort(ranked[:, -1] - ranked[:, -2])[:NIGHTLY_LABELS]

    together = np.concatenate([inputs, asked])
    labelled = list(range(len(inputs), len(together)))
    return np.array(hone.to_label(together, model.probabilities(together), NIGHTLY_LABELS, labelled=labelled))


def comparison(text: str) -> dict[str, Arm]:
    """The two arms of ARM/BASELINE, by their names."""
    arm, baseline = text.split("/")
    return {arm: Arm.parse(arm), baseline: Arm.parse(baseline)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("task", choices=DEPLOYMENTS)
    parser.add_argument("--hone", default="hone")
    parser.add_argument("--data", type=Path, required=True, help="the folder that has gtsrb, mnist and Chars74K")
    parser.add_argument("--store", type=Path, required=True, help="a folder that keeps the samples of one build")
    parser.add_argument("--compare", nargs="+", type=comparison, metavar="ARM/BASELINE")
    parser.add_argument("--wide", action="store_true", help="use the wide ranges, instead of those set by eye")
    parser.add_argument("--seeds", type=int, default=4)
    parser.add_argument("--first-seed", type=int, default=11)
    parser.add_argument("--nights", type=int, default=10, help="of each phase")
    options = parser.parse_args()

    options.store.mkdir(parents=True, exist_ok=True)
    deployment = DEPLOYMENTS[options.task](options.data)
    pairs = options.compare or [comparison(text) for text in COMPARISONS]
    arms = {name: arm for pair in pairs for name, arm in pair.items()}

    # The first phase is left out, because the first day's photographs still describe it.
    means: dict[str, list[float]] = {name: [] for name in arms}
    for seed in range(options.first_seed, options.first_seed + options.seeds):
        run = Run(deployment, seed, options)
        for name, arm in arms.items():
            means[name].append(np.mean(list(run.accuracies(arm))[options.nights :]).item())

    print("| arm | accuracy | baseline | gain |\n| --- | --- | --- | --- |")
    for name, baseline in pairs:
        gain = interval(np.subtract(means[name], means[baseline]))
        print(f"| `{name}` | {np.mean(means[name]):.1f} % | `{baseline}` | {gain} |")


if __name__ == "__main__":
    main()
