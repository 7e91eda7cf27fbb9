"""Measures how many uniform problems a steered problem is worth to a GRPO learner. See bench/CURRICULA.md.

A cell is a combination of a task's levels. An arm is a way to choose the cells to train on. Its gain is the multiple of
its budget of problems that uniform sampling needs to reach the same accuracy. GRPO (group relative policy
optimisation) samples several answers to a problem, called rollouts, and learns from their differences in reward.

PYTHONPATH=python/src:examples/reasoning python3 bench/curricula/reasoning.py --hone ./hone
"""

import argparse
import json
import shlex
import socket
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import numpy as np
from reasoning_tasks import TASKS
from scipy import stats

import hone

MULTIPLES = (0.25, 0.5, 1, 2, 4)  # of the budget, at which the uniform arm is tested
# The arms, besides uniform:
#   table       a baseline without Hone, which keeps a table of each cell's success rate
#   reward      Hone's built-in policy of that name, which reads the rewards
#   STRATEGIES  a policy with that strategy, which reads only whether an answer was right
STRATEGIES = ("failure", "doremi", "odm")
ARMS = ("table", "reward", *STRATEGIES)
DISCOUNT = 0.7  # per round, of the counts of the arm table


class Trial:
    """One training run. Trials with one seed share their base model, and all share their test problems."""

    def __init__(self, name: str, seed: int, options: argparse.Namespace) -> None:
        self.name = name
        self.seed = seed
        self.samples: int = options.samples
        self.test_problems = self.samples // 2
        self.rounds: int = options.rounds
        self.task = TASKS[name]
        self.cells = self.task.cells()
        self.model = self.task.base_model(seed)
        self.rng = np.random.default_rng(seed)

    def accuracy(self) -> float:
        return self.task.accuracy(self.model, self.test_problems)

    def train(self, cell: int) -> float:
        """Trains on a new problem, and returns its mean reward."""
        entry = self.task.problems(*self.cells[cell])[int(self.rng.integers(2**63))]
        rewards = self.model.train(entry)
        return sum(rewards) / len(rewards)

    def uniform(self) -> list[float]:
        """Returns the accuracy at each of MULTIPLES. The learning rate is constant, so one run serves for all."""
        curve = []
        for share in np.diff(MULTIPLES, prepend=0):
            for cell in self.rng.integers(len(self.cells), size=int(share * self.samples)):
                self.train(cell)
            curve.append(self.accuracy())
        return curve

    def success_rate_baseline(self) -> float:
        """Draws 90 % of each round in proportion to p(1-p), where p is a cell's discounted success rate."""
        successes = np.zeros(len(self.cells))
        counts = np.zeros(len(self.cells))
        for _ in range(self.rounds):
            # The small prior gives an untried cell a rate of one half, and so the largest share.
            rates = (successes + 0.05) / (counts + 0.1)
            odds = rates * (1 - rates)
            shares = 0.1 / len(odds) + 0.9 * odds / odds.sum()

            # Discount earlier rounds, because the model has learned since.
            successes *= DISCOUNT
            counts *= DISCOUNT
            for cell in self.rng.choice(len(shares), self.samples // self.rounds, p=shares):
                successes[cell] += self.train(cell)
                counts[cell] += 1
        return self.accuracy()

    def campaign(self, client: hone.Client, policy: str) -> float:
        """Trains on a campaign's problems."""
        name = f"{self.name}-{policy}-{self.seed}"
        document = {
            "name": name,
            "space": self.name,
            "generator": "gym",
            "settings": {"task": self.name},
            "policy": policy,
            "seed": self.seed,
            "samples": self.samples,
            "rounds": self.rounds,
            "unit_size": 400,
            "learn_from": [{"model_line": name}],
            "gates": [{"media": {"may_repeat": True}}],
        }
        client.post("/v1/campaigns", document)

        if policy in STRATEGIES:
            self.follow_rounds(client, name)
        else:
            with hone.Problems(name, client=client) as stream:
                for problem in stream:
                    stream.report(problem, self.model.train(json.loads(problem.members["problem.json"])))
        return self.accuracy()

    def follow_rounds(self, client: hone.Client, campaign: str) -> None:
        """Posts whether each problem's first rollout was right, because the strategies read no rewards.

        The outcome is marked as unseen, because the rollout precedes the training step on that problem.
        """
        previous = None
        for round in client.rounds(campaign):
            data = hone.dataset(round.dataset, client=client)
            with round.run(eval_set=round.dataset) as run:
                for problem in data.since(previous).shuffle(round.number):
                    rewards = self.model.train(json.loads(problem.members["problem.json"]))
                    run.log({"sample": problem, "unseen": True, "correct": rewards[0] == 1})
            previous = data


def start_cluster(binary: str, stack: ExitStack) -> hone.Client:
    """Starts a server and a worker, and submits the spaces and policies."""
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{free.getsockname()[1]}"

    def start(command: str, *flags: str) -> None:
        arguments = [binary, command, "--data", f"{folder}/{command}", *flags]
        process = stack.enter_context(subprocess.Popen(arguments, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        stack.callback(process.terminate)

    start("serve", "--listen", address)
    client = hone.Client(f"http://{address}")
    for name, task in TASKS.items():
        factors = [{"name": key, "kind": "ordinal", "levels": list(levels)} for key, levels in task.factors.items()]
        client.post("/v1/spaces", {"name": name, "factors": factors})
    for name in STRATEGIES:
        client.post("/v1/policies", {"name": name, "strategy": name, "minimum_rows": 50})

    generator = shlex.join([sys.executable, str(Path(__file__).with_name("reasoning_tasks.py"))])
    start("work", "--server", client.server, "--generator-cmd", f"gym={generator}")
    return client


def measure(options: argparse.Namespace, stack: ExitStack) -> dict[str, Any]:
    """Returns the result of each "TASK ARM SEED". It runs the trials that the store lacks.

    The result of uniform is its accuracy at each of MULTIPLES, and that of any other arm is one accuracy.
    """
    resumes = options.store and options.store.exists()
    results: dict[str, Any] = json.loads(options.store.read_text()) if resumes else {}
    client = None
    for seed in range(options.seeds):
        for name in TASKS:
            for arm in ("uniform", *options.arms):
                key = f"{name} {arm} {seed}"
                if key in results:
                    continue

                trial = Trial(name, seed, options)
                if arm == "uniform":
                    results[key] = trial.uniform()
                elif arm == "table":
                    results[key] = trial.success_rate_baseline()
                else:
                    client = client or start_cluster(options.hone, stack)
                    results[key] = trial.campaign(client, arm)

                print(key, np.round(results[key], 3), file=sys.stderr)
                if options.store:
                    options.store.write_text(json.dumps(results))
    return results


def log_gain(accuracy: float, curve: list[float]) -> float:
    """Returns the logarithm of the multiple at which a uniform curve reaches an accuracy, within MULTIPLES."""
    return float(np.interp(accuracy, np.maximum.accumulate(curve), np.log(MULTIPLES)))


def interval(logarithms: Any) -> str:
    """Formats a geometric mean over seeds, with Student's 95 % interval."""
    mean = np.mean(logarithms)
    if len(logarithms) == 1:
        return f"{np.exp(mean):.2f}"

    margin = stats.sem(logarithms) * stats.t.ppf(0.975, len(logarithms) - 1)
    return f"{np.exp(mean):.2f} ({np.exp(mean - margin):.2f} to {np.exp(mean + margin):.2f})"


def print_row(*cells: str) -> None:
    print("|", " | ".join(cells), "|")


def report(results: dict[str, Any], options: argparse.Namespace) -> None:
    """Prints the accuracies and gains as a Markdown table."""

    def by_task_and_seed(arm: str) -> Any:
        return np.array([[results[f"{name} {arm} {seed}"] for seed in range(options.seeds)] for name in TASKS])

    print_row("sampler", *TASKS, "geometric mean")
    print_row(*["---"] * (len(TASKS) + 2))
    curves = by_task_and_seed("uniform")  # (task, seed, multiple)
    for multiple in (1, 2, 4):
        means = curves.mean(axis=1)[:, MULTIPLES.index(multiple)]
        print_row(f"uniform, {multiple * options.samples:,}", *(f"{100 * mean:.0f} %" for mean in means), "")

    # gains[arm] has the logarithms of the gains, by task and seed.
    gains = {}
    for arm in options.arms:
        accuracies = by_task_and_seed(arm)  # (task, seed)
        gains[arm] = np.empty_like(accuracies)
        for task, seed in np.ndindex(accuracies.shape):
            gains[arm][task, seed] = log_gain(accuracies[task, seed], curves[task, seed])
        cells = [f"{100 * mean:.0f} %, {interval(logs)}" for mean, logs in zip(accuracies.mean(axis=1), gains[arm])]
        print_row(arm, *cells, interval(gains[arm].mean(axis=0)))

    if {"reward", "table"} <= gains.keys():
        lead = gains["reward"] - gains["table"]
        print_row("reward / table", *map(interval, lead), interval(lead.mean(axis=0)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hone", default="hone", help="the binary")
    parser.add_argument("--arms", nargs="+", choices=ARMS, default=["table", "reward"])
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--samples", type=int, default=6400)
    parser.add_argument("--rounds", type=int, default=16)
    parser.add_argument("--store", type=Path, help="a JSON file from which a run of the same sizes resumes")
    options = parser.parse_args()

    with ExitStack() as stack:
        report(measure(options, stack), options)


if __name__ == "__main__":
    main()
