"""A generator of clips, DICOM files and volumes. A test writes the files' kind and faults into plan.json."""

import gzip
import io
import json
import sys
from pathlib import Path

import av
import nibabel
import numpy as np
import pydicom
from PIL import Image


def scene(seed):
    return np.random.default_rng(seed).integers(0, 256, (8, 8, 3), dtype="uint8").repeat(8, 0).repeat(8, 1)


def clip(seed, *, speed=3, black_from=12, container="mp4", codec="libx264"):
    file = io.BytesIO()
    with av.open(file, "w", format=container) as output:
        stream = output.add_stream(codec, 8)
        stream.codec_context.width = stream.codec_context.height = 64
        for n in range(12):
            pixels = np.roll(scene(seed), speed * n, 1) * (n < black_from)
            output.mux(stream.encode(av.VideoFrame.from_ndarray(pixels, format="rgb24")))
        output.mux(stream.encode())
    return file.getvalue()


def sound():
    file = io.BytesIO()
    with av.open(file, "w", format="mp4") as output:
        stream = output.add_stream("aac", 8000, layout="mono")
        frame = av.AudioFrame.from_ndarray(np.zeros((1, 4096), "float32"), format="fltp", layout="mono")
        frame.sample_rate = 8000
        output.mux(stream.encode(frame) + stream.encode())
    return file.getvalue()


def dicom(seed):
    """A CT from -1,000 to 1,040 Hounsfield units. Each call gives it a new UID."""
    data = pydicom.Dataset()
    data.SOPClassUID = pydicom.uid.CTImageStorage
    data.Modality, data.PatientName = "CT", "Secret^Name"
    data.RescaleSlope, data.RescaleIntercept, data.WindowWidth, data.WindowCenter = 1, -1000, 1500, -600
    data.set_pixel_data(8 * scene(seed)[..., 0].astype("uint16"), "MONOCHROME2", 12)
    file = io.BytesIO()
    data.save_as(file, enforce_file_format=True)
    return file.getvalue()


def volume(seed, *, blank=()):
    voxels = np.stack([scene(seed + n)[..., 0] for n in range(10)], axis=2).astype("int16")
    voxels[..., list(blank)] = 0
    return gzip.compress(nibabel.Nifti1Image(voxels, np.eye(4)).to_bytes())


def png(pixels):
    file = io.BytesIO()
    Image.fromarray(pixels).save(file, "png")
    return file.getvalue()


def array(values):
    file = io.BytesIO()
    np.save(file, values)
    return file.getvalue()


def say(**message):
    print(json.dumps(message), flush=True)


def make(unit, plan):
    """Sample N of the first attempt is entry N of the plan. The others are its last entry."""
    is_first_attempt = unit["id"].split("-")[-3] == "0"
    for sample in unit["samples"]:
        entry = plan[min(sample["index"], len(plan) - 1) if is_first_attempt else -1]
        files = {name: f"{sample['index']}.{name}" for name in entry}
        for name, code in entry.items():
            Path(unit["dir"], files[name]).write_bytes(eval(code, globals(), {"seed": int(sample["seed"])}))
        say(type="sample", index=sample["index"], files=files)
    say(type="done", samples=len(unit["samples"]))


if __name__ == "__main__":  # hone.serve would need the names of the files in advance
    for request in map(json.loads, sys.stdin):
        if request["type"] == "describe":
            say(type="description", protocol=1, version="1")
        else:
            make(request, json.loads(Path(sys.argv[1]).read_text()))
