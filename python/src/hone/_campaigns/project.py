"""Runs a project around a training job that lives in a notebook."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Self

from .._utils.binary import installed_binary
from ..errors import HoneError

# A shell script that runs its arguments as a command, and kills the command when standard input closes. That happens
# at the end of the block, or when this process dies. A background subshell waits on a copy of standard input
# (descriptor 3), and then signals the whole process group, which start_new_session keeps apart from this process's.
SUPERVISOR = 'exec 3<&0; (read -r _ <&3; kill 0) >/dev/null 2>&1 & exec "$@"'
POLL_INTERVAL = 0.1  # seconds
GRACE = 30.0  # seconds in which the run notices that an arm has all its models


class Project:
    """Runs a project's server and worker during a ``with`` block, in which you train, as in a notebook.

    >>> with hone.Project("my-task", seeds=3) as project:                       # doctest: +SKIP
    ...     for arm in project.arms():
    ...         for round in hone.Client().rounds():
    ...             train_and_post(round)
    >>> project.result["conclusion"]                                            # doctest: +SKIP
    'better'

    The block runs ``hone run --external-training``, and needs the ``hone`` binary. Hone cannot see edits of a notebook,
    so each block generates and trains again, unless ``resume`` is set. ``listen`` is the address of the server and its
    web UI; the default is 127.0.0.1:7070, or a free port.
    """

    def __init__(
        self, folder: str | os.PathLike[str] = ".", *, seeds: int = 1, resume: bool = False, listen: str = ""
    ) -> None:
        self.result: dict[str, Any] = {}
        """What ``hone run --output json`` prints, once :meth:`arms` is exhausted."""
        self._job_file = Path(folder).absolute() / ".hone" / "job.json"

        start = "--resume" if resume else "--fresh"
        flags = ["--external-training", start, f"--seeds={seeds}", f"--listen={listen}", "--output=json"]
        self._arguments = ["run", *flags, os.fspath(folder)]

    def __enter__(self) -> Self:
        # The placeholder {results} means that hone run itself is to call a training command, which this block replaces.
        documents = self._job_file.parents[1].glob("hone.y*ml")
        if any(b"{results}" in path.read_bytes() for path in documents):
            raise HoneError("hone.yaml has a training command with placeholders: remove it, or use hone run")

        self._job_file.unlink(missing_ok=True)  # a killed run may have left it
        with ExitStack() as resources:
            self._output = resources.enter_context(tempfile.TemporaryFile("w+"))
            self._log = resources.enter_context(tempfile.TemporaryFile("w+", errors="replace"))
            process = subprocess.Popen(
                ["/bin/sh", "-c", SUPERVISOR, "sh", installed_binary() or "hone", *self._arguments],
                stdin=subprocess.PIPE,
                stdout=self._output,
                stderr=self._log,
                start_new_session=True,
            )
            self._process = resources.enter_context(process)
            self._resources = resources.pop_all()

        return self

    def __exit__(self, *error: object) -> None:
        self._resources.close()

    def arms(self) -> Iterator[str]:
        """Yields ``"control"``, ``"hone"`` and any further arms for each seed. Train a new model on all rounds of each.

        During an iteration, the environment has the variables that ``hone run`` gives a training job, such as
        ``HONE_SERVER`` and ``HONE_SEED``. Raises :class:`HoneError` if the run fails.
        """
        finished: dict[str, str] = {}  # the last job that was yielded
        finished_at = 0.0

        # hone run announces each training job in a file, as the job's environment variables.
        while self._process.poll() is None:
            job: dict[str, str] = {}
            with suppress(FileNotFoundError):
                job = json.loads(self._job_file.read_text())

            if job and job != finished:
                with ExitStack() as iteration:
                    self._resources.push(iteration)  # an exception in the loop's body leaves this generator suspended
                    for name, value in job.items():
                        iteration.callback(_set_variable, name, os.environ.get(name))
                        _set_variable(name, value)
                    yield job["HONE_ARM"]
                finished = job
                finished_at = time.monotonic()
            elif job and time.monotonic() > finished_at + GRACE:
                # The same job is still announced, so the run is waiting for models that will never come.
                raise HoneError("the loop's body must post a model for every round of hone.Client().rounds()")

            time.sleep(POLL_INTERVAL)

        self._output.seek(0)
        self._log.seek(0)
        if self._process.returncode != 0:
            raise HoneError("hone run failed:\n" + self._log.read()[-2000:])
        self.result = json.load(self._output)


def _set_variable(name: str, value: str | None) -> None:
    """Sets an environment variable, or removes it if the value is None."""
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value
