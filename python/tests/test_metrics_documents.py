"""The metrics of `documents`, against their definitions in pandas."""

import pytest
import seedbed
from recompute import compare

METHODS = ["full-merge", "digest", "merkle", "range", "riblt", "delta", "auto"]
FIELDS = ["register", "counter", "set", "multi-value"]
FAULTS = [
    'kind = "crash", target = "random(1)"',
    'kind = "pause", target = "random(1)"',
    'kind = "partition", sides = ["0"]',
    'kind = "cut", from = "0", to = "1"',
]
LOST_DISKS = [
    'kind = "crash", target = "all", disk = "everything"',
    'kind = "crash", target = "0", disk = "everything"',
    'kind = "old-copy", target = "0"',
]
# Each of them makes another metric differ from 0.
WEAKNESSES = [
    'params.method = "overwrite"',
    'params.flaw = "own-clock"\nclocks.skew = "300ms"',
    'params.tombstones = "ttl"\nparams.ttl = "100ms"',
    'params.memory = "1kB"',
]


def draw(random):
    choose = random.choice
    loses_disks = random.random() < 0.2
    weakness = choose(WEAKNESSES) if not loses_disks and random.random() < 0.6 else ""
    kinds = random.sample(FAULTS, random.randint(0, 2)) + ([choose(LOST_DISKS)] if loses_disks else [])
    if "ttl" in weakness:
        kinds.append('kind = "partition", sides = ["1"]')
    faults = [f'{{ {kind}, at = "{random.randrange(1800)}ms", lasts = "{random.randrange(50, 1500)}ms" }}' for kind in kinds]
    heals = loses_disks or random.random() < 0.7
    deletes = choose([0.0, 0.15, 0.15])
    nodes = random.randint(2, 4)
    return f"""
        protocol = "documents"
        cluster.nodes = {nodes}
        run.duration = "2s"
        run.heal = "{2 if heals else 0}s"
        run.warmup = "{choose([0, 700])}ms"
        {'run.leave_down = "1"' if heals and not loses_disks and random.random() < 0.15 else ""}
        network.latency = {{ distribution = "uniform", from = "1ms", to = "{choose([3, 40])}ms" }}
        network.loss = {choose([0.0, 0.0, 0.2])}
        disk.sync = "{choose([0, 2, 30])}ms"
        cpu.step = "{choose([0, 0, 3])}ms"
        params.every = "200ms"
        params.patience = "150ms"
        params.push = {choose([0, 1, 3])}
        params.preload = {choose([0, 8])}
        params.differ = {choose([0, 0, 3])}
        params.updates_win = {choose(["false", "false", "true"])}
        {weakness or f'params.method = "{choose(METHODS)}"'}
        fault = [{", ".join(faults)}]

        [[workload]]
        kind = "poisson"
        every = "{choose([25, 60])}ms"
        stop = "{choose([2, 2, 4]) if heals else 2}s"
        timeout = "300ms"
        to = "{choose(["random(1)", "random(1)", "0"])}"
        command = {{ documents = {choose([2, 10])}, fields = 2, puts = 0.25, updates = 0.4, deletes = {deletes} }}

        [[workload]]
        kind = "closed"
        clients = 2
        think = "400ms"
        command.script = ["put", "page", "get"]

        [[workload]]
        kind = "closed"
        clients = 2
        think = "50ms"
        stop = "2s"
        timeout = "300ms"
        attempts = {choose([1, 1, 3])}
        [workload.command]
        documents = 2
        fields = 2
        puts = 0.1
        updates = 0.2
        deletes = {deletes}
        write_copies = {choose([1, 1, 2])}
        read_copies = {1 if "overwrite" in weakness else choose([1, 1, nodes - 1, nodes])}
        {choose(["", "", f'field = "{choose(FIELDS)}"'])}
    """


def each_write_has_one_fate(_, row):
    assert row["buried"] + row["superseded"] + row["outdated"] <= row["writes"]
    assert row["discarded"] <= row["superseded"]


def clients_saw_only_acknowledged_writes(run, _):
    requests, writes = run["requests"], run["writes"]
    puts = requests[requests.kind == "put"]
    assert (puts.outcome == "succeeded").sum() <= writes.acknowledged_ns[writes.kind == "put"].count() <= len(puts)


def sessions_cost_no_more_than_was_sent(run, _):
    transfers, sessions = run["transfers"], run["sessions"]
    assert sessions.bytes[sessions.outcome == "equal"].sum() <= transfers.bytes[transfers.kind != "documents"].sum()


def test_writes_beyond_the_limit_are_unchecked(tmp_path):
    scenario = tmp_path / "many.toml"
    scenario.write_text("""
        protocol = "documents"
        cluster.nodes = 1
        run.duration = "3s"
        [workload]
        kind = "constant"
        every = "10us"
        count = 200003
        command = { documents = 1, fields = 1, puts = 1.0, updates = 0.0 }
    """)
    with pytest.warns(UserWarning, match="too many writes"):
        [row] = seedbed.run(scenario, seeds=1, jobs=1, out=tmp_path / "out", report=False, progress=False).rows("runs")
    assert (row["writes"], row["unchecked"], row["lost"]) == ("200003", "3", "")


def test_a_method_that_gives_nothing_in_its_first_turn_has_one_inexact_session(folder):
    source = """
        from seedbed import policy

        class Mine(policy.ReconcilePolicy):
            def __init__(self):
                self.turns = 0

            def reconcile(self, cx, turn):
                self.turns += 1
                return policy.Offer(give=turn.entries if self.turns > 1 else (), is_last=True)
    """
    folder.write("mine.py", source)
    scenario = {"protocol": "documents", "cluster.nodes": 2, "run.duration": "10s", "params": {"preload": 10, "differ": 4}}
    run = seedbed.run({**scenario, "policy.reconcile": "mine.py:Mine"}, seeds=1).runs.iloc[0]
    assert (run.inexact_sessions, run.converged) == (1, 1)


def test_the_probe_agrees_with_the_raw_tables(tmp_path):
    laws = [each_write_has_one_fate, clients_saw_only_acknowledged_writes, sessions_cost_no_more_than_was_sent]
    by_hand = {
        "unchecked": test_writes_beyond_the_limit_are_unchecked,
        "inexact_sessions": test_a_method_that_gives_nothing_in_its_first_turn_has_one_inexact_session,
    }
    compare(tmp_path, "documents", draw, by_hand=by_hand, laws=laws)


@pytest.mark.parametrize("name", ["destroyed", "spread_ms", "conflicts", "stale_age_ms"])
def test_an_axis_keeps_a_name_that_a_later_metric_has(folder, name):
    scenario = {"protocol": "documents", "run": {"duration": "1s"}, "workload": {"kind": "poisson", "every": "100ms"}}
    scenario["sweep"] = [{"name": name, "key": "cluster.nodes", "values": [2, 3]}]
    assert list(seedbed.run(scenario, seeds=1).runs[name]) == [2, 3]
