"""A sample of a published dataset."""

from __future__ import annotations

from typing import Any, Protocol

from .._utils.keys import Known
from ..errors import HoneError, log
from .manifest import Row


class Shown(Protocol):
    """Looks up what the samples of a dataset version show: their scenarios, levels and labels."""

    imported: bool  # whether the samples were imported, and not generated

    def by(self, number: int) -> dict[str, Any]:
        """The description of one sample, given the number of its row in the manifest."""


def warn_if_unweighted(shown: Shown | None) -> None:
    """Warns, once for each opened dataset, that a job reads weights which are unknown."""
    if getattr(shown, "unweighted", False) and not vars(shown).get("has_warned"):
        vars(shown)["has_warned"] = True
        log.warning("samples with exact values or submitted scenarios have no importance weights: 1 stands in for them")


class Sample:
    """A downloaded sample, verified against the manifest.

    >>> sample.members["image.png"][:4]                                         # doctest: +SKIP
    b'\\x89PNG'
    >>> sample.scenario["light"]                                                # doctest: +SKIP
    'low'
    """

    __slots__ = ("_number", "_shown", "key", "members", "row")
    _number: int  # the number of the sample's row in the manifest; set by the Dataset

    def __init__(self, key: str, members: dict[str, bytes], row: Row, shown: Shown | None = None) -> None:
        self.key = key
        """The sample's name in its pack; unique within a campaign."""
        self.members = members
        """The sample's files, by the names that the generator gave them."""
        self.row = row
        """The sample's line of the manifest."""
        self._shown = shown

    @property
    def digest(self) -> str:
        """The digest of the content: ``sha256:`` and 64 hex digits. Several samples may have the same digest."""
        return self.row.digest

    @property
    def round(self) -> int:
        """The round that asked for the sample, from 1."""
        return self.row.round

    @property
    def component(self) -> int:
        """The component of the round's mixture, from 0 within its split."""
        return self.row.component

    @property
    def index(self) -> int:
        """The sample's index in its component, from 0."""
        return self.row.index

    @property
    def attempt(self) -> int:
        """How many earlier attempts at the sample were rejected."""
        return self.row.attempt

    @property
    def importance_weight(self) -> float:
        """The sample's density in deployment divided by its density in its round.

        Use it for estimates about deployment, not for the training loss. It is 1, with a warning, in a round with
        exact values or submitted scenarios, which has no density. With ``weights: present``, it is the sample's entry
        of :meth:`Dataset.weights` instead.
        """
        warn_if_unweighted(self._shown)
        if present := getattr(self._shown, "present_weights", None):
            return float(present.of(self._number))
        return self.row.importance_weight

    @property
    def split(self) -> str:
        """``train``, ``probe`` or ``evaluation``."""
        return self.row.split

    @property
    def example(self) -> str:
        """The sample's name as an example of its evaluation set; outcomes that name a Sample carry it.

        For an imported sample it is the name that the importer chose, fetched like ``scenario``.
        """
        if self._shown is not None and self._shown.imported:
            name: str = self._description()["example"]
            return name
        return f"r{self.round}-c{self.component}-i{self.index}"

    @property
    def scenario(self) -> dict[str, Any]:
        """The sample's level name or number for each factor. Absent factors are omitted.

        The first access downloads the scenarios of the whole dataset into a temporary file, which DataLoader workers
        share.
        """
        return Known(self._description()["scenario"])

    @property
    def levels(self) -> dict[str, str]:
        """The bin of each numeric factor; fetched like ``scenario``."""
        levels: dict[str, str] = self._description().get("levels", {})
        return levels

    @property
    def labels(self) -> dict[str, str]:
        """The space's derived labels; fetched like ``scenario``."""
        labels: dict[str, str] = self._description().get("labels", {})
        return labels

    def _description(self) -> dict[str, Any]:
        if self._shown is None:
            raise HoneError("this sample was not read from a server, so its scenario is unknown")
        return self._shown.by(self._number)

    def __repr__(self) -> str:
        return f"hone.Sample({self.key!r}, {sorted(self.members)})"
