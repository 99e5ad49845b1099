"""Upload speed with and without a chunker and deduplication: `SEEDBED=target/release/seedbed python uploads.py [OTHER_PROGRAM]`.

Each measurement uploads new random files to a new cluster of three nodes. The ratios are to the other program, if there is one,
without policies.
"""

import argparse
import os
import pathlib
import statistics
import time
from typing import NamedTuple

from deployment import Deployment, cluster

MIB = 1 << 20
FILE_MIB = 128
BOTH_POLICIES = ("policy.chunker=fastcdc", "policy.deduplication=store")


class Contender(NamedTuple):
    program: str
    settings: tuple[str, ...] = ()


class Speed(NamedTuple):
    per_second: float
    per_cpu_second: float
    """In MiB, like the other. It counts the CPU time of all nodes."""


def cpu_seconds(deployment: Deployment) -> float:
    ticks = 0
    for node in deployment.nodes:
        assert node.process
        # The fields after the name of the program. These two are utime and stime.
        ticks += sum(map(int, pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def measure(contender: Contender, contents: list[bytes]) -> Speed:
    with cluster("files", settings=contender.settings, program=contender.program) as deployment:
        node = deployment.nodes[0]
        deployment.wait_for_success("files", "health")
        deployment.wait_for_success("members", "lead", "n0", "--service", "files")
        assert node.ask("PUT", "files/warm-up", os.urandom(16 * MIB)).status == 201
        began, cpu_before = time.monotonic(), cpu_seconds(deployment)
        for number, content in enumerate(contents):
            assert node.ask("PUT", f"files/{number}", content, timeout=600).status == 201
        size = len(contents) * FILE_MIB
        return Speed(size / (time.monotonic() - began), size / (cpu_seconds(deployment) - cpu_before))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", nargs="?")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--files", type=int, default=4, help=f"each has {FILE_MIB} MiB")
    arguments = parser.parse_args()
    own = os.environ["SEEDBED"]
    contenders = {"other": Contender(arguments.other)} if arguments.other else {}
    contenders |= {"no policies": Contender(own), "both": Contender(own, BOTH_POLICIES)}
    contents = [os.urandom(FILE_MIB * MIB) for _ in range(arguments.files)]
    names = list(contenders)
    rounds = []
    for number in range(arguments.rounds):
        first = number % len(names)
        rounds.append({name: measure(contenders[name], contents) for name in names[first:] + names[:first]})
    for name in names:
        for field, unit in enumerate(["MiB/s", "MiB per CPU second"]):
            ratios = [speeds[name][field] / speeds[names[0]][field] for speeds in rounds]
            speed = statistics.median(speeds[name][field] for speeds in rounds)
            print(f"{name}: {speed:.0f} {unit}, ratio {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()
