"""The phold of `phold.py` in SimPy. Takes `stores` or `callbacks`, and simulated seconds. Prints the number of messages."""

import random
import sys
from collections.abc import Generator
from typing import Any

import simpy

NODES = 1000
MESSAGES_PER_SECOND = 100


class WithStore:
    """The usual way in SimPy: a node is a process that reads a `Store`. A callback delivers, which is faster than a process."""

    def __init__(self, environment: simpy.Environment, peers: list[Any]) -> None:
        self.environment, self.peers, self.seen, self.nodes = environment, peers, 0, NODES
        self.inbox = simpy.Store(environment)
        environment.process(self.live())

    def deliver(self, event: simpy.Event) -> None:
        self.inbox.put(event.value)

    def live(self) -> Generator[simpy.Event, Any, None]:
        while True:
            message = yield self.inbox.get()
            self.seen += 1
            send(self.environment, self.peers[random.randrange(self.nodes)], {"type": "token", "hops": message["hops"] + 1})


class WithCallback:
    """The fastest way in SimPy: no process, and one event for each message."""

    def __init__(self, environment: simpy.Environment, peers: list[Any]) -> None:
        self.environment, self.peers, self.seen, self.nodes = environment, peers, 0, NODES

    def deliver(self, event: Any) -> None:
        self.seen += 1
        send(self.environment, self.peers[random.randrange(self.nodes)], {"type": "token", "hops": event.value["hops"] + 1})


def send(environment: simpy.Environment, to: WithStore | WithCallback, message: dict[str, Any]) -> None:
    environment.timeout(random.expovariate(MESSAGES_PER_SECOND), message).callbacks.append(to.deliver)


def main() -> None:
    random.seed(0)
    node = {"stores": WithStore, "callbacks": WithCallback}[sys.argv[1]]
    environment = simpy.Environment()
    peers: list[Any] = []
    peers += [node(environment, peers) for _ in range(NODES)]
    for peer in peers:
        send(environment, peer, {"type": "token", "hops": 0})
    environment.run(until=float(sys.argv[2]))
    print(sum(peer.seen for peer in peers))


if __name__ == "__main__":
    main()
