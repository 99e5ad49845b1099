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
    return _latencies(run, *run["requests"]["kind"].unique())


def read_latency_ms(run: Run) -> Samples:
    """The same for the reads of `documents`."""
    return _latencies(run, "get", "page")


def write_latency_ms(run: Run) -> Samples:
    """The same for the writes of `documents`."""
    return _latencies(run, "put", "update", "delete")


def upload_latency_ms(run: Run) -> Samples:
    """The same for the uploads of `files`."""
    return _latencies(run, "upload")


def download_latency_ms(run: Run) -> Samples:
    """The same for the downloads of `files`."""
    return _latencies(run, "download")


def _latencies(run: Run, *kinds: str) -> Samples:
    def waited(*outcomes: str) -> "pd.Series[float]":
        requests = _requests(run, *outcomes)
        requests = requests[requests["kind"].isin(kinds)]
        return (requests["ended_ns"].fillna(run.end_ns) - requests["began_ns"]) / _NS_PER_MS

    return Samples(waited("succeeded"), waited("timed-out", "open"))


def _requests(run: Run, *outcomes: str) -> pd.DataFrame:
    requests = run["requests"]
    return requests[(requests["began_ns"] >= run.warmup_ns) & requests["outcome"].isin(outcomes)]
