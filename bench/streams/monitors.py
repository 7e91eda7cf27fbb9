"""The tools that streams.py compares, each with its default settings. Only alerts on a lower accuracy count."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, date, datetime, timedelta
from typing import NamedTuple

import pandas as pd

# No tool is scored on the first nights, and NannyML learns from them.
REFERENCE_NIGHTS = 24
# A server examines a line at most 20 seconds after its previous examination.
SETTLING_SECONDS = 30


class Alert(NamedTuple):
    first: int
    last: int
    text: str = ""


@contextmanager
def server(binary: str) -> Iterator[None]:
    """Runs a server, which the environment then names."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    os.environ["HONE_SERVER"] = f"http://{address}"

    with tempfile.TemporaryDirectory() as folder:
        command = [binary, "serve", "--data", folder, "--listen", address]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                while subprocess.run([binary, "status"], capture_output=True, check=False).returncode:
                    if process.poll() is not None:
                        raise SystemExit("the server did not start")
                    time.sleep(0.3)
                yield
            finally:
                process.terminate()


def hone_alerts(binary: str, tables: list[pd.DataFrame]) -> list[list[Alert]]:
    """Posts each table as the dated results of one deployed version, of which the last are yesterday's."""
    yesterday = datetime.now(UTC).date() - timedelta(1)

    def run(*arguments: str, stdin: str = "") -> str:
        return subprocess.run([binary, *arguments], input=stdin, text=True, stdout=subprocess.PIPE, check=True).stdout

    def post(name: str, table: pd.DataFrame) -> None:
        columns = [column for column in table if column.startswith("f_")]
        factors = [{"name": column, "levels": sorted(set(table[column]))} for column in columns]
        space = {"name": name, "factors": factors or [{"name": "unknown", "levels": ["a", "b"]}]}
        run("space", "put", "-", stdin=json.dumps(space))

        rows = table.filter(["label", "prediction", "group", *columns]).astype(str)
        rows["example"] = table.index
        rows["captured_at"] = [yesterday - timedelta(age) for age in table.night.max() - table.night]
        with tempfile.NamedTemporaryFile(suffix=".csv") as file:
            rows.to_csv(file.name, index=False)
            run("outcomes", "push", file.name, "--space", name, "--model", f"{name}@1")

    def read(name: str, nights: int) -> list[Alert]:
        def night(at: str) -> int:
            return nights - (yesterday - date.fromisoformat(at[:10])).days

        alerts = json.loads(run("model", "history", name, "--output", "json"))["alerts"]
        return [
            Alert(night(a["since"]), night(a["until"]) - 1 if "until" in a else nights, a["summary"]) for a in alerts
        ]

    lines = {f"stream{number}": table for number, table in enumerate(tables)}
    with server(binary):
        for name, table in lines.items():
            post(name, table)
        time.sleep(SETTLING_SECONDS)
        return [read(name, int(table.night.max())) for name, table in lines.items()]


def joined(nights: Iterable[int]) -> list[Alert]:
    """Counts successive nights with a detection as one alert."""
    alerts: list[Alert] = []
    for night in sorted(set(nights)):
        first = alerts.pop().first if alerts and alerts[-1].last == night - 1 else night
        alerts.append(Alert(first, night))
    return alerts


def nannyml_alerts(table: pd.DataFrame) -> list[Alert]:
    """Watches the realised accuracy, with one chunk for each night."""
    os.environ["NML_DISABLE_USAGE_LOGGING"] = "1"
    import nannyml

    # The calculator needs the probability of each class, which the accuracy does not use. So it gets a binary task
    # with the same failures.
    binary = table.assign(label=table.index % 2, prediction=(table.index + table.failed) % 2, probability=0.5)
    calculator = nannyml.PerformanceCalculator(
        y_true="label",
        y_pred="prediction",
        y_pred_proba="probability",
        problem_type="classification_binary",
        metrics=["accuracy"],
        chunk_size=int((table.night == 1).sum()),
    )
    calculator.fit(binary[binary.night <= REFERENCE_NIGHTS])
    result = calculator.calculate(binary[binary.night > REFERENCE_NIGHTS].reset_index(drop=True))
    accuracy = result.filter(period="analysis").to_df()["accuracy"]
    is_low = accuracy.value < accuracy.lower_threshold
    return joined(night for night, low in enumerate(is_low, REFERENCE_NIGHTS + 1) if low)


def adwin_alerts(table: pd.DataFrame) -> list[Alert]:
    """Gives river's ADWIN the rows one by one."""
    from river.drift import ADWIN

    detector = ADWIN()
    nights = []
    for night, failed in zip(table.night.tolist(), table.failed.tolist(), strict=True):
        before = detector.estimation
        detector.update(failed)
        if detector.drift_detected and detector.estimation > before and night > REFERENCE_NIGHTS:
            nights.append(night)
    return joined(nights)
