"""Conditional writes through several nodes are linearizable, and each race has one winner."""

import concurrent.futures
import json
import threading
import time

import pytest
from clouds import run
from s3_wire import Wire, completion

KEYS, LAPS, CLIENTS = 2, 3, 6
# The ways in which a write reaches the catalogue, and the bytes of its content.
SIZES = {"inline": 100, "chunk": 100_000, "upload": (1 << 20) + 1, "copy": 100, "multipart": 100}


class Client:
    """Notes its operations for `seedbed judge`. A value is the name with which the content of an object begins."""

    def __init__(self, number, wire, bucket, history):
        self.number, self.wire, self.bucket, self.history = number, wire, bucket, history

    def note(self, operation, key, value, call, outcome="ok"):
        times = {"call": call, "return": time.monotonic_ns()}
        self.history.append({"client": self.number, "f": operation, "key": key, "value": value, "type": outcome} | times)

    def read(self, key):
        """The value and the tag of an object, or none of both."""
        call = time.monotonic_ns()
        answer = self.wire.ask("GET", f"/{self.bucket}/{key}")
        assert answer.status in (200, 404), answer.body
        value = answer.body.decode().strip() if answer.status == 200 else None
        self.note("read", key, value, call)
        return value, answer.headers["etag"]

    def prepare(self, key, value, way):
        """All of a write but the request that decides it."""
        path, content = f"/{self.bucket}/{key}", value.ljust(SIZES[way]).encode()
        if way == "copy":
            self.wire.do("PUT", f"/{self.bucket}/{value}", content)
            return "PUT", path, b"", {"x-amz-copy-source": f"{self.bucket}/{value}"}
        if way == "multipart":
            upload = self.wire.begin_upload(path)
            return "POST", upload, completion(self.wire.do("PUT", f"{upload}&partNumber=1", content).headers["etag"]), {}
        return "PUT", path, content, {}

    def race(self, key, lap, way, start):
        """Replaces what all clients have read. Returns the new value if this client has won."""
        new = f"{key}-{lap}-{self.number}"
        method, target, body, headers = self.prepare(key, new, way)
        old, tag = self.read(key)
        start.wait(timeout=60)
        call = time.monotonic_ns()
        answer = self.wire.ask(method, target, body, headers | ({"if-match": tag} if tag else {"if-none-match": "*"}))
        assert answer.error in ((200,), (412, "PreconditionFailed")), answer.body
        self.note("cas", key, [old, new], call, "ok" if answer.status == 200 else "refused")
        self.read(key)
        return new if answer.status == 200 else None


@pytest.mark.parametrize("way", SIZES)
def test_each_race_has_one_winner(plain, bucket, tmp_path, way):
    wires, history = [Wire(plain, machine) for machine in plain.running()], []
    clients = [Client(number, wires[number % len(wires)], bucket, history) for number in range(CLIENTS)]
    start = threading.Barrier(CLIENTS)
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as threads:
        for key, lap in ((f"key-{number}", lap) for number in range(KEYS) for lap in range(LAPS)):
            races = [threads.submit(client.race, key, lap, way, start) for client in clients]
            assert [race.result() for race in races if race.result()] == [clients[0].read(key)[0]]
    (tmp_path / "history.json").write_text("\n".join(map(json.dumps, history)))
    run(plain.program, "judge", "--model", "register", tmp_path / "history.json")


def test_one_conditional_deletion_succeeds(plain, bucket):
    wires, path = [Wire(plain, machine) for machine in plain.running()] * 2, f"/{bucket}/lock"
    with concurrent.futures.ThreadPoolExecutor(len(wires)) as threads:
        for lap in range(LAPS):
            condition = {"if-match": wires[0].do("PUT", path, bytes([lap])).headers["etag"]}
            races = [threads.submit(wire.ask, "DELETE", path, b"", condition) for wire in wires]
            first, *others = sorted(race.result().status for race in races)
            assert first == 204 and set(others) <= {404, 409}
