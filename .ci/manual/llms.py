"""Adds llms.txt (https://llmstxt.org) and the Markdown pages to a built site: python llms.py FOLDER.

FOLDER has the output of pages.py in pages, and Zensical's in site. Run it from the root of the repository.
"""

import re
import shutil
import sys
from pathlib import Path

from pages import CONTENTS, ENTRY, place, resolve

HEAD = """# Hone

> Hone is a service that decides which synthetic data your model should train on next.

The [overview](README.md) has the quick start, the measured gains and the limits.
"""


def index() -> str:
    """Return the headings and list items of the contents, with links from the site's root."""
    lines = [HEAD.rstrip()]
    for line in CONTENTS.read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            lines.append(f"\n{line}\n")
        elif entry := ENTRY.match(line):
            note = line[entry.end() :].lstrip(":, ")
            link = f"- [{entry['title']}]({place(resolve(CONTENTS, entry['path']))})"
            lines.append(f"{link}: {note}" if note else link)
    return "\n".join(lines) + "\n"


def main(folder: Path) -> None:
    site = folder / "site"
    shutil.copytree(folder / "pages", site, dirs_exist_ok=True)
    text = index()
    if broken := [link for link in re.findall(r"\]\(([^)#]+)", text) if not (site / link).is_file()]:
        sys.exit(f"llms.txt links to {', '.join(broken)}, which the site lacks: correct {CONTENTS}")
    (site / "llms.txt").write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
