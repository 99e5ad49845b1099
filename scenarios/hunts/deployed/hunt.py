#!/usr/bin/env python3
"""Hunts the scenarios of this folder with the parameters of the built-in clusters.

A scenario is named PROTOCOL-TOPIC.toml. It is hunted once for each file of scenarios/clusters that runs this protocol, alone
or as a service. That file gives the protocol, the number of nodes and the parameters. Further options go to `seedbed hunt`.
"""

import argparse
import json
import shlex
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

FOLDER = Path(__file__).resolve().parent
CLUSTERS = FOLDER.parents[1] / "clusters"


@dataclass
class Deployment:
    """One protocol of a cluster file."""

    cluster: str
    protocol: str
    nodes: int
    params: dict[str, Any]

    def arguments(self) -> list[str]:
        keys = {"protocol": self.protocol, "cluster": {"nodes": self.nodes}, "params": self.params}
        return [f"--set={assignment}" for assignment in assignments(keys)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("seedbed", help="the program")
    parser.add_argument("--only", default="", help="only the hunts with this in their name, which is CLUSTER/PROTOCOL-TOPIC")
    parser.add_argument("--command", default="hunt", help="another command than `hunt`, such as `run`")
    options, further = parser.parse_known_args()

    deployed = list(deployments())
    scenarios = sorted(FOLDER.glob("*.toml"))
    if unmatched := {protocol_of(file) for file in scenarios} ^ {deployment.protocol for deployment in deployed}:
        parser.error(f"these protocols lack a scenario or a cluster: {', '.join(sorted(unmatched))}")

    codes = {}
    for deployment in deployed:
        for file in scenarios:
            name = f"{deployment.cluster}/{file.stem}"
            if protocol_of(file) == deployment.protocol and options.only in name:
                command = [options.seedbed, options.command, str(file), *deployment.arguments(), *further]
                print(f"\n{name}: {shlex.join(command)}", flush=True)
                codes[name] = subprocess.run(command, check=False).returncode
    if not codes:
        parser.error(f"no hunt has `{options.only}` in its name")
    failed = [name for name, code in codes.items() if code != 0]
    print(f"\n{len(failed)} of {len(codes)} have failed", *failed, sep="\n  ")
    return 1 if failed else 0


def protocol_of(scenario: Path) -> str:
    return scenario.stem.partition("-")[0]


def deployments() -> Iterator[Deployment]:
    for file in sorted(CLUSTERS.glob("*.toml")):
        cluster = tomllib.loads(file.read_text())
        is_cloud = "service" in cluster
        for service in cluster["service"].values() if is_cloud else [cluster]:
            protocol = service["protocol"]
            params = dict(service.get("params", {}))
            nodes = cluster["nodes"]
            voters = len(cluster.get("voters", range(nodes)))
            # A deployed node takes these from the rest of its cluster file.
            if protocol == "scheduler":
                params.setdefault("replicas", cluster.get("replicas", 1))
                params.setdefault("any_hub", is_cloud)
            elif protocol == "files":
                params["voters"] = voters
            elif protocol in ("access", "kv"):
                # In a scenario, all their nodes vote.
                nodes = voters
            yield Deployment(file.stem, protocol, nodes, params)


def assignments(table: dict[str, Any], prefix: str = "") -> Iterator[str]:
    """Sets each value by itself, so that a scenario can add other keys to the same table."""
    for key, value in table.items():
        if isinstance(value, dict):
            yield from assignments(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}={as_toml(value)}"


def as_toml(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(assignments(value)) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(as_toml, value)) + "]"
    return json.dumps(value)


if __name__ == "__main__":
    sys.exit(main())
