"""Detects a job that waits for a round, while the campaign waits for that job's model."""

from __future__ import annotations

from typing import Any

from .._http.transport import Transport
from ..errors import HoneError

RESTART = "If the server was restored, restart the job from round"


class Deadlock(HoneError):
    """A job and its campaign wait for each other."""

    repeat_from = 0
    """The campaign's round, if the server has lost the job's work since that round; otherwise 0."""


def require_progress(client: Transport, campaign: dict[str, Any], number: int, finished: str) -> None:
    """Raises if a job that waits for round ``number`` is the one that the campaign waits for.

    ``finished`` is the job's model version for the previous round, or "" if the job may still post to it.
    """
    wait = campaign.get("wait", {})
    if not finished or wait.get("code") != "sealed_model":
        return

    line, _, version = finished.partition("@")
    is_learned_from = line in campaign.get("model_lines", [line])
    awaits_other_line = is_learned_from and line not in wait["model_lines"]
    awaits_last_rank = finished in wait.get("unsealed", [])
    if awaits_other_line or awaits_last_rank:
        return

    models = client.get("/v1/models")["models"] or []
    model: dict[str, Any] = next((m for m in models if m["model_line"] == line and m["version"] == version), {})
    if model.get("waits_for"):  # for other ranks, although it is not its line's newest version
        return

    current = campaign["round"]
    repeat_from = 0
    if not is_learned_from:
        remedy = f"The job posts to model line {line}: name that in learn_from, or post with hone.Run"
    elif current < number - 1:
        repeat_from = current
        remedy = f"{RESTART} {current}"
    elif model.get("sealed") and not (model.get("rows") or model.get("scores")):
        remedy = "Log a row for each example, or call client.choose if the labels come later"
    elif model.get("sealed"):
        remedy = (
            f"{finished} is sealed, but is older than that round or another campaign's: "
            "seal a new version with hone.Run, or use a new campaign name"
        )
    else:
        repeat_from = current
        remedy = f"{finished} is not sealed: post its scores and outcomes in a block `with round.run() as run:`"

    deadlock = Deadlock(
        f"the job waits for round {number}, but campaign {campaign['name']} waits for {campaign['waiting']}. {remedy}"
    )
    deadlock.repeat_from = repeat_from
    raise deadlock
