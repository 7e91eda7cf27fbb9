"""yolo_shapes.py FOLDER COUNT SEED SIDE draws images with two shapes each, which a tiny detector learns in seconds."""

import random
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from PIL import Image, ImageDraw

CLASSES = ["square", "disc"]
COLOURS = [(220, 60, 40), (40, 120, 220)]
WIDTH = 64
HEIGHT = 48


class Shape(NamedTuple):
    kind: int
    x: int
    y: int
    side: int

    def yolo_line(self) -> str:
        centre = f"{(self.x + self.side / 2) / WIDTH} {(self.y + self.side / 2) / HEIGHT}"
        return f"{self.kind} {centre} {self.side / WIDTH} {self.side / HEIGHT}\n"


def write_images(folder: Path, count: int, seed: int, sides: Sequence[int]) -> dict[str, list[Shape]]:
    """Returns the shapes of each image, by its file's stem."""
    rng = random.Random(seed)
    folder.mkdir(parents=True)
    truth = {}
    for number in range(count):
        image = Image.new("RGB", (WIDTH, HEIGHT), (rng.randrange(60),) * 3)
        pen = ImageDraw.Draw(image)
        shapes = []
        for left in (0, WIDTH // 2):
            kind = rng.randrange(len(CLASSES))
            side = rng.choice(sides)
            x = left + rng.randrange(WIDTH // 2 - side)
            y = rng.randrange(HEIGHT - side)
            (pen.rectangle, pen.ellipse)[kind]((x, y, x + side - 1, y + side - 1), COLOURS[kind])
            shapes.append(Shape(kind, x, y, side))

        stem = f"shapes-{seed}-{number}"
        image.save(folder / f"{stem}.png")
        truth[stem] = shapes
    return truth


def write_labelled(folder: Path, count: int, seed: int, sides: Sequence[int]) -> dict[str, list[Shape]]:
    """Writes images with labels in YOLO's format."""
    truth = write_images(folder / "images", count, seed, sides)
    (folder / "labels").mkdir()
    (folder / "classes.txt").write_text("\n".join(CLASSES))
    for stem, shapes in truth.items():
        (folder / f"labels/{stem}.txt").write_text("".join(shape.yolo_line() for shape in shapes))
    return truth


if __name__ == "__main__":
    write_labelled(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]), [int(sys.argv[4])])
