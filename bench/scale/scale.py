"""The Python steps of `bench scale`. The arguments are the step and the number of samples in the dataset c."""

import array
import sys

import hone


def main(step: str, samples: int) -> None:
    data = hone.dataset("c")
    if len(data) != samples:
        sys.exit(f"the dataset has {len(data)} samples, not {samples}")
    if step == "scenario" and "light" not in data[samples // 2].scenario:
        sys.exit("a scenario lacks the factor light")
    if step == "log_scores":
        with hone.Run(space="s", model="logged@1") as run:
            run.log_scores(data, array.array("f", range(samples)))
        if run.posted_scores != samples:
            sys.exit(f"{run.posted_scores} of {samples} scores were posted")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
