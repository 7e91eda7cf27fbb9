"""A template for SynthTIGER, whose package has none. It knows nothing of Hone."""

from pathlib import Path
from typing import Any

import matplotlib
import numpy as np
from PIL import Image
from synthtiger import components, layers, templates

FONTS = sorted(Path(matplotlib.get_data_path(), "fonts", "ttf").glob("DejaVuS*[!y].ttf"))  # not those for display
BLACK = (0, 0, 0, 255)
WHITE = (255, 255, 255, 255)


class Digits(templates.Template):  # type: ignore[misc]
    """Writes images/N.jpg, and their texts in gt.txt."""

    def __init__(self, config: dict[str, Any]) -> None:
        self.corpus = components.BaseCorpus(**config["corpus"])
        self.effects = [
            components.Switch(components.TextBorder(), **config["style"]),
            components.Switch(components.Rotate(), **config["transform"]),
            components.Switch(components.Pad(), **config["pad"]),
        ]
        filters = [components.Switch(components.AdditiveGaussianNoise()), components.Switch(components.GaussianBlur())]
        self.postprocess = components.Iterator(filters, **config["postprocess"])

    def generate(self) -> tuple[Any, str]:
        text = self.corpus.data(self.corpus.sample())
        font = FONTS[np.random.randint(len(FONTS))]
        line = layers.TextLayer(text, path=str(font), size=40, color=BLACK).output()
        rows, columns = np.nonzero(line[..., 3])
        glyph = layers.Layer(line[rows.min() : rows.max() + 1, columns.min() : columns.max() + 1])
        for effect in self.effects:
            effect.apply([glyph])

        paper = layers.RectLayer(glyph.size, WHITE)
        paper.topleft = glyph.topleft
        page = (glyph + paper).merge()
        self.postprocess.apply([page])
        return page.output(), text

    def init_save(self, root: str) -> None:
        Path(root, "images").mkdir(parents=True, exist_ok=True)
        self.texts = Path(root, "gt.txt").open("w", encoding="utf-8")  # noqa: SIM115

    def save(self, root: str, data: tuple[Any, str], index: int) -> None:
        pixels, text = data
        Image.fromarray(pixels[..., :3].astype(np.uint8)).save(Path(root, "images", f"{index}.jpg"), quality=95)
        self.texts.write(f"images/{index}.jpg\t{text}\n")

    def end_save(self, _root: str) -> None:
        self.texts.close()
