"""The training job: trains on each problem as it comes, reports the rewards, and tests the final model."""

import json
import os
from itertools import product

from task import problems, solve

import hone
from model import Model

model = Model(solve, problems(2, 1).score_answer, int(os.environ["HONE_SEED"]))

with hone.Problems() as stream:
    for problem in stream:
        rewards = model.train(json.loads(problem.members["problem.json"]))
        stream.report(problem, rewards)

# Both arms of hone run take the same test: 50 problems of each difficulty.
with hone.Run(space="sums", model=os.environ["HONE_CAMPAIGN"] + "@final", eval_set="held-out") as run:
    for index, (terms, digits, _) in enumerate(product(range(2, 9), range(1, 7), range(50))):
        reward = model.rollout(problems(terms, digits)[index])[0]
        run.log({"example": index, "scenario": {"terms": terms, "digits": digits}, "correct": reward == 1})
