"""examples/blender: what it renders fits together, and what it lacks is named."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from servers import ROOT

EXAMPLE = ROOT / "examples" / "blender"
# Blender needs an older Python than the tests, so this names one that has the example's requirements.
BLENDER_PYTHON = os.environ.get("BLENDER_PYTHON")

RENDER = """
import json, pathlib, sys, tempfile
import hone
from assets import export
from generator import make

folder = tempfile.TemporaryDirectory()
model = hone.Asset("slim", pathlib.Path(folder.name, "slim.glb"), attributes={"width": "0.057", "length": "0.253"})
export("bottle", 0.8, 1.1, model.path)
scenario = {"item": "bottle", "print": "plain", "light": "night", "belt": "wet", "distance": 0.8}
shown = []
for seed in (1, 2, 1):
    draft = hone.Draft(index=0, seed=seed, scenario=scenario, settings={"fidelity": "draft"}, assets={"model": model})
    sample = make(draft)
    image, things, depth = sample["image.png"], sample["mask.png"], sample["depth.png"]
    item = things == 1
    shown.append({
        "image": hash(image.tobytes()),
        "shapes": [image.shape, things.shape, depth.shape],
        "pixels": int(item.sum()),
        "nearer": float(depth[things == 0].mean() - depth[item].mean()),
        "boxes": sample["boxes.json"],
    })
json.dump(shown, sys.stderr)
"""


def python(program: str, *path: Path) -> subprocess.CompletedProcess[str]:
    """Runs a program beside those of the example."""
    paths = os.pathsep.join(map(str, (*path, EXAMPLE, ROOT / "python" / "src")))
    return subprocess.run(
        [BLENDER_PYTHON or sys.executable, "-c", program],
        env={**os.environ, "PYTHONPATH": paths},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.skipif(not BLENDER_PYTHON, reason="needs a Python with bpy in BLENDER_PYTHON")
def test_a_picture_comes_with_what_it_shows() -> None:
    said = python(RENDER)
    first, other, again = json.loads(said.stderr.splitlines()[-1])
    assert first == again
    assert first["image"] != other["image"]
    for shown in (first, other):
        assert shown["shapes"] == [[96, 96, 3], [96, 96], [96, 96]]
        left, top, right, bottom = shown["boxes"][0]["box"]
        assert shown["boxes"][0]["kind"] == "bottle"
        assert 0 <= left < right <= 96
        assert 0 <= top < bottom <= 96
        assert 200 < shown["pixels"] <= (right - left) * (bottom - top)
        assert shown["nearer"] > 0


@pytest.mark.parametrize(
    ("raises", "says"),
    [
        ("ImportError('libXi.so.6: cannot open shared object file')", "libxi6"),
        ("ModuleNotFoundError(\"No module named 'bpy'\")", "pip install -r examples/blender/requirements.txt"),
    ],
)
def test_what_blender_lacks_is_named(tmp_path: Path, raises: str, says: str) -> None:
    (tmp_path / "bpy.py").write_text(f"raise {raises}")
    said = python("import blender", tmp_path)
    assert said.returncode == 1
    assert said.stderr.startswith("Blender cannot be loaded: ")
    assert says in said.stderr
