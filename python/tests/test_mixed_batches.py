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
