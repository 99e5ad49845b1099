"""The metrics of the protocol `documents`, computed from the raw tables that documents.md describes."""

import json
from collections import defaultdict
from functools import lru_cache
from typing import Any, NamedTuple

import pandas as pd
from raw_run import Run, Samples

MS = 1e6
DOCUMENT = ["collection", "document"]
NO_EPOCH = "0000000000000000@0000000/000000"


def writes(run: Run) -> float:
    """Acknowledged puts and updates."""
    return int((_writes(run).acknowledged_ns >= run.warmup_ns).sum())


def deletions(run: Run) -> float:
    """Acknowledged deletions."""
    return int((_deletions(run).acknowledged_ns >= run.warmup_ns).sum())


def reads(run: Run) -> float:
    """Documents that clients read, singly or on pages."""
    return int(_measured(run, "reads").version.count())


def absent(run: Run) -> float:
    """Commands that were answered with "no such document"."""
    return int((_measured(run, "events").kind == "absent").sum())


def refused(run: Run) -> float:
    """Commands that replicas refused, without those for absent documents."""
    return int((_measured(run, "events").kind == "refused").sum())


def lost(run: Run) -> float | None:
    """Acknowledged writes that no replica holds at the end, unless they were replaced, or faults destroyed all their disks."""
    return None if _lost(run) and not _are_all_up(run) else len(_lost(run))


def destroyed(run: Run) -> float | None:
    """Acknowledged writes that no replica has at the end, because faults destroyed all their disks."""
    states = run["states"]
    pairs = _pairs(_writes(run), pd.concat([_final(run), states[states.state == "deleted"]]))
    accounted_for = {it.write for it in pairs if _covers(it.seen_there, it.write)}
    gone = _writes(run)[~_writes(run).write.isin(accounted_for)]
    if len(gone) and not _are_all_up(run):
        return None
    return int((_is_before(run, gone, "disk-replaced") & ~gone.write.isin(_lost(run))).sum())


def buried(run: Run) -> float:
    """Acknowledged writes that lost a path at once, because their replica had a later stamp there."""
    return _count(run, _buried(run))


def superseded(run: Run) -> float:
    """Acknowledged writes that lost at least one path to a concurrent write when they reached a replica."""
    return _count(run, _superseded(run) - _buried(run))


def discarded(run: Run) -> float:
    """Superseded writes whose document lost as a whole, because another replica created the same name."""
    rivals = (it for it in _meetings(run) if it.epoch_there > it.epoch)
    winners = ((it, _seen_by(run, it, it.epoch_there)) for it in rivals)
    unheard = {it.write for it, seen in winners if not _covers(seen, it.epoch) and not _covers(seen, it.write)}
    return _count(run, unheard - _buried(run))


def overruled(run: Run) -> float:
    """Acknowledged writes and deletions that lose to a write which was acknowledged before they began."""
    made = _acknowledged(run)
    return int((made.write.isin(_overruled(run).keys()) & (made.acknowledged_ns >= run.warmup_ns)).sum())


def conflicts(run: Run) -> float:
    """Distinct merges of two states of a document of which neither covers the other.

    Such a merge gives a version vector that no replica has had, although none of its writes is new.
    """
    count = 0
    for states in _histories(run).values():
        stamps: set[str] = set()
        versions: set[frozenset[str]] = set()
        removed: set[str] = set()
        last: dict[int, Any] = {}
        for it in states:
            seen, before = set(it.seen.split()), last.get(it.node)
            is_write = any(_node(stamp) == it.node for stamp in seen - stamps)
            # A document that is created after the removal of a tombstone comes after its writes.
            if (
                is_write
                and before
                and before.state == "deleted"
                and not all(_covers(it.seen, old) for old in before.seen.split())
            ):
                removed |= set(before.seen.split())
            version = _joined(seen | removed)
            is_copy = any(_joined(set(other.seen.split()) | removed) == version for other in last.values() if other is not before)
            count += version not in versions and not is_copy and seen <= stamps and it.at_ns >= run.warmup_ns
            stamps |= seen
            versions.add(version)
            last[it.node] = it
    return count


def stale_reads(run: Run) -> float | None:
    """Share of the reads of single documents that lack a write acknowledged before they began."""
    return _share([it.age is not None for it in _staleness(run)])


def older_reads(run: Run) -> float | None:
    """Share of the reads of single documents that lack such a write, and show no later one in its place."""
    return _share([it.is_older for it in _staleness(run)])


def stale_age_ms(run: Run) -> Samples:
    """From the acknowledgement of the oldest write that a stale read lacks until the read began."""
    return Samples(it.age / MS for it in _staleness(run) if it.age is not None)


def missed_own_writes(run: Run) -> float | None:
    """Share of the reads of closed clients that lack a write which the same client has made."""
    return _share([it.misses_own_write for it in _session_reads(run)])


def backward_reads(run: Run) -> float | None:
    """Share of the reads of closed clients that lack a write which the same client has read before."""
    return _share([it.is_backward for it in _session_reads(run)])


def outdated(run: Run) -> float:
    """Acknowledged writes that lost paths only to later writes that had seen them, on the first replica that holds them."""
    is_replaced: dict[str, bool] = {}
    for it in _at_end(run):
        if it.has_arrived and _holds(it):
            has_lost = it.state != "exists" or bool(_winners(it)) or _has_lost_dot(it)
            is_replaced.setdefault(it.write, has_lost and it.paths != "[]")
    return _count(run, {write for write in is_replaced if is_replaced[write]} - _superseded(run) - _buried(run))


def resurrected(run: Run) -> float | None:
    """Documents that exist at the end, although their deletion was acknowledged and its disk was kept."""
    kept = _deletions(run)[~_is_before(run, _deletions(run), "disk-replaced")]
    last = kept.sort_values("write").drop_duplicates(DOCUMENT, keep="last")
    back = {(it.collection, it.document) for it in _pairs(last, _final(run)) if _is_from_before(it)}
    is_open = (len(kept) and not _are_all_up(run)) or (back and not converged(run))
    return None if is_open else len(back)


def converged(run: Run) -> float:
    """1 if all replicas hold the same documents at the end, else 0."""
    return int(_agreement(run).agree.iloc[-1])


def documents(run: Run) -> float | None:
    """Documents at the end, on the first replica that is up."""
    return _on_first_replica(run, "exists")


def tombstones(run: Run) -> float | None:
    """Tombstones at the end, on the first replica that is up."""
    return _on_first_replica(run, "deleted")


def state_bytes(run: Run) -> float | None:
    """Size of the encoded states at the end, on the first replica that is up."""
    final, up = _final(run), _up_at_end(run)
    return int(final.bytes[final.node == up[0]].sum()) if up else None


def collected(run: Run) -> float:
    """Tombstones removed, summed over all replicas."""
    events = _measured(run, "events")
    return int(events.number[events.kind == "collected"].sum())


def sessions(run: Run) -> float:
    """Sessions that were opened, also those that have not ended."""
    return len(_measured(run, "sessions"))


def given_up(run: Run) -> float:
    """Sessions that replicas gave up."""
    return int((_measured(run, "sessions").outcome == "given-up").sum())


def inexact_sessions(run: Run) -> float:
    """Sessions whose method missed a difference."""
    return int((_measured(run, "sessions").outcome == "failed").sum())


def session_bytes(run: Run) -> float:
    """Bytes of all sessions, with frames but without documents."""
    return int(_measured(run, "sessions").bytes.sum())


def document_bytes(run: Run) -> float:
    """Bytes of documents that sessions transferred."""
    return int(_measured(run, "sessions").document_bytes.sum())


def documents_moved(run: Run) -> float:
    """Documents that sessions transferred."""
    return int(_measured(run, "sessions").documents.sum())


def items_touched(run: Run) -> float:
    """Entries, ranges and cells that the openers of sessions examined."""
    return int(_measured(run, "sessions").examined.sum())


def refused_from_peers(run: Run) -> float:
    """Messages and documents of peers that replicas refused."""
    return int((_measured(run, "events").kind == "refused-from-peer").sum())


def sent(run: Run) -> float:
    """Messages sent between replicas."""
    return len(_measured(run, "messages"))


def reunion_ms(run: Run) -> float | None:
    """From healing until all replicas hold the same documents."""
    for wait in _rows(_until_agreement(run, _events(run, "healed")).dropna()):
        return float(wait.at_ns_agreed - wait.at_ns) / MS
    return None


def reunion_bytes(run: Run) -> float | None:
    """Bytes of sessions and their documents, from healing until all replicas hold the same."""
    transfers = run["transfers"]
    for wait in _rows(_until_agreement(run, _events(run, "healed")).dropna()):
        return int(transfers.bytes[transfers.order.between(wait.order, wait.order_agreed)].sum())
    return None


def visibility_ms(run: Run) -> Samples:
    """From an acknowledged write or deletion until another replica has it, for each replica."""
    arrivals = run["arrivals"]
    began = _acknowledged(run).groupby("write").at_ns.first()
    return _durations(run, arrivals.write.map(began), arrivals.at_ns)


def spread_ms(run: Run) -> Samples:
    """From an acknowledged write or deletion until all replicas have it."""
    made = _acknowledged(run)
    arrivals = pd.concat([made[["write", "at_ns"]], run["arrivals"]]).sort_values("at_ns", na_position="last")
    last = arrivals.drop_duplicates("write", keep="last").set_index("write").at_ns
    return _durations(run, made.at_ns, made.write.map(last))


def residue(run: Run) -> float | None:
    """Share of the replicas that an acknowledged write or deletion has not reached by the end, on average."""
    made = _acknowledged(run)
    made = made[made.acknowledged_ns >= run.warmup_ns]
    arrivals = run["arrivals"][run["arrivals"].write.isin(made.write)]
    return float(arrivals.at_ns.isna().sum() / (len(arrivals) + len(made))) if len(made) else None


def settle_ms(run: Run) -> Samples:
    """From each write until all replicas have it, and from each change of links or nodes until all hold the same documents."""
    changes = _events(run, "links", "down", "start", "restart", "paused", "resumed", "healed")
    changes = changes[(changes.kind != "start") | (changes.at_ns > run["writes"].acknowledged_ns.min())]
    waits = _until_agreement(run, changes)
    waits = waits[waits.at_ns_agreed != waits.at_ns].drop_duplicates("at_ns")
    of_changes, of_writes = _durations(run, waits.at_ns, waits.at_ns_agreed), spread_ms(run)
    return Samples(of_changes.values + of_writes.values, of_changes.censored + of_writes.censored)


def sync_bytes(run: Run) -> Samples:
    """Bytes of each session that found a difference, without documents."""
    return _costs(run, ["bytes"])


def sync_all_bytes(run: Run) -> Samples:
    """Bytes of each session that found a difference, with documents."""
    return _costs(run, ["bytes", "document_bytes"])


def sync_round_trips(run: Run) -> Samples:
    """Round trips of each session that found a difference."""
    return _costs(run, ["round_trips"])


def _rows(table: pd.DataFrame) -> list[Any]:
    return list(table.itertuples(index=False))


def _measured(run: Run, table: str) -> pd.DataFrame:
    rows = run[table]
    return rows[rows.at_ns >= run.warmup_ns]


def _events(run: Run, *kinds: str) -> pd.DataFrame:
    events = run["events"]
    return events[events.kind.isin(kinds)]


def _durations(run: Run, began: pd.Series, ended: pd.Series) -> Samples:
    """Those that ended after the warm-up. One without an end is censored."""
    return Samples((ended - began)[ended >= run.warmup_ns] / MS, (run.end_ns - began)[ended.isna()] / MS)


def _costs(run: Run, columns: list[str]) -> Samples:
    """A session without an answer has found nothing. One that was given up or cut off later is censored."""
    rows = _measured(run, "sessions")
    rows = rows[(rows.outcome != "equal") & (rows.round_trips > 0)]
    costs = rows[columns].sum(axis="columns")
    is_censored = rows.outcome.isin(["given-up", "open", *(["transferring"] if "document_bytes" in columns else [])])
    return Samples(costs[~is_censored], costs[is_censored])


@lru_cache(1)
def _acknowledged(run: Run) -> pd.DataFrame:
    """Acknowledged writes and deletions, with the epoch and the stamps of the document after their step."""
    states = run["states"][["order", *DOCUMENT, "epoch", "stamps"]]
    return run["writes"].dropna(subset="acknowledged_ns").astype({"write": str}).merge(states)


@lru_cache(1)
def _writes(run: Run) -> pd.DataFrame:
    return _acknowledged(run)[_acknowledged(run).kind != "delete"]


@lru_cache(1)
def _deletions(run: Run) -> pd.DataFrame:
    return _acknowledged(run)[_acknowledged(run).kind == "delete"]


def _count(run: Run, stamps: set[str]) -> int:
    return int((_writes(run).write.isin(stamps) & (_writes(run).acknowledged_ns >= run.warmup_ns)).sum())


def _is_before(run: Run, rows: pd.DataFrame, kind: str) -> pd.Series:
    """For each row, whether its node has an event of this kind later."""
    return rows.order < rows.node.map(_events(run, kind).groupby("node").order.max())


@lru_cache(1)
def _up_at_end(run: Run) -> list[int]:
    last = _events(run, "start", "restart", "down").drop_duplicates("node", keep="last")
    return sorted(last.node[last.kind != "down"].astype(int))


def _are_all_up(run: Run) -> bool:
    """Apart from those that never started, or whose disks are gone."""
    last = _events(run, "start", "restart", "down", "disk-replaced").drop_duplicates("node", keep="last")
    return not (last.kind == "down").any()


@lru_cache(1)
def _final(run: Run) -> pd.DataFrame:
    """The documents and tombstones of the replicas that are up at the end."""
    last = run["states"].drop_duplicates(["node", *DOCUMENT], keep="last")
    return last[last.node.isin(_up_at_end(run)) & (last.state != "removed")]


def _on_first_replica(run: Run, state: str) -> int | None:
    final, up = _final(run), _up_at_end(run)
    return int(((final.node == up[0]) & (final.state == state)).sum()) if up else None


def _pairs(made: pd.DataFrame, states: pd.DataFrame, *also_on: str) -> list[Any]:
    """Each write with each state of its document. Where both have a column, that of the state ends in `_there`."""
    return _rows(made.merge(states, on=[*DOCUMENT, *also_on], suffixes=("", "_there")))


@lru_cache(1)
def _at_end(run: Run) -> list[Any]:
    """Each write with the final state of its document on each replica that is up, even if there is none."""
    arrivals, asked = run["arrivals"], run["writes"]
    lacking = {(it.write, it.node) for it in _rows(arrivals[arrivals.at_ns.isna()])}
    # A deletion without an answer may have any stamp, and "z" sorts after all of them.
    deleted = asked[asked.kind == "delete"].astype({"write": object}).fillna({"write": "z"}).sort_values("write")
    latest = {(it.collection, it.document): it.write for it in _rows(deleted)}
    pairs = _writes(run).drop(columns="node").merge(pd.DataFrame({"node": _up_at_end(run)}), how="cross")
    pairs["has_arrived"] = [(it.write, it.node) not in lacking for it in _rows(pairs)]
    pairs["may_be_deleted"] = [latest.get((it.collection, it.document), "") >= it.epoch for it in _rows(pairs)]
    return _rows(pairs.merge(_final(run), how="left", on=["node", *DOCUMENT], suffixes=("", "_there")))


def _node(stamp: str) -> int:
    return int(_writer(stamp).partition("/")[0])


def _writer(stamp: str) -> str:
    return stamp.partition("@")[2]


def _covers(seen: str, write: str) -> bool:
    """Whether a version vector includes a write. The life `ffffff` stands for all lives of its node."""
    writers = (_writer(write), _writer(write).partition("/")[0] + "/ffffff")
    return any(stamp >= write and _writer(stamp) in writers for stamp in seen.split())


def _joined(stamps: set[str]) -> frozenset[str]:
    """The version vector of these writes."""
    return frozenset({_writer(stamp): stamp for stamp in sorted(stamps)}.values())


def _registers(write: Any) -> str:
    """The paths of a write at which the last writer wins."""
    return json.dumps([path for path in json.loads(write.paths) if path not in json.loads(write.declared)])


def _has_lost_dot(pair: Any) -> bool:
    """Whether a state has nothing left of a write in a field of the schema."""
    left = [*json.loads(pair.dots), *map(list, json.loads(pair.stamps_there).items())]
    return any([path, pair.write] not in left for path in json.loads(pair.declared))


def _holders(stamps: str, paths: str) -> set[str]:
    """The writes that hold these paths, or something above them."""
    held = json.loads(stamps).items()
    return {max((stamp for above, stamp in held if f"{path}/".startswith(f"{above}/")), default="") for path in json.loads(paths)}


def _later(stamps: str, paths: str, write: str) -> set[str]:
    return {stamp for stamp in _holders(stamps, paths) if stamp > write}


def _winners(pair: Any) -> set[str]:
    """The writes to which a write has lost paths in a state. A later epoch wins as a whole."""
    return {pair.epoch_there} if pair.epoch_there > pair.epoch else _later(pair.stamps_there, pair.paths, pair.write)


def _put(pair: Any) -> str:
    return str(json.loads(pair.stamps_there).get("", ""))


def _holds(pair: Any) -> bool:
    """Whether a state has a write, or what replaced it."""
    if pd.isna(pair.state):
        return bool(pair.may_be_deleted)
    if pair.epoch_there != pair.epoch:
        return bool(pair.epoch_there > pair.epoch)
    has_paths = pair.state == "deleted" or all(stamp >= pair.write for stamp in _holders(pair.stamps_there, _registers(pair)))
    return _put(pair) >= pair.write or (_covers(pair.seen_there, pair.write) and has_paths)


def _is_from_before(pair: Any) -> bool:
    """Whether a state is one that a deletion should have removed. If updates win, that takes only what it had seen."""
    is_removed = pair.epoch != NO_EPOCH or all(_covers(pair.seen, write) for write in pair.seen_there.split())
    return bool(pair.state == "exists" and max(pair.epoch_there, _put(pair)) < pair.write and is_removed)


@lru_cache(1)
def _lost(run: Run) -> set[str]:
    made, arrivals = _writes(run), run["arrivals"].dropna()
    # A replica that stopped after an arrival may not have had the write on its disk.
    safe = arrivals.write[~_is_before(run, arrivals, "down")]
    is_excused = _is_before(run, made, "disk-replaced") & ~made.write.isin(safe)
    return set(made.write[~is_excused]) - {it.write for it in _at_end(run) if _holds(it)}


@lru_cache(1)
def _buried(run: Run) -> set[str]:
    later = ((it.write, winner) for it in _rows(_writes(run)) for winner in _later(it.stamps, it.paths, it.write))
    return {write for write, winner in later if _writer(winner) != _writer(write)}


@lru_cache(1)
def _histories(run: Run) -> dict[tuple[str, str], list[Any]]:
    """The states of each document, on all replicas and in their order."""
    states = run["states"]
    histories = defaultdict(list)
    for it in _rows(states[states.state != "removed"].sort_values("order", kind="stable")):
        histories[it.collection, it.document].append(it)
    return histories


def _seen_by(run: Run, row: Any, write: str) -> str:
    """What the step of a write had seen of the document in this row."""
    return str(next(it.seen for it in _histories(run)[row.collection, row.document] if _covers(it.seen, write)))


@lru_cache(1)
def _meetings(run: Run) -> list[Any]:
    """Each write with the state at each of its arrivals, and with the final states if some replica still lacks it."""
    states, arrivals = run["states"], run["arrivals"]
    arrived = _writes(run).drop(columns="order").merge(arrivals[["write", "order"]].dropna())
    spreading = _writes(run)[_writes(run).write.isin(arrivals.write[arrivals.at_ns.isna()])]
    pairs = _pairs(arrived, states, "order") + _pairs(spreading, _final(run))
    return [it for it in pairs if _covers(it.seen_there, it.write)]


@lru_cache(1)
def _superseded(run: Run) -> set[str]:
    meetings = (it for it in _meetings(run) if not _still_counts(it))
    return {it.write for it in meetings if not all(_covers(_seen_by(run, it, winner), it.write) for winner in _winners(it))}


def _still_counts(pair: Any) -> bool:
    """Whether a write has only added to counters, which have a number and its writer's sum. No concurrent number defeats it."""
    if pair.epoch_there != pair.epoch:
        return False
    sums = {path for path, dot in json.loads(pair.dots) if _covers(dot, pair.write)}
    return set(json.loads(pair.paths)) <= sums & set(json.loads(pair.stamps_there))


def _is_within(path: str, above: str) -> bool:
    return f"{path}/".startswith(f"{above}/")


def _lost_paths(write: Any, missed: list[Any]) -> list[tuple[str, str]]:
    """The paths that a write loses to earlier ones that it has not seen, each with the winner."""
    latest = max(missed, key=lambda it: (it.epoch, it.write))
    paths = json.loads(write.paths)
    if latest.epoch > write.epoch or (write.kind == "delete" and write.epoch == NO_EPOCH):
        return [] if write.kind == latest.kind == "delete" else [(paths[0] if paths else "", latest.write)]
    # A null for a field that the replica does not show writes nothing.
    unwritten = [own for own in json.loads(_registers(write)) if max(_holders(write.stamps, json.dumps([own]))) < write.write]
    rivals = [(theirs, it.write) for it in missed if it.epoch == write.epoch for theirs in json.loads(_registers(it))]
    return [
        (max(own, theirs, key=len), winner)
        for theirs, winner in rivals
        for own in paths
        if (_is_within(theirs, own) and (winner > write.write or own in unwritten))
        or (_is_within(own, theirs) and winner > write.write)
    ]


@lru_cache(1)
def _overruled(run: Run) -> dict[str, list[tuple[str, str]]]:
    made = _acknowledged(run)
    arrivals = made.drop(columns="node").merge(run["arrivals"], on="write", suffixes=("", "_there"))
    awaited = defaultdict(list)
    for it in _rows(arrivals):
        awaited[it.node, it.collection, it.document].append(it)
    lost = {}
    for write in _rows(made):
        earlier = (it for it in awaited[write.node, write.collection, write.document] if it.acknowledged_ns < write.began_ns)
        missed = [it for it in earlier if not it.order_there <= write.order and not _covers(write.seen, it.write)]
        if missed and (paths := _lost_paths(write, missed)):
            lost[write.write] = paths
    return lost


class _Write(NamedTuple):
    """A write that a read should have."""

    stamp: str
    paths: str = "[]"
    # False for one that a client has only read.
    is_acknowledged: bool = False
    is_deletion: bool = False
    # In a session, the client's earlier writes. Only a loss to those counts there.
    earlier: str | None = None


class _Reading(NamedTuple):
    """The answer to a read: a row of `states`, or None for "no such document"."""

    shown: Any
    # The writes that any tombstone had merged by the time of the answer.
    deleted: str
    overwrites: bool
    # The latest epoch of those tombstones.
    deleted_epoch: str
    overruled: dict[str, list[tuple[str, str]]]

    def shows_winner(self, write: _Write) -> bool:
        """Whether a write was overruled, and nothing has replaced its winner since."""
        lost = self.overruled.get(write.stamp, []) if write.is_acknowledged else []
        lost = [(path, winner) for path, winner in lost if write.earlier is None or _covers(write.earlier, winner)]
        if self.shown is None:
            return not write.is_deletion and any(NO_EPOCH < self.deleted_epoch <= winner for _, winner in lost)
        return any(max(_holders(self.shown.stamps, json.dumps([path]))) <= winner for path, winner in lost)

    def lacks(self, write: _Write) -> bool:
        if self.shows_winner(write):
            return True
        is_deleted = _covers(self.deleted, write.stamp)
        if self.shown is None:
            return not is_deleted
        is_put_anew = is_deleted and json.loads(self.shown.stamps)[""] > write.stamp
        is_overwritten = self.overwrites and any(stamp < write.stamp for stamp in _holders(self.shown.stamps, write.paths))
        return is_overwritten or not (_covers(self.shown.seen, write.stamp) or is_put_anew)

    def is_older_than(self, write: _Write, paths: str) -> bool:
        """Of a write that it lacks: whether it shows nothing later at one of these paths, or of the document if it has none."""
        if self.shown is None or self.shows_winner(write):
            return True
        return min(_holders(self.shown.stamps, json.dumps(json.loads(paths) or [""]))) < write.stamp


class _SessionRead(NamedTuple):
    misses_own_write: bool
    is_backward: bool


def _share(flags: list[bool]) -> float | None:
    return sum(flags) / len(flags) if flags else None


@lru_cache(1)
def _overwrites(run: Run) -> bool:
    return len(_events(run, "overwrites")) > 0


def _reading(run: Run, answer: Any) -> _Reading:
    """Of a row of `reads` or `answers`."""
    states = [it for it in _histories(run)[answer.collection, answer.document] if it.order < answer.order]
    shown = next((it for it in states if it.version == answer.version), None)
    deleted = [it for it in states if it.state == "deleted"]
    epoch = max((it.epoch for it in deleted), default=NO_EPOCH)
    return _Reading(shown, " ".join(it.seen for it in deleted), _overwrites(run), epoch, _overruled(run))


def _as_acknowledged(row: Any) -> _Write:
    return _Write(row.write, _registers(row), is_acknowledged=True, is_deletion=row.kind == "delete")


class _Staleness(NamedTuple):
    # None if the read is not stale.
    age: float | None
    is_older: bool


@lru_cache(1)
def _staleness(run: Run) -> list[_Staleness]:
    """Of each read of a single document."""
    made = defaultdict(list)
    for it in _rows(_acknowledged(run).sort_values("acknowledged_ns")):
        made[it.collection, it.document].append((it, _as_acknowledged(it)))
    reads = []
    for read in _rows(_measured(run, "reads").dropna(subset="began_ns")):
        reading = _reading(run, read)
        earlier = ((row, write) for row, write in made[read.collection, read.document] if row.acknowledged_ns < read.began_ns)
        missing = [(row, write) for row, write in earlier if reading.lacks(write)]
        age = read.began_ns - missing[0][0].acknowledged_ns if missing else None
        reads.append(_Staleness(age, any(reading.is_older_than(write, row.paths) for row, write in missing)))
    return reads


def _tombstone_read(run: Run, answer: Any) -> Any:
    """The tombstone behind an answer "no such document", if its replica had one."""
    reads, states = run["reads"], run["states"]
    reads = reads[(reads.collection == answer.collection) & (reads.document == answer.document) & (reads.order < answer.order)]
    absent = _rows(reads[reads.version.isna() & reads.began_ns.notna()])
    if not absent:
        return None
    # The attempts of a client that retries have other numbers than their request.
    read = max(absent, key=lambda it: (it.command == answer.request, it.node == answer.node, it.order))
    states = states[(states.collection == read.collection) & (states.document == read.document) & (states.node == read.node)]
    last = _rows(states[(states.order < read.order) & (states.state != "exists")])[-1:]
    return next((it for it in last if it.state == "deleted"), None)


@lru_cache(1)
def _session_reads(run: Run) -> list[_SessionRead]:
    """The reads of the workloads in which some client asks more than once."""
    requests = run["requests"][["request", "workload", "client", "began_ns"]]
    closed = requests[requests.workload.isin(requests.workload[requests.duplicated(["workload", "client"])])]
    made = {it.write: _as_acknowledged(it) for it in _rows(_acknowledged(run))}
    written: dict[Any, set[_Write]] = defaultdict(set)
    read: dict[Any, set[_Write]] = defaultdict(set)
    reads = []
    for it in _rows(run["answers"].merge(closed).sort_values("order")):
        session = (it.workload, it.client, it.collection, it.document)
        if it.kind == "write":
            earlier = " ".join(own.stamp for own in written[session])
            written[session].add(made.get(it.write, _Write(it.write))._replace(earlier=earlier))
            continue
        reading = _reading(run, it)
        if it.began_ns >= run.warmup_ns:
            reads.append(_SessionRead(any(map(reading.lacks, written[session])), any(map(reading.lacks, read[session]))))
        if state := reading.shown or _tombstone_read(run, it):
            read[session] |= {_Write(stamp) for stamp in state.seen.split() if not stamp.endswith("/ffffff")}
        if reading.shown:
            read[session] |= {_Write(stamp, json.dumps([path])) for path, stamp in json.loads(reading.shown.stamps).items()}
    return reads


@lru_cache(1)
def _agreement(run: Run) -> pd.DataFrame:
    """After each change: whether all members are up and equal. While a node is left down, tombstones do not count."""
    stores: dict[int, dict[tuple[str, str], Any]] = {node: {} for node in run["nodes"].node}
    collections: dict[int, str] = {}
    up: set[int] = set()
    left: set[int] = set()
    apply = {"start": up.add, "restart": up.add, "down": up.discard, "left": left.add, "joined": left.discard}
    rows = _rows(pd.concat([run["events"], run["states"], run["collections"]]).sort_values("order", kind="stable"))
    moments = []
    for it, following in zip(rows, [*rows[1:], None], strict=True):
        if it.kind in apply:
            apply[it.kind](it.node)
        elif pd.notna(it.state):
            stores[it.node][it.collection, it.document] = it
        elif pd.notna(it.versions):
            collections[it.node] = it.versions
        if following is None or following.order != it.order:
            members, counted = stores.keys() - left, ["exists"] if left else ["exists", "deleted"]
            held = [{key: row.version for key, row in stores[node].items() if row.state in counted} for node in members]
            are_equal = all(store == held[0] for store in held) and len({collections.get(node) for node in members}) <= 1
            moments.append((it.order, it.at_ns, members <= up and are_equal))
    return pd.DataFrame(moments, columns=["order", "at_ns", "agree"])


def _until_agreement(run: Run, events: pd.DataFrame) -> pd.DataFrame:
    """Each event with the next moment at which all replicas agree."""
    agreed = _agreement(run)[_agreement(run).agree].add_suffix("_agreed")
    return pd.merge_asof(events[["order", "at_ns"]], agreed, left_on="order", right_on="order_agreed", direction="forward")
