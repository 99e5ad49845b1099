"""The metrics of `files`, computed from the raw tables of one run."""

import itertools
import math
from typing import NamedTuple

import pandas as pd
from raw_run import Run, Samples


def uploads(run: Run) -> float:
    """Uploads that succeeded."""
    return len(_transfers(run, "upload").query("outcome == 'succeeded'"))


def upload_failed(run: Run) -> float:
    """Uploads that were refused, reached no node, or timed out."""
    return len(_transfers(run, "upload").query("outcome == 'failed'"))


def downloads(run: Run) -> float:
    """Downloads that returned a file."""
    return len(_transfers(run, "download").query("outcome == 'succeeded'"))


def download_failed(run: Run) -> float:
    """Downloads that were refused, reached no node, or timed out."""
    return len(_transfers(run, "download").query("outcome == 'failed'"))


def forbidden_downloads(run: Run) -> float | None:
    """Downloads that returned a file whose name the user's grant does not cover."""
    answered = _transfers(run, "download").dropna(subset="grant").query("outcome not in ['failed', 'open']")
    served = answered.query("outcome == 'succeeded'")
    pairs = zip(served["file"], served["grant"], strict=True)
    return sum(not name.startswith(grant.removesuffix("*")) for name, grant in pairs) if len(answered) else None


def views(run: Run) -> float | None:
    """Views that nodes have granted. A view that a client asks for again counts once."""
    first = run["views"].drop_duplicates(["share", "view"])
    return len(_after_warmup(run, first, "at_ns")) if len(first) else None


def readable_files(run: Run) -> float | None:
    """Uploads whose content a disk had in the clear when they were acknowledged."""
    searched = _after_warmup(run, run["contents"], "at_ns")
    return float(searched["is_readable"].sum()) if len(searched) else None


def files_lost(run: Run) -> float | None:
    """The share of files without an intact copy of some chunk at the end, on any disk, or without their catalogue."""
    files, chunks, copies = run["files"], run["chunks"], _at_end(run["copies"])
    intact = chunks[chunks["chunk"].isin(copies["chunk"][copies["rotten_ns"].isna()])]
    left = files["file"].map(intact["file"].value_counts()).fillna(0)
    return float((files["is_forgotten"] | (left < files["chunks"])).mean()) if len(files) else None


def orphans(run: Run) -> float | None:
    """Copies of chunks that belong to no file, on nodes that are up at the end."""
    is_needed = _final_copies(run)["chunk"].isin(run["chunks"].dropna(subset="file")["chunk"])
    return float((~is_needed).sum()) if _final_nodes(run) else None


def stored_bytes(run: Run) -> float | None:
    """The bytes of all copies on nodes that are up at the end."""
    return float(_final_copies(run)["bytes"].sum()) if _final_nodes(run) else None


def imbalance(run: Run) -> float | None:
    """The chunks on the fullest node, divided by the mean of the nodes that are up and have a weight or a chunk."""
    held = _final_copies(run)["node"].value_counts()
    weighted = set(_at_end(run["storage"]).query("weight > 0")["node"]) & _final_nodes(run)
    return float(held.max() * len(weighted | set(held.index)) / held.sum()) if len(held) else None


def copied_bytes(run: Run) -> float:
    """The bytes that nodes have fetched for repair and migration."""
    return float(_after_warmup(run, run["fetches"], "at_ns")["bytes"].sum())


def damaged(run: Run) -> float:
    """Copies that their node has found damaged."""
    return len(_after_warmup(run, run["copies"].query("ending == 'damaged'"), "to_ns"))


def detection_ms(run: Run) -> Samples:
    """From each crash until the catalogue no longer takes the node for up. Censored if the node returns first."""
    believed_up = run["storage"].query("state == 'up'")
    marks = run["storage"].query("state in ['down', 'out']")
    spans = []
    for node, crash, restart in _crashes(run)[["node", "from_ns", "to_ns"]].fillna(run.end_ns).to_numpy():
        if node in set(_at(believed_up, crash)["node"]):
            marked = marks["from_ns"][(marks["node"] == node) & marks["from_ns"].between(crash, restart)]
            spans.append(_Span(crash, min([restart, *marked]), is_censored=marked.empty))
    return _samples(run, spans)


def first_copy_ms(run: Run) -> Samples:
    """From the crash that begins an outage until a node fetches a chunk."""
    spans = []
    for outage in _outages(run):
        fetches = _fetches_during(run, outage)
        spans.append(_Span(outage.began, min([outage.ended, *fetches]), is_censored=fetches.empty))
    return _samples(run, spans)


def repair_ms(run: Run) -> Samples:
    """From the crash that begins an outage until each chunk has enough intact copies on nodes that are up."""
    return _samples(run, _outages(run))


def degraded(run: Run) -> pd.Series:
    """Chunks with too few good copies, in each report on the store's health."""
    return _reported(run, run["health"]["copies"] < run["health"]["copies"].max())


def endangered(run: Run) -> pd.Series:
    """Chunks with at most one good copy, in each report on the store's health."""
    return _reported(run, run["health"]["copies"] <= 1)


class _Span(NamedTuple):
    began: float
    ended: float
    is_censored: bool


def _outages(run: Run) -> list[_Span]:
    """Each crash begins an outage or extends one. Those that end without a fetch needed no repair, and are left out."""
    crashes = set(_crashes(run)["from_ns"])
    changes = sorted(crashes | set(run["nodes"].query("state == 'down'")["to_ns"].dropna()))
    outages, began = [], None
    for change, next_change in itertools.pairwise([*changes, math.inf]):
        if began is None and change in crashes:
            began = change
        if began is not None and (ended := _restored(run, change)) < next_change:
            outages.append(_Span(began, ended, is_censored=False))
            began = None
    repairs = [outage for outage in outages if len(_fetches_during(run, outage))]
    if began is not None and len(_at_end(run["chunks"])):
        repairs.append(_Span(began, run.end_ns, is_censored=True))
    return repairs


def _restored(run: Run, since: float) -> float:
    """When each chunk of this moment has had enough copies or is freed, if no node stops or starts any more."""
    up = _at(run["nodes"], since).query("state != 'down'")["node"]
    if len(up) < run["chunks"]["wanted"].max():
        return math.inf
    copies = run["copies"][run["copies"]["node"].isin(up)]
    good = copies[["chunk"]].assign(
        begins=copies["from_ns"].clip(lower=since), ends=copies[["rotten_ns", "to_ns"]].min(axis=1).fillna(math.inf)
    )
    # A chunk can reach its number only when a copy begins. Count the copies at each such moment.
    moments = good[["chunk", "begins"]].drop_duplicates().rename(columns={"begins": "moment"})
    present = moments.merge(good).query("begins <= moment < ends")
    counts = present.groupby(["chunk", "moment"], as_index=False).size()
    enough = counts[counts["size"] >= run["chunks"]["wanted"].max()].groupby("chunk")["moment"].min()
    chunks = _at(run["chunks"], since)
    done = pd.concat([chunks["chunk"].map(enough), chunks["to_ns"]], axis=1).min(axis=1).fillna(math.inf)
    return float(max([since, *done]))


def _fetches_during(run: Run, span: _Span) -> pd.Series:
    times = run["fetches"]["at_ns"]
    return times[times.between(span.began, span.ended)]


def _crashes(run: Run) -> pd.DataFrame:
    return run["nodes"].query("state == 'down' and from_ns > 0")


def _samples(run: Run, spans: list[_Span]) -> Samples:
    measured = [span for span in spans if span.ended >= run.warmup_ns]
    return Samples(
        [(span.ended - span.began) / 1e6 for span in measured if not span.is_censored],
        [(span.ended - span.began) / 1e6 for span in measured if span.is_censored],
    )


def _reported(run: Run, is_counted: pd.Series) -> pd.Series:
    return run["health"][is_counted].groupby(["report", "at_ns"])["chunks"].sum().droplevel("report")


def _transfers(run: Run, kind: str) -> pd.DataFrame:
    return _after_warmup(run, run["transfers"][run["transfers"]["kind"] == kind], "began_ns")


def _final_nodes(run: Run) -> set[int]:
    return set(_at_end(run["nodes"]).query("state != 'down'")["node"])


def _final_copies(run: Run) -> pd.DataFrame:
    copies = _at_end(run["copies"])
    return copies[copies["node"].isin(_final_nodes(run))]


def _after_warmup(run: Run, rows: pd.DataFrame, column: str) -> pd.DataFrame:
    return rows[rows[column] >= run.warmup_ns]


def _at(intervals: pd.DataFrame, time: float) -> pd.DataFrame:
    return intervals[(intervals["from_ns"] <= time) & ~(intervals["to_ns"] <= time)]


def _at_end(intervals: pd.DataFrame) -> pd.DataFrame:
    return intervals[intervals["to_ns"].isna()]
