"""Measures the scheduler with native programs, on Linux: its overhead, the fidelity of a replay, and what failures leave behind.

    python3 benches/scheduler/native.py target/debug/seedbed

The exit code is 1 if a figure misses its bound.
"""

import argparse
import contextlib
import csv
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

WORKERS = 2
CORES = 4
SLEEPS = 1000
RATIO_MAX = 1.3
DEVIATION_MAX = 0.15
TIMEOUT_SECONDS = 300
# No other process on the machine has this argument.
HELD = f"3600.{os.getpid()}"

CLUSTER = f"""
protocol = "tasks"
nodes = {WORKERS + 1}
params = {{ heartbeat = "250ms", silence = "2s", worker = [{{ cores = {CORES} }}] }}

[program.sleep]
command = ["/bin/sleep", "0.1"]

[program.uneven]
command = ["/bin/sleep", "{{line}}"]

# One child stays in the process group, one ignores SIGTERM, and one leaves the group.
[program.hold]
command = ["/bin/sh", "-c", '''
    sleep {HELD} & (trap "" TERM; exec sleep {HELD}) & setsid sleep {HELD} &
    until [ -e FOLDER/open ]; do sleep 0.1; done''']
grace = "500ms"
"""
CHILDREN = 3

SCENARIO = f"""
protocol = "tasks"
run = {{ duration = "1h", seeds = 1, end_when = "all-done" }}
cluster.nodes = {WORKERS + 1}
params = {{ validation = "none", worker = [{{ cores = {CORES} }}] }}
workload = {{ kind = "trace", file = "jobs.csv", start = "20s", command.jobs = "jobs.csv" }}
"""


@dataclass
class Cluster:
    program: Path
    folder: Path

    def run(self, *arguments: str, is_checked: bool = True) -> str:
        done = subprocess.run(
            [self.program, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False
        )
        if is_checked and done.returncode != 0:
            sys.exit(f"{' '.join(arguments)}: {done.stdout}{done.stderr}")
        return done.stdout

    def api(self) -> str:
        return "http://" + (self.folder / "farm/n0/NODE.toml").read_text().split("[api]")[1].split('"')[1]

    def pid(self, node: int) -> int:
        return int((self.folder / f"farm/n{node}/pid").read_text().split()[0])

    def task(self, *arguments: str, is_checked: bool = True) -> str:
        return self.run("task", *arguments, "--api", self.api(), "--token-file", "farm/token", is_checked=is_checked)

    def up(self) -> None:
        self.run("up", "farm.toml", "--dir", "farm", "--detach")
        wait_until(lambda: self.task("workers").count("cores free") == WORKERS)

    def kill(self, node: int) -> None:
        pid = self.pid(node)
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: not command_line(Path(f"/proc/{pid}")))


@contextlib.contextmanager
def cluster(program: Path) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory() as name:
        farm = Cluster(program, Path(name))
        (farm.folder / "farm.toml").write_text(CLUSTER.replace("FOLDER", name))
        try:
            farm.up()
            yield farm
        finally:
            farm.run("down", "--dir", "farm", is_checked=False)


def wait_until(holds: Callable[[], bool], seconds: float = 30) -> bool:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            return False
        time.sleep(0.05)
    return True


def command_line(process: Path) -> bytes:
    try:
        return (process / "cmdline").read_bytes()
    except OSError:
        return b""


def held() -> int:
    return sum(command_line(process) == f"sleep\0{HELD}\0".encode() for process in Path("/proc").glob("[0-9]*"))


def left_beyond(expected: int) -> int:
    wait_until(lambda: held() <= expected, seconds=10)
    return max(0, held() - expected)


def await_held(tasks: int) -> None:
    if not wait_until(lambda: held() == CHILDREN * tasks):
        sys.exit(f"{held()} processes run, and not those of {tasks} tasks")


def rows(path: Path) -> list[dict[str, str]]:
    with path.open() as file:
        return list(csv.DictReader(file))


def timed(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def replay(farm: Cluster, name: str) -> bool:
    """Compares the makespan of the hub's tasks with that of their table in the simulator."""
    farm.task("export", "--out", "jobs.csv")
    real = max(float(row["arrival"]) + float(row["waited"]) + float(row["duration"]) for row in rows(farm.folder / "jobs.csv"))
    (farm.folder / "replay.toml").write_text(SCENARIO)
    farm.run("run", "replay.toml", "--out", "results")
    simulated = float(rows(farm.folder / "results/runs.csv")[0]["makespan_s"])
    deviation = simulated / real - 1
    print(f"makespan of {name}: real {real:.3f} s, simulated {simulated:.3f} s, {deviation:+.1%}")
    return abs(deviation) <= DEVIATION_MAX


def overhead(program: Path) -> bool:
    slots = WORKERS * CORES
    xargs = ["xargs", "-P", str(slots), "-n", "1", "/bin/sleep"]
    theirs = timed(lambda: subprocess.run(xargs, input="0.1\n" * SLEEPS, text=True, check=True))
    with cluster(program) as farm:
        ours = timed(lambda: farm.task("submit", "--program", "sleep", "--array", f"1-{SLEEPS}", "--wait"))
        print(f"{SLEEPS} x sleep 0.1 on {slots} slots: {ours:.2f} s, xargs {theirs:.2f} s, ratio {ours / theirs:.3f}")
        return replay(farm, "those") and ours / theirs <= RATIO_MAX


def fidelity(program: Path) -> bool:
    """Three submissions of tasks from 10 ms to 1 s, which overlap."""
    with cluster(program) as farm:
        (farm.folder / "times").write_text("".join(f"{(nth * 37 % 100 + 1) / 100}\n" for nth in range(30)))
        for cores in ("1", "2", "1"):
            farm.task("submit", "--program", "uneven", "--each-line", "times", "--cores", cores)
            time.sleep(1)
        farm.task("progress", "--wait")
        return replay(farm, "90 uneven tasks")


def mishaps(program: Path) -> bool:
    slots, tasks = WORKERS * CORES, 20
    with cluster(program) as farm:
        farm.task("submit", "--program", "hold", "--array", f"1-{slots}")
        await_held(slots)
        for task in range(slots):
            farm.task("cancel", str(task))
        left = {"cancellations": left_beyond(0)}
        farm.task("submit", "--program", "hold", "--array", f"1-{slots}", "--time", "500ms", "--wait", is_checked=False)
        left["timeouts"] = left_beyond(0)

        farm.task("submit", "--program", "hold", "--array", f"1-{tasks}")
        await_held(slots)
        farm.kill(1)
        left["SIGKILL of a worker"] = left_beyond(CHILDREN * (slots - CORES))
        farm.kill(0)
        farm.up()
        (farm.folder / "open").touch()
        farm.task("progress", "--from", str(2 * slots), "--wait", is_checked=False)
        left["SIGKILL of the hub"] = left_beyond(0)
        lost = tasks - len(farm.task("list", "--from", str(2 * slots), "--stage", "validated").splitlines())
    print(f"tasks lost: {lost} of {tasks}; processes left: " + ", ".join(f"{count} after {what}" for what, count in left.items()))
    return lost == 0 and not any(left.values())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seedbed", type=Path)
    program = parser.parse_args().seedbed.resolve()
    verdicts = [measure(program) for measure in (overhead, fidelity, mishaps)]
    sys.exit(not all(verdicts))


if __name__ == "__main__":
    main()
