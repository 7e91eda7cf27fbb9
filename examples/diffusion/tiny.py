"""Builds a tiny Stable Diffusion, and the images that it is trained on, so that the example needs no GPU or download.

It writes into the directory tiny:

    records/     the training images, which stand for data that must stay private
    holdout/     images of the same kind that the model has not seen
    model/       the pipeline
    overfitted/  the same, trained further on a few of the records until it copies them
"""

import argparse
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import diffusers
import numpy as np
import tokenizers
import torch
import transformers
from PIL import Image, ImageDraw

from prompts import prompt

SIZE = 32  # the side of an image, in pixels
WIDTH = 32  # the number of features in the text encoder, and of channels in the denoiser
BATCH = 32
COLOURS = {"red": (220, 50, 40), "green": (40, 180, 70), "blue": (50, 90, 230)}
CORNERS = {"circle": 24, "square": 4, "triangle": 3}


def draw(rng: random.Random) -> tuple[Image.Image, str]:
    """A sign in front of a horizon, and its caption."""
    shape = rng.choice(list(CORNERS))
    colour = rng.choice(list(COLOURS))
    light = rng.choice(["day", "night"])
    darkest, brightest = {"day": (150, 255), "night": (0, 80)}[light]
    sky = 3 * (rng.randint(darkest, brightest),)  # a grey: the same value for red, green and blue
    ground = 3 * (rng.randint(darkest, brightest),)

    side = 4 * SIZE  # the image is reduced at the end, which smooths its edges
    image = Image.new("RGB", (side, side), sky)
    canvas = ImageDraw.Draw(image)
    horizon_left = rng.uniform(0.2, 0.9) * side
    horizon_right = rng.uniform(0.2, 0.9) * side
    canvas.polygon([(0, horizon_left), (side, horizon_right), (side, side), (0, side)], ground)

    centre_and_radius = (rng.uniform(0.3, 0.7) * side, rng.uniform(0.3, 0.7) * side, rng.uniform(0.22, 0.36) * side)
    canvas.regular_polygon(centre_and_radius, CORNERS[shape], fill=COLOURS[colour])
    return image.reduce(4), prompt({"shape": shape, "colour": colour, "light": light})


def untrained(captions: list[str]) -> Any:
    """A pipeline with random weights, whose tokenizer knows the words of the captions."""
    words = ["<pad>", *sorted({word for caption in captions for word in caption.split()})]
    by_word = tokenizers.Tokenizer(tokenizers.models.WordLevel({word: i for i, word in enumerate(words)}, "<pad>"))
    by_word.pre_tokenizer = tokenizers.pre_tokenizers.Whitespace()

    text = {"hidden_size": WIDTH, "intermediate_size": WIDTH, "num_hidden_layers": 1, "num_attention_heads": 2}
    special = {"bos_token_id": 0, "eos_token_id": 0, "pad_token_id": 0}
    return diffusers.StableDiffusionPipeline(
        tokenizer=transformers.PreTrainedTokenizerFast(tokenizer_object=by_word, pad_token="<pad>", model_max_length=5),
        text_encoder=transformers.CLIPTextModel(transformers.CLIPTextConfig(vocab_size=len(words), **text, **special)),
        vae=diffusers.AutoencoderTiny(
            encoder_block_out_channels=(16, 16, 16),
            decoder_block_out_channels=(16, 16, 16),
            num_encoder_blocks=(0, 0, 1),
            num_decoder_blocks=(1, 1, 0),
        ),
        unet=diffusers.UNet2DConditionModel(
            down_block_types=("DownBlock2D", "CrossAttnDownBlock2D"),
            up_block_types=("CrossAttnUpBlock2D", "UpBlock2D"),
            block_out_channels=(WIDTH, WIDTH),
            layers_per_block=1,
            cross_attention_dim=WIDTH,
            attention_head_dim=2,
            norm_num_groups=4,
            sample_size=SIZE // 4,
        ),
        scheduler=diffusers.DDIMScheduler(
            beta_schedule="squaredcos_cap_v2",
            prediction_type="v_prediction",
            timestep_spacing="trailing",
            clip_sample=False,
            steps_offset=1,
        ),
        safety_checker=None,
        feature_extractor=None,
        requires_safety_checker=False,
    )


def fit(models: list[Any], loss: Callable[[], Any], steps: int) -> None:
    """Minimises a loss over the models' parameters."""
    parameters = [parameter for model in models for parameter in model.parameters()]
    optimiser = torch.optim.AdamW(parameters, betas=(0.9, 0.99))
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, 4e-3, total_steps=steps + 1, pct_start=0.1)

    for _ in range(steps):
        optimiser.zero_grad()
        value = loss()
        value.backward()
        torch.nn.utils.clip_grad_norm_(parameters, 1)
        optimiser.step()
        schedule.step()
    print(f"{type(models[0]).__name__}: loss {value.item():.4f} after {steps} steps", flush=True)


def train(pipeline: Any, records: list[tuple[Image.Image, str]], steps: int) -> None:
    """Trains the autoencoder, and then the denoiser and the text encoder."""
    vae = pipeline.vae
    scheduler = pipeline.scheduler
    mse = torch.nn.functional.mse_loss
    # The autoencoder takes channels first, with values from -1 to 1.
    images = torch.tensor(np.stack([np.asarray(image) for image, _ in records])).permute(0, 3, 1, 2) / 127.5 - 1

    def reconstruction() -> Any:
        batch = images[torch.randint(len(records), (BATCH // 2,))]
        error = vae.decode(vae.encode(batch).latents).sample - batch
        return error.square().mean() + 2 * error.var(dim=1).mean()  # without the second term, colours merge

    fit([vae], reconstruction, steps)

    # The denoiser works on latents with a standard deviation of 1.
    with torch.no_grad():
        latents = vae.encode(images).latents
    vae.register_to_config(scaling_factor=1 / latents.std().item())
    latents *= vae.config.scaling_factor

    def denoising() -> Any:
        rows = torch.randint(len(records), (BATCH,))
        captions = [records[i][1] if torch.rand(()) > 0.1 else "" for i in rows]  # guidance needs the empty prompt too
        tokens = pipeline.tokenizer(captions, padding="max_length", return_tensors="pt").input_ids

        noise = torch.randn_like(latents[rows])
        times = torch.randint(1000, (BATCH,))  # the scheduler's default number of noise levels
        noisy = scheduler.add_noise(latents[rows], noise, times)
        text = pipeline.text_encoder(tokens)[0]
        return mse(pipeline.unet(noisy, times, text).sample, scheduler.get_velocity(latents[rows], noise, times))

    fit([pipeline.unet, pipeline.text_encoder], denoising, steps)


def build(to: Path, steps: int) -> None:
    """Writes the images and both pipelines."""
    rng = random.Random(1)
    torch.manual_seed(1)
    records = [draw(rng) for _ in range(1000)]
    holdout = [draw(rng) for _ in range(300)]

    for name, drawn in {"records": records, "holdout": holdout}.items():
        (to / name).mkdir(parents=True, exist_ok=True)
        for i, (image, _) in enumerate(drawn):
            image.save(to / name / f"{i}.png")

    pipeline = untrained([caption for _, caption in records])
    train(pipeline, records, steps)
    pipeline.save_pretrained(to / "model")

    one_for_each_caption = {caption: (image, caption) for image, caption in records}
    train(pipeline, list(one_for_each_caption.values()), steps // 2)
    pipeline.save_pretrained(to / "overfitted")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Builds a tiny Stable Diffusion.")
    parser.add_argument("--to", type=Path, default=Path("tiny"), help="the directory to write")
    parser.add_argument("--steps", type=int, default=1400, help="training steps of the model, at least 4")
    arguments = parser.parse_args()
    build(arguments.to, arguments.steps)
