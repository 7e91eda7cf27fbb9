"""Makes the example's assets: three shapes of each item as GLB files, and a table that describes them.

python3 assets.py ./models
"""

from __future__ import annotations

import csv
import sys
from pathlib import Path

from belt import SIZES
from blender import bpy
from studio import THINGS

SHAPES = {"regular": (1.0, 1.0), "slim": (0.8, 1.1), "squat": (1.2, 0.75)}
"""The width and length of each shape, as multiples of the item's usual size."""


def export(kind: str, wider: float, longer: float, to: Path) -> None:
    """Writes one model. Its materials have only names, by which the studio replaces them with its own."""
    bpy.ops.wm.read_factory_settings(use_empty=True)
    (points, faces, numbers), made_of = THINGS[kind]
    mesh = bpy.data.meshes.new(kind)
    mesh.from_pydata([(x * longer, y * wider, z * wider) for x, y, z in points], [], faces)
    for name in made_of:
        mesh.materials.append(bpy.data.materials.new(name))
    mesh.polygons.foreach_set("material_index", numbers)
    mesh.shade_smooth()
    mesh.set_sharp_from_angle(angle=0.6)

    bpy.context.scene.collection.objects.link(bpy.data.objects.new(kind, mesh))
    bpy.ops.export_scene.gltf(filepath=str(to))


def main() -> None:
    folder = Path(sys.argv[1])
    folder.mkdir(exist_ok=True)
    with (folder / "assets.csv").open("w", newline="") as file:
        table = csv.writer(file)
        table.writerow(["path", "item", "shape", "width", "length", "license", "attribution"])
        for kind, (width, length) in SIZES.items():
            for shape, (wider, longer) in SHAPES.items():
                name = f"{shape}-{kind}.glb"
                export(kind, wider, longer, folder / name)
                size = round(width * wider, 4), round(length * longer, 4)
                table.writerow([name, kind, shape, *size, "Apache-2.0", "Hone's Blender example"])


if __name__ == "__main__":
    main()
