"""A store in memory with an HTTP interface. Its leader answers a write once a quorum of the followers has it.

    python3 quorum.py follower
    python3 quorum.py leader QUORUM HOST,HOST,...
"""

import random
import sys
import threading
import time
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from queue import SimpleQueue

PORT = 8000
DELAY_MAX_S = 1.0
TIMEOUT_S = 3.0

values: dict[str, bytes] = {}


class Node(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        value = values.get(self.path)
        self.answer(HTTPStatus.NOT_FOUND if value is None else HTTPStatus.OK, value or b"")

    def do_PUT(self) -> None:
        value = self.rfile.read(int(self.headers["Content-Length"]))
        values[self.path] = value
        self.answer(HTTPStatus.OK if self.commit(value) else HTTPStatus.SERVICE_UNAVAILABLE)

    def commit(self, value: bytes) -> bool:
        raise NotImplementedError

    def answer(self, status: HTTPStatus, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


class Follower(Node):
    def commit(self, value: bytes) -> bool:
        time.sleep(random.uniform(0, DELAY_MAX_S))
        return True


class Leader(Node):
    quorum: int
    followers: list[str]

    def commit(self, value: bytes) -> bool:
        outcomes: SimpleQueue[bool] = SimpleQueue()
        for follower in self.followers:
            threading.Thread(target=replicate, args=(follower, self.path, value, outcomes)).start()
        copies = 0
        for _ in self.followers:
            copies += outcomes.get()
            if copies == self.quorum:
                return True
        return False


def replicate(follower: str, path: str, value: bytes, outcomes: SimpleQueue[bool]) -> None:
    connection = HTTPConnection(follower, PORT, timeout=TIMEOUT_S)
    try:
        connection.request("PUT", path, value)
        outcomes.put(connection.getresponse().status == HTTPStatus.OK)
    except (OSError, HTTPException):
        outcomes.put(False)
    finally:
        connection.close()


if __name__ == "__main__":
    is_leader = sys.argv[1] == "leader"
    if is_leader:
        Leader.quorum, Leader.followers = int(sys.argv[2]), sys.argv[3].split(",")
    ThreadingHTTPServer(("", PORT), Leader if is_leader else Follower).serve_forever()
