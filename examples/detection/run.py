"""Trains a detector on a folder of labelled images, with Hone and with a baseline, and tests it on held-out images."""

from __future__ import annotations

import argparse
import io
import os
import pickle
import random
import shutil
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

import hone
from formats import Unreadable
from reader import Notes, read

if TYPE_CHECKING:
    from images import Labelled
    from train import Task

HERE = Path(__file__).resolve().parent
ARMS = {"hone": "hone", "baseline": "uniform"}  # the name of a policy, a campaign and a model line: its strategy
LIBRARY = 4  # labelled images that the generator cuts from, unless the classes need more


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="images with VOC, COCO or YOLO labels, in any layout")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--labels", type=int, default=10, help="labelled images of each arm (default: %(default)s)")
    parser.add_argument("--samples", type=int, default=320, help="samples of each arm (default: %(default)s)")
    parser.add_argument("--images", type=int, default=600, help="the most images to use (default: %(default)s)")
    parser.add_argument(
        "--side",
        type=int,
        default=222,
        help="resize images to about SIDE x SIDE pixels, at their aspect ratio (default: %(default)s)",
    )
    parser.add_argument("--report", default="detection.html", help="where the report goes (default: %(default)s)")
    parser.add_argument("--hone", help="the hone binary (default: beside this Python, or on the PATH)")
    given = parser.parse_args()
    for flag, least in {"seed": 0, "labels": 1, "samples": 40, "images": 3, "side": 32}.items():
        if getattr(given, flag) < least:
            parser.error(f"--{flag} must be at least {least}")
    if not Path(given.report).parent.is_dir():
        parser.error(f"the folder of --report {given.report} does not exist")
    program = (
        shutil.which(given.hone)
        if given.hone
        else shutil.which("hone", path=str(Path(sys.executable).parent)) or shutil.which("hone")
    )
    if program is None:
        raise SystemExit(
            f"run.py: the binary {given.hone or 'hone'} is not installed: run pip install . in the repository's root"
        )
    os.environ.setdefault("OMP_NUM_THREADS", "1")  # the matrices are small: more threads only contend with the server
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace", line_buffering=True)  # class names may be in any script
    sys.path.append(str(HERE.parent / "handwriting"))  # for service.py
    try:
        pool, test = split(given.folder, given.images, given.side, given.labels, given.seed)
        compare(program, prepare(pool, test, given.labels, given.seed), given.samples, given.report)
    except ImportError as error:
        raise SystemExit(f"run.py: {error}: pip install -r {HERE / 'requirements.txt'}") from None
    except (Unreadable, hone.HoneError) as error:
        raise SystemExit(f"run.py: {error}") from None


def split(folder: Path, most: int, side: int, labels: int, seed: int) -> tuple[Labelled, Labelled]:
    """Draws images from the folder: two thirds are the pool, and one third is held out."""
    from images import load

    notes = Notes()
    try:
        format, annotations = read(folder, notes)
        drawn = random.Random(seed).sample(list(annotations), min(most, len(annotations)))
        data = load({path: annotations[path] for path in drawn}, notes, side * side)
    finally:
        for note in notes:
            print(f"note: {note}", file=sys.stderr)
    count = len(data.paths)
    pool, test = data.take(range(count // 3, count)), data.take(range(count // 3))
    if len(pool.paths) <= labels:
        raise Unreadable(f"the pool has only {len(pool.paths)} of {count} images: use more, or --labels below that")
    for name, part in {"pool": pool, "held-out images": test}.items():
        if not any(len(objects["labels"]) for objects in part.boxes):
            raise Unreadable(f"there is no object in the {name}: use more images with objects, or another --seed")
    print(f"{len(annotations):,} images with {format} labels; classes: {', '.join(data.classes)}.")
    width, height = data.size
    print(f"A random {len(pool.paths)} are the pool and {len(test.paths)} are held out, at {width} x {height} pixels.")
    if len(drawn) < len(annotations):
        print(f"The other {len(annotations) - len(drawn):,} are not used, to save time: see --images.")
    return pool, test


def prepare(pool: Labelled, test: Labelled, labels: int, seed: int) -> Task:
    """Draws the generator's images, and encodes the real ones."""
    import numpy as np

    from detector import STRIDE, encode
    from paste import choose_library
    from train import Task

    library = choose_library(pool.boxes, seed, size=min(LIBRARY, -(-labels // 2)), most=labels // 2)
    boxes, classes = (np.concatenate([pool.boxes[row][key] for row in library]) for key in ("boxes", "labels"))
    if missing := [name for label, name in enumerate(pool.classes) if label not in classes]:
        print(f"note: the generator's {len(library)} images lack {', '.join(missing)}: raise --labels", file=sys.stderr)
    if (typical := np.median((boxes[:, 2:] - boxes[:, :2]).max(axis=1))) < STRIDE:
        print(f"note: a typical object has only {typical:.0f} pixels at this size: raise --side", file=sys.stderr)
    return Task(pool, encode(pool.images), test, encode(test.images), library, labels, seed)


def compare(program: str, task: Task, samples: int, report: str) -> None:
    """Runs both campaigns, prints their mAP round by round, and writes the report."""
    from detector import Detector, mean_average_precision
    from service import service
    from train import ROUNDS, follow

    with tempfile.TemporaryDirectory() as folder:
        os.environ["DETECTION_LIBRARY"] = library = f"{folder}/library.pickle"
        Path(library).write_bytes(pickle.dumps(task.pool.take(task.library)))
        with service(program, Path(folder), "paste", HERE / "generator.py") as s:
            s.run("space", "put", str(HERE / "space.yaml"))
            for arm, strategy in ARMS.items():
                s.run("policy", "put", "-", document={"name": arm, "strategy": strategy})
                campaign = {"name": arm, "space": "detection", "policy": arm, "generator": "paste", "seed": task.seed}
                campaign |= {"samples": samples, "rounds": ROUNDS}
                campaign |= {"learn_from": [{"model_line": arm, "eval_set": "pool"}]}  # and not from "held-out"
                s.run("campaign", "create", "-", document=campaign)
            print(f"\nmAP@0.5 on {len(task.test.paths)} held-out images:\n\nsamples  labels    hone  baseline")
            arms = (follow(s.client, arm, task, steered=arm == "hone") for arm in ARMS)
            for (count, labels, ours), (_, _, baseline) in zip(*arms):
                print(f"{count:7,}  {labels:6}  {ours:6.1%}  {baseline:8.1%}")
            print("\n" + s.run("round", "explain", "hone", str(ROUNDS)))
            s.run("report", "hone", "--control", "baseline", "--exam", "held-out", "--to", report)
    everything = Detector(None, (task.pool_maps, task.pool.boxes), task.seed)
    ceiling = mean_average_precision(everything(task.test_maps), task.test.boxes)
    print(f"With labels for all {len(task.pool.paths)} images of the pool, and no samples: {ceiling:.1%}.")
    print(f"Both arms have {labels} labelled images. One seed is noisy: try others with --seed.")
    print(f"Hone: {ours:.1%}. Baseline: {baseline:.1%}. The report is {report}")


if __name__ == "__main__":
    main()
