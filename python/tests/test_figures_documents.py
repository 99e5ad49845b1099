"""Figures of `documents` whose right values follow from theory or from a computation by hand."""

import json
import subprocess
import sys
import warnings
from uuid import UUID

import pytest
import seedbed
from conftest import SEEDBED
from recompute import definitions, difference, reported, run_with_tables

PUTS = "puts = 1.0, updates = 0.0"
DOCUMENT = {"collection": "documents", "id": list(UUID("00000000-0001-7000-8000-000000000000").bytes)}
GET = {"GetDocument": DOCUMENT}
DELETE = {"DeleteDocument": DOCUMENT}
# A push arrives after 15 ms.
PUSHING = 'run.duration = "3s"\nnetwork.latency = "10ms"\ndisk.sync = "0ms"\nparams.every = "24h"\n'
APART = 'fault = [{ kind = "partition", sides = ["0"], at = "1500ms", lasts = "500ms" }]\n'


@pytest.fixture
def figures(tmp_path_factory):
    """Runs a scenario once, and returns its metrics. The raw tables must give the same."""

    def run(scenario):
        results, tables = run_with_tables(tmp_path_factory.mktemp("run"), f'protocol = "documents"\n{scenario}')
        values = reported(results)
        for metric, function in definitions("documents").items():
            assert not difference(values.get(metric), function(tables)), metric
        return values

    return run


def runs(folder, scenario, seeds):
    folder.write("mine.toml", f'protocol = "documents"\n{scenario}')
    with warnings.catch_warnings(action="ignore"):
        return seedbed.run("mine.toml", seeds=seeds, jobs=1, report=False, progress=False).runs


def command(at_ms, node, what):
    return f"\n[[command]]\nat = '{at_ms}ms'\nto = {node}\nwhat = '{json.dumps(what)}'"


def put(**fields):
    return {"PutDocument": {**DOCUMENT, "document": json.dumps(fields, separators=(",", ":"))}}


def update(**fields):
    return {"UpdateDocument": {**DOCUMENT, "patch": json.dumps(fields, separators=(",", ":"))}}


def sequence(*timed):
    return "".join(command(*it) for it in timed)


def copies(count, what):
    return {"WriteCopies": {"command": what, "copies": count}}


def test_each_pushed_write_takes_linger_and_latency(figures):
    values = figures(f"""
        cluster.nodes = 3
        run.duration = "2s"
        network.latency = "10ms"
        params = {{ every = "24h", push = 2 }}
        workload = {{ kind = "constant", start = "1s", every = "7ms", count = 9, to = "0", command = {{ {PUTS} }} }}
    """)
    for metric, count in [("visibility_ms", 18), ("spread_ms", 9), ("settle_ms", 9)]:
        assert vars(values[metric]) == {"values": [15] * count, "censored": []}


def test_a_write_waits_for_a_paused_replica_and_is_censored_for_a_crashed_one(figures):
    scenario = """
        cluster.nodes = 3
        run.duration = "3s"
        params.every = "24h"
        fault = [{ kind = "pause", target = "1", at = "900ms", lasts = "600ms" }, { kind = "crash", target = "2", at = "900ms" }]
    """
    values = figures(scenario + command(1000, 0, put(a=1)))
    assert vars(values["visibility_ms"]) == {"values": [500], "censored": [2000]}
    assert vars(values["spread_ms"]) == {"values": [], "censored": [2000]}


def test_writes_on_destroyed_disks_count_even_if_clients_write_anew(figures):
    values = figures(f"""
        cluster.nodes = 2
        run = {{ duration = "3s", heal = "1s" }}
        workload = {{ kind = "constant", every = "100ms", stop = "3s", command = {{ documents = 2, {PUTS} }} }}
        fault = [{{ kind = "crash", target = "all", disk = "everything", at = "1050ms", lasts = "10ms" }}]
    """)
    assert (values["destroyed"], values["lost"]) == (10, 0)


def test_a_slow_clock_buries_only_writes_of_the_same_field(figures):
    scenario = """
        cluster.nodes = 2
        run.duration = "2s"
        params.flaw = "own-clock"
        fault = [{ kind = "clock-jump", target = "1", by = "10s", at = "10ms" }]
    """
    commands = [(0, put(a=0, b=0)), (1, update(a=1)), (0, update(a=2)), (0, update(a=3)), (0, update(b=4))]
    values = figures(scenario + "".join(command(500 + 100 * nth, *it) for nth, it in enumerate(commands)))
    assert [values[metric] for metric in ("buried", "superseded", "outdated")] == [2, 0, 1]


def test_an_overwritten_write_never_arrives(figures):
    scenario = """
        cluster.nodes = 2
        run.duration = "9s"
        params = { method = "overwrite", push = 0, preload = 2, every = "100ms" }
        fault = [{ kind = "partition", sides = ["0"], at = "900ms", lasts = "200ms" }]
    """
    # Node 1 has the higher version after the partition, so `a` is lost.
    commands = [(1000, 0, update(a=1)), (1001, 1, update(b=1)), (1002, 1, update(b=2)), (7000, 0, update(c=1))]
    values = figures(scenario + "".join(command(*it) for it in commands))
    assert (values["lost"], values["spread_ms"].censored) == (1, [8000])


def test_each_kind_of_command_counts(figures):
    batch = {"WriteDocuments": {"collection": "documents", "documents": [[None, '{"b":1}']] * 3}}
    values = figures(
        'cluster.nodes = 3\nrun.duration = "30s"\nnetwork.latency = "10ms"'
        + command(1000, 0, {"WriteCopies": {"command": put(a=1), "copies": 3}})
        # Its reply overtakes that of the put.
        + command(1001, 0, update(a=2))
        + command(2000, 1, batch)
        + command(3000, 2, {"ReadCollection": {"collection": "documents"}})
        + command(4000, 2, {"DeleteMatching": {"collection": "documents", "document": '{"b":1}'}})
    )
    expected = {"writes": 5, "reads": 4, "deletions": 3, "outdated": 4, "lost": 0, "buried": 0, "documents": 1, "tombstones": 0}
    assert {metric: values[metric] for metric in expected} == expected
    assert values["spread_ms"].values[0] == 1 + 10  # a sync and a message


@pytest.mark.parametrize(
    ("timed", "ages"),
    [
        pytest.param([(1000, 0, put(a=1)), (1003, 1, GET)], [3], id="absent"),
        pytest.param([(1000, 0, put(a=1)), (1003, 0, GET), (1016, 1, GET)], [], id="fresh"),
        pytest.param([(900, 0, put(a=1)), (1000, 0, update(a=2)), (1002, 2, update(b=1)), (1007, 1, GET)], [7], id="oldest"),
        pytest.param([(900, 0, put(a=1)), (1000, 0, DELETE), (1004, 1, GET), (1020, 1, GET)], [4], id="deleted"),
        pytest.param([(1000, 0, put(a=1)), (1001, 0, DELETE), (1004, 1, GET)], [], id="rightly-absent"),
        pytest.param([(1000, 0, copies(2, put(a=1))), (1004, 1, GET)], [], id="unacknowledged"),
        pytest.param([(1000, 0, put(a=1)), (1001, 1, copies(3, GET))], [], id="quorum"),
    ],
)
def test_a_stale_read_lacks_an_acknowledged_write(figures, timed, ages):
    values = figures(f"cluster.nodes = 3\n{PUSHING}" + sequence(*timed))
    assert values["stale_age_ms"].values == ages
    assert values["stale_reads"] == pytest.approx(len(ages) / sum("GetDocument" in str(it) for it in timed))
    assert (values["missed_own_writes"], values["backward_reads"]) == (None, None)


def test_a_read_is_judged_by_what_it_shows_and_not_by_the_time_of_its_reply(figures):
    scenario = 'cluster.nodes = 2\nrun.duration = "3s"\nnetwork.latency = "10ms"\ndisk.sync = "50ms"\nparams.every = "24h"'
    # The update is acknowledged at 1050 ms, and arrives at 1065 ms. Meanwhile the read waits for the disk, behind another write.
    other = {"AddDocument": {"collection": "documents", "document": "{}"}}
    values = figures(scenario + sequence((500, 0, put(a=1)), (1000, 0, update(a=2)), (1052, 1, other), (1054, 1, GET)))
    assert values["stale_age_ms"].values == [4]


def test_pages_and_reads_without_a_quorum_are_not_judged(figures):
    scenario = 'cluster.nodes = 2\nrun.duration = "30s"\nfault = [{ kind = "partition", sides = ["0"], at = "500ms" }]'
    page = {"ReadCollection": {"collection": "documents"}}
    assert figures(scenario + sequence((1000, 0, put(a=1)), (1100, 1, page), (1200, 1, copies(2, GET))))["stale_reads"] is None


def test_a_replica_that_has_lost_its_disk_is_stale_again(figures):
    scenario = f"""
        cluster.nodes = 2
        {PUSHING}
        fault = [
            {{ kind = "partition", sides = ["0"], at = "1500ms" }},
            {{ kind = "crash", target = "1", disk = "everything", at = "1600ms", lasts = "100ms" }},
        ]
    """
    values = figures(scenario + sequence((1000, 0, put(a=1)), (1100, 0, update(a=2)), (1400, 1, GET), (2000, 1, GET)))
    assert (values["stale_reads"], values["stale_age_ms"].values) == (0.5, [1000])


def test_an_overwritten_write_is_missed_although_a_later_one_covers_it(figures):
    scenario = """
        cluster.nodes = 2
        run.duration = "9s"
        disk.sync = "0ms"
        params = { method = "overwrite", push = 0, preload = 2, every = "100ms" }
        fault = [{ kind = "partition", sides = ["0"], at = "900ms", lasts = "200ms" }]
    """
    writes = [(1000, 0, update(a=1)), (1001, 1, update(b=1)), (1002, 1, update(b=2)), (7000, 0, update(c=1))]
    values = figures(scenario + sequence(*writes, (7100, 0, GET), (7200, 0, update(a=2)), (7300, 0, GET)))
    assert values["stale_age_ms"].values == [6100]


def test_a_sticky_client_keeps_its_guarantees(figures):
    values = figures(f"""
        cluster.nodes = 2
        {PUSHING}
        [[workload]]
        kind = "closed"
        clients = 2
        think = "20ms"
        to = "0"
        command = {{ documents = 2, deletes = 0.1 }}
        [[workload]]
        kind = "poisson"
        every = "10ms"
        to = "1"
        command.documents = 2
    """)
    assert values["stale_reads"] > 0
    assert (values["missed_own_writes"], values["backward_reads"]) == (0, 0)


@pytest.mark.parametrize(
    ("before", "apart", "expected"),
    [
        pytest.param([put(a=0)], [update(a=1), update(a=2)], [1, 1, 0], id="same-field"),
        pytest.param([put(a=0)], [update(a=1), update(b=2)], [1, 0, 0], id="other-field"),
        pytest.param([put(a=0)], [update(a=1), DELETE], [1, 1, 0], id="deletion"),
        pytest.param([put(a=0)], [update(a=1), DELETE, update(a=2), put(b=1)], [1, 2, 0], id="deleted-and-put"),
        pytest.param([], [put(a=1), put(b=1), update(c=1)], [1, 2, 2], id="two-creations"),
        pytest.param([put(a=0), update(a=1)], [update(a=2)], [0, 0, 0], id="in-a-row"),
    ],
)
def test_conflicts_and_their_losers(figures, before, apart, expected):
    timed = [(start + 100 * nth, nth % 2, it) for start, part in [(1000, before), (1550, apart)] for nth, it in enumerate(part)]
    values = figures(f'cluster.nodes = 3\nrun.duration = "20s"\n{APART}' + sequence(*timed))
    assert [values[metric] for metric in ("conflicts", "superseded", "discarded")] == expected


def test_a_new_document_does_not_conflict_with_a_tombstone_that_its_writer_has_removed(figures):
    values = figures("""
        cluster.nodes = 3
        run.duration = "60s"
        params.every = "50ms"
        [workload]
        kind = "constant"
        every = "170ms"
        start = "1s"
        command = { documents = 1, puts = 0.5, updates = 0.0, deletes = 0.5 }
    """)
    assert values["collected"] > 50
    assert values["conflicts"] == 0


def test_an_absent_document_is_an_answer(figures):
    values = figures(
        'run.duration = "2s"\n'
        'workload = { kind = "closed", clients = 1, think = "100ms", command.script = ["get", "update", "delete", "put"] }'
    )
    assert [values[metric] for metric in ("absent", "refused", "failed", "writes")] == [3, 0, 0, 1]


def test_a_session_without_an_answer_has_found_no_difference(figures):
    values = figures('cluster.nodes = 2\nrun.duration = "10s"\nnetwork.loss = 1.0')
    assert values["given_up"] > 0
    assert vars(values["sync_bytes"]) == {"values": [], "censored": []}


def test_the_seed_draws_the_hashes_of_preloaded_documents(folder):
    scenario = 'cluster.nodes = 2\nrun.duration = "2s"\nparams = { method = "riblt", preload = 100, differ = 30 }'
    assert runs(folder, scenario, 6)["sync_bytes.max"].nunique() > 2


def test_an_empty_replica_agrees_with_a_preloaded_class(folder):
    scenario = """
        cluster.nodes = 2
        run.duration = "5s"
        class = [{ name = "full", count = 1, params.preload = 50 }]
    """
    assert runs(folder, scenario, 1)["converged"].tolist() == [1]


@pytest.mark.parametrize("updates_win", ["false", "true"])
def test_resurrections_need_a_deletion(folder, updates_win):
    scenario = f"""
        protocol = "documents"
        strict = true
        cluster.nodes = 2
        run = {{ duration = "5s", heal = "10s", seeds = 1 }}
        params = {{ tombstones = "ttl", ttl = "1s", updates_win = {updates_win} }}
        fault = [{{ kind = "partition", sides = ["0"], at = "1s" }}]
        check = [{{ check = "no-resurrection" }}]
    """ + command(500, 0, put(a=1))
    folder.write("mine.toml", scenario)
    assert "no deletion was acknowledged" in folder.seedbed("run", "mine.toml", code=1)
    folder.write("mine.toml", scenario + command(1500, 0, {"DeleteDocument": DOCUMENT}))
    assert folder.run(code=1).runs.resurrected[0] == 1


def test_unused_keys_warn_and_change_no_figure(folder):
    plain = 'run.duration = "5s"\nparams.push = 0\nworkload = { kind = "poisson", every = "50ms", command.deletes = 0.2 }\n'
    unused = {"params.linger": '"1s"', "params.ttl": '"1ms"'}
    unused |= {"params.break_ties": "false", "params.preload_bytes": "1", "params.recent": "true"}
    before = runs(folder, plain, 1).select_dtypes("number")
    after = runs(folder, plain + "\n".join(f"{key} = {value}" for key, value in unused.items()), 1)
    assert after[before.columns].equals(before)
    printed = folder.seedbed("run", "mine.toml", "--seeds", 1)
    assert [key for key in unused if key not in printed] == []


@pytest.mark.parametrize("recent", ["false", "true"])
def test_the_seed_draws_the_places_of_scattered_differences(folder, recent):
    scenario = f"""
        cluster.nodes = 2
        run.duration = "4s"
        params = {{ method = "merkle", preload = 1000, differ = 20, recent = {recent} }}
        class = [{{ name = "slow", count = 1, params.every = "2s" }}]
    """
    table = runs(folder, scenario, 6)
    assert (table["sync_bytes.max"].nunique() > 2) == (recent == "false")
    assert set(table.documents) == {1020}
    assert set(table.converged) == {1}


@pytest.mark.parametrize(
    ("setting", "code"),
    [
        ("params = { preload = 10, differ = 4 }", 0),
        ('params = { preload = 10, method = "overwrite" }', 0),
        ('params = { preload = 10, differ = 4, method = "overwrite" }', 1),
        ("", 1),
    ],
)
def test_preloaded_documents_that_stay_are_cases(folder, setting, code):
    folder.write("mine.toml", f'protocol = "documents"\nrun = {{ duration = "10s", seeds = 1 }}\n{setting}')
    assert ("judged in no run" in folder.seedbed("run", "mine.toml", "--strict", code=code)) == bool(code)


@pytest.mark.parametrize("method", ["auto", "overwrite"])
def test_writes_of_the_same_paths_arrive_after_a_restart(figures, method):
    scenario = f"""
        cluster.nodes = 2
        run.duration = "10s"
        params.method = "{method}"
        fault = [{{ kind = "crash", target = "1", at = "1s", lasts = "2s" }}]
    """
    writes = command(1500, 0, put(a=1)) + command(1600, 0, update(a=2)) + command(1700, 0, update(a=3))
    last, *others = sorted(figures(scenario + writes)["visibility_ms"].values)
    assert others == pytest.approx([last + 100, last + 200])


def test_raw_tables_keep_little_for_replicas_that_are_down(folder):
    scenario = f"""
        protocol = "documents"
        cluster.nodes = 40
        run.duration = "10s"
        fault = [{", ".join(f'{{ kind = "crash", target = "{node}", at = "1ms" }}' for node in range(1, 40))}]
        workload = {{ kind = "poisson", every = "20ms", to = "0", command = {{ documents = 2, fields = 50, {PUTS} }} }}
    """
    folder.write("mine.toml", scenario)

    def peak_memory(*arguments):
        # A direct child would inherit the peak of this large process.
        measure = "import resource as r, subprocess, sys; subprocess.check_call(sys.argv[1:]); "
        measure += "print(r.getrusage(r.RUSAGE_CHILDREN).ru_maxrss)"
        words = [sys.executable, "-c", measure, SEEDBED, "replay", "mine.toml", "--seed", "0", *arguments]
        return int(subprocess.check_output(words).split()[-1])

    assert peak_memory("--raw", "raw") <= 1.2 * peak_memory()


def test_a_replica_takes_back_the_second_deletion_that_its_old_disk_lacks(folder):
    # Node 0 deletes a returned document again at 54.5 s, and gets an old copy of its disk 0.15 s later.
    printed = folder.seedbed("replay", "sync-old-copies", "--seed", 824, "--log", "-")
    assert "was deleted everywhere" in printed
    assert "\u2713 eventually converged" in printed
