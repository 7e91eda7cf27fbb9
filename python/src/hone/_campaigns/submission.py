"""Submits the scenarios that a job's own sampler chooses, and finds their samples."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any
from urllib.parse import quote

from .._http.transport import Transport
from ..dataset import Dataset, Sample
from ..errors import HoneError

Sampler = Callable[[int], Iterable[Mapping[str, Any]]]

FIRST_PAUSE = 0.02  # seconds between polls of a campaign; it doubles up to MAX_PAUSE
MAX_PAUSE = 1.0


def awaited_scenarios(campaign: dict[str, Any], number: int) -> int:
    """The number of scenarios that a campaign would accept now for a round."""
    proposal = campaign.get("proposal") or {}
    is_due = campaign["state"] == "running" and proposal.get("round") == number
    return proposal.get("awaited_scenarios", 0) if is_due else 0


class Submission:
    """One round's scenarios. The sampler is asked once, unless the size of the round changes."""

    def __init__(self, client: Transport, campaign: str, number: int, sampler: Sampler) -> None:
        self._client = client
        self._path = f"/v1/campaigns/{quote(campaign, safe='')}"
        self._number = number
        self._sampler = sampler
        self._scenarios: list[dict[str, Any]] = []
        self._conflict: HoneError | None = None  # the response to the last attempt, if it was a conflict

    def submit_when_due(self, seconds: float) -> None:
        """Answers the round's proposals until it opens, the campaign ends, or the time has passed."""
        deadline = time.monotonic() + seconds
        pause = FIRST_PAUSE
        while True:
            campaign = self._client._get_through_outages(self._path)
            is_open = campaign["round"] >= self._number
            if is_open and self._conflict:
                raise HoneError(
                    f"round {self._number} of campaign {campaign['name']} opened with other scenarios than this job's: "
                    "pass a sampler in only one process"
                ) from self._conflict

            # After a conflict, only this loop can tell whose scenarios the round gets.
            has_timed_out = time.monotonic() >= deadline and not self._conflict
            if is_open or has_timed_out or campaign["state"] not in ("running", "paused"):
                return

            if count := awaited_scenarios(campaign, self._number):
                self._submit(campaign["proposal"]["digest"], count)
            time.sleep(pause)
            pause = min(2 * pause, MAX_PAUSE)

    def _submit(self, digest: str, count: int) -> None:
        if len(self._scenarios) != count:
            self._scenarios = [_encodable(scenario, i) for i, scenario in enumerate(self._sampler(count))]
        if len(self._scenarios) != count:
            raise HoneError(f"the sampler returned {len(self._scenarios)} scenarios, but was asked for {count}")

        body = {"digest": digest, "scenarios": self._scenarios}
        try:
            self._client.post(f"{self._path}/rounds/{self._number}/amend", body)
            self._conflict = None
        except HoneError as error:
            if error.status != 409:  # a conflict means that the proposal was replaced, or the campaign paused
                raise
            self._conflict = error


def _encodable(scenario: Mapping[str, Any], position: int) -> dict[str, Any]:
    """A scenario with JSON values. NaN and infinity become text, so that the server's error names their factor."""
    if not isinstance(scenario, Mapping):
        raise TypeError(f"scenarios[{position}] is {scenario!r}: return a dict from factor to value for each sample")

    def encode(value: Any) -> Any:
        if type(value).__name__ in ("float16", "float32"):  # widened, numpy's 0.1 would exceed a range that ends there
            value = float(str(value))
        value = value.item() if hasattr(value, "item") else value  # a scalar of numpy or PyTorch
        return str(value) if isinstance(value, float) and not math.isfinite(value) else value

    return {factor: encode(value) for factor, value in scenario.items()}


def submitted_samples(client: Transport, campaign: str, number: int) -> list[Sample | None]:
    """The sample of each scenario of a published round's submission."""
    round = client.get(f"/v1/campaigns/{quote(campaign, safe='')}/rounds/{number}")
    positions = {
        (number, component["number"], index): position
        for component in round["decision"]["components"]
        for index, position in enumerate(component.get("positions", ()))
    }
    if not positions:
        return []

    data = Dataset(client, round["dataset"])
    places = [i for i, row in enumerate(data.rows) if (row.round, row.component, row.index) in positions]
    samples: list[Sample | None] = [None] * len(positions)
    for sample in data._with_rows(data.rows.picked(places)):
        samples[positions[sample.round, sample.component, sample.index]] = sample
    return samples
