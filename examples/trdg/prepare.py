"""Writes the real data: scikit-learn's handwritten digits (E. Alpaydin and C. Kaynak, UCI, CC BY 4.0)."""

from pathlib import Path

import numpy as np
from PIL import Image
from sklearn.datasets import load_digits

PHOTOGRAPHS = 200
SIZE = (24, 32)

Path("digits.txt").write_text("\n".join("0123456789") + "\n")
for folder in ("photos", "test/images"):
    Path(folder).mkdir(parents=True, exist_ok=True)

digits = load_digits()
lines = []
for number, (ink, digit) in enumerate(zip(digits.images, digits.target)):
    paper = np.clip(255 - 16 * ink, 0, 255).astype(np.uint8)
    image = Image.fromarray(paper).resize(SIZE, Image.Resampling.BICUBIC)
    if number < PHOTOGRAPHS:
        image.save(f"photos/{number}.png")
    else:
        image.save(f"test/images/{number}.png")
        lines.append(f"images/{number}.png\t{digit}\n")
Path("test/labels.txt").write_text("".join(lines))
