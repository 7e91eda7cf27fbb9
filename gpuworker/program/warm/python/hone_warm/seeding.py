"""Replaces the system's entropy in random and numpy.random by the call's seed. A script's own seeds still apply.

Each request for entropy has a key: the module that asks, and how often it has asked. Its value therefore does not
depend on the order of imports, which differs between warm and cold calls.
"""

from __future__ import annotations

import _random
import os
import sys

from . import workers

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


class Entropy:
    def __init__(self, seed: str) -> None:
        self.seed = seed
        self.counts: dict[str, int] = {}
        self.forks = 0
        self.issued: dict[int, str] | None = None  # the key of each value, while the server imports
        self.generators: list[tuple[Any, str]] = []  # those that its libraries have created, with their keys
        self.modules: list[Any] = []
        self.torch: Any = None

    def value(self, key: str) -> int:
        return _random.Random(int.from_bytes(os.fsencode(f"{self.seed} {key}"), "big")).getrandbits(128)

    def draw(self, _bits: int = 128) -> int:
        frame = sys._getframe()
        while frame.f_back and frame.f_globals.get("__name__") in (__name__, "random"):
            frame = frame.f_back
        module = frame.f_globals.get("__name__", "")
        if module == "tempfile":  # concurrent calls with one seed would compete for names
            return int.from_bytes(os.urandom(16), "big")

        self.counts[module] = self.counts.get(module, 0) + 1
        key = f"{module} {self.counts[module]}"
        if self.issued is not None:
            self.issued[self.value(key)] = key
        return self.value(key)

    def before_fork(self) -> None:
        self.forks += 1

    def after_fork(self) -> None:
        self.seed += f" {self.forks}"

    def next_worker_seed(self) -> str:
        self.before_fork()
        return f"{self.seed} {self.forks}"

    def seed_global(self, module: Any) -> None:
        module.seed(list(self.value("numpy").to_bytes(16, "big")) if is_numpy(module) else self.value("random"))

    def attach(self, module: Any) -> None:
        """Becomes the source of random, numpy.random or the workers' seeds. It ignores a project's own random."""
        if module.__name__ == workers.MODULE:
            workers.attach(module, self.next_worker_seed)
        elif is_numpy(module):
            module.bit_generator.randbits = self.draw
            self.seed_global(module)
        elif hasattr(module, "_inst"):
            set_seed = module.Random.seed

            def seed(generator: object, a: object = None, version: int = 2) -> None:
                set_seed(generator, self.draw() if a is None else a, version)

            module.Random.seed = seed
            module.seed = module._inst.seed
            self.seed_global(module)
            os.register_at_fork(after_in_child=lambda: self.seed_global(module))  # as random does, and NumPy does not

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        """As a finder of sys.meta_path, attaches to those modules once they are imported."""
        if name not in ATTACHED_MODULES:
            return None
        later = [finder for finder in sys.meta_path[sys.meta_path.index(self) + 1 :] if hasattr(finder, "find_spec")]
        spec: Any = next(filter(None, (finder.find_spec(name, path, target) for finder in later)), None)
        if spec and type(spec.loader).__name__ == "SourceFileLoader":  # other loaders serve several modules
            execute = spec.loader.exec_module

            def execute_and_attach(module: object) -> None:
                execute(module)
                self.attach(module)

            spec.loader.exec_module = execute_and_attach
        return spec

    def end_recording(self, objects: list[Any]) -> bool:
        """Finds the libraries' generators. Returns whether any was used, which restart cannot reproduce."""
        issued = self.issued or {}
        self.issued = None
        self.generators = self.unused_generators(objects, issued) if issued else []
        self.modules = imported_modules()
        self.torch = sys.modules.get("torch")

        states = list(map(global_state, self.modules))
        for module in self.modules:
            self.seed_global(module)
        used = set(issued.values()) - {key for _, key in self.generators}
        has_used_own = any(not key.startswith(DRAWS_FOR_DOCSTRINGS) for key in used)
        return has_used_own or states != list(map(global_state, self.modules))

    def unused_generators(self, objects: list[Any], issued: dict[int, str]) -> list[tuple[Any, str]]:
        """Returns the generators that are still as the entropy has left them, with their keys."""
        keys_by_state = {first_state(value): key for value, key in issued.items()}
        bit_generator: Any = getattr(sys.modules.get("numpy.random"), "BitGenerator", ())

        found = []
        for item in objects:
            if issubclass(type(item), _random.Random):
                found.append((item, keys_by_state.get(_random.Random.getstate(item))))
            elif issubclass(type(item), bit_generator):
                value = getattr(item._seed_seq, "entropy", None)
                has_children = getattr(item._seed_seq, "n_children_spawned", 0)
                if isinstance(value, int) and not has_children and repr(item.state) == repr(type(item)(value).state):
                    found.append((item, issued.get(value)))
        return [(generator, key) for generator, key in found if key]

    def restart(self, seed: str) -> None:
        """Gives a forked call the state that a cold one has after its imports."""
        self.seed = seed
        self.forks = 0
        for module in self.modules:
            self.seed_global(module)
        while self.generators:
            generator, key = self.generators.pop()
            if isinstance(generator, _random.Random):
                generator.seed(self.value(key))
            else:
                generator.__init__(self.value(key))
        if self.torch:
            self.torch.default_generator.seed()  # from the system, as on import


MODULES = ("random", "numpy.random")
ATTACHED_MODULES = (*MODULES, workers.MODULE)
# On import, this module draws only the examples in its documentation.
DRAWS_FOR_DOCSTRINGS = "scipy.stats._distribution_infrastructure "


def is_numpy(module: object) -> bool:
    return hasattr(module, "bit_generator")


def first_state(seed: int) -> object:
    generator = _random.Random()
    generator.seed(seed)  # in Python 3.8, the constructor would use a hash of it
    return generator.getstate()


def global_state(module: Any) -> object:
    if not is_numpy(module):
        return module.getstate()
    _, words, *position = module.get_state()
    return list(words), position


def imported_modules(names: tuple[str, ...] = MODULES) -> list[Any]:
    return [sys.modules[name] for name in names if name in sys.modules]


def install(seed: str) -> Entropy:
    entropy = Entropy(seed)
    os.register_at_fork(before=entropy.before_fork, after_in_child=entropy.after_fork)
    sys.meta_path.insert(0, entropy)
    for module in imported_modules(ATTACHED_MODULES):
        entropy.attach(module)
    return entropy
