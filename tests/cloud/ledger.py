"""What a cloud has acknowledged, kept apart from the cloud. `mishaps.py` compares the two."""

import contextlib
import dataclasses
import enum
import http.client
import itertools
import json
import random
import ssl
import threading

from clouds import API_PORT, wait_for

NO_RESPONSE = 0
COLLECTION = "collections/ledger"
PAUSE_SECONDS = 0.15
# The share of requests that change or delete an earlier key or file.
CHANGES = 0.2
# What a read gives for a file that exists, and lacks a chunk.
UNREADABLE = "unreadable"


@dataclasses.dataclass
class Response:
    status: int
    body: bytes

    def is_success(self):
        return 200 <= self.status < 300


class Client:
    """One connection to one machine. Without a credential, it shows the API token that the operator has at each request."""

    def __init__(self, machine, credential=None, timeout=15):
        self.cloud = machine.cloud
        self.credential = credential
        trust = ssl.create_default_context(cafile=self.cloud.authority)
        self.connection = http.client.HTTPSConnection(machine.host, API_PORT, timeout=timeout, context=trust)

    def request(self, method, path, body=None):
        headers = {"Authorization": f"Bearer {self.credential or self.cloud.token.read_text().strip()}"}
        if isinstance(body, dict):
            body = json.dumps(body)
            headers["Content-Type"] = "application/json"
        try:
            self.connection.request(method, f"/api/v1/{path}", body, headers)
            response = self.connection.getresponse()
            return Response(response.status, response.read())
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            return Response(NO_RESPONSE, repr(error).encode())


class Kind(enum.Enum):
    KEY = "key"
    SMALL_FILE = "small"
    CHUNKED_FILE = "chunked"
    DOCUMENT = "document"
    TASK = "task"


@dataclasses.dataclass
class Write:
    # None stands for a deletion.
    value: bytes | None
    # The tick of the ledger at which the cloud acknowledged it. Without one, the write may or may not have happened.
    acknowledged: int | None = None


@dataclasses.dataclass
class Item:
    kind: Kind
    name: str
    path: str
    writes: list[Write] = dataclasses.field(default_factory=list)

    def admissible(self, is_owed):
        """The last value that the cloud owes, and all later ones."""
        values = [None]
        for write in self.writes:
            if write.acknowledged is not None and is_owed(self, write):
                values = []
            values.append(write.value)
        return values

    def read(self, client):
        response = client.request("GET", self.path)
        if response.status == http.client.NOT_FOUND:
            return None
        if not response.is_success():
            return UNREADABLE
        if self.kind is Kind.DOCUMENT:
            return json.loads(response.body)["text"].encode()
        if self.kind is Kind.TASK:
            return (json.loads(response.body)["name"] or "").encode()
        return response.body


class Ledger:
    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.items = {}
        self.numbers = itertools.count()
        # The number of acknowledged writes so far.
        self.tick = 0
        self.failure = None

    @contextlib.contextmanager
    def writing(self, cloud):
        """Meanwhile, a client writes to the machines that run."""
        stop = threading.Event()
        thread = threading.Thread(target=self.write_until, args=(cloud, stop), daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        if self.failure:
            raise self.failure

    def write_until(self, cloud, stop):
        try:
            while not stop.wait(PAUSE_SECONDS):
                if machines := cloud.running():
                    self.write(Client(self.dice.choice(machines), timeout=3))
        except Exception as failure:
            self.failure = failure

    def write(self, client):
        kind = self.dice.choice(list(Kind))
        name = f"{kind.value}-{next(self.numbers):06}"
        if kind is Kind.TASK:
            self.submit(client, name)
            return
        folder = {Kind.KEY: "kv", Kind.DOCUMENT: f"{COLLECTION}/documents"}.get(kind, "files")
        item = Item(kind, name, f"{folder}/{name}")
        write = Write(self.dice.randbytes(10_000 if kind is Kind.CHUNKED_FILE else 16).hex().encode())
        # A request that timed out could still overtake a later one, so only items without such a request change.
        earlier = [it for it in self.items.values() if it.kind is kind and it.writes[-1].acknowledged is not None]
        if earlier and kind is not Kind.DOCUMENT and self.dice.random() < CHANGES:
            item = self.dice.choice(earlier)
            write = self.dice.choice([write, Write(None)])
        item.writes.append(write)
        self.items[item.path] = item
        if kind is Kind.DOCUMENT:
            # With one copy, a document is allowed to die with its machine.
            response = client.request("PUT", f"{item.path}?copies=2", {"text": write.value.decode()})
        else:
            response = client.request("DELETE" if write.value is None else "PUT", item.path, write.value)
        if response.is_success():
            self.acknowledge(write)

    def submit(self, client, name):
        response = client.request("POST", "tasks", {"name": name, "service": "sha256", "argument": name})
        if response.is_success():
            task = json.loads(response.body)["first"]
            item = Item(Kind.TASK, name, f"tasks/{task}", [Write(name.encode())])
            assert item.path not in self.items, f"two acknowledged tasks are both {item.path}"
            self.items[item.path] = item
            self.acknowledge(item.writes[0])

    def acknowledge(self, write):
        self.tick += 1
        write.acknowledged = self.tick

    def lost(self, machine):
        """The items whose last acknowledged write a running cloud lacks. Documents may take a while to arrive."""
        client = Client(machine)
        wrong = list(self.items.values())

        def all_are_right():
            wrong[:] = [item for item in wrong if item.read(client) not in item.admissible(lambda *_: True)]
            return not wrong

        with contextlib.suppress(AssertionError):
            wait_for("all writes", all_are_right, seconds=30)
        return wrong

    def adopt(self, machine, is_owed, named_unreadable):
        """Continues with the content of a restored cloud. Returns the items that lack a write which that cloud owes."""
        client = Client(machine)
        lost = []
        for item in list(self.items.values()):
            if item.name in named_unreadable:
                del self.items[item.path]
                continue
            value = item.read(client)
            if value not in item.admissible(is_owed):
                lost.append(item)
            elif value is None:
                del self.items[item.path]
            else:
                item.writes = [Write(value, self.tick)]
        return lost
