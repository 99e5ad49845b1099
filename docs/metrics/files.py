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
    """The share of files with too few intact copies or shards of a chunk on all disks at the end, or without their catalogue."""
    is_lost = run["files"]["is_forgotten"] | _lacks_chunks(run) | (not run["voters"]["has_log"].any())
    return float(is_lost.mean()) if len(is_lost) else None


def files_with_lost_chunks(run: Run) -> float | None:
    """The same for the chunks alone. The tables cannot tell it for a forgotten catalogue, whose parts they lack."""
    return float(_lacks_chunks(run).mean()) if len(run["files"]) and not run["files"]["is_forgotten"].any() else None


def logical_bytes(run: Run) -> float:
    """The sizes of all files at the end."""
    return float(_files(run)["bytes"].sum())


def inline_bytes(run: Run) -> float:
    """The sizes of the files that have no chunks."""
    return float(_files(run).query("chunks == 0")["bytes"].sum())


def unique_bytes(run: Run) -> float:
    """One copy of each chunk of these files, and the files without chunks."""
    return float(_distinct(run)["bytes"].sum()) + inline_bytes(run)


def unique_chunks(run: Run) -> float:
    """The distinct chunks of these files."""
    return len(_distinct(run))


def deduplication_ratio(run: Run) -> float | None:
    """Logical bytes for each unique one, if all versions were stored."""
    return logical_bytes(run) / unique_bytes(run) if unique_bytes(run) and _is_complete(run) else None


def catalogue_bytes(run: Run) -> float:
    """What the entries of the files count against `catalogue_max`, without the content of small files."""
    files = _files(run)
    names = sum(len(name.encode()) for name in files["file"])
    return float(320 * len(files) + 2 * names + 512 * len(run["parts"]) + 256 * files["segments"].sum())


def chunk_size(run: Run) -> Samples:
    """The length of each distinct chunk, in the order of their hashes."""
    return Samples(list(_distinct(run).query("is_cut == True").sort_values("chunk")["bytes"]))


def new_bytes(run: Run) -> Samples:
    """For each version after the first, its chunks that no earlier one has, and its files without chunks."""
    if run["versions"].empty or not run["versions"]["is_unchanged"].all():
        return Samples([])
    versions = run["versions"][["version", "file"]]
    first = versions.merge(run["parts"], on="file").sort_values("version").drop_duplicates("chunk")
    inline = versions.merge(_files(run).query("chunks == 0"), on="file")
    later = sorted(set(versions["version"]) - {1})
    return Samples([sum(rows["bytes"][rows["version"] == version].sum() for rows in (first, inline)) for version in later])


def chunk_unavailability(run: Run) -> float | None:
    """The time in which listed chunks had too few copies or shards on nodes that were up, divided by their whole time."""
    chunks = run["chunks"].fillna({"to_ns": run.end_ns})
    lives = run["nodes"].query("state != 'down'")[["node", "from_ns", "to_ns"]].fillna(run.end_ns)
    served = run["copies"].fillna({"to_ns": run.end_ns}).merge(lives, on="node", suffixes=("", "_up"))
    served = served.assign(begins=served[["from_ns", "from_ns_up"]].max(axis=1), ends=served[["to_ns", "to_ns_up"]].min(axis=1))
    spans = {chunk: list(zip(rows["begins"], rows["ends"], strict=True)) for chunk, rows in served.groupby("chunk")}
    listed = unavailable = 0.0
    for chunk, needed, listed_from, listed_to in chunks[["chunk", "needed", "from_ns", "to_ns"]].to_numpy():
        first, own = max(listed_from, run.warmup_ns), spans.get(chunk, [])
        moments = sorted(moment for moment in {first, listed_to, *itertools.chain(*own)} if first <= moment <= listed_to)
        for moment, following in itertools.pairwise(moments):
            listed += following - moment
            unavailable += (following - moment) * (sum(begins <= moment < ends for begins, ends in own) < needed)
    return unavailable / listed if listed else None


def repaired_bytes(run: Run) -> float:
    """Copies or shards that nodes have stored on an order for a chunk that had too few."""
    stored = run["copies"].rename(columns={"from_ns": "at_ns"})
    # An order ends with the first copy that follows it.
    first = _with_orders(run, stored).drop_duplicates(["node", "chunk", "ordered_ns"])
    # An order may be for a copy that only waits for a slow disk. Then nothing is sent since the node's copy before.
    first = first.assign(before_ns=first.groupby(["node", "chunk"])["at_ns"].shift().fillna(-1))
    reads = first.merge(run["reads"], on=["node", "chunk"], suffixes=("", "_read"))
    served = reads.query("before_ns < at_ns_read <= at_ns").drop_duplicates("event")
    return float(_after_warmup(run, served.query("is_repair == True"), "at_ns")["bytes"].sum())


def repair_read_bytes(run: Run) -> float:
    """What other nodes have sent for these orders."""
    return float(_after_warmup(run, _with_orders(run, run["reads"]).query("is_repair == True"), "at_ns")["bytes"].sum())


def migration_read_bytes(run: Run) -> float:
    """What they have sent for the other orders."""
    return float(_after_warmup(run, _with_orders(run, run["reads"]).query("is_repair == False"), "at_ns")["bytes"].sum())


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
    """From the crash that begins an outage until each chunk that reaches the threshold has all copies on nodes that are up."""
    return _samples(run, _outages(run))


def degraded(run: Run) -> pd.Series:
    """Chunks with too few good copies, in each report on the store's health."""
    return _reported(run, run["health"]["copies"] < run["health"]["copies"].max())


def endangered(run: Run) -> pd.Series:
    """Chunks that cannot spare a good copy or shard, in each report on the store's health."""
    return _reported(run, run["health"]["copies"] <= max([1, *run["chunks"]["needed"]]))


class _Span(NamedTuple):
    began: float
    ended: float
    is_censored: bool


def _files(run: Run) -> pd.DataFrame:
    return run["files"].query("is_forgotten == False")


def _lacks_chunks(run: Run) -> pd.Series:
    files, parts, copies = run["files"], run["parts"], _at_end(run["copies"])
    intact = copies["chunk"][copies["rotten_ns"].isna()].value_counts()
    is_readable = parts["chunk"].map(intact) >= run["chunks"]["needed"].max()
    return files["file"].map(parts["file"][is_readable].value_counts()).fillna(0) < files["chunks"]


def _distinct(run: Run) -> pd.DataFrame:
    return run["parts"].drop_duplicates("chunk")


def _is_complete(run: Run) -> bool:
    versions = run["versions"]
    return bool((versions["was_acknowledged"].astype(bool) | versions["file"].isin(_files(run)["file"])).all())


def _with_orders(run: Run, events: pd.DataFrame) -> pd.DataFrame:
    """The events that follow an order to their node for their chunk, each with the latest such order."""
    orders = run["orders"].assign(is_repair=run["orders"]["present"] < run["chunks"]["wanted"].max())
    orders = orders.rename(columns={"at_ns": "ordered_ns"})[["node", "chunk", "ordered_ns", "is_repair"]]
    pairs = events.reset_index(names="event").merge(orders, on=["node", "chunk"]).query("ordered_ns <= at_ns")
    return pairs.sort_values("ordered_ns").drop_duplicates("event", keep="last").sort_values("at_ns")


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
    """When each chunk that is due for repair now has had all copies or is freed, if no node stops or starts any more."""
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
    at_first = counts[counts["moment"] == since].set_index("chunk")["size"]
    chunks = _at(run["chunks"], since)
    done = pd.concat([chunks["chunk"].map(enough), chunks["to_ns"]], axis=1).min(axis=1).fillna(math.inf)
    is_due = chunks["wanted"] - chunks["chunk"].map(at_first).fillna(0) >= chunks["threshold"]
    return float(max([since, *done[is_due]]))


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
