"""A typical generator and gate that call an API: OpenAI's async client, with 64 requests in flight each.

The argument is "write" or "judge" under Hone. With "alone COUNT" or "alone COUNT judge", the same functions run
without Hone, and the client itself retries after a 429.
"""

import asyncio
import sys
from typing import Any

import openai

import hone

CONCURRENCY = 64
ALONE = sys.argv[1] == "alone"
client = openai.AsyncOpenAI(max_retries=100 if ALONE else 0)


async def ask(model: str, text: str, sample: hone.Draft | hone.Candidate) -> str:
    """One paid call."""
    response: Any = await client.chat.completions.create(model=model, messages=[{"role": "user", "content": text}])
    sample.report_usage(calls=1, output_tokens=response.usage.completion_tokens)
    return str(response.choices[0].message.content)


@hone.generator(version="1", outputs=["text.txt"], concurrency=CONCURRENCY)
async def write(draft: hone.Draft) -> dict[str, str]:
    """Asks for a text."""
    return {"text.txt": await ask("writer", str(draft.seed), draft)}


@hone.gate(version="1", concurrency=CONCURRENCY)
async def judge(candidate: hone.Candidate) -> bool:
    """Asks about a text, and accepts it."""
    return bool(await ask("judge", candidate.members["text.txt"].decode(), candidate))


async def alone(count: int, judged: bool) -> None:
    """Makes the samples as fast as two semaphores allow."""
    writing = asyncio.Semaphore(CONCURRENCY)
    judging = asyncio.Semaphore(CONCURRENCY)

    async def one(index: int) -> None:
        async with writing:
            sample = await write(hone.Draft(index, seed=index))
        if judged:
            async with judging:
                await judge(hone.Candidate(index, members={"text.txt": sample["text.txt"].encode()}))

    await asyncio.gather(*map(one, range(count)))


if __name__ == "__main__":
    if ALONE:
        asyncio.run(alone(int(sys.argv[2]), judged=sys.argv[3:] == ["judge"]))
    else:
        hone.serve(write if sys.argv[1] == "write" else judge)
