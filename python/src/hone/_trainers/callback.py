"""The public function that adds a callback to a trainer."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from .._data.provenance import TrainedOn, named
from .._outcomes.model_names import check_version
from .._outcomes.run import Run
from .._outcomes.training import description
from .destinations import TEST_SUFFIX, ModelLine, ResultsFolder, end_of
from .examples import Results
from .hooks import install
from .reporter import Reporter
from .sets import History


def add_callback(
    trainer: Any,
    metrics: Mapping[str, str] | None = None,
    *,
    space: str = "",
    model: str = "",
    run: Run | None = None,
    classes: Iterable[object] = (),
    eval_sets: Mapping[str, str] | None = None,
    task: str = "",
    results: Results | None = None,
    trained_on: TrainedOn | None = None,
    parameters: Mapping[str, Any] | None = None,
    tracker: str = "",
    server: str | None = None,
) -> None:
    """Makes a ``Trainer`` of Hugging Face or Lightning, or a model of Ultralytics, post its evaluations.

    >>> hone.add_callback(trainer, space="parts", model="sorter")               # doctest: +SKIP

    For a classifier of Hugging Face or Lightning, it posts the result of each example, once their accuracy or loss
    equals a figure that the trainer logs. For any other model, ``results(batch, outputs)`` returns the fields of an
    :class:`Outcome` as columns, such as ``{"iou": tensor}``, or as rows. In Lightning, ``outputs`` is the result of
    ``validation_step``. If the loader's dataset is a :class:`Dataset`, or indexes one for each item, an example is that
    sample; otherwise it is named by its position.

    ``metrics`` maps the trainer's figures to metrics of the space's ``task``. ``accuracy`` also finds ``eval_accuracy``
    and ``test/accuracy``, and the figures of ``classes``, such as ``accuracy_nut``. ``classes`` are in the order of
    their numbers, and default to those that the trainer knows. The evaluation sets are ``validation`` and ``held-out``,
    unless the trainer has names for them, or ``eval_sets`` renames them, as in ``{"validation": "field@3"}``. Of
    several tests, none is ``held-out`` unless it chooses one, as in ``{"held-out-of-120": "held-out"}``.

    The validations during a training form its learning curve, in the SQL view ``epochs``. The finished model becomes
    a sealed version of the line ``model``, as does each later validation, and each test one of ``MODEL.test``. The
    version's name is in the checkpoints, so a training that resumes with the same length continues it. A ``model`` such
    as ``sorter@7`` names the version. ``trained_on``, ``parameters`` and ``tracker`` are as in :class:`Run`.

    Only rank 0 posts, in the background, and nothing raises or waits during training. While ``server`` is unreachable,
    results wait in ``~/.local/state/hone/outbox`` (``XDG_STATE_HOME``). When the process ends, it waits until the
    server has been silent for ten seconds. The next callback for that server posts the rest, and so does
    ``python -m hone.outbox``. A result that is rejected is logged with its figures, on the logger ``hone``.

    With ``run`` in place of those arguments, the version is the run's. The :class:`Run` gets the last evaluation of
    each set when its block ends. Call this in every rank. A further call replaces the callback.

    >>> with round.run() as run:                                                # doctest: +SKIP
    ...     hone.add_callback(trainer, {"accuracy": "top1"}, run=run)
    ...     trainer.train()

    In a project's training command with placeholders, it posts nothing, and saves ``{results}/hone-SET.json``.
    """
    is_project = bool(os.environ.get("HONE_RESULTS") or os.environ.get("HONE_ARM"))  # whose verdict needs the figures
    if not isinstance(metrics, Mapping | None) or (is_project and not metrics):
        raise ValueError('metrics must map the trainer\'s figures to those of the space, as in {"accuracy": "top1"}')

    if run is not None:
        if space or model or server or named(trained_on or ()) or parameters or tracker:
            raise ValueError("a run has its own space, model, server and training: pass those to the run instead")
        destination = end_of(run, task)
    elif os.environ.get("HONE_RESULTS"):
        destination = ResultsFolder(Path(os.environ["HONE_RESULTS"]))
    elif os.environ.get("HONE_ARM"):
        raise ValueError("a job of hone run posts one model for each round: pass run=, from `with round.run() as run`")
    elif not space or not model:
        raise ValueError('name a space and a model line, as in space="parts", model="sorter"')
    else:
        line, _, version = model.partition("@")
        for name in (line, line + TEST_SUFFIX):
            check_version(f"{name}@{version or 1}")
        data = None if trained_on is None else named(trained_on)
        destination = ModelLine(server, space, line, version, task, data, description(parameters, tracker))

    history = History(dict(eval_sets or {}))
    install(trainer, Reporter(destination, dict(metrics or {}), list(map(str, classes)), history, results))
