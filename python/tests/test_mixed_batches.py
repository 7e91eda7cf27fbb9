"""hone.mixed_batches."""

import pickle
from collections import Counter

import pytest

import hone


def positions(*arguments, **more):
    return [at for batch in hone.mixed_batches(*arguments, **more) for at in batch]


@pytest.mark.parametrize(("size", "share"), [(64, 0.5), (100, 0.9), (1, 0.25), (7, 0.05), (8, 0), (8, 1)])
def test_real_examples_get_their_share_of_every_batch(size, share):
    batches = list(hone.mixed_batches(200, 30, size, 40, real_share=share))
    real = [sum(at >= 200 for at in batch) for batch in batches]
    assert [len(batch) for batch in batches] == [size] * 40
    assert sum(real) == round(share * size * 40)
    assert max(real) - min(real) <= 1


def test_each_set_is_used_up_before_it_is_repeated():
    assert Counter(positions(range(60), "abc", 10, 12)) == dict.fromkeys(range(60), 1) | dict.fromkeys(
        range(60, 63), 20
    )


@pytest.mark.parametrize("sizes", [(0, 6), (6, 0)])
def test_one_set_fills_the_batches_if_the_other_is_empty(sizes):
    assert sorted(positions(*sizes, 3, 2)) == list(range(6))


def test_the_order_depends_on_the_seed_and_the_epoch():
    assert positions(50, 5, 10, 3) == positions(50, 5, 10, 3) != positions(50, 5, 10, 3, seed=1)
    sampler = pickle.loads(pickle.dumps(hone.mixed_batches(50, 5, 10, 3)))
    first, second = list(sampler), list(sampler)
    assert len(sampler) == len(first) == len(second) == 3
    assert first != second


@pytest.mark.parametrize(
    ("arguments", "share", "says"),
    [
        ((0, 0, 8, 1), 0.5, "at least one"),
        ((9, 1, 0, 1), 0.5, "batch_size=0"),
        ((9, 1, 8, 1), 60, "a fraction"),
        ((9, 1, 8, 2.5), 0.5, "whole numbers"),
        ((("inputs", "labels"), 1, 8, 1), 0.5, "pass the number of examples"),
    ],
)
def test_impossible_batches_are_rejected(arguments, share, says):
    with pytest.raises(ValueError, match=says):
        hone.mixed_batches(*arguments, real_share=share)


def test_released_calls_keep_their_batches():
    batches = hone.mixed_batches(5, 2, 4, 2, seed=3)
    assert [list(batches), list(batches)] == [[[1, 2, 6, 5], [0, 3, 6, 5]], [[2, 1, 6, 5], [0, 4, 5, 6]]]


def test_set_epoch_resumes_at_that_epoch():
    uninterrupted, resumed = (hone.mixed_batches(50, 5, 10, 3) for _ in range(2))
    epochs = [list(uninterrupted) for _ in range(4)]
    resumed.set_epoch(2)
    assert [list(resumed), list(resumed)] == epochs[2:]
    resumed.sampler.set_epoch(0)
    assert list(resumed) == epochs[0]


def test_ranks_divide_each_pass_over_a_set():
    ranks = [list(hone.mixed_batches(42, 7, 2, 28, rank=rank, ranks=3)) for rank in range(3)]
    assert all(synthetic < 42 <= real for batches in ranks for synthetic, real in batches)
    drawn = Counter(at for batches in ranks for batch in batches for at in batch)
    assert drawn == dict.fromkeys(range(42), 2) | dict.fromkeys(range(42, 49), 12)


def test_the_launcher_sets_the_rank_only_on_request(monkeypatch, caplog):
    alone = positions(50, 5, 10, 3)
    second = positions(50, 5, 10, 3, rank=1, ranks=2)
    monkeypatch.setenv("RANK", "1")
    monkeypatch.setenv("WORLD_SIZE", "2")
    assert positions(50, 5, 10, 3, ranks=2) == second
    assert positions(50, 5, 10, 3, ranks=1) == alone
    assert not caplog.text
    assert positions(50, 5, 10, 3) == alone
    assert "pass ranks=2" in caplog.text
    with pytest.raises(ValueError, match="no rank 2 of 2"):
        positions(50, 5, 10, 3, rank=2, ranks=2)


def test_a_data_loader_follows_set_epoch():
    torch = pytest.importorskip("torch")
    batches, expected = (hone.mixed_batches(20, 4, 4, 3, rank=1, ranks=2) for _ in range(2))
    loader = torch.utils.data.DataLoader(range(24), batch_sampler=batches, num_workers=1)
    for epoch in (5, 0):
        batches.set_epoch(epoch)
        expected.set_epoch(epoch)
        assert [batch.tolist() for batch in loader] == list(expected)
