"""Passes the requests of the workload on to the server. After an exception, the outcome of a request is unknown."""

import json
import socket
from typing import Any

from seedbed_client import serve


def ask(*request: object) -> Any:
    with socket.create_connection(("n0", 7000), timeout=1) as connection:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(connection.makefile().readline())


serve(
    read=lambda key: ask("read", key),
    write=lambda key, value: ask("write", key, value),
    cas=lambda key, expected, value: ask("cas", key, expected, value),
)
