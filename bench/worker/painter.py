"""A typical PyTorch generator: 32 images of 128 pixels per call, on a GPU if there is one.

Without a GPU, a call simulates one: it lasts PAINTER_STEP seconds, and leaves the CPUs idle for the rest of that
time. PAINTER_CALLS names a file that gets a line per call: its start, its end and its number of images. With the
argument "alone" it runs without Hone, and each input line gives a number of batches to generate.
"""

import os
import sys
import time
from importlib.util import find_spec
from typing import Any

import numpy as np

import hone

TORCH = find_spec("torch") is not None  # only `bench --quick` runs without it, and gets plain noise
if TORCH:
    import torch

BATCH = 32
SIZE = 128
GPU = TORCH and torch.cuda.is_available()
STEP = 0.0 if GPU else float(os.environ.get("PAINTER_STEP", "0.5"))

if TORCH:
    torch.manual_seed(1)
    torch.set_num_threads(1)
    device = torch.device("cuda" if GPU else "cpu")
    net = torch.nn.Sequential(
        torch.nn.Conv2d(3, 64 if GPU else 4, 5, padding=2),
        torch.nn.Tanh(),
        torch.nn.Conv2d(64 if GPU else 4, 3, 5, padding=2),
        torch.nn.Sigmoid(),
    ).to(device)


def smoothed_noise(seeds: list[int]) -> Any:
    """Returns an image of noise for each seed, smoothed by the network."""
    if not TORCH:
        return np.stack([np.random.default_rng(seed).integers(0, 256, (SIZE, SIZE, 3), np.uint8) for seed in seeds])
    with torch.inference_mode():
        noise = [torch.randn(3, SIZE // 8, SIZE // 8, generator=torch.Generator().manual_seed(seed)) for seed in seeds]
        images = torch.nn.functional.interpolate(torch.stack(noise).to(device), scale_factor=8)
        for _ in range(400 if GPU else 1):
            images = net(images)
        return images


@hone.generator(version="1", outputs=["image.png", "label.json"], batch=BATCH)
def paint(drafts: list[hone.Draft]) -> dict[str, Any]:
    """Generates a batch, and logs the call."""
    began = time.monotonic()
    images = smoothed_noise([draft.seed >> 1 for draft in drafts])
    if GPU:
        torch.cuda.synchronize()
    else:
        time.sleep(max(0.0, began + STEP - time.monotonic()))

    with open(os.environ["PAINTER_CALLS"], "a") as calls:
        print(began, time.monotonic(), len(drafts), file=calls)
    return {"image.png": images, "label.json": [draft.scenario for draft in drafts]}


if __name__ == "__main__":
    if sys.argv[1:] == ["alone"]:
        for line in sys.stdin:
            for _ in range(int(line)):
                paint([hone.Draft(index, seed=index) for index in range(BATCH)])
            print("painted", flush=True)
    else:
        hone.serve(paint)
