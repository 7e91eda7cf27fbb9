"""Trains every arm. In the arm optuna, Optuna looks for the scenarios in which the model errs most."""

import json
import math
import os

import optuna

import hone
from generator import height

study = optuna.create_study(direction="maximize", sampler=optuna.samplers.TPESampler(seed=int(os.environ["HONE_SEED"])))
trials: list[optuna.Trial] = []
points = [[0.0, 0.0, 0.0]]  # the model predicts the height of the nearest of these
grid = [(i / 19, j / 19) for i in range(20) for j in range(20)]


def ask(count: int) -> list[dict[str, float]]:
    trials[:] = [study.ask() for _ in range(count)]
    return [{name: trial.suggest_float(name, 0, 1) for name in ("x", "y")} for trial in trials]


def error(x: float, y: float, truth: float) -> float:
    return abs(truth - min(points, key=lambda point: math.dist(point[:2], (x, y)))[2])


for round in hone.Client().rounds(sampler=ask):
    for trial, sample in zip(trials, round.submitted()):
        study.tell(trial, error(*json.loads(sample.members["point.json"])) if sample else math.nan)

    data = [(sample, json.loads(sample.members["point.json"])) for sample in hone.dataset(round.dataset)]
    unseen = [{"sample": s, "unseen": True, "loss": error(*point)} for s, point in data if s.round == round.number]
    points = [point for _, point in data]
    with round.run() as run:
        run.log(unseen, eval_set=round.dataset)  # steers Hone's arm
        run.log([{"example": f"{x},{y}", "loss": error(x, y, height(x, y))} for x, y in grid], eval_set="held-out")
