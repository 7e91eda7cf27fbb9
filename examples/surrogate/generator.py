"""The generator: one run of the simulator."""

from flame import burn

import hone


@hone.generator(version="1", outputs=["outputs.json"])
def make(draft: hone.Draft) -> dict[str, list[float]]:
    return {"outputs.json": burn(**draft.scenario)}


hone.serve(make)
