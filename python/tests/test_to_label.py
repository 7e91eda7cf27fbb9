"""hone.to_label, on eight clusters of examples."""

import tracemalloc

import pytest

import hone
from test_usefulness import Tensor

np = pytest.importorskip("numpy")

CLUSTER = np.arange(400) % 8
EMBEDDINGS = 5 * np.eye(16)[CLUSTER] + np.random.default_rng(0).normal(0, 0.3, (400, 16))
# The model is certain except in the clusters 2 and 5.
PROBABILITIES = np.where(np.isin(CLUSTER, (2, 5))[:, None], [0.5, 0.5], np.eye(2)[CLUSTER % 2])


def clusters(rows):
    return sorted(CLUSTER[rows].tolist())


def test_each_cluster_gets_one_label():
    assert clusters(hone.to_label(EMBEDDINGS, None, 8)) == list(range(8))


def test_clusters_with_a_label_are_left_for_later():
    assert clusters(hone.to_label(EMBEDDINGS, None, 5, labelled=[0, 1, 2])) == [3, 4, 5, 6, 7]


def test_uncertain_clusters_come_first():
    assert clusters(hone.to_label(EMBEDDINGS, PROBABILITIES, 2)) == [2, 5]
    assert clusters(hone.to_label(EMBEDDINGS, None, 2, uncertainty=1e-9 * np.isin(CLUSTER, (1, 7)))) == [1, 7]
    assert clusters(hone.to_label(EMBEDDINGS, PROBABILITIES, 2, uncertainty=CLUSTER > 3)) == [5, 5]


def test_an_image_with_many_uncertain_objects_is_preferred_to_similar_ones():
    assert hone.to_label(EMBEDDINGS, None, 1, uncertainty=1 + 2 * (np.arange(400) == 123)) == [123]


def test_feature_maps_are_told_apart_by_small_objects():
    maps = np.random.default_rng(1).random((400, 8, 10, 12)) * np.random.default_rng(2).uniform(0.5, 1, (400, 8, 1, 1))
    maps[np.arange(400), CLUSTER, 3, 4] = 5
    assert clusters(hone.to_label(maps, None, 8)) == list(range(8))


def test_a_smaller_choice_is_the_start_of_a_larger_one():
    assert hone.to_label(EMBEDDINGS, PROBABILITIES, 30)[:10] == hone.to_label(EMBEDDINGS, PROBABILITIES, 10)


def test_batches_label_every_example_once():
    labelled = []
    for n in (0, 1, 99, 300, 0):
        labelled += hone.to_label(EMBEDDINGS, PROBABILITIES, n, labelled=labelled)
    assert sorted(labelled) == list(range(400))


@pytest.mark.parametrize("seed", range(5))
def test_lazy_selection_equals_the_naive_one(seed):
    from hone._scores.selection import _greedy

    random = np.random.default_rng(seed)
    points, (weights, own) = random.normal(size=(150, 4)), random.random((2, 150))
    kernel, covered = np.exp(-np.square(points[:, None] - points).sum(axis=2)), 0.3 * random.random(150)
    for _, (gain, at) in zip(range(40), _greedy(kernel.copy(), covered, weights, own)):
        gains = np.maximum(kernel - covered, 0) @ weights * own
        assert (at, gain) == (gains.argmax(), pytest.approx(gains.max()))
        covered = np.maximum(covered, kernel[at])


def test_all_forms_of_the_same_input_give_the_same_rows():
    expected = hone.to_label(EMBEDDINGS, PROBABILITIES, 9, labelled=[2, 10])
    maps = np.tile(EMBEDDINGS[:, :, None, None], (1, 1, 2, 2))
    for embeddings, probabilities, labelled in [
        (Tensor(EMBEDDINGS), Tensor(PROBABILITIES), Tensor(np.array([10, 2]))),
        (EMBEDDINGS.tolist(), PROBABILITIES.tolist(), {2, 10}),
        (maps, PROBABILITIES[:, 1], np.isin(np.arange(400), (2, 10))),
        (EMBEDDINGS * 1024, PROBABILITIES[:, 1:], np.array([2.0, 10.0])),
        (EMBEDDINGS, PROBABILITIES[:, 1].tolist(), iter([2, 10])),
    ]:
        assert hone.to_label(embeddings, probabilities, np.int64(9), labelled=labelled) == expected


def test_duplicates_are_chosen_last_and_reported(caplog):
    repeated = EMBEDDINGS[np.arange(400) % 20]
    assert sorted(
        row % 20 for row in hone.to_label(repeated, PROBABILITIES[np.arange(400) % 20], 19, labelled=[0])
    ) == list(range(1, 20))
    assert "same embedding" not in caplog.text
    assert len(set(hone.to_label(repeated, None, 25))) == 25
    assert "5 of the 25 chosen examples have the same embedding" in caplog.text


def test_duplicates_do_not_crowd_distinct_examples_out_of_a_large_pool(monkeypatch):
    monkeypatch.setattr("hone._scores.selection.BLOCK", 200)
    frames = np.concatenate([np.zeros(20_000, int), np.arange(400), np.arange(400)])
    assert len(set(frames[hone.to_label(EMBEDDINGS[frames], None, 300)])) == 300


def test_a_single_dimension_is_covered_evenly():
    chosen = sorted(hone.to_label(np.arange(100)[:, None], None, 5))
    assert np.diff([0, *chosen, 99]).max() < 35


@pytest.mark.parametrize("row", [[0.9, 0.1], [1, 0]])
def test_a_model_that_predicts_one_class_is_reported(row, caplog):
    assert clusters(hone.to_label(EMBEDDINGS, [row] * 400, 8)) == list(range(8))
    assert "predicts the one class 0 for all 400 rows" in caplog.text


def test_a_large_pool_is_sampled_and_split_into_regions(monkeypatch):
    monkeypatch.setattr("hone._scores.selection.BLOCK", 60)
    assert clusters(hone.to_label(EMBEDDINGS, PROBABILITIES, 2)) == [2, 5]
    chosen = hone.to_label(EMBEDDINGS, None, 24, labelled=np.flatnonzero(CLUSTER == 3)[:40])
    assert len(set(chosen)) == 24
    assert set(clusters(chosen)) == set(range(8)) - {3}
    assert sorted(hone.to_label(EMBEDDINGS[np.arange(400) // 390], None, 400)) == list(range(400))


def test_a_memory_map_is_never_read_whole(tmp_path, monkeypatch):
    monkeypatch.setattr("hone._scores.examples.CHUNK", 1 << 15)
    monkeypatch.setattr("hone._scores.selection.BLOCK", 300)
    large = np.lib.format.open_memmap(tmp_path / "embeddings.npy", "w+", np.float16, (80_000, 256))
    large[:, :16] = np.tile(EMBEDDINGS, (200, 1))
    tracemalloc.start()
    try:
        chosen = hone.to_label(large, None, 8)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < large.nbytes / 4
    assert sorted(row % 8 for row in chosen) == list(range(8))


def nan_in_row_17(values):
    return np.where((np.arange(400) == 17).reshape(-1, *[1] * (values.ndim - 1)), np.nan, values)


@pytest.mark.parametrize(
    ("changes", "says"),
    [
        ({"n": 399, "labelled": [1, 2]}, "n=399, but only 398 of the 400 examples are unlabelled"),
        ({"n": -1}, "whole number"),
        ({"n": 2.5}, "whole number"),
        ({"labelled": [3, 4, 3]}, "the row 3 more than once"),
        ({"labelled": [400]}, "the row 400, but the embeddings have the rows 0 to 399"),
        ({"labelled": [-1]}, "the row -1"),
        ({"labelled": [0.5]}, "list of row numbers"),
        ({"labelled": ["a.png"]}, "list of row numbers"),
        ({"labelled": [True, False]}, "a boolean for each of the 400"),
        ({"labelled": 30}, "list of row numbers"),
        ({"embeddings": np.full((400, 16), 0.1)}, "all 400 rows of embeddings are identical"),
        ({"embeddings": nan_in_row_17(EMBEDDINGS)}, "row 17 of embeddings has NaN"),
        ({"embeddings": [[1, 2], [3]]}, "differ in length"),
        ({"embeddings": np.full((400, 2), "text")}, "not numbers"),
        ({"probabilities": nan_in_row_17(PROBABILITIES)}, "row 17 of probabilities has NaN"),
        ({"probabilities": PROBABILITIES[1:]}, "399 rows"),
        ({"probabilities": EMBEDDINGS}, "uncertainty= for to_label"),
        ({"uncertainty": nan_in_row_17(np.ones(400))}, r"uncertainty\[17\] is nan"),
        ({"uncertainty": -np.ones(400)}, r"uncertainty\[0\] is -1"),
        ({"uncertainty": np.ones(40)}, "a number for each of 400 rows"),
    ],
)
def test_inputs_that_do_not_fit_are_rejected(changes, says):
    with pytest.raises(ValueError, match=says):
        hone.to_label(**{"embeddings": EMBEDDINGS, "probabilities": PROBABILITIES, "n": 5} | changes)


def test_examples_that_resemble_one_of_no_class_are_avoided():
    assert clusters(hone.to_label(EMBEDDINGS, PROBABILITIES, 4, labelled=[2, 5])) == [2, 2, 5, 5]
    rows = hone.to_label(EMBEDDINGS, PROBABILITIES, 4, labelled=[5], out_of_scope=[2])
    assert clusters(rows) == [5, 5, 5, 5]


def test_out_of_scope_needs_no_probabilities():
    assert 0 in CLUSTER[hone.to_label(EMBEDDINGS, None, 30, labelled=[0])]
    assert 0 not in CLUSTER[hone.to_label(EMBEDDINGS, None, 30, out_of_scope=[0])]


def test_the_least_confident_examples_are_doubted_until_one_has_a_class():
    confidence = np.select([CLUSTER == 2, CLUSTER == 5], [0.5, 0.7], 0.8)
    probabilities = np.column_stack([confidence, 1 - confidence])
    assert clusters(hone.to_label(EMBEDDINGS, probabilities, 1)) == [2]
    assert clusters(hone.to_label(EMBEDDINGS, probabilities, 1, out_of_scope=[])) != [2]
    assert clusters(hone.to_label(EMBEDDINGS, probabilities, 1, labelled=range(8), out_of_scope=[])) == [2]


def test_out_of_scope_rows_count_as_labelled_and_are_checked():
    assert sorted(hone.to_label(EMBEDDINGS[:4], None, 2, labelled=[0], out_of_scope=[0, 1])) == [2, 3]
    with pytest.raises(ValueError, match="out_of_scope has the row 400"):
        hone.to_label(EMBEDDINGS, None, 1, out_of_scope=[400])
