"""Detects this process's rank in a distributed job."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

# The environment variables in which launchers pass the rank and the world size.
LAUNCHERS = (
    ("RANK", "WORLD_SIZE"),  # torchrun, accelerate, deepspeed
    ("OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE"),
    ("PMI_RANK", "PMI_SIZE"),
)
# Variables that are equal in all processes of a job, and often differ between jobs. MASTER_ADDR is excluded: some
# Kubernetes operators set it to localhost on the master only.
JOB_VARIABLES = ("TORCHELASTIC_RUN_ID", "MASTER_PORT", "SLURM_JOB_ID", "SLURM_RESTART_COUNT")
SPECIAL_STEP = 0xFFFFFFF0  # Slurm's step ids from here on are not srun's: the batch script, the shell of salloc


@dataclass(frozen=True)
class Ranks:
    """A process of a distributed job.

    >>> here({"RANK": "2", "WORLD_SIZE": "4", "MASTER_PORT": "29500"})
    Ranks(number=2, of=4, job='29500')
    >>> here({})
    Ranks(number=0, of=1, job='')
    """

    number: int
    """From 0."""
    of: int
    """The number of ranks (the world size)."""
    job: str = ""
    """An identifier that all ranks of the job share, or ""."""
    started: float | None = field(default=None, repr=False, compare=False)
    """This process's start in Unix time, if all ranks start together. A rank that finished earlier is another job's."""


def group() -> tuple[int, int] | None:
    """The rank and the world size of torch.distributed, while it is initialized."""
    distributed = sys.modules.get("torch.distributed")
    try:
        if distributed is not None and distributed.is_available() and distributed.is_initialized():
            return distributed.get_rank(), distributed.get_world_size()
    except (AttributeError, RuntimeError, ValueError):  # another thread is importing it, or destroying the group
        pass
    return None


def here(environment: Mapping[str, str] | None = None) -> Ranks:
    """This process's rank, according to torch.distributed or the launcher."""
    if environment is None:
        environment = os.environ
        # If Lightning or torch.multiprocessing started the processes, only torch.distributed knows the rank.
        torch_rank = group()
        if torch_rank:
            return Ranks(*torch_rank, _job(environment, torch_rank[1]), _started())

    candidates = [(environment.get(number, ""), environment.get(of, "")) for number, of in LAUNCHERS]
    candidates.append((environment.get("SLURM_PROCID", ""), _step_tasks(environment)))
    for rank, ranks in candidates:
        if rank.isdecimal() and ranks.isdecimal() and int(rank) < int(ranks):
            size = int(ranks)
            job = _job(environment, size) if size > 1 else ""
            return Ranks(int(rank), size, job)

    return Ranks(0, 1)


def _step_tasks(environment: Mapping[str, str]) -> str:
    """How many processes srun started. Outside of its steps SLURM_NTASKS only says how many it may start."""
    # Without SLURM_JOB_ID, a missing step ID does not show that this process is outside a step.
    step = environment.get("SLURM_STEP_ID", "" if "SLURM_JOB_ID" in environment else "0")
    if not step.isdecimal() or int(step) >= SPECIAL_STEP:
        return ""
    return environment.get("SLURM_STEP_NUM_TASKS") or environment.get("SLURM_NTASKS", "")


def _job(environment: Mapping[str, str], ranks: int) -> str:
    """The job's identifier. The server adds up only ranks with the same identifier."""
    names = list(JOB_VARIABLES)
    if environment.get("LOCAL_WORLD_SIZE") == str(ranks):  # the torchrun of each node counts its own restarts
        names.append("TORCHELASTIC_RESTART_COUNT")
    if _step_tasks(environment) == str(ranks):  # otherwise each node may be in a step of its own
        names.append("SLURM_STEP_ID")
    return "/".join(environment[name] for name in names if name in environment)[:200]


def _started() -> float | None:
    """When this process started, in Unix time; None on other systems than Linux."""
    if sys.platform != "linux":
        return None

    try:
        # The command's name is in parentheses, and may contain spaces.
        fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
        ticks = int(fields[19])  # starttime in proc(5)
        age = time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK")
    except (OSError, IndexError, ValueError):
        return None

    return time.time() - age if 0 <= age < time.time() else None


def process(rank: int | None, ranks: int | None) -> Ranks:
    """This process's rank from the given arguments, with defaults from :func:`here`."""
    detected = here()
    if ranks is None and rank is None:
        return detected
    if ranks is None:
        ranks = detected.of

    is_detected_job = detected.of == ranks
    if rank is None:
        rank = detected.number if is_detected_job else 0
    if not 0 <= rank < ranks:
        raise ValueError(f"there is no rank {rank} of {ranks}: ranks are numbered from 0")

    return replace(detected, number=rank) if is_detected_job else Ranks(rank, ranks, detected.job)
