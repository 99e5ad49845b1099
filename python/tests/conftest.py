"""The tests use the installed wheel as a user does: each in an empty folder, through the command or the package."""

import csv
import os
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
import seedbed

REPOSITORY = Path(__file__).resolve().parents[2]
EXAMPLES = REPOSITORY / "examples/python"
SEEDBED = Path(sys.executable).with_name("seedbed")


class Folder:
    """The working folder of a test."""

    def __init__(self, path):
        self.path = path

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(textwrap.dedent(text).lstrip("\n"))

    def protocol(self, source, scenario="", nodes=3, duration="1s"):
        """Writes `mine.py` with the class `Mine`, and `mine.toml` for it."""
        self.write("mine.py", f"import seedbed\n{textwrap.dedent(source)}")
        head = f'protocol = "mine.py:Mine"\ncluster.nodes = {nodes}\nrun.duration = "{duration}"\nrun.seeds = 2\n'
        self.write("mine.toml", head + textwrap.dedent(scenario))

    def seedbed(self, *arguments, code=0, typed=""):
        """Returns all that the command has printed."""
        words = [SEEDBED, *map(str, arguments)]
        done = subprocess.run(words, input=typed, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
        assert done.returncode == code, done.stdout
        return done.stdout

    def log(self, *arguments, code=0):
        return self.seedbed("replay", "mine.toml", "--seed", 0, "--log", "-", *arguments, code=code)

    def run(self, *arguments, code=0, out="out"):
        """Runs `mine.toml`, and returns its results."""
        self.seedbed("run", "mine.toml", "--jobs", 1, "--out", out, *arguments, code=code)
        return seedbed.load(out)

    def script(self, source):
        """Runs a script, whose classes reach their runs as those of a notebook do."""
        self.write("script.py", f"import seedbed\n{textwrap.dedent(source)}")
        subprocess.run([sys.executable, "script.py"], check=True)

    def rows(self, path):
        with (self.path / path).open(newline="") as file:
            return list(csv.DictReader(file))


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return Folder(tmp_path)


def printed(log):
    """What nodes have printed, from an event log."""
    return [line.split(" - ", 1)[1] for line in log.splitlines() if line.split()[2:3] == ["print"]]


def processes_in(path):
    """The other processes whose working folder this is."""
    if sys.platform != "linux":
        pytest.skip("only Linux lists processes in /proc")
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "cwd").readlink() == path and b"seedbed" in (process / "cmdline").read_bytes():
                found.append(int(process.name))
        except OSError:
            continue
    return [process for process in found if process != os.getpid()]
