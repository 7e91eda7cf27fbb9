"""Writes Zensical's input, from the root of the repository: python pages.py FOLDER.

The site has every file to which links lead from the README, under its path in the repository. A linked source file or
folder gets a page too, so readers need no clone.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

HOME = Path("README.md")
CONTENTS = Path("docs/README.md")
COPIED = {".csv", ".gif", ".jpeg", ".jpg", ".png", ".svg", ".webp"}
UNSEARCHED = "---\nsearch: {exclude: true}\n---\n"

# Code is matched first, so that nothing within it counts as a link.
CODE_OR_LINK = re.compile(
    r"^```.*?^```$|`[^`]+`|\]\((?P<path>[^)\s#:]+)(?P<anchor>#[^)\s]*)?\)", re.MULTILINE | re.DOTALL
)
TABLE_ROW = re.compile(r"^\|.*\|$", re.MULTILINE)
ENTRY = re.compile(r"^(?:- |(?P<number>\d+\. ))\[(?P<title>[^]]+)\]\((?P<path>[^)#]+)\)", re.MULTILINE)


def resolve(page: Path, link: str) -> Path:
    return Path(os.path.normpath(page.parent / link))


def repository_files() -> set[Path]:
    """Return the files that Git does not ignore, and their folders."""
    names = subprocess.check_output(["git", "ls-files", "-z", "-co", "--exclude-standard"], encoding="utf-8")
    files = {Path(name) for name in names.split("\0") if os.path.isfile(name)}
    return files | {folder for file in files for folder in file.parents}


def place(source: Path) -> Path:
    """Return the path of a file or folder in the site."""
    if source.is_dir():
        source /= "README.md"
    elif source.suffix not in {".md", *COPIED}:
        source = source.with_name(source.name + ".md")
    return Path(*(part.lstrip(".") for part in source.parts))  # Zensical omits hidden files


def unescape_bars(row: re.Match[str]) -> str:
    """GitHub needs a backslash before a bar in a table's code, which Zensical would show."""
    return re.sub(r"`[^`]+`", lambda code: code[0].replace(r"\|", "|"), row[0])


class Site:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.files = repository_files()
        self.added: set[Path] = set()
        self.problems: list[str] = []

    def add(self, source: Path) -> None:
        """Write a file or folder, and all that it links to."""
        if source in self.added:
            return
        self.added.add(source)

        target = self.folder / place(source)
        target.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix in COPIED:
            shutil.copyfile(source, target)
        else:
            target.write_text(self.markdown(source), encoding="utf-8")

    def markdown(self, source: Path) -> str:
        if source.is_dir():
            return self.folder_page(source)

        try:
            text = source.read_text(encoding="utf-8")
        except UnicodeDecodeError:
            sys.exit(f"{source} is linked, but is no UTF-8 text: add its suffix to COPIED in {__file__}")

        if source.suffix != ".md":
            return f"{UNSEARCHED}# `{source}`\n\n``````{source.suffix[1:]}\n{text}\n``````\n"

        if "```mermaid" in text:
            text += f'\n<script src="{os.path.relpath("assets/mermaid.js", source.parent)}"></script>\n'
        return self.follow_links(source, TABLE_ROW.sub(unescape_bars, text))

    def folder_page(self, folder: Path) -> str:
        page = folder / "README.md"
        if page in self.files:
            return self.markdown(page)

        entries = sorted(f"- [`{file.name}`]({file.name})\n" for file in self.files if file.parent == folder)
        return self.follow_links(page, f"{UNSEARCHED}# `{folder}`\n\n" + "".join(entries))

    def follow_links(self, page: Path, text: str) -> str:
        """Add the files that a page links to, and return its text with their paths in the site."""

        def follow(match: re.Match[str]) -> str:
            if not match["path"]:
                return match[0]

            source = resolve(page, match["path"])
            if source not in self.files:
                line = text.count("\n", 0, match.start()) + 1
                self.problems.append(f"{page}:{line}: {source} is not in the repository: correct the link")
                return match[0]

            self.add(source)
            return f"]({os.path.relpath(place(source), place(page).parent)}{match['anchor'] or ''})"

        return CODE_OR_LINK.sub(follow, text)


def read_contents() -> dict[str, dict[Path, str]]:
    """Return the pages under each heading of the contents, with their titles: the links that begin a list's items."""
    sections = {}
    for section in CONTENTS.read_text(encoding="utf-8").split("\n## ")[1:]:
        heading, _, text = section.partition("\n")
        sections[heading] = {resolve(CONTENTS, path): number + title for number, title, path in ENTRY.findall(text)}
    return sections


def main(folder: Path) -> None:
    site = Site(folder / "pages")
    site.add(HOME)

    sections = read_contents()
    unlisted = set(CONTENTS.parent.rglob("*.md")).difference([CONTENTS], *sections.values())
    problems = site.problems + [f"{page} is not in the navigation: list it in {CONTENTS}" for page in sorted(unlisted)]
    if problems:
        sys.exit("\n".join(problems))

    navigation: list[object] = [{"Overview": str(HOME)}, {"Contents": str(CONTENTS)}]
    for heading, pages in sections.items():
        navigation.append({heading: [{title: str(place(page))} for page, title in pages.items()]})

    settings = Path(__file__).with_name("mkdocs.yml").read_text(encoding="utf-8")
    (folder / "mkdocs.yml").write_text(f"{settings}\nnav: {json.dumps(navigation)}\n", encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
