"""Collects the rewards of one model version, and posts them as outcomes."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from http import HTTPStatus
from statistics import fmean
from typing import Any

from .errors import HoneError
from .manifest import Row
from .run import Run


def numbers(rewards: Any) -> list[float]:
    """One reward, or a sequence, array or tensor of them, as floats. None becomes NaN."""
    if hasattr(rewards, "tolist"):
        rewards = rewards.tolist()
    if isinstance(rewards, (str, bytes, dict)):
        raise TypeError(f"{rewards!r} is not a reward: pass a number, or one for each rollout")
    if not hasattr(rewards, "__iter__"):
        rewards = [rewards]
    return [math.nan if reward is None else float(reward) for reward in rewards]


@dataclass
class Result:
    """All that a job has reported on one problem."""

    rewards: list[float] = field(default_factory=list)
    columns: dict[str, object] = field(default_factory=dict)

    def is_incomplete(self) -> bool:
        """Whether a reported value is missing or not finite."""
        return not math.isfinite(sum(self.rewards)) or None in self.columns.values()

    def outcome(self, row: Row) -> dict[str, object] | None:
        """The outcome row, or None if nothing was measured. A missing reward must not count as a failure."""
        rewards = list(filter(math.isfinite, self.rewards))
        columns = {name: value for name, value in self.columns.items() if value is not None}
        if rewards:
            mean = fmean(rewards)
            columns["reward"] = mean
            if len(rewards) > 1:
                # The mean of equal rewards can have a rounding error, which must not look like disagreement.
                distance = math.dist(rewards, [mean] * len(rewards)) if len(set(rewards)) > 1 else 0
                columns["reward_spread"] = distance / math.sqrt(len(rewards))
        elif self.rewards or not columns:
            return None

        example = f"r{row.round}-c{row.component}-i{row.index}"
        return {"sample": row.digest, "example": example, "unseen": True, **columns}


class RewardRun(Run):
    """A run that seals whichever rows the server has. Rewards are a sample, so none of them is indispensable."""

    def finish(self, *, seal: bool, timeout: float) -> None:
        """Posts the logged rows, and optionally seals the version."""
        try:
            self.close(timeout)
            if seal:
                self.rows = self.posted
                self.seal(timeout=timeout)
        except HoneError as error:
            if error.status != HTTPStatus.CONFLICT:
                raise

            # The version also has rows of an earlier launch, or ranks have shared a problem's rollouts.
            for model in self._client.get("/v1/models")["models"]:
                if seal and self.model == "{model_line}@{version}".format_map(model):
                    self.seal(model["rows"], timeout=timeout)

    def _raise_if_incomplete(self) -> None:
        """Raises only if every row was rejected. Other rejections have been logged."""
        if not self.posted:
            super()._raise_if_incomplete()

    def _warn_about_seal(self, sealed: dict[str, Any]) -> None:
        """Does not warn: waiting for other ranks and covering part of a dataset are both normal here."""
