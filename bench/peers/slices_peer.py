"""Finds slices with the packages sliceline and divexplorer, for `bench decision --part holdout`.

The arguments are sliceline's depth, and then tables, each preceded by the number of slices to find. A table has no
header; each row has its error, then a level per factor, from 1 (0 is unknown). The output has a line per slice: the
table's number, the package, and FACTOR=LEVEL by position.
"""

import sys
from typing import Any

import numpy as np
import pandas as pd
from divexplorer import DivergenceExplorer, DivergencePatternProcessor
from numpy.typing import NDArray
from sliceline.slicefinder import Slicefinder

# As in bench/decision/search.go, except for the support: divexplorer has no depth limit, and takes hours at a
# support of 1%.
ALPHA = 0.95
SUPPORT = 0.01
DIVERGENCE_SUPPORT = 0.05
REDUNDANT = 0.01


def sliceline(table: NDArray[Any], top: int) -> list[dict[int, int]]:
    depth = int(sys.argv[1])
    finder = Slicefinder(alpha=ALPHA, k=top, max_l=depth, min_sup=int(SUPPORT * len(table)), verbose=False)
    finder.fit(table[:, 1:].astype(int), table[:, 0])
    return [{f: int(level) for f, level in enumerate(s) if level is not None} for s in finder.top_slices_]


def divexplorer(table: NDArray[Any], top: int) -> list[dict[int, int]]:
    frame = pd.DataFrame(table[:, 1:].astype(int)).rename(columns=str)
    frame["error"] = table[:, 0].astype(int)
    patterns = DivergenceExplorer(frame).get_pattern_divergence(
        min_support=DIVERGENCE_SUPPORT, boolean_outcomes=["error"]
    )
    best = DivergencePatternProcessor(patterns, "error").get_patterns(th_redundancy=REDUNDANT)
    return [
        {int(f): int(level) for f, level in (item.rsplit("=", 1) for item in itemset)}
        for itemset in best["itemset"].head(top)
    ]


def main() -> None:
    tables = sys.argv[2:]
    for number, (top, path) in enumerate(zip(tables[::2], tables[1::2], strict=True)):
        table = np.loadtxt(path, delimiter=",")
        for find in (sliceline, divexplorer):
            for found in find(table, int(top)):
                print(number, find.__name__, *(f"{f}={level}" for f, level in found.items()))


if __name__ == "__main__":
    main()
