"""The metrics of messages and commands, which each protocol has."""

import pandas as pd
from raw_run import Run, Samples

_NS_PER_MS = 1e6


def sent(run: Run) -> int:
    """Messages that nodes sent."""
    return int((run["messages"]["at_ns"] >= run.warmup_ns).sum())


def commands(run: Run) -> int:
    """Commands that clients sent."""
    return len(_requests(run, "succeeded", "failed", "timed-out", "open"))


def answered(run: Run) -> int:
    """Commands that a node answered as asked."""
    return len(_requests(run, "succeeded"))


def failed(run: Run) -> int:
    """Commands that were refused, timed out, or had no node to go to."""
    return len(_requests(run, "failed", "timed-out"))


def open_commands(run: Run) -> int:
    """Commands whose clients still waited at the end. It is called `open` unless the protocol has a metric of that name."""
    return len(_requests(run, "open"))


def latency_ms(run: Run) -> Samples:
    """From command to reply; censored for the commands that timed out or were open."""

    def waited(requests: pd.DataFrame) -> "pd.Series[float]":
        return (requests["ended_ns"].fillna(run.end_ns) - requests["began_ns"]) / _NS_PER_MS

    return Samples(waited(_requests(run, "succeeded")), waited(_requests(run, "timed-out", "open")))


def _requests(run: Run, *outcomes: str) -> pd.DataFrame:
    requests = run["requests"]
    return requests[(requests["began_ns"] >= run.warmup_ns) & requests["outcome"].isin(outcomes)]
