"""Embeds images with a frozen encoder: any image model that transformers loads by name or from a folder."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from PIL import Image

from ..errors import HoneError
from .views import Array

__all__ = ["DEFAULT", "Encoder"]

DEFAULT = "facebook/dinov2-small"
INPUT_SIDE = 98
"""The side of the square that images are resized to. With 140, taggers are no more accurate on the images of
bench/tagging/belts.py, and take twice the time. A model that rejects this size gets the one that it was trained on.
"""
INSTALL_HINT = 'pip install torch transformers timm, or ".[tag]" in a clone of Hone; --encoder none needs none'


class Encoder:
    """A frozen image encoder. The first use downloads it, unless ``name`` is a folder.

    ``with_patches`` appends the mean of a vision transformer's other tokens to its class token.
    """

    def __init__(self, name: str = DEFAULT, side: int = INPUT_SIDE, *, with_patches: bool = False) -> None:
        self.name = name
        self._with_patches = with_patches
        try:
            import torch
            import transformers
        except ImportError as error:
            raise HoneError(f"the encoder {name} needs {error.name}, which is not installed: {INSTALL_HINT}") from None

        transformers.logging.set_verbosity_error()
        transformers.logging.disable_progress_bar()
        try:
            settings = transformers.AutoImageProcessor.from_pretrained(name).to_dict()
            model, loaded = transformers.AutoModel.from_pretrained(name, output_loading_info=True)
        except (OSError, ValueError, ImportError) as error:
            raise HoneError(f"the encoder {name} cannot be loaded: {_first_line(error)}") from None

        # CLIP and SigLIP also have a text model, which would need an input.
        self._model: Any = getattr(model, "vision_model", model).float().eval()

        # Weights that the checkpoint lacks are random, and differ between `learn` and `apply`.
        used = {id(weights) for weights in self._model.parameters()}
        missing = [
            key for key, weights in model.named_parameters() if key in loaded["missing_keys"] and id(weights) in used
        ]

        # Two kinds may be missing: without a pooler, look() takes the class token, and only training uses a mask token.
        self._pooled = not any("pooler" in key for key in missing)
        needed = [key for key in missing if "pooler" not in key and "mask_token" not in key]
        if needed:
            raise HoneError(f"the encoder {name} cannot be used: its checkpoint has no weights for {needed[0]}")

        self._torch: Any = torch
        self._device = "cuda" if torch.cuda.is_available() else "cpu"
        self._model.to(self._device)

        preprocessing = settings.get("data_config", settings)  # timm keeps its own names
        self._mean = np.array(preprocessing.get("image_mean") or preprocessing.get("mean") or [0.5] * 3)
        self._std = np.array(preprocessing.get("image_std") or preprocessing.get("std") or [0.5] * 3)
        self._native_size = _native_size(self._model.config, preprocessing)
        self._prefer_side(side)

    def _prefer_side(self, side: int) -> None:
        """Uses this input size if the model accepts it, or else its own, and checks that the output is repeatable."""
        image = Image.radial_gradient("L").convert("RGB")
        for size in ((side, side), self._native_size):
            self._size = size
            try:
                first = self.look([image])
                second = self.look([image])
            except Exception as error:  # each architecture raises another type
                problem = f"{type(error).__name__}: {_first_line(error)}"
                continue

            if np.abs(first - second).max() <= 1e-3 * np.abs(first).max():
                return
            problem = "its output for one image differs from call to call"

        raise HoneError(f"the encoder {self.name} cannot be used: {problem}")

    def look(self, pictures: Sequence[Image.Image]) -> Array:
        """The embedding of each whole image."""
        resized = [np.asarray(picture.resize(self._size, Image.Resampling.BICUBIC)) / 255 for picture in pictures]
        planes = ((np.stack(resized) - self._mean) / self._std).transpose(0, 3, 1, 2)

        with self._torch.inference_mode():
            tensor = self._torch.tensor(planes, dtype=self._torch.float32, device=self._device)
            output = self._model(pixel_values=tensor)
            pooled = output.get("pooler_output") if self._pooled else None
            if pooled is None:
                pooled = output.last_hidden_state[:, 0]  # the class token
            parts = [pooled.flatten(1)]
            if self._with_patches and output.last_hidden_state.ndim == 3:  # a convolutional network has pooled already
                parts.append(output.last_hidden_state[:, 1:].mean(1))
            vectors: Array = self._torch.cat(parts, 1).double().cpu().numpy()
            return vectors


def _native_size(config: Any, settings: dict[str, Any]) -> tuple[int, int]:
    """The width and height of the images that a model was trained on."""
    size = settings.get("input_size") or getattr(config, "image_size", None) or 224  # timm's begins with the channels
    return (size, size) if isinstance(size, int) else (size[-1], size[-2])


def _first_line(error: Exception) -> str:
    return str(error).strip().partition("\n")[0]
