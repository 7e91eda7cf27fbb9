"""A job that posts every epoch: all epochs form a curve, and only the finished model has outcomes."""

import math

import pandas as pd
import pytest

import hone
from hone._outcomes import epochs
from parts import posted
from servers import wait_until


def rows(epoch, count=10):
    """The model of an epoch knows as many examples as the epoch's number."""
    return [{"example": f"e{i}", "scenario": {"light": "low"}, "correct": i < epoch} for i in range(count)]


def curve(server, line, metric="accuracy", space="shapes"):
    query = f"SELECT epoch, value FROM {space}.epochs WHERE model_line = '{line}' AND metric = '{metric}' ORDER BY ALL"
    return [(row["epoch"], round(row["value"], 4)) for row in server.client.sql(query)]


def outcomes(server, line):
    """The numbers of outcomes, and of correct ones."""
    query = f"SELECT count(*) AS n, count(*) FILTER (correct) AS k FROM shapes.outcomes WHERE model_line = '{line}'"
    return tuple(server.client.sql(query)[0].values())


def record(server, line):
    return server.client.sql(f"SELECT state, parameters, problem FROM models WHERE model_line = '{line}'")[0]


def test_figures_of_any_name_form_a_curve(server, caplog):
    with hone.Run(server.url, space="shapes", model="figures@1") as run:
        run.log({"epoch": 1, "accuracy": 0.5, "loss": 2500.0, "val/f1": math.nan})
        run.log({"epoch": 1.5, "accuracy": 0.7})
        run.log({"epoch": 1.5, "accuracy": 0.8})
        run.log({"loss": 3}, epoch=1.5)

    assert server.client.sealed("figures@1")
    assert curve(server, "figures") == [(1, 0.5), (1.5, 0.8)]
    assert curve(server, "figures", "loss") == [(1, 2500), (1.5, 3)]
    assert outcomes(server, "figures") == (0, 0)
    assert "a learning curve but no outcomes" in caplog.text


def test_the_last_epoch_becomes_the_outcomes_in_any_order_of_rows(server, caplog):
    with hone.Run(server.url, space="shapes", model="looped@1") as run:
        for example in range(10):
            for epoch in (1, 3, 2):
                run.log(rows(epoch)[example] | {"epoch": epoch})
        run.log({"epoch": 4, "lr": 0.1})

    assert curve(server, "looped") == [(1, 0.1), (2, 0.2), (3, 0.3)]
    assert outcomes(server, "looped") == (10, 3)
    assert not caplog.text


def test_a_loop_that_names_no_epoch_counts_its_last_rows_also_after_a_restart(server, caplog):
    killed = hone.Run(server.url, space="shapes", model="unnumbered@1")
    killed.log(rows(0))
    killed.close()

    with hone.Run(server.url, space="shapes", model="unnumbered@1") as run:
        for epoch in (1, 2, 3):
            run.log(rows(epoch))

    assert outcomes(server, "unnumbered") == (10, 3)
    assert "20 of 30 rows repeat an example" in caplog.text


def test_an_explicit_number_of_rows_keeps_the_repeats(server):
    run = hone.Run(server.url, space="shapes", model="rollouts@1")
    run.log(rows(1) + rows(2))
    run.seal(rows=20)

    assert outcomes(server, "rollouts") == (20, 3)


@pytest.mark.parametrize("form", ["examples", "figures"])
def test_a_restart_that_stops_earlier_ends_the_curve(server, form):
    def train(knows, count):
        run = hone.Run(server.url, space="shapes", model=f"shorter-{form}@1")
        for epoch in range(count):
            run.log(rows(knows) if form == "examples" else {"accuracy": knows / 10}, epoch=epoch)
        run.flush()
        run._stop()

    train(knows=1, count=4)
    train(knows=9, count=2)

    assert curve(server, f"shorter-{form}") == [(0, 0.9), (1, 0.9)]


def test_rows_without_an_epoch_replace_the_last_epoch_of_their_set(server):
    with hone.Run(server.url, space="shapes", model="best@1", eval_set="a") as run:
        run.log(rows(7))
        run.log(rows(2), epoch=2)
        run.log(rows(1), epoch=2, eval_set="b")

    assert outcomes(server, "best") == (20, 7 + 1)


def test_a_last_epoch_that_is_larger_than_a_chunk_is_kept_whole(server):
    count = 2**16 + 5  # the server copies the final epoch in chunks
    with hone.Run(server.url, space="shapes", model="large@1") as run:
        for epoch in (1, 2):
            run.log(rows(epoch, count), epoch=epoch)

    assert outcomes(server, "large") == (count, 2)


def test_a_frame_has_its_epoch_in_a_column_or_an_argument(server):
    frame = pd.DataFrame([{**row, "epoch": epoch} for epoch in (2, 1) for row in rows(epoch)])
    with hone.Run(server.url, space="shapes", model="tabled@1") as run:
        run.log_frame(frame, example="example")
        run.log_frame(pd.DataFrame(rows(5)), example="example", epoch=5)

    assert curve(server, "tabled") == [(1, 0.1), (2, 0.2), (5, 0.5)]
    assert outcomes(server, "tabled") == (10, 5)


def test_a_restarted_job_counts_each_epoch_once(server):
    def train(knows, epochs):
        with hone.Run(server.url, space="shapes", model="restarted@1") as run:
            for epoch in range(1, 4):
                if epoch > epochs:
                    raise KeyboardInterrupt
                run.log(rows(knows * epoch), epoch=epoch)

    with pytest.raises(KeyboardInterrupt):
        train(knows=1, epochs=2)
    assert outcomes(server, "restarted") == (0, 0)
    train(knows=2, epochs=3)

    assert curve(server, "restarted") == [(1, 0.2), (2, 0.4), (3, 0.6)]
    assert outcomes(server, "restarted") == (10, 6)


def test_a_job_that_resumes_after_its_last_epoch_seals_that_epoch(server):
    preempted = hone.Run(server.url, space="shapes", model="resumed@1", parameters={"rate": 0.1})
    preempted.log(rows(7), epoch=7)
    preempted.close()
    assert record(server, "resumed") == {"state": "interrupted", "parameters": '{"rate":0.1}', "problem": None}

    with hone.Run(server.url, space="shapes", model="resumed@1"):
        pass

    assert outcomes(server, "resumed") == (10, 7)
    assert record(server, "resumed") == {"state": "finished", "parameters": '{"rate":0.1}', "problem": None}


def test_an_exception_fails_the_training(server):
    with pytest.raises(MemoryError), hone.Run(server.url, space="shapes", model="failing@1"):
        raise MemoryError("out of memory")

    assert record(server, "failing")["problem"] == "MemoryError"


def test_the_kept_epoch_becomes_the_outcomes_and_a_bad_row_of_another_stops_nothing(server, caplog):
    with hone.Run(server.url, space="shapes", model="kept@1") as run:
        for epoch in (1, 2, 3):
            run.log(rows(epoch), epoch=epoch)
        run.log({"example": "e", "correct": "perhaps"}, epoch=3)
        run.keep(2)

    assert outcomes(server, "kept") == (10, 2)
    assert "were rejected" in caplog.text


def test_a_round_waits_for_the_trials_of_a_job_that_is_inside_it(server):
    server.campaign("visited", line="visitor", samples=20, rounds=2)
    for round in server.client.rounds("visited"):
        for knows in (3, 9, 5):
            model = f"visitor@{round.number}-{knows}"
            with hone.Run(server.url, space="shapes", model=model, trained_on=round.dataset) as run:
                run.log(rows(knows), epoch=1)

    steering = server.client.sql("SELECT DISTINCT model_version FROM evidence_models WHERE campaign = 'visited'")
    assert steering == [{"model_version": "1-9"}]


def test_each_rank_logs_its_share_of_an_epoch(server):
    for rank in range(2):
        with hone.Run(server.url, space="shapes", model="ranked@1", rank=rank, ranks=2) as run:
            for epoch in (2, 4):
                run.log(rows(epoch)[rank::2], epoch=epoch)

    assert server.client.sealed("ranked@1")
    assert curve(server, "ranked") == [(2, 0.2), (4, 0.4)]
    assert outcomes(server, "ranked") == (10, 4)


def test_the_last_figures_of_declared_metrics_become_outcomes(parts):
    with hone.Run(parts.url, space="parts", model="declared@1", eval_set="val") as run:
        for epoch in (1, 2):
            run.log({"epoch": epoch, "map": epoch / 10, "lr": 0.1})
            run.log({"epoch": epoch, "label": "bolt", "map": epoch / 4})

    assert posted(parts, "declared") == {("1", "val"): {"(whole set)": 0.2, "(class) bolt": 0.5}}


def test_the_curve_is_visible_during_the_training(server, monkeypatch):
    monkeypatch.setattr("hone.posting.IDLE_SECONDS", 0.01)
    with hone.Run(server.url, space="shapes", model="live@1") as run:
        run.log({"epoch": 1, "accuracy": 0.5})
        wait_until(lambda: curve(server, "live"), bool)
        assert not server.client.sealed("live@1")


def test_an_outage_loses_no_epoch(new_server, caplog):
    server = new_server()
    server.kill()
    with hone.Run(server.url, space="shapes", model="outage@1", batch=10, queue=10, block=0.01) as run:
        for epoch in range(1, 5):
            run.log(rows(epoch), epoch=epoch)
        server.start()

    assert "epochs of outage@1 wait in a temporary file" in caplog.text
    assert len(curve(server, "outage")) == 4
    assert outcomes(server, "outage") == (10, 4)


@pytest.mark.parametrize(
    ("row", "message"),
    [
        ({"epoch": "last", "accuracy": 0.8}, "column epoch: 'last' is not a number"),
        ({"epoch": 1, "accuracy": 0.8, "light": "low"}, "a figure is for a whole set or a label"),
        ({"accuracy": 0.8}, "add the row's epoch.*whole_set"),
    ],
)
def test_an_invalid_figure_gets_one_error(server, row, message):
    run = hone.Run(server.url, space="shapes", model="invalid@1")
    run.log(row)
    with pytest.raises(hone.HoneError, match=message) as raised:
        run.seal()
    assert len(raised.value.mistakes) == 1


def test_an_erasure_reaches_the_epochs(server):
    with hone.Run(server.url, space="shapes", model="erased@1") as run:
        run.log({"example": "only-early", "group": "patient-9", "correct": True, "epoch": 1})
        run.log({"example": "other", "correct": True, "epoch": 2})
    server.hone(
        "outcomes", "delete", "--space", "shapes", "--where", "\"group\" = 'patient-9'", "--reason", "x", "--yes"
    )

    assert curve(server, "erased") == [(2, 1)]


def test_a_run_for_each_epoch_gets_one_warning(server, monkeypatch, caplog):
    monkeypatch.setattr("hone._outcomes.run.single_epochs", epochs.SingleEpochs())
    for epoch in range(3):
        with hone.Run(server.url, space="shapes", model=f"single@{epoch}") as run:
            run.log(rows(epoch), epoch=epoch)

    assert caplog.text.count("around the loop over the epochs") == 1


def test_a_kept_epoch_without_examples_fails_the_training_or_warns_of_a_set(server, caplog):
    def train(line, kept):
        with hone.Run(server.url, space="shapes", model=f"{line}@1") as run:
            run.log({"epoch": 0, "train_loss": 1})
            run.log(rows(1), epoch=1, eval_set="a")
            run.log(rows(2), epoch=2, eval_set="b")
            run.keep(kept)

    with pytest.raises(hone.HoneError, match="no results of examples in epoch 0"):
        train("unkept", 0)
    assert record(server, "unkept")["state"] == "failed"

    train("half-kept", 1)
    assert 'evaluation set "b"' in caplog.text
