"""Renders solids on a floor with Blender, and writes YOLO labels. It knows nothing of Hone."""

import argparse
import math
import random
from pathlib import Path
from typing import Any

import bpy
from bpy_extras.object_utils import world_to_camera_view

SUN_STRENGTH = 1.5
CAMERA_HEIGHT = 4.0
CAMERA_DISTANCE = 7.0
SIZE = 0.6
CLASSES = ["cube", "uv_sphere", "cone"]


def build_scene() -> Any:
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.render.engine = "CYCLES"
    scene.cycles.samples = 8
    scene.cycles.use_denoising = False
    scene.render.resolution_x = 96
    scene.render.resolution_y = 64
    scene.render.image_settings.color_mode = "RGB"

    bpy.ops.mesh.primitive_plane_add(size=200)
    bpy.ops.object.light_add(type="SUN", rotation=(0.6, 0.3, 0))
    bpy.context.object.data.energy = SUN_STRENGTH
    pitch = math.atan2(CAMERA_DISTANCE, CAMERA_HEIGHT)
    bpy.ops.object.camera_add(location=(0, -CAMERA_DISTANCE, CAMERA_HEIGHT), rotation=(pitch, 0, 0))
    scene.camera = bpy.context.object
    return scene


def add_solid(kind: str, x: float) -> Any:
    size = SIZE * random.uniform(0.8, 1.2)
    add = getattr(bpy.ops.mesh, f"primitive_{kind}_add")
    add(location=(x, random.uniform(-1, 1), size), rotation=(0, 0, random.uniform(0, math.pi)), scale=(size,) * 3)

    material = bpy.data.materials.new(kind)
    material.diffuse_color = (random.random(), random.random(), random.random(), 1)
    bpy.context.object.data.materials.append(material)
    return bpy.context.object


def yolo_box(scene: Any, solid: Any) -> str:
    points = [world_to_camera_view(scene, scene.camera, solid.matrix_world @ v.co) for v in solid.data.vertices]
    xs = [min(max(point.x, 0), 1) for point in points]
    ys = [min(max(1 - point.y, 0), 1) for point in points]
    box = ((min(xs) + max(xs)) / 2, (min(ys) + max(ys)) / 2, max(xs) - min(xs), max(ys) - min(ys))
    return " ".join(f"{value:.6f}" for value in box)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, default="output")
    parser.add_argument("--count", type=int, default=10)
    parser.add_argument("--seed", type=int)
    args = parser.parse_args()

    random.seed(args.seed)
    scene = build_scene()
    (args.out / "labels").mkdir(parents=True, exist_ok=True)
    (args.out / "classes.txt").write_text("\n".join(CLASSES) + "\n")

    for number in range(args.count):
        kinds = random.choices(CLASSES, k=2)
        solids = [add_solid(kind, side * random.uniform(0.8, 1.8)) for kind, side in zip(kinds, (-1, 1))]
        scene.render.filepath = str(args.out.absolute() / "images" / f"{number:06}.png")
        bpy.ops.render.render(write_still=True)

        lines = [f"{CLASSES.index(kind)} {yolo_box(scene, solid)}\n" for kind, solid in zip(kinds, solids)]
        (args.out / "labels" / f"{number:06}.txt").write_text("".join(lines))
        for solid in solids:
            bpy.data.objects.remove(solid)


if __name__ == "__main__":
    main()
