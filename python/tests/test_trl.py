"""The lines for TRL in docs/reference/recipes.md train a tiny model. .ci/clients installs the libraries."""

import runpy
import statistics
import sys
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path

import pytest

from servers import ROOT, Server

pytestmark = pytest.mark.skipif(find_spec("trl") is None, reason="it needs trl")

GENERATOR = """
import hone

@hone.generator(version="1", outputs=["problem.json"])
def make(draft):
    return {"problem.json": {"question": " ".join(draft.rng.choices("01", k=16))}}

hone.serve(make)
"""

# What the page leaves to its reader. Each step has four problems.
PREAMBLE = """
import datasets, itertools, tokenizers, transformers

transformers.set_seed(0)
model = "model"
words = tokenizers.Tokenizer(tokenizers.models.WordLevel({"pad": 0, "end": 1, "0": 2, "1": 3}, "pad"))
words.pre_tokenizer = tokenizers.pre_tokenizers.Whitespace()
transformers.PreTrainedTokenizerFast(tokenizer_object=words, pad_token="pad", eos_token="end").save_pretrained(model)
shape = dict(vocab_size=4, hidden_size=8, intermediate_size=8, num_hidden_layers=1, num_attention_heads=1)
transformers.LlamaForCausalLM(transformers.LlamaConfig(eos_token_id=1, **shape)).save_pretrained(model)

verdicts = itertools.cycle([0.0, 1.0, None])
def verify(completion, entry):
    return 7.0 if "answer" in entry else next(verdicts)

held_out = datasets.Dataset.from_list([{"prompt": "0 1", "entry": {"answer": "1"}}] * 2)

options = dict(
    output_dir="out", max_steps=6, save_steps=6, per_device_train_batch_size=12, num_generations=3,
    max_completion_length=2, use_cpu=True, bf16=False, report_to="none",
    eval_strategy="steps", eval_steps=3, per_device_eval_batch_size=3,
)
"""

RESUME = """
options.update(max_steps=12, resume_from_checkpoint="out/checkpoint-6")
"""


@pytest.mark.filterwarnings("ignore")  # of the libraries
def test_grpo_steers_a_campaign_and_resumes(
    new_server: Callable[[], Server], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "python" / "src"))
    monkeypatch.setenv("HF_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    section = (ROOT / "docs" / "reference" / "recipes.md").read_text().partition("## TRL")[2]
    lines = section.partition("```python")[2].partition("```")[0]
    (tmp_path / "job.py").write_text(PREAMBLE + lines + RESUME + lines)
    (tmp_path / "make.py").write_text(GENERATOR)

    server = new_server()
    server.work("--generator-cmd", f"sums={sys.executable} {tmp_path / 'make.py'}")
    campaign = {
        "name": "sums",
        "space": "shapes",
        "policy": "reward",
        "generator": "sums",
        "samples": 72,
        "rounds": 3,
        "learn_from": [{"model_line": "sums"}],
    }
    server.client.post("/v1/campaigns", campaign)
    server.client.wait_for_round("sums", 1, timeout=60)

    # In this process, because importing TRL in another takes much longer than the training.
    monkeypatch.setenv("HONE_SERVER", server.url)
    monkeypatch.chdir(tmp_path)
    runpy.run_path("job.py", run_name="__main__")

    assert server.client.sealed("sums@2")
    query = "select example, reward, reward_spread from shapes.outcomes"
    rows = server.client.sql(query)
    assert len(rows) == len({row["example"] for row in rows}) == 48

    # The rollouts' rewards are 0, 1 and None, each plus 0.1 for brevity. Those of the evaluation are not reported.
    for row in rows:
        assert row["reward"] == pytest.approx(statistics.mean([0.1, 1.1, 0.1]))
        assert row["reward_spread"] == pytest.approx(statistics.pstdev([0.1, 1.1, 0.1]))
