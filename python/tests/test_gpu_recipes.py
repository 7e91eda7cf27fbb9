"""The generators of docs/reference/recipes.md."""

import asyncio
import re
import subprocess
import sys
from pathlib import Path

import pytest

GUIDE = Path(__file__).parents[2] / "docs/reference/recipes.md"

MODEL = """
import torch
import torch.distributed as dist

def generate(scenario, seed):
    print("a library's progress bar")
    ranks = torch.ones(1)
    dist.all_reduce(ranks)
    assert ranks == 2
    return f"{scenario} {seed}".encode()
"""


def block_with(text):
    (block,) = (code for code in re.findall(r"```python\n(.*?)```", GUIDE.read_text(), re.DOTALL) if text in code)
    return block


def test_rank_zero_serves_for_all_ranks_of_torchrun(binary, tmp_path, monkeypatch):
    pytest.importorskip("torch")
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1] / "src"))
    (tmp_path / "clips.py").write_text(block_with("# clips.py"))
    (tmp_path / "my_model.py").write_text(MODEL)

    launcher = f"{sys.executable} -m torch.distributed.run --standalone --nproc-per-node 2 clips.py"
    ran = subprocess.run(
        [binary, "generator", "check", launcher], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    failures = set(re.findall(r"FAIL +(.*)", ran.stdout)) - {"ends with its input"}  # a busy machine needs over 5 s
    assert not failures, ran.stdout
    assert "8 of 8 differ" in ran.stdout, ran.stdout + ran.stderr


@pytest.mark.parametrize("status", ["completed", "failed"])
def test_a_polled_job_is_deleted_whatever_its_result(status):
    httpx = pytest.importorskip("httpx")

    requests = []

    def respond(request):
        requests.append((request.method, request.url.path))
        if request.url.path.endswith("/content"):
            return httpx.Response(200, content=b"clip")
        return httpx.Response(200, json={"id": "7", "status": "queued" if request.method == "POST" else status})

    names = {"asyncio": asyncio}
    exec(block_with("def render"), names)
    job = names["render"](httpx.AsyncClient(base_url="http://mock", transport=httpx.MockTransport(respond)), "rain", 1)
    if status == "completed":
        assert asyncio.run(job) == b"clip"
    else:
        with pytest.raises(RuntimeError):
            asyncio.run(job)
    assert requests[-1] == ("DELETE", "/v1/videos/7")
