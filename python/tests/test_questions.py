"""Common questions of a thesis: example placements against their formulas, workloads, and what the table of results shows."""

import math
import runpy
import statistics
import types

import pytest
import seedbed
from conftest import REPOSITORY
from pytest import approx
from recompute import reported, run_with_tables
from seedbed.policy import Chunk, Server

POLICIES = REPOSITORY / "examples/policies"


@pytest.mark.parametrize(
    ("policy", "params", "copysets"),
    [
        # One for each arc of the ring.
        ("hash_ring.py:HashRing", "salt = 3", 12),
        # Cidon et al., section 3: S / (R - 1) permutations, each with N / R groups. Among fewer nodes, two groups often coincide.
        ("copysets.py:Copysets", "scatter_width = 2", 4),
        ("copysets.py:Copysets", "scatter_width = 4", 8),
    ],
)
def test_the_sets_of_three_nodes_whose_loss_loses_data(tmp_path, policy, params, copysets):
    scenario = f"""
    protocol = "files"
    cluster.nodes = 12
    run.duration = "3s"
    policy = {{ placement = '{POLICIES / policy}', params.placement.{params} }}
    workload = {{ kind = "constant", every = "1s", command = {{ files = 100, sizes = ["10MiB"], stored = true }} }}
    """
    results, run = run_with_tables(tmp_path, scenario)
    assert run["copies"].groupby("chunk").node.agg(frozenset).nunique() == copysets
    assert not results.warnings


@pytest.mark.parametrize("tokens", [1, 8])
def test_the_share_of_a_node_on_the_ring_has_a_beta_distribution(tokens):
    ring = runpy.run_path(str(POLICIES / "hash_ring.py"))["HashRing"]()
    ring.params = types.SimpleNamespace(tokens=tokens)
    nodes = [Server(id=node, weight=1) for node in range(4)]
    shares = []
    for ring.params.salt in range(60):
        chunks = [Chunk(id=(step << 64) // 100, copies=1) for step in range(100)]
        first = [ring.place(None, chunk, nodes, nodes)[0] for chunk in chunks]
        shares += [first.count(node.id) / len(chunks) for node in nodes]
    assert statistics.pstdev(shares) * 4 == approx(math.sqrt((4 - 1) / (4 * tokens + 1)), rel=0.15)


def test_downloads_follow_zipfs_law(tmp_path):
    scenario = """
    protocol = "files"
    run.duration = "5s"
    [workload]
    kind = "constant"
    every = "1ms"
    count = 2000
    command = { files = 3, sizes = ["1kB"], zipf = 1.0, stored = true }
    """
    shares = run_with_tables(tmp_path, scenario)[1]["transfers"].file.value_counts(normalize=True).sort_index()
    assert list(shares) == approx([6 / 11, 3 / 11, 2 / 11], abs=0.03)


@pytest.mark.parametrize(
    ("named", "shares"),
    [
        ("puts = 1.0", {"put": 1}),
        ("deletes = 0.7", {"put": 0.1, "update": 0.2, "delete": 0.7}),
        ("puts = 0.5", {"put": 0.5, "update": 0.4, "get": 0.1}),
    ],
)
def test_default_shares_give_way(tmp_path, named, shares):
    scenario = f'protocol = "documents"\nrun.duration = "1s"\nworkload = {{ kind = "constant", every = "1ms", command.{named} }}'
    assert dict(run_with_tables(tmp_path, scenario)[1]["requests"].kind.value_counts(normalize=True)) == approx(shares, abs=0.04)


@pytest.mark.parametrize(("kind", "diameter"), [("line", 5), ("full", 1)])
def test_overlays_without_parameters(tmp_path, kind, diameter):
    scenario = f'protocol = "documents"\ncluster.nodes = 6\nrun.duration = "1s"\noverlay.kind = "{kind}"'
    assert reported(run_with_tables(tmp_path, scenario)[0])["overlay_diameter"] == diameter


def test_a_scenario_can_name_the_latency_of_any_kind_or_workload(tmp_path):
    scenario = """
    protocol = "kv"
    cluster.nodes = 1
    run.duration = "3s"
    disk.sync = "7ms"
    sweep = [{ name = "n", key = "cluster.nodes", values = [1] }]
    workload = [
      { name = "far-away", kind = "constant", every = "1s", start = "50ms", access = "30ms", command.reads = 1.0 },
      { kind = "constant", every = "1s", command.reads = 0.0 },
    ]
    chart = [{ name = "c", kind = "bars", x = "n", y = "far_away_latency_ms + write_latency_ms + wirte_latency_ms" }]
    """
    results, _ = run_with_tables(tmp_path, scenario)
    assert list(results.runs.iloc[0][["far_away_latency_ms.mean", "write_latency_ms.mean"]]) == approx([60, 7], abs=0.01)
    assert "`wirte_latency_ms` has no value" in str(results.warnings)


STEADY_LOAD = """
protocol = "tasks"
cluster.nodes = 2
run = { duration = "19500ms", seeds = 1 }
policy.trust = "none"
network.latency = "1us"
disk.sync = "0s"
sweep = [{ name = "n", key = "cluster.nodes", values = [2] }]
workload = { kind = "constant", every = "1s", command.work = "2s" }
"""


# Nine tasks end, after 2 to 10 s. Ten are open.
@pytest.mark.parametrize(
    ("chart", "title", "cell"),
    [
        ('y = "response_s", reference = "5 s"', "response (s)", "6*"),
        ('y = "response_s", statistic = "p5"', "response, 5th (s)", "2*"),
        ('y = "validated / submitted"', "validated divided by submitted", "0.4737"),
    ],
)
def test_the_table_begins_with_what_the_chart_shows(tmp_path, chart, title, cell):
    (tmp_path / "load.toml").write_text(f'{STEADY_LOAD}chart = [{{ name = "c", kind = "bars", x = "n", {chart} }}]')
    results = seedbed.run(tmp_path / "load.toml", out=tmp_path / "out", progress=False)
    text = (results.folder / "tables.md").read_text().replace("\\", "")
    header, _, row = (line.split("|")[3].strip() for line in text.splitlines() if line.startswith("|"))
    assert [header, row] == [title, cell]
    assert ("To let open work finish" in text) == cell.endswith("*")
    assert chart.split('"')[1] in {row["metric"] for row in results.rows("summary")}
