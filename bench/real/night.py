"""Measures the model that hone night keeps in production, beside cron scripts with as many labels.

See bench/NIGHTLY.md. Each seed's result is stored, so a repeated command resumes.
"""

import argparse
import json
import shutil
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
from night_project import Project
from night_scripts import Features, Scripts
from night_trainer import FAULTS, Backbone, digest_of
from night_worlds import World, from_deployment, from_folder
from nightly import interval
from photographs_features import Array
from photographs_tasks import DEPLOYMENTS

from hone.tag._embedding import SIDE, embed
from hone.tag.encoder import DEFAULT, Encoder

Rows = list[dict[str, Any]]

BACKBONES = {"head": ("timm/resnet18.a1_in1k", 224), "probe": (DEFAULT, SIDE)}
MULTIPLES = (1.5, 2, 3, 4)  # of Hone's labels, for further margin scripts
SETTLED = 14  # the first night whose figure is judged


def images_of(world: World) -> dict[str, bytes]:
    parts = (world.pool, world.fixed, *world.days, *world.tests)
    return {digest_of(content): content for content in {content for part in parts for content, _ in part}}


def stored_embeddings(world: World, name: str, side: int, store: Path) -> Path:
    """Embeds each image of a world once for all seeds, with the code that hone night runs. Returns their folder."""
    folder = store / "embeddings" / f"{name.replace('/', '-')}-{side}"
    folder.mkdir(parents=True, exist_ok=True)
    missing = {digest: content for digest, content in images_of(world).items() if not (folder / digest).exists()}
    if name == "noise":
        for digest in missing:
            np.random.default_rng(int(digest, 16)).standard_normal(64).astype("<f4").tofile(folder / digest)
    elif missing:
        with tempfile.TemporaryDirectory() as scratch:
            for digest, content in missing.items():
                Path(scratch, digest).write_bytes(content)
            paths = {digest: str(Path(scratch, digest)) for digest in missing}
            embed(Encoder(name, side, with_patches=True), paths, folder)
    return folder


def write_backbone(world: World, options: argparse.Namespace, folder: Path) -> str:
    """Returns the trainer's argument BACKBONE."""
    if not options.photographs:
        return "ridge"
    embeddings = stored_embeddings(world, *BACKBONES[options.trainer], options.store)
    digests = list(images_of(world))
    np.savez(folder / "backbone.npz", digests=digests, vectors=[np.fromfile(embeddings / d, "<f4") for d in digests])
    return str(folder / "backbone.npz")


def play(world: World, seed: int, options: argparse.Namespace, folder: Path) -> Rows:
    """Returns a row for each night, with the accuracies of Hone and of the scripts."""
    backbone = write_backbone(world, options, folder)
    features = Features(Backbone(backbone))
    encoder = options.encoder if options.encoder != "none" else None
    is_stored = encoder and world.pool and not options.cold  # rendered samples cannot be embedded beforehand
    embeddings = stored_embeddings(world, options.encoder, SIDE, options.store) if is_stored else None

    faulty_nights = [len(world.days) * (number + 1) // (len(FAULTS) + 1) for number in range(len(FAULTS))]
    faults = (
        dict(zip(faulty_nights, np.random.default_rng(seed).permutation(FAULTS).tolist())) if options.faults else {}
    )
    project = Project(options.hone, folder, world, seed, backbone, features, encoder, embeddings, options.delay, faults)
    rows = list(project.play())

    scripts = Scripts(world, features, project.samples, options.delay)
    asked = [row["labels"] for row in rows]
    arms = {"margin": scripts.play(scripts.evenly(sum(asked)))}
    if not options.margin_only:
        arms["margin, with Hone's bursts"] = scripts.play(asked)
        arms["margin and self-training"] = scripts.play(scripts.evenly(sum(asked)), self_trains=True)
        arms |= {
            f"margin, {times} times the labels": scripts.play(scripts.evenly(times * sum(asked))) for times in MULTIPLES
        }
    return [row | {"scripts": {arm: arms[arm][night] for arm in arms}} for night, row in enumerate(rows)]


def measure(world: World, seed: int, options: argparse.Namespace) -> Rows:
    settings = (options.trainer, options.encoder, options.nights, options.delay, options.faults, options.margin_only)
    path = options.store / ("-".join(map(str, (world.name, *settings, options.cold, seed))).replace("/", "-") + ".json")
    if not path.exists():
        with tempfile.TemporaryDirectory() as scratch:
            path.write_text(json.dumps(play(world, seed, options, options.folder or Path(scratch))))
    return list(json.loads(path.read_text()))


def labels_needed(accuracies: dict[str, Array], own: float) -> str:
    """How many times Hone's labels the margin script needs for Hone's accuracy, by linear interpolation."""
    curve = [
        accuracies["margin"].mean(),
        *(accuracies[f"margin, {times} times the labels"].mean() for times in MULTIPLES),
    ]
    if own > max(curve):
        return f"over {MULTIPLES[-1]}"
    return "at most 1" if own <= curve[0] else f"{np.interp(own, np.maximum.accumulate(curve), (1, *MULTIPLES)):.1f}"


def report_loop(runs: list[Rows]) -> None:
    """Prints what the loop has asked for, decided and stated."""
    nights = [row for rows in runs for row in rows]
    print(f"labels in a run: {sum(row['labels'] for row in nights) / len(runs):.0f}")
    print(f"nights with guesses: {100 * np.mean([row['guesses'] > 0 for row in nights]):.0f} %")
    refused = [row["state"] == "refused" for row in nights if not row["fault"]]
    print(f"sound models refused: {100 * np.mean(refused):.1f} %")
    print(f"models that waited: {sum(row['state'] == 'waiting' for row in nights)}")
    faulty = [
        any(row["production"] == night["day"] for row in rows) for rows in runs for night in rows if night["fault"]
    ]
    if faulty:
        print(f"faulty models that reached production: {sum(faulty)} of {len(faulty)}")

    stated = [row for rows in runs for row in rows[SETTLED:] if "interval" in row]
    if stated:
        covered = np.mean([row["interval"][0] <= row["truth"] <= row["interval"][1] for row in stated])
        width = np.mean([np.ptp(row["interval"]) for row in stated])
        print(f"the figure's interval: ± {50 * width:.1f}, covers {100 * covered:.0f} %")


def report(runs: list[Rows], first: int) -> None:
    """Prints the accuracies from the night first on."""
    own = np.array([np.mean([row["hone"] for row in rows[first:]]) for rows in runs])
    accuracies = {
        arm: np.array([np.mean([row["scripts"][arm] for row in rows[first:]]) for rows in runs])
        for arm in runs[0][0]["scripts"]
    }
    print(f"Hone: {own.mean():.1f} %\n\n| script | accuracy | Hone's gain |\n| --- | --- | --- |")
    for arm, accuracy in accuracies.items():
        print(f"| {arm} | {accuracy.mean():.1f} % | {interval(own - accuracy)} |")
    print()
    report_loop(runs)
    if len(accuracies) > 1:
        print(f"the script needs {labels_needed(accuracies, own.mean())} times the labels")
    print(f"gain {interval(own - accuracies['margin'])} points over the margin script")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("task", nargs="?", choices=DEPLOYMENTS, help="small images with rendered samples; needs --data")
    source.add_argument(
        "--photographs", type=Path, help="FOLDER/PHASE/CLASS/IMAGE; the first phase stands in for samples"
    )
    parser.add_argument(
        "--trainer", choices=BACKBONES, default="head", help="for --photographs: on ResNet-18, or DINOv2"
    )
    parser.add_argument("--encoder", help=f"a model, noise or none; default: {DEFAULT} for --photographs, or else none")
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--data", type=Path, help="the folder that has gtsrb, mnist and Chars74K")
    parser.add_argument("--store", type=Path, help="a folder that keeps embeddings, and the results of one build")
    parser.add_argument("--seeds", type=int, default=4)
    parser.add_argument("--first-seed", type=int, default=11)
    parser.add_argument("--nights", type=int, help="of each phase; default: 12 for --photographs, or else 10")
    parser.add_argument("--delay", type=int, default=1, help="the nights until a question is answered")
    parser.add_argument(
        "--faults", action="store_true", help="plant four faulty trainings, which the scripts do not get"
    )
    parser.add_argument("--margin-only", action="store_true", help="leave out the further scripts")
    parser.add_argument(
        "--cold", action="store_true", help="let each night run the encoder, instead of using the store"
    )
    parser.add_argument("--folder", type=Path, help="an empty folder in which to leave the project of a single seed")

    options = parser.parse_args()
    if options.task and not options.data:
        parser.error("a task needs --data")
    options.hone = str(Path(shutil.which(options.hone) or options.hone).absolute())
    options.folder = options.folder and options.folder.absolute()
    options.encoder = options.encoder or (DEFAULT if options.photographs else "none")
    options.nights = options.nights or (12 if options.photographs else 10)
    return options


def main() -> None:
    options = parse_options()
    deployment = DEPLOYMENTS[options.task](options.data) if options.task else None
    with tempfile.TemporaryDirectory() as scratch:
        options.store = (options.store or Path(scratch)).absolute()
        options.store.mkdir(parents=True, exist_ok=True)
        runs = []
        for seed in range(options.first_seed, options.first_seed + options.seeds):
            if deployment:
                world = from_deployment(deployment, seed, options.nights)
            else:
                world = from_folder(options.photographs.absolute(), seed, options.nights)
            runs.append(measure(world, seed, options))
    report(runs, world.unmeasured)


if __name__ == "__main__":
    main()
