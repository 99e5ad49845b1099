"""How two replicas find their differences. The manual explains this kind of policy in docs/policies/reconcile.md."""

from collections.abc import Iterator
from typing import Annotated

from seedbed import policy

# The generator of Knuth's MMIX turns an entry into a series of positions.
MULTIPLIER = 6364136223846793005
INCREMENT = 1442695040888963407


class MyPolicy(policy.ReconcilePolicy):
    """Each side sends a Bloom filter of its entries, and gives those that the other filter lacks."""

    class Params:
        bits: Annotated[int, "the size of the filter for each entry"] = 8
        hashes: Annotated[int, "the bits that each entry sets"] = 5

    def reconcile(self, cx: policy.Context, turn: policy.Turn) -> policy.Offer:
        if turn.number == 0:
            return policy.Offer(message=self.filter(turn))
        give = [entry for entry in turn.entries if not self.contains(turn.message, entry ^ turn.salt)]
        return policy.Offer(message=b"" if turn.is_last else self.filter(turn), give=give, is_last=True)

    def filter(self, turn: policy.Turn) -> bytes:
        """With the salt, the next session has other false positives."""
        bits = bytearray(len(turn.entries) * self.params.bits // 8 + 1)
        for entry in turn.entries:
            for position in self.positions(entry ^ turn.salt, len(bits)):
                bits[position // 8] |= 1 << position % 8
        return bytes(bits)

    def contains(self, bits: bytes, key: int) -> bool:
        return all(bits[position // 8] >> position % 8 & 1 for position in self.positions(key, len(bits)))

    def positions(self, key: int, size: int) -> Iterator[int]:
        for _ in range(self.params.hashes):
            key = (key * MULTIPLIER + INCREMENT) % 2**64
            yield (key >> 32) % (size * 8)
