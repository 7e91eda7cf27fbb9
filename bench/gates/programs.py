"""The generator and the gate of the parts bytes and slots. They use only the standard library, and so start quickly.

programs.py noise SIDE     a generator of PNG images of SIDE x SIDE random RGB pixels
programs.py wait SECONDS BATCH     a gate that waits for each message, and accepts every sample
"""

import json
import random
import struct
import sys
import time
import zlib
from typing import Any


def say(**message: Any) -> None:
    print(json.dumps(message))


def chunk(kind: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(data, zlib.crc32(kind)))


def noise(side: int, seed: int) -> bytes:
    rng = random.Random(seed)
    rows = b"".join(b"\0" + rng.randbytes(3 * side) for _ in range(side))
    header = chunk(b"IHDR", struct.pack(">IIBBBBB", side, side, 8, 2, 0, 0, 0))
    return b"\x89PNG\r\n\x1a\n" + header + chunk(b"IDAT", zlib.compress(rows, 0)) + chunk(b"IEND", b"")


def generate(unit: dict[str, Any], side: int) -> None:
    for sample in unit["samples"]:
        files = {}
        for member, content in ("image.png", noise(side, int(sample["seed"]))), ("label.json", b'{"class":"noise"}'):
            files[member] = f"{sample['index']}.{member}"
            with open(f"{unit['dir']}/{files[member]}", "wb") as file:
                file.write(content)
        say(type="sample", index=sample["index"], files=files)


def judge(unit: dict[str, Any], seconds: float) -> None:
    time.sleep(seconds)
    for sample in unit["samples"]:
        say(type="verdict", index=sample["index"], accepted=True)


def main(role: str, value: str, batch: str = "0") -> None:
    for line in sys.stdin:
        message = json.loads(line)
        if message["type"] == "describe":
            say(type="description", protocol=1, version="1", batch=int(batch))
        else:
            if role == "noise":
                generate(message, int(value))
            else:
                judge(message, float(value))
            say(type="done", samples=len(message["samples"]))
        sys.stdout.flush()


if __name__ == "__main__":
    main(*sys.argv[1:])
