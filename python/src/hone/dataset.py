"""Published datasets: their samples, streamed and checked.

A version's manifest has a row for each sample, with its digest. Its scenarios, the factor values that the samples show,
are a separate download. Both are kept in spools: byte stores in memory or, if they are large, in a temporary file.
``lessons`` records which versions this process opens and reads, so that a run can report what its model trained on.
"""

from __future__ import annotations

import functools
import io
import json
import operator
import os
import struct
import time
from bisect import bisect_right
from collections.abc import Callable, Generator, Iterator, Sequence
from itertools import accumulate, islice
from typing import IO, Any, NamedTuple, SupportsIndex, overload
from urllib.parse import quote
from weakref import WeakKeyDictionary

from ._data import probe
from ._data.bundle import Torn, read_samples, sample_digest
from ._data.manifest import CHUNK, Rows, lines, read_manifest
from ._data.provenance import lessons
from ._data.read_ahead import ReadAhead
from ._data.sample import Sample, warn_if_unweighted
from ._data.weights import PresentWeights
from ._http.retry import patiently, pauses
from ._http.transport import Transport
from ._utils.prefetch import ahead
from ._utils.spool import Spool
from .collate import collate, introduce
from .errors import HoneError, Unavailable, log

__all__ = ["Dataset", "Sample", "dataset", "versions_of"]


BATCH = 512  # samples per request; the server's limit
PREFETCH_BYTES = 256 << 20  # maximum bytes prefetched
PREFETCH_BATCHES = 4  # batches prefetched, in addition to their samples
READ_BUFFER = 1 << 18
SPAN = struct.Struct("<QQ")  # the start and end of a line in a spool
SEGMENT = struct.Struct("<QQ")  # the row and the position that follow a segment of scenarios
KEPT_DATASETS = 4  # datasets whose latest version is kept


class _Version(NamedTuple):
    """What was downloaded of a version. A later version that only appends samples appends to the same spools."""

    number: int
    digest: str
    rows: Rows
    scenarios: Spool


# The latest opened versions, by client and dataset. A spool of rows must have one writer, so a thread removes the entry
# that it extends, and a child process starts without any.
_latest: dict[object, _Version] = {}
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_latest.clear)

# The access pattern of each dataset that is read in batches. A thread removes the entry while it uses it.
_read_ahead: WeakKeyDictionary[Dataset, ReadAhead] = WeakKeyDictionary()


def dataset(name: str, *, server: str | None = None, client: Transport | None = None) -> Dataset:
    """Opens a published dataset version, ``NAME@VERSION``, or with ``NAME`` the latest without its withdrawn samples.

    >>> for sample in hone.dataset("parts-first@1"):                            # doctest: +SKIP
    ...     learn(sample.members["image.png"])
    """
    return Dataset(client or Transport(server), name)


def versions_of(samples: object) -> list[str]:
    """The training versions that a Dataset or a list of samples is from; none for anything else."""
    parts = samples if isinstance(samples, (list, tuple)) else [samples]
    return lessons.held_by(part._shown for part in parts if isinstance(part, (Dataset, Sample)))


class Dataset:
    """An immutable, published version of a dataset, which can be iterated any number of times.

    Iteration prefetches up to 512 samples and 256 MiB. Each sample is verified against its digest in the manifest, and
    the manifest against the version's digest. An interrupted download resumes where it stopped. A Dataset may be
    iterated by several threads and sent to other processes; each iterates independently, so give each a :meth:`shard`.

    >>> data = hone.dataset("parts-first@1")                                    # doctest: +SKIP
    >>> len(data), sum(data.weights())                                          # doctest: +SKIP
    (1500, 1498.7)

    The manifest of a version with more than 4,096 samples is kept in a temporary file (``TMPDIR``), 61 bytes per
    sample. Processes that multiprocessing starts share the file; other pickled copies hold their rows in memory.

    It is also a sequence, so PyTorch's DataLoader, samplers and ``random_split`` accept it. Without a ``collate_fn``,
    :func:`collate` builds each batch. Batches in the dataset's order are prefetched, so :meth:`shuffle` is faster than
    ``shuffle=True``, with which each batch is one request:

    >>> DataLoader(data.shuffle(epoch), batch_size=64, num_workers=2)           # doctest: +SKIP
    >>> data[0].scenario["light"], data[:100]                                   # doctest: +SKIP
    ('low', <hone.Dataset parts-first@1, 100 samples>)
    """

    def __init__(self, client: Transport, name: str) -> None:
        name, _, version = name.partition("@")
        path = f"/v1/datasets/{quote(name, safe='')}"
        if version:
            if not version.isdecimal():
                raise HoneError(f"{version!r} is not a dataset's version: write NAME@NUMBER, or NAME for the latest")
            info = client.get(f"{path}/{version}")
        else:
            versions = client.get(path)["datasets"]
            if not versions:
                raise HoneError(f"dataset {name} has no version yet", status=404)
            info = versions[-1]

        self.name: str = info["name"]
        """Without the version."""
        self.version: int = info["version"]
        self.campaign: str = info["campaign"]
        """The campaign that made the samples; ``""`` if they were imported, or mixed."""
        self.advisory: str = info.get("advisory", "")
        """Any advisory issued since the version was published, which is also logged; ``""`` if there is none."""
        if self.advisory:
            log.warning("dataset %s@%d: %s", self.name, self.version, self.advisory)

        opened = _open(client, path, info)
        self.rows: Rows = opened.rows[:]
        """The manifest: a row per sample, in the order of iteration."""

        erasures = info.get("erased", {}).get("erasures", ())
        erased = {row for erasure in erasures for row in erasure["rows"]}
        self.erased: int = len(erased)
        """The number of samples whose bytes were erased. They are left out, and :attr:`advisory` says why."""
        samples = len(self.rows)
        withdrawn = () if version else info.get("withdrawn", {}).get("ranges", ())
        left_out = erased.union(*(range(first, end) for first, end in withdrawn))
        if left_out:
            self.rows = self.rows.picked(row for row in range(samples) if row not in left_out)

        self._client = client
        # The scenarios that the samples show.
        self._shown = _ScenarioCache(
            client, f"{path}/{self.version}/rows", info["manifest_sha256"], imported=not self.campaign
        )
        self._shown.spool = opened.scenarios
        self._shown.spool.expect(samples)  # now, so that processes that start later share the file

        self._shown.unweighted = info.get("unweighted", False)
        if info.get("present_weights"):
            self._shown.expect_weights(samples)
        probe.opened.add(f"{self.name}@{self.version}")
        self._trains = info["split"] != "evaluation"
        if self._trains:
            lessons.opened(f"{self.name}@{self.version}", self._shown, real=info.get("origin") == "real")

    def __getstate__(self) -> dict[str, Any]:
        self._note_read()  # the process that receives the pickle may read the samples
        return self.__dict__

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        probe.opened.add(f"{self.name}@{self.version}")

    def __len__(self) -> int:
        return len(self.rows)

    @overload
    def __getitem__(self, at: SupportsIndex) -> Sample: ...
    @overload
    def __getitem__(self, at: slice) -> Dataset: ...
    def __getitem__(self, at: SupportsIndex | slice) -> Sample | Dataset:
        """Fetches one sample, or returns a lazy slice of the dataset."""
        if isinstance(at, slice):
            return self._with_rows(self.rows[at])
        places = [operator.index(at)]
        probe.intercept(self, places)
        return self._fetch_places(places)[0]

    def __getitems__(self, places: Sequence[SupportsIndex]) -> list[Sample]:
        """Several samples, as PyTorch's DataLoader asks for each of its batches. Batches in order are prefetched."""
        wanted = list(map(operator.index, places))
        if not wanted:
            return []
        probe.intercept(self, wanted)
        self._note_read()

        # After an exception the entry is not put back, so a retry does not use the failed download.
        pattern = _read_ahead.pop(self, None) or ReadAhead(len(self))
        samples = pattern.take(wanted, self._prefetch) or self._fetch_places(wanted)
        _read_ahead[self] = pattern
        return samples

    def _fetch_places(self, places: list[int]) -> list[Sample]:
        introduce(Sample)  # tells PyTorch how to collate samples
        return list(self._with_rows(self.rows.picked(places))._fetch())

    def _prefetch(self, places: Iterator[int], buffered: int) -> Iterator[Sample]:
        data = self[:]  # a copy, so that the thread does not keep this dataset's entry of _read_ahead alive

        def fetch() -> Generator[Sample, None, None]:
            while rows := data.rows.picked(islice(places, BATCH)):
                yield from data._with_rows(rows)._fetch()

        return ahead(fetch(), items=buffered, size=_size, most=PREFETCH_BYTES)

    def __repr__(self) -> str:
        return f"<hone.Dataset {self.name}@{self.version}, {len(self)} samples>"

    def weights(self) -> list[float]:
        """The importance weight of each sample, in the order of iteration, without fetching any.

        If the campaign has ``weights: present``, they weight the whole version towards its newest round's target, and
        are meant for training. Read them again for each version.

        They give the effective sample size:

        >>> weights = data.weights()                                            # doctest: +SKIP
        >>> sum(weights) ** 2 / sum(w * w for w in weights)                     # doctest: +SKIP
        1203.4
        """
        warn_if_unweighted(self._shown)
        if present := self._shown.present_weights:
            return present.of_all(self.rows.numbers())
        return self.rows.weights()

    def shuffle(self, seed: int) -> Dataset:
        """The same samples in an order that depends only on the seed, on every machine.

        >>> for epoch in range(3):                                              # doctest: +SKIP
        ...     for sample in data.shuffle(epoch): ...
        """
        return self._with_rows(self.rows.shuffled(seed))

    def since(self, previous: Dataset | None) -> Dataset:
        """The samples that ``previous`` lacks, in their order, without fetching any; all of them for None.

        A round's dataset includes the earlier rounds. This selects its new samples, and the replacements of withdrawn
        ones. Keep what you compute from them by digest, because a version is not always the previous one followed by
        its new samples; if it is not, a warning says so.

        >>> embedded.update((s.digest, embed(s)) for s in data.since(previous))     # doctest: +SKIP
        >>> embeddings = [embedded[row.digest] for row in data.rows]                # doctest: +SKIP
        """
        if previous is None:
            return self
        if not isinstance(previous, Dataset):
            raise TypeError(f"since({previous!r}): pass the previous round's hone.Dataset, or None in the first round")
        if self.rows._starts_with(previous.rows):
            return self[len(previous) :]

        log.warning(
            "%r does not start with the samples of %r, because a search has ended, or some have expired or were "
            "withdrawn, erased, mixed or reordered: do not append results for the new samples to the earlier ones, "
            "but look them up by the digests in data.rows",
            self,
            previous,
        )
        return self._with_rows(self.rows.without(previous.rows))

    def shard(self, number: int, of: int, *, even: bool = False) -> Dataset:
        """One of ``of`` disjoint shards, for one rank of a distributed job or one loader process.

        Shard sizes may differ by one. With ``even``, up to ``of - 1`` samples are dropped instead, so that ranks that
        train in lockstep all reach the end of an epoch.

        >>> mine = data.shuffle(epoch).shard(rank, of=world_size, even=True)    # doctest: +SKIP
        """
        if not 0 <= number < of:
            raise ValueError(f"there is no shard {number} of {of}: they are numbered from 0")

        left_out = len(self) % of if even else 0
        return self._with_rows(self.rows[number : len(self) - left_out : of])

    def batches(
        self, size: int, *, collate: Callable[[Sequence[Sample]], Any] = collate, drop_last: bool = False
    ) -> Iterator[Any]:
        """Batches of ``size`` samples, in iteration order, prefetched and collated in the background.

        This replaces a DataLoader and its processes if decoding is not the bottleneck.

        >>> for batch in data.shuffle(epoch).batches(64):                       # doctest: +SKIP
        ...     learn(batch["image.png"], batch["label.json"]["class"])
        """
        if size < 1:
            raise ValueError(f"invalid batch size {size}: it must be at least 1")

        def collated() -> Generator[Any, None, None]:
            batch: list[Sample] = []
            for sample in self:
                batch.append(sample)
                if len(batch) == size:
                    yield collate(batch)
                    batch = []

            if batch and not drop_last:
                yield collate(batch)

        # A size of 0 limits the prefetched batches by their number alone.
        return ahead(collated(), items=PREFETCH_BATCHES, size=lambda _: 0, most=PREFETCH_BYTES)

    def _with_rows(self, rows: Rows) -> Dataset:
        """A shallow copy with other rows. It bypasses __init__, which would ask the server again."""
        other = object.__new__(Dataset)
        other.__dict__.update(self.__dict__, rows=rows)
        return other

    def _note_read(self) -> None:
        """Records that this process trains on the version, unless it is for evaluation."""
        if self._trains:
            lessons.read(f"{self.name}@{self.version}")

    def __iter__(self) -> Iterator[Sample]:
        return ahead(self._fetch(), items=BATCH, size=_size, most=PREFETCH_BYTES)

    def _fetch(self) -> Generator[Sample, None, None]:
        """Yields the samples in order, resuming an interrupted download."""
        self._note_read()
        if self._shown.imported:
            self._shown.load()  # load the example names now, not in the middle of training

        for start in range(0, len(self.rows), BATCH):
            rows = self.rows[start : start + BATCH]
            # Each sample that arrives resets the retry budget, and a retry asks only for the remaining samples.
            done = 0
            spent = 0.0  # seconds of backoff; the client's patience is their budget
            backoff = pauses()

            while done < len(rows):
                try:
                    for sample in self._fetch_batch(rows[done:]):
                        done += 1
                        spent = 0.0
                        backoff = pauses()
                        yield sample
                except Unavailable as error:
                    remaining = self._client.patience - spent
                    if remaining <= 0:
                        raise Unavailable(f"samples of {self.name}@{self.version}: {error}") from error
                    pause = min(next(backoff), remaining)
                    spent += pause
                    time.sleep(pause)

    def _fetch_batch(self, wanted: Rows) -> Iterator[Sample]:
        """Downloads samples in one request, and verifies each against its row of the manifest."""
        rows = list(wanted)
        numbers = wanted.numbers()
        body = json.dumps({"dataset": f"{self.name}@{self.version}", "rows": numbers}).encode()
        headers = {"Content-Type": "application/json"}

        # patience=0 turns off the client's retries, here and below, because the caller retries the whole download.
        with self._client.stream("POST", "/v1/samples", body=body, headers=headers, patience=0) as tar:
            count = 0
            for key, members in read_samples(_buffered(tar)):
                if count == len(rows):
                    raise HoneError(f"samples: the server sent more than the {len(rows)} requested")

                row = rows[count]
                digest = sample_digest(members)
                if digest != row.digest:
                    self._check_pack(row.digest)
                    raise HoneError(f"samples: requested {row.digest}, but received {digest}")

                sample = Sample(key, members, row, self._shown)
                sample._number = numbers[count]
                count += 1
                yield sample

            if count < len(rows):
                raise Torn(f"the server sent {count} of the {len(rows)} samples requested")

    def _check_pack(self, digest: str) -> None:
        """Raises the server's error if a sample's pack is damaged. The server verifies a sample requested alone."""
        body = json.dumps({"digests": [digest]}).encode()
        headers = {"Content-Type": "application/json"}
        try:
            with self._client.stream("POST", "/v1/samples", body=body, headers=headers, patience=0):
                pass
        except HoneError as error:
            if error.status == 500:
                raise


class _ChunkReader(io.RawIOBase):
    """Reads a response as its chunks arrive.

    Unlike a read of the response itself, a buffered read of this does not lose the data received before a failure.
    """

    def __init__(self, response: Any) -> None:
        self._response = response

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        chunk: bytes = self._response.read1(len(buffer))
        buffer[: len(chunk)] = chunk
        return len(chunk)


def _buffered(response: IO[bytes]) -> IO[bytes]:
    return io.BufferedReader(_ChunkReader(response), READ_BUFFER)


def _size(sample: Sample) -> int:
    return sum(map(len, sample.members.values()))


class _ScenarioCache:
    """The scenarios of a version's samples, all fetched on first use.

    The spool, which may be shared with other versions and processes, holds a segment for each download:

        SEGMENT    the first row and the position of the next segment; zeros until this one is complete
        SPAN ...   for each row, the start and end of its JSON object
        JSON ...   an object for each row
    """

    unweighted = False  # whether some samples have no importance weight
    present_weights: PresentWeights | None = None

    def __init__(self, client: Transport, path: str, digest: str, imported: bool) -> None:
        self._client = client
        self._path = path
        self._digest = digest
        self.imported = imported
        self.spool = Spool()
        # The first row and the position of each known segment, and of the next one.
        self._segments: list[tuple[int, int]] = [(0, 0)]

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickles only how to fetch the scenarios again, and the spool if a child process can inherit its file."""
        arguments = self._client.made_of(), self._path, self._digest, self.imported
        state: dict[str, Any] = {"spool": self.spool} if self.spool.inheritable() else {}
        if weights := self.present_weights:
            state["weights"] = weights.rows, weights.spool if weights.spool.inheritable() else None
        return _shown_here, arguments, state or None

    def __setstate__(self, state: dict[str, Any]) -> None:
        self.spool = state.get("spool", self.spool)
        if "weights" in state and not self.present_weights:
            self.expect_weights(*state["weights"])

    def expect_weights(self, rows: int, spool: Spool | None = None) -> None:
        """Notes that the version has other weights than its manifest."""
        self.present_weights = PresentWeights(self._client, self._path.removesuffix("rows") + "weights", rows, spool)

    def load(self, number: int = 0) -> None:
        """Downloads the scenarios that the spool lacks, unless the spool already has that of row ``number``."""
        known_rows, _ = self._segments[-1]
        if number < known_rows:
            return

        with self.spool.locked():
            # Another process may have added segments. A header of zeros, or none, marks the end.
            while any(header := self.spool.read(self._segments[-1][1], SEGMENT.size)):
                self._segments.append(SEGMENT.unpack(header))
            if number >= self._segments[-1][0]:
                patiently(self._download, self._client.patience)

    def by(self, number: int) -> dict[str, Any]:
        """The description of one sample, given the number of its row in the manifest."""
        self.load(number)

        segment = bisect_right(self._segments, number, key=operator.itemgetter(0)) - 1
        first, position = self._segments[segment]
        span_position = position + SEGMENT.size + (number - first) * SPAN.size
        start, end = SPAN.unpack(self.spool.read(span_position, SPAN.size))

        description: dict[str, Any] = json.loads(self.spool.read(start, end - start))
        return description

    def _download(self) -> None:
        """Appends a segment with the rows that the spool lacks."""
        first, position = self._segments[-1]
        spans = position + SEGMENT.size  # where the segment's SPANs begin
        with self._client.stream("GET", self._path, query={"from": str(first)}, patience=0) as body:
            source = lines(_buffered(body))
            count = 0
            header = json.loads(next(source, b"{}"))
            if not header:
                raise Torn("the response was truncated before its first row")
            if header["manifest_sha256"] != self._digest:
                raise HoneError(f"GET {self._path}: this is another version than the one that was opened")

            expected = header["samples"] - first
            self.spool.expect(expected)
            end = spans + expected * SPAN.size  # where the next JSON object goes

            while chunk := list(islice(source, min(CHUNK, expected - count))):
                if not self.imported:
                    # The server writes the manifest's fields and the provenance before the scenario. Cut them off:
                    #   {"round":1,...,"scenario":{...},...}  becomes  {"scenario":{...},...}
                    # For a line without a scenario, find returns -1, and the line stays whole.
                    chunk = [b"{" + line[max(1, line.find(b'"scenario":{')) :] for line in chunk]

                starts = list(accumulate(map(len, chunk), initial=end))
                self.spool.write(spans + count * SPAN.size, b"".join(map(SPAN.pack, starts, starts[1:])))
                end = self.spool.write(end, b"".join(chunk))
                count += len(chunk)

        if count < expected:
            raise Torn(f"the response was truncated after {count} of {expected} rows")

        # Clear the next segment's header, and only then mark this segment complete by writing its own.
        self.spool.write(end, bytes(SEGMENT.size))  # an interrupted download of a later version may have written here
        self.spool.write(position, SEGMENT.pack(first + count, end))
        self._segments.append((first + count, end))


@functools.lru_cache(maxsize=2)
def _shown_here(client: tuple[str, float, str], path: str, digest: str, imported: bool) -> _ScenarioCache:
    """A cache shared by a version's unpickled samples; otherwise each sample would fetch all the lines."""
    server, patience, token = client
    return _ScenarioCache(Transport(server, patience=patience, token=token), path, digest, imported)


def _open(client: Transport, path: str, info: dict[str, Any]) -> _Version:
    """Downloads the rows of a version that the latest opened version of its dataset lacks."""
    key = (client.made_of(), path)
    number = info["version"]
    digest = info["manifest_sha256"]
    latest = _latest.pop(key, None)  # while it is removed, no other thread can append to its spool

    rows = _manifest(client, f"{path}/{number}/manifest", digest, latest)
    scenarios = Spool()
    if latest and rows._spool is latest.rows._spool:  # this version extends the latest
        scenarios = latest.scenarios
    opened = _Version(number, digest, rows, scenarios)

    # Only a campaign's training data grows. Opening it again, or an earlier version, does not displace the latest,
    # whose scenarios the next version can extend.
    if info["campaign"] and info["split"] != "evaluation":
        _latest[key] = latest if latest and latest.number >= number else opened
        for oldest in list(_latest)[:-KEPT_DATASETS]:
            _latest.pop(oldest, None)
    return opened


def _manifest(client: Transport, path: str, digest: str, base: _Version | None) -> Rows:
    """Downloads a manifest, or what it appends to ``base``, and verifies that. An interrupted download restarts."""

    def attempt() -> Rows:
        body: Any
        query = {"base": base.digest} if base else None
        with client.stream("GET", path, query=query, patience=0) as body:
            # If the server sends only the appended rows, this header has the digest of what it sends.
            appended = base and body.getheader("Hone-Appended")
            actual, rows = read_manifest(_buffered(body), base.rows if base and appended else None)

        expected = appended or digest
        if actual != expected:
            raise HoneError(f"GET {path}: the manifest is {actual}, but the version says {expected}")
        return rows

    return patiently(attempt, client.patience)
