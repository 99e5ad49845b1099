"""What the guarantees of the defaults cost on loopback: `SEEDBED=target/release/seedbed python guarantees.py writes`.

writes  default writes of new documents a second with 50 connections, to `copies=1`
import  documents a second of `seedbed docs import`, to `--copies 1`
reads   the latency and the rate of reads of a small file at the leader, to those under a lease

The two sides take turns, and the order alternates. `writes` and `reads` need wrk, because a client in Python would be the
bottleneck of both sides.
"""

import argparse
import json
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable
from typing import NamedTuple

from deployment import Deployment, Node, cluster

CONNECTIONS = 50
LEASE = ["params.log.lease=true", "params.log.drift_ppm=83334"]
SCRIPT = pathlib.Path(__file__).with_suffix(".lua")

Figures = dict[str, float]


class Load(NamedTuple):
    rate: float
    median_microseconds: float


def load(node: Node, path: str, status: int, connections: int, seconds: int, body: str | None = None) -> Load:
    """Reads the path, or with a body writes to new names that begin with it. Only answers with this status count."""
    options = ["--threads=1", f"--connections={connections}", f"--duration={seconds}s", f"--script={SCRIPT}"]
    request = ["--header", f"Authorization: Bearer {node.token}", f"{node.url}/api/v1/{path}", "--", str(status)]
    done = subprocess.run(["wrk", *options, *request, *([body] if body else [])], check=True, capture_output=True, text=True)
    result = json.loads(done.stdout.splitlines()[-1])
    assert result["expected"], done.stdout
    if result["others"]:
        print(f"{result['others']} answers had another status than {status}, and do not count")
    return Load(result["expected"] / result["seconds"], result["median_microseconds"])


def compare(measure: Callable[[bool], Figures], other: str, pairs: int) -> None:
    """`measure` is told whether to use the default."""
    measured = [{side: measure(side) for side in ((True, False) if pair % 2 else (False, True))} for pair in range(pairs)]
    for name in measured[0][True]:
        ratios = [pair[True][name] / pair[False][name] for pair in measured]
        default, without = (statistics.median(pair[side][name] for pair in measured) for side in (True, False))
        spread = f"{min(ratios):.2f} to {max(ratios):.2f}"
        print(f"{name}: {default:.0f} by default, {without:.0f} with {other}; ratio {statistics.median(ratios):.2f} ({spread})")


def create_notes(store: Deployment) -> Node:
    assert store.nodes[0].ask("PUT", "collections/notes?copies=3", {}).status == 201
    return store.nodes[0]


def writes(arguments: argparse.Namespace) -> None:
    def measure(is_default: bool) -> Figures:
        # A new cluster each time: after writes with one copy, the other replicas may still be catching up.
        with cluster("documents") as store:
            path = "collections/notes/documents/d" + ("" if is_default else "?copies=1")
            body = json.dumps({"text": "x" * 100})
            return {"writes a second": load(create_notes(store), path, 201, CONNECTIONS, arguments.seconds, body).rate}

    compare(measure, "copies=1", arguments.pairs)


def imports(arguments: argparse.Namespace) -> None:
    lines = "".join(json.dumps({"_id": f"d{number}", "text": "x" * 100}) + "\n" for number in range(arguments.documents))

    def measure(is_default: bool) -> Figures:
        with cluster("documents") as store:
            node = create_notes(store)
            (store.folder / "notes.jsonl").write_text(lines)
            began = time.monotonic()
            done = store.seedbed("docs", "import", "notes", "notes.jsonl", *([] if is_default else ["--copies", 1]), at=[node])
            seconds = time.monotonic() - began
            if "majority" in done.stderr:
                print(f"this import has not waited for all its copies: {done.stderr}")
            return {"documents a second": arguments.documents / seconds}

    compare(measure, "--copies 1", arguments.pairs)


def reads(arguments: argparse.Namespace) -> None:
    def measure(is_default: bool) -> Figures:
        leader = (default if is_default else leased).nodes[0]
        alone, many = (load(leader, "files/note", 200, connections, arguments.seconds) for connections in (1, CONNECTIONS))
        return {
            "median microseconds of a read, one connection": alone.median_microseconds,
            f"reads a second, {CONNECTIONS} connections": many.rate,
        }

    with cluster("files", nodes=4) as default, cluster("files", nodes=4, settings=LEASE) as leased:
        for store in (default, leased):
            store.wait_for_success("members", "lead", "n0")
            store.wait_for_success("files", "health")
            assert store.nodes[0].ask("PUT", "files/note", b"x" * 100).status == 201
        compare(measure, "a lease", arguments.pairs)


def main() -> None:
    measurements = {"writes": writes, "import": imports, "reads": reads}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measurement", choices=measurements)
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2, help="of each load")
    parser.add_argument("--documents", type=int, default=100_000, help="of each import")
    arguments = parser.parse_args()
    measurements[arguments.measurement](arguments)


if __name__ == "__main__":
    main()
