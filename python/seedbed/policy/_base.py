"""What the policies of all kinds have in common."""

from typing import Any

from ._context import Context


class Policy:
    """Derive from the class of one kind, such as `NodePolicy`.

    A nested `class Params` declares the keys of `[policy.params.KIND]`. Metrics are class attributes, as for a `Node`. Set up the
    state in `__init__`, which takes no arguments and can read `self.params`. Keep all of it in attributes of `self`.
    """

    # `help()` shows the text of a slot also for the classes that inherit it.
    __slots__ = {"params": "The values of `[policy.params.KIND]`, with the names and types that `class Params` declares."}

    params: Any

    def on_end(self, cx: Context, /) -> None:
        """The run has reached its end. The policy may set metrics, and save what it has learned to a file.

        A hub's policy gets one call in each run. If each node has a policy of its own, that of each node that is up gets one.
        Hunts and the repetitions of a run make no such call.
        """


def instantiate(cls: type[Policy], params: object) -> Any:
    """An object whose `__init__` has not run yet, and will find its parameters."""
    policy = object.__new__(cls)
    object.__setattr__(policy, "params", params)
    return policy
