"""Runs a training job in several ranks. Each is a fork of this process, which saves importing the trainer again."""

import multiprocessing
import os
import socket
import sys


def launcher(server, directory, monkeypatch):
    """Returns a function that runs a job in each rank, until the processes have ended."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        monkeypatch.setenv("MASTER_PORT", str(free.getsockname()[1]))
    monkeypatch.setenv("MASTER_ADDR", "127.0.0.1")
    monkeypatch.setenv("GLOO_SOCKET_IFNAME", "lo" if sys.platform == "linux" else "lo0")
    monkeypatch.setenv("HONE_SERVER", server.url)
    monkeypatch.chdir(directory)

    def as_rank(job, rank, ranks):
        sys.modules["torch"].set_num_threads(1)
        if ranks > 1:
            os.environ.update(RANK=str(rank), LOCAL_RANK=str(rank), WORLD_SIZE=str(ranks), LOCAL_WORLD_SIZE=str(ranks))
        job()

    def start(job, ranks=1):
        context = multiprocessing.get_context("fork")
        processes = [context.Process(target=as_rank, args=(job, rank, ranks)) for rank in range(ranks)]
        for process in processes:
            process.start()
        for process in processes:
            process.join(300)
            process.kill()
        assert [process.exitcode for process in processes] == [0] * ranks

    return start
