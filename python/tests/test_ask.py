"""Round.ask and hone label, through a real server."""

import json
import logging
import re
import signal
import subprocess
import xml.etree.ElementTree as ET
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from pathlib import Path
from queue import Queue
from threading import Thread
from typing import Any

import pytest

import hone
from servers import CAMPAIGN, ROOT, Server

np = pytest.importorskip("numpy")

TIMEOUT = 120
EXPORTS = ROOT / "cmd" / "cli" / "labelcmd" / "testdata"
PARTS = ["bolt", "nut", "washer & <ring>"]


@pytest.fixture(scope="module")
def served(new_server: Callable[[], Server]) -> Server:
    """A server with the campaign "asks", whose quota is by shape. Each test uses a round of its own."""
    server = new_server()
    document = server.directory / "asks.yaml"
    document.write_text(CAMPAIGN.format(name="asks", line="asks", samples=600, rounds=20) + "quota_by: shape\n")
    server.hone("campaign", "create", str(document))
    return server


@pytest.fixture(autouse=True)
def _environment(served: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HONE_SERVER", served.url)


@contextmanager
def waiting(round: hone.Round, *arguments: Any, **options: Any) -> Iterator[Future[dict[str, Any]]]:
    """Calls ask in a thread, and enters the block once it has logged that it waits."""
    labels: Future[dict[str, Any]] = Future()
    events: Queue[str] = Queue()

    def ask() -> None:
        try:
            labels.set_result(round.ask(*arguments, **options))
        except Exception as error:
            labels.set_exception(error)
        events.put("ended")

    handler = logging.Handler()
    handler.emit = lambda record: events.put(record.getMessage())
    logging.getLogger("hone").addHandler(handler)
    Thread(target=ask, daemon=True).start()
    try:
        assert events.get(timeout=TIMEOUT).startswith("waiting for"), labels.result(0)
    finally:
        logging.getLogger("hone").removeHandler(handler)
    yield labels


def answer(server: Server, request: str, rows: str, *flags: str) -> str:
    file = server.directory / "answers.csv"
    file.write_text("example,label\n" + rows)
    return server.hone("label", "import", request, str(file), *flags)


def test_answers_come_in_parts_and_across_a_restart_of_the_server(served, tmp_path, caplog):
    with waiting(hone.Round("asks", 1), [np.str_("c.png"), Path("in/a.png"), np.int64(7)]) as labels:
        assert "Recorded 1 new label; 2 of 3 still open" in answer(served, "asks@1", "c.png,\n7,ring\n")
        served.kill()
        served.start()
        served.hone("label", "export", "asks@1", str(tmp_path / "rest.csv"))
        assert (tmp_path / "rest.csv").read_text("utf-8-sig") == 'example,label\n"c.png",\n"in/a.png",\n'
        assert not labels.done()
        answer(served, "shapes/asks@1", "in/a.png,none of these\nc.png,Disc\n")
        assert list(labels.result(TIMEOUT).items()) == [("c.png", "disc"), ("in/a.png", None), ("7", "ring")]
    assert caplog.text.count(f"waiting for 3 labels: open {served.url}/labels/shapes/asks@1") == 1
    assert re.search(r"asks@1 +shapes +3 +0", served.hone("label", "list"))


def test_a_restarted_job_gets_each_request_of_the_round_again(served):
    round = hone.Round("asks", 2)
    for request, name in (("asks@2", "first"), ("asks@2.2", "second")):
        with waiting(round, [name], classes=range(3)) as labels:
            answer(served, request, f"{name},2.0\n")
            assert labels.result(TIMEOUT) == {name: 2}

    restarted = hone.Round("asks", 2)
    assert restarted.ask(["other"], classes=range(3)) == {"first": 2}
    assert restarted.ask(["other"], classes=range(3)) == {"second": 2}


def test_another_round_reuses_labels_unless_their_class_is_gone(served):
    with waiting(hone.Round("asks", 3), ["known"]):
        answer(served, "asks@3", "known,bar\n")
    assert hone.Round("asks", 4).ask(["known"]) == {"known": "bar"}
    with pytest.raises(hone.HoneError, match="known has the label 'bar', which is not one of the classes"):
        hone.Round("asks", 5).ask(["known"], classes=["cat"])


def test_ranks_that_chose_other_examples_get_the_same_labels(served):
    with (
        waiting(hone.Round("asks", 6), ["of rank 0"]) as first,
        waiting(hone.Round("asks", 6), ["of rank 1"]) as second,
    ):
        answer(served, "asks@6", "of rank 0,bar\n")
        assert first.result(TIMEOUT) == second.result(TIMEOUT) == {"of rank 0": "bar"}


def test_people_who_disagree_need_an_overrule(served):
    with waiting(hone.Round("asks", 7), ["contested"]):
        answer(served, "asks@7", "contested,bar\n", "--author", "first")
    with pytest.raises(AssertionError, match=r'first answered the class "bar", but second answers.*--overrule'):
        answer(served, "asks@7", "contested,ring\n", "--author", "second")
    answer(served, "asks@7", "contested,ring\n", "--author", "second", "--overrule")
    assert hone.Round("asks", 7).ask(["contested"]) == {"contested": "ring"}


def test_a_disagreement_does_not_block_the_other_answers(served):
    names = ["five/a", "five/b", "five/c"]
    with waiting(hone.Round("asks", 20), names) as labels:
        answer(served, "asks@20", "five/b,bar\n", "--author", "first")
        with pytest.raises(AssertionError, match="the other answers were recorded"):
            answer(served, "asks@20", "five/a,ring\nfive/b,ring\nfive/c,ring\n", "--author", "second")
        assert list(labels.result(TIMEOUT).values()) == ["ring", "bar", "ring"]


def test_overrule_keeps_a_correction_until_a_new_table_restores_the_answer(served):
    with waiting(hone.Round("asks", 21), ["six/a"]):
        import_project(served, "asks@21", {"six/a": "bar"})
    answer(served, "asks@21", "six/a,ring\n", "--author", "reviewer", "--overrule")

    notes = import_project(served, "asks@21", {"six/a": "bar"}, "--overrule")
    assert "corrected later" in notes
    assert "would replace" not in notes
    assert hone.Round("asks", 21).ask(["six/a"]) == {"six/a": "ring"}

    answer(served, "asks@21", "six/a,bar\n", "--author", "label-studio:1", "--overrule")
    assert hone.Round("asks", 21).ask(["six/a"]) == {"six/a": "bar"}


def test_a_file_with_an_unknown_class_records_nothing(served):
    with waiting(hone.Round("asks", 8), ["p", "q"]):
        with pytest.raises(AssertionError, match='line 3: request asks@8 has no class "rnig"'):
            answer(served, "asks@8", "p,bar\nq,rnig\n")
        assert "Recorded 2 new labels" in answer(served, "asks@8", "p,bar\nq,ring\n")


def test_invalid_and_empty_requests_do_not_wait():
    round = hone.Round("asks", 9)
    with pytest.raises(TypeError, match="pass a list"):
        round.ask("a.png")
    with pytest.raises(hone.HoneError, match='no imported dataset "nowhere"'):
        round.ask(["a.png"], pool="nowhere@1")
    assert round.ask([]) == {}


def test_imported_samples_have_their_names_and_generated_ones_their_digests(served, server, tmp_path):
    (tmp_path / "note.txt").write_text("a real example")
    served.hone("import", str(tmp_path), "--space", "shapes", "--name", "pool")
    real = next(iter(hone.dataset("pool@1")))
    made = next(iter(hone.dataset("made@1", client=server.client)))
    with waiting(hone.Round("asks", 10), [real, made], pool="pool@1") as labels:
        answer(served, "asks@10", f"{real.example},bar\n{made.digest},ring\n")
        assert labels.result(TIMEOUT) == {real.example: "bar", made.digest: "ring"}
    assert served.client.get("/v1/spaces/shapes/label-requests/asks@10/examples")["dataset"] == "pool"


def from_label_studio(server: Server, number: int, tool: str, folder: Path, rest: str = "") -> list[Any]:
    """Asks for the examples of a real export, checks that Hone writes its tasks, and imports it."""
    exported = [task["data"] for task in json.loads((EXPORTS / f"{tool}.json").read_text())]
    request = f"asks@{number}"
    with waiting(hone.Round("asks", number), [task["example"] for task in exported], classes=PARTS) as labels:
        server.hone("label", "export", request, str(folder / "tasks.json"), "--tool", tool)
        assert json.loads((folder / "tasks.json").read_text()) == exported
        offered = [element.get("value") for element in ET.parse(folder / "tasks.xml").findall("*/*")]
        assert offered == [*PARTS, "none of these"]

        server.hone("label", "import", request, str(EXPORTS / f"{tool}.json"))
        stored = server.client.get(f"/v1/spaces/shapes/label-requests/{request}/examples")
        assert stored["examples"][0]["author"] == "label-studio:1"
        assert stored["open"] == rest.count("\n")
        if rest:
            answer(server, request, rest)
        return list(labels.result(TIMEOUT).values())


def test_label_studio_choices_leave_skipped_and_empty_tasks_open(served, tmp_path):
    labels = from_label_studio(served, 11, "choices", tmp_path, rest="choices/4.png,nut\nchoices/5.png,nut\n")
    assert labels == ["bolt", "washer & <ring>", None, "nut", "nut"]


def test_label_studio_rectangles_are_boxes(served, tmp_path):
    labels = from_label_studio(served, 12, "rectangle", tmp_path)
    # The nut is 10 x 4 pixels, and turned by 90 degrees around its corner at 20, 2.
    boxes = [{"class": "bolt", "box": [10, 2, 20, 4]}, {"class": "nut", "box": [16, 2, 4, 10]}]
    assert labels == [boxes, [], None]
    matched = hone.match_boxes([[box | {"score": 1} for box in boxes], [], []], labels, classes=PARTS, sizes=(40, 20))
    assert [row["correct"] for row in matched.outcomes] == [True] * 3


def test_label_studio_polygons_are_masks(served, tmp_path):
    labels = from_label_studio(served, 13, "polygon", tmp_path)
    nut = np.zeros((20, 40), int)
    nut[2:6, 10:30] = 2
    assert (labels[0] == nut).all()
    matched = hone.match_masks([nut, nut], labels, classes=["background", *PARTS])
    outcomes = [(row["object"], row["correct"]) for row in matched.outcomes]
    assert outcomes == [("true:nut:0", True), ("false:nut:0", False)]


def test_label_studio_brush_strokes_are_masks(served, tmp_path):
    bolt = np.zeros((20, 40), int)
    bolt[2:6, 10:30] = bolt[10, 3] = 1  # and not the faint pixel at 12, 5
    assert (from_label_studio(served, 14, "brush", tmp_path)[0] == bolt).all()


def import_project(server: Server, request: str, choices: dict[str, str], *flags: str) -> str:
    """Imports the export of a Label Studio project with these answers, and returns the command's notes."""
    tasks = [
        {
            "id": number,
            "data": {"example": example},
            "annotations": [{"completed_by": 1, "result": [{"type": "choices", "value": {"choices": [choice]}}]}],
        }
        for number, (example, choice) in enumerate(choices.items(), 1)
    ]
    file = server.directory / "project.json"
    file.write_text(json.dumps(tasks))
    command = [server.binary, "label", "import", request, file, *flags]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=TIMEOUT).stderr


def test_a_project_serves_a_later_round_with_other_classes(served):
    first = {"one/a": "cat", "one/b": "none of these"}
    with waiting(hone.Round("asks", 15), first, classes=["cat"]):
        import_project(served, "asks@15", first)
    with waiting(hone.Round("asks", 16), ["one/c"], classes=["dog"]) as labels:
        assert import_project(served, "asks@16", first | {"one/c": "dog"}) == ""
        assert labels.result(TIMEOUT) == {"one/c": "dog"}


def test_a_projects_old_tasks_neither_undo_a_correction_nor_block_a_round(served):
    with waiting(hone.Round("asks", 17), ["two/a"]):
        answer(served, "asks@17", "two/a,ring\n")
    with waiting(hone.Round("asks", 18), ["two/b"]):
        notes = import_project(served, "asks@18", {"two/a": "bar", "erased": "bar", "two/b": "bar"}, "--overrule")
    assert '"two/a" (task 1), "erased" (task 2).' in notes
    assert hone.Round("asks", 17).ask(["two/a"]) == {"two/a": "ring"}


def test_a_project_without_a_known_answer_is_rejected(served):
    served.client.post("/v1/spaces/shapes/label-requests", {"name": "three", "examples": ["three/a"]})
    with pytest.raises(subprocess.CalledProcessError) as failure:
        import_project(served, "three", {"elsewhere": "bar"})
    assert 'task 1: request three has no example "elsewhere"' in failure.value.stderr


def test_an_import_names_the_labels_that_it_replaces(served):
    with waiting(hone.Round("asks", 19), ["four/a", "four/b"]):
        import_project(served, "asks@19", {"four/a": "bar", "four/b": "bar"})
    notes = import_project(served, "asks@19", {"four/a": "bar", "four/b": "ring"})
    assert 'would replace a stored label: "four/b" (task 2).' in notes


JOB = """import os, hone
for round in hone.Client().rounds():
    if os.environ["HONE_ARM"] == "hone" and round.number == 1:
        print("got", round.ask([f"x{os.getpid()}", "y"]))
    with round.run() as run:
        run.log([{"example": n, "correct": n < 60} for n in range(100)], eval_set="test")
"""

GENERATOR = """import hone
@hone.generator(version="1", outputs=["text.txt"])
def make(draft):
    return {"text.txt": str(draft.seed)}
hone.serve(make)
"""


def test_hone_run_announces_labels_and_they_can_be_imported_while_it_is_stopped(binary, tmp_path, monkeypatch):
    monkeypatch.delenv("HONE_SERVER")
    monkeypatch.chdir(tmp_path)
    Path("space.yaml").write_text("{name: s, factors: [{name: kind, levels: [a, b]}]}")
    Path("campaign.yaml").write_text("{name: c, space: s, generator: g, samples: 20, rounds: 2, quota_by: kind}")
    Path("generator.py").write_text(GENERATOR)
    Path("train.py").write_text(JOB)
    run = [binary, "run", "--listen", "127.0.0.1:0"]

    with subprocess.Popen(run, stderr=subprocess.PIPE, text=True) as first:
        try:
            notes = ""
            while "hone label import" not in notes:
                line = first.stderr.readline()
                assert line, notes
                notes += line
            assert re.search(r"waits for 2 labels. Open http://\S+/labels/s/\S+\.hone@1", notes)
            subprocess.run([binary, *re.search("hone (label export .*)", notes)[1].split()], check=True)
        finally:
            first.send_signal(signal.SIGINT)
            notes += first.stderr.read()
    assert notes.count("hone label export") == 1

    (table,) = Path().glob("*.csv")
    name = re.search(r"x\d+", table.read_text())[0]
    table.write_text(table.read_text().replace(",\n", ",b\n"))
    subprocess.run([binary, "label", "import", table], check=True, timeout=TIMEOUT)

    second = subprocess.run(run, capture_output=True, text=True, check=True, timeout=5 * TIMEOUT)
    assert f"got {{'{name}': 'b', 'y': 'b'}}" in second.stderr
    assert "hone label export" not in second.stderr
