"""The four cores on both engines, on far and narrow links: `SEEDBED=target/release/seedbed python engines.py`.

A cell is one of the files in scenarios/ with a round trip, a bandwidth, and a number of clients. This prints each figure of the
real engine as a multiple of the simulated one, and writes engines.csv and engines.png. All cells take about seven minutes.
"""

import argparse
import concurrent.futures
import csv
import dataclasses
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterable, Sequence

SCENARIOS = pathlib.Path(__file__).resolve().parent / "scenarios"
ROUND_TRIPS_MS = [40, 200]
BANDWIDTHS_MBIT = [5, 100]
CLIENTS = [4, 32]
CHUNKS_KIB = [64, 1024]
# At this rate, two cores can encrypt and store the chunks of four nodes.
TRANSFERS_MBIT = 50
# A real figure may differ from the simulated one by this share, unless its cell needs more of the CPUs than CPU_SHARE_MAX.
TOLERANCE = 0.25
CPU_SHARE_MAX = 0.8
SEEDS = {"sim": 2, "real": 1}
# Split votes make failovers vary, so that one run has too few of them.
ELECTION_SEEDS = {"sim": 50, "real": 6}
SIDE_BY_SIDE = 4
CHART_COLUMNS = (
    "name,kind,title,x,y,group,log_x,log_y,x_label,y_label,caption,reference,filter,statistic,from_s,to_s,width_mm,label,panels"
)


@dataclasses.dataclass(frozen=True)
class Cell:
    core: str
    round_trip_ms: int
    bandwidth_mbit: int
    clients: int | None = None
    chunk_kib: int | None = None

    @property
    def name(self) -> str:
        link = f"{self.core}-{self.round_trip_ms}ms-{self.bandwidth_mbit}Mbit"
        if self.chunk_kib:
            return f"{link}-{self.chunk_kib}KiB"
        return f"{link}-{self.clients}clients" if self.clients else link

    @property
    def scenario(self) -> pathlib.Path:
        return SCENARIOS / f"{self.core}.toml"

    @property
    def settings(self) -> list[str]:
        link = [f"network.latency={self.round_trip_ms / 2}ms", f"network.bandwidth={self.bandwidth_mbit}Mbit/s"]
        if self.chunk_kib:
            return [*link, f"policy.params.chunker.size={self.chunk_kib}KiB"]
        return [*link, f"workload.clients={self.clients}"] if self.clients else link

    def seeds(self, engine: str) -> int:
        return (ELECTION_SEEDS if self.core == "elections" else SEEDS)[engine]

    @property
    def mostly_waits(self) -> bool:
        """Whether its real run leaves enough of the CPUs for others."""
        if self.core in ("files", "transfers"):
            return self.bandwidth_mbit == min(BANDWIDTHS_MBIT)
        return self.core != "sync" or self.round_trip_ms == max(ROUND_TRIPS_MS)


LINKS = list(itertools.product(ROUND_TRIPS_MS, BANDWIDTHS_MBIT))
CELLS = [Cell(core, *link, clients) for core in ["sync", "files"] for clients in CLIENTS for link in LINKS]
CELLS += [Cell(core, *link) for core in ["elections", "scheduler"] for link in LINKS]
CELLS += [Cell("transfers", min(ROUND_TRIPS_MS), TRANSFERS_MBIT, chunk_kib=size) for size in CHUNKS_KIB]


@dataclasses.dataclass(frozen=True)
class Results:
    summary: dict[str, dict[str, str]]
    """The rows of summary.csv, by metric."""
    measured_seconds: float
    cpu_share: float
    """Of all cores of this machine."""

    def mean(self, metric: str) -> float:
        return float(self.summary[metric]["mean"])

    def median(self, metric: str) -> float:
        return float(self.summary[metric]["median"])

    def finished(self, metric: str) -> int:
        """The number of its values that are not censored."""
        row = self.summary.get(metric)
        return int(row["samples"]) - int(row["censored"]) if row else 0

    def figures(self, core: str) -> dict[str, float]:
        if core == "elections":
            return {"failover_ms": self.median("failover_ms")}
        if core == "transfers":
            return {f"{kind}_ms": self.median(f"{kind}_latency_ms") for kind in ["upload", "download"]}
        if core == "scheduler":
            if self.mean("open") > 0:
                raise RuntimeError("the workflow has not ended: raise `run.duration`")
            return {"makespan_s": self.mean("makespan_s")}
        # A client sends a command when its last one has ended. `answered` would leave out those that span the end of the warm-up.
        successes = self.mean("commands") - self.mean("failed")
        return {"throughput_per_s": successes / self.measured_seconds, "latency_ms": self.median("latency_ms")}


@dataclasses.dataclass(frozen=True)
class Row:
    cell: Cell
    figure: str
    simulated: float
    real: float
    cpu_share: float

    @property
    def ratio(self) -> float:
        return self.real / self.simulated

    @property
    def is_judged(self) -> bool:
        return self.cpu_share < CPU_SHARE_MAX

    @property
    def is_off(self) -> bool:
        return self.is_judged and abs(self.ratio - 1) > TOLERANCE

    def __str__(self) -> str:
        remark = "  beyond the tolerance" if self.is_off else "" if self.is_judged else "  limited by the CPUs"
        figures = f"{self.simulated:9.1f} {self.real:9.1f} {self.ratio:6.2f} {self.cpu_share:5.0%}"
        return f"{self.cell.name:32} {self.figure:17}{figures}{remark}"


def seconds(duration: str) -> float:
    for unit, length in {"ms": 0.001, "min": 60.0, "s": 1.0}.items():
        if duration.endswith(unit):
            return float(duration.removesuffix(unit)) * length
    raise ValueError(f"expected a duration in ms, s or min, not {duration}")


def measured_seconds(cell: Cell, settings: Sequence[str]) -> float:
    """The length of a run without its warm-up."""
    keys = {f"run.{key}": value for key, value in tomllib.loads(cell.scenario.read_text())["run"].items()}
    keys |= dict(setting.split("=", 1) for setting in settings)
    return seconds(keys["run.duration"]) - seconds(keys.get("run.warmup", "0s"))


def run(cell: Cell, engine: str, seeds: int, out: pathlib.Path, settings: Sequence[str]) -> Results:
    """Runs a cell, and raises an error if a check fails. Real runs of several seeds happen at the same time."""
    folder = out / cell.name / engine
    # `run` would keep the runs that it finds there.
    shutil.rmtree(folder, ignore_errors=True)
    command = [os.environ["SEEDBED"], "run", str(cell.scenario), "--engine", engine, "--seeds", str(seeds)]
    command += ["--no-report", "--out", str(folder), *(f"--set={setting}" for setting in [*cell.settings, *settings])]
    if engine == "real":
        command += ["--jobs", str(seeds)]
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        assert process.stdout
        printed = process.stdout.read()
        # Only this call tells the CPU time of one among several children.
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    cpu_share = (usage.ru_utime + usage.ru_stime) / (time.monotonic() - began) / len(os.sched_getaffinity(0))
    if process.returncode != 0:
        raise RuntimeError(f"`{' '.join(command)}` ended with {process.returncode}:\n{printed}")
    with (folder / "summary.csv").open(newline="") as file:
        summary = {row["metric"]: row for row in csv.DictReader(file)}
    return Results(summary, measured_seconds(cell, settings), cpu_share)


def calibration() -> list[str]:
    """The settings with which the simulator adds this machine's time to messages, timers and syncs."""
    printed = subprocess.run([os.environ["SEEDBED"], "calibrate"], check=True, stdout=subprocess.PIPE, text=True).stdout
    settings = []
    for table, keys in tomllib.loads(printed).items():
        for key, distribution in keys.items():
            fields = ", ".join(f"{name} = {json.dumps(value)}" for name, value in distribution.items())
            settings.append(f"{table}.{key}={{ {fields} }}")
    return settings


def compare(cells: Sequence[Cell], out: pathlib.Path, settings: list[str], machine: list[str], side_by_side: int) -> list[Row]:
    # The simulator uses all cores, so it must be done before any real run begins.
    simulated = {cell: run(cell, "sim", cell.seeds("sim"), out, settings + machine).figures(cell.core) for cell in cells}

    def against_simulator(cell: Cell) -> list[Row]:
        real = run(cell, "real", cell.seeds("real"), out, settings)
        figures = real.figures(cell.core).items()
        rows = [Row(cell, figure, simulated[cell][figure], value, real.cpu_share) for figure, value in figures]
        print("".join(f"{row}\n" for row in rows), end="", flush=True)
        return rows

    print(f"{'cell':32} {'figure':17}{'simulated':>9} {'real':>9} {'ratio':>6} {'CPU':>5}")
    waiting = [cell for cell in cells if cell.mostly_waits]
    with concurrent.futures.ThreadPoolExecutor(side_by_side) as pool:
        rows = dict(zip(waiting, pool.map(against_simulator, waiting), strict=True))
    rows |= {cell: against_simulator(cell) for cell in cells if not cell.mostly_waits}
    return [row for cell in cells for row in rows[cell]]


def write_table(path: pathlib.Path, header: str, records: Iterable[Sequence[object]]) -> None:
    with path.open("w", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows([header.split(","), *records])


def write_figures(rows: Sequence[Row], path: pathlib.Path) -> None:
    records = (
        [*dataclasses.astuple(row.cell), row.figure, *(f"{x:.4g}" for x in [row.simulated, row.real, row.ratio, row.cpu_share])]
        for row in rows
    )
    write_table(path, "core,round_trip_ms,bandwidth_mbit,clients,chunk_kib,figure,simulated,real,ratio,cpu_share", records)


def draw_chart(rows: Sequence[Row], path: pathlib.Path) -> None:
    """Writes the ratios as a folder of results with one run for each, and lets `seedbed report` draw it."""

    def as_run(point: int, row: Row) -> list[object]:
        cell = row.cell
        workload = f"{cell.core}, {cell.clients}" if cell.clients else cell.core
        kind = "throughput" if row.figure == "throughput_per_s" else "latency, failover, makespan"
        link = f"{cell.round_trip_ms} ms, {cell.bandwidth_mbit} Mbit/s" if row.is_judged else "limited by the CPUs"
        return [point, workload, kind, link, 0, "real", "holds", "", row.ratio]

    title = "The real engine against the simulator"
    chart = {"name": "ratios", "kind": "scatter", "title": title, "x": "workload", "y": "ratio", "group": "link"}
    chart |= {"x_label": "core, clients", "y_label": "real / simulated", "reference": f"{1 - TOLERANCE};{1 + TOLERANCE}"}
    chart |= {"panels": "kind", "log_x": "false", "log_y": "false", "statistic": "mean", "width_mm": "85"}
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        write_table(folder / "about.csv", "section,key,value", [["head", "title", title]])
        columns = [[axis, "key", "", ""] for axis in ["workload", "kind", "link"]] + [["ratio", "metric", "", ""]]
        write_table(folder / "columns.csv", "name,role,unit,about", columns)
        runs = itertools.starmap(as_run, enumerate(rows))
        write_table(folder / "runs.csv", "point,workload,kind,link,seed,digest,verdict,violated,ratio", runs)
        write_table(folder / "charts.csv", CHART_COLUMNS, [[chart.get(column, "") for column in CHART_COLUMNS.split(",")]])
        subprocess.run([os.environ["SEEDBED"], "report", folder], check=True, stdout=subprocess.DEVNULL)
        shutil.copyfile(folder / "charts/ratios.png", path)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("only", nargs="*", metavar="PART", help="runs the cells whose names have all parts: files 200ms 4clients")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="sets a key on both engines")
    parser.add_argument("--calibrate", action="store_true", help="gives the simulator the delays of this machine")
    parser.add_argument("--jobs", type=int, default=SIDE_BY_SIDE, help="how many of the cells that mostly wait run at once")
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("target/engines-on-networks"))
    arguments = parser.parse_args()
    if "SEEDBED" not in os.environ:
        parser.error("set the variable SEEDBED to the path of the program")
    cells = [cell for cell in CELLS if set(arguments.only) <= {cell.name, *cell.name.split("-")}]
    if not cells:
        parser.error(f"no cell has all these parts. The cells are: {', '.join(cell.name for cell in CELLS)}")
    rows = compare(cells, arguments.out, arguments.set, calibration() if arguments.calibrate else [], arguments.jobs)
    write_figures(rows, arguments.out / "engines.csv")
    draw_chart(rows, arguments.out / "engines.png")
    sys.exit(1 if any(row.is_off for row in rows) else 0)


if __name__ == "__main__":
    main()
