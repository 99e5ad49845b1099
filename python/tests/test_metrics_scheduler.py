"""The metrics of the scheduler, against `docs/metrics/scheduler.py` and against values computed by hand."""

import copy
import re
import subprocess
import sys
import warnings

import pytest
import seedbed
from pytest import approx
from recompute import DRAWS, compare, definitions, run_with_tables

FILES = {
    "graph.csv": "task,a,b,c\na,0,0.5,0.2\nb,0,0,0\nc,0,0,0\n",
    "times.csv": "task,fast,slow\na,1,3\nb,4,2\nc,2,5\n",
    "jobs.swf": "".join(f"{job} {job} 0 {2 + job % 5} {1 + job % 4}" + " -1" * 13 + "\n" for job in range(1, 12)),
    "harsh.py": """
from seedbed import policy

class Harsh(policy.TrustPolicy):
    def verdict(self, cx, task, votes):
        return policy.Accept(votes.answers[0], 1.0) if votes.answers else policy.Need(1)

    def settle(self, cx, *judged):
        return "blacklist" if cx.dice.chance(0.2) else None
""",
}


OVERRIDES = ["unplanned_tasks", "spanning_copies", "unordered_waits", "refused_assignments", "shortened_searches"]


def draw(dice):
    choice = dice.choice
    hubs = choice([1, 1, 1, 1, 3])
    nodes = hubs + dice.randint(2, 7)

    def sometimes(chance, text):
        return text if dice.random() < chance else ""

    def fault(kind, target):
        lasts = sometimes(0.8, f', lasts = "{dice.randint(500, 15_000)}ms"')
        return f'{{ kind = "{kind}", target = "{target}", at = "{dice.randint(3_000_000, 30_000_000)}us"{lasts} }}'

    faults = [fault(choice(["crash", "crash", "pause"]), dice.randrange(hubs, nodes)) for _ in range(choice([0, 0, 2, 4]))]
    faults += [fault(choice(["crash", "crash", "pause"]), "hub") for _ in range(choice([0, 0, 1]))]
    kinds = [f"{{ cores = {choice([1, 2])}, cores_to = {choice([2, 4])}, speed = {choice([0.5, 1.0, 4.0])} }}" for _ in range(2)]
    saboteur = f'{{ kind = "{choice(["independent", "colluding", "whitewashing", "lazy", "slow"])}", share = 0.4 }}'
    shapes = [
        "tasks = 1",
        "tasks = 4",
        'jobs = "jobs.swf"',
        'workflow = { shape = "fork-join", width = 3, data = "10MB" }',
        'workflow = { shape = "layers", layers = 2, width = 2 }',
        'workflow = { shape = "file", file = "graph.csv", times = "times.csv" }',
    ]
    scenario = f"""
protocol = "scheduler"
run = {{ duration = "{choice([35, 90])}s", warmup = "{choice([0, 0, 4, 15])}s" }}
cluster = {{ nodes = {nodes}, start = {{ distribution = "uniform", to = "2s" }} }}
network = {{ latency = {{ distribution = "uniform", from = "1ms", to = "200ms" }}, loss = {choice([0.0, 0.0, 0.1])} }}
{sometimes(0.3, 'disk.sync = "150ms"')}
cpu.discipline = "{"processor-sharing" if nodes == 5 else "first-come"}"
fault = [{", ".join(faults)}]
{sometimes(0.3, '''command = [{ at = "7s", to = 0, what = { Cancel = { user = 0, task = 0 } } }]''')}
{sometimes(0.06, 'policy.trust = "harsh.py:Harsh"')}

[params]
replicas = {hubs}
log = {{ heartbeat = "500ms", timeout_min = "1500ms", timeout_max = "3s" }}
{sometimes(0.2, "hubs_compute = true")}
{sometimes(0.3 * (hubs == 1), "durable = false")}
{sometimes(0.5, f"saboteur = [{saboteur}]")}
anonymous = true
validation = "{choice(["none", "none", "quorum", "m-first", "credibility", "credibility"])}"
spot_checks = 0.4
node = "{choice(["least-loaded", "best-fit", "random"])}"
dag = "{choice(["none", "heft"])}"
heartbeat = "2s"
silence = "7s"
lease = "10s"
patience = "10s"
worker = [{", ".join(kinds)}]

[workload]
kind = "poisson"
every = "2s"
start = "3s"
count = {dice.randint(3, 10)}

[workload.command]
{choice(shapes)}
work = {{ distribution = "exponential", mean = "{choice([1, 3, 12])}s" }}
cores_to = {choice([1, 2])}
users = {choice([1, 3])}
retries = {choice([0, 2])}
ram = "{choice([0, 3])}GiB"
{sometimes(0.7, f'deadline = "{choice([4, 40])}s"')}
"""
    tariffs = ["idle_watts = 100\nbusy_watts = 250\nprice = 36", "busy_watts = 80\nprice = 7.2", "idle_watts = 30", ""]
    scenario += f'[[class]]\nname = "first"\ncount = {hubs + 1}\n{choice(tariffs)}\n[[class]]\nname = "rest"\n{choice(tariffs)}\n'
    return scenario.replace("run = {", "run = {" + sometimes(0.3, ' end_when = "all-done",'))


WORKLOADS = ["near", "far"]
CLASSES = ["first", "rest"]
BY_WORKLOAD = ["submitted", "late", "late_share", "wait_s", "response_s", "job_response_s"]


def draw_with_lines_and_data(dice):
    """Adds tasks that wait at their workers, inputs that lie elsewhere, a second workload, and the parts of metrics."""
    choice = dice.choice
    # The class `first` has the nodes 0 and 1.
    scenario = draw(dice).replace('"first"\ncount = 4', '"first"\ncount = 2')
    binding = choice(['params.binding = "push"', 'params.binding = "push"', 'policy.batch = "min-min"', "", ""])
    if "batch" in binding:
        scenario = re.sub("(?m)^(node|dag) = .*", "", scenario)
    if "push" in binding:
        scenario, binding = scenario.replace("[params]", '[params]\nbinding = "push"'), ""
    names = [f"{name}_{whole}" for name in WORKLOADS for whole in BY_WORKLOAD] + [f"{name}_utilisation" for name in CLASSES]
    charts = ", ".join(f'{{ name = "{name}", kind = "cdf", y = "{name}" }}' for name in names)
    data = f'input = "{choice([0, 1, 200])}MB"\noutput = "{choice([0, 50])}MB"'
    homes = ["offload = true", "offload = true", "holders = 1", "holders = 2", ""]
    far_home = choice(homes)
    scenario = scenario.replace("[params]", f"{binding}\nchart = [{charts}]\n[params]")
    scenario = scenario.replace("[workload]", '[[workload]]\nname = "near"')
    scenario = scenario.replace("[workload.command]", f"[workload.command]\n{data}\n{choice(homes)}")
    return f"""{scenario}
[[workload]]
name = "far"
kind = "poisson"
every = "2s"
start = "3s"
count = {dice.randint(3, 10)}
access = {{ distribution = "uniform", from = "10ms", to = "900ms" }}
to = "{choice(["hub", "3" if "replicas = 3" in scenario else "1"]) if "offload" in far_home else "hub"}"

[workload.command]
tasks = {choice([1, 3])}
work = {{ distribution = "exponential", mean = "{choice([1, 4])}s" }}
deadline = "{choice([3, 10])}s"
{data}
{far_home}
"""


def restricted(function, table, keep):
    """A metric of those rows of a table for which `keep` is true."""

    def of_part(run):
        part = copy.copy(run)
        part._tables = {table: run[table][keep(run[table])]}
        return function(part)

    return of_part


def parts_of_metrics():
    whole = definitions("scheduler")
    parts = {
        f"{name}_{metric}": restricted(whole[metric], "tasks", lambda tasks, position=position: tasks.workload == position)
        for position, name in enumerate(WORKLOADS)
        for metric in BY_WORKLOAD
    }
    parts["first_utilisation"] = restricted(whole["utilisation"], "workers", lambda workers: workers.node < 2)
    parts["rest_utilisation"] = restricted(whole["utilisation"], "workers", lambda workers: workers.node >= 2)
    return parts


def copies_have_one_row_each(run, _):
    assignments, attempts, tasks = run["assignments"].dropna(subset="task"), run["attempts"], run["tasks"]
    # After a pause, a deposed hub may report a copy that its successor has sent already.
    repeated = assignments[assignments.duplicated(["copy", "task", "node"])]
    assert repeated.at_ns.isin(run["nodes"].query("state == 'paused'").to_ns).all()
    assert attempts.from_ns.notna().all()
    lined_up = tasks.dropna(subset="line_to_ns")
    assert (lined_up.dispatched_ns <= lined_up.line_from_ns).all()
    assert set(zip(lined_up.task, lined_up.line_to_ns, strict=True)) <= set(zip(attempts.task, attempts.from_ns, strict=True))


def tasks_know_their_workload(run, _):
    jobs, requests = run["tasks"].drop_duplicates("job"), run["requests"]
    assert jobs.workload.notna().all()
    for job in jobs.itertuples():
        assert job.sent_ns in set(requests.began_ns[requests.workload == job.workload])


def tasks_are_conserved(run, row):
    tasks = run["tasks"]
    carried_over = (tasks.submitted_ns < run.warmup_ns) & ~((tasks.ended_ns < run.warmup_ns) & (tasks.outcome != "forgotten"))
    assert row.submitted + carried_over.sum() == row.validated + row.failed_tasks + row.cancelled + row.open
    assert tasks.task.is_unique


def shares_are_shares(run, row):
    assert row[["utilisation", "wasted", "error_rate"]].dropna().between(0, 1).all()


def compare_draws(tmp_path, draw, by_hand=None, parts=None):
    for number in DRAWS:
        (tmp_path / str(number)).mkdir()
        for name, text in FILES.items():
            (tmp_path / str(number) / name).write_text(text)
    by_hand = (by_hand or {}) | {"recomputed_tasks": test_lost_data_are_computed_again}
    by_hand |= dict.fromkeys(["jobs_formula", "error_formula"], test_formulas_take_the_share_of_whole_workers)
    by_hand |= {"longest_line": test_the_longest_line_has_the_tasks_without_a_core}
    by_hand |= {"task_failure_cause": test_a_failed_task_has_its_cause}
    by_hand |= dict.fromkeys(OVERRIDES, test_decisions_that_pass_a_policy_by_are_counted)
    laws = [tasks_are_conserved, shares_are_shares, copies_have_one_row_each, tasks_know_their_workload]
    compare(tmp_path, "scheduler", draw, by_hand, laws, parts)


def test_all_metrics_follow_from_the_raw_tables(tmp_path):
    compare_draws(tmp_path, draw, by_hand={"local_share": test_they_also_follow_with_lines_and_data})


def test_they_also_follow_with_lines_and_data(tmp_path):
    compare_draws(tmp_path, draw_with_lines_and_data, parts=parts_of_metrics())


# Ten tasks of 2 s, at 10 s, 20 s, ... 100 s, on four workers.
PLAIN = """
protocol = "scheduler"
run = { duration = "200s", seeds = 1 }
cluster.nodes = 5
network.latency = "1us"
disk.sync = "0s"
params.validation = "none"
workload = { kind = "constant", every = "10s", count = 10, command.work = "2s" }
"""


@pytest.fixture
def run_plain(tmp_path_factory):
    """Runs `PLAIN` with other values, whose keys have `__` for a dot."""

    def run(**sets):
        folder = tmp_path_factory.mktemp("plain")
        (folder / "plain.toml").write_text(PLAIN)
        sets = {key.replace("__", "."): value for key, value in sets.items()}
        with warnings.catch_warnings(action="ignore"):
            return seedbed.run(folder / "plain.toml", set=sets, jobs=1, out=folder / "out", report=False, progress=False)

    return run


@pytest.fixture
def figures(run_plain):
    return lambda **sets: run_plain(**sets).runs.iloc[0]


def test_utilisation_counts_all_live_workers(figures):
    for policy in ["least-loaded", "round-robin"]:
        assert figures(params__node=policy).utilisation == approx(20 / 800)
    assert figures(cluster__nodes=9).utilisation == approx(20 / 1600)
    assert figures(params__hubs_compute=True).utilisation == approx(20 / 1000)
    assert figures(run__warmup="55s").utilisation == approx(10 / (4 * 145))
    for kind in ["pause", "crash"]:
        assert figures(fault=[{"kind": kind, "target": "4", "at": "150s"}]).utilisation == approx(20 / 750)


def test_energy_and_cost_follow_the_busy_cores(run_plain):
    # Four cores at 100 to 200 W are up for 100 s, and two of them are busy from 10 s to 60 s. The price is 0.01 a second.
    one = {
        "cluster__nodes": 2,
        "run__duration": "100s",
        "params__worker": [{"cores": 4}],
        "workload__count": 1,
        "workload__command": {"tasks": 2, "work": "50s"},
        "class": [{"name": "machines", "idle_watts": 100, "busy_watts": 200, "price": 36}],
    }

    def bill(**sets):
        return list(run_plain(**one, **sets).runs.iloc[0][["energy_j", "cost_busy", "cost_live"]])

    assert bill() == approx([12_500, 0.25, 1], rel=1e-5)
    assert bill(run__warmup="40s") == approx([7_000, 0.1, 0.6], rel=1e-5)
    for kind in ["pause", "crash"]:
        assert bill(fault=[{"kind": kind, "target": "1", "at": "30s"}]) == approx([4_000, 0.1, 0.3], rel=1e-5)


def test_imbalance_compares_busy_time_per_core(figures):
    # In turns, the four workers get 3, 3, 2 and 2 tasks of 2 s.
    assert figures(params__node="round-robin").imbalance == approx((6 - 4) / 5)
    # Each of two workers gets five, so they are busy for 10 s and for 2.5 s per core.
    unequal = figures(params__node="round-robin", cluster__nodes=3, params__worker=[{"cores": 1}, {"cores": 4}])
    assert unequal.imbalance == approx((10 - 2.5) / 6.25)
    assert unequal[["energy_j", "cost_busy", "cost_live"]].isna().all()


@pytest.mark.parametrize("cpu", [{}, {"cpu__discipline": "processor-sharing"}, {"cpu__speed": 2.0}])
def test_a_revoked_copy_frees_its_core(run_plain, cpu):
    cancel = [{"at": "15s", "to": 0, "what": {"Cancel": {"user": 0, "task": 0}}}]
    results = run_plain(cluster__nodes=2, workload__count=2, workload__command__work="100s", command=cancel, **cpu)
    assert results.runs.makespan_s[0] == approx(10 + 100 / cpu.get("cpu__speed", 1), abs=1e-3)
    assert not results.warnings


def test_a_policy_keeps_a_metric_whose_name_the_protocol_has_taken_later(folder):
    source = """
    import seedbed
    from seedbed.policy import NodePolicy

    class Mine(NodePolicy):
        imbalance = seedbed.Samples("the number of candidates")
        energy_j = seedbed.Counter("decisions")

        def choose(self, cx, task, workers):
            self.imbalance.add(len(workers))
            self.energy_j.add()
            return workers[0]
    """
    folder.write("mine.py", source)
    sweep = (
        'sweep = [{ key = "policy.node", values = ["least-loaded", "mine.py:Mine"] }]\nclass = [{ name = "a", busy_watts = 9 }]'
    )
    folder.write("mine.toml", PLAIN + sweep)
    runs = folder.run("--no-report", "--set", "run.warmup=35s").runs[["imbalance.n", "imbalance.mean", "energy_j"]]
    assert list(runs.iloc[1]) == [7, 4, 7]
    assert runs.iloc[0][["imbalance.mean", "energy_j"]].isna().all()


def test_a_policy_keeps_a_metric_whose_name_a_workload_could_have(folder):
    source = """
    import seedbed
    from seedbed.policy import NodePolicy

    class Mine(NodePolicy):
        urgent_wait_s = seedbed.Counter("decisions")

        def choose(self, cx, task, workers):
            self.urgent_wait_s.add()
            return workers[0]
    """
    folder.write("mine.py", source)
    more = """
    sweep = [{ key = "policy.node", values = ["least-loaded", "mine.py:Mine"] }]
    chart = [{ name = "both", kind = "scatter", x = "urgent_wait_s", y = "urgent_response_s" }]
    """
    folder.write("mine.toml", PLAIN.replace("workload = {", 'workload = { name = "urgent",') + more)
    runs = folder.run("--no-report").runs
    assert list(runs.urgent_wait_s.fillna(-1)) == [-1, 10]
    assert list(runs["urgent_response_s.mean"]) == approx([2, 2], abs=1e-4)


def test_lost_data_are_computed_again(figures):
    # The first task ends at 12 s on worker 1, which crashes while it sends the data.
    chain = {"workload__count": 1, "workload__command__workflow": {"shape": "chain", "length": 2, "data": "1GB"}}
    chain |= {"params__node": "round-robin", "params__heartbeat": "1s", "params__silence": "5s"}
    assert figures(**chain).recomputed_tasks == 0
    row = figures(**chain, fault=[{"kind": "crash", "target": "1", "at": "13s"}])
    assert (row.recomputed_tasks, row.validated) == (1, 2)


@pytest.mark.parametrize(
    ("keys", "assigned"),
    [
        ('command.tasks = 2, command.work = "20s"', [0]),
        ('command.tasks = 2, command.work = "20s", command.offload = true, command.input = "1GB"', [0, 1]),
    ],
    ids=["in the line", "uploading"],
)
def test_a_copy_that_is_cancelled_before_it_begins_has_no_attempt(tmp_path, keys, assigned):
    scenario = PLAIN.replace('count = 10, command.work = "2s"', f"count = 1, {keys}").replace("nodes = 5", "nodes = 2")
    scenario += f'params.binding = "push"\nparams.worker = [{{ cores = {len(assigned)} }}]\n'
    scenario += 'command = [{ at = "11s", to = 0, what = { Cancel = { user = 0, task = 1 } } }]'
    results, run = run_with_tables(tmp_path, scenario)
    assert list(run["assignments"].task) == assigned
    assert list(run["attempts"].task) == [0]
    assert list(run["tasks"].sort_values("task").dispatched_ns.notna()) == [True, False]
    assert [float(row["value"]) for row in results.rows("samples") if row["metric"] == "wait_s"] == approx([0, 1], abs=1e-3)


def test_busy_time_is_work_over_speed(tmp_path):
    unequal = PLAIN.replace("command.work", "command.tasks = 9, command.cores_to = 2, command.work")
    results, run = run_with_tables(tmp_path, unequal + "params.worker = [{ cores = 2, speed = 0.5 }, { cores = 4, speed = 4.0 }]")
    copies = run["attempts"][["task", "node"]].merge(run["tasks"]).merge(run["nodes"][["node", "speed"]].drop_duplicates())
    assert len(copies) == 90
    assert results.runs.utilisation[0] * 12 * 200 == approx((copies.cores * copies.work_ns / copies.speed).sum() / 1e9)


@pytest.mark.parametrize("speed", [0.5, 4.0])
def test_work_and_speed_cancel_out(figures, speed):
    for validation, wasted in [("none", 0), ("districloud", 2 / 3)]:
        row = figures(params__worker=[{"speed": speed}], workload__command__work=f"{2 * speed}s", params__validation=validation)
        assert (row.wasted, row["response_s.mean"]) == approx((wasted, 2), abs=1e-4)


def test_only_the_accepted_answer_is_of_use(figures):
    row = figures(params__saboteur=[{"kind": "lazy", "nodes": [1]}], params__ties="lowest")
    assert (row.jobs_per_task, row.wasted) == approx((2, 0), abs=1e-6)


def test_a_task_that_fails_before_its_deadline_is_late(figures):
    liars = [{"kind": "independent", "share": 1.0}]
    row = figures(params__validation="quorum", params__saboteur=liars, workload__command__deadline="1h")
    assert (row.failed_tasks, row.late, row.wasted) == (10, 10, 1)


def test_a_task_that_only_looks_late_at_the_warm_up_hides_no_late_one(tmp_path):
    # The first output is back after 3 s. The hub hears of it only after the deadline, and after the warm-up.
    scenario = """
protocol = "tasks"
cluster.nodes = 3
run = { duration = "60s", warmup = "15s", seeds = 1 }
policy.trust = "none"
network = { latency = "10ms", uplink = "1Gbit/s" }
params.worker = [{ tags = ["device"] }, { tags = ["server"] }]
fault = [{ kind = "cut", from = "2", to = "0", at = "4s", lasts = "14s" }]

[[workload]]
kind = "constant"
every = "1s"
start = "2s"
count = 1
to = "1"
command = { work = "3s", deadline = "8s", offload = true, output = "1MB", tags = ["server"] }

[[workload]]
kind = "constant"
every = "1s"
start = "30s"
count = 2
to = "0"
command = { work = "3s", deadline = "1s" }
"""
    results, _ = run_with_tables(tmp_path, scenario)
    assert results.runs.late[0] == 2


@pytest.mark.parametrize("paused", [1, 2])
def test_a_job_frees_its_further_workers_when_the_hub_gives_it_up(tmp_path, paused):
    # The first job spans both workers. The second one gets the worker that is left.
    (tmp_path / "jobs.swf").write_text("".join(job + " -1" * 13 + "\n" for job in ["1 0 0 500 2", "2 1 0 500 1"]))
    scenario = PLAIN.replace('command.work = "2s"', 'command.jobs = "jobs.swf"').replace("nodes = 5", "nodes = 3")
    scenario += f'params.queue = "first-fit"\nfault = [{{ kind = "pause", target = "{paused}", at = "15s" }}]'
    results, run = run_with_tables(tmp_path, scenario)
    assert not results.rows("violations")
    assert definitions("scheduler")["utilisation"](run) == approx((190 + 5) / (200 + 15))


def test_a_failed_task_has_its_cause(figures):
    too_large = figures(workload__command__cores=64, params__patience="5s")
    assert too_large.failed_tasks > 0 and too_large.task_failure_cause == "no worker could take it within `patience`"


def test_the_longest_line_has_the_tasks_without_a_core(figures):
    assert figures(cluster__nodes=2, params__binding="push", workload__count=1, workload__command__tasks=7).longest_line == 6
    assert figures(cluster__nodes=2, workload__command__tasks=7).longest_line == 0


def test_decisions_that_pass_a_policy_by_are_counted(figures, tmp_path):
    assert list(figures()[OVERRIDES]) == [0] * len(OVERRIDES)
    # No worker has registered when the first chain arrives.
    late_workers = [{"kind": "crash", "target": "1..4", "at": "0s", "lasts": "15s"}]
    chain = {"shape": "chain", "length": 3}
    assert figures(params__dag="heft", workload__command__workflow=chain, fault=late_workers).unplanned_tasks == 3
    # Of three tasks for one core, two wait in its line.
    pushed = figures(cluster__nodes=2, params__binding="push", params__queue="sjf", workload__command__tasks=3)
    assert pushed.unordered_waits == 2 * 10
    (tmp_path / "jobs.swf").write_text("".join(job + " -1" * 13 + "\n" for job in ["1 0 0 5 3", "2 1 0 5 1"]))
    results, _ = run_with_tables(tmp_path, PLAIN.replace('command.work = "2s"', 'command.jobs = "jobs.swf"'))
    assert results.runs.spanning_copies[0] == 1


def test_counts_outlast_the_hub(figures):
    crash = {"kind": "crash", "target": "0", "at": "51s"}
    counts = ["submitted", "validated", "open"]
    assert list(figures(fault=[crash])[counts]) == [5, 4, 1]
    assert list(figures(fault=[crash | {"lasts": "2s"}], params__durable=False)[counts]) == [10, 9, 1]
    assert list(figures(fault=[crash | {"lasts": "2s"}], run__warmup="52s")[counts]) == [5, 6, 0]


def test_a_workflow_is_compared_with_the_true_speed(figures):
    row = figures(workload__command__workflow={"shape": "chain", "length": 2}, cpu__speed=2.0)
    assert list(row[["slr.mean", "speedup.mean", "efficiency.mean"]]) == approx([1, 1, 1 / 4], abs=1e-4)


def test_formulas_take_the_share_of_whole_workers(figures):
    # One of four lies. Two of three answers are wrong with 3p^2 - 2p^3, and the first two differ with 2p(1 - p).
    row = figures(params__validation="m-first", params__saboteur=[{"kind": "colluding", "share": 0.3}])
    assert (row.error_formula, row.jobs_formula) == approx((5 / 32, 2 + 3 / 8))


def test_the_seed_draws_the_saboteurs(run_plain):
    # One worker gets all tasks, and is the saboteur in a quarter of the runs. The tolerance is three standard errors.
    liars = [{"kind": "colluding", "share": 0.25}]
    runs = run_plain(params__saboteur=liars, run__seeds=100, run__duration="15s").runs
    assert runs.error_rate.mean() == approx(0.25, abs=0.13)


@pytest.mark.parametrize("hubs", [1, 3])
def test_submissions_reach_a_hub(run_plain, hubs):
    results = run_plain(params__replicas=hubs, workload__every="1s", run__duration="20s", strict=True)
    assert list(results.runs.iloc[0][["failed", "validated"]]) == [0, 10]
    assert not results.warnings


@pytest.mark.parametrize(
    ("sets", "warning"),
    [
        ({"cpu__cores": 8, "params__worker": [{"cores": 2}]}, "`cpu.cores` gives a worker no more tasks"),
        ({"cpu__speed": 2.0, "params__worker": [{"cores": 4}]}, "share one core"),
        ({"cpu__speed": 2.0, "params__worker": [{"speed": 4.0}]}, "replaces the speed"),
        (
            {
                "cpu__cores": 2,
                "params__worker": [{"cores": 4}],
                "command": [{"at": "11s", "to": 0, "what": {"Cancel": {"user": 0, "task": 0}}}],
            },
            "a revoked copy has kept computing",
        ),
        ({"class": [{"name": "some", "count": 3, "busy_watts": 1}]}, "`energy_j` has no value"),
        ({"class": [{"name": "some", "count": 3, "price": 1}]}, "has no `price`"),
        ({"policy__queue": "fair"}, "only one user"),
        ({"params__saboteur": [{"kind": "colluding", "share": 0.1}]}, "selects no worker"),
        ({"workload__to": "1", "check": [{"eventually": "all-validated"}], "run__heal": "1s"}, "all-validated"),
    ],
)
def test_what_has_no_effect_gives_a_warning(run_plain, sets, warning):
    assert warning in str(run_plain(**sets).warnings)


OTHER_VALUES = {"overlap": 2, "matches": 3, "quorum": 3, "quota": 1, "threshold": 0.9, "confidence": 0.6, "prior": 0.5}
OTHER_VALUES |= {
    "spot_checks": 0.8,
    "blacklist": False,
    "weight": 2.0,
    "audits": 0.9,
    "memory": 0.1,
    "absolute": 9,
    "relative": 0.5,
}
OTHER_VALUES |= {
    "aging": "1s",
    "active": 1,
    "choices": 1,
    "plan_times": 1,
    "phi": 1,
    "window": 2,
    "deviation": "9s",
    "pause": "9s",
}
READ_BY = {
    "none": [],
    "districloud": ["overlap", "threshold"],
    "m-first": ["matches"],
    "quorum": ["overlap"],
    "boinc-adaptive": ["quorum", "quota"],
    "credibility": ["confidence", "prior", "spot_checks", "blacklist"],
    "beta-reputation": ["threshold", "weight", "audits", "memory"],
}


@pytest.mark.parametrize("validation", READ_BY)
def test_unused_keys_are_named_and_change_no_figure(run_plain, validation):
    used = {f"params__{key}": OTHER_VALUES[key] for key in READ_BY[validation]}
    unused = {f"params__{key}": value for key, value in OTHER_VALUES.items() if key not in READ_BY[validation]}
    unused["params__anonymous"] = True
    busy = {
        "params__validation": validation,
        "params__saboteur": [{"kind": "colluding", "share": 0.25, "rate": 0.5}],
        "workload__command__tasks": 5,
        "fault": [{"kind": "crash", "target": "1", "at": "51s"}],
    }
    before, after = run_plain(**busy, **used), run_plain(**busy, **used, **unused)
    assert after.runs.drop(columns="digest").equals(before.runs.drop(columns="digest"))
    assert {key for key in used | unused if f"`{key.replace('__', '.')}`" in str(after.warnings)} == set(unused)


def test_the_validation_of_a_task_uses_the_keys_of_the_hub(run_plain):
    results = run_plain(workload__command__validation="m-first", params__matches=3)
    assert results.runs.jobs_per_task[0] == 3
    assert results.runs.jobs_formula.isna().all()
    assert not results.warnings


def test_servers_of_functions_keep_their_counts_through_crashes(tmp_path):
    scenario = """
        protocol = "functions"
        run = { duration = "15s", warmup = "3500ms" }
        cluster.nodes = 3
        params.workers = 1
        workload = { kind = "constant", every = "1s", count = 10, to = "1" }
        fault = [{ kind = "crash", target = "0", at = "12s", lasts = "1s" }]
    """
    results, _ = run_with_tables(tmp_path, scenario)
    assert list(results.runs.iloc[0][["server_completed.n", "server_completed.max"]]) == [1, 7]


def printed(folder, *arguments):
    return subprocess.run(
        [sys.executable, "-m", "seedbed", *arguments], cwd=folder, capture_output=True, text=True, check=True
    ).stdout


def test_the_listing_shows_nested_keys(tmp_path):
    listing = printed(tmp_path, "list", "scheduler")
    assert all(f"  {key} " in listing for key in ['kind = "on-off"', "lies", "share", 'shape = "chain"'])
