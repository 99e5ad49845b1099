"""Builds the site: gallery, manual, and the references for Python and Rust. `.ci/run site` provides what it needs, and runs it.

It needs `mdbook` in the PATH, and pdoc.
"""

import argparse
import shutil
import subprocess
import tempfile
from pathlib import Path

import api
import book
import charts
import gallery
import subjects


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seedbed", type=Path, required=True, help="the program that runs the scenarios")
    parser.add_argument("--results", type=Path, required=True, help="a folder for their results; reuses scenarios-NAME there")
    parser.add_argument("--full", action="store_true", help="run all but the long scenarios at their full size")
    parser.add_argument("--no-charts", action="store_true", help="run no scenario, and leave out the charts of the gallery")
    parser.add_argument("--rustdoc", type=Path, required=True, help="the output of `cargo doc`")
    parser.add_argument("--out", type=Path, required=True, help="a new folder for the site")
    options = parser.parse_args()
    # mdBook would empty it.
    if options.out.exists():
        parser.error(f"{options.out} exists: remove it, or name another folder")

    scenarios = gallery.read_scenarios(options.full)
    gallery_page = gallery.page(scenarios, has_charts=not options.no_charts)
    generated = {book.GALLERY: gallery_page, book.SUBJECTS: subjects.page(), book.API: api.page()}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        book.Book(folder / "src", generated).write()
        if not options.no_charts:
            charts.write(scenarios, options.seedbed.resolve(), options.results, folder / "src/charts")
        for file in ["book.toml", "ranking.js", "site.css"]:
            shutil.copy(Path(__file__).with_name(file), folder)
        (folder / "subjects.js").write_text(subjects.script(), encoding="utf-8")
        subprocess.run(["mdbook", "build", folder, "--dest-dir", options.out.resolve()], check=True)
    api.write_python(options.out / "python")
    api.write_rust(options.rustdoc, options.out / "rust")


if __name__ == "__main__":
    main()
