"""The baseline's choice of labels: strategies of scikit-activeml, with their default settings."""

from typing import Any

import numpy as np
from learners import Predict
from skactiveml.base import SkactivemlClassifier
from skactiveml.pool import Clue, DropQuery
from task import Data

STRATEGIES = {"clue": Clue, "dropquery": DropQuery}


class Trained(SkactivemlClassifier):  # type: ignore[misc]
    """Presents a trained model to the strategies, which cluster the embeddings that follow its predictions."""

    def __init__(self, model: Predict) -> None:
        super().__init__()
        self.model = model

    def fit(self, *_: Any) -> None:
        raise NotImplementedError("the model is already trained")

    def predict_proba(self, inputs: Any) -> tuple[Any, Any]:
        embeddings, probabilities = self.model(inputs)
        exact = probabilities.astype(np.float64)
        return exact / exact.sum(axis=1, keepdims=True), embeddings

    def predict(self, inputs: Any) -> tuple[Any, Any]:
        embeddings, probabilities = self.model(inputs)
        return probabilities.argmax(axis=1), embeddings


def choose(model: Predict, n: int, labelled: list[int], *, strategy: str, pool: Data, seed: int) -> list[int]:
    """The next n rows of the pool to label."""
    known = np.full(len(pool[1]), np.nan)
    known[labelled] = pool[1][labelled]
    chooser = STRATEGIES[strategy](cluster_algo_dict={"random_state": seed}, random_state=seed)
    refit = False  # the strategies have different names for this argument
    return [int(row) for row in chooser.query(pool[0], known, Trained(model), refit, batch_size=n)]
