"""A copy of the built-in eviction policy `lru`."""

from collections import OrderedDict

from seedbed.policy import Context, EvictionPolicy, Item, Usage


class Lru(EvictionPolicy):
    """The least recently used object leaves."""

    def __init__(self) -> None:
        self.keys: OrderedDict[int, None] = OrderedDict()

    def hit(self, cx: Context, item: Item) -> None:
        self.keys.move_to_end(item.key)

    def evict(self, cx: Context, item: Item, cache: Usage) -> int:
        return self.keys.popitem(last=False)[0]

    def insert(self, cx: Context, item: Item) -> None:
        self.keys[item.key] = None

    def remove(self, cx: Context, item: Item) -> None:
        del self.keys[item.key]
