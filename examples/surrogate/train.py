"""The training job: tests a perceptron on each round's new samples, and then trains it on all samples."""

import json
import os
import warnings
from pathlib import Path
from typing import Any

import numpy as np
import yaml
from flame import burn
from sklearn.neural_network import MLPRegressor

import hone

warnings.filterwarnings("ignore", "lbfgs failed to converge")  # each round has a fixed number of steps

factors = yaml.safe_load(Path("space.yaml").read_text())["factors"]
names = [factor["name"] for factor in factors]
low, high = np.transpose([factor["range"] for factor in factors])

# Both arms and all seeds have the same test set.
test_inputs = np.random.default_rng(0).uniform(low, high, (5000, len(names)))
test_outputs = np.array([burn(**dict(zip(names, values))) for values in test_inputs])

model = MLPRegressor(
    hidden_layer_sizes=(32, 32),
    activation="tanh",
    solver="lbfgs",
    tol=0,
    warm_start=True,
    random_state=int(os.environ["HONE_SEED"]),
)


def scaled(inputs: Any) -> Any:
    return 4 * (inputs - low) / (high - low) - 2


def errors(inputs: Any, outputs: Any) -> Any:
    """The distance of each prediction from the simulator's outputs."""
    return np.linalg.norm(model.predict(scaled(inputs)) - outputs, axis=1)


for round in hone.Client().rounds():
    samples = list(hone.dataset(round.dataset))
    inputs = np.array([[sample.scenario[name] for name in names] for sample in samples])
    outputs = np.array([json.loads(sample.members["outputs.json"]) for sample in samples])

    unseen = np.flatnonzero([sample.round == round.number for sample in samples])
    if round.number == 1:  # there is no model to test yet, so half of the round trains one
        seen, unseen = np.array_split(unseen, 2)
        model.fit(scaled(inputs[seen]), outputs[seen])

    with round.run() as run:
        for index, error in zip(unseen, errors(inputs, outputs)[unseen]):
            run.log({"sample": samples[index], "unseen": True, "loss": error}, eval_set=round.dataset)

        model.fit(scaled(inputs), outputs)
        for number, error in enumerate(errors(test_inputs, test_outputs)):
            run.log({"example": str(number), "loss": error}, eval_set="held-out")
