"""Calls an OpenAI-compatible endpoint. The client reads OPENAI_BASE_URL and OPENAI_API_KEY."""

from __future__ import annotations

import os
from typing import Any

import openai

import hone

CONCURRENCY = int(os.environ.get("CONCURRENCY", "64"))
"""The requests in flight from one process. A local server wants about as many as it has slots."""

if not (os.environ.get("OPENAI_BASE_URL") or os.environ.get("OPENAI_API_KEY")):
    raise SystemExit("there is no endpoint: set OPENAI_BASE_URL, and OPENAI_API_KEY for a hosted API")

# Hone retries after a 429. A local server needs no key, but the client insists on one.
client = openai.AsyncOpenAI(api_key=os.environ.get("OPENAI_API_KEY", "none"), max_retries=0)


async def complete(sample: hone.Draft | hone.Candidate, **request: Any) -> str:
    """Requests a chat completion for a sample, and reports its usage. Raises if the answer is cut off or empty."""
    answer = await client.chat.completions.create(**request)
    sample.report_usage(calls=1)
    used = answer.usage
    if used:
        # Reasoning is billed as output. Some services count it only in the total.
        output = max(used.completion_tokens or 0, (used.total_tokens or 0) - used.prompt_tokens)
        sample.report_usage(input_tokens=used.prompt_tokens, output_tokens=output)

    text = str(answer.choices[0].message.content or "").strip()
    if answer.choices[0].finish_reason == "length" or not text:
        raise ValueError("the answer is cut off" if text else "the answer is empty")
    return text
