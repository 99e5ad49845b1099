#!/usr/bin/env python3
"""An acknowledged, retrying broadcast with threads. It knows nothing of Seedbed."""

import json
import random
import sys
import threading
import uuid
from typing import Any

RETRY_AFTER_S = 1.0

printing = threading.Lock()
neighbours: set[str] = set()
seen: set[int] = set()
waiting: dict[str, threading.Event] = {}


def send(src: str, dest: str, body: dict[str, Any]) -> None:
    with printing:
        print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def deliver(me: str, neighbour: str, message: int) -> None:
    """Sends a message until the neighbour acknowledges it."""
    ticket = str(uuid.uuid4())
    acknowledged = waiting[ticket] = threading.Event()
    while not acknowledged.is_set():
        send(me, neighbour, {"type": "broadcast", "message": message, "ticket": ticket})
        acknowledged.wait(RETRY_AFTER_S * random.uniform(1, 1.1))
    del waiting[ticket]


def handle(me: str, src: str, body: dict[str, Any]) -> None:
    reply = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    # Only nodes get this field: Maelstrom's clients refuse it.
    if "ticket" in body:
        reply["ticket"] = body["ticket"]
    if body["type"] == "broadcast_ok":
        waiting.get(body["ticket"], threading.Event()).set()
        return
    if body["type"] == "topology":
        neighbours.update(body["topology"][me])
    elif body["type"] == "read":
        reply["messages"] = list(seen)
    elif body["type"] == "broadcast" and body["message"] not in seen:
        seen.add(body["message"])
        for neighbour in neighbours - {src}:
            threading.Thread(target=deliver, args=(me, neighbour, body["message"]), daemon=True).start()
    send(me, src, reply)


for line in sys.stdin:
    request = json.loads(line)
    handle(request["dest"], request["src"], request["body"])
