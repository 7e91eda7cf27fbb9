"""A job fetches only the samples that it has not seen, and cannot misalign what it kept."""

from collections.abc import Callable
from pathlib import Path

import pytest

import hone
from servers import Server


def digests(data: hone.Dataset) -> list[str]:
    return [row.digest for row in data.rows]


def test_new_samples_include_replacements(new_server: Callable[[], Server], caplog: pytest.LogCaptureFixture) -> None:
    server = new_server()
    server.work()
    server.campaign("grown", line="grower", samples=60, rounds=3)
    kept: set[str] = set()
    previous, new, warned = None, [], []
    for round in server.client.rounds("grown"):
        data = hone.dataset(round.dataset, server=server.url)
        caplog.clear()
        samples = list(data.since(previous))
        warned.append("look them up by the digests in data.rows" in caplog.text)
        new.append(sorted(sample.round for sample in samples))
        kept.update(sample.digest for sample in samples)
        assert kept.issuperset(digests(data))
        if round.number == 2:
            server.hone("sample", "withdraw", data.rows[3].digest, "--reason", "mirrored")
        with hone.Run(server.url, space="shapes", model=f"grower@{round.number}", eval_set=round.eval_dataset) as run:
            run.log({"sample": s, "correct": True} for s in hone.dataset(round.eval_dataset, server=server.url))
        previous = data
    assert new == [[1] * 20, [2] * 20, [1] + [3] * 20]
    assert warned == [False, False, True]


def test_mixtures_erasures_and_equal_samples(server: Server, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    def imported(name: str, *contents: str) -> hone.Dataset:
        folder = tmp_path / f"{name}{len(contents)}"
        folder.mkdir()
        for number, content in enumerate(contents):
            (folder / f"{number}.txt").write_text(f"since {content}")
        server.hone("import", str(folder), "--space", "shapes", "--name", name, "--split", "train")
        return hone.dataset(name, server=server.url)

    def texts(data: hone.Dataset) -> list[str]:
        return [content.decode().split()[1] for sample in data for content in sample.members.values()]

    first, second = imported("letters", "a", "b"), imported("letters", "a", "b", "a", "c")
    assert (texts(second.since(first)), len(second.since(second))) == (["a", "c"], 0)
    assert not caplog.records
    assert sorted(texts(second[::-1].since(first))) == ["a", "c"]
    assert "does not start with the samples of <hone.Dataset letters@1, 2 samples>" in caplog.text

    imported("digits", "1")
    server.hone("dataset", "publish", "signs", "--from", "letters@1", "--from", "digits")
    server.hone("dataset", "publish", "signs", "--from", "letters@2", "--from", "digits")
    before, after = (hone.dataset(f"signs@{version}", server=server.url) for version in (1, 2))
    caplog.clear()
    assert sorted(texts(after.since(before))) == ["a", "c"]
    assert digests(after)[:3] != digests(before)
    assert "does not start with" in caplog.text

    server.hone("sample", "erase", first.rows[1].digest, "--reason", "request", "--yes")
    erased = hone.dataset("letters@2", server=server.url)
    caplog.clear()
    assert texts(erased.since(first)) == ["a", "c"]
    assert "does not start with" in caplog.text
    with pytest.raises(TypeError, match="pass the previous round's hone"):
        erased.since(1)  # type: ignore[arg-type]
