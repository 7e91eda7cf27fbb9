"""The programs of upgrade_process_test.go.

generator             makes samples, whose label.json names a sample's fault
images FOLDER FIRST   writes 150 valid images
gate VERSION          a calibrated gate whose scores shrink with each version
"""

import json
import random
import struct
import sys
import zlib
from pathlib import Path

SIDE = 48


def png(rows: list[list[int]]) -> bytes:
    header = b"IHDR" + struct.pack(">IIBBBBB", SIDE, SIDE, 8, 0, 0, 0, 0)
    pixels = b"IDAT" + zlib.compress(b"".join(bytes([0, *row]) for row in rows))
    chunks = (struct.pack(">I", len(c) - 4) + c + struct.pack(">I", zlib.crc32(c)) for c in (header, pixels, b"IEND"))
    return b"\x89PNG\r\n\x1a\n" + b"".join(chunks)


def image(seed: int, noise: int = 2) -> bytes:
    rng = random.Random(seed)
    tiles = [[60 + 20 * x + rng.randrange(40) for x in range(6)] for _ in range(6)]
    return png([[tiles[y // 8][x // 8] + rng.randint(-noise, noise) for x in range(SIDE)] for y in range(SIDE)])


def sample(seed: int, first_round: bool) -> dict[str, bytes]:
    """Each fault is named after the gate that finds it. The first round is reviewed, so it has only duplicates."""
    rng = random.Random(seed)
    faults = ["format", "blank", "labels", "artifacts", "artifacts", "alignment", "privacy"]
    fault = rng.choice(["none"] * 10 + ["duplicates"] + ([] if first_round else faults))
    if fault == "duplicates":
        seed = 1000 + rng.randrange(2)

    faulty_images = {
        "blank": png([[9] * SIDE] * SIDE),
        "alignment": png([[250 - 4 * x for x in range(SIDE)]] * SIDE),
        "privacy": image(rng.randrange(150)),
    }
    box = [100 if fault == "labels" else 1, 1, 9, 9]
    return {
        "image.png": faulty_images.get(fault) or image(seed, 50 if fault == "artifacts" else 2),
        "label.json": json.dumps(fault).encode(),
        "boxes.json": json.dumps([{"class": "tile", "box": box}]).encode(),
        "chat.json": b"{" if fault == "format" else b'[{"role": "user", "content": "How many tiles are there?"}]',
    }


def send(**message: object) -> None:
    print(json.dumps(message), flush=True)


def generate() -> None:
    for line in sys.stdin:
        unit = json.loads(line)
        if unit["type"] == "describe":
            send(type="description", protocol=1, version="1", outputs=list(sample(0, True)), deterministic=True)
            continue
        for draft in unit["samples"]:
            files = {}
            for name, content in sample(int(draft["seed"]), unit["id"].startswith("c.1-")).items():
                files[name] = f"{draft['index']}.{name}"
                Path(unit["dir"], files[name]).write_bytes(content)
            send(type="sample", index=draft["index"], files=files)
        send(type="done", samples=len(unit["samples"]))


def judge(version: str) -> None:
    for line in sys.stdin:
        request = json.loads(line)
        if request["type"] == "describe":
            send(
                type="description",
                protocol=1,
                version=version,
                scores=["size"],
                checks=[{"name": "size"}],
                parameters=[{"name": "reference", "type": "dataset"}],
            )
            continue
        for candidate in request["samples"]:
            size = Path(request["dir"], candidate["files"]["image.png"]).stat().st_size
            send(type="verdict", index=candidate["index"], accepted=True, scores={"size": size / 10 ** int(version)})
        send(type="done", samples=len(request["samples"]))


match sys.argv[1:]:
    case ["generator"]:
        generate()
    case ["images", folder, first]:
        for number in range(int(first), int(first) + 150):
            Path(folder, f"{number}.png").write_bytes(image(number))
    case ["gate", version]:
        judge(version)
