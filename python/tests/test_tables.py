"""Tables are posted as the tools that people have write them."""

import io
from collections.abc import Callable
from typing import Any

import pytest

from servers import Server

ARROW, PARQUET = "application/vnd.apache.arrow.stream", "application/vnd.apache.parquet"
COLUMNS: dict[str, list[Any]] = {
    "example": [101, 102, 103, 104],
    "group": ["a", "a", "b", "b"],
    "correct": [True, False, True, False],
    "loss": [0.5, 1.25, None, 2.0],
    "light": ["low", "day", None, "low"],
}


def by_pandas(**how: Any) -> bytes:
    pandas = pytest.importorskip("pandas")
    frame = pandas.DataFrame(COLUMNS).astype({"light": "category"})
    out = io.BytesIO()
    frame.sample(frac=1, random_state=1).to_parquet(out, **how)  # its index becomes a column
    return out.getvalue()


def by_polars(write: str, **how: Any) -> bytes:
    polars = pytest.importorskip("polars")
    frame = polars.DataFrame(COLUMNS).with_columns(polars.col("light").cast(polars.Categorical))
    out = io.BytesIO()
    getattr(frame, write)(out, **how)
    return out.getvalue()


def by_arrow(compression: str | None) -> bytes:
    arrow = pytest.importorskip("pyarrow")
    view = arrow.array(COLUMNS["light"], arrow.string()).dictionary_encode()
    view = arrow.DictionaryArray.from_arrays(view.indices, view.dictionary.cast(arrow.string_view()))
    table = arrow.table({**COLUMNS, "light": view, "loss": arrow.array(COLUMNS["loss"], arrow.float16())})
    out = io.BytesIO()
    with arrow.ipc.new_stream(out, table.schema, options=arrow.ipc.IpcWriteOptions(compression=compression)) as stream:
        stream.write_table(table)
    return out.getvalue()


def by_duckdb(tmp: Any, codec: str) -> bytes:
    duckdb = pytest.importorskip("duckdb")
    rows = ", ".join(str(tuple(row)).replace("None", "NULL") for row in zip(*COLUMNS.values()))
    file = tmp / "table.parquet"
    names = ", ".join(f'"{name}"' for name in COLUMNS)
    types = "light::ENUM ('low', 'day') AS light, loss::DECIMAL(5, 2) AS loss"
    select = f"SELECT * REPLACE ({types}) FROM (VALUES {rows}) t({names})"
    duckdb.sql(f"COPY ({select}) TO '{file}' (FORMAT parquet, COMPRESSION {codec})")
    content: bytes = file.read_bytes()
    return content


@pytest.mark.parametrize(
    ("kind", "write"),
    [
        pytest.param(PARQUET, lambda _: by_pandas(), id="pandas"),
        pytest.param(PARQUET, lambda _: by_pandas(compression="gzip"), id="pandas-gzip"),
        pytest.param(PARQUET, lambda _: by_polars("write_parquet"), id="polars"),
        pytest.param(ARROW, lambda _: by_polars("write_ipc_stream"), id="polars-arrow"),
        pytest.param(ARROW, lambda _: by_polars("write_ipc_stream", compression="zstd"), id="polars-arrow-zstd"),
        pytest.param(ARROW, lambda _: by_arrow(None), id="arrow"),
        pytest.param(ARROW, lambda _: by_arrow("lz4"), id="arrow-lz4"),
        pytest.param(PARQUET, lambda tmp: by_duckdb(tmp, "snappy"), id="duckdb"),
        pytest.param(PARQUET, lambda tmp: by_duckdb(tmp, "zstd"), id="duckdb-zstd"),
    ],
)
def test_a_table_is_posted(
    server: Server, tmp_path: Any, request: pytest.FixtureRequest, kind: str, write: Callable[[Any], bytes]
) -> None:
    model = request.node.callspec.id
    query = {"space": "shapes", "model": f"tables@{model}"}
    with server.client.stream(
        "POST", "/v1/outcomes", query=query, body=write(tmp_path), headers={"Content-Type": kind}
    ) as answer:
        assert b'"accepted":4' in answer.read()
    rows = server.client.sql(
        f"select example, correct, loss, light from shapes.outcomes where model_version = '{model}' order by example",
    )
    expected = zip(*(COLUMNS[name] for name in ("example", "correct", "loss", "light")))
    assert [tuple(row.values()) for row in rows] == [(str(example), *rest) for example, *rest in expected]
