"""Which releases of a generator does a running campaign stop? bench/RELEASES.md has the method and the results.

PYTHONPATH=python/src:examples/python python3 bench/releases/run.py --hone hone --seed 100
"""

import argparse
import json
import os
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import hone
from classifier import Model, centred
from picture import PARTS, Picture, from_png
from releases import FAULTS

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/python"
STRENGTHS = {
    "tint": (-0.08, -0.03, 0.02, 0.05, 0.1),
    "gain": (0.75, 0.9, 1.05, 1.15, 1.3),
    "gamma": (0.7, 0.85, 0.95, 1.1, 1.3),
    "noise": (0.005, 0.01, 0.02, 0.03, 0.04),
    "blur": (0.05, 0.1, 0.15, 0.2, 0.3),
    "shadow": (0.05, 0.1, 0.15, 0.2, 0.3),
    "other-seeds": (1, 2, 3, 4, 5),
    "new-key": (1, 2, 3, 4, 5),
}
GROUPS = {
    "faulty": list(FAULTS),
    "disguised": [f"{fault} other-seeds" for fault in FAULTS],
    "harmless": [f"{name}:{strength}" for name, strengths in STRENGTHS.items() for strength in strengths],
}


@contextmanager
def running(*command: str) -> Iterator[None]:
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        process.terminate()
        process.wait()


def read(sample: hone.Sample) -> tuple[Picture, int]:
    """Unlike the example's job, this one believes the generator's label."""
    return centred(from_png(sample.members["image.png"])), PARTS.index(json.loads(sample.members["label.json"])["part"])


def train(model: Model, campaign: str, number: int) -> None:
    """Trains on the campaign's samples so far, and posts the outcomes on the round's evaluation samples."""
    examples = [read(sample) for sample in hone.dataset(f"{campaign}@{number}").shuffle(number)]
    for step in (0.15, 0.1, 0.05, 0.02):
        for picture, part in examples:
            model.learn(picture, part, step)

    name = f"{campaign}.eval@{number}"
    with hone.Run(space="parts", model=f"{campaign}@{number}") as run:
        for sample in hone.dataset(name):
            picture, part = read(sample)
            run.log({"sample": sample, "correct": model.predict(picture) == part}, eval_set=name)


def play(binary: str, data: str, release: str, seed: int) -> list[str]:
    """Makes round 1 with version 1 and round 2 with a release. Returns the faults that round 3 names."""
    name = f"c{seed}"
    client = hone.Client()
    document = (
        f"{{name: {name}, space: parts, policy: parts-careful, generator: {name}, seed: {seed}, samples: 900, "
        f"rounds: 3, evaluation: {{target: 300}}, learn_from: [{{model_line: {name}}}], gates: [format, blank]}}"
    )
    subprocess.run([binary, "campaign", "create", "-"], input=document.encode(), check=True, capture_output=True)

    model = Model([])
    for number, changes in ((1, ""), (2, release)):
        command = f"{name}={shlex.join([sys.executable, str(EXAMPLE / 'releases.py')])} {changes}"
        worker = f"{name}-{number}"
        with running(binary, "work", "--name", worker, "--data", f"{data}/{worker}", "--generator-cmd", command):
            client.wait_for_round(name, number)
            train(model, name, number)
            while number == 2 and client.campaign(name)["round"] < 3:
                time.sleep(0.1)

    subprocess.run([binary, "campaign", "close", name, "--reason", "measured"], check=True, capture_output=True)
    shown = subprocess.check_output([binary, "round", "explain", name, "3", "--output", "json"])
    notes = json.loads(shown)["coded_notes"]
    assert any(note["code"] == "generator_changed" for note in notes)
    return [note["args"][2] for note in notes if note["code"] == "release_faulty"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone")
    parser.add_argument("--listen", default="127.0.0.1:18200")
    parser.add_argument("--seed", type=int, default=100, help="of the first campaign; each further one adds 1")
    parser.add_argument("--groups", nargs="+", choices=list(GROUPS), default=list(GROUPS))
    parser.add_argument("--every", type=int, default=1, help="play only every N-th release of a group")
    arguments = parser.parse_args()

    os.environ["HONE_SERVER"] = f"http://{arguments.listen}"
    with (
        tempfile.TemporaryDirectory() as data,
        running(arguments.hone, "serve", "--data", f"{data}/server", "--listen", arguments.listen),
    ):
        hone.Client().status()  # waits for the server
        for kind in ("space", "policy"):
            subprocess.run([arguments.hone, kind, "put", EXAMPLE / f"{kind}.yaml"], check=True, capture_output=True)

        seed = arguments.seed
        for group in arguments.groups:
            releases = GROUPS[group][:: arguments.every]
            stopped = 0
            for release in releases:
                faults = play(arguments.hone, data, release, seed)
                print(f"{seed} {release}: {'; '.join(faults) or 'nothing is stopped'}", flush=True)
                stopped += bool(faults)
                seed += 1
            print(f"{group}: {stopped} of {len(releases)} stopped", flush=True)


if __name__ == "__main__":
    main()
