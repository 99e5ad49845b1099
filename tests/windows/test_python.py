"""The wheel on Windows. Its virtual environment must be in the path."""

import os
import sys
from pathlib import Path

import pytest
from shell import ROOT, line_with, typed

import seedbed

sys.path.append(str(ROOT / "tests/tutorial"))
from follow import Reader


class WindowsReader(Reader):
    """Types into cmd instead of bash."""

    def __init__(self) -> None:
        self.folder = Path.cwd()
        self.printed = ""

    def type(self, commands: str, expected_code: int) -> None:
        self.printed = "".join(typed(command, expected_code) for command in commands.splitlines())

    def compare(self, shown: str) -> None:
        super().compare(shown.replace("/", os.sep))


def test_the_tutorial_holds_up_to_the_real_engine() -> None:
    simulated, real = (ROOT / "docs/tutorial/python.md").read_text(encoding="utf-8").split("## Real sockets")
    WindowsReader().follow(simulated)
    assert '"../register.py:Register"' in Path("found/register-linearizable.toml").read_text(encoding="utf-8")
    assert "Linux or macOS" in typed(line_with("--engine real", real), 2)


@pytest.mark.parametrize("kind", ["--python", "--policy node"])
def test_a_new_project_passes_its_tests(kind: str) -> None:
    typed(f"seedbed new {kind} mine")
    os.chdir("mine")
    typed("pytest")


def test_the_command_in_a_failed_hunt_runs_outside_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", os.path.dirname(os.environ["COMSPEC"]))
    Path("broken.py").write_text(
        "import seedbed\n\nclass Broken(seedbed.Node):\n    def on_start(self, cx, log):\n        assert cx.me != 1, 'planted'\n"
    )
    Path("broken.toml").write_text('protocol = "broken.py:Broken"\ncluster.nodes = 3\nrun.duration = "1s"\n')
    with pytest.raises(seedbed.HuntFailure) as failure:
        seedbed.hunt("broken.toml", runs=5)
    assert "planted" in typed(line_with(".exe replay ", str(failure.value).rpartition("protocol = ")[2]), 1)
