"""Writes the files of a generator's samples, and builds the responses that name them."""

from __future__ import annotations

import os
import time
from base64 import b64encode
from collections import deque
from collections.abc import Callable, Mapping
from threading import Lock
from typing import Any

from .._data.serialize import RawImage, Writer, as_file, writer
from ..blame import Blamed, blaming, explained_sample

MAX_INLINE = 4096
"""A member of up to this many bytes is sent in the response, without a file. 64 of them fit a line of 1 MiB."""
MAX_UNENCODED = 256 << 20
"""How many bytes of raw pixels may wait on the disk for the worker."""
MAX_ENCODING_WAIT = 2.0
"""The seconds after which a file of raw pixels no longer counts. The worker leaves those of an abandoned unit."""

Members = Mapping[str, Writer]


def members_of(fn: Callable[[Any], Any], index: int, sample: Mapping[str, Any] | Exception) -> Members | Exception:
    """The writers of a sample's files, or its error."""
    if isinstance(sample, Exception):
        return sample
    try:
        with blaming(f"sample {index}", fn):
            return {name: writer(name, value) for name, value in sample.items()}
    except Blamed as error:
        return error


class SampleFiles:
    """Writes samples, from any thread. ``fn`` is the user's function, by which errors are located."""

    def __init__(self, fn: Callable[[Any], Any]) -> None:
        self._fn = fn
        self._sends_pixels = "pixels" in os.environ.get("HONE_EXTENSIONS", "").split(",")
        self._lock = Lock()
        self._unencoded = deque[tuple[str, int, float]]()  # the path, size and time of each file of raw pixels
        self._unencoded_bytes = 0

    def write(self, directory: str, index: int, members: Members | Exception) -> dict[str, Any]:
        """Writes a sample's files, and returns the response with their names, or with the sample's error."""
        try:
            if isinstance(members, Exception):
                raise members
            with blaming(f"sample {index}", self._fn):
                contents = {name: content() for name, content in members.items()}
                if not self._sends_pixels:
                    contents = {name: as_file(name, content) for name, content in contents.items()}
        except Exception as error:
            return explained_sample(index, error)

        with blaming(f"sample {index}", self._fn):  # a full disk is not the sample's fault: it fails the unit
            files = {name: self._store(directory, f"{index}.{name}", content) for name, content in contents.items()}

        response = {"type": "sample", "index": index, "files": files}
        pixels = {name: content.layout for name, content in contents.items() if isinstance(content, RawImage)}
        return {**response, "pixels": pixels} if pixels else response

    def _store(self, directory: str, name: str, content: bytes | RawImage) -> str:
        """Returns the content's entry in ``files``: the name under which it is written, or a data URL."""
        data = content.data if isinstance(content, RawImage) else content
        if len(data) <= MAX_INLINE:
            return "data:;base64," + b64encode(data).decode()

        path = os.path.join(directory, name)
        with open(path, "wb") as file:
            file.write(data)
        if isinstance(content, RawImage):
            with self._lock:
                self._unencoded.append((path, len(data), time.monotonic()))
                self._unencoded_bytes += len(data)
        return name

    def await_encoding(self) -> None:
        """Waits while the worker is far behind. It deletes each file of raw pixels when it has read it."""
        while True:
            with self._lock:
                if self._unencoded_bytes <= MAX_UNENCODED:
                    return
                path, size, written_at = self._unencoded.popleft()
                self._unencoded_bytes -= size
            while time.monotonic() - written_at < MAX_ENCODING_WAIT and os.path.exists(path):
                time.sleep(0.005)
