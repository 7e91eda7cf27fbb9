"""Keeps the server's record of a training up to date."""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Mapping
from typing import Any

from .._http.heartbeat import Heartbeat
from .._http.transport import Transport
from ..errors import HoneError, Unavailable, log
from .model_names import path_of

INTERVAL = 60.0  # seconds between heartbeats


def description(parameters: Mapping[str, Any] | None, tracker: str) -> dict[str, Any]:
    """The fields of a report that describe a training. A value that JSON lacks becomes its text."""
    fields: dict[str, Any] = {"tracker": tracker} if tracker else {}
    if parameters:
        fields["parameters"] = json.loads(json.dumps(dict(parameters), default=_plain), parse_constant=str)
    return fields


def _plain(value: Any) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    number = value.item() if getattr(value, "ndim", None) == 0 else None  # a scalar of numpy or torch
    return number if isinstance(number, int | float) and math.isfinite(number) else str(value)


def ending(cause: BaseException | str | None) -> dict[str, Any]:
    """The report of a process that ends without a seal. Handlers of a preemption's signal raise SystemExit.

    It names only an exception's type. The message may quote an example, and an erasure would not reach it.
    """
    if cause is None or isinstance(cause, SystemExit):
        return {"state": "interrupted"}
    return {"state": "failed", "problem": cause if isinstance(cause, str) else type(cause).__name__}


class Training:
    """Reports in the background that a training runs. ``datasets`` returns its training data so far."""

    def __init__(
        self, client: Transport, space: str, model: str, fields: dict[str, Any], datasets: Callable[[], list[str]]
    ) -> None:
        self._client = client
        self._space = space
        self._model = model
        self._datasets = datasets
        self._unsent = {"state": "running", **fields}
        self._sent_datasets: list[str] = []
        self.is_sealed = False
        """Whether the server has said that the version is already finished."""
        self._heartbeat = Heartbeat(self._beat, INTERVAL, self._has_news)

    def _has_news(self) -> bool:
        return self._datasets() != self._sent_datasets

    def _beat(self) -> None:
        try:
            self._post({}, patience=0)
        except HoneError as error:
            if isinstance(error, Unavailable) or error.status >= 500:
                raise
            if self._unsent:
                log.warning("the server has not recorded the training of %s: %s", self._model, error)
            self._unsent = {}

    def _post(self, fields: dict[str, Any], patience: float) -> dict[str, Any]:
        datasets = self._datasets()
        if datasets != self._sent_datasets:
            self._unsent["datasets"] = datasets
            self._sent_datasets = datasets

        body = {"space": self._space, **self._unsent, **fields}
        model: dict[str, Any] = self._client.post(f"{path_of(self._model)}/training", body, patience=patience)
        self._unsent = {}
        self.is_sealed = bool(model.get("sealed"))
        return model

    def stop(self) -> dict[str, Any]:
        """Ends the heartbeats, and returns the fields that the server has not acknowledged."""
        self._heartbeat.stop()
        return self._unsent | ({"datasets": self._datasets()} if self._has_news() else {})

    def end(self, fields: dict[str, Any], patience: float) -> dict[str, Any]:
        """Ends the heartbeats with a last report, and returns the model version."""
        self.stop()
        return self._post(fields, patience)
