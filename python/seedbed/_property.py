"""A test that needs no scenario."""

import json
import subprocess
import sys
import tomllib
import warnings
from collections.abc import Mapping, Sequence
from contextlib import nullcontext

from . import _native
from ._classes import generated_file, name_of
from ._crdt import Crdt
from ._describe import declarations_of, overrides, role_name
from ._experiments import hunt
from ._findings import Finding, GapWarning, HuntFailure
from ._metrics import Condition, Invariant
from ._node import Consensus, Election, Node, Probe
from ._sync_protocol import SyncProtocol

_BASES = {"consensus": Consensus, "crdt": Crdt, "sync": SyncProtocol}


def property_test(
    protocol: type[Node],
    *,
    runs: int = 100,
    nodes: Sequence[int] = (3, 4, 5),
    eventually: Sequence[str] | None = None,
    set: Mapping[str, object] | None = None,
) -> None:
    """Tests a class without a scenario: draws faults and commands for 3 s, and judges all checks.

    The seed is that of the environment variable `SEEDBED_SEED`, or else 0.

    Args:
        protocol: The class.
        runs: The runs for each size in `nodes`. As many get drawn settings, many commands, several keys, and each pattern
            of faults around the leader.
        nodes: The sizes of the clusters.
        eventually: The conditions that must hold after the faults. By default, those that the class declares,
            "converged" for a `Crdt` or a `SyncProtocol`, "progress" for a `Consensus`, and "one-leader" for an election.
        set: Keys of the scenario, such as `{"params.timeout": "1s", "run.heal": "1min"}`.

    Raises:
        HuntFailure: A check is violated. The message has the story of the shrunk run, and the command that replays it.
        SeedbedError: The class or a setting is invalid.
    """
    __tracebackhide__ = True
    if not (isinstance(protocol, type) and issubclass(protocol, Node)):
        raise TypeError("`property_test` takes a subclass of `seedbed.Node`, without `()`. For a scenario, call `hunt`")
    if not isinstance(nodes, Sequence) or not nodes or isinstance(eventually, str):
        raise TypeError('`nodes` and `eventually` take lists, such as `nodes=[4]` and `eventually=["converged"]`')
    conditions = _conditions(protocol) if eventually is None else list(eventually)
    has_commands = issubclass(protocol, Crdt | SyncProtocol) or overrides(protocol, Node, "on_command")

    def bears(kind: str) -> bool:
        return protocol.crash_stop is None and (protocol.bears is None or kind in protocol.bears)

    further = {
        "base": next((name for name, base in _BASES.items() if issubclass(protocol, base)), None),
        "has_leader": "leader" in map(role_name, protocol.roles),
        "is_election": issubclass(protocol, Election) and not overrides(protocol, Election, "on_command"),
        "bears_delays": bears("slow"),
        "bears_partitions": bears("partition"),
        "bears_cuts": bears("cut"),
        "bears_crashes": bears("crash"),
        "bears_stalls": bears("disk-stall"),
        "has_followers": "follower" in map(role_name, protocol.roles),
        "set_keys": list(set or {}),
    }
    text = _native.property_scenario(
        name_of(protocol), list(nodes), conditions, has_commands, bears("message"), json.dumps(further)
    )
    scenario = generated_file("property.toml", text)
    fixed = [f"{size}-nodes" for size in nodes]
    try:
        for label in (case["label"] for case in tomllib.loads(text)["sweep"][0]["cases"]):
            # The other points lack the conditions on purpose, and those of fixed sizes have all their further gaps.
            with nullcontext() if label in fixed else warnings.catch_warnings(action="ignore", category=GapWarning):
                hunt(scenario, set={**(set or {}), "cluster": label}, runs=_native.property_runs(label, runs))
    except HuntFailure as failure:
        # The other texts cut a message of several lines short.
        messages = [finding.message for finding in failure.findings if "\n" in finding.message]
        failure.args = ("\n\n".join([*messages, *map(_story, failure.findings), str(failure)]),)
        raise


def _conditions(protocol: type[Node]) -> list[str]:
    if issubclass(protocol, Crdt):
        return ["converged"]
    declarations = {**declarations_of(protocol), **declarations_of(getattr(protocol, "Probe", None) or Probe)}
    own = [name for name, it in declarations.items() if isinstance(it, Condition) and not isinstance(it, Invariant)]
    if issubclass(protocol, SyncProtocol):
        return [*own, "converged"]
    if issubclass(protocol, Consensus):
        return [*own, "progress"]
    is_election = issubclass(protocol, Election) or (not own and "leader" in map(role_name, protocol.roles))
    return [*own, "one-leader"] if is_election and "one-leader" not in declarations else own


def _story(finding: Finding) -> str:
    """`explain` tells it on standard error. Its page goes beside the scenario."""
    command = [
        sys.executable,
        "-P",
        "-m",
        "seedbed",
        "explain",
        str(finding.path),
        "--out",
        str(finding.path.with_suffix(".html")),
    ]
    return subprocess.run(command, capture_output=True, encoding="utf-8", errors="replace", check=False).stderr.rstrip()
