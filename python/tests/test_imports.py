"""The package's modules import one another without cycles, and ``import hone`` needs only the standard library."""

import ast
import graphlib
import os
import subprocess
import sys
from importlib.util import resolve_name

from servers import ROOT

SOURCE = ROOT / "python" / "src"


def import_graph() -> dict[str, set[str]]:
    """Maps each module of the package to those of its modules that it imports, even if only for a type checker."""
    paths = {}
    for path in SOURCE.rglob("*.py"):
        name = ".".join(path.relative_to(SOURCE).with_suffix("").parts)
        paths[name.removesuffix(".__init__")] = path

    graph = {}
    for module, path in paths.items():
        package = ".".join(path.parent.relative_to(SOURCE).parts)
        imported = set()
        for statement in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(statement, ast.Import):
                imported.update(alias.name for alias in statement.names)
            if not isinstance(statement, ast.ImportFrom):
                continue

            origin = resolve_name("." * statement.level + (statement.module or ""), package)
            for alias in statement.names:
                submodule = f"{origin}.{alias.name}"
                imported.add(submodule if submodule in paths else origin)
        graph[module] = imported & paths.keys()
    return graph


def test_there_is_no_import_cycle() -> None:
    graph = import_graph()
    assert "hone._outcomes.run" in graph["hone._campaigns.client"]
    assert "hone._scores.selection" in graph["hone._scores.labelling"], "an import in a function counts"

    graphlib.TopologicalSorter(graph).prepare()  # raises a CycleError that lists the modules


def test_importing_the_package_loads_only_the_standard_library() -> None:
    program = (
        "import sys; before = set(sys.modules); import hone; "
        "print(*{name.partition('.')[0] for name in set(sys.modules) - before} - sys.stdlib_module_names)"
    )
    environment = {**os.environ, "PYTHONPATH": str(SOURCE)}
    loaded = subprocess.check_output([sys.executable, "-c", program], env=environment, text=True).split()

    # multiprocessing registers __main__ under a second name, and Python 3.15 does not list a module of its own.
    assert set(loaded) - {"__mp_main__", "_missing_stdlib_info"} == {"hone"}
