"""Writes support conversations about seed documents, with two calls: one plays the customer, and the other answers."""

from typing import Any

import hone
from endpoint import CONCURRENCY, complete

LENGTHS = {"short": "one sentence", "long": "three sentences"}


@hone.generator(
    version="1",
    outputs=["messages.json"],
    concurrency=CONCURRENCY,
    settings={"model": "default", "temperature": "0.8"},
)
async def write(draft: hone.Draft) -> dict[str, Any]:
    """One conversation. An exception costs the sample an attempt, and it is tried again with another seed."""
    domain = draft.scenario["domain"]
    task = draft.scenario["task"]
    length = LENGTHS[draft.scenario["length"]]
    options = {
        "model": draft.settings["model"],
        "temperature": float(draft.settings["temperature"]),
        "seed": draft.rng.getrandbits(31),
        "max_completion_tokens": 2000,  # includes a model's reasoning
    }

    facts = draft.assets["source"].path.read_text(encoding="utf-8").strip()
    brief = f"{facts}\n\nYou are a customer of this {domain} company. Write your {task} to it, in {length}."
    request = await complete(draft, messages=[{"role": "user", "content": brief}], **options)

    messages = [
        {
            "role": "system",
            "content": f"You work in customer support. {facts} Answer in {length}.",
        },
        {"role": "user", "content": request},
    ]
    answer = await complete(draft, messages=messages, **options)
    return {"messages.json": [*messages, {"role": "assistant", "content": answer}]}


if __name__ == "__main__":
    hone.serve(write)
