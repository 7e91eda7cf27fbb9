"""Units are made in batches, and asked for before the last one ends."""

from pathlib import Path
from threading import Event, Timer
from typing import Any

from hone._data.serialize import RawImage
from hone._programs.pipeline import Units
from hone._programs.sample_files import SampleFiles
from hone.program import Draft


class Engine:
    """Takes up to four drafts at once, and fails at some."""

    def __init__(self, directory: Path, *, fails: int | None = None) -> None:
        self.directory, self.fails = directory, fails
        self.batches: list[list[int]] = []
        self.said: list[dict[str, Any]] = []
        self.units = Units(self.make, self.make, 4, self.said.append)

    def make(self, drafts: list[Draft]) -> list[dict[str, Any]]:
        self.batches.append([draft.index for draft in drafts])
        if self.fails in self.batches[-1]:
            raise ValueError("no such picture")
        return [{"a.json": draft.seed} for draft in drafts]

    def add(self, *indices: int) -> None:
        self.units.add(str(self.directory), [Draft(index, seed=index) for index in indices])

    def end(self) -> list[Any]:
        """What was answered beside wishes for more, briefly."""
        while self.units:
            self.units.go_on()
        self.units.close()
        return [said.get("index", said["type"]) for said in self.said if said["type"] != "more"]


def test_a_batch_is_filled_from_the_next_unit(tmp_path: Path) -> None:
    engine = Engine(tmp_path)
    engine.add(0, 1, 2, 3, 4, 5)
    engine.units.go_on()
    assert engine.said[0] == {"type": "more", "samples": 2}, "two are left, and a batch is four"
    engine.add(6, 7, 8, 9)
    assert engine.end() == [0, 1, 2, 3, 4, 5, "done", 6, 7, 8, 9, "done"]
    assert engine.batches == [[0, 1, 2, 3], [4, 5, 6, 7], [8, 9]]


def test_a_batch_has_the_same_settings(tmp_path: Path) -> None:
    engine = Engine(tmp_path)
    for index, fidelity in enumerate(("draft", "final", "final", "draft")):
        engine.units.add(str(tmp_path), [Draft(index, seed=index, settings={"fidelity": fidelity})])
    assert engine.end() == [0, "done", 1, "done", 2, "done", 3, "done"]
    assert engine.batches == [[0], [1, 2], [3]]


def test_an_engine_does_not_wait_for_the_files_of_its_last_batch(tmp_path: Path) -> None:
    """This holds for a batch of any number of units: here no image is written until the next batch has begun."""
    begun = Event()

    class Picture:
        def save(self, file: Any, _: str) -> None:
            assert begun.wait(60)
            file.write(b"picture")

    def make(drafts: list[Draft]) -> list[dict[str, Any]]:
        if drafts[0].index == 4:
            begun.set()
        return [{"a.png": Picture()} for _ in drafts]

    said: list[dict[str, Any]] = []
    units = Units(make, make, 4, said.append)
    for index in range(8):
        units.add(str(tmp_path), [Draft(index, seed=index)])
    while units:
        units.go_on()
    units.close()
    assert [answer["type"] for answer in said if answer["type"] != "more"] == ["sample", "done"] * 8


def test_a_failure_in_a_batch_of_two_units_fails_only_its_sample(tmp_path: Path) -> None:
    engine = Engine(tmp_path, fails=1)
    engine.add(0, 1)
    engine.add(2, 3)
    assert engine.end() == [0, 1, "done", 2, 3, "done"]
    assert [said["index"] for said in engine.said if "error" in said] == [1]


def test_a_unit_reports_its_duration(tmp_path: Path) -> None:
    engine = Engine(tmp_path)
    engine.add(0)
    engine.end()
    assert "millis" in engine.said[-1]


def test_small_members_are_sent_inline(tmp_path: Path) -> None:
    members = {"a.txt": lambda: b"hi", "b.bin": lambda: bytes(5000)}
    response = SampleFiles(print).write(str(tmp_path), 7, members)
    assert response["files"] == {"a.txt": "data:;base64,aGk=", "b.bin": "7.b.bin"}
    assert [file.name for file in tmp_path.iterdir()] == ["7.b.bin"]


def test_a_generator_waits_until_the_worker_has_read_earlier_pixels(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setenv("HONE_EXTENSIONS", "inline,pixels")
    monkeypatch.setattr("hone._programs.sample_files.MAX_UNENCODED", 8000)
    monkeypatch.setattr("hone._programs.sample_files.MAX_ENCODING_WAIT", 60)
    files = SampleFiles(print)
    layout = {"width": 100, "height": 50, "channels": 1, "bits": 8}
    for index in range(2):
        response = files.write(str(tmp_path), index, {"a.png": lambda: RawImage(bytes(5000), layout)})
    assert (response["files"], response["pixels"]) == ({"a.png": "1.a.png"}, {"a.png": layout})

    Timer(0.05, (tmp_path / "0.a.png").unlink).start()
    files.await_encoding()
    assert [file.name for file in tmp_path.iterdir()] == ["1.a.png"]
