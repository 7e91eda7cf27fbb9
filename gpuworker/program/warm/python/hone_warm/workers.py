"""Passes a call's seed and its watch on the network to workers of multiprocessing that are not forked from the script.

The start method spawn makes such workers, and so does forkserver, the default from Python 3.14 on. Each first unpickles
a dictionary from its parent, in which it ignores unknown keys.
"""

from __future__ import annotations

import os

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

MODULE = "multiprocessing.spawn"
FOLDER = os.path.dirname(os.path.dirname(__file__))
SETUP = """
import sys
sys.path.insert(0, folder)
from hone_warm import seeding
del sys.path[0]
seeding.install(seed)
if watch:
    from hone_warm import network
    network.watch(*watch)
"""

# The arguments of network.watch, if this process has called it.
watch: list[object] = []


class Setup:
    """Sets a worker up when it is unpickled there."""

    def __init__(self, seed: str) -> None:
        self.seed = seed

    def __reduce__(self) -> tuple[Any, ...]:
        return exec, (SETUP, {"folder": FOLDER, "seed": self.seed, "watch": watch})


def attach(module: Any, next_seed: Callable[[], str]) -> None:
    original = module.get_preparation_data
    module.get_preparation_data = lambda name: {**original(name), "hone": Setup(next_seed())}
