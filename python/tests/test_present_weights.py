"""With ``weights: present``, every way to read a version's weights gives those towards its newest round's target."""

import json
import pickle
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import hone
from proxy import proxy
from servers import ROOT, Server

GENERATOR = """
import hone

@hone.generator(version="1", outputs=["seed.txt"], deterministic=True)
def make(draft):
    return {"seed.txt": str(draft.seed)}

hone.serve(make)
"""


def submit(server: Server, *command: str, **document: Any) -> None:
    file = server.directory / "document.yaml"
    file.write_text(json.dumps(document))
    server.hone(*command, str(file))


def start(server: Server, name: str, **keys: Any) -> None:
    learn_from = [{"model_line": name}]
    keys |= {"space": "site", "policy": "floored", "generator": "seeds", "samples": 200, "rounds": 2, "seed": 1}
    submit(server, "campaign", "create", name=name, learn_from=learn_from, evaluation={"target": 4}, **keys)
    server.client.wait_for_round(name, 1, timeout=120)


def second_version(server: Server, name: str) -> hone.Dataset:
    first = server.client.wait_for_round(name, 1, timeout=120)
    with first.run(trained_on=first.dataset) as run:
        run.log({"example": "a", "scenario": {"light": "day"}, "correct": True}, eval_set="field")
    return hone.dataset(server.client.wait_for_round(name, 2, timeout=120).dataset, server=server.url)


def weighted_share(data: hone.Dataset, factor: str, level: str) -> float:
    weights = data.weights()
    return sum(w for sample, w in zip(data, weights) if sample.scenario.get(factor) == level) / sum(weights)


def manifest_weights(data: hone.Dataset) -> list[float]:
    return [row.importance_weight for row in data.rows]


@pytest.fixture
def site(new_server: Callable[[], Server], monkeypatch: pytest.MonkeyPatch) -> Server:
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "python" / "src"))  # for the generator
    server = new_server()
    (server.directory / "seeds.py").write_text(GENERATOR)
    server.work("--generator-cmd", f"seeds={sys.executable} {server.directory / 'seeds.py'}")
    submit(server, "space", "put", name="site", factors=[{"name": "light", "levels": {"low": 0.2, "day": 0.8}}])
    submit(server, "policy", "put", name="floored", floor=0.2)
    return server


@pytest.fixture
def darkened(site: Server) -> hone.Dataset:
    """A version whose second round has the target 84 % low light, or 77.2 % with the floor."""
    start(site, "c", weights="present", follow_deployment=True)
    site.client.observe("site", [{"light": "low", "count": 80}])
    return second_version(site, "c")


def test_each_version_is_weighted_towards_its_own_target(site: Server, darkened: hone.Dataset) -> None:
    assert weighted_share(darkened, "light", "low") == pytest.approx(0.772)
    assert weighted_share(hone.dataset("c@1", server=site.url), "light", "low") == pytest.approx(0.26)
    assert hone.dataset("c.eval@2", server=site.url).weights() == [1] * 4


def test_samples_pickles_and_exports_agree(site: Server, darkened: hone.Dataset, tmp_path: Path) -> None:
    shard = darkened.shuffle(1).shard(1, of=3)
    assert [sample.importance_weight for sample in shard] == shard.weights() != manifest_weights(shard)

    read = "import pickle, sys; print([s.importance_weight for s in pickle.load(sys.stdin.buffer)])"
    printed = subprocess.check_output([sys.executable, "-c", read], input=pickle.dumps(list(shard)))
    assert json.loads(printed) == shard.weights()

    site.hone("dataset", "export", "c@2", "--format", "jsonl", "--order", "made", "--to", str(tmp_path / "out"))
    lines = "".join(file.read_text() for file in sorted((tmp_path / "out").glob("*.jsonl"))).splitlines()
    exported = [json.loads(line)["hone"]["importance_weight"] for line in lines]
    assert exported == darkened.weights()


def test_an_interrupted_download_is_repeated(site: Server, darkened: hone.Dataset) -> None:
    truncated: list[bytes] = []

    def truncate_once(_: int, answer: bytes) -> bytes:
        if truncated or b"application/octet-stream" not in answer:
            return answer
        truncated.append(answer)
        return answer[:-100]

    with proxy(site.port, truncate_once) as network:
        assert hone.dataset("c@2", server=network.url).weights() == darkened.weights()
    assert truncated


def test_an_erasure_changes_no_other_weight(site: Server, darkened: hone.Dataset) -> None:
    before = darkened.weights()

    site.hone("sample", "erase", darkened.rows[0].digest, "--reason", "request 7", "--yes")

    assert hone.dataset("c@2", server=site.url).weights() == before[1:]
    site.hone("dataset", "publish", "rest", "--from", "c@2")
    assert weighted_share(hone.dataset("rest", server=site.url), "light", "low") == pytest.approx(0.772)


def test_each_source_of_a_mix_keeps_its_kind_of_weights(site: Server, darkened: hone.Dataset) -> None:
    start(site, "plain")
    plain = hone.dataset("plain@1", server=site.url)

    site.hone("dataset", "publish", "both", "--from", "c@2", "--from", "plain@1")

    assert plain.weights() == manifest_weights(plain)
    assert hone.dataset("both", server=site.url).weights() == darkened.weights() + plain.weights()


def test_the_target_may_be_a_declared_one(site: Server) -> None:
    start(site, "c", weights="present", follow_target=True)
    submit(site, "space", "put", name="site", factors=[{"name": "light", "levels": ["low", "day"]}])

    assert weighted_share(second_version(site, "c"), "light", "low") == pytest.approx(0.5)


def test_a_retired_level_has_no_weight_and_a_later_factor_may_be_unknown(site: Server) -> None:
    start(site, "c", weights="present", follow_deployment=True)
    site.client.observe("site", [{"light": "fog", "count": 80}, {"light": "low", "count": 500}])
    factors = [{"name": "lens", "levels": ["old", "new"]}, {"name": "light", "levels": ["fog", "day"]}]
    submit(site, "space", "put", name="site", factors=factors)

    data = second_version(site, "c")

    assert weighted_share(data, "light", "low") == 0
    assert weighted_share(data, "light", "fog") == pytest.approx(0.82)
    assert all(sample.importance_weight > 0 for sample in data if sample.scenario["light"] == "day")


def test_earlier_samples_count_for_the_level_that_a_later_factor_states(site: Server) -> None:
    start(site, "c", weights="present", follow_deployment=True)
    lens = {"name": "lens", "levels": ["old", "new"], "earlier": "old"}
    submit(site, "space", "put", name="site", factors=[{"name": "light", "levels": ["low", "day"]}, lens])

    assert weighted_share(second_version(site, "c"), "lens", "new") == pytest.approx(0.5)
