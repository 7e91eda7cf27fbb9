"""The model: a frozen ResNet-18, and a small head that finds the centres and sizes of objects in its feature maps.

A cell is one position of a feature map: STRIDE x STRIDE pixels. Cells are numbered row by row. For each cell, the head
predicts a logit per class and then four numbers for the box: the offset of its centre (x, y) in quarters of its size,
and the logarithms of its width and height in cells. The logits learn the heat, a Gaussian around each object's centre.

A cell's training target has six columns: the heat, the label, and the same four numbers for the box. Rates, thresholds
and noise levels are tuned values.
"""

import contextlib
import io
from collections.abc import Sequence
from functools import cache
from typing import Any

import numpy as np
import timm
import torch
from numpy.typing import NDArray
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval
from torch.nn import functional
from torchvision.ops import batched_nms, box_iou

import hone
from formats import Unreadable
from images import Boxes, Pixels

Maps = NDArray[np.float16]  # images, CHANNELS, height / STRIDE, width / STRIDE
Examples = tuple[Maps, Sequence[Boxes]]
HeadInputs = tuple[Any, Any]  # the features and the context maps: see Detector._head_inputs

# The columns of outputs and targets. Both end with the box.
LOGITS = slice(-4)
HEAT, LABEL = 0, 1
BOX = slice(-4, None)
OFFSET = slice(-4, -2)
LOG_SIZE = slice(-2, None)

ENCODER = "resnet18.a1_in1k"
STRIDE = 8
CHANNELS = 128
# The head is a perceptron that reads one cell of a feature map, and the cell's context: eight neighbours at each
# distance, averaged over a window and reduced to their principal components. So it trains on a sample of the cells.
#
#   n . . n . . n    The ring at distance 3 around the cell c has the neighbours n. Each is the mean of the 3 x 3
#   . . . . . . .    cells around it.
#   . . . . . . .
#   n . . c . . n
#   . . . . . . .
#   . . . . . . .
#   n . . n . . n
RINGS = ((1, 1), (3, 3), (7, 5))  # distance and window, in cells
COMPONENTS = 24  # principal components that are kept of each neighbour
HIDDEN = 96  # the width of the head's hidden layers
STEPS = 250  # of training
IMAGES_PER_STEP = 16
CELLS_PER_IMAGE = 24


@cache
def _encoder() -> Any:
    try:
        network = timm.create_model(ENCODER, pretrained=True, features_only=True, out_indices=(2,))
    except OSError as error:
        raise Unreadable(f"timm/{ENCODER} could not be downloaded from Hugging Face: {error}") from None
    return network.eval().to(memory_format=torch.channels_last)


def encode(images: Pixels) -> Maps:
    """The feature maps of images of one size, after the encoder's second stage."""
    mean, deviation = (255 * torch.tensor(_encoder().pretrained_cfg[key]) for key in ("mean", "std"))
    maps = np.empty((len(images), CHANNELS, images.shape[1] // STRIDE, images.shape[2] // STRIDE), np.float16)
    with torch.no_grad():
        for at in range(0, len(images), 4):
            batch = (torch.tensor(images[at : at + 4]) - mean) / deviation
            maps[at : at + 4] = _encoder()(batch.permute(0, 3, 1, 2))[0].half().numpy()
    return maps


class Detector:
    """Trained from scratch. Real examples get `real_share` of each batch; either side may be None or empty."""

    def __init__(
        self, synthetic: Examples | None, real: Examples | None, seed: int, real_share: float = 0.75, steps: int = STEPS
    ) -> None:
        sides = [side for side in (synthetic, real) if side is not None and len(side[0])]
        maps = np.concatenate([side[0] for side in sides])
        boxes = [objects for side in sides for objects in side[1]]
        synthetic_count = 0 if synthetic is None else len(synthetic[0])
        batches = hone.mixed_batches(
            synthetic_count, len(maps) - synthetic_count, IMAGES_PER_STEP, steps, real_share=real_share, seed=seed
        )

        torch.manual_seed(seed)
        self._shape = maps.shape[2], maps.shape[3]
        self._classes = 1 + max(int(objects["labels"].max(initial=0)) for objects in boxes)
        targets = torch.from_numpy(np.stack([_targets(objects, *self._shape) for objects in boxes]))

        chances = _cell_chances(targets, self._classes)

        # In step s, the head trains on the cell cells[s, i] of the image image_ids[s, i], for each i.
        image_ids = torch.tensor(list(batches))
        cells = torch.multinomial(chances[image_ids.ravel()], CELLS_PER_IMAGE, replacement=True).view(steps, -1)
        image_ids = image_ids.repeat_interleave(CELLS_PER_IMAGE, dim=1)

        self._fit_features(maps, image_ids, cells)
        self._fit_head(self._head_inputs(maps), targets, image_ids, cells)

    def _fit_features(self, maps: Maps, image_ids: Any, cells: Any) -> None:
        """Estimates the features' scale and principal components from every eleventh training cell."""
        flat = torch.from_numpy(maps).flatten(2)
        drawn = flat[image_ids.ravel()[::11], :, cells.ravel()[::11]].float()
        self._mean = drawn.mean(0)
        # The added terms keep a nearly constant channel from being magnified.
        self._deviation = drawn.std(0) + 0.1 * drawn.std(0).mean() + 1e-6
        variances, axes = torch.linalg.eigh(((drawn - self._mean) / self._deviation).T.cov())

        # eigh lists the largest components last. Each is scaled to variance 1.
        self._axes = axes[:, -COMPONENTS:] / (variances[-COMPONENTS:] + 1e-3).sqrt()

    def _fit_head(self, inputs: HeadInputs, targets: Any, image_ids: Any, cells: Any) -> None:
        """Creates the head and trains it, with one step for each row of ``image_ids`` and ``cells``."""
        steps = len(image_ids)
        heat = targets[..., HEAT]
        self._head = torch.nn.Sequential(
            torch.nn.Linear(CHANNELS + 8 * len(RINGS) * COMPONENTS, HIDDEN),
            torch.nn.ReLU(),
            torch.nn.Linear(HIDDEN, HIDDEN),
            torch.nn.ReLU(),
            torch.nn.Linear(HIDDEN, self._classes + 4),
        )

        # A fixed bias makes the untrained head predict low scores and the average box.
        typical = (targets[..., BOX] * heat[..., None]).sum((0, 1)) / heat.sum().clamp(min=1e-6)
        self._bias = torch.cat([torch.full((self._classes,), -2.0), typical])

        # The learning rate rises for about 20 steps, and then falls linearly.
        optimiser = torch.optim.AdamW(self._head.parameters(), weight_decay=1.0, fused=True)
        for step, (step_images, step_cells) in enumerate(zip(image_ids, cells)):
            optimiser.param_groups[0]["lr"] = 0.006 * min((step + 1) / 20, 1 - step / steps)
            optimiser.zero_grad()
            _loss(self._outputs(inputs, step_images, step_cells), targets[step_images, step_cells]).backward()
            optimiser.step()
        self._head.eval()

    def __call__(self, maps: Maps) -> list[Boxes]:
        """Up to 100 boxes for each image, with labels and scores."""
        height, width = self._shape
        cells = torch.arange(height * width)
        centres = torch.stack([cells % width, cells // width], dim=1) + 0.5

        predicted = []
        for at in range(len(maps)):
            with torch.no_grad():
                outputs = self._outputs(self._head_inputs(maps[at : at + 1]), torch.zeros_like(cells), cells)
            scores, labels = outputs[:, LOGITS].sigmoid().max(dim=1)

            # Decode each cell's box, and clip it to the image.
            sizes = outputs[:, LOG_SIZE].clamp(-2, 6).exp()
            middles = centres + outputs[:, OFFSET] * sizes / 4
            corners = torch.cat([middles - sizes / 2, middles + sizes / 2], dim=1)
            corners = STRIDE * corners.clamp(min=0).minimum(torch.tensor([width, height] * 2))

            # Keep the boxes that have a score worth reporting, and an area.
            found = (scores > 0.05) & (corners[:, 2:] > corners[:, :2]).all(dim=1)
            predicted.append(_suppress(corners[found], labels[found], scores[found]))
        return predicted

    def _head_inputs(self, maps: Maps) -> HeadInputs:
        """The head's inputs, precomputed: the features and the context maps.

        The features have the axes (image, channel, cell). The context maps have (image, ring, y, x, component), and
        a margin of zeros around y and x, so that every cell has all its neighbours.
        """
        features = torch.from_numpy(np.ascontiguousarray(maps))
        margin = RINGS[-1][0]
        weights = self._axes / self._deviation[:, None]
        context = torch.zeros(len(maps), len(RINGS), *(side + 2 * margin for side in self._shape), COMPONENTS)

        for at in range(0, len(maps), 8):
            reduced = features[at : at + 8].float().permute(0, 2, 3, 1) @ weights - self._mean @ weights
            for ring, (_, window) in enumerate(RINGS):
                pooled = functional.avg_pool2d(reduced.permute(0, 3, 1, 2), window, 1, window // 2)
                context[at : at + 8, ring, margin:-margin, margin:-margin] = pooled.permute(0, 2, 3, 1)
        return features.flatten(2), context

    def _outputs(self, inputs: HeadInputs, image_ids: Any, cells: Any) -> Any:
        """For each cell of an image: a logit per class, the offset of the object's centre, and its log size."""
        features, context = inputs
        _, rings, padded_height, padded_width, _ = context.shape
        margin = RINGS[-1][0]

        # Flattened, context[image, ring, y, x] is at ((image * rings + ring) * padded_height + y) * padded_width + x.
        # places has each cell's position for ring 0, and _offsets adds the ring and the step to each neighbour.
        y = cells // self._shape[1] + margin
        x = cells % self._shape[1] + margin
        places = (image_ids * rings * padded_height + y) * padded_width + x
        neighbours = places[:, None] + _offsets(padded_height, padded_width)
        around = context.view(-1, COMPONENTS).index_select(0, neighbours.ravel())
        own = (features[image_ids, :, cells].float() - self._mean) / self._deviation

        if self._head.training:  # noise, and dropout of whole neighbours, reduce the variance between seeds
            own += 0.5 * torch.randn_like(own)
            around *= functional.dropout(torch.ones(len(around), 1), 0.25)
        return self._head(torch.cat([own, around.view(len(cells), -1)], dim=1)) + self._bias


@cache
def _offsets(height: int, width: int) -> Any:
    """The positions of a cell's neighbours in the flattened context maps, relative to the cell."""
    steps = [y * width + x for y in (-1, 0, 1) for x in (-1, 0, 1) if x or y]
    return torch.tensor([i * height * width + ring[0] * step for i, ring in enumerate(RINGS) for step in steps])


def _cell_chances(targets: Any, classes: int) -> Any:
    """For each image, the probability with which each cell is drawn for training."""
    # Two fifths of the cells are drawn near centres, equally for each class of an image, and the rest anywhere.
    heat = targets[..., HEAT]
    labels = targets[..., LABEL].long()
    heat_by_class = torch.zeros(len(heat), classes).scatter_add_(1, labels, heat)
    near = heat / (heat_by_class.gather(1, labels) + 1)  # + 1 avoids dividing by 0
    return 0.4 * near / near.sum(1, keepdim=True).clamp(min=1e-6) + 0.6 / heat.shape[1]


def _targets(objects: Boxes, height: int, width: int) -> NDArray[np.float32]:
    """For each cell, of the nearest object: heat (1 at its centre), label, offset of the centre, and log size."""
    targets = np.zeros((height * width, 6), np.float32)
    if not len(objects["boxes"]):
        return targets

    corners = objects["boxes"] / STRIDE
    sizes = (corners[:, 2:] - corners[:, :2]).clip(0.25)
    middles = (corners[:, :2] + corners[:, 2:]) / 2

    # The squared distance from each object's centre to each cell, in standard deviations of the object's Gaussian.
    across = middles[:, :1] - np.arange(width) - 0.5
    down = middles[:, 1:] - np.arange(height) - 0.5
    spread = (sizes / 7).clip(0.4)  # a box is seven standard deviations wide
    distance = (across / spread[:, :1])[:, None] ** 2 + (down / spread[:, 1:])[..., None] ** 2
    distance = distance.reshape(len(sizes), -1)
    heat = np.exp((distance.min(axis=1, keepdims=True) - distance) / 2)  # exactly 1 at each object's closest cell

    nearest = heat.argmax(axis=0)
    cells = np.arange(height * width)
    offsets = np.column_stack([across[nearest, cells % width], down[nearest, cells // width]]) / sizes[nearest]
    targets[:] = np.column_stack([heat.max(axis=0), objects["labels"][nearest], 4 * offsets, np.log(sizes)[nearest]])
    return targets


def _loss(outputs: Any, targets: Any) -> Any:
    """The cross entropy of the heat, plus the L1 error of the box weighted by the heat, per cell."""
    heat = targets[:, HEAT, None]
    logits = outputs[:, LOGITS]
    wanted = torch.zeros_like(logits).scatter_(1, targets[:, LABEL, None].long(), heat)
    centre_loss = functional.binary_cross_entropy_with_logits(logits, wanted, reduction="sum")
    box_loss = (heat * (outputs[:, BOX] - targets[:, BOX]).abs()).sum()
    return (centre_loss + 0.5 * box_loss) / len(targets)


def _suppress(corners: Any, labels: Any, scores: Any) -> Boxes:
    """Non-maximum suppression. A kept box becomes the weighted mean of the boxes that agree with it."""
    kept = batched_nms(corners, scores, labels, 0.4)[:100]
    agrees = (box_iou(corners[kept], corners) > 0.5) * (labels[kept, None] == labels)
    votes = agrees * scores**2  # a row per kept box, and a column per box
    boxes = votes @ corners / votes.sum(dim=1, keepdim=True)
    return {"boxes": boxes.numpy(), "labels": labels[kept].numpy(), "scores": scores[kept].numpy()}


def mean_average_precision(predicted: Sequence[Boxes], true: Sequence[Boxes]) -> float:
    """mAP at an IoU of 0.5, from 0 to 1, over the classes that have true boxes, as pycocotools computes it."""
    labels = sorted({int(label) for objects in true for label in objects["labels"]})
    if not labels:
        raise ValueError("mAP is undefined: the images have no true boxes")

    with contextlib.redirect_stdout(io.StringIO()):
        evaluation = COCOeval(_coco(true, labels), _coco(predicted, labels), "bbox")
        evaluation.params.iouThrs = np.array([0.5])
        evaluation.params.maxDets = [100]
        evaluation.params.areaRng = [[0, np.inf]]
        evaluation.params.areaRngLbl = ["all"]
        evaluation.evaluate()
        evaluation.accumulate()
    return float(evaluation.eval["precision"].mean())


def _coco(images: Sequence[Boxes], labels: list[int]) -> Any:
    """The boxes of images as an index of pycocotools."""
    annotations: list[dict[str, Any]] = []
    for image, objects in enumerate(images):
        scores = objects.get("scores", np.ones(len(objects["labels"])))
        for (left, top, right, bottom), label, score in zip(objects["boxes"].tolist(), objects["labels"], scores):
            entry = {"id": len(annotations) + 1, "image_id": image, "category_id": int(label), "score": float(score)}
            width = right - left
            height = bottom - top
            annotations.append(entry | {"bbox": [left, top, width, height], "area": width * height, "iscrowd": 0})

    index = COCO()
    index.dataset = {
        "images": [{"id": image} for image in range(len(images))],
        "categories": [{"id": label} for label in labels],
        "annotations": annotations,
    }
    index.createIndex()
    return index
