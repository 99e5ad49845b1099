"""Eviction, placement and peer policies: copies of built-in ones give the same metrics, and wrong answers are violations."""

import re

import pytest
import seedbed
from conftest import REPOSITORY

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

NETWORK = 'network.latency = { distribution = "uniform", from = "1ms", to = "5ms" }\n'

EDGES = """
protocol = "edges"
cluster.nodes = 4
run = { duration = "4s", seeds = 2 }
params.capacity = 10
fault = [{ kind = "crash", target = "0", at = "2s", lasts = "100ms" }]
workload = { kind = "poisson", every = "10ms", to = "clients", command = { keys = 100, requests = 1000 } }
"""

CACHE = """
protocol = "cache"
cluster.nodes = 3
run = { duration = "4s", seeds = 2 }
params.size = "60kB"
fault = [{ kind = "crash", target = "0", at = "2s", lasts = "100ms" }]
workload = { kind = "poisson", every = "10ms", command = { keys = 50, requests = 1000, purges = 0.05, sizes = ["1kB", "20kB"] } }
"""

# Nodes fill up, drain and stay away, and replicas of the catalogue come back from checkpoints.
FILES = """
protocol = "files"
cluster.nodes = 6
run = { duration = "8s", heal = "15s", seeds = 2 }
fault = [{ kind = "crash", target = "leader", at = "3s", lasts = "4s" }]
check = [{ eventually = "repaired" }]

[params]
repair_after = "2s"
keep_deleted = "1s"
log.checkpoint = "4KiB"
node = [{ zone = "a", weight = 3 }, { zone = "a" }, { capacity = "350kB" }]

[workload]
kind = "poisson"
every = "200ms"
start = "1s"
stop = "8s"
command = { files = 8, sizes = ["100kB"], uploads = 0.3, layouts = 0.3, nodes = [4, 5] }
"""

DOCUMENTS = """
protocol = "documents"
cluster.nodes = 5
run = { duration = "3s", heal = "2s", seeds = 2 }
params = { every = "200ms", patience = "100ms", push = 0 }
fault = [{ kind = "crash", target = "1", at = "1s", lasts = "1s" }]
check = [{ eventually = "converged" }]
workload = { kind = "poisson", every = "100ms", stop = "3s" }
"""


def run_mine(folder, scenario, kind, source):
    folder.write("mine.py", f"import seedbed.policy\nclass Mine(seedbed.policy.{kind.title()}Policy):{source}")
    folder.write("mine.toml", f'policy.{kind} = "mine.py:Mine"\n{NETWORK}{scenario}')
    return seedbed.run("mine.toml", seeds=1, jobs=1, report=False, progress=False)


@pytest.mark.parametrize(
    ("scenario", "kind", "built_in", "metric"),
    [
        pytest.param(EDGES, "eviction", "lru", "hit_percent", id="edges"),
        pytest.param(CACHE, "eviction", "lru", "offload", id="cache"),
        pytest.param(FILES, "placement", "rendezvous", "copied_bytes", id="files"),
        pytest.param(DOCUMENTS, "peer", "neighbours", "session_bytes", id="documents"),
    ],
)
def test_a_copy_gives_the_metrics_of_the_built_in_policy_and_the_example_of_the_manual_others(
    folder, scenario, kind, built_in, metric
):
    folder.write("twin.py", (REPOSITORY / f"examples/policies/{built_in}.py").read_text())
    page = (REPOSITORY / f"docs/policies/{kind}.md").read_text()
    folder.write("mine.py", re.search(r"```python\n(.*?)```", page, re.DOTALL)[1])
    names = [built_in, f"twin.py:{built_in.title()}", "mine.py:Mine"]
    folder.write("mine.toml", f'{NETWORK}{scenario}\n[[sweep]]\nname = "policy"\nkey = "policy.{kind}"\nvalues = {names}')

    results = seedbed.run("mine.toml", jobs=1, report=False, progress=False)
    assert results.rows("violations") == []
    assert not any("back and forth" in warning for warning in results.warnings)
    runs = {}
    for row in results.rows("runs"):
        del row["point"], row["digest"]
        runs.setdefault(row.pop("policy"), []).append(row)
    original, copied, other = runs.values()
    assert copied == original
    assert [run[metric] for run in other] != [run[metric] for run in original]


def test_a_cache_that_admits_nothing_has_no_hits(folder):
    source = """
    def admit(self, cx, item, cache): return False
    def insert(self, cx, item): raise AssertionError
    def evict(self, cx, item, cache): raise AssertionError
    """
    (run,) = run_mine(folder, EDGES, "eviction", source).rows("runs")
    assert float(run["hit_percent"]) == 0


def test_restless_placement_is_reported_and_each_chunk_is_measured_once(folder):
    source = """
    placed = seedbed.Counter()
    def place(self, cx, chunk, candidates, nodes):
        self.placed.add(1)
        return [node.id for node in sorted(candidates, key=lambda node: node.used)[: chunk.copies]]
    """
    scenario = """
        protocol = "files"
        cluster.nodes = 4
        run.duration = "20s"
        workload = { kind = "closed", clients = 1, start = "2s", count = 1, command.sizes = ["100kB"] }
    """
    results = run_mine(folder, scenario, "placement", source)
    assert float(results.rows("runs")[0]["placed"]) == 1
    assert any("back and forth" in warning for warning in results.warnings)


def test_a_peer_policy_hears_of_each_session(folder):
    source = """
    complete = seedbed.Counter()
    broken = seedbed.Counter()
    def choose(self, cx, round, peers): return peers[0].id
    def synced(self, cx, session):
        assert session.took > 0
        (self.complete if session.is_complete else self.broken).add(1)
    """
    (run,) = run_mine(folder, DOCUMENTS, "peer", source).rows("runs")
    assert float(run["complete"]) + float(run["broken"]) == float(run["sessions"])
    assert float(run["broken"]) == float(run["given_up"]) > 0


def test_a_replica_that_chooses_itself_is_a_violation(folder):
    source = """
    def choose(self, cx, round, peers): return round.me
    """
    message = run_mine(folder, DOCUMENTS, "peer", source).rows("violations")[0]["message"]
    assert "not among the peers" in message
    assert "mine.py:3" in message


def test_belady_knows_the_requests_of_each_seed_ahead(folder):
    hits = {}
    for policy in ("belady", "lru"):
        folder.write("mine.toml", f'policy.eviction = "{policy}"{EDGES}')
        hits[policy] = seedbed.run("mine.toml", seeds=3, report=False, progress=False).runs["hit_percent"]
    assert hits["belady"].nunique() > 1 and (hits["belady"] > hits["lru"]).all()


@pytest.mark.parametrize(
    ("scenario", "kind", "built_in", "nodes"),
    [
        pytest.param(EDGES, "eviction", "lru", 2, id="edges"),
        pytest.param(CACHE, "eviction", "lru", 3, id="cache"),
        pytest.param(FILES, "placement", "rendezvous", 6, id="files"),
        pytest.param(DOCUMENTS, "peer", "neighbours", 5, id="documents"),
    ],
)
def test_the_policy_of_each_node_hears_of_the_end(folder, scenario, kind, built_in, nodes):
    hook = f"""
class Mine({built_in.title()}):
    def on_end(self, cx):
        with open("ends.txt", "a") as file:
            file.write("x")
"""
    folder.write("mine.py", (REPOSITORY / f"examples/policies/{built_in}.py").read_text() + hook)
    folder.write("mine.toml", f'policy.{kind} = "mine.py:Mine"\n{NETWORK}{scenario}')
    seedbed.run("mine.toml", seeds=1, jobs=1, report=False, progress=False)
    assert (folder.path / "ends.txt").read_text() == "x" * nodes
