"""Slice discovery in a table of evaluations. It needs the hone binary, but no server."""

from __future__ import annotations

import html
import json
import os
import subprocess
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, fields
from pathlib import Path
from typing import Any, overload

from .._utils.binary import find_binary
from ..errors import HoneError
from .rows import plain


@dataclass(frozen=True)
class Finding:
    """A slice that fails more than the other rows, or more than under a baseline."""

    name: str
    """The slice in words, such as ``light=low ∧ glove=yes``."""
    kind: str
    """``failing``, ``possible_leakage``, ``unknown_error`` or ``regression``."""
    slice: dict[str, str]
    """The level of each of its columns."""
    n: int
    """How many rows it has."""
    rate: float
    """Their failure rate, or mean loss."""
    lower: float
    """With ``upper``, the 95 % interval of the slice's rate on new rows; 0 for a regression."""
    upper: float
    elsewhere: float
    """The rate of the rows outside it; for a regression, the baseline's rate in it."""
    q: float
    """The smallest false discovery rate at which it is found."""
    sql: str
    """The condition that selects its rows, in DuckDB's SQL."""
    examples: list[dict[str, Any]]
    """Up to three of its failing rows."""
    sentence: str


class Findings(Sequence[Finding]):
    """The findings of :func:`slices`, in order. A notebook shows them as a table."""

    def __init__(self, findings: Iterable[Finding], notes: Iterable[str]) -> None:
        self._findings = list(findings)
        self.notes = list(notes)
        """How the table was read, which columns were left out, and what it is too small to show."""

    def __len__(self) -> int:
        return len(self._findings)

    @overload
    def __getitem__(self, at: int) -> Finding: ...
    @overload
    def __getitem__(self, at: slice) -> Findings: ...
    def __getitem__(self, at: int | slice) -> Finding | Findings:
        return Findings(self._findings[at], self.notes) if isinstance(at, slice) else self._findings[at]

    def __repr__(self) -> str:
        lines = [f"{i}. {finding.sentence}" for i, finding in enumerate(self, 1)] or [_NO_FINDINGS]
        return "\n".join([*lines, "", *self.notes])

    def _repr_html_(self) -> str:
        def cell(text: str, tag: str = "td") -> str:
            # A dollar sign would begin a formula in a notebook.
            escaped = html.escape(text).replace("$", "<span>$</span>")
            return f'<{tag} style="text-align:left">{escaped}</{tag}>'

        head = "".join(cell(title, "th") for title in ("slice", "rows", "rate", "finding", "SQL"))
        rows = ""
        for finding in self:
            cells = (finding.name, f"{finding.n:,}", f"{finding.rate:.3g}", finding.sentence, finding.sql)
            rows += f"<tr>{''.join(map(cell, cells))}</tr>"

        table = f"<table><tr>{head}</tr>{rows}</table>" if self else f"<p>{_NO_FINDINGS}</p>"
        notes = "".join(cell(note, "li") for note in self.notes)
        return f"{table}<details{'' if self else ' open'}><summary>Notes</summary><ul>{notes}</ul></details>"

    def to_pandas(self) -> Any:
        """A DataFrame with one row per finding."""
        import pandas

        return pandas.DataFrame(map(asdict, self), columns=[field.name for field in fields(Finding)])

    def plot(self, ax: Any = None) -> Any:
        """Draws each slice's rate with its interval beside the rate elsewhere, by matplotlib. Returns the axes."""
        if ax is None:
            from matplotlib import pyplot

            _, ax = pyplot.subplots(figsize=(8, 1.4 + 0.45 * len(self)), layout="constrained")

        positions = range(len(self))
        colours = ["C1" if f.kind in ("possible_leakage", "unknown_error") else "C0" for f in self]
        ax.barh(positions, [f.rate for f in self], height=0.6, color=colours)

        with_interval = [(i, f) for i, f in enumerate(self) if f.kind != "regression"]
        if with_interval:
            bounds = [f.lower for _, f in with_interval], [f.upper for _, f in with_interval]
            ax.hlines([i for i, _ in with_interval], *bounds, color="black", label="expected on new data (95 %)")

        paired = any(f.kind == "regression" for f in self)
        ax.plot([f.elsewhere for f in self], positions, "D", color="C3", label="baseline" if paired else "elsewhere")

        suffix = {"possible_leakage": ", possible leakage", "unknown_error": ", share without an outcome"}
        labels = [f"{f.name}\n({f.n:,} rows{suffix.get(f.kind, '')})" for f in self]
        ax.set_yticks(positions, [label.replace("$", r"\$") for label in labels])
        ax.set_ylim(max(len(self), 1) - 0.5, -0.5)  # inverted, so that the first finding is at the top
        ax.set_xlabel("failure rate or mean loss")
        ax.legend(loc="lower left", bbox_to_anchor=(0, 1), ncols=2, frameon=False)
        ax.spines[["top", "right"]].set_visible(False)
        return ax


_NO_FINDINGS = "No slice was found among the columns that were examined; the notes name those that were not."


def slices(
    table: Any,
    *,
    error: str | None = None,
    group: str | None = None,
    compare: Any = None,
    example: str | Sequence[str] = (),
    factors: str | Sequence[str] = (),
    ignore: str | Sequence[str] = (),
    where: str | None = None,
    columns: Mapping[str, str] | None = None,
    order: int | None = None,
    top: int | None = None,
    fdr: float | None = None,
) -> Findings:
    """Finds the slices in which a model fails. The arguments correspond to the flags of ``hone slices``.

    ``table`` is a DataFrame of pandas or polars, an Arrow table, a Hugging Face dataset, a list of dicts, a path,
    or a model version on the server, as ``"detector@7"``.
    ``compare`` is the baseline's table, or ``"model=old,new"``, or the baseline's error as an expression. ``columns``
    says what columns are, as ``{"digit": "text"}``.

    >>> found = hone.slices(evals, error="iou < 0.5", group="clip")             # doctest: +SKIP
    >>> found[0].sql                                                            # doctest: +SKIP
    "light = 'low' AND glove = 'yes'"
    >>> found.plot()                                                            # doctest: +SKIP
    """
    with tempfile.TemporaryDirectory(prefix="hone-slices-") as folder:
        flags: dict[str, object] = {"error": error, "group": group, "where": where}
        flags |= {"order": order, "top": top, "fdr": fdr}
        if compare is not None:
            flags["compare"] = compare if isinstance(compare, str) else _save_table(compare, Path(folder, "baseline"))

        for flag, names in (("example", example), ("factors", factors), ("ignore", ignore)):
            joined = names if isinstance(names, str) else ",".join(names)
            flags[flag] = joined or None

        command = [find_binary("hone.slices"), "slices", "--output=json"]
        command += [f"--{flag}={value}" for flag, value in flags.items() if value is not None]
        command += [f"--column={name}={kind}" for name, kind in (columns or {}).items()]
        command.append(_save_table(table, Path(folder, "table")))
        result = subprocess.run(command, capture_output=True, encoding="utf-8", errors="replace", check=False)

    notes = result.stderr.replace(folder + os.sep, "").splitlines()
    if result.returncode:
        raise HoneError("\n".join(notes).removeprefix("hone: "))
    return Findings(map(_finding, json.loads(result.stdout)), notes)


def _finding(document: dict[str, Any]) -> Finding:
    """Converts one finding of the binary's JSON output. Only a regression has a baseline."""
    document["examples"] = [example["values"] for example in document["examples"]]
    if "baseline" in document:
        document["elsewhere"] = document["baseline"]["rate"]
    return Finding(**{field.name: document[field.name] for field in fields(Finding)})


def _save_table(table: Any, path: Path) -> str:
    """Writes the table to ``path`` as Parquet or JSON, unless it is a file already. Returns the file's path."""
    if isinstance(table, str) and "@" in table and not table.startswith("-") and not os.path.exists(table):
        return table  # a model version
    if isinstance(table, (str, os.PathLike)):
        return os.path.abspath(table)

    if hasattr(table, "write_parquet"):  # polars
        table.write_parquet(path)
        return str(path)

    if hasattr(table, "reset_index"):  # pandas
        # The index becomes a column, unless it only numbers the rows. Levels of column names are joined by dots.
        has_named_index = any(name is not None and name not in table.columns for name in table.index.names)
        only_numbers_rows = not has_named_index and table.index.dtype.kind in "iu"  # signed or unsigned integers
        table = table.reset_index(drop=only_numbers_rows)
        table.columns = [".".join(filter(None, map(str, c))) if isinstance(c, tuple) else str(c) for c in table.columns]
        try:
            table.to_parquet(path, index=False)
            return str(path)
        except (ImportError, ValueError, TypeError, NotImplementedError):  # no pyarrow, or columns of mixed types
            table = table.to_dict("records")
    elif hasattr(table, "to_pylist"):  # Arrow
        table = table.to_pylist()
    elif isinstance(table, Mapping):  # lists by column
        table = [dict(zip(table, row)) for row in zip(*table.values())]

    # Write a list, so that a single row is not mistaken for a document that contains a table.
    path.write_text(json.dumps([_json_value(row) for row in table], ensure_ascii=False), encoding="utf-8")
    return str(path)


def _json_value(value: Any) -> object:
    """Converts a value to JSON types. A value that JSON cannot represent, such as an image, becomes None."""
    if isinstance(value, Mapping):
        return {str(name): _json_value(inner) for name, inner in value.items()}
    if isinstance(value, (list, tuple, set)) or getattr(value, "ndim", 0) == 1:
        return [_json_value(inner) for inner in value]
    if isinstance(value, os.PathLike):
        return str(value)

    try:
        return plain(value)
    except (TypeError, ValueError):
        return None
