"""The examples, and what must hold between Python and Rust."""

import os
import re
import subprocess
import sys

import pytest
from conftest import EXAMPLES, REPOSITORY

RUST_RUMOUR = REPOSITORY / os.environ.get("CARGO_TARGET_DIR", "target") / "debug/rumour"
ONE_POINT = ["--set", "gossip=push-pull", "--set", "nodes=8"]


def in_rust(command, *arguments):
    assert RUST_RUMOUR.is_file(), "build the twin in Rust first: cargo build --workspace"
    words = [RUST_RUMOUR, command, REPOSITORY / "examples/rumour/rumour.toml", *ONE_POINT, *map(str, arguments)]
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout


def test_gossip_has_the_metrics_of_its_twin_in_rust_for_100_seeds(folder):
    in_rust("run", "--seeds", 100, "--out", "rust")
    folder.seedbed("run", EXAMPLES / "gossip.toml", *ONE_POINT, "--seeds", 100, "--out", "python")
    rust, python = ([{**run, "digest": ""} for run in folder.rows(f"{side}/runs.csv")] for side in ("rust", "python"))
    assert len(rust) == 100 and python == rust
    assert folder.rows("python/samples.csv") == folder.rows("rust/samples.csv")


@pytest.mark.parametrize("seed", range(int(os.environ.get("TWIN_SEEDS", 4))))
def test_gossip_has_the_events_of_its_twin_in_rust(folder, seed):
    in_rust("replay", "--seed", seed, "--log", "rust.log")
    folder.seedbed("replay", EXAMPLES / "gossip.toml", *ONE_POINT, "--seed", seed, "--log", "python.log")
    rust = re.sub(r"Rumour\((\d+)\)", r"\1", (folder.path / "rust.log").read_text()).replace("- ()", "- tick")
    assert rust.count("\n") > 10_000
    assert (folder.path / "python.log").read_text().splitlines() == rust.splitlines()


def test_results_do_not_depend_on_the_number_of_jobs(folder):
    for jobs in (1, 3):
        folder.seedbed("run", EXAMPLES / "scheduler.toml", "--quick", "--jobs", jobs, "--out", jobs)
    assert (folder.path / "1/runs.csv").read_bytes() == (folder.path / "3/runs.csv").read_bytes()
    wrong = {
        (row["policy"], row["cheaters"]): float(row["mean"])
        for row in folder.rows("1/summary.csv")
        if row["metric"] == "wrong_share"
    }
    assert wrong["trusted", "6"] < wrong["random", "6"] / 2


def test_two_phase_commit_has_the_published_number_of_states(folder):
    """TLC finds 288 states for TwoPhase.tla with three resource managers (Gray and Lamport)."""
    said = folder.seedbed("explore", EXAMPLES / "two_phase.toml")
    assert "288 states" in said and "no state is left" in said and "✓ always consistent" in said


def test_the_early_vote_shrinks_to_a_file_without_a_seed(folder):
    folder.seedbed("run", EXAMPLES / "election.toml")
    # Shrinking has a budget, which does not suffice for the late find of the seed 0.
    said = folder.seedbed("hunt", EXAMPLES / "election.toml", "--runs", 3000, "--first", "--seed", 1, code=1)
    found = "found/election-one-leader-per-term.toml"
    assert "no seed" in said and "[[draw]]" not in (folder.path / found).read_text()
    assert "✗ one-leader-per-term" in folder.seedbed("replay", found, "--seed", 7, code=1)
    folder.seedbed("replay", found, "--seed", 7, "--set", "params.waits_for_disk=true")
    folder.seedbed("explain", found)
    assert "voted_for" in (folder.path / "incident.html").read_text()
    stopped = folder.seedbed("replay", found, "--seed", 7, "--pdb", code=1, typed="p sorted(n.role for n in nodes.values())\nc\n")
    assert "'leader'" in stopped


def test_a_hunt_does_not_depend_on_the_number_of_jobs(folder):
    for jobs in (1, 3):
        folder.seedbed(
            "hunt", EXAMPLES / "election.toml", "--runs", 3000, "--first", "--no-shrink", "--jobs", jobs, "--out", jobs, code=1
        )
    name = "election-one-leader-per-term.toml"
    assert (folder.path / "1" / name).read_text() == (folder.path / "3" / name).read_text()


def test_the_template_runs_and_hides_the_bug_that_it_names(folder):
    folder.seedbed("new", "--python", "my-gossip")
    subprocess.run([sys.executable, "-m", "pytest", "-q", "my-gossip"], check=True)
    source = folder.path / "my-gossip/my_gossip.py"
    source.write_text(source.read_text().replace("        cx.persist(self.latest)\n", ""))
    assert "✗ word-is-kept" in folder.seedbed("hunt", "my-gossip/my_gossip.toml", "--runs", 100, "--first", "--no-shrink", code=1)
    assert "exists already" in folder.seedbed("new", "--python", "my-gossip", code=2)
