"""The assets that a generator receives with a draft."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any


@dataclass(frozen=True)
class Asset:
    """An asset of the catalogue, on the worker's disk: a value of ``Draft.assets``.

    Make one yourself to call a generator function in a test:

    >>> from pathlib import Path
    >>> bottle = hone.Asset("bottles/green", Path("green.glb"), attributes={"material": "glass"})
    >>> hone.Draft(index=0, seed=7, assets={"item": bottle}).assets["item"].path.suffix
    '.glb'
    """

    name: str
    """The asset's name in the catalogue."""
    path: Path
    """The main file, which may refer to the asset's other files. All are read-only, and valid for one sample."""
    digest: str = ""
    """The digest of its content: the key under which to keep what you have loaded."""
    attributes: Mapping[str, str] = field(default_factory=dict)
    """Its attributes, as they were when the space's version was stored."""


def assets_of(sample: Mapping[str, Any]) -> dict[str, Asset]:
    """Returns the assets of a sample of a "unit" message, by factor."""
    return {
        factor: Asset(asset["name"], Path(asset["path"]), asset["digest"], asset["attributes"])
        for factor, asset in (sample.get("assets") or {}).items()
    }
