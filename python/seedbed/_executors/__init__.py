"""Brings the runs of a command to the workers of an executor. An order passes through four processes:

    the command           `link`                         keeps the journal, and decides which runs are needed
    the executor's owner  `dispatch`, `supply`, `pools`  makes tasks of orders; the caller of `seedbed.run`, or `relay`
    the executor's worker `task`, `store`                keeps files and warm processes, and compares `packages`
    its child             `child`                        does the runs, with the caller's `files`, `imports` and `variables`

Runs need a child, because only a new interpreter fixes the order of sets, and because they replace its clocks and its `random`.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .._channel import Channel
    from .link import Link

caller: "Channel | None" = None
"""Leads to the caller of `seedbed.run` or `hunt`, if that has an executor for the present command."""


def find(dask: str | None, jobs: int | None) -> "Link | None":
    """The executor of the present command. `executor.rs` calls this with the values of its options."""
    if dask is None and caller is None:
        return None
    from .link import Link, start_relay

    return Link(caller or start_relay(dask or ""), jobs)
