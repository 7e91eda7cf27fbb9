"""The model: a perceptron with one hidden layer, on the pixels of a digit."""

import io
import json
from collections.abc import Iterable

import numpy as np
from PIL import Image
from sklearn.neural_network import MLPClassifier

import hone
from digits import Floats, Labels, features

Data = tuple[Floats, Labels]

BATCH = 100
STEPS = 400
REAL_SHARE = 0.8  # of each batch: see docs/labelling.md


def read(samples: Iterable[hone.Sample]) -> Data:
    """The features and classes of samples."""
    files = [sample.members for sample in samples]
    images = np.array([np.asarray(Image.open(io.BytesIO(members["image.png"]))) for members in files])
    labels = np.array([int(json.loads(members["label.json"])["class"]) for members in files])
    return features(images), labels


class Model:
    """Trained from scratch, on synthetic samples and labelled real examples."""

    def __init__(self, synthetic: Data, real: Data, seed: int) -> None:
        inputs, labels = (np.concatenate(parts) for parts in zip(synthetic, real))
        batches = hone.mixed_batches(synthetic[1], real[1], BATCH, STEPS, real_share=REAL_SHARE, seed=seed)
        rows = np.concatenate(list(batches))

        # The rows are in the order of the batches, so one pass without shuffling takes one step per batch.
        self._network = MLPClassifier(
            (128,), batch_size=BATCH, learning_rate_init=0.003, alpha=0.01, shuffle=False, random_state=seed
        )
        self._network.partial_fit(inputs[rows], labels[rows], classes=range(10))

    def __call__(self, inputs: Floats) -> tuple[Floats, Floats]:
        """The embeddings, which are the activations of the hidden layer, and the probabilities of the classes."""
        hidden = np.maximum(inputs @ self._network.coefs_[0] + self._network.intercepts_[0], 0)
        return hidden, self._network.predict_proba(inputs)
