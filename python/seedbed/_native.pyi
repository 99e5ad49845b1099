"""The native module. Its source is in `python/src`."""

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self, final

from ._params import Delay

# `tests/released.py` imports this file as a module.
if TYPE_CHECKING:
    from ._tasks import Tasks

VERSION: str
bindings: Any
"""See `policy/_bindings.pyi`."""

class Context:
    """The step that is under way on this thread."""

    @property
    def me(self) -> int:
        """The number of this node, from 0."""

    @property
    def nodes(self) -> int:
        """The number of nodes."""

    @property
    def others(self) -> list[int]:
        """The numbers of all nodes but this one."""

    @property
    def now(self) -> float:
        """The node's steady clock, in seconds. Each life has a new origin, so never compare it across nodes or lives."""

    @property
    def now_ns(self) -> int:
        """The same in nanoseconds."""

    @property
    def wall(self) -> float:
        """The node's wall clock, in seconds since 1970. It may be wrong, and it may jump."""

    @property
    def wall_ns(self) -> int:
        """The same in nanoseconds."""

    @property
    def life(self) -> int:
        """The number of the node's present life: 0 until it restarts for the first time."""

    @property
    def is_newcomer(self) -> bool:
        """Whether the node has joined through a fault of the kind `join`."""

    @property
    def founders(self) -> int:
        """The number of nodes that are not newcomers. Only a simulated run knows it."""

    def contact(self) -> int | None:
        """Draws another node that is up, as a bootstrap server would, or returns None. Only a simulated run can."""

    @property
    def has_overlay(self) -> bool:
        """Whether the scenario has an `[overlay]`."""

    @property
    def neighbours(self) -> list[int]:
        """The node's neighbours in the scenario's `[overlay]`, in ascending order."""

    @property
    def blob(self) -> bytes | None:
        """The blob attached to the message of this step, or None."""

    def send(self, to: int, message: object, *, size: int | None = None, blob: bytes | None = None) -> None:
        """Sends a copy of a message once all records so far are on the disk. Simulated bandwidths use `size` if it is given."""

    def send_now(self, to: int, message: object, *, size: int | None = None, blob: bytes | None = None) -> None:
        """Like `send`, without waiting for the disk. Use it for messages that do not depend on durable state."""

    def broadcast(self, message: object, *, size: int | None = None) -> None:
        """Does `send` for all other nodes."""

    def reply(self, id: int, reply: object = None) -> None:
        """Replies to a command once all records so far are on the disk."""

    def reply_now(self, id: int, reply: object = None) -> None:
        """Like `reply`, without waiting for the disk."""

    def refuse(self, id: int, reason: object = None) -> None:
        """Replies that a command has failed, and has certainly had no effect."""

    def redirect(self, id: int, to: int) -> None:
        """Like `refuse`, and names the node that the client should ask. It does so if `workload.attempts` allows."""

    def give_up(self, id: int) -> None:
        """Replies that a command has failed, but may have had its effect, or may still have it."""

    def persist(self, record: object, *, part: int = 0) -> None:
        """Appends a record to the node's log, or to one numbered part of it. `on_start` gets the records after a restart."""

    def write(self, record: object) -> None:
        """Appends a record without a sync. Nothing waits for it, and a power failure can lose it until `sync` or `persist`."""

    def sync(self) -> None:
        """Syncs all records so far. `send` and `reply` wait for that."""

    def checkpoint(self, records: Iterable[object], *, part: int = 0) -> None:
        """Replaces the log, or one part of it, by these records. After a crash, it has all old records or all new ones."""

    def set(self, name: object, after: Delay) -> None:
        """Sets a timer, which replaces an earlier one with the same name. `on_timer` gets the name."""

    def set_within(self, name: object, low: Delay, high: Delay) -> None:
        """Like `set`, with a random time from `low` up to `high`. Use it for timeouts: a shrunk scenario then needs no seed."""

    def set_after_sync(self, name: object) -> None:
        """Syncs all records so far, and sets a timer that fires when they are on the disk."""

    def cancel(self, name: object) -> None:
        """Cancels a timer, if it is set."""

    def halt(self, reason: str) -> None:
        """Ends the node's process. Later effects of the step do not happen."""

    def notify(self, notice: object) -> None:
        """Reports an event to the probe and the log. The hunt branches from rare ones."""

    def store(self, blob: bytes) -> bytes:
        """Stores a blob, and returns its hash. `on_blob` tells when it is on the disk."""

    def load(self, id: bytes) -> None:
        """Loads the blob with this hash. `on_blob` gets it."""

    def drop_blob(self, id: bytes) -> None:
        """Deletes a blob, if the node has stored it."""

    def run(self, job: object, cost: Delay | None = None) -> None:
        """Runs a job on the node's CPU, where a simulated core of speed 1 needs `cost` for it. `on_ran` gets the outcome."""

    def lead(self, term: int) -> None:
        """States that this node leads in a term, for the built-in check `one-leader-per-term`."""

    def decide(self, position: int, entry: object) -> None:
        """States that the entry at a position of the log is permanently decided, for the built-in check `same-entries`."""

    def stored(self, position: int, entry: object) -> None:
        """States that the record just persisted has this entry of the log, for the built-in check `stored-by-majority`."""

    def committed(self, position: int, entry: object, *, voters: int | None = None) -> None:
        """States a commit, for the same check, and in a `Consensus` for `same-entries`. By default, all nodes are voters."""

    def agree(self, topic: str, key: object, value: object) -> None:
        """States that a key of a topic permanently has this value at all nodes, for the built-in check `agreement`."""

    def feed(self, reader: int, position: int) -> None:
        """States that a reader gets the item at a position of a feed, for the built-in check `no-gaps`."""

    def view(self, view: object) -> None:
        """States the node's view from now on. The condition `converged` holds if all nodes have the same one."""

    def _send_call(self, future: object, to: int, message: object, timeout: Delay | None, size: int | None) -> int: ...
    def _send_answer(self, to: int, answer: object, call: int, size: int | None) -> None: ...
    def _cancel_call(self, future: object, call: int) -> None: ...
    def _set_sleep(self, future: object, after: Delay) -> int | None: ...
    def _set_timeout(self, future: object, after: Delay | None) -> int | None: ...
    def _cancel_timer(self, future: object, timer: int | None) -> None: ...
    @property
    def _tasks(self) -> "Tasks": ...  # noqa: UP037

@final
class Layouts:
    """The layouts of all classes that the messages of one protocol can hold."""

    def __new__(cls, names: dict[type, str], fields: dict[type, tuple[str, ...]]) -> Self: ...

@final
class UpdateIds:
    """Names a set of updates. Keep it wherever their effects go: in messages, where it costs no bytes, and in records.

    `|` joins two sets. A protocol must not decide anything by it, because it is always empty on a deployed node.
    """

    def __new__(cls) -> Self: ...
    def __or__(self, other: UpdateIds, /) -> UpdateIds: ...
    def __ror__(self, other: UpdateIds, /) -> UpdateIds: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...
    def __deepcopy__(self, _memo: object) -> Self: ...
    def _reply(self, value: object) -> object: ...
    def _contains(self, writer: int, number: int) -> bool: ...

class View:
    """The view of the probe that runs on this thread."""

    @property
    def now(self) -> float:
        """The seconds since the run began, by a true clock."""

    @property
    def now_ns(self) -> int:
        """The same in nanoseconds."""

    @property
    def nodes(self) -> int:
        """The number of nodes, including those that are down."""

    @property
    def up(self) -> dict[int, Any]:
        """The objects of the nodes that are up, by their numbers."""

    def __getitem__(self, node: int, /) -> Any: ...
    def clock(self, node: int) -> float:
        """The steady clock of a node, as its steps see it."""

    def linked(self, sender: int, receiver: int) -> bool:
        """Whether no partition stops the messages from one node to another."""

    def delivers(self, sender: int, receiver: int) -> bool:
        """Whether a message can arrive now: the nodes are linked, neither is paused, and the link does not lose everything."""

    def is_frozen(self, node: int) -> bool:
        """Whether the node is up, but paused by a fault."""

    def class_of(self, node: int) -> str:
        """The name of the node's class in the scenario. It is empty if the node has none."""

    def is_byzantine(self, node: int) -> bool:
        """Whether a Byzantine fault has marked the node. The view shows such a node as down."""

    def is_left_down(self, node: int) -> bool:
        """Whether the node stays down although the run has healed, has not joined yet, or has left."""

    def lost_data(self, node: int) -> bool:
        """Whether a fault has replaced the node's disk since its last start."""

    def span(self, node: int, state: str, start: Delay, end: Delay) -> None:
        """Adds a bar to the timeline: the node was in this state between two times of the run."""

@final
class Distribution:
    """The value of a parameter of the type `RandomDuration` or `RandomNumber`."""

    @property
    def mean(self) -> float:
        """The mean of the draws, for durations in seconds."""

class Dice:
    """The draws of the step that is under way."""

    @staticmethod
    def below(bound: int) -> int:
        """Draws a whole number from 0 to `bound - 1`. Returns 0 if `bound` is 0."""

    @staticmethod
    def within(low: Delay, high: Delay) -> float:
        """Draws a duration from `low` up to `high`, in seconds."""

    @staticmethod
    def draw(distribution: Distribution) -> float:
        """Draws from a parameter of the type `RandomDuration` or `RandomNumber`."""

    @staticmethod
    def fraction() -> float:
        """Draws a number from 0 up to 1."""

    @staticmethod
    def _bits() -> int: ...
    @staticmethod
    def _secret_bits() -> int: ...

def main(host: object, arguments: list[str]) -> int:
    """Runs the command with these arguments, and returns its exit code."""

def main_warm(host: object, arguments: list[str]) -> int:
    """Runs one of the many commands of a warm process."""

def build_of(file: str) -> str:
    """Identifies the build of a library."""

@final
class WorkerProcess:
    """A process that calls `serve`. It ends with this object. The methods raise `ChildProcessError`."""

    def __new__(cls, program: str, arguments: list[str], variables: list[tuple[str, str]]) -> WorkerProcess: ...
    def greet(self, greeting: bytes) -> None: ...
    def ask(self, order: bytes) -> bytes: ...
    def is_usable(self) -> bool: ...

def serve(host: Callable[[], object], redirect: Callable[[], None]) -> None:
    """Works for the parent process. `redirect` must take standard input and output away from the user's code."""

def read_file(name: str) -> str:
    """The text of a file of the code that is being loaded."""

def property_runs(label: str, runs: int) -> int:
    """The number of runs of the hunt with this label, in a property test of `runs` runs."""

def property_scenario(
    protocol: str, sizes: list[int], conditions: list[str], has_commands: bool, has_duplicates: bool, further: str = "{}"
) -> str:
    """The text of the scenario of `seedbed.property_test`. `further` has the other fields of `PropertyTest`, as JSON."""

def built_in_scenario(name: str) -> str | None:
    """The text of the built-in scenario of this name, or None."""

def warn(warning: str) -> None:
    """Prints a warning once, however many runs have cause for it."""

def invalidate(reason: str) -> None:
    """Takes the verdict and the figures from the present run."""

def print_to_log(text: str) -> bool:
    """Adds text to the event log. Returns false if this thread writes none."""

def wait_for_debugger() -> None:
    """From now on, a step may take any time."""

def clock(is_wall: bool) -> int | None:
    """The time in nanoseconds by the clock of the node or the probe that runs on this thread. `None` if neither does."""

def has_dice() -> bool:
    """Whether the code that runs on this thread has dice."""

def randrange(start: int, stop: int | None = None, step: int | None = None) -> int:
    """`random.randrange` with the draws of the step that is under way."""

def stuck_threads(looks_max: int) -> list[int]:
    """Takes one look. Returns the threads that have been in one and the same call for the time of this many looks."""

def note_hang(words: str) -> None:
    """Says where a step is stuck, in case no exception can end it."""

def measure(metric: str, how: str, value: float | str) -> None:
    """Gives a metric a value."""

def violate(check: str, why: str) -> None:
    """Reports a violation of a check."""

def state_hash(source: object, value: object) -> int:
    """A hash of any value of `source`, as far as it is data."""

def time(metric: str, how: str, key: object) -> None:
    """Begins or ends a duration of a stopwatch."""

def count_case(check: str) -> None:
    """Counts one occasion on which a check could have failed."""

def not_judged(check: str, reason: str) -> None:
    """Says that this run cannot judge a check."""

def steady_seconds() -> float | None:
    """`cx.now` in a step, `view.now` in a probe, and otherwise None."""

def next_serial() -> int:
    """Counts its calls in the present life of the node, from 1. It is 0 outside a step."""

def note_seed(warning: str, seed: int) -> None:
    """Notes the hash of a generator's seed. The warning is for the case that all runs have the same."""

def note_data_file(name: str, is_from_working_folder: bool, path: str, content: str, module: str | None = None) -> None:
    """Makes a file part of the experiment."""

def note_observation(question: str, name: str, is_from_working_folder: bool, path: str, is_direct: bool, is_remote: bool) -> None:
    """Notes a question that the code has asked its machine."""

def note_side_effect(action: str, has_unobserved_input: bool) -> None:
    """Keeps the present run from being reused."""

def kept_data_files(folder: Path) -> list[tuple[Path, bool, Path, Path | None, str | None]] | None:
    """If the scenario in this folder is a copy among results: the arguments of `note_data_file`, with each file's copy."""

class PortableMath:
    """Functions of the module `math` that give the same bits on all platforms."""

    @staticmethod
    def acos(x: float) -> float: ...
    @staticmethod
    def cos(x: float) -> float: ...
    @staticmethod
    def sin(x: float) -> float: ...
    @staticmethod
    def exp(x: float) -> float: ...
    @staticmethod
    def lgamma(x: float) -> float: ...
    @staticmethod
    def log2(x: float) -> float: ...
    @staticmethod
    def log(x: float, base: float | None = None) -> float: ...
    @staticmethod
    def pow(x: float, y: float) -> float: ...
