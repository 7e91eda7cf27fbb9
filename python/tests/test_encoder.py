"""Encoders of several architectures, tiny and untrained. .ci/clients installs transformers."""

from pathlib import Path
from typing import Any

import pytest

transformers = pytest.importorskip("transformers")
torch = pytest.importorskip("torch")

import numpy as np  # noqa: E402
from PIL import Image  # noqa: E402

from hone import HoneError  # noqa: E402
from hone.tag._embedding import SIDE, embed  # noqa: E402
from hone.tag.encoder import INPUT_SIDE, Encoder  # noqa: E402

TINY = {"hidden_size": 16, "intermediate_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2}
VISION = {**TINY, "image_size": 32, "patch_size": 16}
BOTH = {"vision_config": VISION, "text_config": TINY}
IMAGES = [Image.new("RGB", (64, 48), color) for color in ("red", "blue")]


def save(folder: Path, kind: str, settings: dict[str, Any], dtype: Any = torch.float32) -> Any:
    torch.manual_seed(1)
    architecture = getattr(transformers, kind)
    model = architecture(architecture.config_class(**settings)).to(dtype).eval()
    model.save_pretrained(folder)
    transformers.ViTImageProcessor().save_pretrained(folder)
    return model


@pytest.mark.parametrize(
    ("kind", "settings", "dtype"),
    [
        ("ViTForImageClassification", VISION, torch.float32),  # its checkpoint has no pooler
        ("ViTModel", {**VISION, "image_size": [32, 48]}, torch.bfloat16),
        ("DeiTForImageClassification", VISION, torch.float32),
        ("CLIPModel", BOTH, torch.float32),
        ("SiglipModel", BOTH, torch.float32),
    ],
)
def test_two_loads_give_the_same(tmp_path: Path, kind: str, settings: dict[str, Any], dtype: Any) -> None:
    save(tmp_path, kind, settings, dtype)
    first, second = (Encoder(str(tmp_path)).look(IMAGES) for _ in range(2))
    assert first.shape == (2, 16)
    assert np.allclose(first, second)
    assert not np.allclose(first[0], first[1])


def test_a_model_of_any_size_gets_small_images(tmp_path: Path) -> None:
    """Stored taggers were learnt at this size."""
    model = save(tmp_path, "Dinov2Model", {**VISION, "image_size": 28, "patch_size": 14})
    want = model(torch.ones(1, 3, INPUT_SIDE, INPUT_SIDE)).pooler_output.detach().numpy()
    assert np.allclose(Encoder(str(tmp_path)).look([Image.new("RGB", (9, 9), "white")]), want, atol=1e-5)


def test_missing_weights_are_rejected(tmp_path: Path) -> None:
    config = save(tmp_path, "ViTModel", VISION).config
    config.num_hidden_layers = 2
    config.save_pretrained(tmp_path)
    with pytest.raises(HoneError, match="has no weights for"):
        Encoder(str(tmp_path))


def test_random_output_is_rejected(tmp_path: Path) -> None:
    """A masked autoencoder hides other patches in each call."""
    save(tmp_path, "ViTMAEModel", {**VISION, "patch_size": 4, "initializer_range": 1.0})
    with pytest.raises(HoneError, match="differs from call to call"):
        Encoder(str(tmp_path))


def test_a_teachers_embedding_has_the_class_token_and_the_mean_patch(tmp_path: Path) -> None:
    model = save(tmp_path / "model", "Dinov2Model", {**VISION, "image_size": 28, "patch_size": 14})
    Image.new("RGB", (300, 200), "white").save(tmp_path / "white.png")
    (tmp_path / "broken.png").write_bytes(b"no image")
    images = {name: str(tmp_path / f"{name}.png") for name in ("broken", "white")}

    embed(Encoder(str(tmp_path / "model"), SIDE, with_patches=True), images, tmp_path)

    tokens = model(torch.ones(1, 3, SIDE, SIDE)).last_hidden_state[0].detach().numpy()
    assert np.allclose(np.fromfile(tmp_path / "white", "<f4"), [*tokens[0], *tokens[1:].mean(0)], atol=1e-5)
    assert (tmp_path / "broken").read_bytes() == b""
