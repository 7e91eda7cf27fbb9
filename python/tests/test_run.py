"""Posting outcomes: exactly once, and never in the way."""

import logging
import math
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import hone
from hone._outcomes.frame import lines
from hone._outcomes.process_group import Siblings
from hone._outcomes.rows import encode
from hone._utils.ranks import here
from proxy import proxy
from servers import Server


def row(number: int, **more: Any) -> dict[str, Any]:
    return {"example": f"e{number}", "scenario": {"light": "low"}, "correct": number % 3 > 0, **more}


def counted(server: Server, model: str) -> list[int]:
    """Rows that count, and distinct examples among them, of a model version."""
    line, _, version = model.partition("@")
    found = server.client.sql(
        "select count(*) as n, count(distinct example) as d from shapes.outcomes "
        f"where model_line = '{line}' and model_version = '{version}'",
    )
    return [found[0]["n"], found[0]["d"]]


def test_leaving_the_block_seals(server: Server) -> None:
    with hone.Run(server.url, space="shapes", model="plain@1", eval_set="field@3", batch=7) as run:
        run.log(row(i) for i in range(50))
        run.log(row(50, loss=0.25, group="clip", origin="real", uri="s3://field/4/e50.png"), eval_set="field@4")
    assert (run.rows, run.posted, run.dropped, run.refused) == (51, 51, 0, 0)
    assert server.client.sealed("plain@1")
    assert counted(server, "plain@1") == [51, 51]
    sets = server.client.sql(
        "select eval_set, count(*) as n from shapes.outcomes where model_line = 'plain' group by all order by all"
    )
    assert sets == [{"eval_set": "field@3", "n": 50}, {"eval_set": "field@4", "n": 1}]
    opened = server.client.sql("select example, uri from shapes.outcomes where model_line = 'plain' and uri <> ''")
    assert opened == [{"example": "e50", "uri": "s3://field/4/e50.png"}]


def test_metrics_of_a_task(server: Server) -> None:
    """A metric with a threshold says what is correct; one that was not measured is NaN, and says nothing."""
    space = server.directory / "posed.yaml"
    space.write_text(
        "name: posed\n"
        "factors: [{name: light, levels: [low, day]}]\n"
        "tasks: [{name: pose, metrics: [{name: error, better: lower, fail: 5}, {name: iou, better: higher}]}]\n"
    )
    server.hone("space", "put", str(space))
    with hone.Run(server.url, space="posed", model="poser@1", task="pose") as run:
        for number, error in enumerate((1.5, 4.9, 5.1, 80.0)):
            run.log(
                {
                    "example": f"e{number}",
                    "scenario": {"light": "low" if number % 2 else None},
                    "error": error,
                    "iou": math.nan if number else 0.5,
                }
            )
    found = server.client.sql("select error, iou, correct from posed.outcomes order by error")
    assert [list(outcome.values()) for outcome in found] == [
        [1.5, 0.5, True],
        [4.9, None, True],
        [5.1, None, False],
        [80.0, None, False],
    ]


def test_a_block_that_fails_posts_and_does_not_seal(server: Server) -> None:
    run = hone.Run(server.url, space="shapes", model="fails@1")
    with pytest.raises(ZeroDivisionError), run:
        run.log(row(1 // number) for number in (1, 0))
    assert run.posted == 1
    assert not server.client.sealed("fails@1")


def test_samples_are_named_by_themselves(server: Server) -> None:
    samples = list(hone.dataset("made.eval@1", server=server.url))
    with hone.Run(server.url, space="shapes", model="sampled@1", eval_set="made.eval@1") as run:
        run.log({"sample": sample, "correct": True} for sample in samples)
    assert counted(server, "sampled@1") == [100, 100]
    names = server.client.sql("select example from shapes.outcomes where model_line = 'sampled'")
    assert {name["example"] for name in names} == {sample.example for sample in samples}


def test_imported_samples_have_the_names_of_their_importer(server: Server, tmp_path: Path) -> None:
    for i, light in enumerate(("low", "day", "low")):
        (tmp_path / f"p{i}.bin").write_text(str(i))
        (tmp_path / f"p{i}.json").write_text(f'{{"light":"{light}"}}')
    server.hone("import", str(tmp_path), "--space", "shapes", "--name", "photos")
    samples = list(hone.dataset("photos@1", server=server.url))
    with hone.Run(server.url, space="shapes", model="field@1", eval_set="photos@1") as run:
        run.log({"sample": sample, "correct": True} for sample in samples)
    assert counted(server, "field@1") == [3, 3]
    names = server.client.sql("select example from shapes.outcomes where model_line = 'field' order by example")
    assert [name["example"] for name in names] == ["p0", "p1", "p2"]


def test_a_job_that_starts_again_counts_once(server: Server) -> None:
    again: dict[str, Any] = {
        "server": server.url,
        "space": "shapes",
        "model": "again@1",
        "run": "job-5512",
        "batch": 100,
    }
    first = hone.Run(**again)
    first.log(row(i) for i in range(450))
    first.flush()
    first.close()
    with hone.Run(**again) as second:
        second.log(row(i) for i in range(450))  # as the first; whose fifth batch had been cut short by flush ...
        second.flush()  # ... as this one is
        second.log(row(i) for i in range(450, 1000))
    assert counted(server, "again@1") == [1000, 1000]
    with hone.Run(**again) as third:  # sealed already: the same rows are no news
        third.log(row(i) for i in range(450))
        third.flush()
        third.log(row(i) for i in range(450, 1000))
    assert counted(server, "again@1") == [1000, 1000]


def test_a_restart_in_another_order_counts_once(server: Server) -> None:
    """The model was retrained, so the rows differ too: each example's last row counts."""
    again: dict[str, Any] = {"server": server.url, "space": "shapes", "model": "failed@1", "eval_set": "field"}
    for number, batch in enumerate((100, 70), 1):
        run = hone.Run(**again, batch=batch)
        run.log(row(i, loss=number) for i in range(250))
        with pytest.raises(ZeroDivisionError), run:
            run.log(row(1 // 0))
        assert run.posted == 250
    with hone.Run(**again) as run:
        run.log(row(i, loss=3) for i in reversed(range(300)))
    assert counted(server, "failed@1") == [300, 300]
    losses = server.client.sql("select distinct loss from shapes.outcomes where model_line = 'failed'")
    assert losses == [{"loss": 3.0}]


def test_a_job_that_is_killed_at_any_row(server: Server) -> None:
    """Each start evaluates in another order, and the last ones are killed before and after the version is sealed."""
    program = (
        "import hone, os, random, signal, sys\n"
        "number, stop = int(sys.argv[1]), int(sys.argv[2])\n"
        "examples = random.Random(number).sample(range(30), 30)\n"
        f"with hone.Run({server.url!r}, space='shapes', model='shot@1', eval_set='field', batch=7 + number) as run:\n"
        "    for i in range(31):\n"
        "        if i == stop: run.flush(); os.kill(os.getpid(), signal.SIGKILL)\n"
        "        if i < 30: run.log({'example': examples[i], 'correct': 1, 'loss': number})\n"
        "os.kill(os.getpid(), signal.SIGKILL)\n"
    )
    environment = {**os.environ, "PYTHONPATH": str(Path(hone.__file__).parents[1])}
    for number, stop in enumerate((1, 13, 30, -1, -1)):
        assert server.client.sealed("shot@1") == (number > 3)
        ran = subprocess.run([sys.executable, "-c", program, str(number), str(stop)], env=environment, check=False)
        assert ran.returncode == -signal.SIGKILL
    assert counted(server, "shot@1") == [30, 30]
    losses = server.client.sql("select distinct loss from shapes.outcomes where model_line = 'shot'")
    assert losses == [{"loss": 3.0}]


def test_the_last_start_counts_though_the_first_came_to_the_same(server: Server) -> None:
    for correct in (True, False, True):
        run = hone.Run(server.url, space="shapes", model="thrice@1", eval_set="field")
        run.log({"example": f"e{i}", "correct": correct} for i in range(10))
        run.close()
    run.seal()
    assert counted(server, "thrice@1") == [10, 10]
    failed = server.client.sql("select count(*) as n from shapes.outcomes where model_line = 'thrice' and not correct")
    assert failed == [{"n": 0}]


def test_a_restart_after_the_version_was_sealed(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    for loss in (1, 2):
        with hone.Run(server.url, space="shapes", model="late@1", eval_set="field") as run:
            run.log(row(i, loss=loss) for i in range(20))
    assert counted(server, "late@1") == [20, 20]
    assert "late@1 was already sealed" in caplog.text


def test_ranks_seal_together(server: Server) -> None:
    """Four ranks share 10 examples out, and the last two judge a second time what others have."""
    for rank in range(4):
        assert not server.client.sealed("ddp@1")
        with hone.Run(server.url, space="shapes", model="ddp@1", eval_set="field", rank=rank, ranks=4) as run:
            run.log(row(i % 10) for i in range(rank, 12, 4))
    assert server.client.sealed("ddp@1")
    assert counted(server, "ddp@1") == [10, 10]


@pytest.mark.parametrize(
    ("environment", "rank", "ranks"),
    [
        ({"RANK": "3", "WORLD_SIZE": "4"}, 3, 4),
        ({"SLURM_PROCID": "1", "SLURM_NTASKS": "2"}, 1, 2),
        ({"SLURM_PROCID": "1", "SLURM_NTASKS": "2", "SLURM_JOB_ID": "7", "SLURM_STEP_ID": "0"}, 1, 2),
        ({"SLURM_PROCID": "0", "SLURM_NTASKS": "2", "SLURM_JOB_ID": "7"}, 0, 1),  # the batch script, which runs once
        ({"SLURM_PROCID": "0", "SLURM_NTASKS": "4", "SLURM_JOB_ID": "7", "SLURM_STEP_ID": "-5"}, 0, 1),  # the same
        ({"SLURM_PROCID": "0", "SLURM_NTASKS": "4", "SLURM_STEP_ID": "4294967290"}, 0, 1),  # the shell of salloc
        ({"SLURM_PROCID": "1", "SLURM_NTASKS": "4", "SLURM_STEP_ID": "3", "SLURM_STEP_NUM_TASKS": "2"}, 1, 2),
        ({"RANK": "", "WORLD_SIZE": "4"}, 0, 1),
    ],
)
def test_who_starts_processes_says_which_they_are(environment: dict[str, str], rank: int, ranks: int) -> None:
    found = here(environment)
    assert (found.number, found.of) == (rank, ranks)


def test_torch_distributed_says_which_process_this_is(monkeypatch: pytest.MonkeyPatch) -> None:
    """Processes that torch.multiprocessing started have no environment that tells."""

    class Distributed:
        is_available = is_initialized = staticmethod(lambda: True)
        get_rank, get_world_size = staticmethod(lambda: 2), staticmethod(lambda: 4)

    monkeypatch.setitem(sys.modules, "torch.distributed", Distributed)
    assert (here().number, here().of) == (2, 4)


@pytest.mark.parametrize(
    ("common", "variable", "same"),
    [
        ({}, "MASTER_ADDR", True),
        ({"LOCAL_WORLD_SIZE": "1"}, "TORCHELASTIC_RESTART_COUNT", True),  # each node counts its own
        ({"LOCAL_WORLD_SIZE": "2"}, "TORCHELASTIC_RESTART_COUNT", False),
        ({"SLURM_STEP_NUM_TASKS": "1"}, "SLURM_STEP_ID", True),  # an srun for each node
        ({"SLURM_STEP_NUM_TASKS": "2"}, "SLURM_STEP_ID", False),
        ({}, "MASTER_PORT", False),
    ],
)
def test_a_job_is_named_by_what_its_ranks_share(common: dict[str, str], variable: str, same: bool) -> None:
    jobs = {here({"RANK": n, "WORLD_SIZE": "2", variable: n, **common}).job for n in "01"}
    assert (len(jobs) == 1) == same


def join_group(patch: pytest.MonkeyPatch, rank: int) -> None:
    """Initializes a stand-in for torch.distributed with two ranks. test_launchers.py has the real one."""
    group = SimpleNamespace(
        is_available=lambda: True, is_initialized=lambda: True, get_rank=lambda: rank, get_world_size=lambda: 2
    )
    patch.setitem(sys.modules, "torch.distributed", group)


@pytest.mark.parametrize("destroyed", [False, True])
def test_a_group_that_begins_inside_the_run(server: Server, destroyed: bool) -> None:
    model = f"late@{destroyed}"
    for rank in range(2):
        assert not server.client.sealed(model)
        with pytest.MonkeyPatch.context() as patch, hone.Run(server.url, space="shapes", model=model) as run:
            if destroyed:
                join_group(patch, rank)
            run.log(row(i) for i in range(rank, 10, 2))
            patch.undo() if destroyed else join_group(patch, rank)
    assert server.client.sealed(model)
    assert counted(server, model) == [10, 10]


def test_a_rank_of_an_earlier_launch_does_not_count(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    for rank, started in [(1, time.time() - 60), (0, time.time() + 60), (1, time.time() + 60)]:
        assert not server.client.sealed("relaunched@1")
        join_group(monkeypatch, rank)
        monkeypatch.setattr("hone._utils.ranks._started", partial(float, started))
        monkeypatch.setattr(
            "hone._outcomes.run.time", SimpleNamespace(time=partial(float, started + 1), monotonic=time.monotonic)
        )
        monkeypatch.setattr("hone._outcomes.run.RANKS_PATIENCE", 0)
        with hone.Run(server.url, space="shapes", model="relaunched@1") as run:
            run.log(row(i) for i in range(rank, 10, 2))
    assert server.client.sealed("relaunched@1")


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_a_process_knows_when_it_started() -> None:
    before = time.time()
    program = "from hone._utils.ranks import _started; print(_started())"
    started = subprocess.check_output([sys.executable, "-c", program], cwd=Path(hone.__file__).parents[1])
    assert before - 0.1 < float(started) < time.time()


def test_a_part_of_an_evaluation_set_is_named(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    samples = list(hone.dataset("made.eval@1", server=server.url))
    with hone.Run(server.url, space="shapes", model="part@1", eval_set="made.eval@1") as run:
        run.log({"sample": sample, "correct": True} for sample in samples[:40])
    assert "part@1 was evaluated on only part of its evaluation set: made.eval@1: 40 of 100 examples" in caplog.text
    assert "40 of 100" in server.hone("model", "list")


def test_threads_that_log_for_several_sets() -> None:
    """What waits for room does not end up in another set's batch."""
    run = hone.Run("http://127.0.0.1:9", space="shapes", model="sets@1", batch=10, queue=10, block=0.05)

    def log(eval_set: str) -> None:
        for i in range(50):
            run.log({"example": f"{eval_set}/{i}", "correct": True}, eval_set=eval_set)

    cut = run._enqueue_batch
    batches = []

    def spy(where, *, bounded: bool = True) -> None:
        batches.append(run._open_batches[where])
        cut(where, bounded=bounded)

    run._enqueue_batch = spy  # type: ignore[method-assign]
    threads = [threading.Thread(target=log, args=(name,)) for name in ("a@1", "b@1", "c@1")]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert batches
    for batch in batches:
        assert all(batch.eval_set.encode() in line for line in batch.rows)
    with pytest.raises(hone.HoneError):
        run.close(timeout=0)


def test_tasks_by_turns(server: Server) -> None:
    """Rows of several evaluation sets that come by turns leave in batches all the same, and name their places."""
    run = hone.Run(server.url, space="shapes", model="turns@1", batch=10)
    for i in range(60):
        run.log(row(i, scenario={"light": "lo" if i == 41 else "low"}), eval_set=f"set{i % 2}@1")
    with pytest.raises(hone.HoneError) as refusal:
        run.close()
    assert run._body_counts.total() == 7  # six batches, and one again without the row
    assert (run.posted, run.refused) == (59, 1)
    assert refusal.value.field == "row 42 of the run, column light"


def test_two_runs_one_seal(server: Server) -> None:
    one = hone.Run(server.url, space="shapes", model="two@1", run="rank-0")
    two = hone.Run(server.url, space="shapes", model="two@1", run="rank-1")
    one.log(row(i) for i in range(10))
    two.log(row(i) for i in range(10, 15))
    one.close()
    with pytest.raises(hone.HoneError, match="15") as wrong:
        two.seal()
    assert wrong.value.status == 409
    two.seal(rows=one.rows + two.rows)
    assert server.client.sealed("two@1")


def test_refused_rows_surface_at_the_end(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    run = hone.Run(server.url, space="shapes", model="refused@1", batch=3)
    run.log(row(i) for i in range(3))
    run.log([row(3), row(4, scenario={"light": "lo"}), row(5)])
    run.log(row(i) for i in range(6, 9))
    with pytest.raises(hone.HoneError) as refusal:
        run.seal()
    assert (run.posted, run.refused) == (8, 1)
    assert refusal.value.status == 422
    assert refusal.value.field == "row 5 of the run, column light"
    assert '"lo" is not a level' in refusal.value.problem
    assert '"example":"e4"' in refusal.value.problem
    assert refusal.value.remedy == 'did you mean "low"?'
    warnings = [r.getMessage() for r in caplog.records if r.name == "hone"]
    assert len(warnings) == 1
    assert "row 5 of the run" in warnings[0]
    assert not server.client.sealed("refused@1")
    with pytest.raises(hone.HoneError, match="the other 8 count"):  # the error is raised again
        run.seal()
    run.seal(rows=8)
    assert server.client.sealed("refused@1")


@pytest.mark.parametrize("bad", ["text", 7, {"example": object()}, {"example": {1, 2}}, {"example": "\ud800"}])
def test_what_is_no_row_does_not_break_the_training(server: Server, bad: Any, caplog: pytest.LogCaptureFixture) -> None:
    run = hone.Run(server.url, space="shapes", model="garbage@1")
    run.log([bad])
    with pytest.raises(hone.HoneError, match="row 1 of the run"):
        run.close()
    assert run.refused == 1
    assert "row 1 of the run" in caplog.text


def test_an_unknown_space_and_a_sealed_version_are_refused(server: Server) -> None:
    for space, model, status in (("nowhere", "x@1", 404), ("shapes", "closed@1", 409)):
        if status == 409:
            hone.Run(server.url, space=space, model=model).seal(0)
        run = hone.Run(server.url, space=space, model=model)
        run.log(row(0))
        with pytest.raises(hone.HoneError) as refusal:
            run.close()
        assert refusal.value.status == status


def test_a_server_that_is_away_costs_bounded_time_and_memory(caplog: pytest.LogCaptureFixture) -> None:
    run = hone.Run("http://127.0.0.1:9", space="shapes", model="away@1", batch=10, queue=50, block=0.2)
    began = time.monotonic()
    run.log(row(i) for i in range(1000))
    assert time.monotonic() - began < 2  # waited once, not 95 times
    assert run.dropped == 950
    warnings = [r.getMessage() for r in caplog.records if r.name == "hone"]
    assert len(warnings) == 1
    assert "dropped" in warnings[0]
    with pytest.raises(hone.Unavailable, match="no server answers"):
        run.close(timeout=0.2)
    with pytest.raises(hone.HoneError, match="1000 of 1000 rows"):
        run.seal()
    run.log(row(0))  # after the end: no exception either
    assert run.dropped == 951


def test_dropped_rows_can_be_made_good(new_server: Callable[[], Server]) -> None:
    server = new_server()
    server.kill()
    named: dict[str, Any] = {"server": server.url, "space": "shapes", "model": "good@1", "run": "night", "batch": 10}
    run = hone.Run(**named, queue=30, block=0.0)
    run.log(row(i) for i in range(100))
    assert run.dropped == 70
    server.start()
    run.flush()
    run.log(row(i) for i in range(100, 120))  # there is room again
    with pytest.raises(hone.HoneError, match="every example counts once"):
        run.seal()
    assert run.posted == 50
    with hone.Run(**named) as run:
        run.log(row(i) for i in range(120))
    assert counted(server, "good@1") == [120, 120]


def test_kill_9_while_logging(new_server: Callable[[], Server]) -> None:
    """Four threads log while the server is killed three times: every row counts, once."""
    server, total = new_server(), 8_000
    run = hone.Run(server.url, space="shapes", model="killed@1", batch=40)

    def log(thread: int) -> None:
        for i in range(thread, total, 4):
            run.log(row(i, loss=i / total))

    def posted(rows: int) -> bool:
        return run.posted >= rows

    threads = [threading.Thread(target=log, args=(n,)) for n in range(4)]
    for thread in threads:
        thread.start()
    for n in range(1, 4):
        with run._changed:
            assert run._changed.wait_for(partial(posted, n * total // 5), timeout=60)
        server.kill()
        server.start()
    for thread in threads:
        thread.join()
    run.seal()
    assert (run.posted, run.dropped) == (total, 0)
    assert counted(server, "killed@1") == [total, total]


def test_answers_that_get_lost(server: Server) -> None:
    """Every other answer is lost after the server has counted the rows."""
    with proxy(server.port, lambda n, answer: b"" if n % 2 == 0 else answer) as network:
        with hone.Run(network.url, space="shapes", model="lossy@1", batch=50) as run:
            run.log(row(i) for i in range(500))
        assert network.count >= 22
    assert counted(server, "lossy@1") == [500, 500]


def test_a_forked_child_drops_and_does_not_hang(server: Server) -> None:
    run = hone.Run(server.url, space="shapes", model="forked@1", batch=2)
    run.log(row(i) for i in range(5))

    def child() -> None:
        run.log([row(6), row(7)])
        run.seal()
        os._exit(run.dropped)

    process = multiprocessing.get_context("fork").Process(target=child)
    process.start()
    process.join(20)
    assert process.exitcode == 2
    run.seal()
    assert counted(server, "forked@1") == [5, 5]


def test_a_run_that_nobody_closed_is_posted_at_exit(server: Server) -> None:
    program = (
        "import hone\n"
        f"run = hone.Run({server.url!r}, space='shapes', model='left@1')\n"
        "run.log({'example': str(i), 'correct': True} for i in range(5))\n"
    )
    ran = subprocess.run(
        [sys.executable, "-c", program],
        env={**os.environ, "PYTHONPATH": str(Path(hone.__file__).parents[1])},
        capture_output=True,
        timeout=60,
        check=True,
    )
    assert b"neither sealed nor closed" in ran.stderr
    assert counted(server, "left@1") == [5, 5]
    assert not server.client.sealed("left@1")


def test_a_value_that_cannot_be_converted(caplog: pytest.LogCaptureFixture) -> None:
    class Tensor:
        def item(self) -> object:
            raise RuntimeError("a Tensor with 2 elements cannot be converted to Scalar")

    run = hone.Run("http://127.0.0.1:9", space="shapes", model="tensor@1")
    run.log({"example": "a", "loss": Tensor()})
    assert run.refused == 1
    assert "cannot be converted" in caplog.text


class Scalar:
    """Looks as numpy's and torch's scalars do."""

    ndim = 0

    def __init__(self, value: object) -> None:
        self.value = value

    def item(self) -> object:
        return self.value


def test_scalars_of_numpy_are_numbers() -> None:
    assert encode({"correct": Scalar(True), "loss": Scalar(0.5)}) == b'{"correct":true,"loss":0.5}'
    assert encode({"loss": Scalar(math.nan), "x": math.inf}) == b'{"loss":null,"x":null}'


def test_values_mean_what_a_person_would_take_them_for() -> None:
    class NAType:
        """pandas.NA looks so."""

    line = encode({"example": 17, "group": 3.0, "uri": Path("/a b"), "correct": 1, "scenario": {"size": NAType()}})
    assert line == b'{"example":"17","group":"3","uri":"/a b","correct":true,"scenario":{"size":null}}'


@pytest.mark.parametrize(
    ("row", "column"),
    [({"iou": [0.2, 0.9]}, "iou"), ({"scenario": {"size": object()}}, "size"), ({"group": b"a"}, "group")],
)
def test_a_refusal_names_the_column(row: dict[str, Any], column: str) -> None:
    run = hone.Run("http://127.0.0.1:9", space="shapes", model="named@1")
    run.log(row)
    with pytest.raises(hone.HoneError) as refusal:
        run.close()
    assert refusal.value.field == f"row 1 of the run, column {column}"


class Column(list[Any]):
    """A column of pandas or polars, as far as we look at it."""

    to_list = list.copy


class Frame:
    def __init__(self, **columns: Column) -> None:
        self._columns = columns
        self.columns = list(columns)
        self.shape = (len(columns["image_id"]), len(columns))

    def __getitem__(self, name: str) -> Column:
        return self._columns[name]

    def __len__(self) -> int:
        return self.shape[0]


def frame(rows: int) -> Frame:
    return Frame(
        image_id=Column(range(rows)),
        light=Column(["low", None] * (rows // 2)),
        correct=Column([0, 1] * (rows // 2)),
        loss=Column([0.5, math.nan] * (rows // 2)),
        taken=Column([object()] * rows),  # an unused column
    )


def test_a_table(server: Server) -> None:
    with hone.Run(server.url, space="shapes", model="table@1") as run:
        run.log_frame(frame(30), example="image_id", scenario=["light"])
    found = server.client.sql(
        "select light, correct, loss, count(*) as n from shapes.outcomes where model_line = 'table' group by all "
        "order by correct",
    )
    assert [list(outcome.values()) for outcome in found] == [["low", False, 0.5, 15], [None, True, None, 15]]


def test_a_table_of_objects() -> None:
    boxes = Frame(image_id=Column(["a", "a"]), object=Column([1, 2]), correct=Column([1, 0]))
    of_images = next(lines(boxes, "image_id", [], [], 10))
    assert of_images == [
        b'{"example":"a","object":"1","correct":true}',
        b'{"example":"a","object":"2","correct":false}',
    ]
    of_a_factor = next(lines(boxes, "image_id", ["object"], [], 10))
    assert of_a_factor[0] == b'{"example":"a","correct":true,"scenario":{"object":1}}'


def test_a_table_with_mistakes(caplog: pytest.LogCaptureFixture) -> None:
    run = hone.Run("http://127.0.0.1:9", space="shapes", model="table@2")
    run.log_frame(frame(30), example="image", scenario=["light"])
    assert "the table has no column 'image': it has image_id, light" in caplog.text
    run.log(frame(10))  # type: ignore[arg-type]
    assert "log_frame" in caplog.text
    assert run.refused == 40


def test_numpy_itself() -> None:
    np = pytest.importorskip("numpy")
    assert encode({"correct": np.bool_(True), "loss": np.float32(0.5), "n": np.int64(3), "t": np.str_("a")}) == (
        b'{"correct":true,"loss":0.5,"n":3,"t":"a"}'
    )
    assert encode({"loss": np.float64("nan"), "m": np.float32("nan")}) == b'{"loss":null,"m":null}'


def test_arguments() -> None:
    for model in ("detector", "detector@", "@1", "yolo v8@1", "runs/best.pt@1"):
        with pytest.raises(hone.HoneError, match="LINE@VERSION"):
            hone.Run(space="shapes", model=model)
    with pytest.raises(ValueError, match="at least one batch"):
        hone.Run(space="shapes", model="a@1", batch=10, queue=5)
    with pytest.raises(hone.HoneError, match="URL"):
        hone.Run("ftp://x", space="shapes", model="a@1")


def test_rows_are_taken_as_they_are_when_logged(server: Server) -> None:
    with hone.Run(server.url, space="shapes", model="moving@1") as run:
        mutable = row(0)
        for i in range(10):
            mutable["example"] = f"e{i}"
            run.log(mutable)
    assert counted(server, "moving@1") == [10, 10]


def test_many_refusals_are_not_many_warnings(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    run = hone.Run(server.url, space="shapes", model="strict@1", batch=1)
    for i in random.Random(0).sample(range(100), 20):
        run.log(row(i, correct="yes"))
    with pytest.raises(hone.HoneError, match="20 of 20 rows"):
        run.close()
    assert len([r for r in caplog.records if r.name == "hone"]) == 4  # three refusals, and that no more are shown


def test_processes_of_one_parent_find_each_other(monkeypatch: pytest.MonkeyPatch) -> None:
    """The last one knows what all have posted; one that died, or left, has no share."""
    monkeypatch.setattr(multiprocessing, "parent_process", multiprocessing.current_process)
    monkeypatch.setattr("hone._outcomes.process_group.JOIN_WINDOW", 0)
    first, dead, last, other = (Siblings.join("http://127.0.0.1:9", f"net@{n}") for n in (1, 1, 1, 2))
    assert first
    assert dead
    assert last
    assert other
    dead.leave()
    assert first.finish(5) == []
    assert sorted(last.finish(7)) == [5, 7]
    assert other.finish(3) == [3]


def test_the_batches_of_a_fast_job_are_posted_together_and_in_order(server, monkeypatch):
    monkeypatch.setattr("hone.posting.LINGER_SECONDS", 300)
    with hone.Run(server.url, space="shapes", model="merged@1") as run:
        for i in range(5000):
            run.log(row(i), eval_set="ab"[i % 2])

    posts = server.client.sql(
        "SELECT list(example ORDER BY _row) AS examples FROM shapes.outcomes "
        "WHERE model_line = 'merged' GROUP BY _reference ORDER BY _reference"
    )
    assert [post["examples"] for post in posts] == [[f"e{i}" for i in range(first, 5000, 2)] for first in (0, 1)]
