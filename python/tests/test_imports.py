"""The package's modules import one another without cycles, and ``import hone`` needs only the standard library."""

import ast
import graphlib
import os
import subprocess
import sys
from collections.abc import Iterator
from importlib.util import resolve_name

from servers import ROOT

SOURCE = ROOT / "python" / "src"


def runtime_imports(node: ast.AST) -> Iterator[ast.Import | ast.ImportFrom]:
    """Yields the import statements, including those in functions, but not those that only a type checker reads."""
    if isinstance(node, ast.Import | ast.ImportFrom):
        yield node

    children = ast.iter_child_nodes(node)
    if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
        children = node.orelse
    for child in children:
        yield from runtime_imports(child)


def import_graph() -> dict[str, set[str]]:
    """Maps each module of the package to the modules of the package that it imports."""
    paths = {}
    for path in SOURCE.rglob("*.py"):
        name = ".".join(path.relative_to(SOURCE).with_suffix("").parts)
        paths[name.removesuffix(".__init__")] = path

    graph = {}
    for module, path in paths.items():
        package = ".".join(path.parent.relative_to(SOURCE).parts)
        imported = set()
        for statement in runtime_imports(ast.parse(path.read_bytes())):
            if isinstance(statement, ast.Import):
                imported.update(alias.name for alias in statement.names)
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

    assert set(loaded) - {"__mp_main__"} == {"hone"}  # multiprocessing registers __main__ under that name too
