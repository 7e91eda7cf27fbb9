"""hone.usefulness and hone.check_scores, on classes whose real examples lie at one end of a known direction."""

from __future__ import annotations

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
    assert (scores(replace(MADE, labels=np.eye(CLASSES)[MADE.labels])) == expected).all()
    assert (scores(real=replace(REAL, labels=REAL.labels.astype(float)[:, None])) == expected).all()
    named = (Side(s.embeddings, None, np.array(["cat", "dog", "fox"])[s.labels]) for s in (MADE, REAL))
    assert (scores(*named) == scores(replace(MADE, probabilities=None), replace(REAL, probabilities=None))).all()


def test_a_class_without_real_examples_is_neutral(caplog: pytest.LogCaptureFixture) -> None:
    found = scores(real=Side(*(a[REAL.labels != 2] for a in vars(REAL).values())))
    assert (found[MADE.labels == 2] == 0.5).all()
    assert best_style(found) > 1
    assert "1 of 3 classes have no real example" in caplog.text


@pytest.mark.parametrize("seed", range(3))
def test_without_a_domain_gap_all_samples_are_neutral(seed: int, caplog: pytest.LogCaptureFixture) -> None:
    assert (scores(real=side(300, 10 + seed, real=False)) == 0.5).all()
    assert "distributed like the real examples" in caplog.text


def test_a_subsample_ranks_nearly_alike() -> None:
    assert 0.9 < correlation(scores(subsample=50), scores()) < 1


def test_a_memory_map_is_never_read_whole(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hone.scoring.CHUNK", 1 << 15)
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
        (replace(MADE, embeddings=MADE.embeddings.reshape(600, 4, 4)), REAL, "one row per example"),
        (replace(MADE, embeddings=with_nan(MADE.embeddings)), REAL, "row 17 of embeddings has NaN"),
        (MADE, replace(REAL, probabilities=with_nan(REAL.probabilities)), "row 17 of real_probabilities has NaN"),
        (replace(MADE, probabilities=np.log(MADE.probabilities)), REAL, "apply softmax"),
        (replace(MADE, probabilities=MADE.probabilities[1:]), REAL, "599 rows, but the embeddings have 600"),
        (replace(MADE, probabilities=MADE.probabilities[:, :2]), REAL, "different numbers of classes"),
        (replace(MADE, labels=MADE.labels + 1), REAL, "the label 3 is not a column"),
        (replace(MADE, labels=MADE.labels - 1), REAL, r"labels\[0\] is missing"),
        (replace(MADE, labels=MADE.style**2), REAL, "for regression, pass only embeddings"),
        (replace(MADE, labels=None), REAL, "real_labels need labels"),
        (Side(MADE.embeddings, None, MADE.labels), Side(REAL.embeddings, None, ["0"] * 120), "no class in common"),
    ],
)
def test_inputs_that_do_not_fit_are_rejected(made: Side, real: Side, says: str) -> None:
    with pytest.raises(ValueError, match=says):
        scores(made, real)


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
