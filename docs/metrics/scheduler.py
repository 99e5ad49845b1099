"""The metrics of the scheduler, defined on the raw tables that scheduler.md describes."""

from __future__ import annotations

import functools
import graphlib
import itertools
import math
from collections.abc import Hashable

import pandas as pd
from raw_run import Run, Samples

SECOND = 1e9
SECONDS_PER_HOUR = 3600
SLOWDOWN_WORK_MIN = 10 * SECOND


def submitted(run: Run) -> float:
    """Tasks that the hub accepted from clients."""
    return len(_measured(run, run["tasks"], "submitted_ns"))


def validated(run: Run) -> float:
    """Tasks with an accepted answer."""
    return len(_ended_as(run, "validated"))


def failed_tasks(run: Run) -> float:
    """Tasks that failed."""
    return len(_ended_as(run, "failed"))


def cancelled(run: Run) -> float:
    """Tasks that users cancelled."""
    return len(_ended_as(run, "cancelled"))


def open(run: Run) -> float:
    """Tasks that are unfinished at the end of the run, or that the hub forgot before their end."""
    return int(run["tasks"].outcome.isin(["open", "forgotten"]).sum())


def makespan_s(run: Run) -> float | None:
    """From the start of the first response time, also in a warm-up, to the end of the last. A lower bound if tasks are open."""
    tasks = _responses(run)
    if tasks.empty:
        return None
    return float((run.end_ns if open(run) else tasks.back_ns.max()) - tasks.began_ns.min()) / SECOND


def throughput(run: Run) -> float | None:
    """`validated` per second of the measured part of the makespan."""
    makespan = makespan_s(run)
    if makespan is None:
        return None
    in_warm_up = max(0, run.warmup_ns - _responses(run).began_ns.min()) / SECOND
    return _ratio(validated(run), max(0, makespan - in_warm_up))


def wait_s(run: Run) -> Samples:
    """From the moment when a task can run until it is sent to a worker, plus its time in that worker's line."""
    tasks = _waits(run)
    waits = tasks.until_ns - tasks.ready_ns + (tasks.line_to_ns - tasks.line_from_ns).fillna(0)
    return _samples(run, waits / SECOND, tasks.line_to_ns.fillna(tasks.until_ns), tasks.dispatched_ns.notna())


def queue_length(run: Run) -> float | None:
    """The mean over time of the tasks that wait, at the hub or in the line of a worker."""
    return _ratio(_core_time(_waiting(run), run.warmup_ns), max(0, run.end_ns - run.warmup_ns) / SECOND)


def queue_length_now(run: Run) -> pd.Series:
    """The tasks that wait, at the hub or in the line of a worker."""
    level: pd.Series = pd.concat([pd.Series({0.0: 0.0}), _level(run, _waiting(run), "cores")])
    return level


def response_s(run: Run) -> Samples:
    """From the submission of a task to its accepted answer; with `offload`, from its client and back."""
    tasks = _responses(run)
    return _samples(run, tasks.response_ns / SECOND, tasks.ended_ns, tasks.outcome == "validated")


def job_response_s(run: Run) -> Samples:
    """The longest response time among the tasks of one submission. The first task that ends without an answer censors it."""
    tasks = _responses(run)
    tasks["censored_ns"] = tasks.ended_ns.where(tasks.outcome != "validated").groupby(tasks.job).transform("min")
    jobs = tasks[~(tasks.ended_ns > tasks.censored_ns)].groupby("job")[["response_ns", "ended_ns", "censored_ns"]].max()
    return _samples(run, jobs.response_ns / SECOND, jobs.ended_ns, jobs.censored_ns.isna())


def local_share(run: Run) -> float | None:
    """Of the tasks with `holders` or `offload`, the share whose first worker had their input."""
    holders = run["holders"].astype(float)
    first = _measured(run, _copies(run).sort_values("at_ns", kind="stable").drop_duplicates("task"), "at_ns")
    return _ratio(len(first.merge(holders, on=["task", "node"])), first.task.isin(holders.task).sum())


def slowdown(run: Run) -> Samples:
    """Response time over work, where work counts as at least 10 s and the result as at least 1."""
    tasks = _slowdowns(run)
    return _samples(run, tasks.slowdown, tasks.ended_ns, tasks.outcome == "validated")


def late(run: Run) -> float:
    """Tasks without an accepted answer at their deadline. One that fails earlier is late from then on."""
    tasks = _responses(run).dropna(subset="deadline_ns")
    allowed = tasks.deadline_ns - tasks.submitted_ns
    is_late = (tasks.response_ns > allowed) | ~tasks.outcome.isin(["validated", "open"])
    tasks["known_ns"] = (tasks.began_ns + allowed).clip(tasks.submitted_ns, tasks.ended_ns)
    return len(_measured(run, tasks[is_late], "known_ns"))


def late_share(run: Run) -> float | None:
    """Of the tasks with a deadline that have ended or are late, the share that is `late`."""
    tasks = _measured(run, _responses(run).dropna(subset="deadline_ns"), "ended_ns")
    is_late = (tasks.response_ns > tasks.deadline_ns - tasks.submitted_ns) | ~tasks.outcome.isin(["validated", "open"])
    return _ratio(is_late.sum(), (is_late | (tasks.outcome == "validated")).sum())


def jain(run: Run) -> float | None:
    """Jain's fairness index of the users' mean slowdowns. It is unknown if a slowdown is censored."""
    tasks = _measured(run, _slowdowns(run), "ended_ns")
    means = tasks.groupby("user").slowdown.mean()
    if len(means) > 1 and (tasks.outcome != "validated").any():
        return None
    return _ratio(means.sum() ** 2, len(means) * (means**2).sum())


def utilisation(run: Run) -> float | None:
    """Share of the core-seconds of live workers (up, not paused) that copies occupied."""
    busy, live = (_core_time(_unpaused(run, rows), run.warmup_ns) for rows in (_busy(run), run["workers"]))
    return _ratio(busy, live)


def memory_utilisation(run: Run) -> float | None:
    """Share of the memory of live workers that copies occupied, over time."""
    in_bytes = (run[name].assign(cores=run[name].ram_bytes) for name in ("attempts", "workers"))
    busy, live = (_core_time(_unpaused(run, rows), run.warmup_ns) for rows in in_bytes)
    return _ratio(busy, live)


def utilisation_now(run: Run) -> pd.Series:
    """Share of the cores of live workers that copies occupy."""
    levels = {name: _level(run, _unpaused(run, rows), "cores") for name, rows in [("busy", _busy(run)), ("live", run["workers"])]}
    cores = pd.DataFrame(levels).sort_index().ffill().fillna(0)
    return (cores.busy / cores.live).fillna(0)


def workers_now(run: Run) -> pd.Series:
    """Workers that are registered at the hub."""
    registrations = run["registrations"]
    # A run may end at the very moment of a removal.
    changes = registrations.groupby("from_ns").size().sub(registrations.groupby("to_ns").size(), fill_value=0)
    return changes.sort_index().cumsum().astype(float)


def wasted(run: Run) -> float | None:
    """Share of the core-seconds of copies that did not go to a task's first copy with the accepted answer."""
    attempts = run["attempts"].copy()
    attempts["decided_ns"] = attempts.task.map(run["tasks"].set_index("task").ended_ns)
    attempts = attempts[attempts.to_ns.notna() | attempts.decided_ns.notna() | attempts.task.isna()].fillna({"to_ns": run.end_ns})
    is_vote = (attempts.outcome == "answered") & attempts.task.notna() & ~(attempts.decided_ns < attempts.to_ns)
    # The first row of a copy is that of the worker that computes it.
    accepted = attempts[is_vote].drop_duplicates(["copy", "to_ns"]).merge(run["supporters"], on=["task", "node"])
    first = accepted.sort_values("to_ns", kind="stable").drop_duplicates("task")
    attempts["is_useful"] = attempts.set_index(["copy", "to_ns"]).index.isin(first.set_index(["copy", "to_ns"]).index)
    # Only the end of its task tells whether an answer was of use.
    attempts["known_ns"] = attempts.decided_ns.where(is_vote, attempts.to_ns)
    known = _unpaused(run, _measured(run, attempts, "known_ns"))
    return _ratio(_core_time(known[~known.is_useful]), _core_time(known))


def jobs_per_task(run: Run) -> float | None:
    """Assigned copies per validated task, without spot-checks."""
    return _ratio(_measured_copies(run), validated(run))


def jobs_with_checks_per_task(run: Run) -> float | None:
    """Assigned copies and spot-checks per validated task."""
    return _ratio(_measured_copies(run) + spot_checks(run), validated(run))


def spot_checks(run: Run) -> float:
    """Spot-checks that workers got."""
    return int(_measured(run, run["assignments"], "at_ns").task.isna().sum())


def error_rate(run: Run) -> float | None:
    """Share of accepted answers that are wrong."""
    return _ratio((_ended_as(run, "validated").answer == "wrong").sum(), validated(run))


def blacklisted(run: Run) -> float:
    """Saboteurs that the hub blacklisted."""
    return int(_measured(run, _blacklistings(run), "at_ns").node.isin(_saboteurs(run)).sum())


def blacklisted_falsely(run: Run) -> float:
    """Honest workers that the hub blacklisted."""
    return len(_measured(run, _blacklistings(run), "at_ns")) - blacklisted(run)


def time_to_blacklist_s(run: Run) -> Samples:
    """From the first registration of a saboteur's identity until the hub blacklists it."""
    registrations = run["registrations"]
    joined = registrations[registrations.node.isin(_saboteurs(run))].groupby("identity").from_ns.min()
    barred = run["blacklistings"].groupby("identity").at_ns.min().reindex(joined.index)
    return _durations(run, joined, barred, barred.notna())


def workers_lost(run: Run) -> float:
    """How often the hub removed a worker that was silent, left or started again."""
    return len(_measured(run, run["registrations"].query("outcome == 'removed'"), "to_ns"))


def recovery_s(run: Run) -> Samples:
    """From the crash of a worker until the hub assigns its task again, unless other copies validate it first."""
    lost = run["attempts"].query("outcome == 'crashed'")[["task", "to_ns"]].merge(run["tasks"], on="task")
    lost = lost[~(lost.ended_ns <= lost.to_ns)]
    later = lost.reset_index().merge(_copies(run), on="task").query("at_ns >= to_ns")
    lost = lost.assign(again_ns=later.groupby("index").at_ns.min())
    # A further crash before that assignment belongs to the same recovery.
    lost = lost.sort_values("to_ns").drop_duplicates(["task", "again_ns"])
    lost = lost[lost.again_ns.notna() | (lost.outcome != "validated")]
    return _durations(run, lost.to_ns, lost.again_ns.fillna(lost.ended_ns), lost.again_ns.notna())


def messages_per_task(run: Run) -> float | None:
    """Messages sent to other nodes per validated task."""
    messages = _measured(run, run["messages"], "at_ns")
    return _ratio((messages["from"] != messages["to"]).sum(), validated(run))


def workflow_makespan_s(run: Run) -> Samples:
    """From the start of the response times of a workflow to the end of the last one."""
    flows = _workflows(run)
    return _samples(run, flows.makespan_ns / SECOND, flows.ended_ns, flows.is_done)


def slr(run: Run) -> Samples:
    """The makespan of a workflow over the work on its longest path at the best speed."""
    flows = _workflows(run)
    return _samples(run, flows.makespan_ns / flows.path_ns, flows.ended_ns, flows.is_done)


def speedup(run: Run) -> Samples:
    """The time of all work of a workflow on the best core, over the makespan of the workflow."""
    flows = _workflows(run)
    return _rates(run, flows, flows.serial_ns / flows.makespan_ns)


def efficiency(run: Run) -> Samples:
    """`speedup` divided by the cores of the workers that were registered during the workflow."""
    flows = _workflows(run)
    return _rates(run, flows, flows.serial_ns / flows.makespan_ns / flows.cores)


def workflows_failed(run: Run) -> float | None:
    """Workflows with a task that failed or was cancelled."""
    tasks = run["tasks"].dropna(subset="workflow")
    failures = tasks[tasks.outcome.isin(["failed", "cancelled"])].groupby("workflow")[["ended_ns"]].min()
    return None if tasks.empty else len(_measured(run, failures, "ended_ns"))


def imbalance(run: Run) -> float | None:
    """Degree of imbalance: (max - min) / mean of the workers' busy times, each in core-seconds per core."""
    busy = _bills(run).busy_s
    return _ratio(busy.max() - busy.min(), busy.mean()) if len(busy) else None


def energy_j(run: Run) -> float | None:
    """Energy of live workers: from `idle_watts` to `busy_watts` of their class, by the share of busy cores."""
    bills = _bills(run)
    idle, busy = bills.idle_watts.fillna(0), bills.busy_watts.fillna(bills.idle_watts)
    return _sum(idle * (bills.live_s - bills.busy_s) + busy * bills.busy_s)


def cost_busy(run: Run) -> float | None:
    """Busy hours of the workers, per core, times the `price` of their class."""
    bills = _bills(run)
    return _sum(bills.price * bills.busy_s / SECONDS_PER_HOUR)


def cost_live(run: Run) -> float | None:
    """Live hours of the workers, busy or not, times the `price` of their class."""
    bills = _bills(run)
    return _sum(bills.price * bills.live_s / SECONDS_PER_HOUR)


def _sum(values: pd.Series) -> float | None:
    return float(values.sum()) if values.notna().any() else None


@functools.lru_cache(maxsize=1)
def _busy(run: Run) -> pd.DataFrame:
    """The intervals in which a worker has a constant number of busy cores. Copies that share cores need more than there are."""
    attempts = run["attempts"].fillna({"to_ns": run.end_ns})
    rows = []
    for node, cores, began, ended in run["workers"][["node", "cores", "from_ns", "to_ns"]].fillna(run.end_ns).to_numpy():
        own = attempts[(attempts.node == node) & attempts.from_ns.between(began, ended, inclusive="left")]
        level = _level(run, own, "cores").clip(upper=cores)
        for busy, (since, until) in zip(level, itertools.pairwise([*level.index, ended]), strict=True):
            rows.append([node, busy, busy / cores, since, until])
    return pd.DataFrame(rows, columns=["node", "cores", "share", "from_ns", "to_ns"], dtype=float)


def _bills(run: Run) -> pd.DataFrame:
    """The seconds and the tariff of each node that has been a live worker since the warm-up."""

    def seconds(intervals: pd.DataFrame) -> pd.Series:
        parts = _unpaused(run, intervals[["node", "share", "from_ns", "to_ns"]])
        length = (parts.to_ns - parts.from_ns.clip(lower=run.warmup_ns)).clip(lower=0)
        return (parts.share * length / SECOND).groupby(parts.node).sum()

    live, busy = seconds(run["workers"].assign(share=1)), seconds(_busy(run))
    bills = pd.DataFrame({"live_s": live, "busy_s": busy}).astype(float).fillna(0)
    return bills[bills.live_s > 0].join(run["tariffs"].set_index("node").astype(float))


def _measured(run: Run, rows: pd.DataFrame, time: str) -> pd.DataFrame:
    """The rows whose time is not in the warm-up."""
    return rows[rows[time] >= run.warmup_ns]


def _ratio(part: float, whole: float) -> float | None:
    return part / whole if whole else None


def _samples(run: Run, values: pd.Series, ended: pd.Series, is_whole: pd.Series) -> Samples:
    is_measured = ended.fillna(run.end_ns) >= run.warmup_ns
    return Samples(values[is_measured & is_whole], values[is_measured & ~is_whole])


def _durations(run: Run, began: pd.Series, ended: pd.Series, is_whole: pd.Series) -> Samples:
    return _samples(run, (ended.fillna(run.end_ns) - began) / SECOND, ended, is_whole)


def _ended_as(run: Run, outcome: str) -> pd.DataFrame:
    tasks = run["tasks"]
    return _measured(run, tasks[tasks.outcome == outcome], "ended_ns")


def _copies(run: Run) -> pd.DataFrame:
    return run["assignments"].dropna(subset="task")


def _measured_copies(run: Run) -> int:
    """Those after the warm-up, but at least all those of the tasks in `validated`."""
    copies = _copies(run)
    return max(len(_measured(run, copies, "at_ns")), int(copies.task.isin(_ended_as(run, "validated").task).sum()))


def _saboteurs(run: Run) -> pd.Series:
    workers = run["workers"]
    return workers.node[workers.role == "saboteur"]


def _blacklistings(run: Run) -> pd.DataFrame:
    return run["blacklistings"].sort_values("at_ns").drop_duplicates("identity")


def _waits(run: Run) -> pd.DataFrame:
    """The tasks that have waited, with the end of their time at the hub."""
    tasks = run["tasks"].dropna(subset="ready_ns")
    # The hub computes a few tasks itself, for spot-checks.
    tasks = tasks[tasks.dispatched_ns.notna() | (tasks.outcome != "validated")]
    until = tasks.dispatched_ns.fillna(tasks.ended_ns).fillna(run.end_ns)
    return tasks.assign(ready_ns=tasks.ready_ns + tasks.travel_ns.fillna(0), until_ns=until)


def _waiting(run: Run) -> pd.DataFrame:
    """The intervals in which a task waits. Each has the weight of one core."""
    ends = [["ready_ns", "until_ns"], ["line_from_ns", "line_to_ns"]]
    intervals = pd.concat(_waits(run)[pair].set_axis(["from_ns", "to_ns"], axis=1) for pair in ends).astype(float)
    return intervals[intervals.from_ns < intervals.to_ns].assign(cores=1)


def _responses(run: Run) -> pd.DataFrame:
    """The tasks with their response times, or the lower bounds of these."""
    tasks = run["tasks"].fillna({"ended_ns": run.end_ns})
    is_offloaded = tasks.origin.notna()
    began = tasks.sent_ns.where(is_offloaded).fillna(tasks.submitted_ns)
    # If several answers must agree, an output is of use only once the hub has compared them.
    is_only_answer = tasks.task.map(run["supporters"].groupby("task").size()) == 1
    at_client = tasks.returned_ns.where(is_only_answer).fillna(tasks.ended_ns) + tasks.way_back_ns.fillna(0)
    has_output = tasks.returned_ns.notna() | ~tasks.task.isin(run["dependencies"].needs)
    back = at_client.where(is_offloaded & (tasks.outcome == "validated") & has_output, tasks.ended_ns)
    return tasks.assign(began_ns=began, back_ns=back, response_ns=back - began)


def _slowdowns(run: Run) -> pd.DataFrame:
    tasks = _responses(run)
    return tasks.assign(slowdown=(tasks.response_ns / tasks.work_ns.clip(lower=SLOWDOWN_WORK_MIN)).clip(lower=1))


def _unpaused(run: Run, intervals: pd.DataFrame) -> pd.DataFrame:
    """The parts of the intervals in which their nodes were up, and not paused."""
    nodes = run["nodes"]
    parts = intervals.merge(nodes[nodes.state == "up"], on="node", suffixes=("", "_up"))
    parts["from_ns"] = parts[["from_ns", "from_ns_up"]].max(axis=1)
    parts["to_ns"] = parts[["to_ns", "to_ns_up"]].min(axis=1).fillna(run.end_ns)
    return parts[parts.from_ns < parts.to_ns]


def _core_time(intervals: pd.DataFrame, since_ns: int = 0) -> float:
    length = intervals.to_ns - intervals.from_ns.clip(lower=since_ns)
    return float((intervals.cores * (length.clip(lower=0) / SECOND)).sum())


def _level(run: Run, intervals: pd.DataFrame, weight: str) -> pd.Series:
    """The sum of a column over the intervals that cover each moment."""
    begun = intervals.groupby("from_ns")[weight].sum()
    ended = intervals[intervals.to_ns < run.end_ns].groupby("to_ns")[weight].sum()
    return begun.sub(ended, fill_value=0).sort_index().cumsum().astype(float)


def _rates(run: Run, flows: pd.DataFrame, values: pd.Series) -> Samples:
    """An unfinished workflow has the lowest rates, not the highest. So one of them makes all values lower bounds."""
    rates = _samples(run, values.where(flows.is_done, 0), flows.ended_ns, flows.is_done)
    return Samples([], rates.values + rates.censored) if rates.censored else rates


@functools.lru_cache(maxsize=1)
def _workflows(run: Run) -> pd.DataFrame:
    needs = run["dependencies"].groupby("task").needs.agg(list).to_dict()
    registered = run["registrations"].fillna({"to_ns": run.end_ns}).sort_values("from_ns")
    rows = []
    for _, tasks in _responses(run).groupby("workflow"):
        began, ended = tasks.submitted_ns.min(), tasks.ended_ns.max()
        workers = registered[(registered.from_ns <= ended) & (registered.to_ns >= began)]
        workers = workers.drop_duplicates("node", keep="last")
        times = _run_times(run, tasks, workers)
        best = times.min(axis=1).fillna(math.inf).to_dict()
        path: dict[Hashable, float] = {}
        for task in graphlib.TopologicalSorter({task: needs.get(task, []) for task in best}).static_order():
            path[task] = best[task] + max((path[needed] for needed in needs.get(task, [])), default=0)
        is_done = (tasks.outcome == "validated").all()
        makespan = (tasks.back_ns.max() if is_done else ended) - tasks.began_ns.min()
        rows.append([ended, makespan, max(path.values()), times.sum().min(), workers.cores.sum(), is_done])
    columns = ["ended_ns", "makespan_ns", "path_ns", "serial_ns", "cores", "is_done"]
    return pd.DataFrame(rows, columns=columns, dtype=float).astype({"is_done": bool})


def _run_times(run: Run, tasks: pd.DataFrame, workers: pd.DataFrame) -> pd.DataFrame:
    """The time of each task (a row) on each worker (a column)."""
    given = run["run_times"]
    given = given[given.task.isin(tasks.task)]
    if given.empty:
        return pd.DataFrame(tasks.work_ns.to_numpy()[:, None] / workers.speed.to_numpy(float), index=tasks.task)
    table = given.pivot_table(index="task", columns="column", values="time_ns")
    return table[list((workers.node - 1) % len(table.columns))]
