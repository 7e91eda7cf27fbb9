"""Imports Blender as a Python module, or explains what to install."""

from __future__ import annotations

import ctypes

LIBRARIES = {
    "libX11.so.6": "libx11-6",
    "libXfixes.so.3": "libxfixes3",
    "libXi.so.6": "libxi6",
    "libXrender.so.1": "libxrender1",
    "libxkbcommon.so.0": "libxkbcommon0",
    "libSM.so.6": "libsm6",
    "libICE.so.6": "libice6",
    "libGL.so.1": "libgl1",
}
"""The system libraries that Blender needs even when headless, with their Debian and Ubuntu packages."""


def remedy(error: ImportError) -> str:
    """Returns installation advice for an import error."""
    if isinstance(error, ModuleNotFoundError):
        return f"{error}: pip install -r examples/blender/requirements.txt, with Python 3.13"
    missing = [package for library, package in LIBRARIES.items() if library in str(error) or not there(library)]
    return f"{error}: " + (f"apt install {' '.join(missing)}" if missing else "install the package with this library")


def there(library: str) -> bool:
    """Whether the system has the library."""
    try:
        ctypes.CDLL(library)
    except OSError:
        return False
    return True


try:
    import bpy
except ImportError as problem:
    raise SystemExit(f"Blender cannot be loaded: {remedy(problem)}") from None

__all__ = ["bpy"]
