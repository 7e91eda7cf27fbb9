"""Plays a world of the benchmark night.py through the command hone night, with a person who sorts the photographs."""

import json
import os
import shlex
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import date, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import quote_plus

import night_trainer
import numpy as np
import yaml
from night_scripts import Features
from night_trainer import Head, digest_of
from night_worlds import Photograph, World

FIRST_DAY = date(2025, 1, 1)


def day_of(night: int) -> str:
    return (FIRST_DAY + timedelta(night)).isoformat()


@dataclass
class Project:
    """One seed's project, in a folder that also has its camera."""

    hone: str
    folder: Path
    world: World
    seed: int
    backbone: str
    features: Features
    encoder: str | None
    embeddings: Path | None  # the encoder's stored results. Without them, each night runs the encoder
    delay: int
    faults: dict[int, str]  # by night
    samples: list[list[Photograph]] = field(default_factory=list)  # those that each night has trained on

    def __post_init__(self) -> None:
        self._project = self.folder / "project"
        self._results = self._project / "hone-results"
        self._arrivals: dict[str, int] = {}  # the night on which each file to label was first seen
        self._truth = dict(photograph for day in self.world.days for photograph in day)

    def _write(self, photographs: Iterable[Photograph], folder: Path, *, in_classes: bool) -> None:
        for number, (content, label) in enumerate(photographs):
            path = folder / (label if in_classes else "") / f"{number}{self.world.suffix}"
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)

    def _write_settings(self, samples: int) -> None:
        trainer = shlex.join([sys.executable, night_trainer.__file__, self.backbone])
        nightly = {"photographs": "../camera", "samples": samples, "ask": self.world.ask}
        settings = {
            "generator": shlex.join([sys.executable, str(self.world.generator)]),
            "train": trainer + " train {data} {results}",
            "predict": trainer + " predict {model} {images} {results}",
            "format": "imagefolder",
            "validation": "test",
            "outcomes": {"held-out": "predictions.csv"},
            "nightly": nightly | {"model": "model.npz"} | ({"encoder": self.encoder} if self.encoder else {}),
        }
        space = self.world.space
        campaign = {"name": "bench", "space": space["name"], "generator": "images", "seed": self.seed}
        campaign |= {"samples": samples, "unit_size": 256, "quota_by": space["factors"][0]["name"]}
        campaign["gates"] = [{"media": {"may_repeat": True}}]  # a world may draw from a pool of images
        for name, document in {"space": space, "campaign": campaign, "hone": settings}.items():
            (self._project / f"{name}.yaml").write_text(yaml.safe_dump(document))

    def _hone(self, *words: str, fault: str = "") -> Any:
        command = [self.hone, *words, "--output", "json"]
        environment = os.environ | {"NIGHT_POOL": str(self.folder / "pool"), "NIGHT_FAULT": fault}
        done = subprocess.run(command, cwd=self._project, env=environment, text=True, capture_output=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{shlex.join(command)} failed:\n{done.stderr}")
        return json.loads(done.stdout)

    def _offer_embeddings(self, night: int) -> None:
        """Gives Hone the stored embeddings of the images that are new to it, so that it need not load the encoder."""
        if not self.embeddings or not self.encoder:
            return
        own = self._project / ".hone/night/embeddings" / quote_plus(self.encoder)
        own.mkdir(parents=True, exist_ok=True)
        for content, _ in self.world.pool + self.world.days[night]:
            name = digest_of(content)
            if not (own / name).exists():
                (own / name).symlink_to(self.embeddings / name)

    def _answer(self, night: int) -> None:
        """Labels the requested photographs that have waited long enough, by sorting their folder."""
        for file in list((self._results / "to-label").glob("*" + self.world.suffix)):
            if self._arrivals.setdefault(digest_of(file.read_bytes()), night) + self.delay <= night + 1:
                folder = file.parent / self._truth[file.read_bytes()]
                file.rename((folder if folder.exists() else file.parent / "none of these") / file.name)

    def _trained_samples(self) -> list[Photograph]:
        files = sorted((self._results / "bench-nightly/data/train").glob("*/*"))
        return [Photograph(f.read_bytes(), f.parent.name) for f in files if not f.name.startswith(("real-", "guess-"))]

    def _play_night(self, night: int) -> Any:
        self._write(self.world.days[night], self.folder / "camera" / day_of(night), in_classes=False)
        self._write_settings(self.world.samples[min(1, night)])
        self._offer_embeddings(night)
        words = ("night", "--date", day_of(night), "--listen", "127.0.0.1:0")
        result = self._hone(*words, fault=self.faults.get(night, ""))
        if "production" not in result["loop"]:  # a small trial's first model may wait for a person
            print(f"The first model is promoted although it waits: {result['night']['reason']}.", file=sys.stderr)
            result["loop"] = self._hone("model", "promote", day_of(night), "--reason", "the launch")
        return result

    def play(self) -> Iterator[dict[str, Any]]:
        """Yields the figures of each night."""
        self._write(self.world.fixed, self._project / "test", in_classes=True)
        self._write(self.world.pool, self.folder / "pool", in_classes=True)
        production = None
        served = {}  # whether production was right on each of a day's photographs
        for night, day in enumerate(self.world.days):
            result = self._play_night(night)
            self._answer(night)
            self.samples.append(self._trained_samples())

            promoted = Head.load(self._results / "production/model.npz")
            served[day_of(night)] = self.features.are_right(production or promoted, day)
            production = promoted

            record = result["night"]
            figure = result["loop"]["figure"]
            row = {
                "hone": 100 * float(self.features.are_right(production, self.world.tests[night]).mean()),
                "state": record["state"],
                "reason": record["reason"],
                "production": result["loop"]["production"]["name"].partition("@")[2],
                "day": day_of(night),
                "fault": self.faults.get(night),
                "labels": record["photographs"].get("asked_labels", 0),
                "guesses": record["model"].get("guesses", 0),
            }
            if "first_day" in figure:
                days = [right for name, right in served.items() if figure["first_day"] <= name <= figure["last_day"]]
                row |= {"interval": figure["interval"], "truth": float(np.concatenate(days).mean())}
            yield row
