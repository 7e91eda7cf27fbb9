"""Trains a small model that sorts a customer's message by its task: naive Bayes on words.

Usage: fit.py TRAIN.jsonl RESULTS
"""

import csv
import json
import math
import re
import sys
from collections import Counter, defaultdict
from pathlib import Path


def words(text: str) -> list[str]:
    return sorted(set(re.findall(r"\w+|[?!]", text.lower())))


def train(path: Path) -> dict[str, Counter[str]]:
    """Counts the words in the customers' messages of each task."""
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    with path.open(encoding="utf-8") as lines:
        for row in map(json.loads, lines):
            request = next(message["content"] for message in row["messages"] if message["role"] == "user")
            counts[row["hone"]["scenario"]["task"]].update(words(request))
    return counts


def predict(counts: dict[str, Counter[str]], text: str) -> str:
    """The task under which the known words of a text are most likely."""
    vocabulary = {word for seen in counts.values() for word in seen}

    def log_likelihood(task: str) -> float:
        total = counts[task].total() + len(vocabulary)
        return sum(math.log((counts[task][word] + 1) / total) for word in words(text) if word in vocabulary)

    return max(sorted(counts), key=log_likelihood)


def main(data: Path, results: Path) -> None:
    counts = train(data)
    for name in "validation.csv", "test.csv":
        with open(name, encoding="utf-8", newline="") as table, (results / name).open("w", newline="") as out:
            writer = csv.writer(out)
            writer.writerow(["id", "prediction"])
            writer.writerows([row["id"], predict(counts, row["text"])] for row in csv.DictReader(table))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
