"""Writes each kind of project that `seedbed new` knows, and runs exactly the commands that it prints.

usage: projects.py SEEDBED python|rust [KIND...]
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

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


def follow(kind, folder):
    printed = subprocess.check_output(f"seedbed new {kind} mine", shell=True, cwd=folder, text=True)
    commands = [line.strip() for line in printed.splitlines() if line.startswith("  ")]
    assert commands[0] == "cd mine" and len(commands) > 2, printed
    for command in commands[1:]:
        print(f"{kind}: {command}", flush=True)
        done = subprocess.run(command, shell=True, cwd=folder / "mine", capture_output=True, text=True)
        if done.returncode != has_planted_bug(kind, command):
            sys.exit(f"{done.stdout}{done.stderr}\nthe command has ended with {done.returncode}")


def main(seedbed, language, *wanted):
    os.environ["PATH"] = f"{Path(seedbed).resolve().parent}{os.pathsep}{os.environ['PATH']}"
    kinds = [kind for kind in KINDS[language] if not wanted or any(part in kind for part in wanted)]
    assert kinds, wanted
    for kind in kinds:
        with tempfile.TemporaryDirectory() as folder:
            follow(kind, Path(folder))


main(*sys.argv[1:])
