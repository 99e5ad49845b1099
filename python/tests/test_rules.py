"""Rules for steps, votes and commits; crashes that last; and the test that needs no scenario."""

import pytest
import seedbed

SLOW_DISK = 'network.latency = "1ms"\ndisk.sync = "20ms"\n'
LOG = """
    class Mine(seedbed.Node):
        ready_checks = ["stored-by-majority"]

        def on_start(self, cx, log):
            self.holders = set()
            if cx.me == 0:
                cx.broadcast("entry")

        def on_message(self, cx, sender, message):
            if message != "ack":
                cx.persist(message)
                cx.stored(1, message)
                cx.send(sender, "ack")
            elif sender not in self.holders:
                self.holders.add(sender)
                if len(self.holders) == 2:
                    cx.committed(1, "entry")
"""
VOTES = """
    class Mine(seedbed.Node):
        ready_checks = ["one-vote-per-term"]

        @staticmethod
        def vote_in(message):
            return ("receiver", 1) if message == "vote" else None

        def on_start(self, cx, log):
            if not log:
                cx.persist("voted")
                cx.send(cx.random.choice(cx.others), "vote")

        def on_message(self, cx, sender, message):
            pass
"""
STEPS = """
    class Mine(seedbed.Node):
        count = 0
        counts_up = seedbed.StepRule("a tick counts", lambda step: step.after.count == step.before.count + (step.timer == "tick"))
        keeps_timer = seedbed.StepRule("a sender waits", lambda step: not step.sent or step.timers == ["tick"])

        def on_start(self, cx, log):
            cx.set("tick", 0.1)

        def on_timer(self, cx, name):
            self.count += 1
            cx.broadcast("hello")
            cx.set(name, 0.1)

        def on_message(self, cx, sender, message):
            pass
"""


def findings(folder, source, scenario=SLOW_DISK, runs=100):
    folder.protocol(source, scenario + "hunt.params = false")
    return seedbed.hunt("mine.toml", runs=runs, jobs=1, raises=False)


@pytest.mark.parametrize("source", [LOG, VOTES, STEPS], ids=["log", "votes", "steps"])
def test_a_sound_protocol_gives_no_alarm(folder, source):
    assert findings(folder, source) == []


def test_declared_quorums_replace_the_majority_of_a_commit(folder):
    def with_quorums(source, function):
        return source.replace("        def on_start", f"        quorums = seedbed.Quorums({function})\n\n        def on_start")

    assert findings(folder, with_quorums(LOG.replace("== 2", "== 1"), "lambda node, nodes: len(nodes) > 0")) == []
    [finding] = findings(folder, with_quorums(LOG, "lambda node, nodes: 0 in nodes"))
    assert "no quorum has it on disk, only n1 and n2" in finding.message


BUGS = {
    "1 of 3 voters have it on their disks": LOG.replace("cx.send(", "cx.send_now("),
    "has replaced the committed entry 1": LOG + '                    cx.send(1, "other")',
    "in term 1, in which it has voted": VOTES.replace("if not log", "if True"),
    "a tick counts": STEPS.replace("+= 1", "= 1"),
    "sent=[(1, 'hello'), (2, 'hello')]": STEPS.replace("cx.set(name, 0.1)", "cx.me and cx.set(name, 0.1)"),
}


@pytest.mark.parametrize("told", BUGS)
def test_a_broken_rule_is_found(folder, told):
    assert told in findings(folder, BUGS[told])[0].message


# Node 2 takes the lead 100 ms after its promise. The others wait for that without a timeout.
PROMISE = """
    class Mine(seedbed.Election):
        bears = ["crash", "minority-down"]

        def on_start(self, cx, log):
            if cx.me == 2:
                cx.broadcast("promise")
            cx.set("lead", 0.1 * (3 - cx.me))

        def on_timer(self, cx, name):
            self.role = "leader"
            cx.broadcast("beat")
            cx.set("lead", 0.05)

        def on_message(self, cx, sender, message):
            if message == "promise" and self.leader is None and self.role != "leader":
                cx.cancel("lead")
            elif sender > cx.me:
                self.role, self.leader = "follower", sender
                cx.set("lead", 0.1 * (3 - cx.me))
"""


def test_one_call_finds_a_bug_that_needs_a_lasting_crash(folder, monkeypatch):
    folder.write("promise.py", "    import seedbed\n" + PROMISE)
    monkeypatch.syspath_prepend(folder.path)
    with pytest.raises(seedbed.HuntFailure) as failure:
        seedbed.property_test(__import__("promise").Mine, nodes=[3])
    assert all(part in str(failure.value) for part in ("one-leader", "leave_down", "  1. ", " replay "))


def test_a_lasting_crash_of_a_node_that_the_protocol_needs_is_no_finding(folder):
    source = """
        class Mine(seedbed.Node):
            bears = ["crash", "minority-down"]
            told = seedbed.Condition("node 0 has spoken", lambda view: view.probe.has_spoken)

            class Probe(seedbed.Probe):
                has_spoken = False

                def on_notice(self, view, node, notice):
                    self.has_spoken = True

            def on_start(self, cx, log):
                if cx.me == 0:
                    cx.set("speak", "20ms")

            def on_timer(self, cx, name):
                cx.notify("hello")
    """
    folder.protocol(source, 'run.heal = "1s"\ncheck = [{ eventually = "told" }]', duration="10s")
    assert "a node that the protocol needs stayed down" in folder.seedbed("hunt", "mine.toml", "--runs", 100)
