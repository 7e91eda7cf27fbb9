"""The deployments of the benchmark night.py: each day's photographs, and the test images that measure the models."""

import io
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import yaml
from photographs_tasks import Deployment
from PIL import Image
from task import SPACES, Data

TESTED_SHARE = 0.3  # of a folder's phase
FIXED_EXAMPLES = 500


class Photograph(NamedTuple):
    content: bytes
    label: str


@dataclass
class World:
    """One seed's deployment. The fixed set is from the first phase, and has none of the images that measure."""

    name: str
    suffix: str
    space: dict[str, Any]
    generator: Path
    days: list[list[Photograph]]
    tests: list[list[Photograph]]  # for each day
    fixed: list[Photograph]
    ask: int
    samples: tuple[int, int]  # of the first night, and of each later one
    unmeasured: int = 0  # the first nights, whose accuracy is not reported
    pool: list[Photograph] = field(default_factory=list)  # what night_generator.py draws from


def encoded(image: Image.Image, kind: str) -> bytes:
    content = io.BytesIO()
    image.save(content, kind)
    return content.getvalue()


def read_phases(folder: Path) -> list[list[Photograph]]:
    """Reads FOLDER/PHASE/CLASS/IMAGE, in the order of the phases' names. Each image occurs once, as a JPEG file."""
    phases = []
    seen = set()
    for phase in sorted(path for path in folder.iterdir() if path.is_dir()):
        photographs = []
        for file in sorted(phase.glob("*/[!.]*")):
            with Image.open(file) as image:
                content = file.read_bytes() if image.format == "JPEG" else encoded(image.convert("RGB"), "JPEG")
            if content not in seen:
                photographs.append(Photograph(content, file.parent.name))
            seen.add(content)
        phases.append(photographs)

    if len(phases) < 2 or not all(phases):
        raise SystemExit(
            f"{folder} needs at least two folders PHASE/CLASS/IMAGE, of which the first stands in for samples"
        )
    return phases


def from_folder(folder: Path, seed: int, nights: int) -> World:
    """Divides each later phase anew into a test set and some days. No photograph recurs."""
    pool, *phases = read_phases(folder)
    rng = np.random.default_rng(seed)
    days: list[list[Photograph]] = []
    tests: list[list[Photograph]] = []
    for phase in phases:
        tested, shown = np.split(rng.permutation(len(phase)), [round(TESTED_SHARE * len(phase))])
        days += [[phase[row] for row in day] for day in np.array_split(shown, nights)]
        tests += [[phase[row] for row in tested]] * nights

    fixed = tests[0][::2]
    tests[:nights] = [tests[0][1::2]] * nights
    space = {"name": "pictures", "factors": [{"name": "kind", "levels": sorted({label for _, label in pool})}]}
    generator = Path(__file__).with_name("night_generator.py")
    return World(folder.name, ".jpg", space, generator, days, tests, fixed, ask=6, samples=(800, 12), pool=pool)


def from_deployment(deployment: Deployment, seed: int, nights: int) -> World:
    """Draws 200 photographs a day from each phase's pool, so they recur. The samples are rendered."""
    space = yaml.safe_load((SPACES / f"{deployment.name}-by-eye.yaml").read_text())
    classes = space["factors"][0]["levels"]

    def photographs(data: Data) -> list[Photograph]:
        return [Photograph(encoded(Image.fromarray(image), "PNG"), classes[label]) for image, label in zip(*data)]

    days: list[list[Photograph]] = []
    tests = []
    for phase in deployment.phases:
        pool = photographs(phase.pool)
        tests += [photographs(phase.test)[1::2]] * nights
        for _ in range(nights):
            rows = np.random.default_rng([seed, len(days)]).permutation(len(pool))
            days.append([pool[row] for row in rows[:200]])

    fixed = photographs(deployment.phases[0].test)[: 2 * FIXED_EXAMPLES : 2]
    return World(
        deployment.name, ".png", space, deployment.generator, days, tests, fixed, 7, (200, 200), unmeasured=nights
    )
