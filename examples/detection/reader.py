"""Reads a folder of images with VOC, COCO or YOLO labels, in any layout."""

import os
import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path, PurePosixPath

import formats
from formats import Annotation, Names, Unreadable

IMAGES = {".jpg", ".jpeg", ".jpe", ".jfif", ".png", ".bmp", ".tif", ".tiff", ".webp", ".gif", ".ppm", ".pgm", ".avif"}
NAME_FILES = re.compile(r".*\.(ya?ml|names|labels)|_?(classes|labels|names)\.txt", re.IGNORECASE)
IMAGE_FOLDERS = {"images", "image", "imgs", "img", "jpegimages", "pngimages"}
TOLERATED = 0.1  # the share of files that may be unreadable: above it, the cause is probably systematic


class Notes:
    """What was left out or changed while reading, counted by kind."""

    def __init__(self) -> None:
        self._cases: dict[str, list[str]] = defaultdict(list)

    def add(self, kind: str, case: object) -> None:
        self._cases[kind].append(str(case))

    def unreadable(self, problems: list[str], total: int, what: str) -> None:
        """Records files that cannot be used, or raises Unreadable if they are too many of the total."""
        if len(problems) > TOLERATED * total:
            raise Unreadable("\n  ".join([f"{len(problems)} of {total} {what} cannot be used:", *problems[:5]]))
        for problem in problems:
            self.add(f"{what} that cannot be used are left out", problem)

    def __iter__(self) -> Iterator[str]:
        for kind, cases in self._cases.items():
            yield f"{kind} ({len(cases)}): {cases[0]}{', ...' if cases[1:] else ''}"


def read(folder: Path, notes: Notes) -> tuple[str, dict[Path, Annotation]]:
    """The name of the labels' format, and each labelled image's annotation, sorted by path. No image is opened."""
    if not folder.is_dir():
        raise Unreadable(f"{folder} is not a folder: name one with images and labels, and unpack an archive first")
    files = sorted(_files(folder))
    images = _Images(folder, [path for path in files if path.suffix.lower() in IMAGES])
    if not images.paths:
        raise Unreadable(f"{folder} has no images ({' '.join(sorted(IMAGES))}): name the folder with images and labels")

    # Read the labels in every format, and use the format in which most images have objects. If none has any, the
    # format with the most problems explains the failure best.
    found = {name: _Labels(images, name, files) for name in ("VOC", "COCO", "YOLO")}
    best = max(
        found.values(), key=lambda labels: (labels.images_with_objects, len(labels.problems), len(labels.orphans))
    )
    for other in found.values():
        if other is not best and other.images_with_objects:
            notes.add(f"only the {best.format} labels are read, and other formats are ignored", other.format)
    notes.unreadable(best.problems, best.file_count, f"{best.format} files")
    if not best.images_with_objects:
        if best.orphans:
            raise Unreadable(f"the images of the {best.format} labels are not in {folder}, such as {best.orphans[0]}")
        raise Unreadable(
            f"{folder} has no boxes: expected VOC (.xml) or YOLO (.txt) files named like the images, or COCO (.json)"
        )
    for orphan in best.orphans:
        notes.add("labels without an image are left out", orphan)

    annotations = {image: _merge(image, claims, notes) for image, claims in best.claims.items()}

    # YOLO omits the label file of an image without objects. That is assumed only in a folder in which at least half of
    # the images have labels.
    labelled = Counter(image.parent for image in annotations)
    present = Counter(image.parent for image in images.paths)
    for image in images.paths:
        if image in annotations or image in best.failed:
            continue
        if best.format == "YOLO" and 2 * labelled[image.parent] >= present[image.parent]:
            notes.add("images without a label file have no objects, as YOLO defines", image)
            annotations[image] = Annotation(image, relative=True)
        else:
            notes.add("images without labels are left out", image)
    return best.format, dict(sorted(annotations.items()))


def _files(folder: Path) -> Iterator[Path]:
    """All files but hidden ones and those that macOS adds to archives. Links are followed, once."""
    seen: set[str] = set()
    for parent, folders, names in os.walk(folder, followlinks=True):
        real = os.path.realpath(parent)
        if real in seen:
            folders.clear()
            continue
        seen.add(real)
        folders[:] = sorted(name for name in folders if name[0] != "." and name != "__MACOSX")
        yield from (Path(parent, name) for name in names if name[0] != ".")


def _image_key(name: str) -> str:
    """A file's name without an image's extension, case, or macOS's decomposed accents."""
    stem, extension = os.path.splitext(name)
    return unicodedata.normalize("NFC", stem if extension.lower() in IMAGES else name).casefold()


def _words(*parts: str) -> set[str]:
    return set(re.findall(r"[^\W_]+", " ".join(parts).casefold()))


class _Images:
    """Finds the image that a label belongs to. Names may repeat, as in train/1.jpg and val/1.jpg."""

    def __init__(self, folder: Path, paths: list[Path]) -> None:
        self.paths = paths
        self._depth = len(folder.parts)
        self._named: dict[str, list[Path]] = defaultdict(list)
        for path in paths:
            self._named[_image_key(path.name)].append(path)

    def find(self, label: Path, stated: str, multi_image: bool) -> tuple[list[Path], tuple[int, ...]]:
        """The images of the right name whose paths agree best with the label's, and a rank of that agreement.

        A COCO label file is ``multi_image``. Any other is named like its image, which is more reliable than the name
        that it states, because files get renamed. ``stated`` is that name, or "" if there is none.

        Given images/train/1.jpg and images/val/1.jpg, both labels/train/1.txt and an entry "1.jpg" in
        annotations/train.json belong to the first, because they have the word "train" in common.
        """
        name = PurePosixPath(stated.replace("\\", "/"))
        # The images that are named like the label file.
        namesakes = [] if multi_image else self._named.get(_image_key(label.stem), [])

        # The words of the label's path, such as "train", which the folders of its image probably have too.
        words = _words(*label.parts[self._depth : -1])
        if multi_image:
            words |= _words(label.stem, *name.parts[:-1])

        def rank(image: Path) -> tuple[int, ...]:
            """The signs of agreement, strongest first. A higher rank is better."""
            folders = _words(*image.parts[self._depth : -1])
            whole_path = multi_image and len(name.parts) > 1 and image.parts[-len(name.parts) :] == name.parts
            unrelated = folders - words - IMAGE_FOLDERS
            beside = image.parent == label.parent
            exact_name = image.name == name.name
            named_alike = bool(namesakes)  # equal for all candidates; it decides between label files in _Labels._claim
            return named_alike, whole_path, len(folders & words), exact_name, -len(unrelated), beside

        ranks = {image: rank(image) for image in namesakes or self._named.get(_image_key(name.name), [])}
        best = max(ranks.values(), default=())
        return [image for image in ranks if ranks[image] == best], best


class _Labels:
    """The label files of one format, matched with their images."""

    def __init__(self, images: _Images, format: str, files: list[Path]) -> None:
        self.format = format
        self.file_count = 0  # how many label files of this format there are, readable or not
        self.claims: dict[Path, list[Annotation]] = {}  # the annotations that agree best with each image's path
        self.failed: set[Path] = set()  # images whose labels cannot be used
        self.problems: list[str] = []  # unreadable and conflicting files
        self.orphans: list[str] = []  # labels without an image
        self._images = images
        self._ranks: dict[Path, tuple[int, ...]] = {}  # the rank of each image's claims: see _Images.find

        if format == "YOLO":
            self._read_yolo(files)
        else:
            extension, parse = (".xml", formats.voc) if format == "VOC" else (".json", formats.coco)
            self._parse(_with_extension(files, extension), parse)

        self._drop_conflicts()
        self.images_with_objects = sum(any(claim.boxes for claim in claims) for claims in self.claims.values())

    def _read_yolo(self, files: list[Path]) -> None:
        """Any text file could be a label. One without an image is an orphan only if it is in a folder "labels"."""
        texts = [path for path in _with_extension(files, ".txt") if not NAME_FILES.fullmatch(path.name)]
        # A dict serves as an ordered set.
        matched = dict.fromkeys(path for path in texts if self._images.find(path, "", multi_image=False)[0])
        self.orphans = [str(path) for path in texts if path not in matched and "labels" in path.parts]
        names = _class_name_files(files) if matched else []
        self._parse(matched, lambda path: formats.yolo(path, _nearest(names, path)))

    def _drop_conflicts(self) -> None:
        """Drops failed images, and those on which label files differ. COCO files may differ: _merge combines them."""
        for image, claims in list(self.claims.items()):
            differing = [claim for claim in claims if claim.boxes != claims[0].boxes]
            if self.format != "COCO" and differing:
                self.problems.append(f"{claims[0].source} and {differing[0].source} both label {image}: remove one")
                self.failed.add(image)
            if image in self.failed:
                del self.claims[image]

    def _parse(self, paths: Iterable[Path], parse: Callable[[Path], list[Annotation]]) -> None:
        """Parses label files, and assigns their annotations to images. An unreadable file makes its images fail."""
        multi_image = self.format == "COCO"
        for path in paths:
            try:
                annotations = parse(path)
                self.file_count += bool(annotations)
                for annotation in annotations:
                    self._claim(annotation, *self._images.find(path, annotation.image, multi_image))
            except Unreadable as error:
                self.file_count += 1
                self.problems.append(f"{path}: {error}")
                self.failed.update(self._images.find(path, "", multi_image)[0])

    def _claim(self, annotation: Annotation, images: list[Path], rank: tuple[int, ...]) -> None:
        """Assigns an annotation to its image. The claims of the best rank win, and the others become orphans."""
        if not images:
            self.orphans.append(f"{annotation.image} in {annotation.source}")
            return
        if len(images) > 1:
            raise Unreadable(f"it may label {images[0]} or {images[1]}: put it beside its image, or rename one")

        image = images[0]
        if rank == self._ranks.get(image):
            self.claims[image].append(annotation)
        elif rank > self._ranks.get(image, ()):
            self.orphans += [f"{worse.image} in {worse.source}" for worse in self.claims.get(image, [])]
            self.claims[image] = [annotation]
            self._ranks[image] = rank
        else:
            self.orphans.append(f"{annotation.image} in {annotation.source}")


def _with_extension(files: list[Path], extension: str) -> list[Path]:
    return [path for path in files if path.suffix.lower() == extension]


def _class_name_files(files: list[Path]) -> list[Names]:
    """The class names of every file that lists some."""
    found = []
    for path in files:
        if not NAME_FILES.fullmatch(path.name):
            continue
        try:
            names = formats.class_names(path)
            if names:
                found.append(names)
        except Unreadable as error:
            raise Unreadable(f"{path}: {error}") from None
    return found


def _nearest(names: list[Names], label: Path) -> Names | None:
    """The class names that share the longest path with a label file; YAML is preferred to text."""

    def rank(candidate: Names) -> tuple[int, bool]:
        is_yaml = candidate.source.suffix.lower() in (".yaml", ".yml")
        return len(set(candidate.source.parents) & set(label.parents)), is_yaml

    return max(names, key=rank, default=None)


def _merge(image: Path, claims: list[Annotation], notes: Notes) -> Annotation:
    """Combines an image's annotations. Several COCO files may list one image, as instances and person_keypoints do."""
    merged, *others = sorted(claims, key=lambda claim: -len(claim.boxes))
    for other in others:
        if other.boxes != merged.boxes:
            notes.add("where files differ on an image, each class comes from the file with the most boxes", image)
        known = {box[0] for box in merged.boxes}  # a box begins with its class
        merged = replace(merged, boxes=merged.boxes + [box for box in other.boxes if box[0] not in known])
    return merged
