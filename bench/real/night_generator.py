"""The generator of night.py for a folder of photographs: it draws a picture of the class from the folder NIGHT_POOL."""

import os
from pathlib import Path

import hone


@hone.generator(version="1", outputs=["image.jpg"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, bytes]:
    """A picture of the first phase."""
    files = sorted(Path(os.environ["NIGHT_POOL"], draft.scenario["kind"]).iterdir())
    return {"image.jpg": draft.rng.choice(files).read_bytes()}


if __name__ == "__main__":
    hone.serve(make)
