"""A detector for scenes. A small head merges the last three stages of ResNet-18, and predicts a box in each cell.

An image's boxes are rows of left, top, right, bottom and class. The class IGNORED marks an area that does not count.
"""

import copy
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

import cv2
import numpy as np
import timm
import torch
from numpy.typing import NDArray
from scene_generator import SIZE
from torch import nn
from torch.fx.experimental.optimization import fuse
from torch.nn import functional
from torchvision.ops import batched_nms

Array = NDArray[Any]

IGNORED = -1
STEPS = 400
BATCH = 8
WIDTH = 48
STRIDE = 8
TYPICAL_SIDE = 32
CELLS = STRIDE * np.indices((SIZE[1] // STRIDE, SIZE[0] // STRIDE))[::-1].reshape(2, -1).T  # x and y, row by row

torch.set_num_threads(1)
torch.set_flush_denormal(True)


@dataclass(frozen=True)
class Scene:
    """An RGB image with its boxes."""

    image: Array
    boxes: Array


def areas(boxes: Array) -> Array:
    return np.asarray((boxes[:, 2:4] - boxes[:, :2]).prod(axis=1))


def augment(scene: Scene, rng: np.random.Generator) -> Scene:
    """Applies scale, shift, colour jitter and noise."""
    zoom = np.exp(rng.uniform(-0.3, 0.3))
    shift = SIZE * ((1 - zoom) / 2 + rng.uniform(-0.1, 0.1, 2))
    matrix = np.column_stack([zoom * np.eye(2), shift + (zoom - 1) / 2])
    image = cv2.warpAffine(scene.image, matrix, SIZE, borderValue=(114, 114, 114)).astype(np.float32)

    saturation, contrast, brightness = rng.uniform(0.7, 1.3, 3).tolist()
    image = cv2.transform(image, (saturation * np.eye(3) + (1 - saturation) / 3) * rng.uniform(0.95, 1.05, (3, 1)))
    image = brightness * (contrast * image + (1 - contrast) * image.mean())
    image += rng.uniform(0, 3) * rng.standard_normal((*image.shape[:2], 1), np.float32)

    moved = scene.boxes[:, :4] * zoom + np.tile(shift, 2)
    visible = moved.clip(0, np.tile(SIZE, 2))
    classes = np.where(areas(visible) > 0.4 * areas(moved), scene.boxes[:, 4], IGNORED)
    return Scene(image.clip(0, 255).astype(np.uint8), np.column_stack([visible, classes])[areas(visible) > 0])


def targets(boxes: Array, classes: int) -> list[Any]:
    """For each cell: a Gaussian heat by class, whether the cell counts, its encoded box, and that box's weight."""
    heat = np.zeros((len(CELLS), classes))
    counts = np.ones((len(CELLS), 1))
    encoded = np.zeros((len(CELLS), 4))
    weights = np.zeros(len(CELLS))
    for box in boxes[np.argsort(-areas(boxes))]:
        label = int(box[4])
        offsets = (box[:2] + box[2:4]) / 2 - CELLS
        size = np.maximum(box[2:4] - box[:2], 2)
        if label == IGNORED:
            counts[(np.abs(offsets) < (size + STRIDE) / 2).all(axis=1)] = 0
            continue

        distances = np.square(offsets / np.maximum(size / 7, 3.5)).sum(axis=1)
        nearness = np.exp((distances.min() - distances) / 2)
        heat[:, label] = np.maximum(heat[:, label], nearness)
        central = nearness > 0.2
        encoded[central, :2] = 2 * offsets[central] / size
        encoded[central, 2:] = np.log(size / TYPICAL_SIDE)
        weights[central] = nearness[central] / nearness[central].sum()

    counts[weights > 0] = 1
    return [torch.tensor(values, dtype=torch.float32) for values in (heat, counts, encoded, weights)]


@cache
def backbone() -> Any:
    """The pretrained network, with batch normalisation folded into the convolutions."""
    network = timm.create_model("resnet18.a1_in1k", pretrained=True).eval()
    network.conv1 = nn.utils.fuse_conv_bn_eval(network.conv1, network.bn1)
    for name in ("layer1", "layer2", "layer3", "layer4"):
        setattr(network, name, fuse(getattr(network, name)))
    return network.to(memory_format=torch.channels_last)


def normalised(maps: Any) -> Any:
    """Moves the channels last, and standardises each cell."""
    return functional.layer_norm(maps.permute(0, 2, 3, 1), maps.shape[1:2])


def stages(network: Any, maps: Any) -> list[Any]:
    """The outputs of the last three stages, given that of the first."""
    outputs = []
    for stage in (network.layer2, network.layer3, network.layer4):
        maps = stage(maps)
        outputs.append(normalised(maps))
    return outputs


@dataclass(frozen=True)
class Example:
    """The outputs of the frozen layers for an image, and its targets."""

    maps: Sequence[Any]
    targets: Sequence[Any]


def encode(scenes: Sequence[Scene], classes: int, fine_tunes: bool) -> list[Example]:
    network = backbone()
    examples = []
    for first in range(0, len(scenes), 4):
        batch = scenes[first : first + 4]
        images = torch.from_numpy(np.stack([scene.image for scene in batch])) / 255
        images = (images - torch.tensor([0.485, 0.456, 0.406])) / torch.tensor([0.229, 0.224, 0.225])
        with torch.no_grad():
            early = network.layer1(network.maxpool(network.conv1(images.permute(0, 3, 1, 2))).relu_())
            outputs = [early.permute(0, 2, 3, 1)] if fine_tunes else stages(network, early)
        for row, scene in enumerate(batch):
            examples.append(Example([maps[row].half() for maps in outputs], targets(scene.boxes, classes)))
    return examples


class Detector:
    """Trains the head on STEPS batches. With fine_tunes, it also trains the backbone's last three stages."""

    def __init__(self, batches: Iterable[Sequence[Example]], classes: int, seed: int, fine_tunes: bool) -> None:
        torch.manual_seed(seed)
        self.laterals = [nn.Linear(channels, WIDTH) for channels in (128, 256, 512)]
        self.context = nn.Conv2d(WIDTH, WIDTH, 3, padding=1)
        self.local = nn.Conv2d(WIDTH, WIDTH, 3, padding=1, groups=WIDTH)
        self.last = nn.Sequential(nn.Linear(WIDTH, WIDTH), nn.ReLU(inplace=True), nn.Linear(WIDTH, 4 + classes))
        self.last[-1].bias.data[4:] = -4  # few cells have an object
        self.network = copy.deepcopy(backbone()) if fine_tunes else None

        head = list(nn.ModuleList([*self.laterals, self.context, self.local, self.last]).parameters())
        tuned = list(self.network.parameters()) if self.network else []
        optimiser = torch.optim.AdamW([{"params": head}, {"params": tuned}], weight_decay=0.1, fused=True)
        schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, [8e-3, 1e-4], total_steps=STEPS, pct_start=0.1)
        for batch in batches:
            optimiser.zero_grad()
            self._loss(batch).backward()
            nn.utils.clip_grad_norm_(head, 2)
            optimiser.step()
            schedule.step()

    def _outputs(self, batch: Sequence[Example]) -> tuple[Any, Any]:
        """The encoded box and the logits, by image and cell."""
        inputs = [torch.stack(maps).float() for maps in zip(*(example.maps for example in batch))]
        if self.network:
            inputs = stages(self.network, inputs[0].permute(0, 3, 1, 2))
        fine, middle, coarse = (lateral(maps).permute(0, 3, 1, 2) for lateral, maps in zip(self.laterals, inputs))

        merged = middle + functional.interpolate(coarse, scale_factor=2)
        merged = fine + functional.interpolate(merged + self.context(merged.relu()), scale_factor=2)
        merged = (merged + self.local(merged.relu())).relu_()
        outputs = self.last(merged.permute(0, 2, 3, 1)).flatten(1, 2)
        return outputs[..., :4].contiguous(), outputs[..., 4:].contiguous()

    def _loss(self, batch: Sequence[Example]) -> Any:
        heat, counts, true_boxes, weights = map(torch.stack, zip(*(example.targets for example in batch)))
        boxes, logits = self._outputs(batch)
        entropy = functional.binary_cross_entropy_with_logits(logits, heat, reduction="none")
        focal_loss = (counts * entropy * (logits.sigmoid() - heat) ** 2).sum() / (heat.sum() + 1)
        box_loss = ((boxes - true_boxes).abs().sum(dim=2) * weights).sum() / (weights.sum() + 1)
        return 3 * focal_loss + box_loss

    def detect(self, example: Example) -> Array:
        """An image's boxes, with their scores as a sixth column."""
        with torch.no_grad():
            (encoded,), (logits,) = self._outputs([example])
        scores, places = logits.sigmoid().flatten().topk(200)
        cells = places // logits.shape[1]
        labels = places % logits.shape[1]

        sizes = TYPICAL_SIDE * encoded[cells, 2:].clamp(-3, 3).exp()
        corners = torch.from_numpy(CELLS)[cells] + (encoded[cells, :2] - 1) * sizes / 2
        boxes = torch.cat([corners, corners + sizes], dim=1)
        kept = batched_nms(boxes, scores, labels, 0.4)
        return np.asarray(torch.column_stack([boxes, labels, scores])[kept[scores[kept] > 0.03]])
