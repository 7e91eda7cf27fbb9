"""Tracks the datasets that this process trains on, so that its runs can record them."""

from __future__ import annotations

import os
import weakref
from collections.abc import Iterable
from typing import Protocol, runtime_checkable
from urllib.parse import quote

from .._http.transport import Transport
from ..errors import log


@runtime_checkable
class Version(Protocol):
    """A published version of a dataset, as :class:`hone.Dataset` is one."""

    name: str
    version: int


TrainedOn = str | Version | Iterable[str | Version]


def named(data: TrainedOn) -> list[str]:
    """The names of dataset versions. A Dataset yields NAME@VERSION even if it was opened as NAME."""
    if isinstance(data, str):
        return [data]
    if isinstance(data, Version):
        return [f"{data.name}@{data.version}"]
    return [name for item in data for name in named(item)]


def record_training_data(client: Transport, model: str, on: TrainedOn, patience: float | None) -> list[str]:
    """See :meth:`hone.Client.trained`."""
    line, _, version = model.partition("@")
    path = f"/v1/models/{quote(line, safe='')}/{quote(version, safe='')}/trained-on"
    recorded: list[str] = client.post(path, {"datasets": named(on)}, patience=patience)["datasets"]
    return recorded


class Lessons:
    """Tracks the training data that a process reads, and attributes it to model versions.

    A run posts the results of one model version, LINE@VERSION. Elsewhere in this class, a version is a dataset version,
    NAME@VERSION, which is either synthetic or imported real data.

    Data read between two runs belongs to the second run's model. But a process may also train models that have no run,
    such as a control, so an ambiguous case records only what is certain, and warns:

        since the last run                            recorded
        read one synthetic version, and real data     all of them
        read synthetic A and B, scored samples of A   A, and any real data that was read
        read synthetic A and B, scored nothing        nothing
        read two versions of one real dataset         only what was scored
        only opened real data and another version     only what was scored
        (a further run of the same model version)     also what its last run recorded

    Reads in DataLoader workers are not visible here, so a version counts as read once a worker may have received it.
    If nothing was read, the candidates are the versions that were opened since the last run, or are still open.
    """

    def __init__(self) -> None:
        # These two are ordered sets of versions.
        self._read_since_run: dict[str, None] = {}
        self._opened_since_run: dict[str, None] = {}
        # _live maps each live object that holds a version to that version. _real has the versions of real data.
        self._live: weakref.WeakKeyDictionary[object, str] = weakref.WeakKeyDictionary()
        self._real: set[str] = set()
        # The versions last read, if their model was not assigned all of them. They stay candidates for a later model.
        self._unattributed: list[str] = []
        # The model of the last run, and the versions that were attributed to it.
        self._last: tuple[str, list[str]] = ("", [])

    def opened(self, name: str, held: object, *, real: bool = False) -> None:
        """Records that a version was opened. It counts as open while ``held`` is alive."""
        self._opened_since_run[name] = None
        self._live[held] = name
        if real:
            self._real.add(name)
        else:
            self._real.discard(name)

    def read(self, name: str) -> None:
        """Records that samples of a version were read."""
        self._read_since_run[name] = None

    def forked(self) -> None:
        """Records that a child process can read the versions that were opened since the last run."""
        open_names = set(self._live.values())
        self._read_since_run.update(dict.fromkeys(name for name in list(self._opened_since_run) if name in open_names))

    def held_by(self, holders: Iterable[object]) -> list[str]:
        """The open versions that these objects hold."""
        return [self._live[holder] for holder in dict.fromkeys(holders) if holder is not None and holder in self._live]

    def so_far(self, judged_on: str) -> list[str]:
        """An unfinished model's training data, unless they are ambiguous. It does not reset the tracker."""
        used = list(self._read_since_run or self._opened_since_run) or sorted(set(self._live.values()))
        names = [name for name in used if judged_on not in (name, name.partition("@")[0])]
        return names if len(set(names) - self._real) <= 1 else []

    def of(self, model: str, judged_on: str, scored: Iterable[str] = (), said: list[str] | None = None) -> list[str]:
        """Returns a model version's training data, and resets the tracker: later reads belong to the next model.

        ``said`` is the user's ``trained_on``; without it, the result is inferred. ``judged_on`` is the evaluation set,
        which is never training data, and ``scored`` the versions whose samples the run scored.
        """

        def trainable(names: Iterable[str]) -> list[str]:
            """The distinct names, without the evaluation set, which may be named with or without its version."""
            return [name for name in dict.fromkeys(names) if judged_on not in (name, name.partition("@")[0])]

        recent = trainable(self._read_since_run or self._opened_since_run)
        last_model, last_data = self._last
        is_repeat = last_model == model  # a further run of one model version keeps the data that was recorded

        if said is not None:
            attributed = said
        else:
            # The candidates are the versions used since the last run or, if there are none, those still open.
            candidates = recent
            if is_repeat:
                candidates = trainable([*last_data, *recent])
            elif not (self._read_since_run or self._opened_since_run):
                candidates = trainable(sorted({*self._live.values(), *self._unattributed}))

            recorded = last_data if is_repeat else []
            certain = bool(self._read_since_run) or is_repeat
            attributed = self._choose(model, candidates, trainable(_latest(scored)), recorded, certain=certain)

            is_same_line = last_model.partition("@")[0] == model.partition("@")[0]
            if attributed and is_same_line and not is_repeat:
                self._warn_of_omission(model, attributed, last_data)

        if recent:
            self._unattributed = [] if set(recent) <= set(attributed) else recent

        self._read_since_run = {}
        self._opened_since_run = {}
        self._last = (model, attributed)
        return attributed

    def _choose(
        self, model: str, candidates: list[str], scored: list[str], recorded: list[str], *, certain: bool
    ) -> list[str]:
        """The candidates that the model was trained on. ``certain`` is false if they are only known to be open.

        ``recorded``, the data of an earlier run of the same model, and ``scored`` always count. If the choice among the
        other candidates is ambiguous, none of them counts, and a warning asks the user to choose.
        """
        real = [name for name in candidates if name in self._real]
        synthetic = [name for name in candidates if name not in real]
        scored_synthetic = [name for name in scored if name not in self._real]
        if scored_synthetic:
            synthetic = scored_synthetic

        # Any of these makes the choice ambiguous.
        has_several_synthetic = len(synthetic) > 1 and not scored_synthetic
        has_two_real_versions = len({name.partition("@")[0] for name in real}) < len(real)
        real_may_be_unused = not certain and real and len(real) + len(synthetic) > 1
        if not (has_several_synthetic or has_two_real_versions or real_may_be_unused):
            return list(dict.fromkeys([*recorded, *synthetic, *real, *scored]))

        attributed = list(dict.fromkeys([*recorded, *scored]))
        if not set(candidates) <= set(attributed):
            log.warning(
                "%s may have been trained on %s: specify which, as in hone.Run(..., trained_on=%r), or list several",
                model,
                " or ".join(candidates),
                (attributed or candidates)[0],
            )

        return attributed

    def _warn_of_omission(self, model: str, attributed: list[str], before: list[str]) -> None:
        """Warns if only the previous version had real data, or synthetic data: the job may have kept it in memory."""
        recorded_is_real = {name in self._real for name in attributed}  # {True}, {False} or both
        omitted = [name for name in before if (name in self._real) not in recorded_is_real]
        if omitted:
            log.warning(
                "%s is recorded without %s, which was not read again: if it was trained on that too, pass "
                "hone.Run(..., trained_on=%r)",
                model,
                " and ".join(omitted),
                [*attributed, *omitted],
            )


def _latest(names: Iterable[str]) -> list[str]:
    """The latest version of each dataset: samples that a job kept from earlier rounds are in it too."""
    ordered = sorted(names, key=lambda name: int(name.partition("@")[2]))
    return list({name.partition("@")[0]: name for name in ordered}.values())


lessons = Lessons()
"""This process's tracker."""

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_parent=lessons.forked)
