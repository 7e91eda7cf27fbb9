"""The generator: asks reasoning-gym for a problem of the scenario's difficulty."""

from task import problems

import hone


@hone.generator(version="1", outputs=["problem.json"], deterministic=True)
def make(draft: hone.Draft) -> dict[str, object]:
    levels = {name: int(level) for name, level in draft.scenario.items()}
    return {"problem.json": problems(**levels)[draft.seed]}


if __name__ == "__main__":
    hone.serve(make)
