"""The simulators of the surrogates, and one of emergency braking. Run as a program, this file is their generator."""

from typing import Any

import numpy as np
import surrogate_simulators
from surrogate_simulators import Simulator

import hone

GRAVITY = 9.81
STEPS = 40


def stop(  # noqa: PLR0917
    speed: float, grip: float, water: float, slope: float, mass: float, tread: float, delay: float
) -> list[float]:
    """A car's stopping distance, with aquaplaning and brake fade. Water and tread are in mm, the rest in SI units."""
    step = speed / STEPS
    speeds = np.linspace(step / 2, speed - step / 2, STEPS)

    aquaplaning_speed = 18 + 5 * tread / (water + 0.3)
    contact = 0.7 - 0.3 * np.tanh((speeds - aquaplaning_speed) / 4)
    tyre_limit = GRAVITY * grip * contact * (1 - water / 25)
    heat = mass * (speed**2 - speeds**2) / 2
    brake_limit = 17_000 / (mass * (1 + heat / 4e6))
    resistance = GRAVITY * (slope + 0.012) + 0.4 * speeds**2 / mass

    durations = step / (np.minimum(tyre_limit, brake_limit) + resistance)
    return [speed * delay + float(speeds @ durations)]


BRAKING: dict[str, tuple[float, float]] = {
    "speed": (5, 36),
    "grip": (0.3, 1),
    "water": (0, 4),
    "slope": (-0.08, 0.08),
    "mass": (1100, 2600),
    "tread": (1.6, 8),
    "delay": (0.1, 0.6),
}
SIMULATORS = {"braking": Simulator(stop, BRAKING), **surrogate_simulators.SIMULATORS}


@hone.generator(version="1", outputs=["outputs.json"])
def make(draft: hone.Draft) -> dict[str, Any]:
    """Runs the simulator whose factors the scenario has."""
    simulator = next(each for each in SIMULATORS.values() if each.ranges.keys() == draft.scenario.keys())
    return {"outputs.json": simulator.function(**draft.scenario)}


if __name__ == "__main__":
    hone.serve(make)
