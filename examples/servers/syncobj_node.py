"""A node of PySyncObj with a dictionary. Its arguments are its own host, and then all hosts."""

import sys
from functools import partial

from pysyncobj import SyncObj, SyncObjConf, replicated
from seedbed_client import serve


class Store(SyncObj):
    def __init__(self, me: str, *hosts: str) -> None:
        peers = [f"{host}:4321" for host in hosts if host != me]
        super().__init__(f"{me}:4321", peers, SyncObjConf(journalFile="journal", fullDumpFile="dump"))
        self.values: dict[int, int] = {}

    # A read that does not go through the log can be stale.
    @replicated
    def read(self, key: int) -> int | None:
        return self.values.get(key)

    @replicated
    def write(self, key: int, value: int) -> None:
        self.values[key] = value

    @replicated
    def cas(self, key: int, expected: int, value: int) -> bool:
        is_expected = self.values.get(key) == expected
        if is_expected:
            self.values[key] = value
        return is_expected


store = Store(*sys.argv[1:])
read, write, cas = (partial(method, sync=True, timeout=1) for method in (store.read, store.write, store.cas))
serve(read=read, write=write, cas=cas)
