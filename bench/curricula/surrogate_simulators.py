"""Three simulators from PyPI. Run as a program, this file is their generator."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np
import tmm
from flame import burn
from gymnasium.envs.classic_control import AcrobotEnv
from surrogate_model import Array

import hone

ACROBOT = AcrobotEnv()
NO_TORQUE = 1


def reflect(top: float, middle: float, bottom: float, wavelength: float, angle: float) -> list[float]:
    """The reflectance of three films on glass, in both polarisations. Lengths are in nm."""
    indices = [1, 2.35, 1.38, 2.35, 1.52]
    thicknesses = [math.inf, top, middle, bottom, math.inf]
    return [tmm.coh_tmm(each, indices, thicknesses, math.radians(angle), wavelength)["R"] for each in "sp"]


def swing(shoulder: float, elbow: float, shoulder_speed: float, elbow_speed: float, mass: float) -> list[float]:
    """The position of a double pendulum's tip after 1.4 seconds. The motion is chaotic if it starts high."""
    ACROBOT.LINK_MASS_2 = mass
    ACROBOT.state = np.array([shoulder, elbow, shoulder_speed, elbow_speed])
    for _ in range(7):
        ACROBOT.step(NO_TORQUE)

    angles = np.cumsum(ACROBOT.state[:2])
    return [np.sin(angles).sum(), np.cos(angles).sum()]


@dataclass(frozen=True)
class Simulator:
    """A function, and the range of each of its arguments."""

    function: Callable[..., list[float]]
    ranges: dict[str, tuple[float, float]]

    def __call__(self, points: Array) -> Array:
        """The outputs at points of the unit cube."""
        low, high = np.transpose(list(self.ranges.values()))
        return np.array([self.function(*values) for values in (low + points * (high - low)).tolist()])

    def point(self, scenario: dict[str, float]) -> list[float]:
        """A scenario's position in the unit cube."""
        return [(scenario[name] - low) / (high - low) for name, (low, high) in self.ranges.items()]


SIMULATORS = {
    "flame": Simulator(
        burn,
        {"ratio": (0.3, 3), "kelvin": (300, 900), "bar": (1, 40), "hydrogen": (0, 1), "oxygen": (0.1, 0.4)},
    ),
    "coating": Simulator(
        reflect,
        {"top": (10, 150), "middle": (10, 150), "bottom": (10, 150), "wavelength": (400, 1000), "angle": (0, 80)},
    ),
    "acrobot": Simulator(
        swing,
        {"shoulder": (-2, 2), "elbow": (-2, 2), "shoulder_speed": (-1, 1), "elbow_speed": (-1, 1), "mass": (0.5, 1.5)},
    ),
}


@hone.generator(version="1", outputs=["outputs.json"])
def make(draft: hone.Draft) -> dict[str, Any]:
    """Runs the simulator whose factors the scenario has."""
    simulator = next(each for each in SIMULATORS.values() if each.ranges.keys() == draft.scenario.keys())
    return {"outputs.json": simulator.function(**draft.scenario)}


if __name__ == "__main__":
    hone.serve(make)
