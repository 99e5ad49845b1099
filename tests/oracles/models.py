"""Plain models of the scheduler's built-in policies, from their definitions. They share no code with Seedbed."""

import heapq
import math
from dataclasses import dataclass, field

import numpy as np

GIB = 2**30


@dataclass(eq=False)
class Job:
    name: str
    arrival: float
    work: float
    cores: int = 1
    ram: int = 0
    estimate: float = 0
    user: str = ""
    priority: int = 0
    deadline: float = 0
    input: int = 0
    needs: dict = field(default_factory=dict)
    """The bytes from each job that it depends on."""
    position: int = 0
    """Its place in its file, which decides between equals."""
    key: object = None
    worker: object = None
    start: float = math.nan
    end: float = math.inf


@dataclass(eq=False)
class Worker:
    id: int
    cores: int
    ram: int
    speed: float
    rate: float
    """Bytes per second."""
    running: list = field(default_factory=list)
    line: list = field(default_factory=list)

    def holds(self, jobs):
        return sum(job.cores for job in jobs) <= self.cores and sum(job.ram for job in jobs) <= self.ram

    def load(self):
        return sum(job.cores for job in self.running + self.line) / self.cores

    def backlog(self):
        return sum(job.work for job in self.running + self.line) / self.speed / self.cores

    def delay(self, job):
        return 0 if self.holds([*self.running, *self.line, job]) else self.backlog()

    def left(self, job):
        """The cores and the memory that would stay free."""
        jobs = self.running + self.line
        return max(self.cores - sum(it.cores for it in jobs), 0) - job.cores, max(
            self.ram - sum(it.ram for it in jobs), 0
        ) - job.ram

    def time(self, job):
        return (
            job.work / self.speed + (job.input + sum(size for it, size in job.needs.items() if it.worker is not self)) / self.rate
        )

    def expected_end(self, job):
        return job.start + job.estimate / self.speed


def emptiness(job, worker):
    cores, ram = worker.left(job)
    return round(10 ** (max(cores, 0) / worker.cores) + 10 ** (max(ram, 0) / worker.ram), 9)


def misfit(job, worker):
    cores, ram = worker.left(job)
    return round(abs(cores) / job.cores + abs(ram) / max(job.ram, GIB), 6)


SCORES = {
    "least-loaded": lambda job, worker: worker.load(),
    "shortest-queue": lambda job, worker: len(worker.running + worker.line),
    "locality": lambda job, worker: worker.backlog(),
    "best-fit": lambda job, worker: (worker.delay(job), emptiness(job, worker)),
    "spread": lambda job, worker: (worker.delay(job), -emptiness(job, worker)),
    "districloud": lambda job, worker: (worker.delay(job), misfit(job, worker)),
    "dynamic-list": lambda job, worker: worker.delay(job) + worker.time(job),
}


def node_policy(name):
    if name in SCORES:
        return lambda job, workers: min(workers, key=lambda worker: SCORES[name](job, worker))
    assert name == "round-robin"
    last = 0

    def choose(job, workers):
        nonlocal last
        chosen = next((worker for worker in workers if worker.id > last), workers[0])
        last = chosen.id
        return chosen

    return choose


class Cluster:
    """Runs jobs. Subclasses decide in `dispatch`."""

    def __init__(self, workers):
        self.workers, self.queue, self.events, self.now = workers, [], [], 0

    def at(self, time, action):
        heapq.heappush(self.events, (time, len(self.events), id(action), action))

    def run(self, jobs):
        self.dependents = {job: [] for job in jobs}
        for job in jobs:
            for needed in job.needs:
                self.dependents[needed].append(job)
        for time in {job.arrival for job in jobs}:
            self.at(time, lambda time=time: [self.arrive(job) for job in jobs if job.arrival == time and not job.needs])
        while self.events:
            self.now, _, _, action = heapq.heappop(self.events)
            action()
            self.dispatch()

    def arrive(self, job):
        self.queue.append(job)

    def start(self, job, worker):
        job.worker, job.start, job.end = worker, self.now, self.now + worker.time(job)
        worker.running.append(job)
        self.at(job.end, lambda: self.finish(job))

    def line_up(self, job, worker):
        job.worker = worker
        worker.line.append(job)
        self.advance(worker)

    def advance(self, worker):
        while worker.line and worker.holds([*worker.running, worker.line[0]]):
            self.start(worker.line.pop(0), worker)

    def finish(self, job):
        job.worker.running.remove(job)
        self.advance(job.worker)
        for dependent in self.dependents[job]:
            if all(needed.end <= self.now for needed in dependent.needs):
                self.arrive(dependent)


class TaskByTask(Cluster):
    """A queue policy and a node policy."""

    def __init__(self, workers, choose, queue, binding, aging):
        super().__init__(workers)
        self.choose, self.order, self.binding, self.aging = choose, queue, binding, aging
        self.virtual_time, self.finish_tags = 0, {}

    def arrive(self, job):
        tag = max(self.virtual_time, self.finish_tags.get(job.user, 0))
        self.finish_tags[job.user] = tag + job.work * job.cores
        keys = {
            "sjf": job.work,
            "edf": job.arrival + job.deadline,
            "priority": job.arrival - job.priority * self.aging,
            "fair": tag,
        }
        job.key = job.key or (keys.get(self.order, job.arrival), job.arrival)
        self.queue.append(job)

    def dispatch(self):
        with_room = [worker for worker in self.workers if self.binding == "push" or worker.load() < 1]
        head, too_large = None, set()
        for job in sorted(self.queue, key=lambda job: job.key):
            if self.binding == "push":
                self.queue.remove(job)
                self.line_up(job, self.choose(job, [worker for worker in with_room if worker.holds([job])]))
                continue
            if (job.cores, job.ram) in too_large:
                continue
            candidates = [worker for worker in with_room if worker.holds([*worker.running, job])]
            if not candidates:
                too_large.add((job.cores, job.ram))
            if head:
                candidates = [worker for worker in candidates if self.spares(head, job, worker)]
            if candidates:
                self.queue.remove(job)
                self.virtual_time = max(self.virtual_time, job.key[0])
                self.start(job, self.choose(job, candidates))
            elif self.order == "fifo":
                with_room = [worker for worker in with_room if not worker.holds([job])]
            elif self.order in ("easy", "fair", "priority", "edf") and not head:
                head, self.shadow = job, min(self.first_room(job, worker) for worker in self.workers)
                self.homes = [worker for worker in self.workers if self.first_room(job, worker) == self.shadow]

    @staticmethod
    def still_running(worker, time):
        return [job for job in worker.running if worker.expected_end(job) > time]

    def first_room(self, job, worker):
        ends = [worker.expected_end(it) for it in worker.running]
        return min((end for end in ends if worker.holds([*self.still_running(worker, end), job])), default=math.inf)

    def spares(self, head, job, worker):
        """EASY: the job ends before the first one in line can start, or that still has room somewhere."""
        return self.now + job.estimate / worker.speed <= self.shadow or any(
            home.holds([*self.still_running(home, self.shadow), head, *([job] if home is worker else [])]) for home in self.homes
        )


class Heuristic(Cluster):
    """Min-min, Max-min or Sufferage."""

    def __init__(self, workers, name, interval):
        super().__init__(workers)
        self.name, self.interval = name, interval

    def arrive(self, job):
        if not self.queue:
            self.at(self.now + self.interval, self.map)
        self.queue.append(job)

    def dispatch(self):
        pass

    def start_in_line(self, job, worker):
        ends = {it: worker.expected_end(it) for it in worker.running}
        time = self.now
        for waiting in [*worker.line, job]:
            fitting = (at for at in [time, *ends.values()] if worker.holds([*(it for it in ends if ends[it] > at), waiting]))
            time = max(time, min(fitting, default=math.inf))
            ends[waiting] = time + waiting.estimate / worker.speed
        return time

    def map(self):
        jobs, self.queue = self.queue, []
        estimates = np.array([job.estimate for job in jobs])
        sizes = {(job.cores, job.ram): job for job in jobs}

        def column(worker):
            starts = {size: self.start_in_line(job, worker) for size, job in sizes.items()}
            return np.array([starts[job.cores, job.ram] for job in jobs]) + estimates / worker.speed

        ends = np.column_stack([column(worker) for worker in self.workers])
        rows = list(range(len(jobs)))
        while rows:
            best, second = np.partition(ends[rows], 1, axis=1)[:, :2].T
            urgency = {"min-min": -best, "max-min": best, "sufferage": second - best}[self.name]
            row = rows.pop(int(np.argmax(urgency.round(6))))
            worker = int(np.argmin(ends[row]))
            self.line_up(jobs[row], self.workers[worker])
            ends[:, worker] = column(self.workers[worker])


class Conservative(Cluster):
    """Conservative backfilling, for jobs that keep their estimates. One large worker stands for a pool of cores."""

    def __init__(self, workers):
        super().__init__(workers)
        self.reserved = {worker: [] for worker in workers}

    def earliest(self, job, worker):
        booked = worker.running + self.reserved[worker]
        length = job.estimate / worker.speed
        for start in sorted({self.now, *(worker.expected_end(it) for it in booked)}):
            moments = [start, *(it.start for it in booked if start < it.start < start + length - 1e-6)]
            if all(worker.holds([job, *(it for it in booked if it.start <= at < worker.expected_end(it))]) for at in moments):
                return start, length, worker.id, worker
        return math.inf, length, worker.id, worker

    def reserve(self, job):
        if job.worker:
            self.reserved[job.worker].remove(job)
        start, _, _, worker = min(self.earliest(job, worker) for worker in self.workers)
        if not job.worker or start < job.start - 1e-6:
            job.start, job.worker = start, worker
            self.at(start, lambda: None)
        self.reserved[job.worker].append(job)

    def arrive(self, job):
        self.queue.append(job)
        self.reserve(job)

    def finish(self, job):
        super().finish(job)
        for waiting in self.queue:
            self.reserve(waiting)

    def dispatch(self):
        for job in [job for job in self.queue if job.start <= self.now]:
            self.queue.remove(job)
            self.reserved[job.worker].remove(job)
            self.start(job, job.worker)


def successors(jobs):
    after = {job: {} for job in jobs}
    for job in jobs:
        for needed, size in job.needs.items():
            after[needed][job] = size
    return after


def upward_ranks(jobs, cost, per_byte):
    """`jobs` are in topological order."""
    ranks, after = {}, successors(jobs)
    for job in reversed(jobs):
        ranks[job] = cost(job) + max((size * per_byte + ranks[it] for it, size in after[job].items()), default=0)
    return ranks


def plan(name, jobs, workers):
    """The makespan of HEFT or CPOP (Topcuoglu, Hariri and Wu 2002), or PEFT (Arabnejad and Barbosa 2014) on all cores."""
    cores = [worker for worker in sorted(workers, key=lambda worker: -worker.speed) for _ in range(worker.cores)]
    owners, speeds, rates = (np.array([getattr(core, key) for core in cores]) for key in ("id", "speed", "rate"))
    cost = {job: job.work / speeds + job.input / rates for job in jobs}
    per_byte = sum((len(cores) - core.cores) / core.rate for core in cores) / max(len(cores) * (len(cores) - 1), 1)
    rank = upward_ranks(jobs, lambda job: cost[job].mean(), per_byte)
    after = successors(jobs)
    outlook = dict.fromkeys(jobs, 0)
    if name == "cpop":
        down = {}
        for job in jobs:
            down[job] = max((down[it] + cost[it].mean() + size * per_byte for it, size in job.needs.items()), default=0)
        rank = {job: rank[job] + down[job] for job in jobs}
        critical = [job for job in jobs if math.isclose(rank[job], max(rank.values()), rel_tol=1e-12)]
        only_fastest = np.where(np.arange(len(cores)) == np.argmin(sum(cost[job] for job in critical)), 0, math.inf)
        outlook |= dict.fromkeys(critical, only_fastest)
    if name == "peft":
        for job in reversed(jobs):
            rests = [(outlook[it] + cost[it], size) for it, size in after[job].items()]
            outlook[job] = np.max(
                [np.zeros(len(cores)), *(np.minimum(rest, rest.min() + size * per_byte) for rest, size in rests)], axis=0
            )
        rank = {job: outlook[job].mean() for job in jobs}

    busy = [[] for _ in cores]
    waiting = list(jobs)
    while waiting:
        job = max(
            (it for it in waiting if all(needed.worker for needed in it.needs)), key=lambda it: (round(rank[it], 6), -it.position)
        )
        waiting.remove(job)
        arrivals = [it.end + np.where(owners == it.worker.id, 0, size / rates) for it, size in job.needs.items()]
        starts = np.max([np.zeros(len(cores)), *arrivals], axis=0)
        for core, intervals in enumerate(busy):
            for begin, end in intervals:
                if starts[core] + cost[job][core] > begin + 1e-9:
                    starts[core] = max(starts[core], end)
        core = int(np.argmin((starts + cost[job] + outlook[job]).round(6)))
        job.worker, job.start, job.end = cores[core], starts[core], starts[core] + cost[job][core]
        busy[core] = sorted([*busy[core], (job.start, job.end)])
    return max(job.end for job in jobs)


def follow(jobs):
    """The makespan if each worker starts its planned jobs in order, on whichever core is free. That can beat the plan."""
    free = {job.worker: [0] * job.worker.cores for job in jobs}
    last_start = dict.fromkeys(free, 0)
    for job in sorted(jobs, key=lambda job: job.start):
        worker = job.worker
        last_start[worker] = max(last_start[worker], heapq.heappop(free[worker]), *(it.end for it in job.needs))
        arrivals = [it.end + size / worker.rate for it, size in job.needs.items() if it.worker is not worker]
        job.end = max([last_start[worker], *arrivals]) + job.work / worker.speed + job.input / worker.rate
        heapq.heappush(free[worker], job.end)
    return max(job.end for job in jobs)
