"""Runs before the script in each Python process that a generator's command starts. Any version must parse it."""

import os
import sys

folder = os.path.dirname(os.path.abspath(__file__))
call = os.environ.pop("HONE_CALL", "")
is_supported = sys.hexversion >= 0x03080000
if is_supported:
    from hone_warm import client

# Restore the search path. FOLDER/. was put before other entries, and FOLDER stands for an empty variable.
entries = [entry for entry in os.environ.pop("PYTHONPATH", "").split(":") if entry != folder + "/."]
restored = ":".join("" if entry == folder else entry for entry in entries)
if restored:
    os.environ["PYTHONPATH"] = restored
if restored and folder in entries:
    sys.path.insert(sys.path.index(folder), os.getcwd())  # the meaning of an empty entry
sys.path.remove(folder)

if is_supported and call:
    client.begin(call)

# This module hides any other of its name.
this = sys.modules.pop("sitecustomize")
try:
    __import__("sitecustomize")
except ImportError:
    sys.modules["sitecustomize"] = this
