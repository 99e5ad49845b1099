"""Scenarios whose nodes are processes: on this machine, and in network namespaces. They run the program that SEEDBED names."""

import csv
import os
import pathlib
import subprocess

import pytest

SEEDBED = os.environ["SEEDBED"]


class Lab:
    """A working folder, and a temporary one in which all agents keep their nodes."""

    def __init__(self, folder):
        self.folder, self.temporary = folder, folder / "tmp"
        self.temporary.mkdir()
        self.prefix, self.environment = [], {**os.environ, "TMPDIR": str(self.temporary)}
        self.write("cluster.toml", "nodes = 5")

    def write(self, name, text):
        (self.folder / name).write_text(text)

    def start(self, *words):
        return subprocess.Popen(
            [*self.prefix, SEEDBED, *words],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            process_group=0,
        )

    def seedbed(self, *words, code=0):
        with self.start(*words) as process:
            printed = process.stdout.read()
        assert process.returncode == code, printed
        return printed

    def on_machines(self, scenario, *words):
        """The arguments that run this scenario into the folder `real`."""
        self.write("scenario.toml", scenario)
        return ["run", "scenario.toml", "--engine", "real", "--cluster", "cluster.toml", "--out", "real", *words]

    def run(self, scenario, *words, code=0):
        printed = self.seedbed(*self.on_machines(scenario, *words), code=code)
        assert self.processes() == {}
        assert list(self.temporary.iterdir()) == []
        return printed

    def table(self, path):
        with (self.folder / path).open() as file:
            return list(csv.DictReader(file))

    def samples(self, metric, folder="real"):
        return [float(row["value"]) for row in self.table(f"{folder}/samples.csv") if row["metric"] == metric]

    def processes(self):
        """The arguments of its agents and nodes, by their process IDs."""
        found = {}
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                words = (process / "cmdline").read_text().split("\0")[:-1]
                if "machine-agent" in words and f"TMPDIR={self.temporary}".encode() in (process / "environ").read_bytes():
                    found[int(process.name)] = words
            except (OSError, UnicodeDecodeError):
                pass
        return found


@pytest.fixture
def lab(tmp_path):
    return Lab(tmp_path)
