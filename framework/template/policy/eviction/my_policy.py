"""What a cache admits and evicts. The manual explains this kind of policy in docs/policies/eviction.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.EvictionPolicy):
    """Evicts the object with the fewest requests per byte, and lets old requests fade (GreedyDual-Size-Frequency)."""

    class Params:
        by_size: Annotated[bool, "whether a large object needs more requests to stay than a small one"] = True

    never_hit = seedbed.Counter("evicted objects that had no hit")

    def __init__(self) -> None:
        self.requests: dict[int, int] = {}
        self.priority: dict[int, float] = {}
        # The priority of the last victim. It rises, so that objects without new requests fall behind.
        self.floor = 0.0

    def insert(self, cx: policy.Context, item: policy.Item) -> None:
        self.hit(cx, item)

    def hit(self, cx: policy.Context, item: policy.Item) -> None:
        self.requests[item.key] = self.requests.get(item.key, 0) + 1
        self.priority[item.key] = self.floor + self.requests[item.key] / (item.size if self.params.by_size else 1)

    def evict(self, cx: policy.Context, item: policy.Item, cache: policy.Usage) -> int:
        victim = min(self.priority, key=lambda key: self.priority[key])
        self.floor = self.priority.pop(victim)
        if self.requests.pop(victim) == 1:
            self.never_hit.add(1)
        return victim

    def remove(self, cx: policy.Context, item: policy.Item) -> None:
        del self.requests[item.key], self.priority[item.key]
