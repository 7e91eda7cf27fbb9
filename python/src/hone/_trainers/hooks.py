"""The hooks of each training library. They import none, and get their base class when they are installed."""

from __future__ import annotations

import importlib
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

from ..errors import log
from .destinations import Destination
from .figures import SET_MARK, select

VALIDATION = "validation"
HELD_OUT = "held-out"
SETS = {"eval": VALIDATION, "val": VALIDATION, "test": HELD_OUT, "predict": HELD_OUT}


@contextmanager
def _never_raising(subject: str = "an evaluation") -> Iterator[None]:
    try:
        yield
    except Exception as error:  # includes errors from another version of a library
        log.warning("%s was not posted: %s", subject, error)


@dataclass
class Reporter:
    """Passes a trainer's figures to a destination. See :func:`hone.add_callback` for the fields."""

    destination: Destination
    metrics: dict[str, str]
    classes: list[str]
    eval_sets: dict[str, str]
    _sizes: dict[str, int] = field(default_factory=dict)
    _has_validation: bool = False  # since the last commit

    def add(self, name: str, figures: Mapping[str, Any], loader: Any, classes: Sequence[str] = ()) -> None:
        """Adds an evaluation on the data of ``loader``. ``classes`` are those that the trainer knows."""
        eval_set = self._name_by_size(name, loader)
        with _never_raising(f"an evaluation on {eval_set}"):
            evaluation = select(figures, self.metrics, self.classes or classes)
            self.destination.add(self.eval_sets.get(eval_set, eval_set), evaluation)
            self._has_validation |= eval_set == name and not name.startswith(HELD_OUT)

    def commit(self, step: int) -> None:
        with _never_raising():
            self.destination.commit(step, is_test=not self._has_validation)
        self._has_validation = False

    def _name_by_size(self, name: str, loader: Any) -> str:
        """Trainers also call it validation if they are given the test data, which must not steer."""
        with suppress(AttributeError, TypeError, NotImplementedError):  # the size is unknown
            size = len(loader.dataset)
            first = self._sizes.setdefault(name, size)
            if size != first:
                other = f"{name}-of-{size}"
                log.warning("%s had %d examples, so this evaluation's set is %s", name, first, other)
                return other
        return name


class Hooks:
    """The base of each library's hooks."""

    def __init__(self, reporter: Reporter) -> None:
        self._reporter = reporter


class TransformersHooks(Hooks):
    """For Hugging Face's Trainer, which reports each of several sets on its own."""

    earlier_sets: Sequence[str] = ()
    """The prefixes of the trainer's sets but the last. During training, another set follows each of them."""
    _is_training = False

    def on_train_begin(self, *_arguments: Any, **_context: Any) -> None:
        self._is_training = True

    def on_train_end(self, *_arguments: Any, **_context: Any) -> None:
        self._is_training = False

    def on_evaluate(self, _args: Any, state: Any, _control: Any, metrics: Mapping[str, Any], **context: Any) -> None:
        if not state.is_world_process_zero:
            return

        with _never_raising():
            # Every figure begins with the set's prefix, such as eval or eval_night.
            prefixes = (name.removesuffix("_runtime") for name in metrics if name.endswith("_runtime"))
            prefix = min(prefixes, key=len, default="eval")
            figures = {name.removeprefix(prefix + "_"): value for name, value in metrics.items()}
            name = prefix.removeprefix("eval_")

            labels = getattr(getattr(context.get("model"), "config", None), "id2label", None) or {}
            classes = [str(labels[number]) for number in sorted(labels, key=int)]
            if "LABEL_0" in classes:  # the library's default
                classes = []

            self._reporter.add(SETS.get(name, name), figures, context.get("eval_dataloader"), classes)
            if not (self._is_training and prefix in self.earlier_sets):
                self._reporter.commit(state.global_step)

    on_predict = on_evaluate


class LightningHooks(Hooks):
    """For Lightning. Every rank reads callback_metrics, because that may synchronise them."""

    _earlier: Mapping[str, Any] = {}

    def on_validation_start(self, trainer: Any, _module: Any) -> None:
        self._earlier = dict(trainer.callback_metrics)

    def on_validation_end(self, trainer: Any, _module: Any) -> None:
        # The trainer also keeps the figures of training steps and of earlier evaluations.
        logged = trainer.callback_metrics
        new = {name: value for name, value in logged.items() if value is not self._earlier.get(name)}
        self._earlier = {}
        if trainer.sanity_checking or trainer.fast_dev_run or not trainer.is_global_zero:
            return

        sets: dict[str, dict[str, Any]] = {}
        for key, value in new.items():
            figure, _, index = key.partition("/dataloader_idx_")
            mark = SET_MARK.search(figure)
            is_test = trainer.testing or (mark and "test" in mark[0].lower())
            name = (HELD_OUT if is_test else VALIDATION) + ("" if index in ("", "0") else f"-{index}")
            sets.setdefault(name, {})[figure] = value

        for name, figures in sets.items():
            self._reporter.add(name, figures, trainer.test_dataloaders if trainer.testing else trainer.val_dataloaders)
        self._reporter.commit(trainer.global_step)

    on_test_start = on_validation_start
    on_test_end = on_validation_end


class UltralyticsHooks(Hooks):
    """For Ultralytics, which ends a validation only in rank 0."""

    _epoch = 0

    def on_train_epoch_end(self, trainer: Any) -> None:
        self._epoch = trainer.epoch + 1

    def on_val_end(self, validator: Any) -> None:
        with _never_raising():
            split = validator.args.split
            self._reporter.add(SETS.get(split, split), _ultralytics_figures(validator), validator.dataloader)
        self._reporter.commit(self._epoch)


def _ultralytics_figures(validator: Any) -> dict[str, Any]:
    """A validation's figures, with names such as mAP50, mAP50(M) and top1."""
    metrics = validator.metrics
    names = {key: re.sub(r"^metrics/(accuracy_)?|\(B\)$", "", key) for key in metrics.keys}
    figures = {name: metrics.results_dict[key] for key, name in names.items()}

    for position, number in enumerate(getattr(metrics, "ap_class_index", ())):
        for name, value in zip(names.values(), metrics.class_result(position)):
            figures.setdefault(name + "_per_class", {})[validator.names[number]] = value

    if "top1" in figures:
        labels = [label for batch in validator.targets for label in batch.tolist()]
        predictions = [ranking[0] for batch in validator.pred for ranking in batch.tolist()]
        correct = Counter(label for label, prediction in zip(labels, predictions) if label == prediction)
        figures["top1_per_class"] = {validator.names[n]: correct[n] / total for n, total in Counter(labels).items()}

    return figures


def _callback(hooks: type[Hooks], base: type, reporter: Reporter) -> Any:
    """Combines hooks with a library's class of callbacks. The result can be pickled, although its class is local."""
    methods = {"__reduce__": lambda _: (_callback, (hooks, base, reporter))}
    return type("HoneCallback", (hooks, base), methods)(reporter)


def _replace(callbacks: list[Any], callback: Any) -> None:
    """Replaces any earlier callback of Hone, which is an object or its method."""
    others = [other for other in callbacks if not isinstance(getattr(other, "__self__", other), Hooks)]
    callbacks[:] = [*others, callback]


def install(trainer: Any, reporter: Reporter) -> None:
    """Adds the hooks of the trainer's library."""
    libraries = {cls.__module__.partition(".")[0] for cls in type(trainer).__mro__}
    lightning = libraries & {"lightning", "pytorch_lightning"}

    if "transformers" in libraries and hasattr(trainer, "callback_handler"):
        base = importlib.import_module("transformers").TrainerCallback
        callback = _callback(TransformersHooks, base, reporter)
        if isinstance(trainer.eval_dataset, dict):
            callback.earlier_sets = [f"eval_{key}" for key in trainer.eval_dataset][:-1]
        _replace(trainer.callback_handler.callbacks, callback)
    elif lightning and hasattr(trainer, "fit_loop"):
        base = importlib.import_module(lightning.pop()).Callback
        _replace(trainer.callbacks, _callback(LightningHooks, base, reporter))
    elif "ultralytics" in libraries and hasattr(trainer, "callbacks"):
        hooks = UltralyticsHooks(reporter)
        for hook in (hooks.on_train_epoch_end, hooks.on_val_end):
            _replace(trainer.callbacks[hook.__name__], hook)
    else:
        raise TypeError(
            f"pass a Trainer of transformers or Lightning, or a model of Ultralytics, not a {type(trainer).__name__}"
        )
