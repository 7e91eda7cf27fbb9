"""Datasets as sequences, and their batches."""

import io
import json
from collections.abc import Callable
from typing import Any

import pytest

import hone
from hone._data.bundle import sample_digest
from proxy import proxy
from servers import Server

np = pytest.importorskip("numpy")
Image = pytest.importorskip("PIL.Image")


def sample(weight: float = 1, **members: bytes) -> hone.Sample:
    files = {name.replace("_", "."): file for name, file in members.items()}
    row = hone.Row(1, 0, 0, 0, sample_digest(files), weight, "train")
    return hone.Sample("r1-t0-i0-a0", files, row)


def png(*size: int, mode: str = "RGB") -> bytes:
    file = io.BytesIO()
    Image.new(mode, size, 7).save(file, "PNG")
    return file.getvalue()


def test_a_dataset_is_a_sequence(server: Server) -> None:
    data = hone.dataset("made@1", server=server.url)
    assert [data[i].row for i in (3, -1, np.int64(7))] == [data.rows[3], data.rows[1199], data.rows[7]]
    assert data[3].scenario["shape"] == json.loads(data[3].members["label.json"])["class"]
    part = data.shuffle(1)[10:30:2]
    assert [s.digest for s in part] == [row.digest for row in data.shuffle(1).rows[10:30:2]]
    with pytest.raises(IndexError):
        data[1200]


def test_a_batch_is_one_request(server: Server) -> None:
    with proxy(server.port, lambda _, answer: answer) as network:
        data = hone.dataset("made@1", server=network.url)
        before = network.count
        drawn = [7, 1100, 7, 0]  # as a sampler with replacement draws
        assert [s.row for s in data.__getitems__(drawn)] == [data.rows[i] for i in drawn]
        assert network.count == before + 1


def test_batches_are_all_samples_in_order(server: Server) -> None:
    data = hone.dataset("made@1", server=server.url).shuffle(2)
    batches = list(data.batches(500))
    assert [batch["image.png"].shape for batch in batches] == [(500, 1, 16, 16), (500, 1, 16, 16), (200, 1, 16, 16)]
    assert [digest for batch in batches for digest in batch["digest"]] == [row.digest for row in data.rows]
    assert len(list(data.batches(500, drop_last=True, collate=len))) == 2
    with pytest.raises(ValueError, match="invalid batch size 0"):
        data.batches(0)


def test_what_is_equal_in_all_samples_is_stacked() -> None:
    both = [
        sample(0.5, image_png=png(4, 3), label_json=b'{"class":"nut","at":[1,2],"size":2.5}'),
        sample(image_png=png(4, 3), label_json=b'{"class":"bolt","at":[3],"size":1}', mask_png=png(4, 3, mode="L")),
    ]
    batch = hone.collate(both)
    assert batch["image.png"].shape == (2, 3, 3, 4)
    assert {k: list(v) for k, v in batch["label.json"].items()} == {
        "class": ["nut", "bolt"],
        "at": [[1, 2], [3]],
        "size": [2.5, 1.0],
    }
    assert batch["mask.png"][0] is None
    assert batch["mask.png"][1].shape == (1, 3, 4)
    assert list(batch["importance_weight"]) == [0.5, 1]
    assert batch["digest"] == [s.digest for s in both]


def test_pictures_of_several_sizes_are_a_list() -> None:
    batch = hone.collate([sample(image_png=png(4, 3)), sample(image_png=png(2, 2))])
    assert [picture.shape for picture in batch["image.png"]] == [(3, 3, 4), (3, 2, 2)]


def loaders(data: hone.Dataset, torch: Any) -> dict[str, Callable[[], Any]]:
    load = torch.utils.data.DataLoader
    drawn = torch.utils.data.WeightedRandomSampler(data.weights(), 100)
    return {
        "shuffled": lambda: load(data, batch_size=100, shuffle=True, num_workers=2),
        "weighted": lambda: load(data, batch_size=100, sampler=drawn),
        "split": lambda: load(torch.utils.data.random_split(data, [0.9, 0.1])[1], batch_size=100),
    }


@pytest.mark.parametrize("way", ["shuffled", "weighted", "split"])
def test_torch_takes_it_as_it_is(server: Server, way: str) -> None:
    torch = pytest.importorskip("torch")
    for batch in loaders(hone.dataset("made@1", server=server.url), torch)[way]():
        assert batch["image.png"].shape[1:] == (1, 16, 16)
        assert batch["importance_weight"].dtype == torch.float32
