"""The charts of the gallery: the main chart from the report of each scenario."""

import csv
import os
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from gallery import PREVIEW_SEEDS, Scenario

# The title, caption or formula of these charts states a size that `--quick` changes: "lost in a year" is wrong after 60 days.
# Their previews get this title, and neither caption nor formula.
PREVIEW_TITLES = {
    "distri-db": "Documents saved by few clients, flaws on",
    "files-chunk-size": "Space saved after insertions into a small file",
    "files-durability": "Share of files lost in a shortened run",
    "files-year": "Repair traffic in a shortened run",
    "sync-skew": "Updates that were acknowledged but lost at once, in a shortened run",
}


def write(scenarios: list[Scenario], seedbed: Path, results: Path, folder: Path) -> None:
    def write_chart(scenario: Scenario) -> None:
        experiment = run(scenario, seedbed, results)
        if scenario.is_shortened and scenario.name in PREVIEW_TITLES:
            chart = redrawn(experiment, PREVIEW_TITLES[scenario.name], seedbed)
        else:
            chart = main_chart(experiment).read_bytes()
        (folder / f"{scenario.name}.svg").write_bytes(chart)

    folder.mkdir()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(write_chart, scenarios))


def run(scenario: Scenario, seedbed: Path, results: Path) -> Path:
    """Runs a scenario, unless its results are there. Returns their folder."""
    name = scenario.name
    if not scenario.is_shortened:
        folder = results / f"full-{name}"
        options = []
    elif name in PREVIEW_SEEDS:
        folder = results / f"preview-{name}"
        options = ["--quick", f"--seeds={PREVIEW_SEEDS[name]}"]
    else:
        # The step `scenarios` of .ci/run leaves this folder.
        folder = results / f"scenarios-{name}"
        options = ["--quick"]
    if not (folder / "report.md").is_file():
        print(" ".join(["seedbed run", name, *options]), flush=True)
        subprocess.run([seedbed, "run", name, *options, "--out", folder], stdout=subprocess.DEVNULL, check=True)
    return folder


def main_chart(experiment: Path) -> Path:
    report = experiment / "report.md"
    first = re.search(r"\]\((charts/.+\.svg)\)", report.read_text(encoding="utf-8")) or sys.exit(f"{report} has no chart")
    return experiment / first[1]


def redrawn(experiment: Path, title: str, seedbed: Path) -> bytes:
    """The main chart with another title, and without its caption and reference lines."""
    name = main_chart(experiment).stem
    with (experiment / "charts.csv").open(encoding="utf-8-sig", newline="") as file:
        chart = next(row for row in csv.DictReader(file) if row["name"] == name)
    chart.update(title=title, caption="", reference="")
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, "results")
        shutil.copytree(experiment, copy, ignore=shutil.ignore_patterns("charts", "references.csv"))
        with (copy / "charts.csv").open("w", encoding="utf-8", newline="") as file:
            csv.writer(file).writerows([chart.keys(), chart.values()])
        subprocess.run([seedbed, "report", copy], stdout=subprocess.DEVNULL, check=True)
        return (copy / f"charts/{name}.svg").read_bytes()
