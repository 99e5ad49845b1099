"""A sync protocol may hold only some keys, and answer reads itself."""

import bisect
import random
import shutil
import statistics

import pytest
from conftest import EXAMPLES

# Each key lives on three consecutive nodes. Links are reliable.
PARTIAL = """
    class Mine(seedbed.SyncProtocol):
        class Params:
            bug: str = ""

        model = "counter"

        def on_start(self, cx, log):
            self.me, self.nodes, self.sums = cx.me, cx.nodes, {}

        def holds_key(self, key):
            return (self.me - key) % self.nodes < 3 and self.params.bug != "holds-nothing"

        def read(self, key):
            return self.sums.get(key, 0)

        def on_update(self, cx, id, change):
            for step in range({"skips-one": 2, "sends-nothing": 0}.get(self.params.bug, 3)):
                cx.send((change.key + step) % cx.nodes, change)
            cx.reply(id)

        def on_message(self, cx, sender, change):
            self.sums[change.key] = self.read(change.key) + change.operation["increment"]
            self.applied |= change.ids
"""
UPDATES = """
    network.latency = "10ms"
    run.heal = "2s"
    workload.kind = "poisson"
    workload.every = "50ms"
    workload.stop = "2s"
    workload.command = { field = "counter", documents = 8, puts = 0.0, updates = 0.5 }
    check = [{ eventually = "converged" }, { check = "nothing-acknowledged-is-lost" }]
"""


def test_only_the_holders_count(folder):
    folder.protocol(PARTIAL, f"strict = true\n{UPDATES}", nodes=8, duration="2s")
    for run in folder.run().rows("runs"):
        assert (float(run["spread_ms.mean"]), float(run["residue"])) == (pytest.approx(10), 0)


def test_a_node_that_is_down_need_not_get_keys_that_it_does_not_hold(folder):
    fault = 'fault = [{ kind = "crash", target = "7", at = "0s", lasts = "1900ms" }]'
    folder.protocol(PARTIAL, UPDATES.replace("documents = 8", "documents = 1, fields = 2") + fault, nodes=8, duration="2s")
    for run in folder.run().rows("runs"):
        assert (float(run["spread_ms.max"]), float(run["residue"])) == (pytest.approx(10), 0)


@pytest.mark.parametrize(
    ("bug", "check"),
    [
        ("skips-one", "converged"),
        ("sends-nothing", "nothing-acknowledged-is-lost"),
        ("holds-nothing", "converged"),
        ("holds-nothing", "nothing-acknowledged-is-lost"),
    ],
)
def test_a_lacking_copy_is_found(folder, bug, check):
    folder.protocol(PARTIAL, f'params.bug = "{bug}"\n{UPDATES}', nodes=8, duration="2s")
    assert all(check in run["violated"] for run in folder.run(code=1).rows("runs"))


@pytest.mark.parametrize("answer", ["0, self.applied", "-999, seedbed.UpdateIds()"])
def test_a_value_must_fit_the_updates_that_it_claims(folder, answer):
    lying = f"""
        def on_client_read(self, cx, id, key):
            self.reply_to_read(cx, id, {answer})
    """
    folder.protocol(PARTIAL + lying, f"strict = true\n{UPDATES}", duration="2s")
    assert f"a client gets {answer.split(',')[0]}" in folder.seedbed("run", "mine.toml", "--no-report", code=1)


def test_a_read_without_its_updates_gives_no_figure(folder):
    plain = """
        def on_client_read(self, cx, id, key):
            cx.reply(id, self.read(key))
    """
    folder.protocol(PARTIAL + plain, UPDATES, duration="2s")
    assert "without the updates that it reflects" in folder.seedbed("run", "mine.toml", "--out", "out")
    assert {run["stale_reads"] for run in folder.rows("out/runs.csv")} == {""}


def test_a_class_keeps_its_own_metric_of_stale_reads(folder):
    folder.protocol(PARTIAL + '\n        stale_reads = seedbed.Counter("of my own")\n', UPDATES, duration="2s")
    assert {run["stale_reads"] for run in folder.run().rows("runs")} == {"0"}


ISOLATED = """
    class Mine(seedbed.%s):
        model = "counter"
        %s
"""
SILENT_SYNC = """def on_start(self, cx, log): self.sums = {}
        def read(self, key): return self.sums.get(key, 0)
        def on_update(self, cx, id, change):
            self.sums[change.key] = self.read(change.key) + change.operation["increment"]
            self.applied |= change.ids
            cx.reply(id)"""
COUNTER = """def __init__(self): self.sums = {}
        def read(self): return sum(self.sums.values())
        def update(self, operation, origin): self.sums[origin.writer] = self.sums.get(origin.writer, 0) + operation["increment"]
        def merge(self, other): self.sums |= {it: max(self.sums.get(it, 0), sum) for it, sum in other.sums.items()}"""


@pytest.mark.parametrize("source", [ISOLATED % ("SyncProtocol", SILENT_SYNC), ISOLATED % ("Crdt", COUNTER)], ids=["sync", "crdt"])
def test_the_four_metrics_follow_from_the_requests(folder, source):
    """No message arrives, so a read reflects exactly the earlier updates at its own node, of all fields of the document."""
    clients = """
        network.loss = 1.0
        disk.sync = "0s"
        workload.kind = "closed"
        workload.clients = 2
        workload.think = { distribution = "exponential", mean = "200ms" }
        workload.command = { field = "counter", documents = 1, fields = 3, puts = 0.0, updates = 0.1 }
    """
    folder.protocol(source, clients, nodes=2, duration="5s")
    [run, _] = folder.run().rows("runs")
    folder.seedbed("replay", "mine.toml", "--seed", 0, "--raw", "raw")
    updates, seen, ages, missed, backward, reads = [], {}, [], 0, 0, 0
    for request in sorted(folder.rows("raw/requests.csv"), key=lambda request: int(request["began_ns"])):
        node, client, began = request["node"], request["client"], int(request["began_ns"])
        if request["kind"] == "update":
            updates.append((node, client, began))
            continue
        lacking = [update for update in updates if update[0] != node]
        reads += 1
        ages += [(began - lacking[0][2]) / 1e6] if lacking else []
        missed += any(writer == client for _, writer, _ in lacking)
        backward += any(update in seen.get(client, ()) for update in lacking)
        seen.setdefault(client, set()).update(update for update in updates if update[0] == node)
    expected = [len(ages) / reads, statistics.mean(ages), missed / reads, backward / reads]
    assert all(expected)
    metrics = ["stale_reads", "stale_age_ms.mean", "missed_own_writes", "backward_reads"]
    assert [float(run[metric]) for metric in metrics] == pytest.approx(expected, rel=1e-4)


def stale_by_wars(writes_per_second, latency, draws=200_000):
    """The model of Bailis and others (2012) for R = W = 1 and N = 3 of 8. A coordinator reaches itself at once."""
    dice = random.Random(0)

    def ways():
        coordinator = dice.randrange(8)
        return [
            (0, 0) if holder == coordinator else (dice.expovariate(1 / latency), dice.expovariate(1 / latency))
            for holder in range(3)
        ]

    now, starts, writes, stale = 0.0, [], [], 0
    for _ in range(draws):
        now += dice.expovariate(writes_per_second)
        write = ways()
        starts.append(now)
        writes.append((now + min(map(sum, write)), [now + there for there, _ in write]))
    for _ in range(draws):
        began, read = dice.uniform(0, now), ways()
        first = min(range(3), key=lambda holder: sum(read[holder]))
        recent = writes[bisect.bisect(starts, began - 20 * latency) : bisect.bisect(starts, began)]
        stale += any(acknowledged < began and arrivals[first] > began + read[first][0] for acknowledged, arrivals in recent)
    return stale / draws


def test_the_ring_has_the_stale_reads_of_the_wars_model(folder):
    assert len((EXAMPLES / "ring.py").read_text().splitlines()) <= 120
    for name in ("ring.py", "ring.toml"):
        shutil.copy(EXAMPLES / name, folder.path)
    # The model has no anti-entropy.
    said = folder.seedbed("run", "ring.toml", "--set", "params.every=1h", "--no-report", "--out", "out")
    assert "warning" not in said
    runs = folder.rows("out/runs.csv")
    assert {run["stale_reads"] for run in runs if int(run["R"]) + int(run["W"]) > 3} == {"0"}
    shares = [float(run["stale_reads"]) for run in runs if run["R"] == run["W"] == "1"]
    reach = 2.78 * statistics.stdev(shares) / len(shares) ** 0.5
    assert abs(statistics.mean(shares) - stale_by_wars(100 * 0.3 / 8, 0.02)) < reach < statistics.mean(shares) / 2


def test_the_lost_disk_of_another_node_is_no_pass(folder):
    fault = 'fault = [{ kind = "crash", target = "7", at = "1990ms", lasts = "5ms", disk = "everything" }]'
    scenario = UPDATES.replace("documents = 8", "documents = 1, fields = 1").replace('{ eventually = "converged" }, ', "")
    with_disk = PARTIAL.replace("def on_start(self, cx, log):", "def on_start(self, cx, log):\n            cx.persist(0)")
    folder.protocol(with_disk, f'strict = true\nparams.bug = "sends-nothing"\n{scenario}{fault}', nodes=8, duration="2s")
    assert "a lost disk may have had a hinted copy" in " ".join(folder.seedbed("run", "mine.toml", "--no-report", code=1).split())
