"""The sources for mdBook: the manual's pages, all files that they link to, and `SUMMARY.md`.

The site needs neither a clone nor a network, so a file outside `docs/` is copied to `repository/`. All paths of sources here are
absolute, and those of generated pages are where they would be in `docs/`.
"""

import html
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
GALLERY = DOCS / "index.md"
SUBJECTS = DOCS / "subjects.md"
API = DOCS / "api.md"
SIDEBAR = DOCS / "site/sidebar.md"
# A browser shows or saves these as they are. It would not show source code, which therefore gets a page.
COPIED = {".csv", ".ipynb", ".pdf", ".png", ".svg"}
# The first two alternatives skip code, in which `a[0](b)` is not a link.
LINK = re.compile(r"^ *```.*?^ *```|`[^`]*`|\]\((?P<file>[^)#:\s]+)(?P<anchor>#[^)\s]*)?\)", re.DOTALL | re.MULTILINE)
ROW_OF_SIDEBAR = re.compile(r"- \[(?P<title>[^]]+)\]\((?P<file>[^)#]+\.md)\)")


class Book:
    """A folder of sources in the making."""

    def __init__(self, folder: Path, generated: dict[Path, str]) -> None:
        self.folder = folder
        self.generated = generated
        self.waiting = [*generated, *DOCS.rglob("*.md")]
        self.titles: dict[Path, str] = {}

    def write(self) -> None:
        written = set()
        while self.waiting:
            source = self.waiting.pop()
            if source not in written:
                written.add(source)
                self.write_file(source)
        (self.folder / "SUMMARY.md").write_text(self.summary(), encoding="utf-8")

    def write_file(self, source: Path) -> None:
        copy = self.folder / place(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix in COPIED:
            shutil.copyfile(source, copy)
        elif source.suffix == ".md":
            copy.write_text(self.chapter(source), encoding="utf-8")
        elif source.is_dir():
            copy.write_text(plain_page(source, self.listing(source)), encoding="utf-8")
        else:
            copy.write_text(plain_page(source, html.escape(source.read_text(encoding="utf-8"))), encoding="utf-8")

    def chapter(self, source: Path) -> str:
        def rewritten(link: re.Match[str]) -> str:
            if link["file"] is None:
                return link[0]
            return f"]({self.link(source, (source.parent / link['file']).resolve())}{link['anchor'] or ''})"

        text = self.generated.get(source) or source.read_text(encoding="utf-8")
        self.titles[source] = text.partition("\n")[0].removeprefix("# ")
        return LINK.sub(rewritten, text)

    def listing(self, folder: Path) -> str:
        """Links to the files of a folder. Git names them, so that nobody's builds, results or keys get into the site."""
        tracked = subprocess.check_output(["git", "ls-files", "-z"], cwd=folder, text=True).split("\0")
        names = sorted({Path(file).parts[0] for file in tracked if file and (folder / file).exists()})
        return "\n".join(f'<a href="{self.link(folder, folder / name)}">{html.escape(name)}</a>' for name in names)

    def link(self, source: Path, target: Path) -> str:
        """Makes the target part of the site, and returns its address."""
        if target not in self.generated and not (target.exists() and target.is_relative_to(ROOT)):
            sys.exit(f"{source} links to {target}, which is not in the repository")
        self.waiting.append(target)
        return address(source, target)

    def summary(self) -> str:
        """The sidebar: a part for each heading of `sidebar.md`, with the pages of its list."""
        first = {GALLERY: "Gallery of questions", INDEX: "Contents", SUBJECTS: "Subject index", API: "Python and Rust API"}
        lines = [f"[{title}]({place(page)})" for page, title in first.items()]
        unlisted = self.titles.keys() - first.keys()
        heading = None
        for line in SIDEBAR.read_text(encoding="utf-8").splitlines():
            row = ROW_OF_SIDEBAR.match(line)
            if line.startswith("#"):
                heading = line.lstrip("# ")
            elif row and (page := (SIDEBAR.parent / row["file"]).resolve()) in unlisted:
                if heading:
                    lines.append(f"\n# {heading}\n")
                    heading = None
                lines.append(f"- [{row['title']}]({place(page)})")
                unlisted.remove(page)
        # mdBook renders only the pages that the summary names.
        lines.append("\n# Further pages\n")
        for page in sorted(unlisted, key=place):
            title = self.titles[page] if page.is_relative_to(DOCS) else page.relative_to(ROOT)
            lines.append(f"- [{title}]({place(page)})")
        return "\n".join(lines) + "\n"


def place(source: Path) -> Path:
    """Where a file or folder is among the sources of the book."""
    if source == INDEX:
        return Path("contents.md")
    path = source.relative_to(DOCS) if source.is_relative_to(DOCS) else "repository" / source.relative_to(ROOT)
    if source.is_dir():
        return path / "folder.html"
    if source.name == "README.md":
        return path.with_name("index.md")
    if source.suffix == ".md" or source.suffix in COPIED:
        return path
    return path.with_name(f"{path.name}.html")


def address(source: Path, target: Path) -> str:
    built = place(target).with_suffix(".html") if target.suffix == ".md" else place(target)
    return os.path.relpath(built, place(source).parent)


def plain_page(source: Path, content: str) -> str:
    title = html.escape(str(source.relative_to(ROOT)))
    return f"""<!DOCTYPE html>
<html lang="en"><meta charset="utf-8"><meta name="color-scheme" content="light dark"><title>{title}</title>
<body style="margin: 2em; font-family: sans-serif"><a href="{address(source, INDEX)}">The manual of Seedbed</a>
<h1>{title}</h1><pre style="white-space: pre-wrap">{content}</pre></body></html>
"""
