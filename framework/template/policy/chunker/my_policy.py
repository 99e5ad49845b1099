"""Where a file is cut into chunks. The manual explains this kind of policy in docs/policies/chunker.md."""

from typing import Annotated

from seedbed import policy


class MyPolicy(policy.ChunkerPolicy):
    """RAM: takes the maximum byte of a window, and cuts after the next byte that is at least as large.

    Source: R. Widodo, H. Lim and M. Atiquzzaman, "A new content-defined chunking algorithm for data deduplication in cloud
    storage", Future Generation Computer Systems 71, 2017.
    """

    class Params:
        window: Annotated[int, "the bytes at the start of each chunk in which it is never cut"] = 16384

        def validate(self) -> None:
            assert self.window >= 1, "`window` must be at least 1"

    def cut(self, cx: policy.Context, data: bytes) -> int:
        window: int = self.params.window
        greatest = max(data[:window])
        for position in range(window, len(data)):
            if data[position] >= greatest:
                return position + 1
        return len(data)
