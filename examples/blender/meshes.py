"""Meshes of the objects on the belt: vertices, faces, and each face's material index."""

from __future__ import annotations

import math
from collections.abc import Sequence
from random import Random

Point = tuple[float, float, float]
Mesh = tuple[list[Point], list[tuple[int, ...]], list[int]]
"""The vertices, the faces as indices of vertices, and each face's material index."""
Outline = Sequence[tuple[float, float]]
"""Points (y, z) around the x axis."""


def can() -> Mesh:
    """A drinks can: printed around, bare at both ends."""
    return turned(
        (-0.0535, 0.020, 1), (-0.0575, 0.025, 1), (-0.0560, 0.0275, 1), (-0.0500, 0.033, 0),
        (0.0460, 0.033, 1), (0.0550, 0.028, 1), (0.0575, 0.028, 1), (0.0575, 0.026, 1), (0.0535, 0.025, 1),
    )  # fmt: skip


def bottle() -> Mesh:
    """A plastic bottle with a label and a cap."""
    return turned(
        (-0.1100, 0.018, 0), (-0.1150, 0.026, 0), (-0.1130, 0.031, 0), (-0.1050, 0.035, 0), (-0.0500, 0.035, 1),
        (-0.0498, 0.0354, 1), (0.0100, 0.0354, 0), (0.0102, 0.035, 0), (0.0300, 0.035, 0), (0.0450, 0.032, 0),
        (0.0600, 0.026, 0), (0.0750, 0.018, 0), (0.0850, 0.0135, 0), (0.0930, 0.0130, 2), (0.0930, 0.0155, 2),
        (0.1130, 0.0155, 2), (0.1150, 0.0140, 2),
    )  # fmt: skip


def carton() -> Mesh:
    """A milk carton: a box that ends in a ridge."""
    half = 0.035
    thin = 0.0015
    profile = ((-0.0975, half), (-0.045, half), (0.055, half), (0.083, thin), (0.0975, thin))  # x and half the height
    return loft([(x, [(-half, -z), (half, -z), (half, z), (-half, z)]) for x, z in profile], [1, 0, 1, 1])


def sheet() -> Mesh:
    """A slightly bent piece of cardboard, of size 1."""
    random = Random(1)

    # The points are two layers of a bent grid: the underside, and then the top.
    across = 6
    grid = [(i / across - 0.5, j / across - 0.5) for i in range(across + 1) for j in range(across + 1)]
    bent = [(x, y, 6 * x * x + 2 * y + random.uniform(0, 0.4)) for x, y in grid]
    points = [(x, y, z + up) for up in (0, 2) for x, y, z in bent]

    # Each square of the grid has a face in both layers.
    row = across + 1
    layer = len(grid)
    faces: list[tuple[int, ...]] = []
    for i in range(across):
        for j in range(across):
            a = i * row + j
            b = a + row
            c = b + 1
            d = a + 1
            faces += [(d, c, b, a), (a + layer, b + layer, c + layer, d + layer)]

    # A band of faces joins the layers along the grid's four edges.
    edge = [
        *range(0, layer, row),
        *range(layer - row + 1, layer),
        *range(layer - 1 - row, 0, -row),
        *range(row - 1, 0, -1),
    ]
    faces += [(a, b, b + layer, a + layer) for a, b in zip(edge, [*edge[1:], edge[0]])]
    return points, faces, [0] * len(faces)


def ball() -> Mesh:
    """Crumpled paper, of radius 1."""
    random = Random(2)
    around = 16
    along = 12

    # The points are rings of latitude on a sphere, each dented at random. Every other ring is turned by half a step.
    points = []
    for i in range(along):
        up = math.pi * ((i + 0.5) / along - 0.5)
        for a in range(around):
            radius = random.uniform(0.84, 1.0)
            turn = math.tau * (a + 0.5 * (i % 2)) / around
            points.append(
                (
                    radius * math.sin(up),
                    radius * math.cos(up) * math.cos(turn),
                    radius * math.cos(up) * math.sin(turn),
                )
            )
    return closed(points, around, [0] * (along - 1))


def beam(length: float, width: float, height: float) -> Mesh:
    """A bar along x that stands on the ground."""
    outline = [(-width / 2, 0.0), (width / 2, 0.0), (width / 2, height), (-width / 2, height)]
    return loft([(-length / 2, outline), (length / 2, outline)], [0])


def turned(*rings: tuple[float, float, int], around: int = 40) -> Mesh:
    """A solid of revolution about x. Each ring has a position, a radius, and the material from there on."""

    def circle(radius: float) -> Outline:
        angles = [math.tau * step / around for step in range(around)]
        return [(radius * math.cos(angle), radius * math.sin(angle)) for angle in angles]

    return loft([(x, circle(r)) for x, r, _ in rings], [material for *_, material in rings[:-1]])


def loft(sections: Sequence[tuple[float, Outline]], materials: Sequence[int]) -> Mesh:
    """A loft through consecutive cross-sections with the same number of points."""
    points = [(x, y, z) for x, outline in sections for y, z in outline]
    return closed(points, len(sections[0][1]), materials)


def closed(points: list[Point], around: int, materials: Sequence[int]) -> Mesh:
    """Joins consecutive rings of `around` points with quads, and caps both ends. Each band has one of `materials`."""
    faces: list[tuple[int, ...]] = [
        (i * around + a, i * around + (a + 1) % around, (i + 1) * around + (a + 1) % around, (i + 1) * around + a)
        for i in range(len(materials))
        for a in range(around)
    ]
    numbers = [material for material in materials for _ in range(around)]
    ends = [tuple(reversed(range(around))), tuple(range(len(points) - around, len(points)))]
    return points, [*faces, *ends], [*numbers, materials[0], materials[-1]]
