"""Scores, weights and their check, on classes whose real examples lie at one end of a known direction."""

import tracemalloc
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

import hone

np = pytest.importorskip("numpy")

CLASSES, WIDTH = 3, 16


@dataclass
class Side:
    embeddings: Any
    probabilities: Any
    labels: Any

    @property
    def style(self) -> Any:
        return self.embeddings[:, -1]


def side(rows: int, seed: int, *, real: bool) -> Side:
    """Real examples have a style near 2; that of synthetic samples is anywhere from -3 to 3."""
    random = np.random.default_rng(seed)
    labels = np.arange(rows) % CLASSES
    embeddings = random.normal(0, 0.4, (rows, WIDTH))
    embeddings[np.arange(rows), labels] += 2
    embeddings[:, -1] = random.normal(2, 0.3, rows) if real else random.uniform(-3, 3, rows)
    odds = np.exp(embeddings[:, :CLASSES])
    return Side(embeddings, odds / odds.sum(axis=1, keepdims=True), labels)


MADE, REAL = side(600, 1, real=False), side(120, 2, real=True)


def scores(made: Side = MADE, real: Side = REAL, **more: Any) -> Any:
    return hone.usefulness(*vars(made).values(), *vars(real).values(), **more)


def best_style(found: Any) -> float:
    """The median style of the best tenth; that of a random tenth is 0 ± 0.4."""
    return float(np.median(MADE.style[np.argsort(found)[-60:]]))


def correlation(a: Any, b: Any) -> float:
    return float(np.corrcoef(a, b)[0, 1])


@pytest.mark.parametrize(
    ("made", "real"),
    [
        pytest.param(MADE, REAL, id="everything"),
        pytest.param(MADE, replace(REAL, labels=None), id="no real labels"),
        pytest.param(MADE, replace(REAL, labels=[None, np.nan, -1, 0, 1, 2] * 20), id="half of the real labels"),
        pytest.param(replace(MADE, probabilities=None), Side(REAL.embeddings, None, None), id="no probabilities"),
        pytest.param(Side(MADE.embeddings, None, None), Side(REAL.embeddings, None, None), id="embeddings alone"),
        pytest.param(MADE, side(9, 3, real=True), id="three real examples of a class"),
    ],
)
def test_samples_like_the_real_examples_score_high(made: Side, real: Side) -> None:
    found = scores(made, real)
    assert found.shape == (600,)
    assert 0 < found.min() < found.max() < 1
    assert best_style(found) > 1


def test_no_class_scores_higher_than_another() -> None:
    found = scores()
    assert [found[MADE.labels == c].mean() for c in range(CLASSES)] == pytest.approx([0.5] * CLASSES)


@pytest.mark.parametrize(("mistaken", "sign"), [([0.1, 0.85, 0.05], 1), ([0.1, 0.05, 0.85], -1)])
def test_samples_that_are_mistaken_like_the_real_examples_score_high(mistaken: list[float], sign: int) -> None:
    """The model takes half of the samples of class 0 for class 1, and the other half for class 2."""
    half = np.arange(600) % 2 == 0

    def mistaking(examples: Side, probabilities: Any) -> Side:
        right = np.eye(CLASSES)[examples.labels] * 0.97 + 0.01
        return replace(examples, probabilities=np.where((examples.labels == 0)[:, None], probabilities, right))

    made = mistaking(MADE, np.where(half[:, None], [0.8, 0.19, 0.01], [0.8, 0.01, 0.19]))
    found, own = scores(made, mistaking(REAL, mistaken)), MADE.labels == 0
    assert sign * (found[own & half].mean() - found[own & ~half].mean()) > 0.1


class Tensor:
    """What torch offers, without torch: numpy cannot read it before it is detached and on the CPU."""

    def __init__(self, values: Any, *, readable: bool = False) -> None:
        self.values, self.shape, self.ndim, self.readable = values, values.shape, values.ndim, readable

    def __getitem__(self, at: Any) -> Tensor:
        return Tensor(self.values[at])

    def detach(self) -> Tensor:
        return self

    def cpu(self) -> Tensor:
        return Tensor(self.values, readable=True)

    def float(self) -> Tensor:
        return self

    def is_floating_point(self) -> bool:
        return bool(self.values.dtype.kind == "f")

    def __array__(self, *_: Any, **__: Any) -> Any:
        assert self.readable
        return self.values


def test_all_forms_of_the_same_input_score_alike() -> None:
    expected = scores()
    assert (scores(*(Side(*map(Tensor, vars(s).values())) for s in (MADE, REAL))) == expected).all()
    assert (scores(*(Side(*(a.tolist() for a in vars(s).values())) for s in (MADE, REAL))) == expected).all()
    assert (scores(replace(MADE, embeddings=[Tensor(row) for row in MADE.embeddings])) == expected).all()
    assert (scores(replace(MADE, labels=np.eye(CLASSES)[MADE.labels])) == expected).all()
    assert (scores(real=replace(REAL, labels=REAL.labels.astype(float)[:, None])) == expected).all()
    named = (Side(s.embeddings, None, np.array(["cat", "dog", "fox"])[s.labels]) for s in (MADE, REAL))
    assert (scores(*named) == scores(replace(MADE, probabilities=None), replace(REAL, probabilities=None))).all()


def test_a_class_without_real_examples_is_neutral(caplog: pytest.LogCaptureFixture) -> None:
    found = scores(real=Side(*(a[REAL.labels != 2] for a in vars(REAL).values())))
    assert (found[MADE.labels == 2] == 0.5).all()
    assert best_style(found) > 1
    assert "1 of 3 classes have no real example" in caplog.text


@pytest.mark.parametrize("bias", [0.01, 0])
def test_a_class_that_the_model_never_predicts_is_steered(bias: float, caplog: pytest.LogCaptureFixture) -> None:
    odds = REAL.probabilities * [1, 1, bias]
    assert 2 not in odds.argmax(axis=1)

    found = scores(real=Side(REAL.embeddings, odds / odds.sum(axis=1, keepdims=True), None))
    assert MADE.style[(MADE.labels == 2) & (found > 0.8)].mean() > 1
    assert "no real example" not in caplog.text


def test_samples_without_objects_do_not_outrank_those_with_objects() -> None:
    looks_real = MADE.style > 1
    targets = np.where(looks_real, np.nan, MADE.embeddings[:, 0])
    unlabelled = np.full(len(REAL.labels), np.nan)

    found = hone.usefulness(MADE.embeddings, real_embeddings=REAL.embeddings, targets=targets, real_targets=unlabelled)
    assert found[looks_real].mean() == pytest.approx(found[~looks_real].mean())
    assert found.std() > 0.2


@pytest.mark.parametrize("seed", range(3))
def test_without_a_domain_gap_all_samples_are_neutral(seed: int, caplog: pytest.LogCaptureFixture) -> None:
    assert (scores(real=side(300, 10 + seed, real=False)) == 0.5).all()
    assert "distributed like the real examples" in caplog.text


def test_a_subsample_ranks_nearly_alike() -> None:
    assert 0.9 < correlation(scores(subsample=50), scores()) < 1


def test_a_memory_map_is_never_read_whole(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in ("examples", "matching"):
        monkeypatch.setattr(f"hone._scores.{module}.CHUNK", 1 << 15)
    large = np.lib.format.open_memmap(tmp_path / "embeddings.npy", "w+", np.float16, (30_000, 512))
    large[:, :WIDTH] = np.tile(MADE.embeddings, (50, 1))
    tracemalloc.start()
    try:
        found = hone.usefulness(large, real_embeddings=np.pad(REAL.embeddings, ((0, 0), (0, 496))), subsample=100)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < large.nbytes / 4
    assert best_style(found[:600]) > 1


def with_nan(values: Any) -> Any:
    changed = values.copy()
    changed[17, 1] = np.nan
    return changed


@pytest.mark.parametrize(
    ("made", "real", "says"),
    [
        (MADE, replace(REAL, embeddings=REAL.embeddings[:, 1:]), "16 columns and real_embeddings 15"),
        (MADE, replace(REAL, embeddings=None), "real_embeddings is required"),
        (MADE, replace(REAL, embeddings=REAL.embeddings[:0]), r"real_embeddings has the shape \(0, 16\)"),
        (replace(MADE, embeddings=MADE.embeddings[:, 0]), REAL, "one row per example"),
        (replace(MADE, embeddings=np.ones((600, WIDTH))), REAL, "all 600 rows of embeddings are identical"),
        (MADE, replace(REAL, embeddings=0 * REAL.embeddings), "all 120 rows of real_embeddings are identical"),
        (Side(MADE.embeddings, MADE.embeddings[:, :4], None), Side(REAL.embeddings, None, None), "for regression"),
        (Side(MADE.embeddings, None, None), Side(REAL.embeddings, REAL.style, None), "for regression"),
        (replace(MADE, embeddings=with_nan(MADE.embeddings)), REAL, "row 17 of embeddings has NaN"),
        (MADE, replace(REAL, probabilities=with_nan(REAL.probabilities)), "row 17 of real_probabilities has NaN"),
        (replace(MADE, probabilities=np.log(MADE.probabilities)), REAL, "apply softmax"),
        (replace(MADE, probabilities=MADE.probabilities[1:]), REAL, "599 rows, but the embeddings have 600"),
        (replace(MADE, probabilities=MADE.probabilities[:, :2]), REAL, "different numbers of classes"),
        (replace(MADE, labels=MADE.labels + 1), REAL, "the label 3 is not a column"),
        (replace(MADE, labels=MADE.labels - 1), REAL, r"labels\[0\] is missing"),
        (replace(MADE, labels=MADE.style**2), REAL, "for regression, pass targets="),
        (replace(MADE, labels=None), REAL, "real_labels need labels"),
        (Side(MADE.embeddings, None, MADE.labels), Side(REAL.embeddings, None, ["0"] * 120), "no class in common"),
    ],
)
def test_inputs_that_do_not_fit_are_rejected(made: Side, real: Side, says: str) -> None:
    with pytest.raises(ValueError, match=says):
        scores(made, real)


def test_a_model_that_predicts_one_class_is_reported(caplog: pytest.LogCaptureFixture) -> None:
    scores(real=Side(REAL.embeddings, np.tile([0.1, 0.8, 0.1], (120, 1)), None))
    assert "predicts the one class 1 for all 120 rows of real_probabilities" in caplog.text


def test_probabilities_without_labels_are_reported(caplog: pytest.LogCaptureFixture) -> None:
    scores(replace(MADE, labels=None), replace(REAL, labels=None))
    assert "probabilities are not used" in caplog.text


@pytest.mark.parametrize(
    "spread",
    [
        pytest.param(lambda h: h[:, :, None, None] + np.array([[-1, 1, 0], [2, -2, 0]]), id="channels first"),
        pytest.param(lambda h: [np.tile(row[:, None, None], (1, 1, 2, 3)) for row in h], id="batches of one"),
        pytest.param(lambda h: h[:, None] + np.array([[-1], [1]]), id="tokens"),
        pytest.param(lambda h: [np.tile(row[:, None, None], (1, 2, 2 + i % 3)) for i, row in enumerate(h)], id="sizes"),
        pytest.param(lambda h: Tensor(np.tile(h[:, :, None, None], (1, 1, 2, 3))), id="tensor"),
    ],
)
def test_feature_maps_score_like_their_means(spread: Any) -> None:
    found = hone.usefulness(spread(MADE.embeddings), real_embeddings=spread(REAL.embeddings))
    assert correlation(found, hone.usefulness(MADE.embeddings, real_embeddings=REAL.embeddings)) > 0.999


def test_a_list_of_batches_is_rejected() -> None:
    with pytest.raises(ValueError, match="concatenate a list of batches"):
        scores(real=replace(REAL, embeddings=np.split(REAL.embeddings, 10)))


@pytest.mark.parametrize("shape", [(7, 7, 64), (4, 6, 32)])
def test_maps_that_seem_to_have_their_channels_last_are_reported(shape: Any, caplog: pytest.LogCaptureFixture) -> None:
    maps = np.random.default_rng(0).random((20, *shape))
    hone.usefulness(maps[:10], real_embeddings=maps[10:])
    assert "if the last axis has the channels" in caplog.text


def test_a_sigmoid_may_have_one_column() -> None:
    def binary(shape: tuple[int, ...]) -> Any:
        return scores(*(Side(s.embeddings, s.probabilities[:, 0].reshape(shape), s.labels % 2) for s in (MADE, REAL)))

    assert (binary((-1, 1)) == binary((-1,))).all()


@pytest.mark.parametrize("missing", [np.nan, -1])
def test_missing_labels_among_names_are_no_class(missing: Any) -> None:
    made = Side(MADE.embeddings, None, ["abc"[label] for label in MADE.labels])
    found, expected = (scores(made, Side(REAL.embeddings, None, [*"abc", *[gap] * 117])) for gap in (missing, None))
    assert (found == expected).all()


# The embeddings have no domain gap, but the real examples' first target is near 2. The last column is constant.
NOISE, REAL_NOISE = np.random.default_rng(5).normal(size=(2, 600, WIDTH))
TARGETS, REAL_TARGETS = (np.column_stack([s.style, s.embeddings[:, 5], np.ones(len(s.style))]) for s in (MADE, REAL))


def matched(real_targets: Any = REAL_TARGETS, targets: Any = TARGETS) -> Any:
    return hone.usefulness(NOISE, real_embeddings=REAL_NOISE[:120], targets=targets, real_targets=real_targets)


@pytest.mark.parametrize(
    "missing",
    [np.s_[:0], np.s_[10:], np.s_[::2, 1], np.s_[:, 1]],
    ids=["all labelled", "ten labelled", "single values", "a whole column"],
)
def test_samples_with_targets_like_the_real_ones_score_high(missing: Any) -> None:
    real = REAL_TARGETS.copy()
    real[missing] = np.nan
    assert best_style(matched(real)) > 1


@pytest.mark.parametrize("real", [5, 50, -8])
def test_real_targets_beyond_the_range_favour_only_its_nearer_end(real: float) -> None:
    found = matched(REAL.style - 2 + real, MADE.style)
    fifths = found[np.argsort(MADE.style * real)].reshape(5, -1).mean(axis=1)
    assert (np.diff(fifths) > 0).all()


def test_a_feature_that_only_real_examples_have_does_not_hide_the_others() -> None:
    made, real = (np.column_stack([s.embeddings, np.full(len(s.style), d)]) for s, d in ((MADE, 0), (REAL, 3)))
    found = hone.usefulness(made, real_embeddings=real, targets=NOISE[:, 0], real_targets=REAL_NOISE[:120, 0])
    assert found[MADE.style < -2].mean() < 0.4
    assert found[MADE.style > 1].mean() > 0.6


def test_a_target_in_large_units_does_not_hide_the_others() -> None:
    assert best_style(matched(REAL_TARGETS * [1, 1e4, 1], TARGETS * [1, 1e4, 1])) > 1


def test_targets_may_have_any_unit_and_shape() -> None:
    assert correlation(matched(1e6 + 640 * REAL_TARGETS, 1e6 + 640 * TARGETS), matched()) > 0.999
    assert (matched(Tensor(REAL_TARGETS[:, None]), TARGETS[:, None].tolist()) == matched()).all()
    assert best_style(matched(REAL.style, MADE.style)) > 1


def test_without_labelled_targets_the_embeddings_decide(caplog: pytest.LogCaptureFixture) -> None:
    arrays = {"embeddings": MADE.embeddings, "real_embeddings": REAL.embeddings}
    found = hone.usefulness(**arrays, targets=TARGETS, real_targets=REAL_TARGETS * np.nan)
    assert best_style(found) > 1
    assert "only the embeddings are matched" in caplog.text


def test_without_a_gap_in_embeddings_or_targets_all_samples_are_neutral() -> None:
    assert (matched(np.random.default_rng(6).permutation(TARGETS)[:120]) == 0.5).all()


def test_images_without_objects_score_high_if_real_images_have_none() -> None:
    empty = np.arange(600) % 5 == 0
    found = matched(np.zeros((120, 3)), np.where(empty[:, None], 0, 1 + np.abs(TARGETS)))
    assert found[empty].mean() > 0.7


@pytest.mark.parametrize(
    ("real_targets", "says"),
    [
        (REAL_TARGETS[:, :2], "targets have 3 columns and real_targets 2"),
        (REAL_TARGETS[:10], "a row for each of the 120 embeddings"),
        ([[1, 2, 3], [1, 2]] * 60, "rows of equal width"),
        (["cat"] * 120, "must be numbers"),
        (np.where(np.arange(120)[:, None] == 7, -np.inf, REAL_TARGETS), "row 7 of real_targets has infinity"),
        (None, "go together"),
    ],
)
def test_targets_that_do_not_fit_are_rejected(real_targets: Any, says: str) -> None:
    with pytest.raises(ValueError, match=says):
        matched(real_targets)


def weights(made: Side = MADE, real: Side = REAL) -> Any:
    return hone.sample_weights(*vars(made).values(), *vars(real).values())


@pytest.mark.parametrize("labels", [REAL.labels, None, [0, 1, 2] * 2 + [-1] * 114], ids=["all", "none", "six"])
def test_weights_move_the_samples_towards_the_real_examples(labels: Any) -> None:
    found = weights(real=replace(REAL, labels=labels))
    assert found.min() > 0
    assert [found[MADE.labels == c].mean() for c in range(CLASSES)] == pytest.approx([1] * CLASSES)
    assert np.average(MADE.style, weights=found) > 0.5  # without weights, 0 ± 0.07


def test_real_labels_lower_the_weights_of_mislabelled_samples() -> None:
    wrong = np.arange(600) % 7 == 0
    found = weights(replace(MADE, labels=(MADE.labels + wrong) % CLASSES))
    assert found[wrong].mean() < 0.3 * found[~wrong].mean()


def test_weights_stop_early_without_a_domain_gap() -> None:
    def effective_share(found: Any) -> float:
        return float(1 / np.mean(found**2))

    assert effective_share(weights(real=replace(side(120, 10, real=False), labels=None))) > 0.8
    assert effective_share(weights(real=replace(REAL, labels=None))) < 0.6


def test_blocks_of_samples_are_weighted_alike(monkeypatch: pytest.MonkeyPatch) -> None:
    whole = weights(real=replace(REAL, labels=None))
    monkeypatch.setattr("hone._scores.weighting.BLOCK", 200)
    assert 0.8 < correlation(weights(real=replace(REAL, labels=None)), whole) < 1


def test_weights_need_classes() -> None:
    with pytest.raises(ValueError, match="serves only classification"):
        hone.sample_weights(MADE.embeddings, real_embeddings=REAL.embeddings)


FACTORS = [{"style": round(style), "other": i % 7} for i, style in enumerate(MADE.style)]


def nearest_neighbour(half: Any) -> Any:
    """How near each real example is to a sample of the half."""
    assert np.bincount(MADE.labels[half]).tolist() == [100] * CLASSES
    return -np.linalg.norm(REAL.embeddings[:, None] - MADE.embeddings[half], axis=2).min(axis=1)


def test_the_check_by_halves_tells_useful_from_sign_flipped_scores() -> None:
    good, flipped = (hone.check_scores(FACTORS, sign * scores(), nearest_neighbour, MADE.labels) for sign in (1, -1))
    assert good
    assert "the scores are useful" in str(good)
    assert not flipped
    assert "wrong sign" in str(flipped)


def test_the_check_by_halves_passes_no_scores_that_make_no_difference() -> None:
    random = np.random.default_rng(4)
    check = hone.check_scores(FACTORS, scores(), lambda _: random.random(120) < 0.8, MADE.labels)
    assert not check
    assert "not shown to be useful" in str(check)


def test_the_check_by_halves_rejects_an_accuracy_and_missing_scores() -> None:
    with pytest.raises(ValueError, match="not an accuracy"):
        hone.check_scores(FACTORS, scores(), lambda _: 0.8)
    with pytest.raises(ValueError, match="one finite score for each of the 600"):
        hone.check_scores(FACTORS, scores()[1:], nearest_neighbour)
