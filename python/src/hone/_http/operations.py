"""Long-running operations, which continue on the server whether or not a client waits."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import Any

from ..errors import HoneError, Unavailable, log, problem
from .transport import Transport

Progress = Callable[[dict[str, Any]], object]

ROUTE = "/v1/operations"
POLL_INTERVAL = "1s"  # the long-poll duration, and thus the interval of progress reports


def operate(client: Transport, what: Mapping[str, Any], progress: Progress | None) -> dict[str, Any] | Unavailable:
    """The result of an operation. Unavailable is returned, not raised, once the client's retry budget is spent."""
    try:
        status = _follow(client, what, progress)
    except Unavailable as error:
        return error
    except KeyboardInterrupt:
        log.warning("the operation continues on the server: `hone operation list` shows its progress")
        raise

    failure = status.get("problem")
    if failure:
        raise problem(failure["status"], "application/problem+json", json.dumps(failure).encode())

    results: dict[str, dict[str, Any]] = status["result"]
    (result,) = results.values()
    return result


def _follow(client: Transport, spec: Mapping[str, Any], progress: Progress | None) -> dict[str, Any]:
    """Starts an operation, and polls until it ends. Starts it again if a new leader does not know it."""
    while True:
        status: dict[str, Any] = client.post(f"{ROUTE}?wait={POLL_INTERVAL}", spec)
        try:
            while status["state"] == "running":
                if progress:
                    progress(status)
                status = client.get(f"{ROUTE}/{status['id']}", {"wait": POLL_INTERVAL})
            return status
        except HoneError as error:
            if error.status != 404:
                raise
            log.warning("the leader has changed; restarting the operation there")
