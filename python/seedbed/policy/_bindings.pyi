"""The records of policies, and other parts of the native module. Their source is in `python/src/policy`.

Sizes are in bytes. Times are in seconds, and each has a second field that ends in `_ns`, with exact nanoseconds.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Literal, Self, TypeVar, dataclass_transform, final

from .._params import Delay

_T = TypeVar("_T")

@dataclass_transform(kw_only_default=True, order_default=True, frozen_default=True)
def _record(cls: type[_T]) -> type[_T]:
    """Only for type checkers: a record is read-only, and a test builds it from keywords."""

@_record
class Task:
    """A task. Its times are those of the log's clock, like `cx.now`."""

    id: int = ...
    """Its number, in the order of submission."""
    name: str = ...
    """Its name, which is unique in its submission."""
    user: int = ...
    """Who has submitted it."""
    cores: int = ...
    """The cores that it occupies."""
    ram: int = ...
    """The memory that it occupies, in bytes."""
    tags: list[str] = ...
    """The tags that its worker must have."""
    work: float = ...
    """Its run time at speed 1, in seconds."""
    work_ns: int = ...
    """`work` in nanoseconds."""
    estimate: float = ...
    """The run time that its user expects, if it comes from a job log, in seconds. Otherwise, `work`."""
    estimate_ns: int = ...
    """`estimate` in nanoseconds."""
    input: int = ...
    """The data that its worker must receive, besides the outputs of its dependencies, in bytes."""
    output: int = ...
    """The data that it produces, in bytes."""
    priority: int = ...
    """Higher values are more urgent."""
    submitted: float = ...
    """When the hub accepted it, in seconds."""
    submitted_ns: int = ...
    """`submitted` in nanoseconds."""
    deadline: float | None = ...
    """When it should be done, in seconds."""
    deadline_ns: int | None = ...
    """`deadline` in nanoseconds."""
    min_trust: float = ...
    """The trust that its worker must have."""
    overlap: int | None = ...
    """The number of workers that its user asks for."""
    attempt: int = ...
    """The number of its failed attempts."""
    dependents: int = ...
    """The number of tasks that directly depend on it."""
    job: int = ...
    """The number of its job: that of the first task of its submission."""
    origin: int | None = ...
    """The node that has offloaded it, and gets its output."""
    holders: list[int] = ...
    """The nodes that have its input from the start. If there are none, the hub has it."""

@_record
class Worker:
    """A worker: its resources, its load and its history. A voter that is no longer registered has only its history."""

    id: int = ...
    """Its identity: the number of its node, unless it has returned under another one."""
    cores: int = ...
    """The number of its cores."""
    ram: int = ...
    """The amount of its memory, in bytes."""
    tags: list[str] = ...
    """Its tags."""
    speed: float = ...
    """The seconds of work that a core does per second, as the worker claims."""
    rate: int = ...
    """The rate at which it receives data, in bits per second."""
    free_cores: int = ...
    """The cores that no running or waiting copy needs."""
    taken_cores: int = ...
    """The cores that running and waiting copies need. With push binding, they can exceed `cores`."""
    free_ram: int = ...
    """The memory that no running or waiting copy needs, in bytes."""
    load: float = ...
    """`taken_cores / cores`."""
    copies: int = ...
    """The number of its running and waiting copies."""
    backlog: float = ...
    """The time that its copies take in full, if spread evenly over its cores, in seconds."""
    backlog_ns: int = ...
    """`backlog` in nanoseconds."""
    run_time: float = ...
    """The time that the task in question takes there, in seconds. Set only for `choose`."""
    run_time_ns: int = ...
    """`run_time` in nanoseconds."""
    transfer_time: float = ...
    """The time to send it the data that it lacks for the task in question, in seconds. Set only for `choose`."""
    transfer_time_ns: int = ...
    """`transfer_time` in nanoseconds."""
    latency: float = ...
    """In a simulation, the mean latency from the origin of that task to it, one way, in seconds. Set only for `choose`."""
    latency_ns: int = ...
    """`latency` in nanoseconds."""
    trust: float = ...
    """The hub's trust in it, between the parameters `lowest` and `highest`."""
    reputation: float = ...
    """Its beta reputation, from 0 to 1."""
    valid: int = ...
    """The number of its valid answers and passed spot-checks."""
    invalid: int = ...
    """The number of its invalid answers and failed spot-checks."""
    lapses: int = ...
    """The number of its errors, timeouts and lost copies."""
    streak: int = ...
    """The number of its confirmed answers since the last invalid one or lapse."""
    passed: int = ...
    """The number of its passed spot-checks since the last failed one."""
    quota: int = ...
    """BOINC's limit on its jobs per day. The hub enforces it only for `boinc-adaptive`."""
    idle_watts: float = ...
    """Its power while it is idle, by its `[[class]]`. Otherwise 0."""
    busy_watts: float = ...
    """Its power while all its cores are busy, by its `[[class]]`. Otherwise 0."""
    price: float = ...
    """Its price for an hour, with all cores, by its `[[class]]`. Otherwise 0."""

@_record
class CopyResult:
    """The end of one worker's copy of a task."""

    worker: int = ...
    """The worker that had the copy."""
    outcome: Literal["answered", "failed", "expired", "lost", "revoked"] = ...
    """How it ended."""
    took: float = ...
    """The time since its assignment, in seconds."""
    took_ns: int = ...
    """`took` in nanoseconds."""

@_record
class Votes:
    """The votes in one attempt of a task. Those of blacklisted workers count only in `asked`."""

    answers: list[Answer] = ...
    """The different answers, by descending frequency. Empty answers are left out."""
    asked: int = ...
    """The number of workers that have or had the task."""
    pending: int = ...
    """The number of workers that have it under a lease."""
    answered: int = ...
    """The number of workers that have answered, including empty answers."""
    replicas: int | None = ...
    """The number in the latest `Replicate`."""

@_record
class Answer:
    """An answer, with the workers that agree on it. A policy does not see its content."""

    id: int = ...
    """The worker whose answer represents the others."""
    workers: list[Worker] = ...
    """The workers, sorted by their identities."""

@_record
class Slot:
    """Where and when a task runs. Times count from the start of the workflow."""

    core: int = ...
    """The position of the core."""
    start: float = ...
    """When the task starts, in seconds."""
    start_ns: int = ...
    """`start` in nanoseconds."""
    finish: float = ...
    """When it ends, in seconds."""
    finish_ns: int = ...
    """`finish` in nanoseconds."""

@_record
class Running:
    """A copy that occupies a worker."""

    task: int = ...
    """The `id` of its task."""
    cores: int = ...
    """Its cores on this worker."""
    ram: int = ...
    """Its memory, in bytes."""
    remaining: float = ...
    """The time until its expected end, in seconds. Zero if it has overrun its estimate."""
    remaining_ns: int = ...
    """`remaining` in nanoseconds."""

@_record
class Placement:
    """What a batch policy has decided for a task."""

    task: int = ...
    """The position of the task."""
    worker: int = ...
    """The position of the worker that computes it."""
    parts: list[tuple[int, int]] = ...
    """The position of each of its workers, and its cores there."""
    starts: bool = ...
    """True after `start`, and False after `assign`."""

@_record
class Item:
    """An object that clients ask for."""

    key: int = ...
    """Identifies it. In the protocol `cache`, this is a hash of the path."""
    size: int = ...
    """The room that it takes: bytes in the protocol `cache`, and 1 in `edges`."""
    path: str = ...
    """Its path and query. Empty in `edges`."""
    is_copy: bool = ...
    """Whether another node owns it, so that a miss goes there and not to the origin."""

@_record
class Usage:
    """How full a cache is, in the unit of `Item.size`."""

    capacity: int = ...
    """The room for objects."""
    used: int = ...
    """The sum of the sizes of the stored objects."""
    items: int = ...
    """The number of the stored objects."""

@_record
class Chunk:
    """A chunk that needs its places."""

    id: int = ...
    """64 uniform bits of its hash."""
    size: int = ...
    """Its length in bytes."""
    copies: int = ...
    """The number of nodes to choose: the parameter `copies`, or the number of candidates if that is less."""
    holders: list[int] = ...
    """The nodes that have a copy, in ascending order. Empty during the upload."""

    def distance(self, node: int) -> int:
        """A hash of the chunk and a node's `id`. Rendezvous hashing takes the nodes with the smallest distance per weight."""

@_record
class Server:
    """What the catalogue knows of a storage node."""

    id: int = ...
    """The node."""
    zone: str = ...
    """What may fail together, such as a rack or a region. If it is empty, the node is a zone of its own."""
    weight: int = ...
    """Its share of the chunks, relative to other nodes."""
    capacity: int | None = ...
    """Maximum number of bytes of chunks that the node can hold, if there is a limit."""
    used: int = ...
    """The bytes of its chunks. For a holder, they include the chunk in question."""
    chunks: int = ...
    """The number of its chunks."""
    is_up: bool = ...
    """Whether the leader hears it. A silent holder stays a candidate until `repair_after` has passed."""

@_record
class ElectionTimer:
    """What a node knows when it restarts its election timer."""

    me: int = ...
    """The node."""
    voters: int = ...
    """The number of voters."""
    term: int = ...
    """Its term."""
    campaigns: int = ...
    """Its campaigns since it last knew a leader, including one that begins now. With pre-vote, its polls."""
    heartbeat_gap: float | None = ...
    """If a heartbeat restarts the timer: the seconds since the previous one of the same leader and term."""
    heartbeat_gap_ns: int | None = ...
    """`heartbeat_gap` in nanoseconds."""
    heartbeat: float = ...
    """The parameter `heartbeat`, in seconds."""
    heartbeat_ns: int = ...
    """`heartbeat` in nanoseconds."""
    timeout_min: float = ...
    """The parameter `timeout_min`, in seconds."""
    timeout_min_ns: int = ...
    """`timeout_min` in nanoseconds."""
    timeout_max: float = ...
    """The parameter `timeout_max`, in seconds."""
    timeout_max_ns: int = ...
    """`timeout_max` in nanoseconds."""

@_record
class Round:
    """A round of anti-entropy."""

    me: int = ...
    """The replica that chooses."""
    number: int = ...
    """Counts the rounds since the replica has started, from 1."""

@_record
class Peer:
    """What a replica has learnt of another member since it has started."""

    id: int = ...
    """The member."""
    since_synced: float | None = ...
    """The time since a session with it left no difference, whoever opened it, in seconds. None if none has."""
    since_synced_ns: int | None = ...
    """`since_synced` in nanoseconds."""
    since_chosen: float | None = ...
    """The time since the policy chose it, in seconds. None if it has not."""
    since_chosen_ns: int | None = ...
    """`since_chosen` in nanoseconds."""
    sessions: int = ...
    """The sessions with it that are under way."""

@_record
class Session:
    """How a session has ended."""

    peer: int = ...
    """The other side."""
    is_complete: bool = ...
    """False if the peer was silent or has declined, or the connection has broken."""
    took: float = ...
    """The time since it was opened, in seconds."""
    took_ns: int = ...
    """`took` in nanoseconds."""
    documents: int = ...
    """The documents that it has transferred."""
    bytes: int = ...
    """The bytes of the documents that it has transferred."""

@final
class Workflow:
    """A graph of tasks, and the cores on which it can run. Methods name both by their positions in `tasks` and `cores`.

    Times are in seconds, and sizes in bytes.
    """

    def __new__(cls, tasks: Sequence[Task], edges: Sequence[tuple[int, int, int]], cores: Sequence[Worker]) -> Self:
        """For tests. An edge is a task, its successor, and the bytes between them."""

    @property
    def tasks(self) -> tuple[Task, ...]:
        """The tasks, in the order of their submission."""

    @property
    def cores(self) -> tuple[Worker, ...]:
        """The worker of each core, the fastest first."""

    @property
    def order(self) -> tuple[int, ...]:
        """All tasks in topological order: each follows its predecessors."""

    def predecessors(self, task: int) -> list[int]:
        """The tasks that this one directly depends on."""

    def successors(self, task: int) -> list[int]:
        """The tasks that directly depend on this one."""

    def cost(self, task: int, core: int) -> float:
        """The time that a task takes on a core, including the transfer of its own input."""

    def fits(self, task: int, core: int) -> bool:
        """Whether the worker of a core has the cores, memory, tags and trust that a task needs. Each task fits some core."""

    def mean_cost(self, task: int) -> float:
        """The mean of a task's cost over all cores."""

    def data(self, task: int, successor: int) -> int:
        """The data that a task passes to its successor. Zero if there is no such edge."""

    def transfer(self, task: int, successor: int, from_core: int, to_core: int) -> float:
        """The time that the `data` of an edge take from one core to another. Zero within a worker."""

    def mean_transfer(self, task: int, successor: int) -> float:
        """The mean of `transfer` over all pairs of different cores."""

    def upward_rank(self, task: int) -> float:
        """The longest path from the start of a task to the end of the workflow, by mean costs and transfers."""

    def downward_rank(self, task: int) -> float:
        """The longest path from the start of the workflow to the start of a task, by mean costs and transfers."""

@final
class Plan:
    """A plan in the making. It computes all times itself, so it is always feasible."""

    def __new__(cls, workflow: Workflow) -> Self:
        """An empty plan. The workers are busy only with their running copies, and with the tasks of earlier plans."""

    def ready(self) -> list[int]:
        """The unplaced tasks whose predecessors are all placed, in ascending order. The plan is finished when there are
        none."""

    def earliest(self, task: int, core: int) -> Slot:
        """The earliest slot of a ready task on a core: its data have arrived, and the core is idle for long enough, if need be
        between two other tasks. Its worker then has room for all cores and the memory of the task. If the task does not fit that
        worker, the slot is centuries away."""

    def place(self, task: int, core: int) -> Slot:
        """Gives a ready task its `earliest` slot on a core. If the task does not fit there, it reserves nothing: the node policy
        will place it, and the run warns."""

    def slot(self, task: int) -> Slot | None:
        """The slot of a task, if it is placed."""

    def makespan(self) -> float:
        """When the last of the placed tasks ends."""

    def copy(self) -> Plan:
        """An independent plan, in which to try an alternative."""

@final
class Batch:
    """The waiting tasks and the workers, and what a policy has decided for them. It works only during one call of `schedule`.

    Methods name tasks and workers by their positions in `tasks` and `workers`, and raise an `IndexError` if there is no such
    position. Times are in seconds from now, and include the decisions so far.
    """

    def __new__(cls, tasks: Sequence[Task], workers: Sequence[Worker]) -> Self:
        """For tests. All workers are idle. A task takes its `estimate` divided by the worker's `speed`, and spans no workers."""

    @property
    def tasks(self) -> Sequence[Task]:
        """The tasks that waited when the call began, in the order of their submission. Each read builds a record, so `len`
        builds none, and `list` all."""

    @property
    def workers(self) -> Sequence[Worker]:
        """The workers as they were when the call began, sorted by their `id`. Each read builds a record."""

    def fits(self, task: int, worker: int) -> bool:
        """Whether a worker may compute the whole task once it has room: it is large and trusted enough, has the tags, and has
        not had the task in this attempt."""

    def has_room(self, task: int, worker: int) -> bool:
        """Whether the whole task can start on this worker now."""

    def spans(self, task: int) -> bool:
        """Whether a task may take its cores on several workers, as a job of a log or table may."""

    def may_share(self, task: int, worker: int) -> bool:
        """Whether a task that spans workers may have a part on this one."""

    def run_time(self, task: int, worker: int) -> float:
        """The time that a task is expected to take on a worker, with the transfer of its data. It rests on the estimate of the
        user if there is one."""

    def wait_time(self, task: int, worker: int) -> float:
        """The time that a task would wait if it were assigned to this worker next. `math.inf` if it is too large for it."""

    def completion_time(self, task: int, worker: int) -> float:
        """When a task would end if it were assigned to this worker next: its wait plus its run time."""

    def free_cores(self, worker: int) -> int:
        """The cores of a worker that are free after the decisions so far."""

    def free_ram(self, worker: int) -> int:
        """The memory of a worker that is free after the decisions so far."""

    def running(self, worker: int) -> list[Running]:
        """The copies that occupied a worker when the call began."""

    def assign(self, task: int, worker: int) -> None:
        """Adds a task to the line of a worker. The tasks of a line start in order, each as soon as there is room.

        Raises:
            ValueError: The task is already assigned or started, or does not fit.
        """

    def start(self, task: int, parts: int | dict[int, int] | Iterable[tuple[int, int]]) -> None:
        """Starts a task now, even before the lines of its workers.

        `parts` is one worker for the whole task. For a task that spans workers, it may be `{worker: cores}`, or such pairs. The
        first worker computes the task, and each part occupies its memory.

        Raises:
            ValueError: The task is already assigned or started, a worker has no room, or the parts do not add up to its cores.
        """

    def wake(self, after: Delay) -> None:
        """Asks for another call after this positive time at the latest, if tasks wait then. The earliest request holds."""

    @property
    def placements(self) -> list[Placement]:
        """The decisions so far, in their order."""

    @property
    def wakes_after(self) -> float | None:
        """The earliest time that `wake` was given."""

def numpy_seed() -> int | None:
    """Draws a seed for NumPy's global generator, once in each call of a policy."""

def read_params(declared: str, given: str) -> dict[str, Any]:
    """Reads parameters as those of a scenario. Both arguments are JSON."""

def record_metrics_with(recorder: Callable[[str, str, float], None]) -> None:
    """Names the function that gets the measurements which are made outside any run."""

def with_dice(seed: int, step: int, function: Callable[[], _T]) -> _T:
    """Calls a function with the dice of this seed and step."""
