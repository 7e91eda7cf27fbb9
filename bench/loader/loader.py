"""Measures loader throughput: samples from Hone's server, and the same samples in tars read by webdataset.

The two alternate. Each output line has the case, Hone's samples per second, and webdataset's; for a bucket, also the
CPU seconds of each reader.

    loader.py DATASET FOLDER TURNS WORKERS    reads from the server, and the tars in FOLDER
    loader.py bucket... FOLDER URL SEED       reads from a bucket, as one of BUCKET_CASES
    loader.py generate                        serves the generator of the bucket's samples
"""

import glob
import io
import json
import os
import random
import sys
import time
from collections.abc import Iterable
from importlib.util import find_spec
from itertools import chain
from typing import Any

import numpy as np
import webdataset
from PIL import Image

import hone

TORCH = find_spec("torch") is not None  # only `bench --quick` runs without it
if TORCH:
    import torch

BATCH = 64
# The batch size of each case; 0 iterates over the dataset.
BUCKET_CASES = {"bucket": 0, "bucket-batches": BATCH, "bucket-small-batches": 8, "bucket-random-batches": BATCH}


def rate(items: Iterable[Any], size: int) -> float:
    """Returns samples per second over one epoch. ``size`` is the samples per item, or 0 if items are batches."""
    began = time.monotonic()
    count = sum(size or len(item["digest"]) for item in items)
    return count / (time.monotonic() - began)


def decoded(sample: dict[str, Any]) -> dict[str, Any]:
    """Decodes a sample from a tar, so that webdataset's batches include the cost of decoding."""
    pixels = np.array(Image.open(io.BytesIO(sample["image.png"])))
    metadata = json.loads(sample["hone.json"])
    return {
        "image.png": torch.from_numpy(pixels),
        "label.json": json.loads(sample["label.json"]),
        "importance_weight": metadata["importance_weight"],
        "digest": metadata["digest"],
    }


def main(name: str, folder: str, turns: int, workers: int) -> None:
    data = hone.dataset(name)
    tars = sorted(glob.glob(f"{folder}/*.tar"))

    def tar(turn: int) -> Any:
        return webdataset.WebDataset(tars, shardshuffle=100, seed=turn).shuffle(1000)

    for turn in range(turns):
        hone_rate = rate(data.shuffle(turn), 1)
        tar_rate = rate(tar(turn), 1)
        print(json.dumps(["samples", hone_rate, tar_rate]), flush=True)
        if not TORCH:
            continue

        hone_rate = rate(torch.utils.data.DataLoader(data, BATCH, shuffle=True, num_workers=workers), 0)
        batched = tar(turn).map(decoded).batched(BATCH, collation_fn=torch.utils.data.default_collate)
        tar_rate = rate(webdataset.WebLoader(batched, batch_size=None, num_workers=workers), 0)
        print(json.dumps(["batches", hone_rate, tar_rate]), flush=True)


@hone.generator(version="1", outputs=["noise.bin"], deterministic=True)
def noise(draft: hone.Draft) -> dict[str, bytes]:
    return {"noise.bin": draft.rng.randbytes(400_000)}


def cpu_seconds() -> float:
    """The CPU time of this process and its finished children, such as webdataset's curl."""
    return sum(os.times()[:4])


def read_bucket(case: str, folder: str, url: str, seed: int) -> None:
    """Reads one epoch with each loader. The bucket serves the tars in ``folder`` at ``url``."""
    data = hone.dataset("made@1").shuffle(seed)
    places = list(range(len(data)))
    if case == "bucket-random-batches":  # as with DataLoader(shuffle=True)
        random.Random(seed).shuffle(places)

    samples: Iterable[hone.Sample] = data
    size = BUCKET_CASES[case]
    if size:
        batches = (places[first : first + size] for first in range(0, len(places), size))
        samples = chain.from_iterable(map(data.__getitems__, batches))

    began = cpu_seconds()
    hone_rate = rate(samples, 1)
    between = cpu_seconds()

    urls = [f"{url}/{os.path.basename(tar)}" for tar in sorted(glob.glob(f"{folder}/*.tar"))]
    tar_rate = rate(webdataset.WebDataset(urls, shardshuffle=100, seed=seed).shuffle(1000), 1)
    print(json.dumps([case, hone_rate, tar_rate, between - began, cpu_seconds() - between]))


if __name__ == "__main__":
    if sys.argv[1] == "generate":
        hone.serve(noise)
    elif sys.argv[1].startswith("bucket"):
        read_bucket(sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4]))
    else:
        main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
