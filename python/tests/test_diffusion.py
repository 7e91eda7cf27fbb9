"""examples/diffusion: its documents and prompts, and with diffusers, a barely trained pipeline as a generator."""

import runpy
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

import hone
from projects import Project
from servers import ROOT, Server

EXAMPLE = ROOT / "examples" / "diffusion"


def test_the_project_runs_with_the_prompts(binary: str, tmp_path: Path) -> None:
    """Noise stands in for the pipeline and its records, so that this needs no PyTorch."""
    pytest.importorskip("numpy")
    pytest.importorskip("PIL.Image")
    project = Project("diffusion", binary, tmp_path)
    (project.folder / "tiny.py").write_text(
        "import numpy, os, PIL.Image\n"
        "rng = numpy.random.default_rng(0)\n"
        "for name in ('records', 'holdout'):\n"
        "    os.makedirs(f'tiny/{name}')\n"
        "    for i in range(120):\n"
        "        PIL.Image.fromarray(rng.integers(256, size=(32, 32), dtype='uint8')).save(f'tiny/{name}/{i}.png')\n"
    )
    (project.folder / "generator.py").write_text(
        "import hone, numpy, prompts, sys\n"
        "settings = {'checkpoint': sys.argv[1:], 'guidance_scale': '2'}\n"
        "@hone.generator(version='1', outputs=['image.png', 'label.json'], settings=settings)\n"
        "def make(d):\n"
        "    noise = numpy.random.default_rng(d.seed).integers(256, size=(32, 32))\n"
        "    return {'image.png': noise, 'label.json': [prompts.prompt(d.scenario)]}\n"
        "hone.serve(make)\n"
    )
    server = Server(binary, tmp_path).start()
    try:
        done = project.run(server.url)
        assert done.returncode == 0, done.stderr
        prompts = {sample.members["label.json"].strip() for sample in hone.dataset("signs@1", server=server.url)}
        assert b'["a red circle at night"]' in prompts
    finally:
        server.stop()


@pytest.mark.skipif(find_spec("diffusers") is None, reason="needs diffusers; see examples/diffusion/requirements.txt")
@pytest.mark.large
def test_the_pipeline_follows_seed_and_settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    numpy = pytest.importorskip("numpy")
    subprocess.run([sys.executable, EXAMPLE / "tiny.py", "--to", tmp_path, "--steps", "24"], check=True)
    monkeypatch.syspath_prepend(str(EXAMPLE))
    paint = runpy.run_path(str(EXAMPLE / "generator.py"))["paint"]

    def last_image(seeds: list[int], checkpoint: str = "model", guidance_scale: str = "2") -> object:
        settings = {"checkpoint": str(tmp_path / checkpoint), "guidance_scale": guidance_scale, "steps": "2"}
        scenario = {"shape": "circle", "colour": "red", "light": "day"}
        return numpy.asarray(paint([hone.Draft(0, s, scenario, settings=settings) for s in seeds])["image.png"][-1])

    image = last_image([2**64 - 1])
    assert numpy.allclose(image, last_image([7, 2**64 - 1]), atol=1)  # whatever else is in its batch
    for other in (last_image([7]), last_image([2**64 - 1], "overfitted"), last_image([2**64 - 1], "model", "9")):
        assert not numpy.allclose(image, other, atol=1)
