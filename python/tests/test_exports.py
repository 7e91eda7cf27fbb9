"""Exports are opened by the tools that people train with, as they are."""

import os
import sys
from pathlib import Path
from typing import Any

import pytest

from servers import ROOT, Server

os.environ["HF_HUB_OFFLINE"] = os.environ["HF_DATASETS_OFFLINE"] = "1"  # before it is imported

GENERATOR = """
import hone, numpy

@hone.generator(version="1", outputs=["image.png", "boxes.json", "mask.png"])
def make(draft):
    picture, mask = numpy.zeros((32, 48, 3), numpy.uint8), numpy.zeros((32, 48), numpy.uint8)
    mask[4:12, 8:20] = 1
    picture[mask == 1] = 255
    picture[0, :8, 0] = list(draft.rng.randbytes(8))
    boxes = [{"class": draft.scenario["shape"], "box": [8, 4, 12, 8]}]
    return {"image.png": picture, "boxes.json": boxes, "mask.png": mask}

hone.serve(make)
"""


def export(server: Server, name: str, folder: Path, *flags: str) -> str:
    server.hone("dataset", "export", name, "--to", str(folder), *flags)
    return str(folder)


def test_datasets_opens_tars(server: Server, tmp_path: Path) -> None:
    datasets = pytest.importorskip("datasets")
    shards = export(server, "made.eval@1", tmp_path / "shards")

    def load(*way: str, **files: str) -> Any:
        return datasets.load_dataset(*way, **files, split="all", cache_dir=str(tmp_path / "cache"))

    data = load("webdataset", data_files=f"{shards}/*.tar")
    assert len(data) == 100
    assert data[0]["image.png"].size == (16, 16)
    assert all("occluder_side" in known["scenario"] for known in data["hone.json"])
    # The card tells what the levels are, in the order of the space.
    levels = load(shards).features["hone.json"]["scenario"]["light"].names
    assert levels == ["low", "dusk", "overcast", "day", "glare"]
    # Seeds keep all of their 64 bits.
    table = load("parquet", data_dir=export(server, "made.eval@1", tmp_path / "table", "--format", "parquet"))
    assert {known["seed"] % 2**64 for known in data["hone.json"]} == set(table["seed"])


@pytest.mark.parametrize("tool", ["pandas", "polars", "pyarrow.parquet"])
def test_a_folder_is_a_table(server: Server, tmp_path: Path, tool: str) -> None:
    reader: Any = pytest.importorskip(tool)
    read = getattr(reader, "read_parquet", None) or reader.read_table
    table = read(export(server, "made@1", tmp_path / "table", "--format", "parquet"))
    assert table.shape[0] == 1200


def test_cocotools_open_labels(server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    coco = pytest.importorskip("pycocotools.coco")
    pytest.importorskip("numpy")
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "python" / "src"))  # the generator's
    (tmp_path / "boxed.py").write_text(GENERATOR)
    server.work("--generator-cmd", f"boxed={sys.executable} {tmp_path / 'boxed.py'}")
    server.hone("make", "--space", "shapes", "--generator", "boxed", "--name", "boxed", "-n", "40", "--yes")
    opened = coco.COCO(export(server, "boxed", tmp_path / "coco", "--format", "coco") + "/annotations.json")
    assert len(opened.imgs) == len(opened.anns) == 40
    assert all(opened.annToMask(label).sum() == label["area"] == 12 * 8 for label in opened.anns.values())
    assert all((tmp_path / "coco" / "images" / image["file_name"]).exists() for image in opened.imgs.values())
    # A model that finds what the labels say is right, by its masks as well.
    found = [{**label, "score": 0.9} for label in opened.anns.values()]
    for kind in ("bbox", "segm"):
        judged = pytest.importorskip("pycocotools.cocoeval").COCOeval(opened, opened.loadRes(found), kind)
        judged.evaluate()
        judged.accumulate()
        judged.summarize()
        assert judged.stats[0] == pytest.approx(1)


def test_croissant_is_valid(server: Server, tmp_path: Path) -> None:
    mlcroissant = pytest.importorskip("mlcroissant")
    for form in ("webdataset", "parquet"):
        export(server, "made.eval@1", tmp_path / form, "--format", form)
        described = mlcroissant.Dataset(jsonld=tmp_path / f"{form}.about" / "croissant.json")
        assert not described.metadata.issues.errors
