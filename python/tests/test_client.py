"""The client: rounds, questions, and what errors say."""

import dataclasses
import json
import operator
import pickle
import random
import time
from collections.abc import Callable
from datetime import UTC, date, datetime
from email.utils import formatdate
from typing import Any

import pytest

import hone
from hone.errors import problem
from proxy import proxy
from servers import Server, wait_until


def test_status_campaign_and_sql(server: Server) -> None:
    client = server.client
    assert client.status()["role"] == "leader"
    assert client.campaign("made")["committed"] == 1200
    found = client.sql(
        "select split, count(*) as n from shapes.samples where campaign = 'made' group by all order by n",
    )
    assert found == [{"split": "evaluation", "n": 100}, {"split": "train", "n": 1200}]
    assert client.prioritise("made", "high", reason="the demo")["priority"] == "high"
    assert client.set_deadline("made", datetime(2100, 1, 1, tzinfo=UTC))["deadline"] == "2100-01-01T00:00:00Z"
    assert "deadline" not in client.set_deadline("made", None)
    with pytest.raises(hone.HoneError, match="has passed"):
        client.set_deadline("made", datetime(2020, 1, 1, tzinfo=UTC))
    with pytest.raises(hone.HoneError, match="time zone"):
        client.set_deadline("made", datetime(2100, 1, 1))
    with pytest.raises(hone.HoneError, match="nowhere"):
        client.sql("select * from nowhere")


def test_answers_are_lists_and_tables(server: Server) -> None:
    query = "select i, 'low'::enum('day', 'low') as light, (i + 1)::hugeint as n from range({}) r(i) order by i"
    assert server.client.sql(query.format(1)) == [{"i": 0, "light": "low", "n": 1}]
    many = server.client.sql(query.format(12_000))
    looks: list[Callable[[Any], Any]] = [json.dumps, lambda rows: operator.add([1], rows)]
    for look in looks:  # each is the first to see the rows beyond those of the first answer
        assert look(server.client.sql(query.format(12_000))) == look(many)
    assert type(pickle.loads(pickle.dumps(many))) is list
    assert len(many) == 12_000
    assert many[-1] == {"i": 11_999, "light": "low", "n": 12_000}

    pytest.importorskip("pyarrow")
    answer = server.client.sql(query.format(12_000))
    assert answer.arrow().num_rows == 12_000
    pytest.importorskip("pandas")
    frame = answer.to_pandas()
    assert (frame.light.cat.categories.to_list(), frame.n.sum()) == (["day", "low"], 72_006_000)
    pytest.importorskip("polars")
    assert answer.to_polars()["n"].sum() == 72_006_000


def test_what_deployment_shows(server: Server) -> None:
    client = server.client
    day = date(2025, 1, 5)
    rows: list[dict[str, object]] = [{"light": "low", "count": 800}, {"light": "fog", "count": 3}, {"count": 1}]
    assert client.observe("shapes", rows, source="survey", start=day, end=day, weight=10) == 3
    assert client.observe("shapes", rows, source="survey", start=day, end=day, weight=10) == 0  # it has said that
    with pytest.raises(hone.HoneError, match="something else for this window"):
        client.observe("shapes", rows[:1], source="survey", start=day, end=day)
    found = client.sql(
        "select light, count, weight, new_values->>'light' as new from shapes.observations order by count desc",
    )
    assert [tuple(row.values()) for row in found] == [("low", 800, 10, None), (None, 3, 10, "fog"), (None, 1, 10, None)]
    with pytest.raises(hone.HoneError, match="weather"):
        client.observe("shapes", [{"weather": "fog"}])
    client.observe("shapes", [{"light": "low", "observed_at": day}], source="camera")
    with hone.Run(server.url, space="shapes", model="seen@1", observed_by="field") as run:
        run.log({"example": "a", "scenario": {"light": "day"}, "correct": True})
    seen = client.sql(
        "select source, example, light, observed_from::date = '2025-01-05' as then from shapes.observations "
        "where source in ('camera', 'field') order by source",
    )
    assert [tuple(row.values()) for row in seen] == [("camera", None, "low", True), ("field", "a", "day", False)]


def test_what_takes_long(server: Server) -> None:
    client = server.client
    dark = {"name": "dark", "from": "made", "where": {"light": "low"}}
    published = client.operate({"publish": dark})
    assert published["created"]
    assert 0 < published["samples"] < 1200
    assert not client.operate({"publish": dark})["created"]
    last = client.get("/v1/operations")["operations"][-1]
    assert (last["kind"], last["dataset"], last["state"]) == ("publish", "dark", "done")
    with pytest.raises(hone.HoneError, match="there is no factor") as refused:
        client.operate({"publish": {"name": "none", "from": "made.eval", "where": {"light": "low", "glove": "no"}}})
    assert refused.value.status == 422


def test_server_of_the_environment(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HONE_SERVER", f"127.0.0.1:{server.port}/")
    assert hone.Client().server == server.url
    assert hone.Client().status()["role"] == "leader"
    monkeypatch.delenv("HONE_SERVER")
    assert hone.Client().server == "http://127.0.0.1:7070"


def test_waiting_for_rounds(server: Server) -> None:
    client = server.client
    server.campaign("waiting", line="waiter", samples=200, rounds=2)
    first = client.wait_for_round("waiting", 1, timeout=60)
    assert first == hone.Round("waiting", 1, "waiting@1", "waiting.eval@1")
    with pytest.raises(hone.Unavailable, match="round 2 of campaign waiting is not published after"):
        client.wait_for_round("waiting", 2, timeout=0.1)
    with pytest.raises(hone.HoneError, match="will never be published"):
        client.wait_for_round("waiting", 3, timeout=60)
    seen = []
    for round in client.rounds("waiting"):
        seen.append(round.number)
        with hone.Run(server.url, space="shapes", model=f"waiter@{round.number}", eval_set=round.eval_dataset) as run:
            run.log({"sample": s, "correct": True} for s in hone.dataset(round.eval_dataset, server=server.url))
    assert seen == [1, 2]
    with pytest.raises(hone.HoneError, match="nope") as error:
        next(client.rounds("nope"))
    assert error.value.status == 404


def test_a_round_posts_to_the_server_that_published_it(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HONE_SERVER", "ftp://unusable")  # a default client raises before it connects
    server.campaign("bound", line="bound", samples=80, rounds=4)
    client = hone.Client(server.url)
    ways: list[Callable[[hone.Round], hone.Run]] = [
        lambda r: r.run(),
        lambda r: client.wait_for_round("bound", r.number).run(),
        lambda r: pickle.loads(pickle.dumps(r)).run(),
        lambda r: hone.Round("bound", r.number).run(server=server.url),
    ]

    for round, open_run in zip(client.rounds("bound"), ways, strict=True):
        data = hone.dataset(round.dataset, client=client)
        with open_run(round) as run:
            run.log_scores(data, range(len(data)))
        assert client.sealed(round.model)


def test_a_round_is_a_value_without_credentials(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    server.campaign("value", line="value", samples=20, rounds=1)
    client = hone.Client(server.url.replace("://", "://ann:secret@"), token="secret")
    round = client.wait_for_round("value", 1, timeout=60)
    plain = hone.Round("value", 1, round.dataset, round.eval_dataset)

    assert {round, pickle.loads(pickle.dumps(round))} == {plain}
    assert repr(round) == repr(plain)
    assert dataclasses.asdict(round) == dataclasses.asdict(plain)
    assert b"secret" not in pickle.dumps(round)

    monkeypatch.setenv("HONE_SERVER", server.url)  # may differ when a checkpoint is loaded
    assert server.url.encode() not in pickle.dumps(hone.Client().wait_for_round("value", 1))


def test_a_job_of_hone_run_names_nothing_and_can_restart(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HONE_SERVER", server.url)
    monkeypatch.delenv("HONE_CAMPAIGN", raising=False)
    with pytest.raises(hone.HoneError, match="start this job with hone run"):
        next(hone.Client().rounds())
    monkeypatch.setenv("HONE_CAMPAIGN", "own")
    monkeypatch.setattr("hone._campaigns.client.CHECK_INTERVAL", 0.5)
    server.campaign("own", line="own", samples=40, rounds=2)
    with pytest.raises(hone.HoneError, match="own@1 is not sealed: post its scores and outcomes"):
        list(hone.Client().rounds())  # this would wait for ever

    for examples in (3, 5):  # the second job finds both versions sealed
        for round in hone.Client().rounds():
            data = hone.dataset(round.dataset)
            with round.run(eval_set="test") as run:
                run.log_scores(data, range(len(data)))
                run.log({"example": n, "correct": True} for n in range(examples))
            with pytest.raises(hone.HoneError, match="in one block"):
                round.run()
    models = [m for m in server.client.get("/v1/models")["models"] if m["model_line"] == "own"]
    assert [(m["version"], m["sealed"], m["rows"], m["scores"], m["trained_on"]) for m in models] == [
        ("1", True, 3, 20, "own@1"),
        ("2", True, 3, 40, "own@2"),
    ]


def test_a_closed_campaign_has_no_more_rounds(server: Server) -> None:
    server.campaign("closing", line="closer", samples=200, rounds=2)
    server.hone("campaign", "close", "closing", "--reason", "a test")
    assert [round.number for round in server.client.rounds("closing", start=2)] == []


def test_the_last_round_of_a_closed_campaign(server: Server) -> None:
    client = server.client
    server.campaign("ending", line="ender", samples=12_000, rounds=2)
    wait_until(lambda: client.campaign("ending"), lambda campaign: campaign["committed"] > 0)
    server.hone("campaign", "close", "ending")
    assert [round.dataset for round in client.rounds("ending")] == ["ending@1"]


def test_a_question_is_asked_again_while_nobody_answers(server: Server) -> None:
    with proxy(server.port, lambda n, answer: b"" if n < 2 else answer) as network:
        assert hone.Client(network.url).status()["role"] == "leader"
    with pytest.raises(hone.Unavailable, match=r"no server answers at http://127\.0\.0\.1:9"):
        hone.Client("127.0.0.1:9", patience=0.2).status()


def test_a_round_is_waited_for_through_an_outage(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    """A server that has answered is started again; one that never did is missing."""
    server.campaign("outage", line="out", samples=200)
    server.client.wait_for_round("outage", 1, timeout=60)
    monkeypatch.setattr("hone._http.transport.PATIENCE", 0.1)
    monkeypatch.setattr("hone._http.transport.RESTART_PATIENCE", 0.1)
    with proxy(server.port, lambda n, answer: b"" if 0 < n < 12 else answer) as network:
        client = hone.Client(network.url)
        client.status()
        assert client.wait_for_round("outage", 1).dataset == "outage@1"
        assert network.count > 12
    with pytest.raises(hone.Unavailable):
        hone.Client("127.0.0.1:9").wait_for_round("outage", 1)
    with proxy(server.port, lambda n, answer: b"" if n else answer) as network:
        client = hone.Client(network.url)
        client.status()
        with pytest.raises(hone.Unavailable):
            client.wait_for_round("outage", 1, timeout=0.3)


def test_the_numbers_of_a_seeded_job_are_its_own(server: Server) -> None:
    random.seed(7)
    before = random.getstate()
    server.client.status()
    list(hone.dataset("made.eval@1", server=server.url).shuffle(1))
    assert random.getstate() == before


def test_a_refusal_that_comes_before_all_was_sent(server: Server) -> None:
    with pytest.raises(hone.HoneError, match="large") as refused:
        hone.Client(server.url, patience=0).post("/v1/sql", {"query": "x" * (64 << 20)})
    assert refused.value.status == 413


def test_an_answer_that_is_no_json(server: Server) -> None:
    with (
        proxy(server.port, lambda _, __: b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n<a>") as network,
        pytest.raises(hone.HoneError, match="malformed response"),
    ):
        hone.Client(network.url).status()


def test_a_request_follows_the_leader(server: Server) -> None:
    moved = f"HTTP/1.1 307 Temporary Redirect\r\nLocation: {server.url}/v1/sql\r\nContent-Length: 0\r\n\r\n".encode()
    with proxy(server.port, lambda _, __: moved) as network:
        assert hone.Client(network.url).sql("select 7 as n") == [{"n": 7}]


def test_problem_documents() -> None:
    document = {
        "title": "Unprocessable Entity",
        "status": 422,
        "detail": "nothing of the post was counted: 2 mistakes",
        "errors": [
            {
                "location": "row 1, column light",
                "message": '"lo" is not a level (of three (3)) (did you mean "low" (dim)?)',
            },
            {"location": "query.model", "message": "no model(version)"},
            {"message": "alone"},
        ],
    }
    error = problem(422, "application/problem+json", json.dumps(document).encode())
    assert (error.status, error.field) == (422, "row 1, column light")
    assert error.problem == '"lo" is not a level (of three (3))'
    assert error.remedy == 'did you mean "low" (dim)?'
    assert [str(m) for m in error.mistakes][1:] == ["query.model: no model(version)", "alone"]
    assert str(error).splitlines()[0] == document["detail"]
    assert type(problem(503, "", b"")) is hone.Unavailable


def test_answers_of_a_proxy() -> None:
    for status, headers, body, want in (
        (502, {}, "<html>\n<title>502 Bad  Gateway</title>", "instead of a Hone response: '502 Bad Gateway'"),
        (413, {}, "<h1>Too large</h1>", "client_max_body_size"),
        (504, {}, "upstream request timeout", "proxy_read_timeout"),
        (401, {}, "", "HONE_TOKEN"),
        (302, {"Location": "https://u:p@sso/"}, "", "redirected to ...@sso/"),
    ):
        assert want in str(problem(status, "text/html", body.encode(), headers))
    for header, least, most in (("7", 7, 7), (formatdate(time.time() + 60, usegmt=True), 50, 60), ("soon", 0, 0)):
        error = problem(429, "", b"", {"retry-after": header})
        assert isinstance(error, hone.Unavailable)
        assert least <= error.retry_after <= most


def test_a_web_page_is_no_answer(server: Server) -> None:
    page = b"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 22\r\n\r\n<title>Sign in</title>"
    with (
        proxy(server.port, lambda _, __: page) as network,
        pytest.raises(hone.HoneError, match="got a web page instead of a Hone response: 'Sign in'"),
    ):
        hone.Client(network.url).status()


def test_any_answer_is_an_error_of_ours() -> None:
    rng = random.Random(0)
    for kind in ("application/json", "text/html"):
        for body in (
            b"",
            b"null",
            b"[1]",
            b'{"errors":7,"detail":[]}',
            b'{"errors":[7,{}]}',
            b"[" * 100_000,
            b"x" * 1000,
        ):
            assert 0 < len(str(problem(500, kind, body))) < 300
    for _ in range(500):
        assert str(problem(500, "application/json", rng.randbytes(rng.randrange(50))))


def test_a_change_has_an_author(new_server: Callable[[], Server], monkeypatch: pytest.MonkeyPatch) -> None:
    server = new_server()
    monkeypatch.setenv("HONE_AUTHOR", "Zoë")

    server.client.post("/v1/spaces/shapes/label-requests", {"name": "authored", "examples": ["a"]})

    assert "Zoë" in server.hone("sql", "SELECT author FROM audit WHERE operation = 'request-labels'")
