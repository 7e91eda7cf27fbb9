"""The generator of the text task."""

from typing import Any

from questions import FACTORS, write

import hone


@hone.generator(version="1", outputs=["text.txt", "label.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, Any]:
    """A customer's question, and its intent."""
    intent = FACTORS["intent"].index(draft.scenario["intent"])
    return {"text.txt": write(draft.scenario).encode(), "label.json": {"class": intent}}


if __name__ == "__main__":
    hone.serve(make)
