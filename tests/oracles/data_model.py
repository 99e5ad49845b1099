"""A plain event simulator of workers, fair links, named files, lines, offloading and crashes. It has no messages and no plans.

Its rules are those of "Task data" in docs/simulate/machines.md, and it shares no code with Seedbed. It is told the order in which
tasks go to which workers, so that ties do not matter, and when the hub notices a loss. It decides everything else by itself:
when a task can go, what crosses which link, what is lost, and what is computed again.
"""

import math
from dataclasses import dataclass, field

HUB = 0
# Events that are closer than this, in seconds, happen together.
INSTANT = 1e-9
# A move follows the event that causes it within this time.
MOVE_SLACK = 1e-3


@dataclass(frozen=True)
class Machine:
    """Rates are in bytes per second."""

    cores: int
    speed: float
    uplink: float
    downlink: float


@dataclass(frozen=True)
class Data:
    """An input, the data of an edge, or a file. Only a file has a name, by which its readers share it."""

    size: float
    writer: int | None = None
    name: tuple | None = None


@dataclass
class Task:
    arrival: float
    work: float
    cores: int
    parents: list
    reads: list
    # The nodes that have its inputs from the start. Without any, the hub has them.
    homes: list = field(default_factory=list)
    origin: int | None = None
    # The bytes that return to the origin.
    output: float = 0
    # In the line of an offloaded task's worker, the lowest goes first. None is the order of arrival there.
    rank: tuple | None = None


@dataclass(frozen=True)
class Outage:
    """A crash. `noticed` is when the hub removes the worker, and `back` when it starts again."""

    node: int
    at: float
    noticed: float
    back: float = math.inf
    erases: bool = False


@dataclass(eq=False)
class Run:
    """A task at a worker: `uploading`, `waiting`, `fetching`, `computing` or `returning`. It is `dead` after a crash."""

    task: int
    node: int
    state: str
    began: float = 0
    ends: float = math.inf
    core_seconds: float = 0


@dataclass
class Flow:
    source: int
    left: float


class Disagreement(Exception):
    """The placements do not fit the tasks that the model wants to run."""


class Model:
    """`binding` is `late` or `push`. Each of the `placements` is a task, a node, and the time of the decision."""

    def __init__(self, machines, tasks, outages, binding, placements):
        self.machines, self.tasks, self.outages, self.binding = (machines, tasks, outages, binding)
        self.placements = list(reversed(placements))
        self.now = 0.0
        self.up = set(machines)
        self.registered = set(machines)
        self.runs = []
        self.flows = {}
        self.disks = {node: set() for node in machines}
        self.producers = {}
        self.receivers = {}
        self.homes = [[] for _ in tasks]
        self.lost = set()
        self.repetition = dict.fromkeys(range(len(tasks)), 0)
        # The results.
        self.ends = {}
        self.bytes = self.useful = self.wasted = 0.0
        self.recomputed = 0

    def run(self):
        moments = {task.arrival for task in self.tasks} | {at for it in self.outages for at in (it.at, it.noticed, it.back)}
        moments |= {at for task, _, at in self.placements if self.may_move(task)}
        moments = sorted(moments, reverse=True)
        while len(self.ends) < len(self.tasks):
            rates = self.fair_rates()
            of_flows = [self.now + self.flows[key].left / rate for key, rate in rates.items()]
            then = min([*of_flows, *(run.ends for run in self.runs), *moments[-1:], math.inf])
            if then == math.inf:
                raise Disagreement(f"stuck at {self.now:.3f} s, before the placement {self.placements[-1:]}; lost: {self.lost}")
            self.advance(then, rates)
            if moments and moments[-1] <= self.now:
                self.place_inputs(moments[-1])
                self.apply_outages(moments.pop())
            self.settle()
        if self.placements:
            raise Disagreement(f"needless placements: {self.placements[::-1]}")
        return self

    # Links

    def fair_rates(self):
        """Max-min fair: all flows speed up together, and each stops when one of its two links is full."""
        flows = {}
        for key, flow in self.flows.items():
            flows.setdefault(("uplink", flow.source), set()).add(key)
            flows.setdefault(("downlink", key[0]), set()).add(key)
        room = {link: getattr(self.machines[link[1]], link[0]) for link in flows}
        rates = {}
        while flows:
            full = min(flows, key=lambda link: room[link] / len(flows[link]))
            rate = room[full] / len(flows[full])
            for key in list(flows[full]):
                rates[key] = rate
                for link in ("uplink", self.flows[key].source), ("downlink", key[0]):
                    room[link] -= rate
                    flows[link].remove(key)
                    if not flows[link]:
                        del flows[link]
        return rates

    def advance(self, then, rates):
        for key, rate in rates.items():
            moved = min(self.flows[key].left, rate * (then - self.now))
            self.bytes += moved
            self.flows[key].left -= moved
            if self.flows[key].left <= rate * INSTANT:
                del self.flows[key]
                node, name = key
                self.disks[node].add(name)
                if name[0] == "file":
                    self.receivers.setdefault(name, []).append(node)
        self.now = then

    def update_flows(self):
        """Starts the transfers that are needed, and stops the others. A transfer that stops begins anew."""
        wanted = {}
        readers = [(run.task, run.node) for run in self.runs if run.state in ("uploading", "fetching")]
        needs = [(task, node, data) for task, node in readers for data in self.tasks[task].reads]
        for task, node, data in needs:
            holders = self.holders(task, data)
            if not self.has(node, task, data) and holders and holders[0] in self.up and node in self.up:
                wanted.setdefault((node, self.name(task, data)), Flow(holders[0], data.size))
        for run in self.runs:
            if run.state == "returning":
                wanted[self.tasks[run.task].origin, ("output", run)] = Flow(run.node, self.tasks[run.task].output)
        needed = {(node, self.name(task, data)) for task, node, data in needs}
        kept = {key: flow for key, flow in self.flows.items() if (key in wanted or key in needed) and flow.source in self.up}
        self.flows = wanted | kept

    # Data

    def place_inputs(self, moment):
        """The homes of one reader have a file from outside for all its readers."""
        for number, task in enumerate(self.tasks):
            if task.arrival == moment:
                self.homes[number] = list(task.homes)
                for data in task.reads:
                    if data.name and data.writer is None:
                        self.receivers.setdefault(self.name(number, data), []).extend(task.homes)

    def name(self, task, data):
        return ("file", *data.name) if data.name else ("own", task, self.repetition[task], data.writer)

    def holders(self, task, data):
        """The nodes that have some data as far as the hub knows, in the order in which they are asked."""
        homes = self.homes[task] if self.tasks[task].homes else [HUB]
        # The homes of a file from outside are its first receivers.
        homes = [] if data.name and self.tasks[task].homes else homes
        first = homes if data.writer is None else self.producers.get(data.writer, [])
        receivers = self.receivers.get(self.name(task, data), [])
        return [node for node in first + (receivers if data.writer is None else sorted(receivers)) if node in self.registered]

    def has(self, node, task, data):
        return self.name(task, data) in self.disks[node] or node in self.holders(task, data)

    def lost_writers(self, task):
        written = (data for data in self.tasks[task].reads if data.writer in self.ends)
        return {data.writer for data in written if not self.holders(task, data)}

    def find_losses(self):
        """Takes back the runs that cannot get their data, and finds the tasks that must be computed again."""
        for run in list(self.runs):
            lost = [data for data in self.tasks[run.task].reads if not self.holders(run.task, data)]
            if any(self.starves(run, data) for data in lost):
                self.drop(run)
        running = {run.task for run in self.runs}
        needed = set()
        readers = [task for task in range(len(self.tasks)) if task not in self.ends]
        while readers:
            reader = readers.pop()
            writers = set() if reader in running else self.lost_writers(reader) - needed
            needed |= writers
            readers += writers
        for task in needed - self.lost:
            self.repetition[task] += 1
        for run in [run for run in self.runs if run.task in self.lost - needed]:
            self.drop(run)
        self.lost = needed

    def starves(self, run, data):
        """Whether lost data cost a run its place. A dead worker cannot say that it lacks the data of an edge."""
        if run.state == "dead":
            return data.name is not None or self.is_unbegun_in_hubs_line(run)
        return not self.has(run.node, run.task, data)

    def is_unbegun_in_hubs_line(self, run):
        """Whether the hub thinks that a task without an origin waits in a line."""
        before = self.runs[: self.runs.index(run) + 1]
        cores = sum(self.tasks[other.task].cores for other in before if other.node == run.node)
        return self.tasks[run.task].origin is None and cores > self.machines[run.node].cores

    # Workers

    def apply_outages(self, moment):
        for outage in self.outages:
            node = outage.node
            if outage.at == moment:
                self.up.discard(node)
                self.disks[node].clear()
                for run in [run for run in self.runs if run.node == node]:
                    self.leave_cores(run, "dead")
            if outage.noticed == moment:
                self.registered.discard(node)
                for run in [run for run in self.runs if run.node == node]:
                    self.drop(run)
            if outage.back == moment:
                self.up.add(node)
                self.registered.add(node)
                if outage.erases:
                    for holders in [*self.producers.values(), *self.receivers.values(), *self.homes]:
                        holders[:] = [other for other in holders if other != node]

    def leave_cores(self, run, state):
        if run.state in ("fetching", "computing"):
            run.core_seconds = (self.now - run.began) * self.tasks[run.task].cores
        run.state, run.ends = state, math.inf

    def drop(self, run):
        self.leave_cores(run, "dead")
        self.wasted += run.core_seconds
        self.runs.remove(run)

    def settle(self):
        """Does everything that takes no time."""
        while True:
            has_changed = any([self.progress(run) for run in list(self.runs)])  # noqa: C419 - each run must progress
            # A worker goes on with its line before the hub can react.
            if has_changed or self.start_lines():
                continue
            self.find_losses()
            self.update_flows()
            count = len(self.placements)
            while self.placements and self.place(*self.placements[-1]):
                self.placements.pop()
            if len(self.placements) == count and not self.start_lines():
                return

    def progress(self, run):
        task = self.tasks[run.task]
        is_supplied = all(self.has(run.node, run.task, data) for data in task.reads)
        if run.state == "uploading" and is_supplied:
            self.join_line(run)
        elif run.state == "fetching" and is_supplied:
            run.state, run.ends = ("computing", self.now + task.work / self.machines[run.node].speed)
        elif run.state == "computing" and run.ends <= self.now + INSTANT:
            self.leave_cores(run, "returning")
        elif run.state == "returning" and self.is_output_back(run):
            self.finish(run)
        else:
            return False
        return True

    def is_output_back(self, run):
        task = self.tasks[run.task]
        stays = run.task in self.ends or not task.output or task.origin == run.node
        return stays or ("output", run) in self.disks[task.origin]

    def finish(self, run):
        self.runs.remove(run)
        self.producers.setdefault(run.task, []).insert(0, run.node)
        if run.task in self.ends:
            self.lost.discard(run.task)
            self.recomputed += 1
            self.wasted += run.core_seconds
            return
        self.ends[run.task] = self.now
        self.useful += run.core_seconds

    def may_move(self, task):
        return self.binding == "late" and self.tasks[task].origin is not None

    def place(self, number, node, decided):
        """Gives a task to a worker, if it can go there now. Only a move between lines goes by the time of its decision."""
        task = self.tasks[number]
        if self.may_move(number) and decided <= self.now + MOVE_SLACK:
            for run in [run for run in self.runs if run.task == number and run.state in ("uploading", "waiting", "dead")]:
                self.drop(run)
        is_wanted = number in self.lost or number not in self.ends
        is_ready = task.arrival <= self.now and all(parent in self.ends for parent in task.parents)
        if not (is_wanted and is_ready and node in self.registered) or any(run.task == number for run in self.runs):
            return False
        if self.lost_writers(number):
            return False
        if self.binding == "late" and task.origin is None:
            taken = sum(self.tasks[run.task].cores for run in self.runs if run.node == node)
            if taken + task.cores > self.machines[node].cores:
                return False
        state = "dead" if node not in self.up else "waiting" if task.origin is None else "uploading"
        self.runs.append(Run(number, node, state))
        return True

    def join_line(self, run):
        run.state = "waiting"
        self.runs.remove(run)
        self.runs.append(run)

    def start_lines(self):
        """Each worker starts the tasks of its line in order, as long as the next one fits."""
        has_started = False
        for node, machine in self.machines.items():
            here = [run for run in self.runs if run.node == node]
            free = machine.cores - sum(self.tasks[run.task].cores for run in here if run.state in ("fetching", "computing"))
            for run in sorted((run for run in here if run.state == "waiting"), key=self.place_in_line):
                free -= self.tasks[run.task].cores
                if free < 0:
                    break
                run.state, run.began, has_started = "fetching", self.now, True
        return has_started

    def place_in_line(self, run):
        """A recomputation goes before the other tasks of its submission."""
        rank = self.tasks[run.task].rank
        return (*rank, run.task not in self.ends, run.task) if rank else ()
