"""Clips, DICOM files, volumes and arrays, from a generator to the gates and the pages."""

import gzip
import io
import json
import os
import struct
import subprocess
import sys
import urllib.request
from pathlib import Path

import h5py
import nibabel
import numpy as np
import pydicom
import pytest
from PIL import Image

import media_files
import media_reader
from servers import ROOT, Server

SPACE = "{name: scans, factors: [{name: site, levels: [a]}]}"
ONLY_NUMPY = "import sys; sys.modules['av'] = None; exec(sys.argv[2])"


class MediaServer(Server):
    def prepare(self):
        self.start()
        (self.directory / "space.yaml").write_text(SPACE)
        self.hone("space", "put", str(self.directory / "space.yaml"))
        self.work("--generator-cmd", f"files={sys.executable} {media_files.__file__} {self.directory}/plan.json")

    def make(self, name, count, gates, *plan, succeeds=True):
        """Runs hone make, and returns what it has printed."""
        (self.directory / "plan.json").write_text(json.dumps(plan))
        words = [
            "make",
            "--server",
            self.url,
            "--generator",
            "files",
            "--name",
            name,
            "-n",
            str(count),
            "--gates",
            gates,
        ]
        ran = subprocess.run([self.binary, *words], capture_output=True, text=True, timeout=120, check=False)
        assert (ran.returncode == 0) == succeeds, ran.stderr
        return ran.stderr

    def column(self, query):
        return [next(iter(row.values())) for row in json.loads(self.hone("sql", "--output", "json", query))]

    def reasons(self, campaign):
        return self.column(f"SELECT reason FROM scans.verdicts WHERE campaign = '{campaign}' ORDER BY \"index\"")

    def first_digest(self, campaign):
        return self.column(f"SELECT digest FROM scans.samples WHERE campaign = '{campaign}' ORDER BY \"index\"")[0]

    def get(self, path, **headers):
        with urllib.request.urlopen(urllib.request.Request(self.url + path, headers=headers)) as response:
            return response.read()


def start_server(binary, directory, python):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HONE_PYTHON", str(python))
        patch.setenv("PYTHONPATH", str(ROOT / "python" / "src"))
        server = MediaServer(binary, directory)
        server.prepare()
    return server


@pytest.fixture(scope="module")
def scans(binary, tmp_path_factory):
    server = start_server(binary, tmp_path_factory.mktemp("media"), sys.executable)
    yield server
    server.stop()


def test_the_gate_rejects_broken_files_and_keeps_a_still_clip(scans):
    sound = {"video.mp4": "clip(seed)", "mask.npy": "array(np.zeros((32, 32)))"}
    said = scans.make(
        "broken",
        7,
        "media,blank",
        {"video.mp4": "clip(seed, black_from=1)"},
        {"video.mkv": "clip(seed, container='matroska')[:-600]"},
        sound | {"depth.npy": "array(np.full((32, 32), np.nan))"},
        sound | {"side.png": "png(0 * scene(seed))"},
        {"ct.nii.gz": "volume(seed, blank=[4])"},
        {"video.mp4": "clip(seed, speed=0)"},
        sound,
    )

    beginnings = [
        "video.mp4 is blank in 11 of 12 frames, first in frame 2",
        "video.mkv is cut short",
        "depth.npy has NaN values",
        "side.png is blank",
        "ct.nii.gz is blank in 1 of 10 slices, first in slice 5",
    ]
    reasons = scans.reasons("broken")
    assert [reason[: len(beginning)] for reason, beginning in zip(reasons, beginnings, strict=True)] == beginnings
    motions = scans.column("SELECT scores['media.motion'] FROM scans.samples WHERE campaign = 'broken' ORDER BY 1")
    assert motions[0] < 0.001
    assert motions[1] > 0.05
    assert "No gate" not in said


def test_a_file_that_cannot_be_decoded_is_not_accepted(scans):
    pickled = {"depth.npy": "array(np.array([{}], object))"}
    large = {"image.png": "png(np.zeros((6000, 6000), 'uint8'))"}
    scans.make("undecoded", 3, "media", pickled, large, {"image.png": "png(scene(seed))"})
    unread, blank = scans.reasons("undecoded")
    assert unread.startswith("depth.npy is unchecked, since the gate cannot read it (it has pickled objects")
    assert blank.startswith("image.png is blank")


def test_equal_pixels_under_other_uids_are_duplicates(scans, tmp_path):
    scans.make("copies", 5, "duplicates,media", *3 * [{"image.dcm": "dicom(0)"}], {"image.dcm": "dicom(seed)"})
    assert len(scans.reasons("copies")) == 2

    scans.hone("dataset", "export", "copies", "--format", "files", "--to", str(tmp_path / "files"))
    assert len(list(tmp_path.glob("files/**/*.dcm"))) == 5
    assert not list(tmp_path.glob("files/**/*.png")), "a preview has reached the export"


def test_a_ct_is_shown_at_full_depth_with_its_window_and_without_the_patient(scans):
    scans.make("ct", 1, "media", {"image.dcm": "dicom(0)"})
    sample = "/v1/samples/" + scans.first_digest("ct")
    preview = scans.get(sample + "/preview")
    image = json.loads(preview)["image"]
    assert (image["bits"], image["window"], image["level"]) == (16, 1500, 1024 - 600)

    units = 8 * media_files.scene(0)[..., 0].astype(int) - 1000
    shown = np.asarray(Image.open(io.BytesIO(scans.get(sample + "/thumbnail"))))
    assert (shown[units >= 150] == 65535).all()
    assert (shown[units < 150] < 65535).all()
    assert b"Secret" not in preview + scans.get("/campaigns/ct/samples/r1-t0-i0-a0", Accept="text/html")


def test_the_page_steps_through_a_volume_and_plays_a_clip(scans):
    scans.make("volume", 1, "media", {"image.nii.gz": "volume(0)", "label.nii.gz": "volume(7, blank=range(10))"})
    page = scans.get("/campaigns/volume/samples/r1-t0-i0-a0?frame=3", Accept="text/html").decode()
    assert 'name="frame" min="1" max="10" value="3"' in page
    assert "Not shown: label.nii.gz" in page
    thumbnail = f"/v1/samples/{scans.first_digest('volume')}/thumbnail?frame=3&window=65535&level=32767"
    shown = np.asarray(Image.open(io.BytesIO(scans.get(thumbnail))))
    assert (shown == media_files.scene(2)[::-1, ::-1, 0].T).all()

    scans.make("avi", 1, "media", {"video.avi": "clip(0, container='avi', codec='mpeg4')"})
    assert "<video" in scans.get("/campaigns/avi/samples/r1-t0-i0-a0", Accept="text/html").decode()
    route = f"/v1/samples/{scans.first_digest('avi')}/clip?member=video.avi"
    assert scans.get(route, Range="bytes=4-7") == b"ftyp"
    assert media_reader.respond(media_reader.Request("clip", 0, check=True), scans.get(route))[0].frames == 12


def test_files_that_no_gate_reads_are_named(scans, tmp_path):
    files = {"image.png": "png(scene(seed))", "video.mp4": "clip(seed)", "points.ply": "b'ply'"}
    said = scans.make("silent", 2, "blank", files)
    scans.hone("dataset", "export", "silent", "--to", str(tmp_path / "shards"))

    page = scans.get("/campaigns/silent?wait=1", Accept="text/html").decode()
    for text in (said, page, (tmp_path / "shards/README.md").read_text()):
        assert "No gate checks" not in text
        assert "No gate reads points.ply" in text


def test_a_campaign_stops_if_its_gates_cannot_read_its_files(scans):
    said = scans.make("unreadable", 100_000, "blank", {"points.ply": "b'ply'"}, succeeds=False)
    assert "cannot read points.ply" in said


def test_the_privacy_gate_rejects_a_copy_of_a_protected_scan(scans, tmp_path):
    for dataset, first, flags in (("patients", 0, ["--protected"]), ("others", 100, [])):
        (tmp_path / dataset).mkdir()
        for n in range(first, first + 30):
            (tmp_path / dataset / f"{n}.dcm").write_bytes(media_files.dicom(n))
        scans.hone("import", str(tmp_path / dataset), "--name", dataset, "--space", "scans", *flags)

    (scans.directory / "plan.json").write_text(json.dumps([{"image.dcm": "dicom(3)"}, {"image.dcm": "dicom(seed)"}]))
    privacy = {"protected": "patients", "holdout": "others", "thresholds": {"copy": 0.5}}
    campaign = {"name": "private", "space": "scans", "generator": "files", "make": [{"count": 3}]}
    (tmp_path / "c.yaml").write_text(json.dumps(campaign | {"gates": [{"privacy": privacy}, "media"]}))
    scans.hone("campaign", "create", str(tmp_path / "c.yaml"))
    scans.client.wait_for_round("private", 1, timeout=60)
    assert scans.reasons("private") == ["the image is too similar to a protected record"]


def test_an_import_takes_the_files_of_a_scanner_and_leaves_out_a_truncated_one(scans, tmp_path, monkeypatch):
    monkeypatch.setenv("HONE_PYTHON", sys.executable)
    whole = ["1.2.840.1", "1.2.840.2", "IM0001"]
    for n, name in enumerate([*whole, "DICOMDIR"]):
        (tmp_path / name).write_bytes(media_files.dicom(n))
    (tmp_path / "IM0002").write_bytes(media_files.dicom(9)[:-100])

    scans.hone("import", str(tmp_path), "--name", "scanner", "--space", "scans")
    assert scans.column("SELECT example FROM scans.samples WHERE campaign LIKE 'scanner%' ORDER BY 1") == whole


def test_an_import_keeps_a_recording_without_video(scans, tmp_path, monkeypatch):
    monkeypatch.setenv("HONE_PYTHON", sys.executable)
    (tmp_path / "whole.mp4").write_bytes(media_files.sound())
    (tmp_path / "truncated.mp4").write_bytes(media_files.sound()[:-50])

    scans.hone("import", str(tmp_path), "--name", "recordings", "--space", "scans")
    assert scans.column("SELECT example FROM scans.samples WHERE campaign LIKE 'recordings%'") == ["whole"]


def test_like_compares_previews_and_stores_no_path(scans, tmp_path, monkeypatch):
    monkeypatch.setenv("HONE_PYTHON", sys.executable)
    (tmp_path / "Secret Name").mkdir()
    for n in range(40):
        (tmp_path / "Secret Name" / f"IM{n:04}").write_bytes(media_files.dicom(n))
    (scans.directory / "plan.json").write_text(json.dumps([{"image.dcm": "dicom(seed)"}]))
    scans.hone(
        "make", "--generator", "files", "--name", "alike", "-n", "200", "--gates", "media", "--like", str(tmp_path)
    )

    examples = scans.column("SELECT example FROM scans.samples WHERE campaign LIKE 'like-%'")
    assert len(examples) == 40
    assert not any("Secret" in example for example in examples)


def test_a_missing_library_pauses_the_campaign_with_the_command_that_installs_it(binary, tmp_path):
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\nexec {sys.executable} -c "{ONLY_NUMPY}" "$@"\n')
    python.chmod(0o755)
    server = start_server(binary, tmp_path, python)
    try:
        said = server.make("lacking", 3, "media", {"video.mp4": "clip(seed)"}, succeeds=False)
    finally:
        server.stop()
    assert f"{python} -m pip install av" in said


def check(kind, content):
    reading, _ = media_reader.respond(media_reader.Request(kind, len(content), check=True), content)
    return reading.problem or reading.unsupported or [(f.part, f.text) for f in reading.findings]


def test_a_jpeg_of_twelve_bits_needs_a_further_package():
    content = (Path(pydicom.__file__).parent / "data/test_files/JPGExtended.dcm").read_bytes()
    reading, _ = media_reader.respond(media_reader.Request("dicom", len(content), check=True), content)
    assert (reading.damaged, reading.missing) == (False, "pylibjpeg[all]")


def test_a_whole_clip_is_not_damaged_by_its_wrapping():
    whole = media_files.clip(0)
    assert check("clip", whole + b"Recorded by camera 7, with firmware 2.1") == []
    assert check("clip", media_files.clip(0, container="h264")) == []
    assert check("clip", whole[:-20]).startswith("is cut short")


@pytest.mark.parametrize("codec", ["libx264", "mpeg4"])
def test_a_clip_is_shown_upright(codec):
    def matrix(*values):
        return struct.pack(">9i", *(value << 16 for value in values), 1 << 30)

    def shown(content):
        _, preview = media_reader.respond(media_reader.Request("clip", len(content), preview=True, frame=1), content)
        return np.asarray(Image.open(io.BytesIO(preview)), int)

    plain = media_files.clip(0, codec=codec)
    before, _, after = plain.rpartition(matrix(1, 0, 0, 0, 1, 0, 0, 0))  # that of the track
    turned = before + matrix(0, 1, 0, -1, 0, 0, 0, 0) + after  # to the right
    _, converted = media_reader.respond(media_reader.Request("clip", len(turned), play=True), turned)

    for content in turned, converted or turned:
        assert np.abs(shown(content) - np.rot90(shown(plain), -1)).mean() < 10


def test_a_cifti_matrix_is_no_blank_volume():
    image = nibabel.Nifti2Image(np.arange(100, dtype="float32").reshape(1, 1, 1, 1, 10, 10), np.eye(4))
    image.header["intent_code"] = 3001
    assert check("volume", image.to_bytes()) == []


def test_each_array_of_a_file_is_checked():
    file = io.BytesIO()
    with h5py.File(file, "w") as root:
        root["demo/actions"] = np.zeros((100, 7))
        root["demo/depth"] = np.where(media_files.scene(0)[..., 0] > 9, 1.0, np.inf)
        root["demo/wrist"] = np.zeros((5, 32, 32, 3), "uint8")
        root["version"] = "1.0"
    assert check("array", file.getvalue()) == [("demo/depth", "has infinite values"), ("demo/wrist", "is blank")]


def test_a_tiff_with_fractions_is_checked():
    file = io.BytesIO()
    Image.fromarray(np.where(media_files.scene(0)[..., 0] > 9, 1, np.nan).astype("float32")).save(file, "tiff")
    assert check("array", file.getvalue()) == [("", "has NaN values")]


def test_empty_slices_are_valid_around_the_content_but_not_in_place_of_it():
    assert check("volume", media_files.volume(0, blank=[0, 1, 9])) == []
    assert check("volume", media_files.volume(0, blank=range(5, 10))) != []


def test_a_file_can_neither_run_code_nor_name_other_files(tmp_path):
    assert "pickled" in check("array", media_files.array(np.array([os.getpid], object)))

    (tmp_path / "other.mp4").write_bytes(media_files.clip(0))
    playlist = f"ffconcat version 1.0\nfile {tmp_path}/other.mp4\n".encode()
    assert check("clip", playlist).startswith("is cut short or damaged")


def saved(kind, volume):
    """Returns the request's kind and the file, for an array of slices."""
    file = io.BytesIO()
    if kind == "hdf5":
        with h5py.File(file, "w") as root:
            root.create_dataset("density", data=volume, chunks=(1, *volume.shape[1:]), compression="gzip")
    elif kind == "nifti":
        return "volume", gzip.compress(nibabel.Nifti1Image(volume.T, np.diag([1, -1, -1, 1.0])).to_bytes(), 1)
    elif kind == "tiff":
        first, *pages = map(Image.fromarray, volume)
        first.save(file, "tiff", save_all=True, append_images=pages, compression="tiff_deflate")
    else:
        np.savez_compressed(file, density=np.moveaxis(volume, 0, 2).copy() if kind == "slices last" else volume)
    return "array", file.getvalue()


FORMATS_OF_VOLUMES = ["hdf5", "nifti", "tiff", "npz", "slices last"]


@pytest.mark.parametrize("name", FORMATS_OF_VOLUMES)
def test_the_memory_limit_changes_no_reading(name, monkeypatch):
    volume = np.random.default_rng(1).random((23, 32, 32), "float32")
    volume[7] = 0
    volume[20, 3, 3] = np.inf
    kind, content = saved(name, volume)
    at_once = media_reader.respond(media_reader.Request(kind, len(content), check=True, preview=True), content)
    assert [finding.kind for finding in at_once[0].findings] == ["infinite", "blank"]

    monkeypatch.setattr(media_reader, "PIECE", 1000)
    request = media_reader.Request(kind, len(content), check=True, preview=True, memory=200_000)
    assert media_reader.respond(request, content) == at_once


def read_in_process(kind, content, memory):
    request = json.dumps({"kind": kind, "size": len(content), "check": True, "preview": True, "memory": memory})
    command = [sys.executable, "-c", "from media_reader import main; main()"]
    environment = {**os.environ, "OPENBLAS_NUM_THREADS": "1", "PYTHONPATH": str(Path(media_reader.__file__).parent)}
    done = subprocess.run(
        command, input=request.encode() + b"\n" + content, capture_output=True, env=environment, check=True
    )
    return json.loads(done.stdout.partition(b"\n")[0])


@pytest.mark.large
@pytest.mark.parametrize("name", FORMATS_OF_VOLUMES)
def test_a_volume_may_be_larger_than_the_memory(name):
    volume = np.zeros((300, 512, 512), "float32")
    volume[-1, 0, 0] = np.nan
    reading = read_in_process(*saved(name, volume), memory=256 << 20)
    assert (reading["problem"], reading["frames"], reading["findings"][0]["kind"]) == ("", 300, "nan")


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit")
def test_a_picture_that_is_larger_than_the_memory_is_not_called_damaged():
    file = io.BytesIO()
    with h5py.File(file, "w") as root:
        root.create_dataset("picture", (20_000, 20_000), "float32", chunks=(256, 256))
    reading = read_in_process("array", file.getvalue(), memory=256 << 20)
    assert (reading["exhausted"], reading["damaged"]) == (True, False)
