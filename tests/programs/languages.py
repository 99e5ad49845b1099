"""Nodes in several languages give one digest in 20 runs on a loaded machine, directly and behind a script.

Takes the folder with the programs of a build, and the command `go`.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import tempfile

NODES = pathlib.Path(__file__).resolve().parents[2] / "examples/maelstrom"
RUNS = 20
FLAGS = ["-w", "broadcast", "--node-count=3", "--time-limit=3", "--rate=10", "--nemesis=partition", "--nemesis-interval=1"]


def digest(seedbed, folder, command, seed):
    with tempfile.TemporaryDirectory(dir=folder) as out:
        test = [seedbed, "maelstrom", "test", "--no-repeat", *FLAGS, f"--seed={seed}", "--out", out, "--bin", *command]
        done = subprocess.run(test, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command}:\n{done.stdout}{done.stderr}"
    assert "warning:" not in done.stdout + done.stderr, f"{command}:\n{done.stdout}{done.stderr}"
    return re.search(r"digest (\w+)", done.stdout)[1]


def main():
    built, go = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2]
    # More runs at once than cores are the load.
    with tempfile.TemporaryDirectory() as name, concurrent.futures.ThreadPoolExecutor(3 * os.cpu_count()) as pool:
        folder = pathlib.Path(name)
        environment = {**os.environ, "CGO_ENABLED": "0", "GOCACHE": f"{folder}/cache", "GOTOOLCHAIN": "local"}
        subprocess.run([go, "build", "-o", folder / "go-node", NODES / "broadcast.go"], env=environment, check=True)
        wrapper = folder / "wrapper"
        wrapper.write_text('#!/bin/sh\necho "starting in $(basename "$0")" >&2\n"$@"\n')
        wrapper.chmod(0o755)
        for language, command in {
            "Go": [folder / "go-node"],
            "Python with threads": [sys.executable, NODES / "broadcast_threads.py"],
            "Python with asyncio": [sys.executable, NODES / "broadcast_asyncio.py"],
            "JavaScript": [NODES / "broadcast.js"],
            "Rust with tokio": [built / "maelstrom-tokio-node"],
        }.items():
            for way, words in [("directly", command), ("behind a script", [wrapper, *command])]:
                runs = [pool.submit(digest, built / "seedbed", folder, words, seed) for seed in [1] + [0] * RUNS]
                other, *digests = [run.result() for run in runs]
                assert len(set(digests)) == 1 and other != digests[0], f"{language}, {way}: {other}, and {digests}"
                print(f"{language}, {way}: {digests[0]} in {RUNS} runs", flush=True)


if __name__ == "__main__":
    main()
