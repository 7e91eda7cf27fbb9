"""Calls an OpenAI-compatible endpoint. The client reads OPENAI_BASE_URL and OPENAI_API_KEY."""

import os
import re
from typing import Any

import openai

import hone

CONCURRENCY = int(os.environ.get("CONCURRENCY", "64"))
"""The requests in flight from one process. A local server wants about as many as it has slots."""

if not (os.environ.get("OPENAI_BASE_URL") or os.environ.get("OPENAI_API_KEY")):
    raise SystemExit("there is no endpoint: set OPENAI_BASE_URL, and OPENAI_API_KEY for a hosted API")

# The client retries after a server error or a lost connection, for a few seconds. Hone waits out longer outages and
# rate limits. A local server needs no key, but the client insists on one.
client = openai.AsyncOpenAI(api_key=os.environ.get("OPENAI_API_KEY", "none"), max_retries=4)

ABOUT_THE_PROMPT = re.compile(r"content.(filter|policy)|invalid_prompt|context.(length|size|window)")
"""How services say that a request with the status 400 is refused for its text, and not for its settings."""


async def complete(sample: hone.Draft | hone.Candidate, **request: Any) -> str:
    """Requests a chat completion for a sample, and reports its usage. Raises ``Declined`` without a whole answer."""
    try:
        answer = await client.chat.completions.create(**request)
    except openai.APIStatusError as error:
        if error.status_code in (502, 504):  # a gateway cannot reach the model
            raise hone.RateLimited(error.message) from error
        if ABOUT_THE_PROMPT.search(f"{error.code} {error.message}"):
            raise hone.Declined(error.message) from None
        if error.status_code in (400, 401, 403, 404, 422):
            raise hone.Misconfigured(error.message) from error
        raise

    sample.report_usage(calls=1)
    used = answer.usage
    if used:
        # Reasoning is billed as output. Some services count it only in the total.
        output = max(used.completion_tokens or 0, (used.total_tokens or 0) - used.prompt_tokens)
        sample.report_usage(input_tokens=used.prompt_tokens, output_tokens=output)

    choice = answer.choices[0]
    text = str(choice.message.content or "").strip()
    if choice.message.refusal or choice.finish_reason == "content_filter":
        raise hone.Declined("the model refused, or a filter stopped it")
    if choice.finish_reason == "length" or not text:
        raise hone.Declined("the answer is cut off" if text else "the answer is empty")
    return text
