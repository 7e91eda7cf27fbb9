"""Scores the alerts of Hone, NannyML and ADWIN on a model's results in time order.

    python bench/streams/streams.py --hone ./hone --data DIR [STREAM[:ORDER] ...]

DIR has a file STREAM.csv.xz for each stream, with the columns night, label and prediction, and f_NAME for each factor.
An ORDER removes every lasting change, so that each alert is false:

    rows     the rows are shuffled over time
    nights   whole nights are shuffled, which keeps their real swings
    frames   each night has 20 random scenes of ten successive rows
    grouped  the same, and the outcomes name their scene as their group
"""

from __future__ import annotations

import argparse
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
from monitors import REFERENCE_NIGHTS, Alert, adwin_alerts, hone_alerts, nannyml_alerts

STREAMS = [
    *("electricity", "weather", "gas", "census", "signs", "sites"),
    *("electricity:rows", "weather:rows", "census:rows", "electricity:nights", "weather:nights"),
    *("outdoor:frames", "outdoor:grouped"),
]
# A rise is a step of MIN_RISE that lasts MIN_NIGHTS. A tool finds it if an alert is open within DEADLINE nights.
MIN_RISE = 0.05
MIN_NIGHTS = 5
DEADLINE = 7
FRAMES, SCENES, SCENE_NIGHTS = 10, 20, 200


def load(folder: Path, stream: str, seed: int) -> pd.DataFrame:
    name, _, order = stream.partition(":")
    table = pd.read_csv(folder / f"{name}.csv.xz").query("night > 0").reset_index(drop=True)
    rng = np.random.default_rng(seed)
    if order == "rows":
        table = table.sample(frac=1, random_state=rng).assign(night=table.night.values)
    elif order == "nights":
        shuffled = rng.permutation(table.night.max()) + 1
        table = table.assign(night=shuffled[table.night - 1]).sort_values("night", kind="stable")
    elif order in ("frames", "grouped"):
        scenes = np.arange(len(table)).reshape(-1, FRAMES)
        table = table.iloc[scenes[rng.integers(len(scenes), size=SCENE_NIGHTS * SCENES)].ravel()]
        scene = np.arange(len(table)) // FRAMES
        table = table.assign(night=scene // SCENES + 1)
        if order == "grouped":
            table = table.assign(group=scene)
    elif order:
        raise SystemExit(f"{stream}: there is no order {order}")
    return table.assign(failed=table.label != table.prediction).reset_index(drop=True)


def rises(table: pd.DataFrame) -> list[int]:
    """Returns the first night of each rise, from a penalised least-squares segmentation of the whole stream."""
    rates = table.groupby("night").failed.mean().to_numpy()
    # The largest differences are steps. Without them, normal noise keeps 76 % of its variance.
    differences = np.sort(np.diff(rates) ** 2)[: int(0.95 * len(rates))]
    penalty = 3 * np.log(len(rates)) * differences.mean() / 2 / 0.76

    best: dict[int, tuple[float, list[int]]] = {0: (0, [])}
    for end in range(MIN_NIGHTS, len(rates) + 1):
        best[end] = min(
            (cost + rates[start:end].var() * (end - start) + penalty, [*starts, start])
            for start, (cost, starts) in best.items()
            if start <= end - MIN_NIGHTS
        )

    changes = best[len(rates)][1][1:]
    steps = np.diff([segment.mean() for segment in np.split(rates, changes)])
    return [at + 1 for at, step in zip(changes, steps, strict=True) if step >= MIN_RISE and at >= REFERENCE_NIGHTS]


def score(alerts: list[Alert], onsets: list[int]) -> str:
    """Returns the night of each rise on which an alert was open, and the number of the other alerts."""
    others = {alert for alert in alerts if alert.last > REFERENCE_NIGHTS}
    delays = []
    for onset in onsets:
        timely = [alert for alert in alerts if alert.first < onset + DEADLINE and alert.last >= onset]
        others -= set(timely)
        delays.append(str(max(1, min(timely).first - onset + 1)) if timely else "missed")
    return f"{', '.join(delays)} ({len(others)})".strip()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("streams", nargs="*", default=STREAMS)
    parser.add_argument("--hone", default="hone")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--seed", type=int, default=0, help="of the shuffled orders")
    parser.add_argument("--without-peers", action="store_true", help="leaves out NannyML and ADWIN")
    parser.add_argument("--texts", action="store_true", help="prints each of Hone's alerts")
    options = parser.parse_args()
    warnings.simplefilter("ignore")

    tables = [load(options.data, stream, options.seed) for stream in options.streams]
    peers = {} if options.without_peers else {"NannyML": nannyml_alerts, "ADWIN": adwin_alerts}
    print("stream", "nights", "rises", "Hone", *peers, sep=" | ")
    for stream, table, own in zip(options.streams, tables, hone_alerts(options.hone, tables), strict=True):
        onsets = [] if ":" in stream else rises(table)
        scores = [score(alerts, onsets) for alerts in (own, *(peer(table) for peer in peers.values()))]
        print(stream, table.night.max() - REFERENCE_NIGHTS, len(onsets), *scores, sep=" | ", flush=True)
        for alert in own if options.texts else []:
            print(f"    nights {alert.first} to {alert.last}: {alert.text}")


if __name__ == "__main__":
    main()
