"""hone make --like --encoder, with a stand-in for the pretrained model."""

import os
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

pytest.importorskip("scipy")

import numpy as np
from PIL import Image

import hone
from hone.tag._likeness import choose_zoom
from servers import Server

# Replaces the encoder in the command's Python process. It embeds an image as its mean colour, and logs its calls.
SITE = """
import os, sys, types

class Encoder:
    def __init__(self, name):
        if name != "colour":
            sys.exit("no such model")

    def _prefer_side(self, side):
        pass

    def look(self, images):
        import numpy as np

        if os.environ.get("ENCODER_FAILS"):
            raise MemoryError
        with open(os.path.join(os.path.dirname(__file__), "embedded"), "a") as log:
            log.write("." * len(images))
        return np.array([np.mean(image, axis=(0, 1)) for image in images])

sys.modules["hone.tag.encoder"] = types.SimpleNamespace(Encoder=Encoder, DEFAULT="colour")
"""


@pytest.mark.large
def test_an_encoder_scores_recent_rounds_and_resumes_after_a_failure(
    new_server: Callable[[], Server], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = new_server()
    server.work()
    make = ["make", "--space", "shapes", "--generator", "shapes"]
    server.hone(*make, "--name", "night", "--where", "light=low", "-n", "60")
    like = [*make, "--name", "steered", "--like", "night", "-n", "500", "--encoder"]

    (tmp_path / "sitecustomize.py").write_text(SITE)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("HONE_PYTHON", sys.executable)

    with pytest.raises(AssertionError, match="name those with --like"):
        server.hone(*make, "-n", "500", "--encoder", "colour")
    with pytest.raises(AssertionError, match="no such model"):
        server.hone(*like, "mistyped")
    assert "steered" not in server.hone("campaign", "list")

    monkeypatch.setenv("ENCODER_FAILS", "1")
    with pytest.raises(AssertionError, match="the encoder failed"):
        server.hone(*like, "colour")
    monkeypatch.delenv("ENCODER_FAILS")
    assert "500 of 500" in server.hone(*like, "colour")
    assert "500 of 500" in server.hone(*like, "colour")

    def column(query: str) -> list[str]:
        return server.hone("sql", query, "-o", "csv").splitlines()[1:]

    rows = hone.dataset("steered", server=server.url).rows
    last = rows[-1].round - 1
    scored = column(f"select sample from shapes.scores where model_version = '{last}'")
    assert set(scored) == {row.digest for row in rows if last - 3 < row.round <= last}

    by_score = "select light from shapes.scores where model_version = '1' group by light order by avg(score) desc"
    assert column(by_score)[0] == "low"

    steering = {row.digest for row in hone.dataset("night", server=server.url).rows if int(row.digest[-1], 16) % 4}
    samples = {row.digest for row in rows if row.round <= last}
    assert len((tmp_path / "embedded").read_text()) == len(steering) + len(samples)

    server.hone(*make, "--name", "searched", "--like", "night", "-n", "200", "--search", "100", "--encoder", "colour")
    assert len(hone.dataset("searched", server=server.url)) == 200


@pytest.mark.parametrize(("stripes", "zoom"), [(2, 1), (8, 4)])
def test_large_photographs_are_cropped_only_if_samples_show_a_part_of_them(stripes: int, zoom: int) -> None:
    class Spectrum:
        def look(self, images: list[Image.Image]) -> np.ndarray:
            return np.abs(np.fft.rfft([np.asarray(image)[0] for image in images]))

    def striped(side: int, count: int) -> Image.Image:
        row = 128 + 100 * np.sin(2 * np.pi * count * np.arange(side) / side)
        return Image.fromarray(np.tile(row, (side, 1)).astype(np.uint8))

    assert choose_zoom(Spectrum(), [striped(256, stripes)] * 4, [striped(32, 2)] * 4) == zoom
