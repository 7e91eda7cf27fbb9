"""The result of an SQL query: a list of rows that converts to pandas, polars or Arrow."""

from __future__ import annotations

import http.client
import io
import os
import shutil
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from importlib import import_module
from itertools import islice
from json import loads
from pathlib import Path
from typing import IO, Any

from ..errors import HoneError

# Reruns the query, and opens its result in the given media type.
Rerun = Callable[[str], "AbstractContextManager[IO[bytes]]"]

ARROW = "application/vnd.apache.arrow.stream"
NDJSON = "application/x-ndjson"
FORMATS = {
    ".parquet": "application/vnd.apache.parquet",
    ".csv": "text/csv",
    ".ndjson": NDJSON,
    ".jsonl": NDJSON,
    ".arrow": ARROW,
}

MAX_EAGER_ROWS = 10_000

# A result that fails after its first rows ends in a line with this marker and a problem document, of at most that size.
FAILURE_MARKER = b"\n#hone: the result is incomplete: "
MAX_FAILURE_LINE = 16 << 10
CONNECTION_LOST = (
    "the connection was closed: the server has stopped, a proxy has timed out, or no rows were read for a minute"
)


class Rows(io.RawIOBase):
    """The body of a streamed result. It holds back the last bytes until it knows whether they report a failure."""

    def __init__(self, body: Any) -> None:
        self._body = body
        self._held = bytearray()
        self._ended = False

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self._ended and len(self._held) <= MAX_FAILURE_LINE:
            try:
                received = self._body.read1(1 << 20)  # unlike read, it loses nothing before an error
            except (http.client.HTTPException, OSError):
                raise HoneError(f"the result is incomplete: {self._failure()}") from None
            self._held += received
            self._ended = not received

        count = min(len(buffer), len(self._held) - (0 if self._ended else MAX_FAILURE_LINE))
        buffer[:count] = self._held[:count]
        del self._held[:count]
        return count

    def _failure(self) -> str:
        try:
            return str(loads(self._held.rsplit(FAILURE_MARKER, 1)[1])["detail"])
        except (IndexError, ValueError):
            return CONNECTION_LOST


class Answer(list[dict[str, Any]]):
    """The rows, one dict each. Converting to a table reruns the query in Arrow format, which is fast and keeps types:

    >>> client.sql("select * from parts.outcomes").to_pandas()                  # doctest: +SKIP
    """

    def __init__(self, rows: Iterable[dict[str, Any]], ask: Rerun) -> None:
        super().__init__(rows)
        self._rerun = ask

    @staticmethod
    def _of_stream(ask: Rerun) -> Answer:
        """Runs a query that can only be streamed. Like the server's, a long result is fetched again on first access."""
        with ask(NDJSON) as lines:
            rows = [loads(line) for line in islice(lines, MAX_EAGER_ROWS + 1)]
        return LongAnswer([], ask) if len(rows) > MAX_EAGER_ROWS else Answer(rows, ask)

    def __reduce_ex__(self, protocol: object) -> Any:
        return list, (list(self),)  # copies and pickles are plain lists

    @contextmanager
    def _open(self, media_type: str) -> Iterator[IO[bytes]]:
        with self._rerun(media_type) as body:
            yield io.BufferedReader(Rows(body), 1 << 20)

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes all rows to a ``.parquet``, ``.csv``, ``.ndjson`` or ``.arrow`` file.

        The rows are streamed, and the file appears only when it is complete.
        """
        target = Path(path)
        media_type = FORMATS.get(target.suffix.lower())
        if media_type is None:
            raise HoneError(f"{target.name}: the name must end in one of {', '.join(FORMATS)}")

        partial = target.with_name(f".{target.name}.{uuid.uuid4().hex[:8]}.partial")
        try:
            with partial.open("wb") as file, self._open(media_type) as rows:
                shutil.copyfileobj(rows, file)
            partial.replace(target)
        finally:
            partial.unlink(missing_ok=True)

    def arrow(self) -> Any:
        """A ``pyarrow.Table`` of all rows."""
        ipc = _import_optional("pyarrow.ipc")
        with self._open(ARROW) as rows:
            return ipc.open_stream(rows).read_all()

    def to_pandas(self) -> Any:
        """A ``pandas.DataFrame`` of all rows; levels are categories, in the order of the space."""
        pyarrow = _import_optional("pyarrow")
        table = self.arrow()
        _import_optional("pandas")  # only for its error message

        # DuckDB's sums of integers are decimals without a fraction. Convert those that fit in 64 bits.
        for index, field in enumerate(table.schema):
            if pyarrow.types.is_decimal(field.type) and field.type.scale == 0:
                try:
                    table = table.set_column(index, field.name, table.column(index).cast("int64"))
                except pyarrow.ArrowInvalid:  # it has more than 64 bits
                    continue

        return table.to_pandas()

    def to_polars(self) -> Any:
        """A ``polars.DataFrame`` of all rows."""
        polars = _import_optional("polars")
        with self._open(ARROW) as rows:
            table = polars.read_ipc_stream(io.BytesIO(rows.read()))

        # As in to_pandas. A number that does not fit becomes null, and its column then stays as it is.
        for name, kind in table.schema.items():
            if isinstance(kind, polars.Decimal) and kind.scale == 0:
                numbers = table[name].cast(polars.Int64, strict=False)
                if numbers.null_count() == table[name].null_count():
                    table = table.with_columns(numbers)

        return table


class LongAnswer(Answer):
    """A result that the server truncated. All rows are fetched on first access; conversion to a table skips that."""

    def __radd__(self, other: list[dict[str, Any]]) -> list[dict[str, Any]]:
        # list has no __radd__ to wrap, and a plain list on the left would read only the truncated rows.
        self._fetch()
        return other + self

    def _fetch(self) -> None:
        with self._open(NDJSON) as lines:
            rows = [loads(line) for line in lines]

        # Become a plain Answer, whose list methods are not wrapped, so that the rows are fetched only once.
        self.__class__ = Answer  # type: ignore[assignment]
        self[:] = rows


def _after_fetching(name: str) -> Callable[..., Any]:
    """A method that fetches all rows, and then calls the list method of that name."""

    def wrapper(self: LongAnswer, *args: Any, **kwargs: Any) -> Any:
        self._fetch()
        return getattr(self, name)(*args, **kwargs)

    return wrapper


# Wrap every list method that reads or changes rows. Of the methods that object has too, only these involve rows.
_ROW_METHODS = {"__eq__", "__ne__", "__lt__", "__le__", "__gt__", "__ge__", "__repr__", "__str__", "__format__"}
for _name in (set(dir(list)) - set(dir(object)) - {"__class_getitem__"}) | _ROW_METHODS:
    setattr(LongAnswer, _name, _after_fetching(_name))


def _import_optional(name: str) -> Any:
    try:
        return import_module(name)
    except ModuleNotFoundError:
        package = name.partition(".")[0]
        raise HoneError(f"this needs {package}, which is not installed: pip install {package}") from None
