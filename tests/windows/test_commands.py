"""The programs on Windows. SEEDBED_PROGRAMS names the folder with `seedbed.exe` and `seedbed-elections.exe`."""

import os
import re
import shutil
import subprocess
import time
import tomllib
from pathlib import Path

import pytest
from shell import ROOT, line_with, typed

PROGRAMS = Path(os.environ["SEEDBED_PROGRAMS"])
SMALL = 'protocol = "raft"\ncluster.nodes = 3\nrun = { seeds = 2, duration = "2s" }\n'
VIOLATED = SMALL + 'check = [{ metric = "elections < 0" }]\n'
HANG_SECONDS = 300


@pytest.fixture(autouse=True)
def programs_and_scenario(working_folder: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(PROGRAMS), prepend=os.pathsep)
    Path("small.toml").write_text(SMALL, newline="\n")


def test_the_first_command_of_the_readme_prints_the_path_of_a_report() -> None:
    (arguments,) = re.findall(r"-p seedbed-elections -- (.*)", (ROOT / "README.md").read_text(encoding="utf-8"))
    Path("scenarios").mkdir()
    shutil.copy(ROOT / "scenarios/quickstart.toml", "scenarios")
    printed = typed(f"seedbed-elections {arguments}")
    assert "warning" not in printed
    assert Path(line_with("report.html", printed)).is_file()


def test_an_experiment_finishes_and_the_next_gets_a_new_folder() -> None:
    for seeds in (2, 2, 3):
        printed = typed(f"seedbed run small.toml --seeds {seeds}")
        assert f"{seeds} runs in" in printed
        folder = Path(line_with("report.html", printed)).parent
        assert len((folder / "runs.csv").read_text().splitlines()) == 1 + seeds
        assert not (folder / "runs.journal").exists()
        typed(f"seedbed report {folder}")
    # Wine has no junctions. An empty folder must not stand in for one.
    assert all((folder / "runs.csv").exists() for folder in Path("results/small").iterdir())


@pytest.mark.parametrize("name", ["log.txt", "mine.csv"])
def test_an_open_file_in_the_result_folder_does_not_disturb(name: str) -> None:
    Path("out").mkdir()
    typed(rf"seedbed run small.toml --out out >out\{name}")


def test_shards_with_other_line_ends_merge_and_compare() -> None:
    typed("seedbed run small.toml --out whole")
    typed("seedbed run small.toml --shard 0/2")
    Path("small.toml").write_text(SMALL, newline="\r\n")
    typed("seedbed run small.toml --shard 1/2")
    typed("seedbed merge results/small/shard-*-of-2 --out merged")
    assert Path("merged/runs.csv").read_bytes() == Path("whole/runs.csv").read_bytes()
    assert Path(line_with(".html", typed("seedbed diff whole merged"))).is_file()


def test_a_folder_is_locked_until_its_process_dies() -> None:
    endless = "run small.toml --jobs 1 --seeds 30000 --set run.duration=1h --out busy"
    with subprocess.Popen([PROGRAMS / "seedbed.exe", *endless.split()]) as process:
        try:
            deadline = time.monotonic() + HANG_SECONDS
            while not Path("busy/runs.journal").exists():
                assert process.poll() is None and time.monotonic() < deadline
                time.sleep(0.1)
            assert "another process" in typed("seedbed run small.toml --out busy", 2)
        finally:
            process.kill()
    assert "another scenario" in typed("seedbed run small.toml --out busy", 2)


def test_wildcards_are_expanded_in_paths_only() -> None:
    Path("other [1].TOML").write_text(SMALL)
    assert typed("seedbed check --set title=why? --quick *.toml").count(": valid") == 2
    assert typed(f'seedbed check "{Path.cwd()}\\other [?].toml"').count(": valid") == 1
    assert "no file or folder matches" in typed("seedbed check *.yaml", 2)


@pytest.mark.parametrize("folder", [r"target\quick", "my tools", "."])
def test_suggested_commands_run(folder: str) -> None:
    os.makedirs(folder, exist_ok=True)
    program = shutil.copy(PROGRAMS / "seedbed-elections.exe", folder)
    suggested = typed(f'"{program}" new "my own.toml"').partition("then run: ")[2].strip()
    Path("my own.toml").write_text(
        VIOLATED + 'sweep = [{ key = "network.latency", values = [{ distribution = "exponential", mean = "1ms" }] }]'
    )
    replay = line_with(" replay ", typed(suggested, 1))
    assert "exponential" in replay
    assert "elections < 0" in typed(replay, 1)


@pytest.mark.parametrize(
    "arguments", ["run small.toml --engine real", "up elections", "calibrate", "new --servers store", "new a.toml --from kv"]
)
def test_what_needs_unix_says_so_and_writes_nothing(arguments: str) -> None:
    assert "Linux" in typed(f"seedbed {arguments}", 2)
    assert sorted(os.listdir()) == ["small.toml", "typed.bat"]


def test_a_new_crate_names_seedbed_by_an_ordinary_path() -> None:
    typed(f'seedbed new --protocol mine --from chord --seedbed "{ROOT}"')
    manifest = tomllib.loads(Path("mine/Cargo.toml").read_text())
    assert Path(manifest["dependencies"]["seedbed"]["path"]) == ROOT / "framework"
