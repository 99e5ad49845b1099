"""Writes each kind of project that `seedbed new` knows, and runs exactly the commands that it prints."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
TESTS = ("cargo test", "pytest")
POLICIES = ["node", "queue", "workflow", "batch", "trust", "eviction", "placement", "chunker", "peer", "reconcile", "timeout"]
IN_BOTH = ["--election", "--consensus", "--crdt", "--sync delta", "--sync rumour", *(f"--policy {kind}" for kind in POLICIES)]
CHAPTERS = ["chord", "plumtree", "pbft", "nakamoto"]
KINDS = {
    "python": ["--python", "--servers", *(f"--language python {kind}" for kind in IN_BOTH)],
    "rust": [
        "--protocol",
        "--library",
        *(f"--from {chapter} --protocol" for chapter in CHAPTERS),
        *(f"--language rust {kind}" for kind in IN_BOTH),
    ],
}


def has_planted_bug(kind, command):
    """The small server has one for the first hunt to find."""
    return kind == "--servers" and " hunt " in command


def follow(kind, folder, written_by):
    words = ["seedbed", "new", *kind.split(), "mine"]
    if written_by and kind in KINDS["rust"]:
        words += ["--seedbed", REPOSITORY]
    # The other program is called `seedbed`, too, so the commands that it prints name the one on the PATH.
    printed = subprocess.check_output(words, executable=written_by, cwd=folder, text=True)
    commands = [line.strip() for line in printed.splitlines() if line.startswith("  ")]
    assert commands[0] == "cd mine" and len(commands) > 2, printed
    tests = [command for command in commands if command in TESTS]
    for command in tests if written_by and tests else commands[1:]:
        print(f"{kind}: {command}", flush=True)
        done = subprocess.run(command, shell=True, cwd=folder / "mine", capture_output=True, text=True)
        if done.returncode != has_planted_bug(kind, command):
            sys.exit(f"{done.stdout}{done.stderr}\nthe command has ended with {done.returncode}")
        # An earlier release's scenario may get advice.
        is_experiment = " run " in command and not written_by
        if is_experiment and any(line.startswith("warning:") for line in (done.stdout + done.stderr).splitlines()):
            sys.exit(f"{done.stdout}{done.stderr}\nthe template's scenario has given a warning")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seedbed", type=Path)
    parser.add_argument("language", choices=KINDS)
    parser.add_argument("wanted", nargs="*", metavar="KIND", help="only the kinds that contain one of these texts")
    parser.add_argument(
        "--written-by",
        metavar="PROGRAM",
        type=os.path.abspath,
        help="an earlier release, which writes the projects; a project with tests then runs only these",
    )
    options = parser.parse_args()
    os.environ["PATH"] = f"{options.seedbed.resolve().parent}{os.pathsep}{os.environ['PATH']}"
    kinds = [kind for kind in KINDS[options.language] if not options.wanted or any(part in kind for part in options.wanted)]
    if options.written_by:
        # Any release would copy the chapters from the working tree. Its own are among its examples.
        kinds = [kind for kind in kinds if not kind.startswith("--from")]
    assert kinds, options.wanted
    for kind in kinds:
        with tempfile.TemporaryDirectory() as folder:
            follow(kind, Path(folder), options.written_by)


main()
