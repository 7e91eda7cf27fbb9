"""Stores a request for labels, and waits for the answers. :meth:`hone.Round.ask` is the public method."""

from __future__ import annotations

import logging
import os
import time
from typing import Any

from .._http.retry import pauses
from .._http.transport import Transport
from .._utils.ranks import here
from ..errors import log
from .labels import by_name, label_of

MAX_POLL = 2.0  # seconds between polls


def ask(
    client: Transport,
    campaign: dict[str, Any],
    round_number: int,
    name: str,
    names: dict[str, Any],
    *,
    classes: Any,
    pool: str,
) -> dict[str, Any]:
    """See :meth:`hone.Round.ask`. ``campaign`` is the server's description, and ``names`` has the examples by name."""
    space = campaign["space"].partition("@")[0]
    class_by_name = by_name("classes", campaign.get("classes", []) if classes is None else classes)

    # If the server already has a request of this name, it returns that request.
    path = f"/v1/spaces/{space}/label-requests"
    body = {"name": name, "campaign": campaign["name"], "round": round_number, "dataset": pool.partition("@")[0]}
    request = client.post(path, body | {"examples": list(names), "classes": list(class_by_name)})

    if request["open"]:
        # hone run prints the instructions itself, and in a distributed job the first rank does.
        is_announced = "HONE_ARM" in os.environ or here().number > 0
        log.log(
            logging.INFO if is_announced else logging.WARNING,
            f"waiting for {request['open']} labels: open {client.server.split(',')[0]}/labels/{space}/{name}, or run "
            f"`hone label export {name} {name}.csv`, fill it in, and run `hone label import {name} {name}.csv`",
        )

    delays = pauses(most=MAX_POLL)
    while request["open"]:
        time.sleep(next(delays))
        # Poll the list, because the request itself may have megabytes of masks.
        waiting = client._get_through_outages("/v1/label-requests", {"space": space, "open": "true"})["requests"]
        if all(other["name"] != name for other in waiting):
            request = client._get_through_outages(f"{path}/{name}/examples")

    return {item["example"]: label_of(item, class_by_name) for item in request.get("examples", [])}
