"""A text-to-image pipeline of diffusers as a generator.

    python3 generator.py CHECKPOINT...

A checkpoint is a directory, or a model's name on the Hugging Face Hub. A campaign chooses among them with the setting
"checkpoint"; the first is the default.
"""

import gc
import sys
from typing import Any

import diffusers
import torch

import hone
from prompts import prompt

CHECKPOINTS = sys.argv[1:] or ["tiny/model"]
BATCH = 16
MEMORY = 8000  # MiB for one pipeline and a batch; on a GPU, hone generator check measures what yours needs
DEVICE = "cuda" if torch.cuda.is_available() else "cpu"

loaded: dict[str, Any] = {}


def pipeline(checkpoint: str) -> Any:
    """Loads a checkpoint in place of the last one, so that MEMORY holds for all of them."""
    if checkpoint not in loaded:
        loaded.clear()
        gc.collect()
        torch.cuda.empty_cache()
        precision = torch.float16 if DEVICE == "cuda" else torch.float32
        loaded[checkpoint] = diffusers.DiffusionPipeline.from_pretrained(checkpoint, dtype=precision).to(DEVICE)
        loaded[checkpoint].set_progress_bar_config(disable=True)
    return loaded[checkpoint]


@hone.generator(
    version="1",  # change it when a checkpoint's weights change
    outputs=["image.png", "label.json"],
    batch=BATCH,
    memory=MEMORY,
    settings={"checkpoint": CHECKPOINTS, "guidance_scale": "2", "steps": "20"},
)
def paint(drafts: list[hone.Draft]) -> dict[str, Any]:
    """Generates a batch of images in one call of the pipeline."""
    settings = drafts[0].settings  # the same for a whole batch
    prompts = [prompt(draft.scenario) for draft in drafts]
    result = pipeline(settings["checkpoint"])(
        prompt=prompts,
        guidance_scale=float(settings["guidance_scale"]),
        num_inference_steps=int(settings["steps"]),
        # Each image has its own noise, which is drawn on the CPU to be the same on every GPU.
        generator=[torch.Generator().manual_seed(draft.seed) for draft in drafts],
    )
    labels = [{**draft.scenario, "prompt": text} for draft, text in zip(drafts, prompts)]
    return {"image.png": result.images, "label.json": labels}


if __name__ == "__main__":
    pipeline(CHECKPOINTS[0])  # before Hone is told that the generator is ready
    hone.serve(paint)
