"""Hone from Python: post outcomes, read datasets, write generators and gates.

Post a model's evaluation outcomes in the background, without ever interrupting its training:

>>> with hone.Run(space="parts", model="detector@7") as run:                    # doctest: +SKIP
...     run.log({"sample": sample, "correct": True, "loss": 0.1})

Score the training samples by how useful they are for real data; the next round makes more like the best:

>>> run.log_scores(samples, hone.usefulness(embeddings, real_embeddings=real))  # doctest: +SKIP

Choose the real examples that are most worth labelling:

>>> labelled += hone.to_label(real, probabilities, 30, labelled=labelled)       # doctest: +SKIP

Find where a model fails in a table of evaluations, without a server:

>>> hone.slices(evals, error="not correct").plot()                              # doctest: +SKIP

Read a dataset, with every sample verified against its digest:

>>> for sample in hone.dataset("parts-first@1").shuffle(seed=0):                # doctest: +SKIP
...     learn(sample.members["image.png"])

Make samples; this module is then a generator, run by ``hone work --generator-cmd parts="python3 make.py"``:

>>> @hone.generator(version="1", outputs=["image.png", "label.json"])           # doctest: +SKIP
... def make(draft):
...     return {"image.png": render(draft.scenario, draft.rng), "label.json": {"light": draft.scenario["light"]}}
>>> if __name__ == "__main__":                                                  # doctest: +SKIP
...     hone.serve(make)

The package needs only the standard library, plus numpy for functions on arrays. It logs to the logger ``hone``.

Import every name from ``hone`` itself. The source is organised as follows:

- ``_campaigns``: the client, rounds, submissions, label requests, streams of problems, and projects
- ``_outcomes``: runs, which log outcomes and scores, and slice discovery; ``posting`` uploads a run's rows
- ``_trainers``: callbacks for Hugging Face's Trainer, Lightning and Ultralytics
- ``dataset``, ``collate`` and ``_data``: datasets, samples and batches
- ``program`` and ``_programs``: generators and gates; ``blame`` locates their errors in the user's code
- ``_scores``: scores and weights of samples, and the choice of examples to label
- ``_detection``: outcomes and targets from boxes, keypoints and masks
- ``_http``: requests, retries and tokens
- ``_utils`` and ``errors``: shared helpers and the exceptions
- ``tag`` and ``alignment``: the programs behind ``hone tag`` and the gate ``alignment``
"""

from ._campaigns.client import Client, Round
from ._campaigns.label_queue import answer_of
from ._campaigns.problems import Problems
from ._campaigns.project import Project
from ._data.batches import mixed_batches
from ._data.manifest import Row
from ._detection.detection import MaskMatches, Matches, match_boxes, match_keypoints, match_masks
from ._detection.target_comparison import TargetComparison, compare_targets
from ._outcomes.rows import Outcome
from ._outcomes.run import Run
from ._outcomes.slices import Finding, Findings, slices
from ._programs.asset import Asset
from ._programs.ratelimit import Misconfigured, RateLimited
from ._scores.labelling import to_label
from ._scores.scores import ScoreCheck, check_scores, sample_weights, usefulness
from ._trainers.callback import add_callback
from .blame import Declined
from .collate import collate
from .dataset import Dataset, Sample, dataset
from .errors import HoneError, Mistake, Unavailable
from .program import Candidate, Check, Draft, Gate, Generator, Reference, Verdict, gate, generator, serve

__version__ = "0.9.0"

__all__ = [
    "Asset",
    "Candidate",
    "Check",
    "Client",
    "Dataset",
    "Declined",
    "Draft",
    "Finding",
    "Findings",
    "Gate",
    "Generator",
    "HoneError",
    "MaskMatches",
    "Matches",
    "Misconfigured",
    "Mistake",
    "Outcome",
    "Problems",
    "Project",
    "RateLimited",
    "Reference",
    "Round",
    "Row",
    "Run",
    "Sample",
    "ScoreCheck",
    "TargetComparison",
    "Unavailable",
    "Verdict",
    "add_callback",
    "answer_of",
    "check_scores",
    "collate",
    "compare_targets",
    "dataset",
    "gate",
    "generator",
    "match_boxes",
    "match_keypoints",
    "match_masks",
    "mixed_batches",
    "sample_weights",
    "serve",
    "slices",
    "to_label",
    "usefulness",
]
