"""Keeps a round open while a job is inside it."""

from __future__ import annotations

import atexit
import uuid
from contextlib import suppress
from typing import ClassVar, Self
from urllib.parse import quote

from .._http.heartbeat import Heartbeat
from .._http.transport import Transport
from ..errors import HoneError

INTERVAL = 15.0  # seconds between heartbeats; the server waits for a minute


class Visit:
    """A context in which the campaign decides no further round. A job that may not hold the round still trains."""

    _open: ClassVar[list[Visit]] = []

    def __init__(self, client: Transport, campaign: str, number: int) -> None:
        self._client = client
        self._campaign = campaign
        self._number = number
        self._job = uuid.uuid4().hex

    def _post(self, *, left: bool = False) -> None:
        path = f"/v1/campaigns/{quote(self._campaign, safe='')}/rounds/{self._number}/visits"
        self._client.post(path, {"job": self._job, "left": left}, patience=0)

    def __enter__(self) -> Self:
        with suppress(HoneError):  # before the job can seal a version
            self._post()
        self._heartbeat = Heartbeat(self._post, INTERVAL)
        self._open.append(self)
        atexit.register(self.__exit__)
        return self

    def __exit__(self, *_error: object) -> None:
        if self._heartbeat.stop():
            self._open.remove(self)
            atexit.unregister(self.__exit__)
            with suppress(HoneError):
                self._post(left=True)

    @classmethod
    def leave_before(cls, campaign: str, number: int) -> None:
        """Leaves the earlier rounds of a campaign. A process that waits for a round must not hold it up."""
        for visit in list(cls._open):
            if visit._campaign == campaign and visit._number < number:
                visit.__exit__()
