#!/usr/bin/env python3
"""An acknowledged, retrying broadcast with asyncio. It knows nothing of Seedbed."""

import asyncio
import json
import random
import sys
from typing import Any

RETRY_AFTER_S = 1.0

neighbours: set[str] = set()
seen: set[int] = set()
deliveries: dict[tuple[str, int], asyncio.Task[None]] = {}


def send(src: str, dest: str, body: dict[str, Any]) -> None:
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


async def deliver(me: str, neighbour: str, message: int) -> None:
    """Sends a message until the acknowledgement cancels this task."""
    while True:
        send(me, neighbour, {"type": "broadcast", "message": message})
        await asyncio.sleep(RETRY_AFTER_S * random.uniform(1, 1.1))


def handle(me: str, src: str, body: dict[str, Any]) -> None:
    message: int = body.get("message", 0)
    reply = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    # Only nodes get this field: Maelstrom's clients refuse it.
    if src.startswith("n"):
        reply["message"] = message
    if body["type"] == "broadcast_ok":
        if delivery := deliveries.pop((src, message), None):
            delivery.cancel()
        return
    if body["type"] == "topology":
        neighbours.update(body["topology"][me])
    elif body["type"] == "read":
        reply["messages"] = list(seen)
    elif body["type"] == "broadcast" and message not in seen:
        seen.add(message)
        for neighbour in neighbours - {src}:
            deliveries[neighbour, message] = asyncio.create_task(deliver(me, neighbour, message))
    send(me, src, reply)


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        handle(request["dest"], request["src"], request["body"])


asyncio.run(main())
