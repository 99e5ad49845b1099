"""The probes of the cache and of the published systems, with warm-ups, pauses and failed requests."""

import pytest
import seedbed
from recompute import reported, run_with_tables


def scenario(protocol, more=""):
    """Commands leave at 11 s, 12 s and so on, up to 30 s."""
    command = {
        "cache": "keys = 5, requests = 20",
        "edges": "keys = 5, requests = 20",
        "chunks": "files = 5",
        "files": "files = 5",
        "distri": 'script = ["add-doc"]',
        "districloud": "overlap = 1, trust = 1",
    }[protocol]
    lines = [f'protocol = "{protocol}"', 'run.duration = "40s"', "cluster.nodes = 5", more]
    workload = ['kind = "constant"', 'every = "1s"', 'start = "10s"', "count = 20"]
    lines += [f"workload.{line}" for line in workload] + [f"workload.command.{it}" for it in command.split(", ")]
    if protocol == "districloud":
        lines += ['params.sleep = "200ms"', "params.pass_at_poll = true", "params.trust = 5"]
    return "\n".join(lines)


def measure(folder, protocol, more=""):
    return reported(run_with_tables(folder, scenario(protocol, more))[0])


@pytest.mark.parametrize("protocol", ["files", "cache", "chunks", "districloud", "edges"])
def test_a_healthy_run_serves_all_commands_and_passes_in_strict_mode(tmp_path, protocol):
    (tmp_path / "healthy.toml").write_text(scenario(protocol, "strict = true"))
    results = seedbed.run(tmp_path / "healthy.toml", seeds=1, out=tmp_path / "out", report=False, progress=False)
    assert results.holds
    assert results.warnings == []
    assert reported(results)["answered"] == 20


@pytest.mark.parametrize(("protocol", "metric"), [("distri", "acknowledged"), ("districloud", "submitted")])
def test_counts_begin_after_the_warm_up(tmp_path, protocol, metric):
    mended = "\nparams.losers_wait = false\nparams.sync_blocks = false" if protocol == "distri" else ""
    assert measure(tmp_path, protocol, 'run.warmup = "25500ms"' + mended)[metric] == 5


@pytest.mark.parametrize("fault", ['"crash", target = "1"', '"pause", target = "1"', '"partition", sides = ["1"]'])
def test_a_chunk_that_the_gateway_cannot_reach_is_not_available(tmp_path, fault):
    values = measure(tmp_path, "chunks", f'fault = [{{ kind = {fault}, at = "20500ms", lasts = "1min" }}]')
    # Each file has a chunk on node 1, which 5 of the 15 downloads find.
    assert values["available"] == pytest.approx(5 / 15, abs=1e-5)
    assert values["node_availability"] == pytest.approx(1 - 10 / 15 / 4, abs=1e-5)


def test_a_miss_without_an_answer_lowers_the_hit_rate(tmp_path):
    values = measure(tmp_path, "edges", 'fault = [{ kind = "crash", target = "origin", at = "11500ms" }]')
    # Only the first request reaches the origin, so all later answers are hits.
    assert 1 < values["answered"] < 20
    assert values["hit_percent"] == pytest.approx(100 * (values["answered"] - 1) / 20)


def test_a_purge_that_reaches_no_node_is_censored(tmp_path):
    more = 'workload.command.purges = 1.0\nfault = [{ kind = "crash", target = "all", at = "15900ms" }]'
    purges = measure(tmp_path, "cache", more)["purge_ms"]
    assert (len(purges.values), len(purges.censored)) == (5, 15)


@pytest.mark.filterwarnings("ignore:.*only-right-answers")
def test_each_seed_draws_the_malicious_nodes(tmp_path):
    (tmp_path / "liar.toml").write_text(scenario("districloud", "params.malicious = 1").replace("count = 20", "count = 1"))
    results = seedbed.run(tmp_path / "liar.toml", seeds=100, out=tmp_path / "out", report=False, progress=False)
    # One of four nodes lies: 25 of 100, give or take three standard deviations of 4.3.
    assert 12 <= results.runs["accepted_wrong"].sum() <= 38


@pytest.mark.parametrize(
    ("protocol", "common", "unused"),
    [
        (
            "files",
            'params.copies = 1\nparams.flaw = "no-scrub"',
            ["params.write_quorum = 3", 'params.scrub_every = "1s"', 'params.scrub_rate = "1MB/s"', "cpu.speed = 0.1"],
        ),
        ("cache", "", ['params.ttl = "1ms"', 'params.negative_ttl = "1ms"', "params.store_cookies = true"]),
        ("edges", "", ['params.policy = "lru"', "params.cache_errors = false", "workload.command.purges = 0.5"]),
        ("distri", "", ["cpu.cores = 4"]),
        ("districloud", "", ["params.oldest_heartbeat = false", "params.lies = 0.5", "params.malicious_trust = 2"]),
        ("districloud", 'params.rule = "fifo"', ["params.blind_fit = false", "params.unread_capacity = false", "cpu.speed = 2"]),
    ],
)
def test_unused_keys_warn_and_change_no_figure(tmp_path, protocol, common, unused):
    plain, _ = run_with_tables(tmp_path / "plain", scenario(protocol, common))
    changed, _ = run_with_tables(tmp_path / "changed", scenario(protocol, "\n".join([common, *unused])))
    figures = [column["name"] for column in plain.rows("columns") if column["role"] == "metric"]
    assert changed.runs[figures].equals(plain.runs[figures])
    for line in unused:
        assert line.split(" = ")[0] in str(changed.warnings)
