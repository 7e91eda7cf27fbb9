"""The generator of the handwriting example, with further factors for the framing and the scanner."""

from collections.abc import Mapping
from typing import Any

import numpy as np
from scipy import ndimage

import digits
import hone

NARROWEST = 0.2  # the least width of a glyph; the centre line of a 1 may have none


def render(scenario: Mapping[str, Any], seed: int) -> tuple[digits.Images, int]:
    """Draws a digit, then scales, shifts, blurs and shades it. Returns the image and its class."""
    across, down = digits.centre_line(scenario["font"], scenario["digit"]).std(axis=0)
    width = scenario["stretch"] * max(across / down, NARROWEST)
    ink = digits.render({**scenario, "width": width}, seed) / 255

    centre = digits.SIZE / 2
    shift = np.array([scenario["dy"], scenario["dx"]])
    offset = centre - (centre + shift) / scenario["size"]
    ink = ndimage.affine_transform(ink, np.eye(2) / scenario["size"], offset, order=1)
    ink = ndimage.gaussian_filter(ink, scenario["blur"])

    grey = scenario["ink"] * ink + scenario["paper"] * (1 - ink)
    grey += np.random.default_rng([seed, 1]).normal(0, scenario["noise"], grey.shape)
    return (255 * grey.clip(0, 1) + 0.5).astype(np.uint8), int(scenario["digit"])


@hone.generator(version="1", outputs=["image.png", "label.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """An image of the scenario's digit, and its class."""
    image, label = render(draft.scenario, draft.seed)
    return {"image.png": image, "label.json": {"class": label}}


if __name__ == "__main__":
    hone.serve(make)
