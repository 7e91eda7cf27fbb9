"""A template generator of bank customers' questions, and a pretrained sentence encoder.

intents.tsv has four model-written phrasings for each intent of Banking77; none equals a question of that data set.
"""

import random
import sqlite3
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

ENCODER = "Xenova/all-MiniLM-L6-v2"
BATCH = 64

# A row has an intent's name, and then one text for each of PHRASINGS.
_ROWS = [line.split("\t") for line in Path(__file__).with_name("intents.tsv").read_text().splitlines()]
INTENTS = [row[0] for row in _ROWS]
PHRASINGS = ["literal", "plain", "other", "indirect"]
TONES = {
    "bare": "{}",
    "question": "{}?",
    "polite": "Hello, {}. Can you help me, please?",
    "formal": "Dear Sir or Madam, {}. Kind regards.",
    "angry": "This is unacceptable, {}!",
    "casual": "hey so {} lol",
}
CONTEXTS = {
    "none": "{}",
    "time": "{} I noticed it yesterday.",
    "travel": "I am on holiday in Spain. {}",
    "customer": "I have had my account and card for years. {}",
}
SPELLINGS = ["correct", "typos", "keywords"]
FACTORS: dict[str, Sequence[str]] = {
    "intent": [name.rstrip("?") for name in INTENTS],
    "phrasing": PHRASINGS,
    "tone": list(TONES),
    "context": list(CONTEXTS),
    "spelling": SPELLINGS,
}


def write(scenario: Mapping[str, Any]) -> str:
    """The question of a scenario. Equal scenarios give equal text, so that embeddings can be cached."""
    core = _ROWS[FACTORS["intent"].index(scenario["intent"])][1 + PHRASINGS.index(scenario["phrasing"])]
    words = core.split()
    if scenario["spelling"] == "keywords":
        words = [word for word in words if len(word) > 3 or word.isupper()] or words
    elif scenario["spelling"] == "typos":
        rng = random.Random(core + scenario["tone"] + scenario["context"])
        for at in rng.sample(range(len(words)), min(2, len(words))):
            word = words[at]
            if len(word) > 2:  # swap two neighbouring letters
                cut = rng.randrange(1, len(word) - 1)
                words[at] = word[:cut] + word[cut + 1] + word[cut] + word[cut + 2 :]
    return CONTEXTS[scenario["context"]].format(TONES[scenario["tone"]].format(" ".join(words)))


def check_distinct(real: Iterable[str]) -> None:
    """Raises ValueError if a phrasing equals a real question, ignoring case, spaces and punctuation."""

    def letters(text: str) -> str:
        return "".join(filter(str.isalnum, text.casefold()))

    known = {letters(question) for question in real}
    equal = [phrasing for row in _ROWS for phrasing in row[1:] if letters(phrasing) in known]
    if equal:
        raise ValueError(f"these phrasings equal real questions; reword them in intents.tsv: {equal}")


class Encoder:
    """Mean-pooled, normalized MiniLM embeddings, cached in an SQLite file that processes share."""

    def __init__(self, cache: Path) -> None:
        import onnxruntime
        from huggingface_hub import hf_hub_download
        from tokenizers import Tokenizer

        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        self._model = onnxruntime.InferenceSession(hf_hub_download(ENCODER, "onnx/model.onnx"), options)
        self._tokenizer = Tokenizer.from_file(hf_hub_download(ENCODER, "tokenizer.json"))
        self._cache = sqlite3.connect(cache, timeout=600)
        self._cache.execute("CREATE TABLE IF NOT EXISTS embeddings (text TEXT PRIMARY KEY, vector BLOB)")

    def __call__(self, texts: Sequence[str]) -> NDArray[np.float32]:
        known = {}
        for text in set(texts):
            row = self._cache.execute("SELECT vector FROM embeddings WHERE text = ?", [text]).fetchone()
            if row:
                known[text] = row[0]

        # Token 0 is padding. Sorting by length keeps the padding of a batch small.
        tokens = {text: [t for t in self._tokenizer.encode(text).ids if t] for text in set(texts) - set(known)}
        missing = sorted(tokens, key=lambda text: (len(tokens[text]), text))
        for start in range(0, len(missing), BATCH):
            batch = missing[start : start + BATCH]
            computed = {text: vector.tobytes() for text, vector in zip(batch, self._embed([tokens[t] for t in batch]))}
            with self._cache:
                self._cache.executemany("INSERT OR IGNORE INTO embeddings VALUES (?, ?)", computed.items())
            known |= computed
        return np.array([np.frombuffer(known[text], np.float32) for text in texts])

    def _embed(self, tokens: list[list[int]]) -> NDArray[np.float32]:
        """Embeds texts that are sorted by length, so that the last one sets the padded length."""
        ids = np.array([row + [0] * (len(tokens[-1]) - len(row)) for row in tokens])
        mask = (ids > 0).astype(np.int64)
        states = self._model.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": 0 * ids})[0]
        pooled = (states * mask[:, :, None]).sum(axis=1)
        unit: NDArray[np.float32] = (pooled / np.linalg.norm(pooled, axis=1, keepdims=True)).astype(np.float32)
        return unit
