"""The generator: renders a digit from a font."""

import io
from typing import Any

from PIL import Image

import hone
from digits import render


@hone.generator(version="1", outputs=["image.png", "label.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario's digit, and its class."""
    png = io.BytesIO()
    Image.fromarray(render(draft.scenario, draft.seed)).save(png, "PNG", compress_level=1)
    return {"image.png": png.getvalue(), "label.json": {"class": int(draft.scenario["digit"])}}


if __name__ == "__main__":
    hone.serve(make)
