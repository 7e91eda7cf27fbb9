"""Materials, as Blender shader nodes. Some take their colour from the object.

The helpers value, noise, ramp and math each add one node to the material ``made`` and return the node's output, so
that calls nest like a formula. Keyword arguments such as Base_Color set the inputs of the Principled BSDF shader, with
underscores for spaces. The numbers only tune the appearance.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from blender import bpy


def material(name: str) -> Any:
    """Returns the named material, which is created on first use."""
    return bpy.data.materials[name] if name in bpy.data.materials else MADE[name](name)


def plain(name: str, **inputs: Any) -> Any:
    """A uniform colour."""
    made, surface = blank(name)
    for socket, value in inputs.items():
        surface.inputs[socket.replace("_", " ")].default_value = value
    return made


def painted(name: str, **inputs: Any) -> Any:
    """The object's colour."""
    made = plain(name, **inputs)
    nodes = made.node_tree.nodes
    made.node_tree.links.new(
        nodes.new("ShaderNodeObjectInfo").outputs["Color"], nodes["Principled BSDF"].inputs["Base Color"]
    )
    return made


def printed(name: str, **inputs: Any) -> Any:
    """The object's colour, with white waves."""
    made = plain(name, **inputs)
    nodes = made.node_tree.nodes
    link = made.node_tree.links.new

    wave = nodes.new("ShaderNodeTexWave")
    wave.bands_direction = "DIAGONAL"
    wave.inputs["Scale"].default_value = 9
    wave.inputs["Distortion"].default_value = 5
    link(nodes.new("ShaderNodeTexCoord").outputs["Object"], wave.inputs["Vector"])
    white = ramp(made, wave.outputs["Fac"], 0.80, 0.84)

    mix = nodes.new("ShaderNodeMix")
    mix.data_type = "RGBA"
    link(white, mix.inputs["Factor"])
    link(nodes.new("ShaderNodeObjectInfo").outputs["Color"], mix.inputs["A"])
    mix.inputs["B"].default_value = (0.85, 0.85, 0.82, 1)
    link(mix.outputs["Result"], nodes["Principled BSDF"].inputs["Base Color"])
    return made


def rubber(name: str) -> Any:
    """The belt: chevron ribs, dust, and puddles if it is wet.

    The studio sets two values for each image: "wet" scales the puddles, and "place" is a random position along the
    belt, which shifts the ribs and changes the noise.
    """
    made, surface = blank(name)
    nodes = made.node_tree.nodes
    link = made.node_tree.links.new
    wet = value(made, "wet")
    place = value(made, "place")

    # The ribs repeat along x + |y|, which forms chevrons. The puddles are the peaks of a noise texture.
    where = nodes.new("ShaderNodeSeparateXYZ")
    link(nodes.new("ShaderNodeTexCoord").outputs["Object"], where.inputs[0])
    shifted_x = math(made, "ADD", where.outputs["X"], place)
    along = math(made, "ADD", shifted_x, math(made, "ABSOLUTE", where.outputs["Y"]))
    ribs = ramp(made, math(made, "PINGPONG", along, 0.02), 0.006, 0.009)
    puddles = math(made, "MULTIPLY", ramp(made, noise(made, place, 7), 0.46, 0.50), wet)
    dry = math(made, "SUBTRACT", 1.0, puddles)

    # Water hides the ribs and is smooth.
    bump = nodes.new("ShaderNodeBump")
    bump.inputs["Distance"].default_value = 0.0025
    link(math(made, "MULTIPLY", ribs, dry), bump.inputs["Height"])
    link(bump.outputs[0], surface.inputs["Normal"])
    link(ramp(made, puddles, 0, 1, to=(0.55, 0.04)), surface.inputs["Roughness"])

    # Dust lightens the dry parts.
    colour = nodes.new("ShaderNodeMix")
    colour.data_type = "RGBA"
    dust = ramp(made, noise(made, place, 25), 0.3, 0.8)
    link(math(made, "MULTIPLY", dust, dry), colour.inputs["Factor"])
    colour.inputs["A"].default_value = (0.012, 0.016, 0.02, 1)
    colour.inputs["B"].default_value = (0.075, 0.075, 0.07, 1)
    link(colour.outputs["Result"], surface.inputs["Base Color"])
    return made


def blank(name: str) -> tuple[Any, Any]:
    """Returns a new material and its surface shader."""
    made = bpy.data.materials.new(name)
    return made, made.node_tree.nodes["Principled BSDF"]


def value(made: Any, name: str) -> Any:
    """A named number, which the studio sets for each image."""
    node = made.node_tree.nodes.new("ShaderNodeValue")
    node.name = name
    return node.outputs[0]


def noise(made: Any, place: Any, scale: float) -> Any:
    """A noise texture. Each ``place`` gives another pattern."""
    node = made.node_tree.nodes.new("ShaderNodeTexNoise")
    node.noise_dimensions = "4D"
    node.inputs["Scale"].default_value = scale
    made.node_tree.links.new(made.node_tree.nodes.new("ShaderNodeTexCoord").outputs["Object"], node.inputs["Vector"])
    made.node_tree.links.new(place, node.inputs["W"])
    return node.outputs[0]


def ramp(made: Any, source: Any, low: float, high: float, to: tuple[float, float] = (0, 1)) -> Any:
    """Maps the source's range from low to high onto the range ``to``."""
    node = made.node_tree.nodes.new("ShaderNodeMapRange")
    for socket, number in (("From Min", low), ("From Max", high), ("To Min", to[0]), ("To Max", to[1])):
        node.inputs[socket].default_value = number
    made.node_tree.links.new(source, node.inputs["Value"])
    return node.outputs[0]


def math(made: Any, operation: str, *terms: Any) -> Any:
    """An arithmetic operation. Each term is a float (not an int) or another node's output."""
    node = made.node_tree.nodes.new("ShaderNodeMath")
    node.operation = operation
    for socket, term in zip(node.inputs, terms):
        if isinstance(term, float):
            socket.default_value = term
        else:
            made.node_tree.links.new(term, socket)
    return node.outputs[0]


# The function that creates each material, given its name.
MADE: dict[str, Callable[[str], Any]] = {
    "lacquer": lambda name: printed(name, Roughness=0.3, Metallic=0.55, Coat_Weight=0.4),
    "aluminium": lambda name: plain(name, Base_Color=(0.86, 0.87, 0.88, 1), Roughness=0.22, Metallic=1.0),
    "plastic": lambda name: painted(name, Roughness=0.09, Transmission_Weight=0.75, IOR=1.4),
    "label": lambda name: printed(name, Roughness=0.45),
    "cap": lambda name: painted(name, Roughness=0.35),
    "print": lambda name: printed(name, Roughness=0.4),
    "board": lambda name: plain(name, Base_Color=(0.82, 0.81, 0.77, 1), Roughness=0.5),
    "cardboard": lambda name: painted(name, Roughness=0.85),
    "paper": lambda name: painted(name, Roughness=0.8),
    "steel": lambda name: plain(name, Base_Color=(0.55, 0.57, 0.6, 1), Roughness=0.32, Metallic=1.0),
    "paint": lambda name: plain(name, Base_Color=(0.05, 0.13, 0.2, 1), Roughness=0.4),
    "rubber": rubber,
}
