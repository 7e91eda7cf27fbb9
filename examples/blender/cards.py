"""Selects the GPU that Cycles renders on."""

from __future__ import annotations

import sys

from blender import bpy


def use_card() -> str:
    """Makes Cycles use this process's GPU, preferring OptiX to CUDA and the rest, or else the CPU. Logs the choice."""
    preferences = bpy.context.preferences.addons["cycles"].preferences
    for kind in ("OPTIX", "CUDA", "HIP", "ONEAPI", "METAL"):
        try:
            preferences.compute_device_type = kind
        except TypeError:  # this build of Blender lacks the backend
            continue

        preferences.refresh_devices()
        cards = [device for device in preferences.devices if device.type == kind]
        for device in preferences.devices:
            device.use = device in cards[:1]  # Hone gives each process its own GPU
        if cards:
            print(f"Cycles renders on {cards[0].name} by {kind}", file=sys.stderr)
            return "GPU"

    preferences.compute_device_type = "NONE"
    print("Cycles renders on the CPU: no GPU was found", file=sys.stderr)
    return "CPU"
