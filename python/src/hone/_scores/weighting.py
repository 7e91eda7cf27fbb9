"""Weights of training samples, with a stopping rule. Needs numpy; see :func:`hone.sample_weights`.

There are two stages. Matching moves each class's weighted samples towards its real examples. Influence then favours the
samples that lower a stand-in model's loss on labelled real examples. A stage is an Evaluate function, which gives each
sample a value: _fit raises the weights of the samples whose values are high within their class.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import numpy as np

from ..errors import log
from .arrays import Floats, Indices, by_class, percentiles
from .examples import Examples, guess_classes
from .matching import Kernel

BLOCK = 3000  # the fewest samples that are weighted together
PER_CLASS = 30  # a block also has at least this many samples per class
MAX_REAL = 3000  # the most real examples that a block uses

# The schedule of each stage: the most steps, and the range of the log weights' change in one step.
MATCHING = (8, 1.0)
INFLUENCE = (12, 1.4)

FEATURES = 512  # random Fourier features of the kernel regression
RIDGE = 1 / 2000  # the regression's L2 penalty, for each sample
SHARPNESS = 8  # turns the regression's outputs into logits

Evaluate = Callable[[Floats, Indices, Indices], tuple[Floats, float]]
"""``values, loss = evaluate(weights, fitted, held_out)``, where the last two are positions of real examples.

``values`` has each sample's value for the fitted examples, and ``loss`` is that on the held-out ones.
"""


def weigh(made: Examples, real: Examples, count: int) -> Floats:
    """See :func:`hone.sample_weights`."""
    if real.rows < 2:
        raise ValueError("the stopping rule needs at least 2 real examples")

    # Note which real examples have true labels, before guess_classes fills in the others.
    labelled = real.labels >= 0
    guess_classes(made, real, count)
    random = np.random.default_rng(0)
    weights = np.ones(made.rows)

    # Weight each random block of samples on its own: by matching, and then by influence if real labels are known.
    blocks = max(1, made.rows // max(BLOCK, PER_CLASS * count))
    for block in np.array_split(random.permutation(made.rows), blocks):
        real_rows = random.permutation(real.rows)
        real_rows = real_rows[np.argsort(~labelled[real_rows], kind="stable")[:MAX_REAL]]  # the labelled ones first

        embeddings = made.embeddings(block)
        labels = made.labels[block]
        real_embeddings = real.embeddings(real_rows)
        real_labels = real.labels[real_rows]
        groups = [group for group in by_class(labels, count) if len(group)]

        matching = _matching(embeddings, labels, real_embeddings, real_labels, count)
        weights[block] = _fit(matching, weights[block], groups, real_labels, MATCHING)

        labelled_count = int(labelled[real_rows].sum())
        if labelled_count >= 2:
            influence = _influence(
                embeddings, labels, real_embeddings[:labelled_count], real_labels[:labelled_count], count
            )
            weights[block] = _fit(influence, weights[block], groups, real_labels[:labelled_count], INFLUENCE)

    if np.allclose(weights, 1):
        log.warning("no weights bring the samples closer to held-out real examples, so all weights are 1")
    return weights


def _fit(
    evaluate: Evaluate, start: Floats, groups: list[Indices], real_labels: Indices, schedule: tuple[int, float]
) -> Floats:
    """Fits weights by exponentiated updates, with two-fold early stopping.

    Each half of the real examples fits weights, which the other half evaluates. Returns the mean of the two sets of
    weights at the step with the lowest total held-out loss. ``groups`` has the samples of each class, whose weights
    keep the mean 1.
    """
    max_steps, rate = schedule

    def path(fitted: Indices, held_out: Indices) -> Iterator[tuple[float, Floats]]:
        """Yields the held-out loss and the weights at each step."""
        weights = start
        for _ in range(max_steps + 1):
            values, loss = evaluate(weights, fitted, held_out)
            yield loss, weights

            weights = weights.copy()
            for rows in groups:
                weights[rows] *= np.exp(rate * (percentiles(values[rows]) - 0.5))
                weights[rows] /= weights[rows].mean()

    order = np.argsort(real_labels, kind="stable")  # so that both halves have each class
    even = order[::2]
    odd = order[1::2]

    # A step is ((even_loss, even_weights), (odd_loss, odd_weights)). Take the one with the lowest sum of losses.
    steps = zip(path(even, odd), path(odd, even))
    (_, even_weights), (_, odd_weights) = min(steps, key=lambda step: step[0][0] + step[1][0])
    return (even_weights + odd_weights) / 2


def _matching(synthetic: Floats, labels: Indices, real: Floats, real_labels: Indices, class_count: int) -> Evaluate:
    """The loss is the squared maximum mean discrepancy within classes, and a sample's value its witness function.

    That is the sample's mean kernel to the real examples minus that to the other samples: it is high where samples
    are too scarce. The loss omits the kernel among real examples, which does not depend on the weights.
    """
    # Each class's kernel has a row per sample, and a column per sample and then per real example.
    classes = []
    for sample_rows, real_rows in zip(by_class(labels, class_count), by_class(real_labels, class_count)):
        if len(sample_rows) > 1 and len(real_rows) > 1:
            samples = synthetic[sample_rows]
            classes.append((sample_rows, real_rows, Kernel(samples, real[real_rows])(samples)))

    def evaluate(weights: Floats, fitted: Indices, held_out: Indices) -> tuple[Floats, float]:
        values = np.zeros(len(synthetic))
        loss = 0.0
        for sample_rows, real_rows, kernel in classes:
            share = weights[sample_rows] / len(sample_rows)
            to_samples = kernel[:, : len(sample_rows)] @ share
            to_real = kernel[:, len(sample_rows) :]
            to_fitted = to_real[:, np.isin(real_rows, fitted)].mean(axis=1)
            to_held_out = to_real[:, np.isin(real_rows, held_out)].mean(axis=1)

            # (to_samples - share) / (1 - share) is a sample's mean kernel to the other samples, without itself.
            values[sample_rows] = to_fitted - (to_samples - share) / (1 - share)
            loss += len(real_rows) * float(share @ (to_samples - 2 * to_held_out))

        return values, loss

    return evaluate


def _influence(synthetic: Floats, labels: Indices, real: Floats, real_labels: Indices, class_count: int) -> Evaluate:
    """The loss is the log loss of a weighted ridge regression, and a sample's value its influence on that loss."""
    # Approximate a Gaussian kernel with random Fourier features, and regress the one-hot labels on them.
    random = np.random.default_rng(0)
    centre = synthetic.mean(axis=0)
    bandwidth = max(float(np.sqrt(synthetic.var(axis=0).sum())), 1e-30)
    frequencies = random.standard_normal((synthetic.shape[1], FEATURES), np.float32) / bandwidth
    phases = 2 * np.pi * random.random(FEATURES, np.float32)

    # x has the features and y the one-hot labels, with a row per sample; real_x and real_y a row per real example.
    x, real_x = (np.cos((side - centre) @ frequencies + phases) * (2 / FEATURES) ** 0.5 for side in (synthetic, real))
    y, real_y = (np.equal.outer(side, np.arange(class_count)).astype(np.float32) for side in (labels, real_labels))

    def evaluate(weights: Floats, fitted: Indices, held_out: Indices) -> tuple[Floats, float]:
        # Solve the weighted ridge regression.
        root = np.sqrt(weights, dtype=np.float32)[:, None]
        scaled = x * root
        inverse = np.linalg.inv(scaled.T @ scaled + RIDGE * len(x) * np.eye(FEATURES, dtype=np.float32))
        coefficients = inverse @ (scaled.T @ (y * root))

        # Predict the real examples by a softmax.
        logits = SHARPNESS * real_x @ coefficients
        probabilities = np.exp(logits - logits.max(axis=1, keepdims=True))
        probabilities /= probabilities.sum(axis=1, keepdims=True)

        # A sample's influence is its gradient times the Newton step that lowers the loss on the fitted examples.
        step = inverse @ (real_x[fitted].T @ (real_y - probabilities)[fitted])
        values = (x @ step * (y - x @ coefficients)).sum(axis=1)
        return values, float(-np.log(probabilities[held_out, real_labels[held_out]] + 1e-9).sum())

    return evaluate
