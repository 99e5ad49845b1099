"""The metrics of `raft`, `bully` and `ring`, computed from the raw tables of one run."""

from dataclasses import dataclass
from functools import lru_cache
from math import inf
from typing import NamedTuple

import pandas as pd
from raw_run import Run, Samples

_NS_PER_MS = 1e6
_SIGNS_OF_LIFE = ("Heartbeat", "HeartbeatAck", "Ping", "Pong")


def unavailable_ms(run: Run) -> Samples:
    """Each interval without a leader that reaches a majority."""
    return _lengths(run, _outages(run))


def unavailable_total_ms(run: Run) -> float:
    """The time after the warm-up without a leader that reaches a majority."""
    return _total(run, _outages(run))


def leader_availability(run: Run) -> float:
    """The share of the time after the warm-up with a leader that reaches a majority."""
    return 1 - unavailable_total_ms(run) * 1e6 / (run.end_ns - run.warmup_ns)


def failover_ms(run: Run) -> Samples:
    """Each interval without such a leader that a crash, a pause, a cut or total loss began."""
    failures = {*run["nodes"].query("state != 'up'").from_ns, *run["links"].from_ns} - {0}
    return _lengths(run, [outage for outage in _outages(run) if outage.began in failures])


def election_ms(run: Run) -> Samples:
    """From the crash of a leader until the next node becomes leader, unless another leader takes its place."""
    down = run["nodes"].query("state == 'down'")
    crashes = {at for node, at in zip(down.node, down.from_ns, strict=True) if _led_until(run, node, at)}
    victories = _victories(run)
    waits: dict[float, _Interval] = {}
    for crash in sorted(crashes):
        won = min(victories[victories >= crash], default=inf)
        if any(outage.began <= crash and won <= outage.ended for outage in _outages(run)):
            waits.setdefault(won, _Interval(crash, won))
    return _lengths(run, list(waits.values()))


def first_leader_ms(run: Run) -> float:
    """The time until the first leader reaches a majority, or until the end."""
    leader = _effective_leader(run)
    return min(leader.index[leader != ""], default=run.end_ns) / _NS_PER_MS


def split_brain_ms(run: Run) -> Samples:
    """Each interval in which two or more nodes believe that they lead."""
    return _lengths(run, _intervals(leaders(run) > 1))


def split_brain_total_ms(run: Run) -> float:
    """The time after the warm-up in which two or more nodes believe that they lead."""
    return _total(run, _intervals(leaders(run) > 1))


def elections(run: Run) -> float:
    """The campaigns that nodes started after the warm-up."""
    return int((run["campaigns"].query("event == 'campaign'").at_ns >= run.warmup_ns).sum())


def leader_changes(run: Run) -> float:
    """How often a node became leader after the warm-up, not counting the first time of the run."""
    return int((_victories(run).iloc[1:] >= run.warmup_ns).sum())


def terms(run: Run) -> float:
    """Raft: the terms whose first campaign came after the warm-up."""
    return len(_terms(run))


def terms_per_election(run: Run) -> float | None:
    """Raft: finished terms for each term with a leader. If none has one, the least number that the election will take."""
    finished = [term for term in _terms(run) if term.is_finished]
    if not finished:
        return None
    won = sum(term.has_leader for term in finished)
    return len(finished) / won if won else len(finished) + 1


def split_vote_rate(run: Run) -> float | None:
    """Raft: the share of the finished terms that had several candidates and no leader."""
    finished = [term for term in _terms(run) if term.is_finished]
    split = [term for term in finished if len(term.candidates) > 1 and not term.has_leader]
    return len(split) / len(finished) if finished else None


def leaders(run: Run) -> pd.Series:
    """The number of nodes that believe that they lead, over time."""
    reigns = _reigns(run)
    steps = [pd.Series({0: 0}), pd.Series(1, reigns.from_ns), pd.Series(-1, reigns.to_ns.dropna())]
    return pd.concat(steps).groupby(level=0).sum().cumsum()


def outcome(run: Run) -> str | None:
    """What follows the first link failure, until healing."""
    trial = _trial(run)
    if trial is None:
        return None
    if trial.last_change > (trial.began + trial.ended) / 2:
        return "unstable"
    if not trial.has_leader:
        return "stuck"
    return "live" if trial.changes else "stable"


def settled_ms(run: Run) -> float | None:
    """From the first link failure to the last change of the leader, or to healing if there is no leader then."""
    trial = _trial(run)
    if trial is None:
        return None
    settled = trial.last_change if trial.has_leader else trial.ended
    return (settled - trial.began) / _NS_PER_MS


def messages(run: Run) -> float:
    """The messages of elections, including answers."""
    return int((~_sent(run, "messages").kind.isin(_SIGNS_OF_LIFE)).sum())


def heartbeats(run: Run) -> float:
    """Heartbeats and pings, and the answers to them."""
    return _count(run, *_SIGNS_OF_LIFE)


def sent_request_pre_vote(run: Run) -> float:
    """Raft: requests for a pre-vote."""
    return _count(run, "RequestPreVote")


def sent_pre_vote(run: Run) -> float:
    """Raft: answers to requests for a pre-vote."""
    return _count(run, "PreVote")


def sent_request_vote(run: Run) -> float:
    """Raft: requests for a vote."""
    return _count(run, "RequestVote")


def sent_vote(run: Run) -> float:
    """Raft: answers to requests for a vote."""
    return _count(run, "Vote")


def sent_heartbeat(run: Run) -> float:
    """Heartbeats of leaders."""
    return _count(run, "Heartbeat")


def sent_heartbeat_ack(run: Run) -> float:
    """Raft: answers to heartbeats."""
    return _count(run, "HeartbeatAck")


def sent_election(run: Run) -> float:
    """Bully: requests to higher nodes. Ring: hops of the ids of candidates."""
    return _hops(run, "election") if _count(run, "Pass") else _count(run, "Election")


def sent_answer(run: Run) -> float:
    """Bully: answers of higher nodes."""
    return _count(run, "Answer")


def sent_coordinator(run: Run) -> float:
    """Bully: announcements of a leader."""
    return _count(run, "Coordinator")


def sent_elected(run: Run) -> float:
    """Ring: hops of the announcements of a leader."""
    return _hops(run, "elected")


def sent_ack(run: Run) -> float:
    """Ring: acknowledgements of hops."""
    return _count(run, "Ack")


def sent_ping(run: Run) -> float:
    """Bully and ring: pings of followers."""
    return _count(run, "Ping")


def sent_pong(run: Run) -> float:
    """Bully and ring: answers to pings."""
    return _count(run, "Pong")


class _Interval(NamedTuple):
    began: float
    ended: float  # infinite if the run ended first


class _Trial(NamedTuple):
    began: float
    ended: float
    changes: int
    last_change: float
    has_leader: bool


@dataclass
class _Term:
    place: int
    began: float
    candidates: set[int]
    has_leader: bool = False
    is_finished: bool = True


@lru_cache(maxsize=1)
def _terms(run: Run) -> list[_Term]:
    """Those that began after the warm-up."""
    rows, losses = run["campaigns"], run["lost_disks"]
    begun: list[_Term] = []
    latest: dict[int, _Term] = {}
    for at, node, event, number in zip(rows.at_ns, rows.node, rows.event, rows.term, strict=True):
        if event == "campaign":
            lost_at = max(losses.at_ns[(losses.node == node) & (losses.at_ns <= at)], default=-inf)
            if number not in latest or latest[number].began < lost_at:
                latest[number] = _Term(len(begun), at, set())
                begun.append(latest[number])
            later = begun[latest[number].place + 1 :]
            if not any(term.has_leader for term in later):
                latest[number].candidates.add(node)
        elif event == "victory" and number in latest:
            latest[number].has_leader = True
    roles = run["roles"]
    contested = roles.term[(roles.role == "candidate") & roles.to_ns.isna()]
    for term in [*begun[-1:], *(latest[number] for number in contested if number in latest)]:
        term.is_finished = term.has_leader
    return [term for term in begun if term.began >= run.warmup_ns]


@lru_cache(maxsize=1)
def _effective_leader(run: Run) -> pd.Series:
    """The leader that reaches a majority and its term, such as "2@7", at each change. Empty if there is none."""
    tables = [run["roles"], run["nodes"].query("state == 'up'"), run["links"].query("state != 'degraded'")]
    times = sorted({0, *pd.concat([table[end] for table in tables for end in ("from_ns", "to_ns")]).dropna()})
    roles, running, broken = (_rows_at(table, times) for table in tables)
    roles = roles.merge(running[["at", "node"]])
    leading = roles[roles.role == "leader"]
    followers = roles.merge(leading[["at", "leader", "term"]])
    cuts = set(zip(broken["at"], broken["from"], broken["to"], strict=True))
    is_reached = [
        (at, node, leader) not in cuts and (at, leader, node) not in cuts
        for at, node, leader in zip(followers["at"], followers.node, followers.leader, strict=True)
    ]
    reached = followers.loc[is_reached].groupby(["at", "leader", "term"]).size()
    with_majority = reached.index[reached > run["nodes"].node.nunique() / 2]
    names = {at: f"{leader:.0f}@{term}" for at, leader, term in with_majority}
    return _changes(pd.Series([names.get(at, "") for at in times], times))


def _rows_at(table: pd.DataFrame, times: list[float]) -> pd.DataFrame:
    """Each row once for each of the times that lies in its interval."""
    rows = table.merge(pd.DataFrame({"at": times}), how="cross")
    return rows[(rows.from_ns <= rows["at"]) & ~(rows.to_ns <= rows["at"])]


def _changes(steps: pd.Series) -> pd.Series:
    return steps[steps != steps.shift()]


def _intervals(holds: pd.Series) -> list[_Interval]:
    changes = _changes(holds)
    ends = [*changes.index[1:], inf]
    return [_Interval(at, end) for at, end, is_true in zip(changes.index, ends, changes, strict=True) if is_true]


def _outages(run: Run) -> list[_Interval]:
    return _intervals(_effective_leader(run) == "")


def _lengths(run: Run, intervals: list[_Interval]) -> Samples:
    """The whole lengths of the intervals that did not end in the warm-up."""
    finished = [(ended - began) / _NS_PER_MS for began, ended in intervals if run.warmup_ns <= ended < inf]
    return Samples(finished, [(run.end_ns - began) / _NS_PER_MS for began, ended in intervals if ended == inf])


def _total(run: Run, intervals: list[_Interval]) -> float:
    lengths = (min(ended, run.end_ns) - max(began, run.warmup_ns) for began, ended in intervals)
    return sum(length for length in lengths if length > 0) / _NS_PER_MS


def _reigns(run: Run) -> pd.DataFrame:
    return run["roles"][run["roles"].role == "leader"]


def _led_until(run: Run, node: int, at: float) -> bool:
    reigns = _reigns(run)
    return bool(((reigns.node == node) & (reigns.to_ns == at)).any())


def _victories(run: Run) -> pd.Series:
    return run["campaigns"].query("event == 'victory'").at_ns


def _trial(run: Run) -> _Trial | None:
    """What the effective leader did between the first link failure and healing."""
    if run["links"].empty:
        return None
    began, ended = run["links"].from_ns.min(), run.healed_ns or run.end_ns
    leader = _effective_leader(run)
    leader = leader[leader.index < ended]
    changes = leader.index[leader.index >= began]
    return _Trial(began, ended, len(changes), max(changes, default=began), leader.iloc[-1] != "")


@lru_cache(maxsize=2)
def _sent(run: Run, table: str) -> pd.DataFrame:
    """What nodes sent to other nodes after the warm-up."""
    rows = run[table]
    return rows[(rows.at_ns >= run.warmup_ns) & (rows["from"] != rows["to"])]


def _count(run: Run, *kinds: str) -> int:
    return int(_sent(run, "messages").kind.isin(kinds).sum())


def _hops(run: Run, leg: str) -> int:
    return int((_sent(run, "tokens").leg == leg).sum())
