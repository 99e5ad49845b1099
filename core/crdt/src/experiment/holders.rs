//! Which nodes hold which keys, and whether the holders have kept the acknowledged updates of a partially replicated store.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};

use crate::custom::ids::Dot;

/// An update that was acknowledged this shortly before the end may be on its first way to a holder.
const ON_ITS_WAY: Duration = Duration::from_secs(1);

pub(super) const STILL_UNDER_WAY: &str = "an acknowledged update is on no holder of its key at the end, but may still reach one: let the run heal for longer";
pub(super) const MAY_BE_DOWN: &str =
    "an acknowledged update is on no holder of its key that is up at the end, but other nodes are down";
const MAY_BE_ERASED: &str = "an acknowledged update is on no holder of its key at the end, but a lost disk may have had a hinted copy";

#[derive(Clone, Default)]
pub(super) struct Holders {
    /// Whether a node has ever said that it does not hold a key.
    pub(super) is_partial: bool,
    /// What each node has last said of each key. It stands while the node is down.
    answers: OrderedMap<(NodeId, u64), bool>,
    /// The acknowledged updates with their times, unless a holder has lost its disk since. That disk may have had the only copy.
    pub(super) promised: OrderedMap<Dot, Time>,
    /// When any node has last come back without its data.
    erased_at: Option<Time>,
    pub(super) healed_at: Option<Time>,
}

/// What it means that no holder has an acknowledged update at the end.
pub(super) enum Absence {
    Lost,
    Harmless,
    Unknown(&'static str),
}

impl Holders {
    /// `answer` is `None` for a node that is down. One that has never been asked counts as a holder.
    pub(super) fn note(&mut self, node: NodeId, key: u64, answer: Option<bool>) -> bool {
        self.is_partial |= answer == Some(false);
        match answer {
            Some(holds) if self.is_partial => _ = self.answers.insert((node, key), holds),
            Some(_) => {}
            None => return self.answers.get(&(node, key)).copied().unwrap_or(true),
        }
        answer == Some(true)
    }

    /// The node has not started yet, so it cannot be asked: its earlier answers count.
    pub(super) fn on_lost_disk(&mut self, node: NodeId, keys: &OrderedMap<Dot, u64>, now: Time) {
        self.promised.retain(|dot, _| self.answers.get(&(node, keys[dot])) == Some(&false));
        self.erased_at = Some(now);
    }

    /// A hinted copy is on no holder for a while, so only an update that has had half of the healing to arrive is certainly lost.
    pub(super) fn absence(
        &self,
        acknowledged: Time,
        has_holder: bool,
        are_all_up: bool,
        end: Time,
    ) -> Absence {
        let has_had_time =
            self.healed_at.is_some_and(|healed| end.since(acknowledged) * 2 >= end.since(healed));
        if !are_all_up {
            Absence::Unknown(MAY_BE_DOWN)
        } else if has_holder && self.erased_at >= Some(acknowledged) {
            Absence::Unknown(MAY_BE_ERASED)
        } else if !has_holder || has_had_time {
            Absence::Lost
        } else if end.since(acknowledged) < ON_ITS_WAY {
            Absence::Harmless
        } else {
            Absence::Unknown(STILL_UNDER_WAY)
        }
    }
}
