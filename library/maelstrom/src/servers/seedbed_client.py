"""Makes a program a client of simulated servers. Seedbed puts this module on the path of each node.

    serve(read=lambda key: ..., write=lambda key, value: ...)

Each keyword is a request of the workload. An exception means that the outcome of the request is unknown.
"""

import json
import sys
from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn

NOT_SUPPORTED = 10
TEMPORARILY_UNAVAILABLE = 11
CRASH = 13
PRECONDITION_FAILED = 22

Body = dict[str, Any]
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
        return _error(TEMPORARILY_UNAVAILABLE, str(refusal))
    except MISTAKES:
        raise
    except Exception as error:
        print(f"{kind}: {type(error).__name__}: {error}")
        return _error(CRASH, type(error).__name__)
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


def serve(**handlers: Handler) -> NoReturn:
    """Handles the requests of the workload, one at a time."""
    for name in handlers:
        if name not in SHAPES:
            raise TypeError(f"no workload has the request `{name}`. There are: {', '.join(SHAPES)}")
    replies = sys.stdout
    sys.stdout = sys.stderr
    for line in sys.stdin:
        message = json.loads(line)
        body = _answer(message["body"], handlers) | {"in_reply_to": message["body"]["msg_id"]}
        replies.write(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}, default=_plain) + "\n")
        replies.flush()
    sys.exit()
