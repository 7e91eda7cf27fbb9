"""Taggers that are learnt from samples, checked by a person, and believed no further than that."""

import csv
import http.client
import io
import json
import struct
import sys
import threading
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from servers import Server

np = pytest.importorskip("numpy")
pytest.importorskip("scipy")
Image = pytest.importorskip("PIL.Image")

from hone import HoneError  # noqa: E402
from hone.tag import apply, check, terminal  # noqa: E402
from hone.tag.applying import _excluded, _write_tags  # noqa: E402
from hone.tag.folder import Folder, Learnt, views  # noqa: E402
from hone.tag.judging import NONE, Factor  # noqa: E402
from hone.tag.learning import ABSENT, learn_from  # noqa: E402
from hone.tag.page import _png  # noqa: E402
from hone.tag.pictures import brightest, decoded, find, read  # noqa: E402
from hone.tag.questions import Questions  # noqa: E402
from hone.tag.shares import by_strata, moved  # noqa: E402
from hone.tag.views import Array, Statistics  # noqa: E402

Levels = dict[str, str]


class Mean:
    """An encoder that measures only an image's brightness."""

    def __init__(self, name: str) -> None:
        self.name = name

    def look(self, pictures: Sequence[Any]) -> Array:
        brightness: Array = np.array([[np.asarray(picture).mean()] for picture in pictures])
        return brightness


def scenes(count: int, seed: int, *, dark: float = 0.5, real: bool = False) -> tuple[list[Any], list[Levels]]:
    """Images of a bar: light looks the same in samples and real images, but the bar's colour has a different
    meaning.
    """
    random = np.random.default_rng(seed)
    pictures, shown = [], []
    for _ in range(count):
        light = "low" if random.random() < dark else "day"
        lying, red = random.random() < 0.5, random.random() < 0.5
        pixels = random.uniform(0, 40, (16, 16, 3)) + (20 if real else 0)
        bar = (slice(6, 10), slice(None)) if lying else (slice(None), slice(6, 10))
        pixels[bar] += 60 if light == "low" else 160
        pixels[..., 0 if red != real else 2] += 40
        pictures.append(Image.fromarray(pixels.clip(0, 255).astype(np.uint8)))
        shown.append({"light": light, "pose": "lying" if lying else "standing", "colour": "red" if red else "blue"})
    return pictures, shown


@pytest.fixture(autouse=True, scope="module")
def _encoder() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("hone.tag.encoder.Encoder", Mean)
        yield


@pytest.fixture(scope="module")
def learnt(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A tagger that was trained on samples only."""
    folder = tmp_path_factory.mktemp("tagger")
    samples, shown = scenes(300, seed=1)
    about = Learnt("bars@1", "bars", ["some/encoder"], {})
    answer = learn_from(samples, shown, about, views(about.encoders), Folder(str(folder)))
    assert {factor["factor"]: factor["right"] > 0.95 for factor in answer["factors"]} == dict.fromkeys(shown[0], True)
    return folder


class Field:
    """A folder of real images, and a simulated user who knows their levels."""

    def __init__(self, place: Path, tagger: Path, count: int = 300) -> None:
        self.place, self.tagger = place / "field", place / "tagger"
        self.tagger.mkdir()
        for file in tagger.glob("*.*"):
            (self.tagger / file.name).write_bytes(file.read_bytes())
        self.shown: dict[str, Levels] = {}
        self.place.mkdir()
        self.add(count, seed=2)

    def add(self, count: int, seed: int) -> None:
        for number, (picture, levels) in enumerate(zip(*scenes(count, seed, dark=0.8, real=True))):
            self.shown[f"{seed}-{number}.png"] = levels
            picture.save(self.place / f"{seed}-{number}.png")

    def check(self, count: int = 50) -> None:
        """The first that would be asked about."""
        for picture in find(str(self.place)).distinct[:count]:
            Folder(str(self.tagger)).say(picture, self.shown[picture.name])

    def apply(self, **more: str) -> dict[str, Any]:
        return apply(str(self.place), str(self.tagger), **more)  # type: ignore[arg-type]


@pytest.fixture
def field(tmp_path: Path, learnt: Path) -> Field:
    return Field(tmp_path, learnt)


def test_pictures_as_people_have_them(tmp_path: Path) -> None:
    """Taggers and the person see them upright and as bright as they are."""
    top = np.zeros((40, 20), dtype=np.uint8)
    top[:20] = 200
    sideways = Image.Exif()
    sideways[0x112] = 6  # a phone held upright stores the image rotated
    Image.fromarray(top).rotate(90, expand=True).convert("RGB").save(tmp_path / "Größe 1.JPG", exif=sideways)
    Image.fromarray(top.astype(np.uint16) * 16).save(tmp_path / "12 bits.tif")
    Image.fromarray(top.astype(np.uint16) * 2).save(tmp_path / "12 dark bits.tif")
    (tmp_path / "._Größe 1.JPG").write_bytes(b"macOS")
    found = find(str(tmp_path)).pictures
    assert [picture.name for picture in found] == ["12 bits.tif", "12 dark bits.tif", "Größe 1.JPG"]
    for picture, bright in zip(found, (200, 100, 200)):
        with Image.open(io.BytesIO(_png(picture.path))) as shown:
            assert shown.size == (20, 40)
            assert np.allclose(np.asarray(shown)[[5, 35], 10, 0], (bright, 0), atol=4), picture
    (tmp_path / "IMG_1.heic").write_bytes(b"phone")
    with pytest.raises(HoneError, match=r"IMG_1.heic is not a readable image"):
        list(read(find(str(tmp_path)).pictures))


def flat_png(*channels: int) -> bytes:
    """A 16-bit PNG of one grey or RGB pixel. Pillow cannot write the latter."""

    def chunk(content: bytes) -> bytes:
        return struct.pack(">I", len(content) - 4) + content + struct.pack(">I", zlib.crc32(content))

    header = struct.pack(">IIBB3x", 1, 1, 16, 2 if len(channels) == 3 else 0)
    pixels = zlib.compress(struct.pack(f">x{len(channels)}H", *channels))
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR" + header) + chunk(b"IDAT" + pixels) + chunk(b"IEND")


def test_colour_images_with_10_bits_keep_their_brightness() -> None:
    assert decoded(flat_png(1023, 514, 42), "a.png").getpixel((0, 0)) == pytest.approx((255, 128, 10), abs=1)


def test_a_dark_image_has_the_bit_depth_of_its_set() -> None:
    dark, bright = flat_png(200), flat_png(4000)
    peak = brightest([dark, b"no image", bright])
    assert [decoded(content, "a.png", peak=peak).getpixel((0, 0))[0] for content in (dark, bright)] == [12, 249]


def test_every_extension_of_jpeg_is_found(tmp_path: Path) -> None:
    for name in ("a.jfif", "b.JPE"):
        Image.new("RGB", (4, 4)).save(tmp_path / name, "JPEG")
    assert [picture.name for picture in find(str(tmp_path)).pictures] == ["a.jfif", "b.JPE"]


def test_the_header_of_the_tags_has_no_formula(tmp_path: Path) -> None:
    (tmp_path / "a.png").write_bytes(flat_png(1))
    (tmp_path / "in.csv").write_text("path,=1+1\na.png,7\n")
    table = find(str(tmp_path / "in.csv"))
    _write_tags(str(tmp_path / "out.csv"), table, table.distinct, {}, {})
    assert (tmp_path / "out.csv").read_text() == "path,'=1+1\na.png,7\n"


def test_it_says_nothing_without_checked_pictures(field: Field) -> None:
    with pytest.raises(HoneError, match="0 of these 300 images are checked"):
        field.apply()
    field.check(19)
    with pytest.raises(HoneError, match="19 of these"):
        field.apply()


def test_shares_are_those_of_the_real_pictures(field: Field, tmp_path: Path) -> None:
    field.check()
    answer = field.apply(tags=str(tmp_path / "tags.csv"), observations=str(tmp_path / "counts.csv"))
    factors = {factor["factor"]: factor for factor in answer["factors"]}
    for name, factor in factors.items():
        for level in factor["levels"]:
            true = sum(levels[name] == level["level"] for levels in field.shown.values()) / len(field.shown)
            assert level["low"] <= true <= level["high"], (name, level, true)

    # The colour means the opposite here. Its tagger is found out, and gives no tags.
    assert factors["light"]["right"] > 45
    assert factors["colour"]["right"] < 35
    assert factors["light"]["tagged"] > 0.9
    assert factors["colour"]["tagged"] == 0
    with (tmp_path / "tags.csv").open(newline="") as table:
        rows = list(csv.DictReader(table))
    assert [row["path"] for row in rows] == sorted(field.shown)
    for name in factors:
        given = [row[name] == field.shown[row["path"]][name] for row in rows if row[name]]
        assert sum(given) >= 0.9 * len(given)
        assert len(given) == 50 if name == "colour" else len(given) > 250, name

    # The posted counts are below the number of images, to reflect the uncertainty of the shares.
    with (tmp_path / "counts.csv").open(newline="") as table:
        counts = [int(row["count"]) for row in csv.DictReader(table) if row["light"]]
    assert 50 <= sum(counts) < 300


def test_what_the_space_does_not_know_is_a_level_of_its_own(field: Field, tmp_path: Path) -> None:
    for number, picture in enumerate(find(str(field.place)).distinct[:50]):
        strange = {"light": NONE, "pose": ""} if number % 5 == 0 else {}
        Folder(str(field.tagger)).say(picture, {**field.shown[picture.name], **strange})
    factors = field.apply(tags=str(tmp_path / "t.csv"))["factors"]
    light, pose = (next(factor for factor in factors if factor["factor"] == name) for name in ("light", "pose"))
    assert light["levels"][-1]["level"] == NONE
    assert light["levels"][-1]["low"] < 0.2 < light["levels"][-1]["high"]
    assert pose["levels"][-1]["level"] == "cannot tell"  # or the others would share what it has
    assert pose["levels"][-1]["low"] < 0.2 < pose["levels"][-1]["high"]
    assert pose["right"] == pose["checked"] == 40
    assert NONE not in (tmp_path / "t.csv").read_text()  # no outcome has such a level


def test_a_folder_that_has_grown_needs_a_few_more_checks(field: Field) -> None:
    field.check()
    field.add(300, seed=3)
    with pytest.raises(HoneError, match="are checked"):
        field.apply()
    field.check()
    assert field.apply()["pictures"] == 600


def test_intervals_hold_though_taggers_do_not() -> None:
    """Coverage is 90 % for confident taggers that are right on 95 % and on 40 % of real images."""
    random = np.random.default_rng(4)
    for right in (0.95, 0.4):
        held, wide = [], []
        for _ in range(150):
            truth = random.choice(3, 400, p=[0.6, 0.2, 0.2])
            guess = np.where(random.random(400) < right, truth, random.integers(3, size=400))
            chances = np.full((400, 3), 0.02)
            chances[np.arange(400), guess] = 0.96
            checked = np.arange(50)
            shares = by_strata(guess, moved(chances, np.full(3, 1 / 3)), checked, truth[:50], random)
            true = np.bincount(truth, minlength=3) / 400
            held.append(((shares.low <= true) & (true <= shares.high)).mean())
            wide.append((shares.high - shares.low).mean())
        assert np.mean(held) >= 0.85
        assert np.mean(wide) < (0.12 if right > 0.9 else 0.25)


def test_the_thinnest_images_have_features() -> None:
    features = Statistics().look([Image.new("RGB", size) for size in [(1, 1), (1, 9), (9, 1), (2, 2), (9, 9)]])
    assert np.isfinite(features).all()


def test_a_level_without_samples_excludes_no_factor() -> None:
    factors = {
        "hand": Factor(["no", "yes", "unseen"], np.array([0, 1]), {}, {}),
        "side": Factor([ABSENT, "left"], np.array([0, 1]), {}, {}),
    }
    assert _excluded(factors) == {("hand", "no"): ["side"]}


def test_answers_survive_a_torn_line(field: Field) -> None:
    field.check(20)
    answers = field.tagger / "checks.ndjson"
    whole = answers.read_bytes()
    answers.write_bytes(whole[:-9])
    assert len(Folder(str(field.tagger)).answers()) == 19
    field.check(21)
    with pytest.raises(HoneError, match="line 20 is not a valid answer"):
        Folder(str(field.tagger)).answers()


def test_a_person_checks_on_a_page_of_this_machine(field: Field) -> None:
    said: list[str] = []
    ready = threading.Event()

    def tell(text: str) -> None:
        said.append(text)
        ready.set()

    answers: list[dict[str, Any]] = []
    checks = threading.Thread(
        target=lambda: answers.append(check(str(field.place), str(field.tagger), count=20, tell=tell))
    )
    checks.start()
    assert ready.wait(30)
    port = int(said[0].rpartition(":")[2].strip("/"))

    def ask(method: str, path: str, body: Any = None, **headers: str) -> tuple[int, bytes]:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
        sent = None if body is None else json.dumps(body)
        connection.request(method, path, sent, {"Content-Type": "application/json", **headers})
        answer = connection.getresponse()
        return answer.status, answer.read()

    assert b"What does this image show?" in ask("GET", "/")[1]
    assert ask("GET", "/", Host="elsewhere.example")[0] == 403
    assert ask("POST", "/answer", {}, **{"Content-Type": "text/plain"})[0] == 415
    assert ask("POST", "/answer", {"question": 0, "levels": {"light": "bright"}})[0] == 400
    assert ask("POST", "/answer", {"question": 99, "levels": {}})[0] == 400
    assert ask("GET", "/picture/0")[1].startswith(b"\x89PNG")
    assert ask("GET", "/picture/99")[0] == 400
    questions = json.loads(ask("GET", "/questions")[1])["questions"]
    for number, question in enumerate(questions):
        levels = dict(field.shown[question["name"]])
        if number == 7:
            levels["light"] = "low" if levels["light"] == "day" else "day"  # a slip
        assert ask("POST", "/answer", {"question": number, "levels": levels})[0] == 200

    # The slip is asked about again, and of the colour, where taggers are wrong, nothing is.
    again = [question for question in json.loads(ask("POST", "/again", {})[1])["questions"] if question["again"]]
    assert {factor for question in again for factor in question["factors"]} == {"light"}
    assert questions[7]["name"] in [question["name"] for question in again]
    ask("POST", "/done", {})
    checks.join(30)
    assert answers[0]["checked"] == 20


def test_a_person_checks_in_the_terminal(field: Field, monkeypatch: pytest.MonkeyPatch, capsys: Any) -> None:
    learnt = Folder(str(field.tagger)).read()
    (picture,) = find(str(field.place)).distinct[:1]
    questions = Questions(Folder(str(field.tagger)), learnt, [picture])
    keys = iter(["9", "red", "2", "?", "blue"])
    monkeypatch.setattr("builtins.input", lambda _: next(keys))
    terminal.ask(questions)
    assert questions.answers == [{"colour": "blue", "light": "low", "pose": ""}]
    assert "▀" in capsys.readouterr().err


def test_the_command_learns(server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HONE_PYTHON", sys.executable)
    flags = ["--tagger", str(tmp_path / "tagger"), "--encoder", "none", "--samples", "300", "--output", "json"]
    answer = json.loads(server.hone("tag", "learn", "made", *flags))
    assert answer["samples"] == 300
    assert "light" in [factor["factor"] for factor in answer["factors"]]
