"""Collates samples into a training batch."""

from __future__ import annotations

import io
import json
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ._data.images import decode_image
from ._data.serialize import IMAGE_FORMATS

if TYPE_CHECKING:
    from ._data.sample import Sample


def collate(samples: Sequence[Sample]) -> dict[str, Any]:
    """A batch: the samples' files by name, decoded, with their importance weights and digests.

    Images become arrays of shape (channels, height, width), with their stored values and depth; the pages of a TIFF are
    a further first axis. Numbers in JSON become arrays too. Everything else is a list with one entry per sample, as are
    files that differ in shape, files that only some samples have (None for the others), and numbers that no one type
    holds exactly. If PyTorch is imported, the arrays are tensors. Needs numpy, and Pillow for images.

    >>> batch = hone.collate(samples)                                           # doctest: +SKIP
    >>> batch["image.png"].shape, batch["label.json"]["class"][:2]              # doctest: +SKIP
    (torch.Size([64, 3, 224, 224]), ['bolt', 'nut'])
    >>> (correct * batch["importance_weight"]).mean()                           # doctest: +SKIP
    """
    import numpy as np

    batch: dict[str, Any] = {}
    for name in sorted({name for sample in samples for name in sample.members}):
        files = [sample.members.get(name) for sample in samples]
        batch[name] = _merge([None if file is None else _decode(name, file) for file in files])

    weights = np.array([sample.importance_weight for sample in samples], "float32")
    batch["importance_weight"] = _tensor(weights)
    batch["digest"] = [sample.digest for sample in samples]
    return batch


def introduce(kind: type) -> None:
    """Registers :func:`collate` as PyTorch's default collation for ``kind``, if PyTorch is imported."""
    torch_collate = sys.modules.get("torch.utils.data._utils.collate")
    registry = getattr(torch_collate, "default_collate_fn_map", {})
    registry.setdefault(kind, _collate_fn)


def _collate_fn(samples: Sequence[Sample], **_: object) -> dict[str, Any]:
    return collate(samples)


def _decode(name: str, file: bytes) -> Any:
    """Decodes a file according to its extension. A file of an unknown type stays bytes."""
    import numpy as np

    extension = name.rpartition(".")[2]
    if extension == "json":
        return json.loads(file)
    if extension == "txt":
        return file.decode()
    if extension == "npy":
        return np.load(io.BytesIO(file))
    if extension not in IMAGE_FORMATS:
        return file

    pixels = decode_image(name, file)
    return np.stack(pixels) if isinstance(pixels, list) and _can_stack(pixels) else pixels


def _merge(values: list[Any]) -> Any:
    """Merges a batch of values: stacks arrays, makes an array of numbers, and recurses into mappings of equal keys."""
    import numpy as np

    first = values[0]
    if isinstance(first, Mapping) and all(isinstance(v, Mapping) and v.keys() == first.keys() for v in values):
        return {key: _merge([value[key] for value in values]) for key in first}
    if _can_stack(values):
        return _tensor(np.stack(values))
    if all(isinstance(value, (int, float)) for value in values):
        # Left to itself, numpy may make floats of 64-bit seeds.
        are_large = all(isinstance(value, int) and 0 <= value < 1 << 64 for value in values) and max(values) >= 1 << 63
        numbers = np.array(values, "uint64" if are_large else None)
        is_exact = all(isinstance(value, float) or value == number for value, number in zip(values, numbers.tolist()))
        if is_exact and not numbers.dtype.hasobject:
            return _tensor(numbers)
    return [_tensor(value) for value in values]


def _can_stack(values: list[Any]) -> bool:
    """Whether the values are arrays of one shape, and one type holds them all."""
    import numpy as np

    if not all(hasattr(value, "shape") and value.shape == values[0].shape for value in values):
        return False
    types = {value.dtype for value in values}
    if any(dtype.kind not in "biufc" for dtype in types):
        return len(types) == 1 or {dtype.kind for dtype in types} == {"U"}
    has_long_integers = any(dtype.kind in "iu" and dtype.itemsize == 8 for dtype in types)
    return not has_long_integers or np.result_type(*types).kind in "iu"


def _tensor(value: Any) -> Any:
    """Converts an array to a tensor, if PyTorch is imported and has its type. Returns any other value unchanged."""
    torch = sys.modules.get("torch")
    if torch is None or not hasattr(value, "shape"):
        return value
    try:
        return torch.from_numpy(value.astype(value.dtype.newbyteorder("="), order="C"))
    except TypeError:  # such as text, or uint16 before PyTorch 2.3
        return value
