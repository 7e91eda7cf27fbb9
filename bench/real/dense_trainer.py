"""dense_trainer.py TASK DATA RESULTS SEED STEPS trains a small U-Net, and saves its predictions for DATA/val."""

import json
import sys
from pathlib import Path

import numpy as np
import torch
from dense_generator import SIDE, Array, X, Y
from PIL import Image
from torch import Tensor, nn
from torch.nn import functional

CROP = 48
BATCH = 8


def block(inputs: int, outputs: int) -> nn.Module:
    layers = []
    for channels in (inputs, outputs):
        layers += [nn.Conv2d(channels, outputs, 3, padding=1, bias=False), nn.BatchNorm2d(outputs), nn.ReLU()]
    return nn.Sequential(*layers)


def logits(net: nn.ModuleList, images: Tensor) -> Tensor:
    """The U-Net works at half the resolution, with each 2 x 2 pixels as channels."""
    fine = net[0](functional.pixel_unshuffle(images, 2).contiguous(memory_format=torch.channels_last))
    middle = net[1](functional.max_pool2d(fine, 2))
    coarse = net[2](functional.max_pool2d(middle, 2))
    middle = net[3](torch.cat([middle, functional.interpolate(coarse, scale_factor=2)], 1))
    fine = net[4](torch.cat([fine, functional.interpolate(middle, scale_factor=2)], 1))
    return functional.pixel_shuffle(net[5](fine), 2)[:, 0]


def read_image(path: Path) -> Array:
    """The channels of an image, with mean 0 each, and a common scale."""
    image = np.asarray(Image.open(path).convert("RGB"), np.float32).transpose(2, 0, 1)
    image = image - image.mean(axis=(1, 2), keepdims=True)
    return np.asarray(np.clip(image / (image.std() + 1.3), -5, 5))


def read_examples(task: str, data: Path) -> list[Array]:
    """Each image, with its mask or heat map as a fourth channel."""
    if task == "vessels":
        targets = {path.name: np.asarray(Image.open(path)) > 0 for path in sorted(data.glob("masks/*.png"))}
    else:
        coco = json.loads((data / "annotations.json").read_text())
        names = {image["id"]: Path(image["file_name"]).name for image in coco["images"]}
        points = {names[label["image_id"]]: label["keypoints"] for label in coco["annotations"]}
        targets = {name: np.exp(-((X - x) ** 2 + (Y - y) ** 2) / 4.5) for name, (x, y, _) in points.items()}
    return [np.vstack([read_image(data / "images" / name), [target]], dtype="f") for name, target in targets.items()]


def crop(rng: np.random.Generator, task: str, example: Array) -> Array:
    """A random crop, perhaps mirrored. That of a retina is also turned, and that of an eye has the pupil's centre."""
    if task == "vessels":
        example = np.rot90(example, int(rng.integers(4)), axes=(1, 2))
        top, left = rng.integers(SIDE - CROP + 1, size=2)
    else:
        centre = np.unravel_index(example[3].argmax(), (SIDE, SIDE))
        top, left = np.clip(centre - rng.integers(8, CROP - 8, 2), 0, SIDE - CROP)
    return example[:, top : top + CROP, left : left + CROP][..., :: rng.choice([-1, 1])]


def loss(task: str, output: Tensor, targets: Tensor) -> Tensor:
    if task == "pupils":
        return functional.cross_entropy(output.flatten(1), functional.normalize(targets.flatten(1), p=1))
    dice = 2 * (output.sigmoid() * targets).sum() / (output.sigmoid().sum() + targets.sum() + 1)
    return functional.binary_cross_entropy_with_logits(output, targets) - dice


def fit(task: str, examples: list[Array], seed: int, steps: int) -> nn.ModuleList:
    rng = np.random.default_rng(seed)
    torch.manual_seed(seed)
    blocks = [block(12, 16), block(16, 32), block(32, 64), block(96, 32), block(48, 16)]
    net = nn.ModuleList([*blocks, nn.Conv2d(16, 4, 1)])
    optimizer = torch.optim.Adam(net.parameters())
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 0.01, total_steps=steps, pct_start=0.05)

    for rows in rng.integers(len(examples), size=(steps, BATCH)):
        batch = torch.from_numpy(np.stack([crop(rng, task, examples[row]) for row in rows]))
        # Contrast, colour, brightness and noise vary.
        gain = np.exp(rng.uniform(-0.35, 0.35, (BATCH, 1, 1, 1)) + rng.uniform(-0.2, 0.2, (BATCH, 3, 1, 1)))
        offset = rng.normal(rng.uniform(-0.3, 0.3, (BATCH, 1, 1, 1)), rng.uniform(0, 0.1), (BATCH, 3, CROP, CROP))
        images = (batch[:, :3] * torch.from_numpy(gain) + torch.from_numpy(offset)).float()

        optimizer.zero_grad()
        loss(task, logits(net, images), batch[:, 3]).backward()
        optimizer.step()
        schedule.step()
    return net.eval().requires_grad_(False)


def peak(heat: Array) -> str:
    """The cells x and y of the mean position around a heat map's peak."""
    is_near = np.hypot(X - X.flat[heat.argmax()], Y - Y.flat[heat.argmax()]) <= 5
    weights = np.exp(heat - heat.max()) * is_near
    return f"{np.average(X, weights=weights):.3f},{np.average(Y, weights=weights):.3f}"


def main(task: str, data: Path, results: Path, seed: int, steps: int) -> None:
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)  # the tails of heat maps would slow the training down
    net = fit(task, read_examples(task, data), seed, steps)
    paths = sorted(data.glob("val/images/*.png"))
    outputs = {path.name: logits(net, torch.from_numpy(read_image(path))[None])[0].numpy() for path in paths}

    if task == "pupils":
        rows = [f"{name},{peak(output)}\n" for name, output in outputs.items()]
        (results / "points.csv").write_text("example,x,y\n" + "".join(rows))
        return
    (results / "predictions").mkdir()
    for name, output in outputs.items():
        Image.fromarray(255 * (output > 0).astype(np.uint8)).save(results / "predictions" / name)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]), int(sys.argv[4]), int(sys.argv[5]))
