"""The first page: the question of each built-in scenario, with its main chart and the command that copies it."""

import html
import re
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from book import DOCS, ROOT


@dataclass(frozen=True)
class Group:
    title: str
    page: str
    protocols: tuple[str, ...] = ()


CORES = [
    Group("Scheduler", "cores/scheduling.md", ("tasks", "scheduler", "districloud")),
    Group("Leader election", "cores/elections.md", ("raft", "bully", "ring", "swim", "kv")),
    Group("Database sync", "cores/sync.md", ("documents", "distri")),
    Group("Chunked storage", "cores/storage.md", ("files", "chunks")),
]
OTHERS = Group("Other services", "cloud/cloud.md")
# A test sees to it that this page has a row for each scenario. The gallery takes their order and their conclusions from there.
LIBRARY = DOCS / "reference/library.md"
ROW_OF_LIBRARY = re.compile(r"^\| \[`(?P<name>[\w-]+)`\].* \| (?P<conclusion>.+) \|$", re.MULTILINE)
# With these, that page marks the scenarios whose full size takes many minutes, or gigabytes of memory.
MARKS_OF_COSTLY = ("*Long run*", "`--quick`")
# With the few seeds of `--quick`, the confidence intervals would fill these charts, and more seeds are cheap.
PREVIEW_SEEDS = {"batch-heuristics": 30, "election-split-votes": 15, "files-durability": 15, "sync-staleness": 6}

OPENING = """\
# Gallery of questions

Seedbed simulates distributed systems deterministically, and runs the same code on real sockets. Each question below is a built-in
scenario. [Install Seedbed](tutorial/install.md), copy the one that is nearest to your own question, and
[change it](tutorial/1-experiment.md). Or see the [contents](README.md) of the manual, or press `/` to search it.
"""
# The titles of all scenarios would push the manual out of the sidebar.
STYLE = "<style>.on-this-page ol ol { display: none }</style>"
ON_PREVIEWS = """\
A chart that is marked **Preview** comes from a shortened run. It shows what the experiment measures, and may differ from the
conclusion of the full experiment. Its caption and formulas are written for the full one. Do not cite a preview: the
commands below it draw the full chart.
"""


@dataclass(frozen=True)
class Scenario:
    name: str
    keys: dict[str, Any]
    conclusion: str
    is_shortened: bool

    @property
    def group(self) -> Group:
        return next((core for core in CORES if self.keys["protocol"] in core.protocols), OTHERS)


def read_scenarios(is_full: bool) -> list[Scenario]:
    scenarios = []
    for row in ROW_OF_LIBRARY.finditer(LIBRARY.read_text(encoding="utf-8")):
        keys = tomllib.loads((ROOT / f"scenarios/{row['name']}.toml").read_text(encoding="utf-8"))
        conclusion = re.sub(r"\]\((?!\w+:)", "](reference/", row["conclusion"])
        is_costly = any(mark in conclusion for mark in MARKS_OF_COSTLY)
        scenarios.append(Scenario(row["name"], keys, conclusion, is_shortened=is_costly or not is_full))
    return scenarios


def page(scenarios: list[Scenario], has_charts: bool) -> str:
    groups = {group: [scenario for scenario in scenarios if scenario.group == group] for group in [*CORES, OTHERS]}
    contents = [
        f"- [{group.title}](#{group.title.lower().replace(' ', '-')}): {len(members)} questions"
        for group, members in groups.items()
    ]
    blocks = [OPENING, STYLE, "\n".join(contents), ON_PREVIEWS]
    for group, members in groups.items():
        blocks += [f"## {group.title}", f"The manual has [an introduction]({group.page})."]
        blocks += [entry(scenario, has_charts) for scenario in members]
    return "\n\n".join(blocks)


def entry(scenario: Scenario, has_chart: bool) -> str:
    name = scenario.name
    title = scenario.keys["title"]
    if scenario.is_shortened:
        caption = f"<b>Preview, not the result.</b> This run is shortened: {shortening(scenario)}."
    else:
        caption = "The full experiment."
    figure = f'<figure><figcaption>{caption}</figcaption><img src="charts/{name}.svg" alt="Chart: {html.escape(title)}"></figure>'
    return f"""\
### {title} {{#{name}}}

{scenario.keys["question"]}

**In the full experiment:** {scenario.conclusion.rstrip(".")}.

{figure if has_chart else ""}

```sh
seedbed new my-{name}.toml --from {name}
seedbed run my-{name}.toml
```
"""


def shortening(scenario: Scenario) -> str:
    """How the run of a preview differs from the full experiment."""
    full = dict(dotted(scenario.keys))
    quick = {key: value for key, value in scenario.keys["quick"].items() if key not in ("question", "chart")}
    changes = ["a smaller sweep"] if quick.pop("sweep", None) else []
    values = dict(dotted(quick))
    if scenario.name in PREVIEW_SEEDS:
        values["run.seeds"] = PREVIEW_SEEDS[scenario.name]
    for key, value in values.items():
        if key not in full:
            changes.append(f"{key} = {value}")
        elif value != full[key]:
            changes.append(f"{key} = {value} instead of {full[key]}")
    return html.escape(", ".join(changes))


def dotted(table: dict[str, Any], prefix: str = "") -> Iterator[tuple[str, object]]:
    for key, value in table.items():
        if isinstance(value, dict):
            yield from dotted(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value
