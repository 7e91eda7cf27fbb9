"""Ranks that real launchers start seal their model together. .ci/clients installs the launchers."""

import os
import socket
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from servers import ROOT, Server

pytestmark = pytest.mark.skipif(find_spec("lightning") is None, reason="it needs Lightning and torch")

LIGHTNING = """
import hone, lightning, torch

class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(1, 1)

    def test_step(self, batch, _):
        run.log({"example": str(int(i)), "scenario": {"light": "low"}, "correct": True} for i in batch)

with hone.Run(space="shapes", model="lightning@1") as run:
    trainer = lightning.Trainer(accelerator="cpu", devices=2, strategy="ddp", logger=False, enable_progress_bar=False)
    trainer.test(Model(), torch.utils.data.DataLoader(list(range(40)), batch_size=5), verbose=False)
trainer.strategy.barrier()  # the test waits for rank 0 alone
"""

# In the first launch rank 1 finishes, with wrong answers, and rank 0 does not. In the second, rank 0 is first.
TORCHRUN = """
import itertools, sys, hone, torch, torch.distributed as distributed

distributed.init_process_group("gloo")
rank, second = distributed.get_rank(), sys.argv[1] == "second"
for turn in (0, 1) if second else (1,):
    if turn == rank:
        with hone.Run(space="shapes", model="torchrun@1") as run:
            run.log({"example": str(i), "scenario": {"light": "low"}, "correct": second} for i in range(rank, 40, 2))
    distributed.barrier()

# Both ranks continue a stream of problems from the checkpoint of rank 0.
with hone.Problems("ranked") as problems:
    if second:
        problems.load_state_dict(torch.load("checkpoint"))
    for problem in itertools.islice(problems, None if second else 7):
        problems.report(problem, rank)
        distributed.barrier()
    if rank == 0:
        torch.save(problems.state_dict(), "checkpoint")
distributed.destroy_process_group()
"""


def launch(server: Server, folder: Path, *arguments: str) -> None:
    environment = {"HONE_SERVER": server.url, "PYTHONPATH": str(ROOT / "python" / "src"), "OMP_NUM_THREADS": "1"}
    environment |= {"MASTER_ADDR": "127.0.0.1", "GLOO_SOCKET_IFNAME": "lo" if sys.platform == "linux" else "lo0"}
    subprocess.run([sys.executable, *arguments], cwd=folder, env={**os.environ, **environment}, check=True, timeout=600)


def correct(server: Server, line: str) -> int:
    """How many outcomes of a sealed model are correct."""
    assert server.client.sealed(f"{line}@1")
    query = f"select count(*) as n from shapes.outcomes where model_line = '{line}' and correct"
    return int(server.client.sql(query)[0]["n"])


@pytest.mark.large
def test_lightning_starts_its_ranks_inside_the_run(server: Server, tmp_path: Path) -> None:
    (tmp_path / "job.py").write_text(LIGHTNING)
    launch(server, tmp_path, "job.py")
    assert correct(server, "lightning") == 40


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere a process does not know when it started")
def test_torchrun_twice_on_one_port(server: Server, tmp_path: Path) -> None:
    (tmp_path / "job.py").write_text(TORCHRUN)
    server.campaign("ranked", line="ranked", samples=42, rounds=2)
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    torchrun = ["-m", "torch.distributed.run", "--nproc-per-node=2", "--master-addr=127.0.0.1", f"--master-port={port}"]
    for attempt in ("first", "second"):
        launch(server, tmp_path, *torchrun, "job.py", attempt)
    assert correct(server, "torchrun") == 40

    query = "select example, reward from shapes.outcomes where model_line = 'ranked'"
    rows = server.client.sql(query)
    assert len({row["example"] for row in rows}) == 40  # each round of 21 has one left over
    assert sorted(row["reward"] for row in rows) == [0] * 20 + [1] * 20
