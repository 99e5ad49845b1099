"""The subject index of `subjects.toml`, as a page and as data for the search."""

import json
import tomllib
from collections import defaultdict
from pathlib import Path

from book import DOCS, SUBJECTS, address

TERMS: dict[str, list[str]] = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))


def page() -> str:
    """Its links are checked like all others, so no entry can outlive its section."""
    links = defaultdict(list)
    for place, terms in TERMS.items():
        text = (DOCS / place.partition("#")[0]).read_text(encoding="utf-8")
        title = text.partition("\n")[0].removeprefix("# ")
        for term in terms:
            links[term].append(f"[{title}]({place})")
    lines = ["# Subject index", "", "For other terms, press `/` to search the manual.", "", "| term | see |", "| :-- | :-- |"]
    lines += [f"| {term} | {'; '.join(links[term])} |" for term in sorted(links, key=str.lower)]
    return "\n".join(lines) + "\n"


def script() -> str:
    """The terms by their address in the site, for `ranking.js`."""
    by_address = {}
    for place, terms in TERMS.items():
        file, mark, anchor = place.partition("#")
        by_address[address(SUBJECTS, DOCS / file) + mark + anchor] = terms
    return f"window.subjects = {json.dumps(by_address)};\n"
