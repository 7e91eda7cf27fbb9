"""Checks an export of run.py's campaign, without a server: check.py DIRECTORY."""

import io
import json
import sys
import tarfile
from collections import Counter, defaultdict
from pathlib import Path

import numpy as np
from PIL import Image

from generator import fault_of, render


def check(export: Path) -> Counter[str]:
    """Returns the number of samples by light. Exits if a sample is faulty or a seed occurs twice."""
    levels: Counter[str] = Counter()
    seeds = set()
    for shard in sorted(export.glob("*.tar")):
        samples: dict[str, dict[str, bytes]] = defaultdict(dict)
        with tarfile.open(shard) as tar:
            for entry in tar:
                key, _, member = entry.name.partition(".")
                file = tar.extractfile(entry)
                if file:
                    samples[key][member] = file.read()

        for key, files in samples.items():
            metadata = json.loads(files["hone.json"])
            seed = int(metadata["seed"]) % 2**64
            light = metadata["scenario"]["light"]
            fault = fault_of(seed)
            if fault:
                sys.exit(f"{key} has the fault {fault!r}")

            valid = render(seed, light, None)
            got, want = (np.asarray(Image.open(io.BytesIO(f["image.png"]))) for f in (files, valid))
            if not np.array_equal(got, want) or json.loads(files["boxes.json"]) != valid["boxes.json"]:
                sys.exit(f"{key} differs from the valid sample of its seed")

            if seed in seeds:
                sys.exit(f"{key} repeats a seed")
            seeds.add(seed)
            levels[light] += 1
    return levels


if __name__ == "__main__":
    print(dict(check(Path(sys.argv[1]))))
