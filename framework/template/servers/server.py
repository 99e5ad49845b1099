"""A key-value store with a write-ahead log. It knows nothing of Seedbed, and it has a bug."""

import json
import os
import socketserver
import threading
from typing import Any

lock = threading.Lock()
values: dict[int, int] = {}
log = open("store.log", "a+b")  # noqa: SIM115


def recover() -> None:
    log.seek(0)
    # A power failure may have torn the last line.
    whole, newline, _ = log.read().rpartition(b"\n")
    log.truncate(len(whole + newline))
    values.update(json.loads(line) for line in whole.splitlines())
    # What a killed process has written may not be on the disk yet.
    os.fsync(log.fileno())


def store(key: int, value: int) -> None:
    log.write(json.dumps([key, value]).encode() + b"\n")
    log.flush()
    values[key] = value


def answer(request: list[Any]) -> object:
    match request:
        case ["read", key]:
            return values.get(key)
        case ["write", key, value]:
            store(key, value)
            return True
        case ["cas", key, expected, value] if values.get(key) == expected:
            store(key, value)
            return True
    return False


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            with lock:
                reply = answer(json.loads(line))
            self.wfile.write(json.dumps(reply).encode() + b"\n")


recover()
socketserver.ThreadingTCPServer.allow_reuse_address = True
with socketserver.ThreadingTCPServer(("0.0.0.0", 7000), Handler) as server:
    print(f"serving {len(values)} keys")
    server.serve_forever()
