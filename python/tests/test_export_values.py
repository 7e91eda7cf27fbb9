"""An export means the same after loading: seeded samples go through each format and its usual client."""

import json
import os
import random
from pathlib import Path
from typing import Any

import pytest

from servers import Server

os.environ["HF_HUB_OFFLINE"] = os.environ["HF_DATASETS_OFFLINE"] = "1"  # before it is imported

SEEDS = range(int(os.environ.get("EXPORT_SEEDS", "3")))
DATES = ["2027-05-04", "2027-05-04T10:00:00Z", "1999-12-31 23:59"]
TEXTS = ["", "17", "007", "true", "null", '{"a": 1}', '"quoted"', "a/b\\c\n", "Grüße 你好 🎉", "\u2028", *DATES]
KEYS = ["city", "day", "no", "type", "a b", "größe"]


def shape(rng: random.Random, depth: int = 0) -> Any:
    """A function that draws values of one random shape. Fractions are binary, so that every client keeps them."""
    leaves = [
        lambda: rng.choice(TEXTS),
        lambda: rng.choice(DATES),
        lambda: rng.choice(["red", "17"]),
        lambda: rng.choice([3, -1, 2**53 + 1]),
        lambda: rng.choice([0.5, -2.25, 3.0]),
        lambda: rng.choice([True, False, None]),
        lambda: rng.choice([1, "1", [], {}, 2**64 - 1]),
    ]
    kind = rng.randrange(4) if depth < 3 else 0
    if kind == 0 and depth:
        return rng.choice(leaves)
    fields = {key: shape(rng, depth + 1) for key in rng.sample(KEYS, 2)}
    if kind == 1:
        item = fields.popitem()[1]
        return lambda: [item() for _ in range(rng.randrange(3))]
    present = 0.7 if kind == 2 else 1
    return lambda: {key: draw() for key, draw in fields.items() if rng.random() < present}


def samples(seed: int) -> list[dict[str, Any]]:
    """Samples by member: a conversation with tools, texts, and annotations of many shapes."""
    rng = random.Random(seed)
    tools = {name: shape(rng) for name in ("find", "pay")}
    annotations = {f"note{i}.json": shape(rng) for i in range(25)}

    def sample() -> dict[str, Any]:
        name = rng.choice(list(tools))
        call = {"type": "function", "function": {"name": name, "arguments": tools[name]()}}
        asked = rng.choice([*TEXTS, [{"type": "text", "text": "17"}, {"type": "image"}]])
        answer = rng.choice([{"content": rng.choice(TEXTS)}, {"content": None, "tool_calls": [call]}])
        return {
            "messages.json": [{"role": "user", "content": asked}, {"role": "assistant", **answer}],
            "tools.json": [{"function": {"name": name, "parameters": {name: {"maximum": rng.choice([3, 3.5])}}}}],
            "call.json": {"arguments": {"amount": rng.choice([3, 3.5])}},
            "day.txt": rng.choice(DATES),
            "answer.txt": rng.choice(["17", "true", "Grüße\n"]),
            **{member: draw() for member, draw in annotations.items()},
        }

    return [sample() for _ in range(12)]


def imported(server: Server, folder: Path, name: str, files: dict[str, Any]) -> str:
    for file, value in files.items():
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        if hasattr(value, "save"):
            value.save(folder / file)
        else:
            (folder / file).write_bytes((json.dumps(value) if file.endswith(".json") else value).encode())
    server.hone("import", str(folder), "--space", "shapes", "--name", name, "--split", "train")
    return name


def export(server: Server, name: str, form: str, folder: Path) -> Path:
    server.hone("dataset", "export", name, "--format", form, "--to", str(folder / form), "--shard-samples", "5")
    return folder / form


def load(folder: Path | str, cache: Path) -> Any:
    import datasets

    return datasets.load_dataset(str(folder), split="train", cache_dir=str(cache / "cache"))


@pytest.mark.parametrize("seed", SEEDS)
def test_conversations_and_annotations(server: Server, tmp_path: Path, seed: int) -> None:
    # Names that are dates must stay as they are, too.
    written = {f"2027-05-{10 + i}" if seed % 2 else f"s{i}": sample for i, sample in enumerate(samples(seed))}
    files = {f"{example}.{member}": value for example, sample in written.items() for member, value in sample.items()}
    name = imported(server, tmp_path / "in", f"values-{seed}", files)

    def check(form: str, example: str, member: str, loaded: Any) -> None:
        # As JSON, 3 differs from 3.0, and true from 1.
        expected = json.dumps(written[example][member], sort_keys=True)
        assert json.dumps(loaded, sort_keys=True) == expected, (form, example, member)

    lines, tars = (load(export(server, name, form, tmp_path), tmp_path) for form in ("jsonl", "webdataset"))
    table = load(f"{export(server, name, 'parquet', tmp_path)}.about", tmp_path)
    assert len(lines) == len(tars) == len(table) == len(written)
    for line, tar, row in zip(lines, tars, table):
        for member in written[row["example"]]:
            key, extension = member.split(".")
            check("jsonl", line["hone"]["example"], member, line[key])
            check("webdataset", tar["hone.json"]["example"], member, tar[member])
            cell = row[f"{key}_{extension}"]
            check("parquet", row["example"], member, json.loads(cell) if extension == "json" else cell)


def test_half_of_an_emoji_spoils_no_other_line(server: Server, tmp_path: Path) -> None:
    chats = {f"s{i}.messages.json": [{"role": "user", "content": text}] for i, text in enumerate(["a\ud83c", "b🎉"])}
    name = imported(server, tmp_path / "in", "surrogate", chats)
    loaded = load(export(server, name, "jsonl", tmp_path), tmp_path)
    assert sorted(row["messages"][0]["content"] for row in loaded) == ["a\ufffd", "b🎉"]


@pytest.mark.parametrize("seed", SEEDS)
def test_boxes(server: Server, tmp_path: Path, seed: int) -> None:
    import yaml
    from PIL import Image
    from pycocotools.coco import COCO

    rng, files, written = random.Random(seed), {}, {}
    for i in range(8):
        width, height = 40 + i, rng.randrange(40, 90)  # the width identifies an image
        boxes = [
            {"class": rng.choice(["no", "17", "2027-05-04", "a: b", "größe"]), "box": box}
            for box in [[rng.choice([rng.randint(1, 19), rng.uniform(1, 19)]) for _ in range(4)] for _ in range(i % 4)]
        ]
        files |= {f"s{i}.image.png": Image.new("RGB", (width, height)), f"s{i}.boxes.json": boxes}
        written[width] = boxes
    name = imported(server, tmp_path / "in", f"boxes-{seed}", files)

    coco = COCO(export(server, name, "coco", tmp_path) / "annotations.json")
    assert written == {
        image["width"]: [{"class": coco.cats[a["category_id"]]["name"], "box": a["bbox"]} for a in coco.imgToAnns[i]]
        for i, image in coco.imgs.items()
    }

    yolo = export(server, name, "yolo", tmp_path)
    names = yaml.safe_load((yolo / "data.yaml").read_text(encoding="utf-8"))["names"]
    for file in (yolo / "images").iterdir():
        with Image.open(file) as image:
            width, height = image.size
        rows = [line.split() for line in (yolo / "labels" / f"{file.stem}.txt").read_text().splitlines()]
        boxes = written.pop(width)
        assert [names[int(row[0])] for row in rows] == [box["class"] for box in boxes]
        for row, box in zip(rows, boxes):
            x, y, w, h = (float(value) * size for value, size in zip(row[1:], 2 * [width, height]))
            assert [x - w / 2, y - h / 2, w, h] == pytest.approx(box["box"], abs=1e-3)
    assert not written
