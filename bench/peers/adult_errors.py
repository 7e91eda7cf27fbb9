"""Trains models on UCI Adult and prints which rows they misclassify, for `bench decision --part holdout`.

The arguments are the number of splits, a size N, and the table's files. Each split assigns the rows at random: N to
search, N to verify, and the rest to train on. The output has a line per model and split, with a letter per row:
"." for training, "s" for search and "v" for verification, in upper case if the model is wrong.
"""

import csv
import sys
from typing import Any

import numpy as np
from numpy.typing import NDArray
from sklearn.compose import make_column_transformer
from sklearn.ensemble import HistGradientBoostingClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, OrdinalEncoder, StandardScaler

NUMBERS = [0, 4, 10, 11, 12]  # the numeric columns
NAMES = [1, 3, 5, 6, 7, 8, 9, 13]  # the categorical columns


def read(paths: list[str]) -> tuple[NDArray[Any], NDArray[Any]]:
    rows = []
    for path in paths:
        with open(path, newline="") as file:
            rows += [r for r in csv.reader(file, skipinitialspace=True) if len(r) == 15]
    table = np.array(rows, dtype=object)
    table[:, NUMBERS] = table[:, NUMBERS].astype(float)
    return table[:, :14], np.array([r[14].startswith(">50K") for r in rows])


def main() -> None:
    held = int(sys.argv[2])
    columns, label = read(sys.argv[3:])
    for split in range(int(sys.argv[1])):
        order = np.random.default_rng(split).permutation(len(label))
        search = order[:held]
        verify = order[held : 2 * held]
        train = order[2 * held :]

        linear = make_pipeline(
            make_column_transformer((StandardScaler(), NUMBERS), (OneHotEncoder(handle_unknown="ignore"), NAMES)),
            LogisticRegression(max_iter=1000),
        )
        trees = make_pipeline(
            make_column_transformer(
                ("passthrough", NUMBERS),
                (OrdinalEncoder(handle_unknown="use_encoded_value", unknown_value=-1), NAMES),
            ),
            HistGradientBoostingClassifier(random_state=split),
        )

        for model in (linear, trees):
            model.fit(columns[train], label[train])
            letters = np.full(len(label), ".", dtype="<U1")
            for rows, right, wrong in ((search, "s", "S"), (verify, "v", "V")):
                letters[rows] = np.where(model.predict(columns[rows]) == label[rows], right, wrong)
            print("".join(letters), flush=True)


if __name__ == "__main__":
    main()
