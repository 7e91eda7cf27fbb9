"""docs/drafts.md and docs/before.md: from a script's command to a verdict."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

pytest.importorskip("PIL")

DOCS = Path(__file__).parents[2] / "docs"

# The reader's trainer: it tells the shapes apart by their nearest training image.
FIT = """
import glob, sys
from PIL import Image

def read(folder):
    return [(Image.open(path).resize((8, 8)).tobytes(), path.split("/")[-2]) for path in glob.glob(folder + "/*/*.png")]

def distance(a, b):
    return sum(abs(x - y) for x, y in zip(a, b))

train, test = read(sys.argv[1]), read(sys.argv[2])
correct = sum(min(train, key=lambda known: distance(known[0], image))[1] == shape for image, shape in test)
print(f"Accuracy: {correct}/{len(test)}")
"""


def blocks(page, language):
    return re.findall(rf"```{language}\n(.*?)```", (DOCS / page).read_text(), re.DOTALL)


def assert_shows(text, shown):
    """The text has the shown words in their order. "..." stands for any words."""
    parts = (re.escape(" ".join(part.split())) for part in shown.split("..."))
    assert re.search(".*".join(parts), " ".join(text.split())), text


@pytest.mark.large
def test_the_guides_lead_from_a_command_to_a_verdict(binary, tmp_path):
    project = tmp_path / "my-shapes"
    project.mkdir()
    path = os.pathsep.join([str(Path(binary).parent), str(Path(sys.executable).parent), os.environ["PATH"]])
    environment = {**os.environ, "PATH": path, "HONE_SERVER": ""}

    def run(command):
        done = subprocess.run(
            ["sh", "-c", f"exec 2>&1; {command}"],
            cwd=project,
            env=environment,
            stdout=subprocess.PIPE,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout
        return done.stdout

    def written(name):
        return re.sub(r"(?m)^#.*", "", (project / name).read_text())

    (project / "draw.py").write_text(blocks("drafts.md", "python")[0])
    draft, preview = blocks("drafts.md", "sh")
    assert_shows(run(draft), blocks("drafts.md", "text")[0])
    settings, space, _ = blocks("drafts.md", "yaml")
    assert_shows(written("hone.yaml"), settings)
    assert_shows(written("space.yaml"), space)
    run(preview)

    run("python3 draw.py --num 50 --out drawn && mkdir photos && mv drawn/*/*.png photos && rm -r drawn")
    run("python3 draw.py --num 200 --out test")
    (project / "fit.py").write_text(FIT)
    _, images, trainer, _ = blocks("before.md", "yaml")
    (project / "hone.yaml").write_text(settings.replace("format: imagefolder\n", "") + images + trainer)
    (project / "campaign.yaml").write_text(re.sub(r"samples: \d+", "samples: 200", written("campaign.yaml")))

    check, experiment = blocks("before.md", "sh")
    assert_shows(run(check), blocks("before.md", "text")[0])
    with_one_seed = experiment.strip().replace("--seeds 5", "--seeds 1") + " --listen 127.0.0.1:0"
    assert "on 200 held-out examples. Verdict after 1 seed" in run(with_one_seed)
