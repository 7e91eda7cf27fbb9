"""The model: a perceptron with one hidden layer, on the pixels of a digit."""

from __future__ import annotations

import io
import json
import warnings
from collections.abc import Iterable

import numpy as np
from PIL import Image
from sklearn.exceptions import ConvergenceWarning
from sklearn.neural_network import MLPClassifier

import hone
from digits import Floats, Labels, features


def read(samples: Iterable[hone.Sample]) -> tuple[Floats, Labels]:
    """The features and classes of samples."""
    files = [sample.members for sample in samples]
    images = np.array([np.asarray(Image.open(io.BytesIO(members["image.png"]))) for members in files])
    return features(images), np.array([json.loads(members["label.json"])["class"] for members in files])


class Model:
    """Trained from scratch, for 30 epochs."""

    def __init__(self, inputs: Floats, labels: Labels, seed: int, weights: Floats | None = None) -> None:
        self._network = MLPClassifier(
            (128,), batch_size=100, max_iter=30, learning_rate_init=0.003, alpha=0.01, random_state=seed
        )
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", ConvergenceWarning)  # the number of epochs is fixed
            self._network.fit(inputs, labels, sample_weight=weights)

    def __call__(self, inputs: Floats) -> tuple[Floats, Floats]:
        """The embeddings, which are the activations of the hidden layer, and the probabilities of the classes."""
        hidden = np.maximum(inputs @ self._network.coefs_[0] + self._network.intercepts_[0], 0)
        return hidden, self._network.predict_proba(inputs)
