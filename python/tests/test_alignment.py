"""The gate program for alignment, on pixels instead of an encoder."""

import io
import json
from collections.abc import Sequence
from pathlib import Path

import pytest

pytest.importorskip("scipy")

import numpy as np
from PIL import Image

import hone
from hone.alignment import alignment
from hone.tag.views import Array, Pixels


class Counting(Pixels):
    """Counts the images that it embeds."""

    embedded = 0

    def look(self, pictures: Sequence[Image.Image]) -> Array:
        self.embedded += len(pictures)
        return super().look(pictures)


def png(shape: str, seed: int) -> bytes:
    pixels = np.random.default_rng(seed).integers(0, 40, (16, 16), dtype=np.uint8)
    pixels[{"row": np.s_[6:10], "column": np.s_[:, 6:10], "corner": np.s_[:4, :4]}[shape]] += 200
    out = io.BytesIO()
    Image.fromarray(pixels).save(out, "PNG")
    return out.getvalue()


def test_scores_by_class_and_caches_the_reference(tmp_path: Path) -> None:
    rows = [("row", "row")] * 6 + [("column", "column")] * 6 + [("corner", None)] * 6 + [("corner", "rare")]
    with open(tmp_path / "samples.ndjson", "w") as index:
        for n, (shape, label) in enumerate(rows):
            (tmp_path / f"{n}.png").write_bytes(png(shape, n))
            print(json.dumps({"index": n, "scenario": {"kind": label}, "files": {"image.png": f"{n}.png"}}), file=index)
    parameters = {"reference": hone.Reference("real@1", tmp_path), "class": "kind"}

    def judge(gate: hone.Gate, content: bytes, label: str) -> hone.Verdict:
        sample = hone.Candidate(0, {"kind": label}, members={"image.png": content}, parameters=parameters)
        verdict: hone.Verdict = gate(sample)
        return verdict

    gate = alignment(Counting(), tmp_path / "cache")
    valid, wrong, foreign = (judge(gate, png(shape, 99), "row").scores for shape in ("row", "column", "corner"))
    assert valid["label_ratio"] < 0.5
    assert wrong["label_ratio"] > 2
    assert foreign["distance"] > 3 * valid["distance"]
    assert judge(gate, png("corner", 99), "rare") == hone.Verdict(True)
    assert not judge(gate, b"broken", "row").accepted

    view = Counting()
    assert judge(alignment(view, tmp_path / "cache"), png("row", 99), "row").scores == valid
    assert view.embedded == 1


def test_checks_are_declared_as_scores() -> None:
    check = hone.Check("far", "it is far", floor=1)
    described = hone.gate(version="1", checks=[check], fit_share=0.5)(lambda _: True).description
    assert described["scores"] == ["far"]
    assert described["fit_share"] == 0.5
    assert described["checks"] == [{"name": "far", "problem": "it is far", "floor": 1}]
