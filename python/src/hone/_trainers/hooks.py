"""The hooks of each training library. They import none, and get their base class when they are installed."""

from __future__ import annotations

import importlib
import re
import weakref
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

from .data import Data, data_in, data_of
from .examples import Examples, fixed_set_of, is_scores
from .figures import SET_MARK
from .reporter import Reporter, never_raising
from .sets import HELD_OUT, TRAIN, VALIDATION
from .signals import Preemption

__all__ = ["HELD_OUT", "VALIDATION", "Reporter", "install"]  # a released module keeps the names that have moved

SETS = {"eval": VALIDATION, "val": VALIDATION, "test": HELD_OUT, "predict": HELD_OUT}
LOADER_INDEX = "/dataloader_idx_"
KEPT_MODEL = "its figures are those of the last model, but the trainer keeps the best one"


class Hooks:
    """The base of each library's hooks."""

    def __init__(self, reporter: Reporter) -> None:
        self._reporter = reporter
        self._saved: dict[str, Any] = {}  # what a checkpoint holds about the training

    def _begin_training(self, checkpoint: Mapping[str, Any], length: list[Any]) -> None:
        """A checkpoint's training continues if it is as long. A longer one begins with a finished model."""
        resumed = checkpoint.get("version", "") if checkpoint.get("length") == length else ""
        self._saved = {"version": self._reporter.begin_training(resumed), "length": length}


class TransformersHooks(Hooks):
    """For Hugging Face's Trainer, which reports each of several sets on its own."""

    trainer: Callable[[], Any] | None = None
    """A weak reference, which is used once the script has finished setting the trainer up."""
    _is_training = False
    _preemption: Preemption | None = None
    _examples: Examples | None = None
    _awaited: Sequence[str] = ()  # the prefixes that the current model still lacks

    def __init__(self, reporter: Reporter) -> None:
        super().__init__(reporter)
        self._sets: dict[str, Data] = {}  # the trainer's own, by prefix, in the order in which it evaluates them
        self._seen: set[str] = set()  # the prefixes whose loaders have had those data; a subclass may build others
        self._log: list[tuple[Mapping[str, Any], Data | None]] = []  # their evaluations during training

    def _declare_sets(self) -> None:
        trainer = self.trainer() if self.trainer else None
        self.trainer = None
        if trainer is None:
            return

        sets = trainer.eval_dataset
        sets = {f"eval_{key}": data for key, data in sets.items()} if isinstance(sets, dict) else {"eval": sets}
        self._sets = {prefix: _data_in_trainer(trainer, dataset) for prefix, dataset in sets.items()}
        for prefix, data in self._sets.items():
            self._reporter.declare(_name_of_prefix(prefix), data)
        self._reporter.declare(TRAIN, _data_in_trainer(trainer, getattr(trainer, "train_dataset", None)))

    def on_train_begin(self, _args: Any, state: Any, _control: Any, **_context: Any) -> None:
        self._is_training = True
        self._log = [(row, None) for row in getattr(state, "log_history", ())]  # it may resume after its best model
        if state.is_world_process_zero:
            stored = getattr(state, "stateful_callbacks", {})  # each checkpoint has it
            self._begin_training(stored.get("hone", {}), [getattr(state, "max_steps", 0)])
            stored["hone"] = self._saved
            self._preemption = Preemption()

    def observe(self, compute_loss: Callable[..., Any], model: Any, inputs: Any, *more: Any, **options: Any) -> Any:
        """Stands in for the trainer's compute_loss, because no hook has a batch or its outputs."""
        if model.training or not options.get("return_outputs"):
            return compute_loss(model, inputs, *more, **options)

        batch = dict(inputs)  # the trainer may take the labels out
        loss, outputs = compute_loss(model, inputs, *more, **options)
        self._examples = self._examples or self._reporter.new_examples()
        if self._examples:
            self._examples.add(batch, outputs)
        return loss, outputs

    def on_train_end(self, args: Any, state: Any, _control: Any, **context: Any) -> None:
        self._is_training = False
        if self._preemption:
            self._preemption.stop()
            if self._preemption.is_announced and state.global_step < state.max_steps:
                self._reporter.abandon_training()
                return

        if state.is_world_process_zero and args.load_best_model_at_end and state.best_model_checkpoint:
            self._add_best_model(state, context.get("model"))
        self._reporter.end_training()

    def _add_best_model(self, state: Any, model: Any) -> None:
        with never_raising("the best model's evaluation"):
            self._declare_sets()
            step = int(state.best_model_checkpoint.rpartition("-")[2])
            evaluations = [(row, data) for row, data in self._log if _prefix_of(row) in self._sets]
            if evaluations[-1][0]["step"] == step:
                return

            epoch = next((row.get("epoch") for row, _ in evaluations if row["step"] == step), None)
            if epoch is not None and self._reporter.destination.keep(epoch):
                return

            for row, data in evaluations:
                if row["step"] == step:
                    self._add(row, data or self._sets[_prefix_of(row)], model, step)
            self._reporter.commit(state.global_step)

    def on_evaluate(self, _args: Any, state: Any, _control: Any, metrics: Mapping[str, Any], **context: Any) -> None:
        classes = _classes_of(context.get("model"))
        examples = self._reporter.outcomes(self._examples, context.get("eval_dataloader"), metrics, classes)
        self._examples = None
        if not state.is_world_process_zero:
            return

        with never_raising():
            self._declare_sets()
            prefix = _prefix_of(metrics)
            data = data_of(context.get("eval_dataloader"))
            if self._is_training and prefix in self._sets and self._is_own_set(prefix, data):
                self._log.append(({**metrics, "step": state.global_step}, data))

            # The trainer's sets form one version. A script may also evaluate only some of them.
            epoch = (state.epoch or 0) if self._is_training else None
            commit = partial(self._reporter.commit, state.global_step, epoch)
            if self._awaited and prefix not in self._awaited:
                commit()
            prefixes = list(self._sets)
            self._awaited = prefixes[prefixes.index(prefix) + 1 :] if prefix in prefixes else ()

            fixed_set = fixed_set_of(context.get("eval_dataloader"))
            self._add(metrics, data, context.get("model"), state.global_step, examples=examples, fixed_set=fixed_set)
            if not self._awaited:
                commit()
            elif not self._is_training:
                self._reporter.destination.at_exit(commit)

    on_predict = on_evaluate

    def _is_own_set(self, prefix: str, data: Data) -> bool:
        """Another callback may evaluate other data under the same prefix."""
        if data == self._sets[prefix]:
            self._seen.add(prefix)
            return True
        return prefix not in self._seen and self._reporter.infer(_name_of_prefix(prefix), data)

    def _add(
        self,
        metrics: Mapping[str, Any],
        data: Data,
        model: Any,
        step: int,
        *,
        examples: Sequence[dict[str, Any]] = (),
        fixed_set: str = "",
    ) -> None:
        prefix = _prefix_of(metrics)
        name = _name_of_prefix(prefix)
        self._reporter.add(
            {figure.removeprefix(prefix + "_"): value for figure, value in metrics.items()},
            _classes_of(model),
            examples,
            name=fixed_set or name,
            numbered=self._reporter.numbered(name, data.size),
            data=data,
            may_be_test=name == HELD_OUT,
            is_named=prefix not in (*SETS, ""),
            step=step,
        )


def _classes_of(model: Any) -> list[str]:
    labels = getattr(getattr(model, "config", None), "id2label", None) or {}
    classes = [str(labels[number]) for number in sorted(labels, key=int)]
    return [] if "LABEL_0" in classes else classes  # the library's default


def _prefix_of(metrics: Mapping[str, Any]) -> str:
    """Every figure of an evaluation begins with its set's prefix, such as eval or eval_night."""
    prefixes = (name.removesuffix("_runtime") for name in metrics if name.endswith("_runtime"))
    return min(prefixes, key=len, default="eval" if any(name.startswith("eval_") for name in metrics) else "")


def _name_of_prefix(prefix: str) -> str:
    name = prefix.removeprefix("eval_")
    return SETS.get(name, name) or VALIDATION


def _data_in_trainer(trainer: Any, dataset: Any) -> Data:
    """The data that a loader will have. Of a dataset with columns, the trainer gives it a copy with fewer."""
    with suppress(Exception):  # the set is then not recognised
        return data_in(trainer._remove_unused_columns(dataset) if hasattr(dataset, "column_names") else dataset)
    return Data()


class LightningHooks(Hooks):
    """For Lightning. Every rank reads callback_metrics, because that may synchronise them."""

    _earlier: Mapping[str, Any] = {}
    _loaded: Mapping[str, Any] = {}  # from the checkpoint with which the trainer has begun
    _outputs: Any = None  # the last scores that the model or one of its parts has returned

    def __init__(self, reporter: Reporter) -> None:
        super().__init__(reporter)
        self._examples: dict[int, Examples | None] = {}  # by the loader's index
        self._watching = ExitStack()

    def state_dict(self) -> dict[str, Any]:
        return self._saved

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        self._loaded = state

    def on_fit_start(self, trainer: Any, _module: Any) -> None:
        if trainer.is_global_zero and not trainer.fast_dev_run:
            self._begin_training(self._loaded, [trainer.max_epochs, trainer.max_steps])

    def on_fit_end(self, _trainer: Any, _module: Any) -> None:
        self._reporter.end_training()  # a training that resumes after its last epoch has no on_train_end

    def teardown(self, _trainer: Any, _module: Any, stage: str) -> None:  # noqa: ARG002
        self._loaded = {}

    def on_exception(self, _trainer: Any, _module: Any, error: BaseException) -> None:
        self._watching.close()
        self._reporter.abandon_training(error)

    def on_validation_start(self, trainer: Any, module: Any) -> None:
        self._earlier = dict(trainer.callback_metrics)
        self._examples = {}
        if self._reporter.destination.takes_examples and not trainer.sanity_checking:
            with suppress(Exception):  # a scripted module takes no hook
                for part in (module, *module.children()):  # validation_step may call a part, and return nothing
                    self._watching.enter_context(part.register_forward_hook(self._keep_outputs))

    def _keep_outputs(self, _module: Any, _inputs: Any, outputs: Any) -> None:
        if is_scores(outputs) or isinstance(outputs, Mapping):
            self._outputs = outputs

    def on_validation_batch_end(
        self, trainer: Any, _module: Any, outputs: Any, batch: Any, _number: int, dataloader_idx: int = 0
    ) -> None:
        is_for_user = self._reporter.results and outputs is not None
        if not trainer.sanity_checking and dataloader_idx not in self._examples:
            self._examples[dataloader_idx] = self._reporter.new_examples()
        if examples := self._examples.get(dataloader_idx):
            examples.add(batch, outputs if is_for_user else self._outputs)
        self._outputs = None

    def on_validation_end(self, trainer: Any, _module: Any) -> None:
        self._watching.close()

        # The trainer also keeps the figures of training steps and of earlier evaluations.
        logged = trainer.callback_metrics
        new = {name: value for name, value in logged.items() if value is not self._earlier.get(name)}
        self._earlier = {}
        if trainer.sanity_checking or trainer.fast_dev_run:
            return
        examples = self._outcomes(trainer, new)
        if not trainer.is_global_zero:
            return

        with never_raising():
            self._declare_training_data(trainer)
            has_test_figures = any(_role_in(key) == HELD_OUT for key in new)
            sets = self._by_set(new, is_testing=trainer.testing)
            if not self._reporter.metrics:
                sets = {(HELD_OUT if trainer.testing else VALIDATION, index): {} for index in examples}
            for (role, index), figures in sets.items():
                is_validation = has_test_figures and set(map(_role_in, figures)) - {""} == {VALIDATION}
                rows = examples.pop(index, [])
                self._add(trainer, role, index, figures, rows, is_validation=is_validation and trainer.testing)
        with never_raising():
            self._reporter.commit(trainer.global_step, trainer.current_epoch if _is_in_fit(trainer) else None)

    on_test_start = on_validation_start
    on_test_batch_end = on_validation_batch_end
    on_test_end = on_validation_end

    def _outcomes(self, trainer: Any, figures: Mapping[str, Any]) -> dict[str, list[dict[str, Any]]]:
        """The results of each loader's examples, by its index as in :meth:`_by_set`."""
        loaders = [loader for _, loader in _flatten(_loaders_of(trainer))]
        return {
            str(index) if len(loaders) > 1 else "": self._reporter.outcomes(examples, loaders[index], figures)
            for index, examples in self._examples.items()
        }

    def on_train_end(self, trainer: Any, _module: Any) -> None:
        logged = trainer.callback_metrics
        if not trainer.is_global_zero:
            return

        with never_raising():
            self._declare_training_data(trainer)
            best = getattr(trainer.checkpoint_callback, "best_model_score", None)
            if best is not None and logged.get(trainer.checkpoint_callback.monitor, best) != best:
                self._reporter.warn_of_validation(f'{KEPT_MODEL}: call validate(ckpt_path="best") after fit()')
        self._reporter.end_training()

    def _declare_training_data(self, trainer: Any) -> None:
        for _, loader in _flatten(getattr(trainer, "train_dataloader", None)):
            self._reporter.declare(TRAIN, data_of(loader))

    def _by_set(self, figures: Mapping[str, Any], *, is_testing: bool) -> dict[tuple[str, str], dict[str, Any]]:
        """Groups figures by their role, and by the index of their loader, which is empty if they name none."""
        sets: dict[tuple[str, str], dict[str, Any]] = {}
        for key, value in figures.items():
            figure, _, index = key.partition(LOADER_INDEX)
            role = HELD_OUT if is_testing else _role_in(figure) or VALIDATION
            sets.setdefault((role, index), {})[figure] = value

        for role in (VALIDATION, HELD_OUT):
            if (role, "0") in sets and not self._reporter.can_read(sets.get((role, ""), {})):
                sets[role, "0"].update(sets.pop((role, ""), {}))

        # A test of several loaders may tell them apart only as val_acc and test_acc.
        for (role, index), part in sets.items():
            tests = {figure: value for figure, value in part.items() if _role_in(figure) != VALIDATION}
            if HELD_OUT in map(_role_in, tests) and self._reporter.can_read(tests):
                sets[role, index] = tests
        return sets

    def _add(
        self,
        trainer: Any,
        role: str,
        index: str,
        figures: Mapping[str, Any],
        examples: Sequence[dict[str, Any]],
        *,
        is_validation: bool,
    ) -> None:
        given = _loaders_of(trainer)
        loaders = list(_flatten(given))
        key, loader = loaders[int(index or 0)] if index or len(loaders) == 1 else ("", None)
        data = data_of(loader)

        position = role + ("" if index in ("", "0") else f"-{index}")
        is_named = bool(key) and len(loaders) > 1
        name = SETS.get(key, key) if is_named else VALIDATION if is_validation else position
        if _is_in_fit(trainer) and (is_named or role == VALIDATION):
            self._reporter.infer(name, data, may_be_train=all(data_of(other) == data for _, other in loaders))

        self._reporter.add(
            figures,
            examples=examples,
            name=fixed_set_of(loader) or name,
            numbered=self._reporter.numbered(position, data.size if loader is given else None),
            data=data,
            may_be_test=HELD_OUT in (name, role) and name not in (TRAIN, VALIDATION),
            is_named=is_named,
            step=trainer.global_step,
        )


def _loaders_of(trainer: Any) -> Any:
    return trainer.test_dataloaders if trainer.testing else trainer.val_dataloaders


def _is_in_fit(trainer: Any) -> bool:
    return not trainer.testing and getattr(getattr(trainer, "state", None), "fn", "fit") == "fit"


def _role_in(figure: str) -> str:
    """The role that a figure such as val_acc states, or an empty string."""
    mark = SET_MARK.search(figure.partition(LOADER_INDEX)[0])
    if not mark:
        return ""
    return HELD_OUT if "test" in mark[0].lower() else VALIDATION


def _flatten(loaders: Any, key: str = "") -> Iterator[tuple[str, Any]]:
    """Yields each loader of a collection in Lightning's order, with its key if it has one."""
    if isinstance(loaders, Mapping):
        for name, part in loaders.items():
            yield from _flatten(part, str(name))
    elif isinstance(loaders, list | tuple):
        for number, part in enumerate(loaders):
            yield from _flatten(part, f"{key}-{number}" if key and number else key)
    else:
        yield key, loaders


class UltralyticsHooks(Hooks):
    """For Ultralytics, which ends a validation only in rank 0."""

    _epoch = 0

    def on_train_epoch_end(self, trainer: Any) -> None:
        self._epoch = trainer.epoch + 1

    def on_val_end(self, validator: Any) -> None:
        with never_raising():
            split = validator.args.split
            name = SETS.get(split, split)
            path = (getattr(validator, "data", None) or {}).get(split)
            data = data_of(validator.dataloader, path)
            numbered = self._reporter.numbered(name, data.size)

            # An image folder without test is tested on its validation images.
            if name == HELD_OUT and isinstance(path, Path) and path.name != split and path == validator.data["val"]:
                name = VALIDATION
            if getattr(validator, "training", False):
                self._reporter.infer(name, data)

            figures = _ultralytics_figures(validator)
            self._reporter.add(figures, name=name, numbered=numbered, data=data, may_be_test=name == HELD_OUT)
        self._reporter.commit(self._epoch, self._epoch if getattr(validator, "training", False) else None)

    def on_train_end(self, _trainer: Any) -> None:
        self._reporter.end_training()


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
        callback.trainer = weakref.ref(trainer)
        _replace(trainer.callback_handler.callbacks, callback)
        if hasattr(trainer, "compute_loss"):
            compute_loss = trainer.compute_loss
            owner = getattr(getattr(compute_loss, "func", None), "__self__", None)
            if isinstance(owner, Hooks):  # an earlier callback
                compute_loss = compute_loss.args[0]
            trainer.compute_loss = partial(callback.observe, compute_loss)
    elif lightning and hasattr(trainer, "fit_loop"):
        base = importlib.import_module(lightning.pop()).Callback
        _replace(trainer.callbacks, _callback(LightningHooks, base, reporter))
    elif "ultralytics" in libraries and hasattr(trainer, "callbacks"):
        hooks = UltralyticsHooks(reporter)
        for hook in (hooks.on_train_epoch_end, hooks.on_val_end, hooks.on_train_end):
            _replace(trainer.callbacks[hook.__name__], hook)
    else:
        raise TypeError(
            f"pass a Trainer of transformers or Lightning, or a model of Ultralytics, not a {type(trainer).__name__}"
        )
