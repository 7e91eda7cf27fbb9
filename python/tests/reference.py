"""Generates docs/python-api.md from the signatures and docstrings of the package's exported names."""

import ast
import functools
import inspect
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import hone

PAGE = Path(__file__).resolve().parents[2] / "docs" / "python-api.md"
REGENERATE = "PYTHONPATH=python/src python3 python/tests/reference.py"
WIDTH = 100
"""A signature that is longer than this gets one line per parameter."""


class Source(str):
    """Text that prints as in the source: an annotation without quotes, or a function without its address."""

    def __repr__(self) -> str:
        return str(self)


def signature(prefix: str, of: Callable[..., Any]) -> str:
    """Returns a code block with the signature of a function, a method or a class's constructor."""
    found = inspect.signature(of)
    parameters = [
        p.replace(
            # Transport is the private base class of Client.
            annotation=p.empty if p.annotation is p.empty else Source(p.annotation.replace("Transport", "Client")),
            default=Source(p.default.__name__) if inspect.isfunction(p.default) else p.default,
        )
        for p in found.parameters.values()
        if p.name != "self"
    ]
    returns = "" if inspect.isclass(of) or found.return_annotation is found.empty else f" -> {found.return_annotation}"
    text = prefix + str(inspect.Signature(parameters)) + returns
    if len(text) > WIDTH:
        lines = [str(p) for p in parameters]
        kinds = [p.kind for p in parameters]
        if inspect.Parameter.KEYWORD_ONLY in kinds and inspect.Parameter.VAR_POSITIONAL not in kinds:
            lines.insert(kinds.index(inspect.Parameter.KEYWORD_ONLY), "*")
        text = prefix + "(\n" + "".join(f"    {line},\n" for line in lines) + ")" + returns
    return f"```python\n{text}\n```"


def markdown(docstring: str | None) -> Iterator[str]:
    """Converts a docstring's paragraphs. Examples become pycon blocks, which the tests of the pages do not run."""
    for paragraph in inspect.cleandoc(docstring or "").split("\n\n"):
        prose, prompt, example = paragraph.partition(">>> ")
        if prose.strip():
            yield re.sub(r":[a-z]+:(?=`)", "", prose.rstrip()).replace("``", "`")
        if prompt:
            yield "```pycon\n" + re.sub(r" *# doctest:.*", "", prompt + example) + "\n```"


@functools.cache
def class_definitions() -> list[ast.ClassDef]:
    """Parses the package. inspect.getsource cannot find the exceptions, whose ``__module__`` is the package."""
    modules = [ast.parse(path.read_bytes()) for path in Path(hone.__file__).parent.rglob("*.py")]
    return [statement for module in modules for statement in module.body if isinstance(statement, ast.ClassDef)]


def attributes(cls: type) -> Iterator[tuple[str, str, str]]:
    """Yields the name, annotation and docstring of each annotated or documented attribute.

    Python discards an attribute's docstring, so they are read from the source.
    """
    (definition,) = (c for c in class_definitions() if c.name == cls.__name__)
    constructors = [s.body for s in definition.body if isinstance(s, ast.FunctionDef) and s.name == "__init__"]
    for body in [definition.body, *constructors]:
        for statement, following in zip(body, [*body[1:], None]):
            doc = ""
            if isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant):
                doc = str(following.value.value)
            if isinstance(statement, ast.AnnAssign):
                target, annotation = ast.unparse(statement.target), ast.unparse(statement.annotation)
            elif isinstance(statement, ast.Assign) and doc:
                target, annotation = ast.unparse(statement.targets[0]), ""
            else:
                continue
            if body is definition.body or target.startswith("self."):
                yield target.removeprefix("self."), annotation, doc


def describe_class(name: str, cls: type) -> Iterator[str]:
    """Yields a class's section. Members of a base class are included unless that class has a section of its own."""
    owners = [cls, *(c for c in cls.__mro__ if c.__module__.startswith("hone.") and c.__name__ not in hone.__all__)]
    if any("__init__" in vars(c) for c in owners):
        yield signature(f"hone.{name}", cls)
    yield from markdown(cls.__doc__)
    if bases := [b.__name__ for b in cls.__bases__ if b is not object and b not in owners]:
        yield "Subclass of " + ", ".join(f"`{base}`" for base in bases) + "."

    members = dict(vars(cls))  # the class's own members come first
    for owner in reversed(owners):
        members.update(vars(owner))
    fields: dict[str, tuple[str, str]] = {}
    for owner in reversed(owners):
        for key, annotation, doc in attributes(owner):
            earlier = fields.get(key, ("", ""))
            fields[key] = (annotation or earlier[0], doc or earlier[1])
    for key, member in members.items():
        if isinstance(member, property | functools.cached_property):
            getter = member.fget if isinstance(member, property) else member.func
            fields[key] = (getter.__annotations__["return"], member.__doc__ or "")
    rows = [
        [
            f"`{key}`",
            f"`{annotation}`" if annotation else "",
            " ".join(" ".join(markdown(doc.split(">>> ")[0])).split()),
        ]
        for key, (annotation, doc) in fields.items()
        if not key.startswith("_")
    ]
    if rows:
        yield table(["attribute", "type", "description"], rows)

    for key, member in members.items():
        if inspect.isfunction(member) and (not key.startswith("_") or (key.endswith("__") and member.__doc__)):
            yield f"### `{name}.{key}()`"
            yield signature(f"{name}.{key}", member)
            yield from markdown(member.__doc__)


def table(header: list[str], rows: list[list[str]]) -> str:
    lines = [header, ["---"] * len(header), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", r"\|") for cell in line) + " |" for line in lines)


def page() -> str:
    """Returns the text of the page."""
    index, sections = [], []
    for name in sorted(hone.__all__, key=lambda name: (name.lower(), name)):
        value = getattr(hone, name)
        if inspect.isclass(value):
            anchor = f"class-{name.lower()}"
            sections += [f"## class `{name}`", *describe_class(name, value)]
        else:
            anchor = name
            sections += [f"## `{name}()`", signature(f"hone.{name}", value), *markdown(value.__doc__)]
        index.append([f"[`{name}`](#{anchor})", " ".join(next(markdown(value.__doc__)).split())])
    introduction = [
        f"<!-- Generated from the package's docstrings: {REGENERATE} -->",
        "# Python reference",
        "This page lists every name that the package `hone` exports, with its signature and docstring.",
        "See the [package's README](../python/README.md) for installation and an introduction.",
        table(["name", "summary"], index),
    ]
    return "\n\n".join(introduction + sections) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
