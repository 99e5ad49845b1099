"""The metrics and verdicts of `files`: recomputed from raw tables, and in cases whose values are known."""

import pytest
from recompute import compare, reported, run_with_tables


def draw_fault(random, nodes, voters):
    at = f'at = "{random.randint(1500, 6000)}ms"'
    lasts = f', lasts = "{random.randint(100, 3000)}ms"'
    maybe_lasts = random.choice(["", lasts])
    kinds = [
        f'kind = "crash", target = "random(1)", {at}{maybe_lasts}',
        f'kind = "crash", target = "random(1, {voters}..{nodes - 1})", disk = "everything", {at}{maybe_lasts}',
        f'kind = "pause", target = "random(1)", {at}{lasts}',
        f'kind = "partition", sides = ["minority"], {at}{lasts}',
        f'kind = "disk-full", target = "random(1)", {at}{lasts}',
        'kind = "disk-rot", target = "random(1)", every = "701ms"',
    ]
    return "{ " + random.choices(kinds, [3, 3, 1, 1, 1, 3])[0] + " }"


def draw(random):
    nodes, voters = random.randint(4, 6), random.choice([1, 3])
    mix = random.choice(["", ', grant = "file-1"', ", multipart = 0.5", ", layouts = 0.1, nodes = [1, 3]", ", views = 2"])
    policy = random.choice(
        ["", "", 'chunker = "fastcdc"', 'deduplication = "folder"', 'chunker = "fixed", deduplication = "store"']
    )
    if "chunker" in policy:
        policy += ', params.chunker.size = "256KiB"'
    if random.random() < 0.3:
        policy += ", " * bool(policy) + 'code = "reed-solomon", params.code = { data = 2, parity = 1 }'
    copies = random.randint(1, 3)
    threshold = random.choice([1, 2]) if copies == 3 and "code" not in policy else 1
    if "code" in policy and random.random() < 0.5:
        policy, threshold = policy.replace("parity = 1", "parity = 2"), random.choice([1, 2])
    files = 'files = 6, sizes = ["100B", "10kB", "3MB"]'
    changes = ", uploads = 0.15, deletes = 0.05"
    if "views" not in mix and random.random() < 0.4:
        changes = random.choice(["", changes])
        size, kind = random.choice(["4095B", "2MB"]), random.choice(["insert", "overwrite"])
        files = f'edits = {{ size = "{size}", versions = 4, kind = "{kind}" }}'
    return f"""
        protocol = "files"
        policy = {{ {policy} }}
        run = {{ duration = "10s", warmup = "{random.choice([0, 0, 2501, 5001])}ms" }}
        cluster.nodes = {nodes}
        network = {{ latency = {{ distribution = "uniform", from = "1ms", to = "9ms" }}, loss = {random.choice([0, 0.02])} }}
        disk.sync = "{random.choice([1, 20])}ms"
        fault = [{", ".join(draw_fault(random, nodes, voters) for _ in range(random.randint(0, 3)))}]
        [params]
        voters = {voters}
        copies = {copies}
        repair_threshold = {threshold}
        node = [{{ weight = {random.randint(0, 2)} }}]
        repair_after = "{random.randint(1, 3)}s"
        repair_rate = "{random.choice([1, 50])}MB/s"
        keep_deleted = "{random.choice([1, 10])}s"
        flaw = "{random.choice(["none", "none", "unencrypted"])}"
        [workload]
        kind = "poisson"
        every = "150ms"
        start = "1s"
        timeout = "{random.choice([150, 2000])}ms"
        loss = {random.choice([0, 0.05])}
        attempts = {random.choice([1, 1, 3])}
        command = {{ {files}{changes}, health = 0.2{mix} }}
    """


def transfers_are_conserved(run, row):
    """Each upload and download that the runner has sent succeeds, fails, is declined or stays open."""
    sent = run["requests"].query(f"began_ns >= {run.warmup_ns} and kind in ['upload', 'download']")
    declined = run["transfers"].query(f"began_ns >= {run.warmup_ns} and outcome in ['absent', 'forbidden']")
    assert row["uploads"] + row["downloads"] == (sent["outcome"] == "succeeded").sum()
    assert row["upload_failed"] + row["download_failed"] + len(declined) == sent["outcome"].isin(["failed", "timed-out"]).sum()


def test_pandas_recomputes_each_metric(tmp_path):
    compare(tmp_path, "files", draw, laws=[transfers_are_conserved])


def measure(folder, scenario, seed=0):
    return reported(run_with_tables(folder, scenario, seed)[0])


# Commands leave at 2.2 s, 2.4 s and so on. The first 20 are uploads, and the other 20 downloads.
FORTY_COMMANDS = """
run.duration = "12s"
cluster.nodes = 4
workload = { kind = "constant", every = "200ms", start = "2s", count = 40, timeout = "1s" }
"""
STORES = pytest.mark.parametrize("store", ['protocol = "files"', 'protocol = "chunks"'])


@STORES
@pytest.mark.parametrize("kind", ["crash", "pause"])
def test_a_download_without_a_reply_has_failed(tmp_path, store, kind):
    fault = f'fault = [{{ kind = "{kind}", target = "all", at = "7100ms", lasts = "1min" }}]'
    values = measure(tmp_path, store + FORTY_COMMANDS + fault)
    assert [values[name] for name in ("uploads", "downloads", "download_failed")] == [20, 5, 15]


@STORES
def test_a_warm_up_changes_counts_and_not_the_final_state(tmp_path, store):
    whole = measure(tmp_path / "whole", store + FORTY_COMMANDS)
    late = measure(tmp_path / "late", store + FORTY_COMMANDS + 'run.warmup = "7100ms"')
    assert (late["uploads"], late["downloads"]) == (0, 15)
    for metric in {"imbalance", "stored_bytes", "orphans", "files_lost"} & whole.keys():
        assert late[metric] == whole[metric] is not None


def test_a_scripted_upload_counts_beside_those_of_clients(tmp_path):
    command = """command = [{ at = "3s", to = 1, what = '{"Upload":["own",1,5000]}' }]"""
    results, run = run_with_tables(tmp_path, 'protocol = "files"' + FORTY_COMMANDS + command)
    assert reported(results)["uploads"] == len(run["transfers"].query("kind == 'upload'")) == 21


# Node 0 has the catalogue, and each of the others a copy of all ten chunks.
THREE_DISKS = """
protocol = "files"
run.duration = "10s"
cluster.nodes = 4
params.voters = 1
params.node = [{ weight = 0 }]
workload = { kind = "constant", every = "100ms", start = "2s", count = 10, to = "0", command.sizes = ["1MB"] }
"""


def test_a_node_without_weight_is_no_imbalance(tmp_path):
    assert measure(tmp_path, THREE_DISKS)["imbalance"] == 1


def test_each_seed_places_the_chunks_anew(tmp_path):
    runs = [run_with_tables(tmp_path / str(seed), THREE_DISKS + "params.copies = 1", seed)[1] for seed in (0, 1)]
    one, other = (run["chunks"].merge(run["copies"], on="chunk").sort_values("file")["node"].tolist() for run in runs)
    assert one != other


def test_a_node_that_is_out_at_once_is_detected(tmp_path):
    crash = 'params.repair_after = "1s"\nfault = [{ kind = "crash", target = "3", at = "5s" }]'
    [detection] = measure(tmp_path, THREE_DISKS + crash)["detection_ms"].values
    # Six heartbeats of 250 ms, give or take one.
    assert 1250 <= detection <= 1760


def test_a_repair_ends_with_its_last_copy(tmp_path):
    crash = 'fault = [{ kind = "crash", target = "3", disk = "everything", at = "5s", lasts = "1s" }]'
    results, run = run_with_tables(tmp_path, THREE_DISKS + crash)
    values = reported(results)
    assert values["copied_bytes"] == 10e6
    assert values["repair_ms"].values == pytest.approx([run["copies"]["from_ns"].max() / 1e6 - 5000])


@pytest.mark.parametrize("target", ["1..3", "all"])
def test_the_verdict_says_that_files_were_lost(tmp_path, target):
    crash = f'fault = [{{ kind = "crash", target = "{target}", disk = "everything", at = "5s", lasts = "1s" }}]'
    results, _ = run_with_tables(tmp_path, THREE_DISKS + 'check = [{ check = "no-file-lost" }]\n' + crash)
    values = reported(results)
    assert (values["files_lost"], values["repair_ms"].censored) == (1, [5000])
    assert "files were lost" in str(results.rows("run_verdicts"))


def test_full_disks_are_named_as_the_reason(tmp_path):
    _, run = run_with_tables(tmp_path, THREE_DISKS + 'disk.capacity = "5MB"')
    assert set(run["requests"]["reason"].dropna()) == {"the disks are full"}
