"""Measures hone night on photographs of 1920 x 1080 pixels, beside a plain script. Linux only.

    python bench/scale/night_size.py --hone /path/to/hone
    python bench/scale/night_size.py --hone /path/to/hone --task classifier --camera
    python bench/scale/night_size.py --hone /path/to/hone --labels 300 3000

Both sides use the same generator, trainer and predict, which are cheap stand-ins. The plain script archives 500 of the
day's photographs, generates the samples, links them and the repeated labels into a folder, trains, predicts, and copies
seven photographs to label. It checks nothing. The row "decoding" is the further cost of hashing and decoding each new
image once, with Pillow, which any check would need.

"own" is the CPU time without the stand-ins. "kept" is the night's growth of the disk, without the camera's folder.
The last lines compare the last nights, with the stand-ins. Each case needs 4 GB of disk, or 8 GB with 3,000 labels.
"""

import argparse
import hashlib
import io
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from datetime import date, timedelta
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw

TASKS = ["classifier", "detector"]
CLASSES = ["disc", "box", "bar"]
WIDTH, HEIGHT, SIDE = 1920, 1080, 640

# Each stand-in adds its CPU time to a file.
METER = """import atexit, os, sys, time
def report():
    with open(os.environ["STAND_IN_SECONDS"], "a") as log:
        print(time.process_time(), file=log)
"""
GENERATOR = (
    METER
    + """import random
from PIL import Image, ImageDraw

count, out, seed, size, task, extension = int(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4]), *sys.argv[5:7]
random.seed(seed)
with open(os.environ["BACKGROUND"], "rb") as file:
    background = Image.frombytes("RGB", (1920, 1080), file.read())
classes = ["disc", "box", "bar"]
for i in range(count):
    left, top = random.randrange(1920 - 640), random.randrange(1080 - 640)
    image = background.crop((left, top, left + 640, top + 640))
    rows = []
    for _ in range(1 if task == "classifier" else 4):
        number, x, y = random.randrange(3), random.randint(100, 540), random.randint(100, 540)
        height = size // 4 if number == 2 else size
        draw = ImageDraw.Draw(image).rectangle if number else ImageDraw.Draw(image).ellipse
        draw((x - size, y - height, x + size, y + height), fill=tuple(random.randbytes(3)))
        rows.append(f"{number} {x / 640} {y / 640} {size / 320} {height / 320}\\n")
    folder = f"{out}/{classes[number]}" if task == "classifier" else f"{out}/images"
    os.makedirs(folder, exist_ok=True)
    image.save(f"{folder}/{i}.{extension}", quality=90, compress_level=1)
    if task == "detector":
        os.makedirs(f"{out}/labels", exist_ok=True)
        with open(f"{out}/labels/{i}.txt", "w") as file:
            file.writelines(rows)
if task == "detector":
    with open(f"{out}/classes.txt", "w") as file:
        file.write("\\n".join(classes) + "\\n")
report()
"""
)
TRAIN = (
    METER
    + """from pathlib import Path

task, data, results = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])
(results / "model.bin").write_bytes(os.urandom(5_000_000))
if task == "classifier":
    files = sorted(data.glob("val/*/*.*"))
    rows = [f"{file},{file.parent.name if n % 20 else 'none'}\\n" for n, file in enumerate(files)]
    (results / "predictions.csv").write_text("file,prediction\\n" + "".join(rows))
else:
    (results / "results.csv").write_text("epoch,map50\\n1,0.8\\n")
report()
"""
)
PREDICT = (
    METER
    + """import zlib
from pathlib import Path

task, images, results = sys.argv[1], Path(sys.argv[3]), Path(sys.argv[4])
box = ("", "") if task == "classifier" else (",xmin,ymin,xmax,ymax", ",100,100,300,300")
rows = [f"{file},disc,{zlib.crc32(file.read_bytes()) % 1000 / 1000}{box[1]}\\n" for file in sorted(images.iterdir())]
(results / "predictions.csv").write_text(f"file,prediction,confidence{box[0]}\\n" + "".join(rows))
report()
"""
)
PLAIN = """import csv, os, random, shutil, subprocess, sys
from pathlib import Path

task, extension, day, samples = sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])
project = Path("../project").resolve()
call = lambda script, *words: subprocess.run([sys.executable, project / script, *map(str, words)], check=True)
photographs, results, data = Path("photographs", day), Path("results", day), Path("data")
for folder in photographs, results, Path("to-label"):
    folder.mkdir(parents=True, exist_ok=True)
new = sorted(Path("../camera", day).iterdir())
for file in random.sample(new, min(500, len(new))):
    shutil.copy(file, photographs)
call("generate.py", samples, f"samples/{day}", day, 60, task, extension)

def link(file, name):
    folder = data / "train" / file.parent.name
    folder.mkdir(parents=True, exist_ok=True)
    os.link(file, folder / f"{name}-{file.name}")

shutil.rmtree(data, ignore_errors=True)
generated = list(Path("samples").glob("*/*/*.*"))
for file in generated:
    link(file, file.parts[1])
real = sorted(project.glob("labelled/*/*.*"))
for n in range(max(len(real), len(generated) * 2 // 3) if real else 0):
    link(real[n % len(real)], f"real-{n // len(real)}")
(data / "val").symlink_to(project / "test")
call("train.py", task, data, results)
call("predict.py", task, results / "model.bin", photographs, results)
with open(results / "predictions.csv") as table:
    for row in sorted(csv.DictReader(table), key=lambda row: float(row["confidence"]))[:7]:
        shutil.copy(row["file"], "to-label")
os.symlink(results, "next")
os.replace("next", "production")
"""


class Photographs:
    """Makes JPEG files of about 420 KB."""

    def __init__(self) -> None:
        self._random = random.Random(1)
        self._numbers = np.random.default_rng(1)
        grain = self._numbers.normal(128, 32, (HEIGHT, WIDTH)).clip(0, 255).astype("uint8")
        self._grain = Image.fromarray(grain).convert("RGB")
        self._grounds = [self._ground() for _ in range(8)]
        self.background = self._grounds[0].tobytes()
        # The camera's files are joined from the rows of blocks of a few images, which takes no encoding.
        files = [self.labelled(4, restart_marker_rows=1)[0] for _ in range(32)]
        start = files[0].index(b"\xff\xda") + 14
        self._header = files[0][:start]
        self._rows = [re.split(rb"(?=\xff[\xd0-\xd7])", file[start:]) for file in files]

    def _ground(self) -> Image.Image:
        coarse = Image.fromarray(self._numbers.integers(40, 215, (18, 32, 3), dtype="uint8"))
        return Image.blend(coarse.resize((WIDTH, HEIGHT), Image.Resampling.BILINEAR), self._grain, 0.12)

    def labelled(self, objects: int, **options: int) -> tuple[bytes, list[str]]:
        """Returns a file, and its objects as YOLO's rows."""
        image, rows = self._random.choice(self._grounds).copy(), []
        draw = ImageDraw.Draw(image)
        for _ in range(12):  # clutter, which makes the images unlike each other
            x, y = self._random.randrange(WIDTH), self._random.randrange(HEIGHT)
            end = (self._random.randrange(WIDTH), self._random.randrange(HEIGHT))
            draw.line((x, y, *end), tuple(self._random.randbytes(3)), 40)
        for _ in range(objects):
            number, size = self._random.randrange(3), self._random.randint(60, 150)
            x, y = self._random.randint(200, WIDTH - 200), self._random.randint(200, HEIGHT - 200)
            height = size // 4 if number == 2 else size
            shape = draw.rectangle if number else draw.ellipse
            shape((x - size, y - height, x + size, y + height), tuple(self._random.randbytes(3)))
            rows.append(f"{number} {x / WIDTH} {y / HEIGHT} {2 * size / WIDTH} {2 * height / HEIGHT}\n")
        file = io.BytesIO()
        image.save(file, "JPEG", quality=90, **options)
        return file.getvalue(), rows

    def unlabelled(self) -> bytes:
        bands = self._random.choices(self._rows, k=7)
        return self._header + b"".join(bands[n // 10][n] for n in range(len(bands[0])))


def write(path: Path, content: bytes | str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else content.encode())


def write_project(
    project: Path, task: str, labelled: list[tuple[bytes, list[str]]], options: argparse.Namespace
) -> None:
    for n, (content, rows) in enumerate(labelled):
        folder = project / ("test" if n < options.tests else "labelled")
        if task == "classifier":
            write(folder / CLASSES[int(rows[0][0])] / f"{n}.jpg", content)
        else:
            write(folder / f"images/{n}.jpg", content)
            write(folder / f"labels/{n}.txt", "".join(rows))
            write(folder / "classes.txt", "\n".join(CLASSES) + "\n")

    python = shlex.quote(sys.executable)
    files = f" {{class=(*)/*.{options.extension}}}" if task == "classifier" else ""
    settings: dict[str, object] = {
        "generator": f"{python} generate.py {{count}} {{dir}} {{seed}} {{size}} {task} {options.extension}{files}",
        "train": f"{python} train.py {task} {{data}} {{results}}",
        "predict": f"{python} predict.py {task} {{model}} {{images}} {{results}}",
        "format": "imagefolder" if task == "classifier" else "yolo",
        "validation": "test",
        "outcomes": {"held-out": "predictions.csv" if task == "classifier" else "results.csv"},
        "nightly": {"photographs": "../camera", "samples": options.samples, "ask": 5, "model": "model.bin"},
    }
    if len(labelled) > options.tests:
        settings["labels"] = "labelled"
    if options.camera:
        settings.update(camera=True, like="labelled")
    space: dict[str, object] = {"name": "shapes", "factors": [{"name": "size", "kind": "integer", "range": [30, 90]}]}
    if task == "detector":
        verdict = {"metric": "map50", "whole_set": True}
        space["tasks"] = [{"name": "detect", "metrics": [{"name": "map50", "better": "higher"}], "verdict": verdict}]
    campaign = {"name": "shapes", "space": "shapes", "generator": "shapes", "samples": options.samples}
    for name, document in {"hone": settings, "space": space, "campaign": campaign}.items():
        write(project / f"{name}.yaml", json.dumps(document))
    for name, text in {"generate": GENERATOR, "train": TRAIN, "predict": PREDICT}.items():
        write(project / f"{name}.py", text)


def disk_bytes(*folders: Path) -> int:
    """Counts a file with several names once."""
    stats = (
        os.lstat(os.path.join(path, name)) for folder in folders for path, _, names in os.walk(folder) for name in names
    )
    return 512 * sum({stat.st_ino: stat.st_blocks for stat in stats}.values())


# A child's peak memory starts at that of its parent, so a small process starts the command.
LAUNCHER = """import json, os, subprocess, sys
_, status, use = os.wait4(subprocess.Popen(sys.argv[1:], stdout=sys.stderr).pid, 0)
print(json.dumps([status, use.ru_utime + use.ru_stime, use.ru_maxrss / 1024, use.ru_oublock * 512 / 1e6]))
"""


def measure(words: list[str], folder: Path, options: argparse.Namespace) -> dict[str, float]:
    log = Path(os.environ["STAND_IN_SECONDS"])
    log.write_text("")
    folders = {folder, folder.parent / "project"}
    before = disk_bytes(*folders)
    done = subprocess.run(
        [sys.executable, "-c", LAUNCHER, *words], cwd=folder, text=True, capture_output=True, check=True
    )
    status, seconds, peak, written = json.loads(done.stdout)
    if status or options.verbose:
        print(done.stderr, flush=True)
    if status:
        sys.exit(f"{shlex.join(words)} has failed")
    own = seconds - sum(map(float, log.read_text().split()))
    return {
        "seconds": seconds,
        "own": own,
        "peak": peak,
        "written": written,
        "kept": (disk_bytes(*folders) - before) / 1e6,
    }


def decoding_seconds(*groups: list[Path]) -> float:
    """Estimates the time to hash and decode each file, from 50 of each group."""
    seconds = 0.0
    for files in groups:
        began = time.process_time()
        for file in files[:50]:
            content = file.read_bytes()
            hashlib.sha256(content)
            Image.open(io.BytesIO(content)).load()
        seconds += (time.process_time() - began) * len(files) / len(files[:50])
    return seconds


def play(task: str, root: Path, day: str, options: argparse.Namespace) -> tuple[float, float]:
    """Plays a night on both sides, and returns their CPU seconds."""
    night = [*shlex.split(options.prefix), options.hone, "night", "--date", day, "--listen", "127.0.0.1:0"]
    hone = measure(night, root / "project", options)
    plain = measure(
        [sys.executable, "night.py", task, options.extension, day, str(options.samples)], root / "plain", options
    )
    samples = list(root.glob(f"plain/samples/{day}/*/*.{options.extension}"))
    decoding = decoding_seconds(list(root.glob(f"plain/photographs/{day}/*")), samples)
    for name, row in ("hone", hone), ("plain", plain):
        cost = "{seconds:6.1f}  {own:6.1f}  {peak:8.0f}  {written:10.0f}  {kept:7.0f}".format(**row)
        print(f"{task:10}  {day}  {name:8}  {cost}")
    print(f"{task:10}  {day}  decoding  {decoding:6.1f}", flush=True)
    return hone["seconds"], plain["seconds"]


def measure_case(task: str, labels: int, folder: Path, options: argparse.Namespace) -> tuple[float, float]:
    """Plays the nights of a new project, and returns the CPU seconds of the last one on both sides."""
    photographs = Photographs()
    write(folder / "background.rgb", photographs.background)
    root = folder / f"{task}-{labels}"
    write_project(root / "project", task, [photographs.labelled(4) for _ in range(options.tests + labels)], options)
    write(root / "plain/night.py", PLAIN)

    for night in range(options.nights):
        day = str(date.today() - timedelta(options.nights + 1 - night))
        for n in range(options.photographs):
            write(root / f"camera/{day}/{n}.jpg", photographs.unlabelled())
        last = play(task, root, day, options)
    if not options.folder:
        shutil.rmtree(root)
    return last


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hone", default="hone", help="the binary, by its name or its absolute path")
    parser.add_argument("--task", choices=TASKS, help="default: both")
    parser.add_argument("--photographs", type=int, default=2000, help="of each day")
    parser.add_argument("--samples", type=int, default=1000, help="of each night")
    parser.add_argument("--labels", type=int, nargs="+", default=[300], help="the labelled photographs so far")
    parser.add_argument("--tests", type=int, default=200, help="the photographs of the fixed set")
    parser.add_argument("--nights", type=int, default=2)
    parser.add_argument("--camera", action="store_true", help="add camera: true, which the plain script lacks")
    parser.add_argument("--png", dest="extension", action="store_const", const="png", default="jpg", help="for samples")
    parser.add_argument("--folder", type=Path, help="a new folder in which to leave the projects")
    parser.add_argument("--prefix", default="", help="a command that runs hone night, such as a profiler")
    parser.add_argument("--verbose", action="store_true")
    return parser.parse_args()


def main() -> None:
    options = parse_options()
    tasks = [options.task] if options.task else TASKS
    for name in "HONE_SERVER", "HONE_TOKEN", "HONE_TOKEN_FILE":
        os.environ.pop(name, None)

    print("task        night       side       CPU s   own s  peak MiB  written MB  kept MB")
    with tempfile.TemporaryDirectory() as scratch:
        folder = (options.folder or Path(scratch)).resolve()
        os.environ.update(STAND_IN_SECONDS=str(folder / "seconds.txt"), BACKGROUND=str(folder / "background.rgb"))
        cases = [(task, labels) for task in tasks for labels in options.labels]
        seconds = {case: measure_case(*case, folder, options) for case in cases}

    fewest = options.labels[0]
    for (task, labels), (hone, plain) in seconds.items():
        growth = (
            f", and {hone / seconds[task, fewest][0]:.2f} times the night with {fewest}" if labels != fewest else ""
        )
        print(f"{task} with {labels} labels: {hone / plain:.1f} times the plain script{growth}")


if __name__ == "__main__":
    main()
