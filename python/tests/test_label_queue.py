"""A nightly job asks for labels and goes on: request_labels, answers, hone label and the expiry of versions."""

import csv
import hashlib
import io
import json
import subprocess
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

import hone
from servers import Server, wait_until

Image = pytest.importorskip("PIL.Image")
pyarrow = pytest.importorskip("pyarrow")

CLASSES = ["bolt", "nut"]
TIMEOUT = 60


@pytest.fixture
def site(new_server: Callable[[], Server]) -> Server:
    """A server for one test alone, so that its commands need not name a queue."""
    return new_server()


def picture(day: int, frame: int) -> bytes:
    """An image that no other day or frame has. Its bytes can be found in any file that holds it."""
    file = io.BytesIO()
    Image.new("RGB", (40, 20), (day, frame, 200)).save(file, "png")
    return file.getvalue()


def write_day(site: Server, day: int, frames: int = 4) -> Path:
    """Writes a day's folder, whose files have the same names as every other day's."""
    folder = site.directory / f"day-{day}"
    folder.mkdir()
    for frame in range(frames):
        (folder / f"frame-{frame}.png").write_bytes(picture(day, frame))
    return folder


def import_day(site: Server, day: int, *flags: str, frames: int = 4) -> hone.Dataset:
    site.hone("import", str(write_day(site, day, frames)), "--space", "shapes", "--name", "photos", *flags)
    return hone.dataset(f"photos@{day}", client=site.client)


def ask(site: Server, day: hone.Dataset | str, examples: list[Any], **options: Any) -> dict[str, Any]:
    return site.client.request_labels(day, examples, classes=CLASSES, **options)


def label(site: Server, example: str, **answer: Any) -> None:
    site.client.post("/v1/spaces/shapes/labels", {"author": "ann", "labels": [{"example": example, **answer}]})


def answers(site: Server, **options: Any) -> dict[bytes, Any]:
    """The labels by image."""
    return {s.members["png"]: hone.answer_of(s, CLASSES) for s in site.client.answers("photos", **options) or []}


def export_table(site: Server, file: Path) -> list[dict[str, str]]:
    site.hone("label", "export", str(file))
    return list(csv.DictReader(file.read_text("utf-8-sig").splitlines()))


def import_table(site: Server, labels: dict[str, str]) -> str:
    """Returns the command's notes."""
    file = site.directory / "filled.csv"
    file.write_text("example,label,file\n" + "".join(f"{example},{text},x\n" for example, text in labels.items()))
    command = [site.binary, "--server", site.url, "label", "import", str(file)]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=TIMEOUT).stderr


def versions(site: Server, name: str = "photos") -> list[int]:
    return [d["version"] for d in site.client.get(f"/v1/datasets/{name}")["datasets"]]


def queue_items(site: Server) -> list[dict[str, Any]]:
    return [item for item in site.client.get("/v1/attention")["items"] if item.get("label_request")]


def copies_in_lake(site: Server, content: bytes) -> int:
    site.hone("lake", "gc")
    files = (site.directory / "data" / "lake").rglob("*")
    streams = (pyarrow.input_stream(file) for file in files if file.is_file())  # decompresses a .zst
    return sum(stream.read().count(content) for stream in streams)


def test_people_answer_one_queue_and_later_jobs_train_on_the_answers(site, tmp_path):
    first = import_day(site, 1)
    assert site.client.answers("photos") is None
    ask(site, first, [first[0], "frame-1.png"])
    assert site.client.answers("photos") is None
    (announced,) = queue_items(site)

    ask(site, import_day(site, 2), ["frame-0"])
    assert [item["id"] for item in queue_items(site)] == [announced["id"]], "a further night is not announced"

    rows = export_table(site, tmp_path / "labels.csv")
    shown = [(tmp_path / row["file"]).read_bytes() for row in rows]
    assert shown == [picture(2, 0), picture(1, 0), picture(1, 1)]
    import_table(site, {row["example"]: text for row, text in zip(rows, ["nut", "bolt", "none of these"])})
    assert queue_items(site) == []

    assert answers(site) == {picture(1, 0): "bolt", picture(1, 1): None, picture(2, 0): "nut"}
    assert site.client.trained("net@1", on=[site.client.answers("photos")]) == ["photos.answers@1"]

    site.hone("dataset", "export", "photos.answers", "--format", "imagefolder", "--to", str(tmp_path / "out"))
    exported = {file.read_bytes(): file.parent.name for file in (tmp_path / "out").glob("*/*.png")}
    assert exported == {picture(1, 0): "bolt", picture(1, 1): "none of these", picture(2, 0): "nut"}


def test_a_restarted_job_gets_its_stored_request(site):
    day = import_day(site, 1, frames=30)
    stored = ask(site, day, ["frame-0"], random=3)
    site.kill()
    site.start()
    assert ask(site, "photos@1", ["frame-1"], random=3) == stored


def test_only_a_change_gives_a_version_and_each_image_is_stored_once_for_each_label(site):
    for day in 1, 2, 3:
        ask(site, import_day(site, day), ["frame-0"])
        label(site, f"frame-0@photos@{day}", **{"class": "bolt"})
        with ThreadPoolExecutor(3) as ranks:
            assert set(ranks.map(lambda _: site.client.answers("photos").version, range(3))) == {day}
    assert copies_in_lake(site, picture(1, 0)) == 2, "the day's version, and the answers"

    label(site, "frame-0@photos@2", **{"class": "nut"})
    assert list(answers(site).values()) == ["bolt", "bolt", "nut"], "a corrected answer is added last"
    assert versions(site, "photos.answers") == [1, 2, 3, 4]
    assert [hone.answer_of(s) for s in hone.dataset("photos.answers@3", client=site.client)] == ["bolt"] * 3

    # The latest version needs neither the versions that first had its samples, nor the days.
    for name in "photos.answers@1", "photos.answers@2", "photos.answers@3", "photos":
        site.hone("dataset", "delete", name, "--reason", "old", "--yes")
    assert copies_in_lake(site, picture(1, 0)) == 1
    assert answers(site) == {picture(1, 0): "bolt", picture(2, 0): "nut", picture(3, 0): "bolt"}
    site.hone("dataset", "verify", "photos.answers@4")


def test_label_studio_gets_the_images_and_returns_boxes_and_masks(site, tmp_path):
    ask(site, import_day(site, 1), ["frame-0", "frame-1"])
    site.hone("label", "export", str(tmp_path / "tasks.json"), "--tool", "rectangle")
    tasks = json.loads((tmp_path / "tasks.json").read_text())
    assert (tmp_path / tasks[1]["image"].removeprefix("/data/local-files/?d=")).read_bytes() == picture(1, 1)

    rectangle = {"x": 25, "y": 10, "width": 50, "height": 20, "rectanglelabels": ["bolt"]}
    polygon = {"points": [[0, 0], [50, 0], [50, 100], [0, 100]], "polygonlabels": ["nut"]}
    size = {"original_width": 40, "original_height": 20}
    regions = [{"type": "rectanglelabels", "value": rectangle}, {"type": "polygonlabels", "value": polygon}]
    project = [
        {"id": 1, "data": task, "annotations": [{"completed_by": 1, "result": [region | size]}]}
        for task, region in zip(tasks, regions)
    ]
    (tmp_path / "project.json").write_text(json.dumps(project))
    site.hone("label", "import", str(tmp_path / "project.json"))

    boxes, mask = site.client.answers("photos")
    assert (
        hone.answer_of(boxes) == json.loads(boxes.members["boxes.json"]) == [{"class": "bolt", "box": [10, 2, 20, 4]}]
    )
    assert hone.answer_of(mask, CLASSES).tolist() == [[2] * 20 + [0] * 20] * 20
    with pytest.raises(hone.HoneError, match="classes"):
        hone.answer_of(mask)


def test_boxes_and_images_without_objects_are_exported_for_a_detector(site, tmp_path):
    ask(site, import_day(site, 1), ["frame-0", "frame-1", "frame-2"])
    label(site, "frame-0@photos@1", annotation=[{"class": "bolt", "box": [10, 2, 20, 4]}])
    label(site, "frame-1@photos@1", annotation=[])
    label(site, "frame-2@photos@1", none=True)
    site.client.answers("photos")

    site.hone("dataset", "export", "photos.answers", "--format", "coco", "--to", str(tmp_path / "out"))
    coco = json.loads((tmp_path / "out" / "annotations.json").read_text())
    assert len(coco["images"]) == 3
    assert [box["bbox"] for box in coco["annotations"]] == [[10, 2, 20, 4]]
    assert [category["name"] for category in coco["categories"]] == ["bolt"]


def test_an_expired_request_leaves_the_queue_but_takes_a_late_answer(site, tmp_path):
    request = ask(site, import_day(site, 1), ["frame-0"], expires=timedelta(seconds=4))
    assert request["open"] == 1
    wait_until(lambda: queue_items(site), lambda items: not items)
    site.hone("label", "export", str(tmp_path / "after.csv"))
    assert not (tmp_path / "after.csv").exists()

    import_table(site, {"frame-0@photos@1": "nut"})
    assert answers(site) == {picture(1, 0): "nut"}


def test_only_random_examples_measure_an_accuracy(site):
    day = import_day(site, 1, frames=30)
    request = ask(site, day, ["frame-0", "frame-1", "frame-2"], random=2)
    for item in request["examples"]:
        label(site, item["example"], **{"class": "nut"})
    drawn = {item["example"] for item in request["examples"] if item.get("random")}
    assert len(drawn) == 2
    assert {row["example"] for row in site.client.sql("FROM label_requests WHERE random AND version = 1")} == drawn

    chosen, random = site.client.answers("photos"), site.client.answers("photos", random=True)
    assert {s.example for s in random} == drawn
    assert {s.example for s in chosen} == {f"frame-{i}@photos@1" for i in range(3)} - drawn

    def evaluate(eval_set: str, examples: list[Any], key: str = "example") -> None:
        rows = [{key: example, "correct": True} for example in examples]
        path = f"/v1/outcomes?space=shapes&model=net@1&eval_set={eval_set}"
        site.client.post(path, rows)

    evaluate("photos.answers.eval@1", sorted(drawn))
    with hone.Run(space="shapes", model="scored@1", client=site.client) as run:
        run.log_scores(chosen, [1.0] * len(chosen))  # scores are no accuracy
    names = [s.example for s in chosen]
    for eval_set, examples, key in [
        ("photos.answers@1", names, "example"),
        ("field", names, "example"),
        ("photos@1", [name.partition("@")[0] for name in names], "example"),
        ("field", [s.digest for s in chosen], "sample"),
    ]:
        with pytest.raises(hone.HoneError, match=r"chosen for labelling.*random=N.*photos\.answers\.eval"):
            evaluate(eval_set, examples, key)


def test_a_chosen_example_that_is_also_drawn_counts_as_random(site):
    request = ask(site, import_day(site, 1, frames=2), ["frame-0"], random=2)
    assert request["total"] == 2
    assert all(item["random"] for item in request["examples"])


def test_old_days_expire_except_for_their_answered_examples(site, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(site.binary).parent), prepend=":")

    # Until it is closed, this campaign keeps the latest day from expiring while the test is being set up.
    keeper = {"name": "keeper", "space": "shapes", "policy": "uniform", "generator": "shapes", "samples": 10}
    keeper |= {"rounds": 1, "learn_from": [{"model_line": "keeper", "eval_set": "photos"}]}
    site.client.post("/v1/campaigns", keeper)

    # Day 1 waits for its open request, which expires. Day 2 is kept, and day 3 is in a mixture.
    ask(site, import_day(site, 1, "--expires", "4s"), ["frame-0", "frame-1"], expires="10s")
    label(site, "frame-0@photos@1", **{"class": "bolt"})
    site.client.post(
        "/v1/outcomes?space=shapes&model=net@1&eval_set=photos@1", [{"example": "frame-3", "correct": True}]
    )
    import_day(site, 2)
    site.client.import_folder(write_day(site, 3), "photos", expires="4s")
    site.client.post("/v1/datasets", {"name": "mixed", "sources": ["photos@3"]})
    site.hone("campaign", "close", "keeper")
    site.kill()
    site.start()

    wait_until(lambda: versions(site), lambda kept: kept == [2, 3])
    assert versions(site, "photos.answers") == [1], "the leader publishes the answers that no job has read"
    assert [copies_in_lake(site, picture(1, frame)) for frame in range(3)] == [1, 0, 0]
    assert answers(site) == {picture(1, 0): "bolt"}
    assert site.client.sql("SELECT example FROM shapes.outcomes") == [{"example": "frame-3"}]
    assert site.client.get("/v1/deletions/fingerprints")["fingerprints"] == []

    # A correction needs no original, and a first answer without one is recorded with a note.
    label(site, "frame-0@photos@1", **{"class": "nut"})
    assert "their files have expired" in import_table(site, {"frame-1@photos@1": "nut"})
    assert answers(site) == {picture(1, 0): "nut"}
    assert len(site.client.sql("FROM labels WHERE current")) == 2

    site.hone("dataset", "delete", "mixed", "--reason", "done", "--yes")
    wait_until(lambda: versions(site), lambda kept: kept == [2])


@pytest.mark.parametrize("dataset", ["photos", "photos.answers"])
def test_erasing_a_text_or_its_copy_erases_both_and_all_its_labels(site, dataset):
    for day in 1, 2:
        folder = site.directory / f"notes-{day}"
        folder.mkdir()
        for name in "note", "note.5":
            (folder / f"{name}.txt").write_text(f"the text of {name} on day {day}")
        site.hone("import", str(folder), "--space", "shapes", "--name", "photos")
        ask(site, f"photos@{day}", ["note", "note.5"])
    for example in "note@photos@1", "note.5@photos@1", "note@photos@2":
        label(site, example, **{"class": "bolt"})
    site.client.answers("photos")
    label(site, "note@photos@1", **{"class": "nut"})
    site.client.answers("photos")

    where = f"campaign = '{dataset}' AND round = 1 AND example IN ('note', 'note@photos@1')"
    site.hone("sample", "erase", "--space", "shapes", "--where", where, "--reason", "request", "--yes")

    remaining = ["note.5@photos@1", "note@photos@2"]
    assert [s.example for s in site.client.answers("photos")] == remaining
    assert [row["example"] for row in site.client.sql("SELECT example FROM labels ORDER BY ALL")] == remaining
    assert copies_in_lake(site, b"the text of note on day 1") == 0
    assert [s.members["txt"] for s in site.client.answers("photos")] == [
        b"the text of note.5 on day 1",
        b"the text of note on day 2",
    ]


def test_the_web_queue_shows_each_days_own_image(site):
    days = [import_day(site, day) for day in (1, 2, 3)]
    for day in days[:2]:
        ask(site, day, ["frame-0"])
    for version, day in enumerate(days[:2], 1):
        address = hashlib.sha256(f"frame-0@photos@{version}".encode()).hexdigest()[:16]
        with urllib.request.urlopen(f"{site.url}/labels/shapes/photos@queue?show={address}", timeout=TIMEOUT) as page:
            first_image = page.read().decode().partition("<main")[2].partition("<img")[2].partition(">")[0]
        assert day[0].digest.removeprefix("sha256:") in first_image


def test_mistakes_are_explained_and_store_nothing(site):
    first, second = import_day(site, 1), import_day(site, 2)
    for error, text, day, examples, options in [
        (hone.HoneError, 'photos@1 has no example "frame-9".*did you mean', first, ["frame-9"], {}),
        (hone.HoneError, "listed twice", first, ["frame-0", "frame-0.png"], {}),
        (hone.HoneError, "expires_in.*such as 12h, 30d", first, ["frame-0"], {"expires": "7"}),
        (ValueError, "is not from photos@2", second, [first[0]], {}),
        (ValueError, "NAME@VERSION", "photos", ["frame-0"], {}),
        (TypeError, "the number of examples", first, ["frame-0"], {"random": 0.2}),
    ]:
        with pytest.raises(error, match=text):
            ask(site, day, examples, **options)
    with pytest.raises(hone.HoneError, match='no imported dataset "fotos"'):
        site.client.answers("fotos")
    with pytest.raises(AssertionError, match=r"--expires.*such as 12h, 30d"):
        import_day(site, 3, "--expires", "30")

    assert ask(site, first, [])["open"] == 0
    assert site.client.get("/v1/label-requests")["requests"] == []


def test_an_image_that_recurs_is_never_in_both_datasets_of_answers(site):
    def import_growing_folder(frames):
        for frame in range(frames):
            (folder / f"frame-{frame}.png").write_bytes(picture(1, frame))
        site.hone("import", str(folder), "--space", "shapes", "--name", "photos")
        return f"photos@{frames}"

    def requested(request):
        return {item["example"].partition("@")[0]: item.get("random", False) for item in request["examples"]}

    folder = write_day(site, 1, 0)
    assert requested(ask(site, import_growing_folder(1), [], random=1)) == {"frame-0": True}

    # The earlier requests are open.
    second = ask(site, import_growing_folder(2), ["frame-0", "frame-1"], expires="1s")
    assert requested(second) == {"frame-1": False}

    # The second request has expired, but its image has an answer.
    label(site, "frame-1@photos@2", **{"class": "nut"})
    wait_until(lambda: queue_items(site), lambda items: items[0]["summary"].endswith("1)."))
    assert requested(ask(site, import_growing_folder(3), [], random=3)) == {"frame-2": True}


def test_a_late_file_is_not_taken_for_another_queues(site):
    ask(site, import_day(site, 1), ["frame-0"], expires="1s")
    wait_until(lambda: queue_items(site), lambda items: not items)
    site.hone("import", str(write_day(site, 2)), "--space", "shapes", "--name", "others")
    ask(site, "others@1", ["frame-0"])

    with pytest.raises(subprocess.CalledProcessError) as failure:
        import_table(site, {"frame-0@photos@1": "nut"})
    assert "one of photos@queue, others@queue" in failure.value.stderr


def test_published_boxes_gain_the_model_that_they_started_from_and_never_lose_it(site: Server) -> None:
    boxes = [{"class": "nut", "box": [1, 2, 3, 4]}]

    def publish(**origin: str) -> dict[str, Any]:
        label(site, "frame-0@photos@1", annotation=boxes, **origin)
        (sample,) = site.client.answers("photos") or []
        return dict(json.loads(sample.members["answer.json"]))

    assert ask(site, import_day(site, 1), ["frame-0"], boxes=True)["boxes"]

    assert publish() == {"class": None, "annotation": boxes}
    assert publish(started_from="m@1")["started_from"] == "m@1"
    assert publish()["started_from"] == "m@1"
    assert "m@1" in site.hone("sql", "SELECT started_from FROM labels")
