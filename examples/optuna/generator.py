"""The generator: the height of a surface that is flat except for one peak."""

import math

import hone


def height(x: float, y: float) -> float:
    return math.exp(-40 * math.dist((x, y), (0.7, 0.3)) ** 2)


@hone.generator(version="1", outputs=["point.json"])
def make(draft: hone.Draft) -> dict[str, list[float]]:
    return {"point.json": [draft.scenario["x"], draft.scenario["y"], height(**draft.scenario)]}


if __name__ == "__main__":
    hone.serve(make)
