"""An election of one's own is measured like the built-in ones, and no comparison hides a difference."""

import pytest
import seedbed

BULLY = """
    class Mine(seedbed.Election):
        begun = None
        is_asking = False

        def on_start(self, cx, log):
            self.campaign(cx)

        def on_timer(self, cx, name):
            if name == "beat":
                if self.role == "leader":
                    cx.set("beat", "50ms")
                    cx.broadcast("heartbeat")
            elif self.is_asking:
                self.lead(cx)
            elif self.role != "leader":
                self.campaign(cx)

        def on_message(self, cx, sender, message):
            if message == "election":
                cx.send(sender, "coordinator" if self.role == "leader" else "answer")
            if sender < cx.me:
                if self.role == "follower":
                    self.campaign(cx)
            elif message == "answer":
                if self.is_asking:
                    self.is_asking = False
                    cx.set("patience", "250ms")
            elif message == "coordinator" or self.leader is None or self.leader <= sender:
                self.role, self.leader, self.is_asking = "follower", sender, False
                cx.set_within("patience", "150ms", "300ms")

        def campaign(self, cx):
            if self.begun is not None and (rest := 0.15 - (cx.now - self.begun)) > 1e-7:
                return cx.set("patience", rest)
            self.begun = cx.now
            if cx.me == cx.nodes - 1:
                return self.lead(cx)
            self.role, self.leader, self.is_asking = "candidate", None, True
            cx.set("patience", "100ms")
            for node in range(cx.me + 1, cx.nodes):
                cx.send(node, "election")

        def lead(self, cx):
            self.role, self.leader, self.is_asking = "leader", cx.me, False
            cx.cancel("patience")
            cx.set("beat", "50ms")
            for node in range(cx.me):
                cx.send(node, "coordinator")
"""
BESIDE_BULLY = """
    network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
    sweep = [{ key = "protocol", values = ["mine.py:Mine", "bully"] }]
    answer = "The fastest is {lowest: failover_ms}."
"""
CRASHES = 'fault = [{ kind = "crash", target = "leader", every = "2s", lasts = "1s" }]'


@pytest.mark.parametrize("fault", ['"crash", target = "leader"', '"pause", target = "leader"', '"partition", sides = ["leader"]'])
def test_a_rewritten_bully_has_the_figures_of_the_built_in_one(folder, fault):
    folder.protocol(BULLY, BESIDE_BULLY + f'fault = [{{ kind = {fault}, every = "2s", lasts = "1s" }}]', nodes=5, duration="10s")
    results = folder.run()
    runs = results.rows("runs")
    columns = [it for it in runs[0] if it.startswith(("failover", "split_brain", "unavailable", "leader_changes", "election_"))]
    assert len(columns) > 5 and float(runs[0]["unavailable_total_ms"]) > 400
    own, built_in = ([{it: run[it] for it in columns} for run in half] for half in (runs[:2], runs[2:]))
    assert own == built_in


def test_roles_alone_give_metrics_and_a_raw_table_but_no_winner(folder):
    by_roles = BULLY.replace("seedbed.Election):", 'seedbed.Node):\n        roles = ("leader", "candidate", "follower")')
    folder.protocol(by_roles, BESIDE_BULLY + CRASHES, duration="10s")
    printed = " ".join(folder.seedbed("run", "mine.toml").split())
    assert "no winner is named by" in printed and "no check has judged mine.py:Mine" in printed
    assert "The fastest is mine.py" not in printed and "The fastest is bully" not in printed
    folder.seedbed("replay", "mine.toml", "--set", "protocol=mine.py:Mine", "--seed", 0, "--raw", "raw")
    assert {row["node"] for row in folder.rows("raw/roles.csv") if row["role"] == "leader"} == {"1", "2"}


def test_a_protocol_without_the_metric_is_left_out_of_the_ranking(folder):
    folder.protocol("class Mine(seedbed.Node): pass", BESIDE_BULLY + CRASHES.replace("leader", "2"), duration="10s")
    printed = " ".join(folder.seedbed("run", "mine.toml").split())
    assert "`failover_ms` is not a metric of `mine.py:Mine`" in printed and "too few runs" not in printed


def test_a_metric_of_ones_own_keeps_its_value_and_both_definitions_are_shown(folder):
    own = """
        failover_ms = seedbed.Samples("a guess")

        def on_start(self, cx, log):
            self.failover_ms.add(1)
            self.campaign(cx)
    """
    folder.protocol(BULLY + own, BESIDE_BULLY + CRASHES, duration="10s")
    printed = " ".join(folder.seedbed("run", "mine.toml", "--out", "out").split())
    assert "`failover_ms` has 2 definitions" in printed and '"a guess"' in printed
    assert "The fastest is mine.py" not in printed
    assert float(seedbed.load("out").rows("runs")[0]["failover_ms.mean"]) == 1


TIMEOUTS = """
    protocol = "raft"
    policy.timeout = "mine.py:Mine"
    cluster.nodes = 3
    run = { duration = "3s", seeds = 1 }
    params = { stickiness = true, lease = true }
    check = [{ check = "no-two-leases" }]
"""


def with_timeout(folder, answer):
    folder.write("mine.toml", TIMEOUTS)
    source = f"""
        from seedbed import policy

        class Mine(policy.TimeoutPolicy):
            def timeout(self, cx, timer):
                return {answer}
    """
    folder.write("mine.py", source)


def test_no_timeout_breaks_a_lease(folder):
    with_timeout(folder, "0.005, 0.05")
    assert "postponed" in folder.seedbed("hunt", "mine.toml", "--runs", 100)


@pytest.mark.parametrize("engine", ["sim", "real"])
def test_the_policy_decides_when_the_first_leader_comes(folder, engine):
    with_timeout(folder, "1.2 if timer.me == 1 else 60")
    results = folder.run("--engine", engine, "--set", "check=[]")
    assert 1200 <= float(results.rows("runs")[0]["first_leader_ms"]) < 3000


@pytest.mark.parametrize("answer", ["0", "-1", "0.3, 0.1", "None", "1 / 0"])
def test_an_impossible_timeout_names_the_policy_and_its_input(folder, answer):
    with_timeout(folder, answer)
    printed = folder.log(code=1)
    assert "policy `Mine`" in printed and "timeout_min" in printed
