//! Decides whether replication has stalled: data waits for a connected member, and none of it arrives.
//!
//! Protocols tell by their metrics what waits and what has arrived. The link tells which bulk lanes take nothing.

use std::time::Duration;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Gauge, GaugeValue, NodeId};
use seedbed_transport::http::Stall;
use seedbed_transport::http::events::NodeSnapshot;

/// Replication has stalled after this time without progress, in which no link was busy.
const STALLED_AFTER: Duration = Duration::from_secs(20);
/// The same if links were busy. A protocol sees only whole messages arrive, and 4 MiB take 130 s at the minimum rate.
const STALLED_ON_BUSY_LINKS: Duration = Duration::from_secs(150);
/// A bulk lane moves if bytes have left within this time.
const MOVING: Duration = Duration::from_secs(1);
/// A link is busy once its bulk lane has moved for this time, and had more data waiting at each look.
const BUSY_AFTER: Duration = Duration::from_secs(2);
/// Maximum number of stalls that a node reports.
const STALLS_MAX: usize = 16;

const LANE_CAUSE: &str = "the control connection works, but the bulk connection carries nothing";

/// A kind of replication, by the names of its metrics. Their label, if they have one, is the number of a member.
struct Kind {
    /// Above 0 while something waits.
    backlog: &'static str,
    /// Changes when something arrives. Without it, the backlog itself falls to 0 then.
    progress: Option<&'static str>,
    cause: &'static str,
}

const KINDS: [Kind; 4] = [
    Kind {
        backlog: "seedbed_log_follower_lag",
        progress: Some("seedbed_log_follower_advances_total"),
        cause: "the follower takes no entries of the log",
    },
    Kind {
        backlog: "seedbed_log_uncommitted",
        progress: Some("seedbed_log_advances_total"),
        cause: "the leader commits no entries of the log",
    },
    Kind {
        backlog: "seedbed_documents_failing_collections",
        progress: None,
        cause: "each sync of documents between them fails or is refused",
    },
    Kind {
        backlog: "seedbed_files_copies_ordered",
        progress: Some("seedbed_files_copies_made_total"),
        cause: "chunks cannot be copied",
    },
];

/// Something that waits to be replicated.
#[derive(Clone, Debug)]
pub(super) struct Backlog {
    /// What to report if it does not advance.
    stall: Stall,
    progress: u64,
}

/// What waits in a service for members that it can reach. A member that is down shows as such, and is not a stall.
pub(super) fn backlogs(me: NodeId, service: Option<&str>, snapshot: &NodeSnapshot) -> Vec<Backlog> {
    let backlog = |gauge: &Gauge| {
        let kind = KINDS.iter().find(|kind| kind.backlog == gauge.name && number(gauge) > 0)?;
        let peer = match &gauge.label {
            Some((_, label)) => Some(NodeId(label.parse().ok()?)),
            None => None,
        };
        let is_connected = peer.is_none_or(|peer| peer == me || snapshot.links.get(&peer) == Some(&true));
        let progress =
            snapshot.gauges.iter().find(|it| Some(it.name) == kind.progress && it.label == gauge.label);
        let stall = Stall::new(peer, service, kind.cause);
        (snapshot.up && is_connected).then(|| Backlog { stall, progress: progress.map_or(0, number) })
    };
    snapshot.gauges.iter().filter_map(backlog).collect()
}

const fn number(gauge: &Gauge) -> u64 {
    match gauge.value {
        GaugeValue::Number(number) => number,
        GaugeValue::Since(_) => 0,
    }
}

/// Follows the backlogs of a node.
#[derive(Debug, Default)]
pub(super) struct StallWatch {
    waits: Vec<Wait>,
    /// For how long the link has had data waiting for each peer, as far as this watch has seen it.
    lanes: OrderedMap<NodeId, Duration>,
}

/// The time since a backlog has last advanced.
#[derive(Debug)]
struct Wait {
    backlog: Backlog,
    total: Duration,
    /// The part of it in which no link was busy.
    unexcused: Duration,
}

impl StallWatch {
    /// Looks again after this time. `waiting` tells for how long each bulk lane with work has taken nothing.
    pub(super) fn look(
        &mut self,
        waiting: &[(NodeId, Duration)],
        backlogs: Vec<Backlog>,
        passed: Duration,
        is_busy: bool,
    ) -> Vec<Stall> {
        // The link's own times include those in which this process was frozen, or a disk hung.
        let seen_for = |peer: &NodeId| self.lanes.get(peer).map_or(Duration::ZERO, |seen| *seen + passed);
        self.lanes = waiting.iter().map(|(peer, time)| (*peer, seen_for(peer).min(*time))).collect();
        let wait = |backlog: Backlog| {
            let is_same =
                |it: &&Wait| it.backlog.stall == backlog.stall && it.backlog.progress == backlog.progress;
            match self.waits.iter().find(is_same) {
                Some(before) => Wait {
                    backlog,
                    total: before.total + passed,
                    unexcused: before.unexcused + if is_busy { Duration::ZERO } else { passed },
                },
                None => Wait { backlog, total: Duration::ZERO, unexcused: Duration::ZERO },
            }
        };
        self.waits = backlogs.into_iter().map(wait).collect();
        self.stalls()
    }

    /// The stalls, without those that only follow from another one.
    fn stalls(&self) -> Vec<Stall> {
        let lanes = self.lanes.iter().filter(|(_, time)| **time >= STALLED_AFTER);
        let mut stalls: Vec<Stall> =
            lanes.map(|(peer, _)| Stall::new(Some(*peer), None, LANE_CAUSE)).collect();
        let of_lanes = stalls.len();
        let is_overdue = |it: &&Wait| it.unexcused >= STALLED_AFTER || it.total >= STALLED_ON_BUSY_LINKS;
        for Wait { backlog: Backlog { stall, .. }, .. } in self.waits.iter().filter(is_overdue) {
            if stalls[..of_lanes].iter().all(|lane| lane.peer != stall.peer) {
                stalls.push(stall.clone());
            }
        }
        if stalls.iter().any(|stall| stall.peer.is_some()) {
            stalls.retain(|stall| stall.peer.is_some());
        }
        stalls.truncate(STALLS_MAX);
        stalls
    }
}

/// For how long the bulk lane to each peer has moved without getting empty.
#[derive(Debug, Default)]
pub(super) struct BusyLinks(OrderedMap<NodeId, Duration>);

impl BusyLinks {
    /// Looks again after this time. Returns whether the data for some peer waits for bandwidth.
    pub(super) fn look(&mut self, waiting: &[(NodeId, Duration)], passed: Duration) -> bool {
        let moving = waiting.iter().filter(|(_, time)| *time < MOVING).map(|(peer, _)| *peer);
        self.0 =
            moving.map(|peer| (peer, self.0.get(&peer).map_or(Duration::ZERO, |it| *it + passed))).collect();
        self.0.values().any(|time| *time >= BUSY_AFTER)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const PEER: NodeId = NodeId(1);

    /// A leader whose followers n1 and n2 lack entries. Only n1 is connected.
    fn leader(advances: u64) -> Vec<Backlog> {
        let lag = |peer: &str| Gauge::number("seedbed_log_follower_lag", "", 5).with("peer", peer);
        let gauges = vec![
            Gauge::number("seedbed_log_uncommitted", "", 5),
            Gauge::number("seedbed_log_advances_total", "", advances),
            Gauge::number("seedbed_log_follower_advances_total", "", advances).with("peer", "1"),
            lag("1"),
            lag("2"),
        ];
        let links = [(PEER, true), (NodeId(2), false)].into();
        backlogs(NodeId(0), Some("kv"), &NodeSnapshot { up: true, gauges, links, ..NodeSnapshot::default() })
    }

    /// The first second with stalls, and those.
    fn first_stalls(mut look: impl FnMut(&mut StallWatch, u64) -> Vec<Stall>) -> Option<(u64, Vec<Stall>)> {
        let mut watch = StallWatch::default();
        (0..1000).map(|second| (second, look(&mut watch, second))).find(|(_, stalls)| !stalls.is_empty())
    }

    #[test]
    fn a_connected_follower_stalls_and_a_busy_link_only_delays_the_verdict() {
        let stalls = vec![Stall::new(Some(PEER), Some("kv"), KINDS[0].cause)];
        for (is_busy, second) in [(false, 20), (true, 150)] {
            let found = first_stalls(|watch, _| watch.look(&[], leader(7), SECOND, is_busy));
            assert_eq!(found, Some((second, stalls.clone())));
        }
    }

    #[test]
    fn slow_progress_is_no_stall() {
        assert_eq!(first_stalls(|watch, second| watch.look(&[], leader(second / 19), SECOND, false)), None);
        assert_eq!(first_stalls(|watch, second| watch.look(&[], leader(second / 140), SECOND, true)), None);
    }

    #[test]
    fn a_dead_lane_is_the_only_cause_and_counts_from_when_it_is_seen() {
        let found = first_stalls(|watch, _| watch.look(&[(PEER, SECOND * 3600)], leader(7), SECOND, false));
        assert_eq!(found, Some((20, vec![Stall::new(Some(PEER), None, LANE_CAUSE)])));
        assert_eq!(first_stalls(|watch, _| watch.look(&[(PEER, SECOND)], Vec::new(), SECOND, false)), None);
    }

    #[test]
    fn a_link_is_busy_only_while_it_moves_and_stays_full() {
        let mut links = BusyLinks::default();
        let looks = [0, 0, 0, 5, 0].map(|stuck| links.look(&[(PEER, SECOND * stuck)], SECOND));
        assert_eq!(looks, [false, false, true, false, false]);
    }
}
