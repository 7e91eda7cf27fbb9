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
"""

from ._problems import Problems
from ._project import Project
from .asset import Asset
from .batches import mixed_batches
from .client import Client, Round
from .collate import collate
from .dataset import Dataset, Sample, dataset
from .detection import MaskMatches, Matches, match_boxes, match_keypoints, match_masks
from .errors import HoneError, Mistake, Unavailable
from .findings import Finding, Findings, slices
from .labelling import to_label
from .manifest import Row
from .program import Candidate, Check, Draft, Gate, Generator, Reference, Verdict, gate, generator, serve
from .ratelimit import RateLimited
from .rows import Outcome
from .run import Run
from .scores import ScoreCheck, check_scores, sample_weights, usefulness
from .target_comparison import TargetComparison, compare_targets

__version__ = "0.2.0"

__all__ = [
    "Asset",
    "Candidate",
    "Check",
    "Client",
    "Dataset",
    "Draft",
    "Finding",
    "Findings",
    "Gate",
    "Generator",
    "HoneError",
    "MaskMatches",
    "Matches",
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
