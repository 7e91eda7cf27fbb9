"""A gate that rejects blank images.

    hone serve --gate-cmd visible="python3 examples/python/gate.py"

A gate must accept hard but valid samples, because the model needs those most: the darkest part on brushed metal
still has ten times the contrast that this gate requires.
"""

import hone
from picture import from_png

LEAST = 0.02


@hone.gate(version="1", scores=["contrast"])
def visible(candidate: hone.Candidate) -> hone.Verdict:
    """Requires a minimum range of brightness."""
    try:
        picture = from_png(candidate.members["image.png"])
    except (KeyError, ValueError) as error:
        return hone.Verdict(False, f"unreadable image: {error}")

    contrast = max(picture) - min(picture)
    reason = f"blank image: contrast {contrast:.2f}, at least {LEAST} is needed"
    return hone.Verdict(contrast >= LEAST, reason if contrast < LEAST else "", {"contrast": contrast})


if __name__ == "__main__":
    hone.serve(visible)
