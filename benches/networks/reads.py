"""Reads a second of `kv` and `documents`, to another build: `SEEDBED=target/release/seedbed python reads.py OLD_PROGRAM`.

It needs wrk. Each program runs a cluster of three with its defaults. The reads show the token only if the node demands it, so
the ratio includes that cost. The programs take turns, and the order alternates.
"""

import argparse
import re
import statistics
import subprocess
import urllib.error
import urllib.request

from deployment import Deployment, Node, cluster

PATHS = {"kv": "kv/colour", "documents": "collections/notes/documents/first"}


def fill(deployment: Deployment, kind: str) -> Node:
    """Writes what the reads ask for, and returns the node to ask: in `kv`, the leader."""
    node = deployment.nodes[0]
    if kind == "kv":
        deployment.wait_for_success("members", "lead", "n0")
    else:
        node.ask("PUT", "collections/notes", {})
    assert node.ask("PUT", PATHS[kind], {"text": "x" * 100}).status == 201
    return node


def needs_token(url: str) -> bool:
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url).close()
    except urllib.error.HTTPError as refusal:
        return refusal.code == 401
    return False


def reads_a_second(node: Node, kind: str, seconds: int) -> float:
    url = f"{node.url}/api/v1/{PATHS[kind]}"
    header = ["--header", f"Authorization: Bearer {node.token}"] if needs_token(url) else []
    command = ["wrk", "--threads=1", "--connections=32", f"--duration={seconds}s", *header, url]
    output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    assert "Non-2xx" not in output, output
    return float(re.findall(r"Requests/sec: *(\S+)", output)[0])


def compare(kind: str, old_program: str, pairs: int, seconds: int) -> None:
    with cluster(kind, program=old_program) as old, cluster(kind) as new:
        nodes = [fill(old, kind), fill(new, kind)]
        rates: list[list[float]] = [[], []]
        for pair in range(pairs):
            for side in (0, 1) if pair % 2 else (1, 0):
                rates[side].append(reads_a_second(nodes[side], kind, seconds))
    ratios = [after / before for before, after in zip(*rates, strict=True)]
    before, after = map(statistics.median, rates)
    spread = f"{min(ratios):.2f} to {max(ratios):.2f}"
    print(f"{kind}: {after:.0f} to {before:.0f} reads a second; ratio {statistics.median(ratios):.2f} ({spread})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old_program")
    parser.add_argument("--pairs", type=int, default=11)
    parser.add_argument("--seconds", type=int, default=2)
    arguments = parser.parse_args()
    for kind in PATHS:
        compare(kind, arguments.old_program, arguments.pairs, arguments.seconds)


if __name__ == "__main__":
    main()
