"""The Blender scene: the belt, lamps and camera are set up once, and reused for every image."""

from __future__ import annotations

import math
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

import meshes
from belt import MOST_SCRAPS, Belt, Thing
from blender import bpy
from cards import use_card
from materials import material

FIELD_OF_VIEW = 2 * math.atan(0.25)
"""The field of view is half as wide as the camera's distance."""
TILT = math.radians(32)
"""The camera's tilt along the belt."""

# For each kind of object on the belt: its mesh, and the names of its materials.
THINGS = {
    "can": (meshes.can(), ("lacquer", "aluminium")),
    "bottle": (meshes.bottle(), ("plastic", "label", "cap")),
    "carton": (meshes.carton(), ("print", "board")),
    "card": (meshes.sheet(), ("cardboard",)),
    "paper": (meshes.ball(), ("paper",)),
}


@dataclass(frozen=True)
class Film:
    """The render quality."""

    pixels: int
    """The width and height of an image."""
    rays: int
    """Rays per pixel."""
    denoise: bool


@dataclass(frozen=True)
class Shot:
    """A rendered image and its annotations."""

    image: Any
    """Height x width x 3 bytes."""
    instance_mask: Any
    """0 is the belt, 1 the item, and higher numbers are scraps."""
    depth: Any
    """Each pixel's distance from the camera, in metres."""


class Studio:
    """The scene that all images share. Rendering one only changes positions, colours and lights."""

    def __init__(self, film: Film) -> None:
        bpy.ops.wm.read_factory_settings(use_empty=True)
        self._folder = tempfile.TemporaryDirectory(prefix="studio-")
        self.scene = bpy.context.scene
        self._set_render_quality(film)
        self._add_render_passes()
        self._add_surroundings()

        # A pool of reusable Blender objects of each kind, and the imported 3D models by path. MOST_SCRAPS also
        # counts the item: it has one can, bottle and carton.
        self.pools = {kind: [self._add_object(kind) for _ in range(MOST_SCRAPS[kind])] for kind in THINGS}
        self.models: dict[Path, Any] = {}

    def shoot(self, belt: Belt, seed: int) -> Shot:
        """Renders a belt. The same belt and seed give the same image on the same machine."""
        # Hide all objects, and then show those that this belt needs.
        unused = {kind: list(pool) for kind, pool in self.pools.items()}
        for pool in (*unused.values(), self.models.values()):
            for obj in pool:
                obj.hide_render = True
        for number, thing in enumerate((belt.item, *belt.scraps), start=1):
            show(self._model(thing.model) if thing.model else unused[thing.kind].pop(), thing, number)

        # Set the camera, the ring light beside it, and the other lights. Weak daylight is orange.
        self.camera.location = (0, -belt.distance * math.sin(TILT), belt.distance * math.cos(TILT))
        self.ring.location = (0.05, self.camera.location.y + 0.05, self.camera.location.z)
        self.sky.default_value = 0.35 * belt.daylight
        for lamp, watts in ((self.window, 42 * belt.daylight), (self.tube, 12 * belt.daylight), (self.ring, belt.lamp)):
            lamp.data.energy = watts
            lamp.hide_render = watts == 0
        self.window.data.color = (1, 0.93, 0.84) if belt.daylight > 0.5 else (1, 0.62, 0.36)

        # Two inputs of the belt's material: the size of its puddles, and which section of the belt is in view.
        nodes = material("rubber").node_tree.nodes
        nodes["wet"].outputs[0].default_value = belt.wet
        nodes["place"].outputs[0].default_value = belt.place

        self.scene.cycles.seed = seed & 0x7FFFFFFF  # Cycles takes a signed 32-bit integer
        bpy.ops.render.render(write_still=True)
        folder = Path(self._folder.name)
        return Shot(
            (255 * read(folder / "image.png") + 0.5).astype("uint8"),
            read(folder / "things.exr")[:, :, 0].round().astype("uint8"),
            read(folder / "depth.exr")[:, :, 0],
        )

    def _set_render_quality(self, film: Film) -> None:
        """Applies the render settings."""
        render = self.scene.render
        cycles = self.scene.cycles
        render.engine = "CYCLES"
        cycles.device = use_card()
        render.resolution_x = render.resolution_y = film.pixels
        render.use_persistent_data = True
        render.filepath = str(Path(self._folder.name) / "image.png")
        render.image_settings.color_mode = "RGB"

        self.scene.view_settings.look = "AgX - Medium High Contrast"
        self.scene.view_settings.exposure = 0.9

        cycles.samples = film.rays
        cycles.use_denoising = film.denoise
        cycles.use_adaptive_sampling = False
        cycles.max_bounces = 8
        cycles.transmission_bounces = 6
        cycles.caustics_reflective = cycles.caustics_refractive = False

    def _add_render_passes(self) -> None:
        """Writes Cycles' render passes other than colour to separate files."""
        layer = self.scene.view_layers[0]
        layer.use_pass_object_index = layer.use_pass_z = True

        tree = bpy.data.node_groups.new("passes", "CompositorNodeTree")
        tree.interface.new_socket("Image", in_out="OUTPUT", socket_type="NodeSocketColor")
        self.scene.compositor_effects.new("passes").node_group = tree
        self.scene.render.compositor_device = "CPU"  # on a GPU it would need a graphics context
        nodes = tree.nodes
        links = tree.links
        layers = nodes.new("CompositorNodeRLayers")
        links.new(layers.outputs["Image"], nodes.new("NodeGroupOutput").inputs["Image"])

        file = nodes.new("CompositorNodeOutputFile")
        file.directory = self._folder.name
        file.file_name = ""
        file.format.media_type = "IMAGE"
        file.format.file_format = "OPEN_EXR"
        file.format.color_depth = "32"
        for name, output in (("things", "Object Index"), ("depth", "Depth")):
            file.file_output_items.new("RGBA", name)
            links.new(layers.outputs[output], file.inputs[name])

    def _add_surroundings(self) -> None:
        """Adds what every image has: the camera, the lights, the sky, and the belt with its rails."""
        self.camera = self._add("camera", bpy.data.cameras.new("camera"))
        self.camera.data.angle = FIELD_OF_VIEW
        self.camera.rotation_euler = (TILT, 0, 0)
        self.scene.camera = self.camera

        self.window = self._lamp("window", (1.4, 0.9), (-1.3, 1.1, 1.2))
        self.tube = self._lamp("tube", (1.6, 0.06), (0.15, 0.55, 1.5))
        self.ring = self._lamp("ring", (0.09, 0.09), (0, 0, 1))

        world = bpy.data.worlds.new("hall")
        self.scene.world = world
        background = world.node_tree.nodes["Background"]
        background.inputs["Color"].default_value = (0.62, 0.75, 1, 1)
        self.sky = background.inputs["Strength"]

        # The belt runs along x. Distances are in metres from its middle.
        rail_y = 0.22
        half_width = rail_y + 0.05
        floor: meshes.Mesh = (
            [(-2, -half_width, 0), (2, -half_width, 0), (2, half_width, 0), (-2, half_width, 0)],
            [(0, 1, 2, 3)],
            [0],
        )
        self._add_mesh("belt", floor, "rubber")
        for side in (-1, 1):
            self._add_mesh("rail", meshes.beam(4, 0.02, 0.035), "steel").location.y = side * (rail_y + 0.01)
            self._add_mesh("frame", meshes.beam(4, 0.5, 0.01), "paint").location.y = side * (rail_y + 0.27)

    def _lamp(self, name: str, size: tuple[float, float], where: tuple[float, float, float]) -> Any:
        """Adds an area light that points at the middle of the belt."""
        lamp = self._add(name, bpy.data.lights.new(name, "AREA"))
        lamp.data.shape = "RECTANGLE"
        lamp.data.size, lamp.data.size_y = size
        lamp.location = where
        aim = lamp.constraints.new("TRACK_TO")
        aim.target = self._middle()
        aim.track_axis = "TRACK_NEGATIVE_Z"
        aim.up_axis = "UP_Y"
        return lamp

    def _middle(self) -> Any:
        """An invisible object at the origin, for lamps to point at."""
        return self.scene.objects.get("middle") or self._add("middle", None)

    def _model(self, path: Path) -> Any:
        """Loads a GLB file on first use, and gives it the studio's materials. A path always has the same content."""
        if path not in self.models:
            bpy.ops.import_scene.gltf(filepath=str(path))
            [model] = bpy.context.selected_objects
            model.rotation_mode = "XYZ"
            for slot in model.material_slots:
                slot.material = material(slot.material.name.partition(".")[0])  # Blender numbers a name that is taken
            self.models[path] = model
        return self.models[path]

    def _add_object(self, kind: str) -> Any:
        """Adds an object of one of the kinds in THINGS."""
        shape, made_of = THINGS[kind]
        return self._add_mesh(kind, shape, *made_of)

    def _add_mesh(self, name: str, shape: meshes.Mesh, *made_of: str) -> Any:
        """Adds a mesh object. ``made_of`` names its materials, and the shape has an index into them for each face."""
        points, faces, materials = shape
        mesh = bpy.data.meshes.new(name)
        mesh.from_pydata(points, [], faces)
        for each in made_of:
            mesh.materials.append(material(each))
        mesh.polygons.foreach_set("material_index", materials)
        mesh.shade_smooth()
        mesh.set_sharp_from_angle(angle=math.radians(35))
        return self._add(name, mesh)

    def _add(self, name: str, data: Any) -> Any:
        obj = bpy.data.objects.new(name, data)
        self.scene.collection.objects.link(obj)
        return obj


def show(obj: Any, thing: Thing, number: int) -> None:
    """Shows a Blender object as ``thing`` describes. ``number`` is its value in the instance mask."""
    obj.hide_render = False
    obj.pass_index = number
    obj.location = thing.at
    obj.rotation_euler = (thing.roll, 0, thing.turn)
    obj.scale = thing.size
    obj.color = (*thing.colour, 1)


def read(path: Path) -> Any:
    """Reads an image as floats, height x width x channels, top row first."""
    image = bpy.data.images.load(str(path))
    width, height = image.size
    channels = image.channels
    pixels = np.empty(width * height * channels, np.float32)
    image.pixels.foreach_get(pixels)
    bpy.data.images.remove(image)
    return pixels.reshape(height, width, channels)[::-1, :, :3]
