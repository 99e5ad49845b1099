"""Content for all services of a cloud, and a client that writes while the cloud changes."""

import itertools
import random
import threading

import botocore.exceptions
from clouds import contents, make_tree, wait_for

# A WebAssembly module that answers its argument. `alloc` returns the address 0, and `run` returns the length.
ECHO = b"".join([
    b"\0asm\1\0\0\0",
    bytes.fromhex("010c 02 60017f017f 60027f7f017e"),  # types
    bytes.fromhex("0303 02 00 01"),  # functions
    bytes.fromhex("0503 01 0001"),  # memory
    b"\x07\x18\3" b"\6memory\2\0" b"\5alloc\0\0" b"\3run\0\1",  # exports
    bytes.fromhex("0a0c 02 04 00 4100 0b 05 00 2001 ad 0b"),  # code
])


class Stock:
    """Something in each service."""

    def __init__(self, cloud, folder):
        self.folder, self.tree = folder, make_tree(folder / "tree", seed=4, large=7 << 20)
        self.key = cloud.add_user("shop", "kv:read:shop/", "files:read:stock/")
        cloud.seedbed("files", "put", self.tree, "stock")
        self.version = int(cloud.seedbed("kv", "put", "shop/open", "yes").out)
        cloud.seedbed("docs", "create", "orders")
        cloud.seedbed("docs", "add", "orders", '{"item": "tea"}')
        assert cloud.seedbed("task", "submit", "--program", "primes", "--argument", "100", "--wait").out.strip() == "25"
        (folder / "echo.wasm").write_bytes(ECHO)
        self.module = cloud.seedbed("task", "module", folder / "echo.wasm").out.strip()
        self.checks = itertools.count()

    def check(self, cloud, at):
        back = self.folder / f"back-{next(self.checks)}"
        cloud.seedbed("files", "get", "stock", back, at=at, key=self.key)
        assert contents(back) == contents(self.tree)
        assert cloud.seedbed("kv", "get", "shop/open", at=at, key=self.key).out.strip() == "yes"
        wait_for("the document", lambda: "tea" in cloud.seedbed("docs", "export", "orders", at=at, status=None).out)
        assert "validated" in cloud.seedbed("task", "status", "0", at=at).out
        assert cloud.seedbed("task", "submit", "--program", "primes", "--argument", "1000", "--wait", at=at).out.strip() == "168"
        echo = ["--program", "wasm", "--module", self.module, "--argument", "hello", "--wait"]
        assert cloud.seedbed("task", "submit", *echo, at=at).out.strip() == "hello"


class Writer(threading.Thread):
    """Writes and replaces objects through any machine that runs, and remembers what was acknowledged."""

    def __init__(self, cloud, bucket="steady", names=20):
        super().__init__(daemon=True)
        self.cloud, self.bucket, self.names = cloud, bucket, names
        self.clients, self.is_stopped, self.failure = {}, False, None
        # The rounds that each key may have: the last acknowledged one, and later ones with an unknown outcome.
        self.possible = {}
        self.acknowledged = 0
        cloud.s3().create_bucket(Bucket=bucket)

    def __enter__(self):
        self.start()
        wait_for("the first writes", lambda: self.acknowledged >= self.names)
        return self

    def __exit__(self, *_):
        self.is_stopped = True
        self.join()
        assert self.failure is None, self.failure

    @staticmethod
    def content(number):
        return f"{number}\n".encode() + random.Random(number).randbytes([100, 60_000, 1_200_000][number % 3])

    def run(self):
        try:
            for number in itertools.takewhile(lambda _: not self.is_stopped, itertools.count()):
                self.write(number, random.Random(number).choice(self.cloud.running()))
                threading.Event().wait(0.03)
        except BaseException as failure:
            self.failure = failure

    def write(self, number, machine):
        if machine not in self.clients:
            self.clients[machine] = self.cloud.s3(machine, connect_timeout=1, read_timeout=15)
        key = str(number % self.names)
        self.possible.setdefault(key, set()).add(number)
        try:
            self.clients[machine].put_object(Bucket=self.bucket, Key=key, Body=self.content(number))
        except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError):
            return
        self.possible[key] = {number}
        self.acknowledged += 1

    def read(self, cloud):
        """The round of each key, whose content must be whole."""
        s3, rounds = cloud.s3(), {}
        for key in self.possible:
            content = s3.get_object(Bucket=self.bucket, Key=key)["Body"].read()
            rounds[key] = int(content.split(b"\n")[0])
            assert content == self.content(rounds[key])
        return rounds

    def check(self, cloud):
        rounds = self.read(cloud)
        assert all(rounds[key] in possible for key, possible in self.possible.items()), (rounds, self.possible)
