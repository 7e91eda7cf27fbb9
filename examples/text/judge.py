"""A gate that has a language model rate each conversation."""

import json

import hone
from endpoint import CONCURRENCY, complete

QUESTION = "Rate how well the assistant answers the user, from 1 (useless) to 5 (excellent)."
RATING = {
    "type": "object",
    "properties": {"rating": {"type": "integer", "enum": [1, 2, 3, 4, 5]}},
    "required": ["rating"],
    "additionalProperties": False,
}


@hone.gate(
    version="1",
    scores=["rating"],
    concurrency=CONCURRENCY,
    # A sample should always get the same verdict. Some models accept only the temperature 1.
    parameters={"model": "default", "least": 3, "temperature": 0.0},
)
async def judge(candidate: hone.Candidate) -> hone.Verdict:
    """Accepts a rating of at least ``least``. After an exception, Hone judges the sample again later."""
    messages = json.loads(candidate.members["messages.json"])
    transcript = "\n\n".join(f"{message['role']}: {message['content']}" for message in messages)
    try:
        answer = await complete(
            candidate,
            model=candidate.parameters["model"],
            messages=[{"role": "user", "content": f"{transcript}\n\n{QUESTION}"}],
            response_format={
                "type": "json_schema",
                "json_schema": {"name": "rating", "strict": True, "schema": RATING},
            },
            temperature=candidate.parameters["temperature"],
        )
    except hone.Declined as error:
        return hone.Verdict(False, f"the judge gave no rating: {error}", {"rating": 0})

    rating = int(json.loads(answer)["rating"])
    return hone.Verdict(
        rating >= candidate.parameters["least"],
        f"the judge rated it {rating}",
        {"rating": rating},
    )


if __name__ == "__main__":
    hone.serve(judge)
