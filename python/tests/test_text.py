"""examples/text against a mock of a chat API, which at first answers only 429."""

import csv
import json
import os
import random
import re
import shlex
import subprocess
import sys
import threading
import urllib.request
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

import hone
from projects import Project
from servers import ROOT, Server, wait_until

os.environ["HF_HUB_OFFLINE"] = os.environ["HF_DATASETS_OFFLINE"] = "1"  # before they are imported
PYTHON = shlex.quote(sys.executable)
REASONED = {"completion_tokens": 4, "total_tokens": 110}
ROUNDS = "samples: 40\nrounds: 2\nquota_by: task"
LISTED = (ROOT / "examples/text/campaign.yaml").read_text().replace(ROUNDS, "make: [{count: 12}]")
"""The example's campaign, without rounds that wait for a model."""


class Endpoint(ThreadingHTTPServer):
    """Limits the first requests of the generator and of the judge, cuts off some answers, and rates some low."""

    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.lock, self.seen, self.billed = threading.Lock(), Counter[str](), Counter[str]()
        self.unpaid: str | None = None
        """Whose quota is exhausted: "" for the generator, or "judge."."""
        self.fault: Callable[[dict[str, Any]], tuple[int, dict[str, Any]] | None] = lambda _: None
        """May give a request another status and body."""

    def answer(self, request: dict[str, Any]) -> dict[str, Any]:
        who = "judge." if "response_format" in request else ""
        with self.lock:
            self.seen[who] += 1
            if self.seen[who] <= 10 or who == self.unpaid:
                code = "insufficient_quota" if who == self.unpaid else "rate_limit_exceeded"
                return {"error": {"message": "Not now.", "code": code}}
            text = " ".join(f"{random.getrandbits(20):x}" for _ in range(12)) + " Grüße <b>"
            if who:
                text = json.dumps({"rating": 1 if self.seen[who] in (11, 12) else 5})
            self.billed.update({who + "calls": 1, who + "input_tokens": 100, who + "output_tokens": 10})
            finish = "length" if not who and self.seen[who] == 15 else "stop"
        return {
            "choices": [{"finish_reason": finish, "message": {"role": "assistant", "content": text}}],
            # The generator's model reasons for 6 tokens, which only the total includes.
            "usage": {"prompt_tokens": 100, **({"completion_tokens": 10} if who else REASONED)},
        }


class Handler(BaseHTTPRequestHandler):
    server: Endpoint

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status, answer = self.server.fault(request) or (None, self.server.answer(request))
        self.send_response(status or (429 if "error" in answer else 200))
        self.send_header("Retry-After-Ms", "1")  # shortens the client's own retries
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    def log_message(self, *_: Any) -> None:
        pass


@contextmanager
def mock_api() -> Iterator[Endpoint]:
    with Endpoint() as mock:
        threading.Thread(target=mock.serve_forever).start()
        try:
            yield mock
        finally:
            mock.shutdown()


@pytest.fixture(scope="module")
def endpoint() -> Iterator[Endpoint]:
    with mock_api() as mock:
        yield mock


@pytest.fixture(scope="module")
def served(binary: str, endpoint: Endpoint, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A server on which the example's campaign has ended."""
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("PYTHONPATH", str(ROOT / "python" / "src"))
        environment.setenv("OPENAI_BASE_URL", f"http://127.0.0.1:{endpoint.server_port}")
        environment.setenv("OPENAI_API_KEY", "none")
        server = Server(binary, tmp_path_factory.mktemp("text"), "--gate-cmd", f"judge={PYTHON} examples/text/judge.py")
        try:
            server.start()
            server.hone("asset", "import", "examples/text/seeds.csv")
            server.hone("space", "put", "examples/text/space.yaml")
            server.work("--generator-cmd", f"writer={PYTHON} examples/text/generator.py")
            document = tmp_path_factory.mktemp("listed") / "campaign.yaml"
            document.write_text(LISTED)
            server.hone("campaign", "create", str(document))
            server.client.wait_for_round("chats", 1, timeout=120)
            yield server
        finally:
            server.stop()


def run_project(
    binary: str,
    folder: Path,
    fault: Callable[[dict[str, Any]], Any] = lambda _: None,
    *,
    trains: bool = False,
    keys: str = "",
) -> tuple[subprocess.CompletedProcess[str], Endpoint]:
    with mock_api() as mock:
        mock.seen.update({"": 20, "judge.": 20})  # past its rate limit and its bad answers
        mock.fault = fault
        project = Project("text", binary, folder)
        if trains:
            project.edit("campaign.yaml", "samples: 40", "samples: 12")
        else:
            (project.folder / "campaign.yaml").write_text(keys + LISTED)
            settings = project.folder / "hone.yaml"
            settings.write_text(settings.read_text().partition("train:")[0])
        return project.run(OPENAI_BASE_URL=f"http://127.0.0.1:{mock.server_port}", OPENAI_API_KEY="none"), mock


def test_random_words_end_with_a_verdict_of_no_gain(binary: str, tmp_path: Path) -> None:
    done, _ = run_project(binary, tmp_path, trains=True)

    assert done.returncode == 0, done.stderr
    verdict = json.loads(done.stdout)
    assert verdict["conclusion"] != "better"
    assert verdict["accuracy"] == verdict["control_accuracy"] == 0.25


@pytest.mark.large
def test_the_project_ends_with_judged_conversations_despite_server_errors(binary: str, tmp_path: Path) -> None:
    statuses = iter([500, *80 * [504]])  # more than the client retries by itself

    def outage(_: dict[str, Any]) -> Any:
        status = next(statuses, None)
        return status and (status, {"error": {"message": "The model is unreachable."}})

    # The outage ends after a number of calls, which small first units would take minutes to make.
    done, mock = run_project(binary, tmp_path, outage, keys="unit_size: 12\n")

    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["dataset"] == "chats@1"
    assert (mock.billed["calls"], mock.billed["judge.calls"]) == (24, 12)


@pytest.mark.parametrize(
    "refusal",
    [
        (200, {"choices": [{"finish_reason": "content_filter", "message": {"content": "Dear"}}]}),
        (400, {"error": {"message": "The prompt was filtered.", "code": "content_filter"}}),
    ],
    ids=["filtered answer", "filtered prompt"],
)
@pytest.mark.large
def test_a_refused_level_shortens_the_dataset_and_is_named(binary: str, tmp_path: Path, refusal: Any) -> None:
    done, _ = run_project(binary, tmp_path, lambda request: refusal if "this travel company" in str(request) else None)

    assert done.returncode == 0, done.stderr
    result = json.loads(done.stdout)
    assert result["dataset"] == "chats@1"
    assert re.search(r"most of all at domain=travel \((\d+) of \1\)", " ".join(result["warnings"]))


@pytest.mark.parametrize("is_judge", [False, True], ids=["generator", "gate"])
@pytest.mark.large
def test_a_rejected_setting_ends_the_run_without_retries(binary: str, tmp_path: Path, is_judge: bool) -> None:
    rejected = []

    def reject(request: dict[str, Any]) -> Any:
        if ("response_format" in request) != is_judge:
            return None
        rejected.append(request)
        return 400, {"error": {"message": "This model has no temperature."}}

    done, _ = run_project(binary, tmp_path, reject)

    assert done.returncode == 1
    assert "This model has no temperature." in done.stdout + done.stderr
    assert len(rejected) <= 2 * 12


def test_a_missing_endpoint_is_named() -> None:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("OPENAI_")}
    environment["PYTHONPATH"] = str(ROOT / "python" / "src")
    command = [sys.executable, ROOT / "examples" / "text" / "endpoint.py"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert done.stderr.startswith("there is no endpoint: set OPENAI_BASE_URL")


def test_only_bad_answers_cost_attempts(served: Server) -> None:
    state = served.client.campaign("chats")
    assert (state["committed"], state["abandoned"]) == (12, 0)
    rows = served.client.sql("select reason from support.verdicts")
    reasons = sorted(row["reason"].partition(" (")[0] for row in rows)
    assert reasons == ["the generator failed: Declined: the answer is cut off", *2 * ["the judge rated it 1"]]


def test_usage_is_what_the_endpoint_billed(served: Server, endpoint: Endpoint) -> None:
    usage = served.client.campaign("chats")["usage"]
    assert {used["name"]: used["amount"] for used in usage} == endpoint.billed
    calls = endpoint.billed["calls"] + endpoint.billed["judge.calls"]
    assert sum(used.get("money", 0) for used in usage) == pytest.approx(calls * (100 * 0.15 + 10 * 0.60) / 1e6)
    assert f"{endpoint.billed['calls']} calls (no price)" in served.hone("campaign", "show", "chats")


def test_the_report_shows_conversations_and_usage(served: Server, tmp_path: Path) -> None:
    served.hone("report", "chats", "--to", str(tmp_path / "report.html"))
    page = (tmp_path / "report.html").read_text()
    assert "Grüße &lt;b&gt;" in page
    assert "judge.input_tokens" in page


def test_factors_have_the_names_of_built_in_columns(served: Server) -> None:
    """The factors are called domain, task, length and source, and outcomes still have a task of their own."""
    samples = list(hone.dataset("chats@1", server=served.url))
    with hone.Run(space="support", model="assistant@1", task="answer", server=served.url) as run:
        for sample in samples:
            run.log({"sample": sample, "correct": sample.scenario["task"] != "complaint"})
    rows = served.client.sql(
        "select task, task_2, count(*) as n, bool_and(correct) as ok from support.outcomes group by all",
    )
    tasks = Counter(sample.scenario["task"] for sample in samples)
    assert {tuple(row.values()) for row in rows} == {(t, "answer", n, t != "complaint") for t, n in tasks.items()}
    rows = served.client.sql("select domain, length, length_2 > 0 as has_bytes from support.samples")
    made = Counter((sample.scenario["domain"], sample.scenario["length"], True) for sample in samples)
    assert Counter(tuple(row.values()) for row in rows) == made


def test_each_conversation_has_a_seed_document_of_its_domain(served: Server) -> None:
    with open(ROOT / "examples" / "text" / "seeds.csv") as table:
        domains = {row["text"]: row["domain"] for row in csv.DictReader(table)}
    for sample in hone.dataset("chats@1", server=served.url):
        system = json.loads(sample.members["messages.json"])[0]["content"]
        assert [domain for facts, domain in domains.items() if facts in system] == [sample.scenario["domain"]]


def export(server: Server, to: Path, form: str) -> str:
    server.hone("dataset", "export", "chats", "--format", form, "--to", str(to / form))
    return str(to / form)


@pytest.mark.parametrize("tool", ["pandas", "polars"])
def test_parquet_has_text(served: Server, tmp_path: Path, tool: str) -> None:
    chats = pytest.importorskip(tool).read_parquet(export(served, tmp_path, "parquet"))["messages_json"].to_list()
    assert all(isinstance(chat, str) and json.loads(chat)[-1]["role"] == "assistant" for chat in chats)


def test_datasets_and_trl_read_messages(served: Server, tmp_path: Path) -> None:
    datasets, trl = pytest.importorskip("datasets"), pytest.importorskip("trl")
    chats, options = export(served, tmp_path, "jsonl"), {"split": "train", "cache_dir": str(tmp_path / "cache")}
    with_card = datasets.load_dataset(chats, **options)
    without = datasets.load_dataset("json", data_files=f"{chats}/*.jsonl", **options)
    assert list(with_card["messages"]) == list(without["messages"])
    assert [message["role"] for message in with_card[11]["messages"]] == ["system", "user", "assistant"]
    assert with_card.features["hone"]["scenario"]["length"].names == ["short", "long"]
    assert trl.is_conversational(with_card[0])


@pytest.mark.parametrize("who", ["", "judge."], ids=["generator", "gate"])
def test_an_exhausted_quota_pauses_the_campaign(served: Server, endpoint: Endpoint, tmp_path: Path, who: str) -> None:
    name, document = f"unpaid-{len(who)}", tmp_path / "campaign.yaml"
    document.write_text(LISTED.replace("name: chats", f"name: {name}"))
    endpoint.unpaid = who
    served.hone("campaign", "create", str(document))
    wait_until(lambda: served.client.campaign(name), lambda campaign: campaign["state"] == "paused")
    with urllib.request.urlopen(served.url + "/v1/attention") as response:
        assert "API quota exhausted" in response.read().decode()
    endpoint.unpaid = None
    served.hone("campaign", "resume", name)
    served.client.wait_for_round(name, 1, timeout=120)
    query = f"select count(*) as n, max(attempt) as attempt from support.samples where campaign = '{name}'"
    assert list(served.client.sql(query)) == [{"n": 12, "attempt": 0}]
