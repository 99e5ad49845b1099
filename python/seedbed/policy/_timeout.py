"""The policy of Raft's election timeouts."""

from .._params import Delay
from ._base import Policy
from ._bindings import ElectionTimer
from ._context import Context


class TimeoutPolicy(Policy):
    """Decides how long a node of `raft` waits before it campaigns: `policy.timeout`. Its state is lost when the node stops."""

    def timeout(self, cx: Context, timer: ElectionTimer, /) -> Delay | tuple[Delay, Delay]:
        """Returns the timeout, or the ends of the range from which the node draws it.

        Stickiness and leases keep `timeout_min`, whatever this returns.
        """
        raise NotImplementedError
