"""Makes a program a client of simulated servers. Seedbed puts this module on the path of each node.

    serve(read=lambda key: ..., write=lambda key, value: ...)

Each keyword is a request of the workload. An exception means that the outcome of the request is unknown.
"""

import json
import os
import select
import stat
import sys
import time
from collections import deque
from collections.abc import Callable
from typing import IO, Any, Literal, NamedTuple, NoReturn

TIMEOUT = 0
NOT_SUPPORTED = 10
TEMPORARILY_UNAVAILABLE = 11
CRASH = 13
PRECONDITION_FAILED = 22

# The most processes for the clients of one node.
PROCESSES_MAX = 128
# A handler that returns within this time has not waited for anything.
INSTANT_S = 0.0001
# Libraries have no common class for their timeouts. One of these is in the name or the text of nearly each.
SIGNS_OF_TIMEOUT = ("timeout", "timed out", "deadline")
# The most exceptions that are looked at, each of which is the cause of the one before.
CAUSES_MAX = 8
READ_BYTES = 1 << 16

Body = dict[str, Any]
Message = dict[str, Any]
Handler = Callable[..., Any]


class Refused(Exception):
    """Raise this if the request has certainly had no effect, and will never have one."""


class Shape(NamedTuple):
    """The fields of a request that its handler gets, if it has them, and the field of the reply for the result."""

    arguments: tuple[str, ...]
    result: str | None = None


SHAPES = {
    "echo": Shape(("echo",), "echo"),
    "generate": Shape((), "id"),
    "topology": Shape(("topology",)),
    "broadcast": Shape(("message",)),
    "add": Shape(("element", "delta")),
    "read": Shape(("key",), "value"),
    "write": Shape(("key", "value")),
    "cas": Shape(("key", "from", "to")),
    "send": Shape(("key", "msg"), "offset"),
    "poll": Shape(("offsets",), "msgs"),
    "commit_offsets": Shape(("offsets",)),
    "list_committed_offsets": Shape(("keys",), "offsets"),
    "txn": Shape(("txn",), "txn"),
}

# These are faults of the client's own code. As unknown outcomes, they would hide that nothing is tested.
MISTAKES = (NameError, ImportError, SyntaxError)


def _error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


def _is_timeout(error: BaseException) -> bool:
    for _ in range(CAUSES_MAX):
        # The text of these speaks of the client's code, as in "unexpected keyword argument 'timeout'".
        text = "" if isinstance(error, (AttributeError, KeyError, TypeError)) else str(error)
        if any(sign in f"{type(error).__name__} {text}".lower() for sign in SIGNS_OF_TIMEOUT):
            return True
        cause = error.__cause__ or error.__context__
        if cause is None:
            break
        error = cause
    return False


def _number(value: object) -> object:
    """The workloads write only numbers, and many stores keep only text. Any other text is for the checks to report."""
    return int(value) if isinstance(value, str) and value.removeprefix("-").isdecimal() else value


def _plain(value: object) -> object:
    """Libraries return sets, and the bytes that they have stored for a number."""
    if isinstance(value, bytes):
        return json.loads(value)
    if isinstance(value, (set, frozenset)):
        return sorted(value)
    raise TypeError(f"a handler has returned {value!r}, which is not JSON")


def _answer(request: Body, handlers: dict[str, Handler]) -> Body:
    kind = request["type"]
    reply: Body = {"type": f"{kind}_ok"}
    if kind not in handlers:
        return reply if kind in ("init", "topology") else _error(NOT_SUPPORTED, f"the client has no `{kind}`")
    shape = SHAPES[kind]
    try:
        result = handlers[kind](*(request[name] for name in shape.arguments if name in request))
    except Refused as refusal:
        return _error(TEMPORARILY_UNAVAILABLE, str(refusal)) | ({"timed_out": True} if _is_timeout(refusal) else {})
    except MISTAKES:
        raise
    except Exception as error:
        text = f"{type(error).__name__}: {error}".removesuffix(": ")
        # One write, so that the lines of concurrent clients stay whole.
        sys.stderr.write(f"{kind}: {text}\n")
        return _error(TIMEOUT if _is_timeout(error) else CRASH, text)
    if hasattr(result, "__await__") or hasattr(result, "add_done_callback"):
        raise TypeError(f"`{kind}` has returned before its request has ended: wait for the result within the function")
    if kind == "cas":
        if result not in (True, False):
            raise TypeError(f"`cas` must return whether it has written, and has returned {result!r}")
        return reply if result else _error(PRECONDITION_FAILED, "the value differs")
    if kind == "read":
        result = [_number(item) for item in result] if isinstance(result, (list, set)) else _number(result)
    if shape.result is not None:
        reply["messages" if kind == "read" and "broadcast" in handlers else shape.result] = result
    return reply


def _reply(message: Message, handlers: dict[str, Handler]) -> str:
    body = _answer(message["body"], handlers) | {"in_reply_to": message["body"]["msg_id"]}
    body |= {remark: message[remark] for remark in ("queued_because", "forked") if remark in message}
    return json.dumps({"src": message["dest"], "dest": message["src"], "body": body}, default=_plain) + "\n"


class _Channel:
    """Where a process gets its requests, and where it puts its replies."""

    def __init__(self, requests: int, replies: IO[str]) -> None:
        self.requests = requests
        self.replies = replies
        self.waiting: deque[Message] = deque()
        self.unfinished = b""

    def receive(self) -> None:
        """Waits for input, and adds its requests to those that wait. At its end, the process exits."""
        data = os.read(self.requests, READ_BYTES)
        if not data:
            sys.exit()
        *lines, self.unfinished = (self.unfinished + data).split(b"\n")
        self.waiting.extend(map(json.loads, lines))

    def take(self) -> Message:
        while not self.waiting:
            self.receive()
        return self.waiting.popleft()

    def send(self, line: str) -> None:
        self.replies.write(line)
        self.replies.flush()

    def mark_waiting(self, reason: str) -> None:
        """Their replies will tell Seedbed that these requests have queued."""
        for message in self.waiting:
            message["queued_because"] = reason


class _Worker(NamedTuple):
    """A process that handles one request at a time for the first process."""

    process: int
    requests: IO[str]
    replies: IO[str]


# A program may take its arguments out of `sys.argv`, and each further run of it needs them again.
_ARGUMENTS = sys.argv[:]
# Only a worker has this.
_channel_to_parent: _Channel | None = None


def _serve_in_turn(channel: _Channel, handlers: dict[str, Handler], obstacle: str | None = None) -> NoReturn:
    """`obstacle` says why the requests are not concurrent, although the node has several clients."""
    while True:
        message = channel.take()
        began = time.monotonic()
        channel.send(_reply(message, handlers))
        if obstacle and time.monotonic() - began > INSTANT_S:
            if select.select([channel.requests], [], [], 0)[0]:
                channel.receive()
            channel.mark_waiting(f'{obstacle}. If threads can share its functions, pass `concurrency="threads"` to `serve`')


def _serve_in_threads(channel: _Channel, handlers: dict[str, Handler]) -> NoReturn:
    import threading

    sending = threading.Lock()

    def handle(message: Message) -> None:
        try:
            line = _reply(message, handlers)
        except BaseException as error:
            _exit_after(error)
        with sending:
            channel.send(line)

    while True:
        threading.Thread(target=handle, args=(channel.take(),), daemon=True).start()


def _exit_after(error: BaseException) -> NoReturn:
    """Ends the process from any thread, and without the program's own cleanup, which belongs to the first process."""
    sys.excepthook(type(error), error, error.__traceback__)
    os._exit(1)


def _is_own_descriptor(descriptor: int) -> bool:
    """Whether the program has opened it. Python makes none that is inheritable, but a library in C may do so for a socket."""
    try:
        return descriptor > 2 and (not os.get_inheritable(descriptor) or stat.S_ISSOCK(os.fstat(descriptor).st_mode))
    except OSError:
        # That of the listing is closed by now.
        return False


def _obstacle_to_processes(handlers: dict[str, Handler]) -> str | None:
    """Why copies of this process would not be further clients of the same servers."""
    if "SEEDBED_IS_SERVER" in os.environ or "topology" in handlers:
        return "its node is itself a server"
    if len(os.listdir("/proc/self/task")) > 1:
        return "it has threads when it calls `serve`"
    if any(_is_own_descriptor(int(name)) for name in os.listdir("/proc/self/fd")):
        return "it has open sockets or files when it calls `serve`"
    if not os.path.exists(getattr(sys.modules["__main__"], "__file__", "")):
        return "it has no file"
    return None


def _start_worker(others: list[_Worker], run: Callable[[], object]) -> _Worker:
    """`run` must call `serve`."""
    global _channel_to_parent
    requests_in, requests_out = os.pipe()
    replies_in, replies_out = os.pipe()
    process = os.fork()
    if process:
        os.close(requests_in)
        os.close(replies_out)
        return _Worker(process, os.fdopen(requests_out, "w"), os.fdopen(replies_in))
    try:
        os.close(requests_out)
        os.close(replies_in)
        for other in others:
            other.requests.close()
            other.replies.close()
        _channel_to_parent = _Channel(requests_in, os.fdopen(replies_out, "w"))
        run()
    except BaseException as error:
        _exit_after(error)
    os._exit(1)


def _start_workers(count: int, handlers: dict[str, Handler]) -> list[_Worker]:
    """All but the first run the program once more, so that each draws its own session or ID. Its imports cost nothing then."""
    # `runpy` would import this in each worker.
    import pkgutil  # noqa: F401
    import runpy

    main = sys.modules["__main__"]

    def run_again() -> None:
        sys.argv[:] = _ARGUMENTS
        try:
            if main.__spec__:
                runpy.run_module(main.__spec__.name, run_name="__main__", alter_sys=True)
            else:
                runpy.run_path(str(main.__file__), run_name="__main__")
        except Exception as error:
            # Its setup may work only once, as in creating a table. The other workers then take its requests.
            sys.stderr.write(f"a further client has not started: {type(error).__name__}: {error}\n")

    workers = [_start_worker([], lambda: serve(concurrency="none", **handlers))]
    while len(workers) < count:
        workers.append(_start_worker(workers, run_again))
    return [worker for worker in workers if worker.replies.readline()]


def _serve_in_processes(channel: _Channel, workers: list[_Worker]) -> NoReturn:
    # The last one takes the next request. So a light load stays with few processes, and with few connections.
    idle = workers[::-1]
    busy: dict[int, _Worker] = {}
    while True:
        for descriptor in select.select([*busy, channel.requests], [], [])[0]:
            if descriptor == channel.requests:
                channel.receive()
                continue
            worker = busy.pop(descriptor)
            line = worker.replies.readline()
            if not line:
                sys.exit(os.waitstatus_to_exitcode(os.waitpid(worker.process, 0)[1]))
            channel.send(line)
            idle.append(worker)
        while channel.waiting and idle:
            worker = idle.pop()
            # With this remark, a violation can say that the processes may have made equal IDs.
            worker.requests.write(json.dumps(channel.waiting.popleft() | {"forked": len(workers) > 1}) + "\n")
            worker.requests.flush()
            busy[worker.replies.fileno()] = worker
        channel.mark_waiting(f"all of its processes are busy ({len(workers)}). Add a node for clients")


def serve(*, concurrency: Literal["processes", "threads", "none"] = "processes", **handlers: Handler) -> NoReturn:
    """Handles the requests of the workload.

    If the node has several clients, each gets a process, in which the program runs from its start. With the `concurrency`
    "threads", they are threads of this process instead. With "none", this process handles one request at a time.
    """
    if concurrency not in ("processes", "threads", "none"):
        raise ValueError(f'`concurrency` must be "processes", "threads" or "none", and is {concurrency!r}')
    for name in handlers:
        if name not in SHAPES:
            raise TypeError(f"no workload has the request `{name}`. There are: {', '.join(SHAPES)}")
    if _channel_to_parent:
        # An empty line says that the worker is ready.
        _channel_to_parent.send("\n")
        try:
            _serve_in_turn(_channel_to_parent, handlers)
        except BaseException as error:
            _exit_after(error)
    channel = _Channel(sys.stdin.fileno(), sys.stdout)
    sys.stdout.flush()
    sys.stdout = sys.stderr
    clients = int(os.environ.get("SEEDBED_CLIENTS", "1"))
    if clients == 1:
        _serve_in_turn(channel, handlers)
    if concurrency == "none":
        _serve_in_turn(channel, handlers, 'it has `concurrency="none"`')
    if concurrency == "threads":
        _serve_in_threads(channel, handlers)
    if obstacle := _obstacle_to_processes(handlers):
        _serve_in_turn(channel, handlers, obstacle)
    _serve_in_processes(channel, _start_workers(min(clients, PROCESSES_MAX), handlers))
