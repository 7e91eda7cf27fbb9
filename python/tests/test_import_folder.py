"""Importing a day's folder from a job."""

import os
from pathlib import Path

import pytest

import hone
from servers import Server


@pytest.fixture(autouse=True)
def _binary_on_path(binary: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "hone").symlink_to(os.path.abspath(binary))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)
    monkeypatch.setenv("HONE_SERVER", "127.0.0.1:9")  # the client's own server must win


def test_each_new_content_is_the_next_version(
    server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.chdir(tmp_path)
    day = Path("--day 1")
    day.mkdir()
    (day / "frame-0.txt").write_text("monday")
    assert server.client.import_folder(day, "daily-folder", space="shapes") == "daily-folder@1"
    assert server.client.import_folder(day, "daily-folder", space="shapes") == "daily-folder@1"

    assert server.client.import_folder(day, "daily-folder", space="shapes", expires="9d") == "daily-folder@1"
    assert "imported without --expires, and does not expire" in caplog.text

    (day / "frame-0.txt").write_text("tuesday")
    version = server.client.import_folder(day, "daily-folder", space="shapes")
    assert [sample.members for sample in hone.dataset(version, server=server.url)] == [{"txt": b"tuesday"}]


def test_a_damaged_photograph_is_named_and_imported_once_it_is_whole(
    server: Server, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    def examples() -> list[str]:
        version = server.client.import_folder(day, "daily-damage", space="shapes")
        return [sample.example for sample in hone.dataset(version, server=server.url)]

    day = tmp_path / "day"
    day.mkdir()
    whole = hone.dataset("made@1", server=server.url)[0].members["image.png"]
    (day / "a.png").write_bytes(whole)
    (day / "b.png").write_bytes(whole[:100])
    assert examples() == ["a"]
    assert "b.png, which is truncated" in caplog.text

    (day / "b.png").write_bytes(whole)
    assert examples() == ["a", "b"]


def test_a_missing_folder_is_named(server: Server, tmp_path: Path) -> None:
    with pytest.raises(hone.HoneError, match="no-such-day"):
        server.client.import_folder(tmp_path / "no-such-day", "daily-folder", space="shapes")


def test_photographs_expire_unless_they_have_labels(
    server: Server, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    def expiry() -> str:
        version = server.client.import_folder(day, "daily-labels", space="shapes", expires="30d")
        return server.client.get(f"/v1/datasets/{version.replace('@', '/')}").get("expires_at", "")

    day = tmp_path / "day"
    day.mkdir()
    for name, sample in zip("ab", hone.dataset("made@1", server=server.url), strict=False):
        (day / f"{name}.png").write_bytes(sample.members["image.png"])
        (day / f"{name}.json").write_text('{"shutter": 0.01}')
        (day / f"{name}.txt").write_text("2027-01-31 10:00:00")
    assert expiry()

    (day / "a.boxes.json").write_text('[{"class": "disc", "box": [1, 1, 4, 4]}]')
    with pytest.raises(hone.HoneError, match="only 1 of 2 have labels"):
        expiry()

    (day / "b.boxes.json").write_text("[]")
    assert not expiry()
    assert "does not expire, because its examples have labels" in caplog.text


def test_the_only_space_is_used_without_a_warning(new_server, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    server = new_server()
    day = tmp_path / "day"
    day.mkdir()
    (day / "frame.txt").write_text("monday")

    assert server.client.import_folder(day, "days") == "days@1"
    assert "import of" not in caplog.text
