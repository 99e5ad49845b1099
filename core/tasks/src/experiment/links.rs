//! The hub's estimates of the rates at which the data of tasks reach the workers of a scenario.

use seedbed_contract::NodeId;
use seedbed_contract::hardware::Bandwidths;
use seedbed_contract::settings::Rate;

use crate::cluster::USUAL_RATE;

/// A worker's mean rate is taken over about this many senders, so that a large cluster needs no look at all pairs.
const SENDERS_SAMPLED: usize = 61;

/// The limited links of a scenario, and who sends data over them.
pub(super) struct Links {
    pub(super) bandwidths: Bandwidths,
    pub(super) hubs: Vec<NodeId>,
    pub(super) workers: Vec<NodeId>,
    pub(super) has_input: bool,
    /// Whether workers send each other data.
    pub(super) is_passed_on: bool,
}

impl Links {
    /// `None` without a limit.
    fn limit(&self, from: NodeId, to: NodeId) -> Option<Rate> {
        let rate = self.bandwidths.between(from, to)?;
        // An input for the worker inside a hub crosses no link.
        let is_local = from == to && self.has_input;
        (!is_local || rate > USUAL_RATE).then_some(rate)
    }

    fn rate(&self, from: NodeId, to: NodeId) -> Rate {
        self.limit(from, to).unwrap_or(USUAL_RATE)
    }

    /// Whether some worker gets its data at several rates.
    pub(super) fn are_unequal(&self) -> bool {
        let hubs: &[NodeId] = if self.has_input { &self.hubs } else { &[] };
        let peers: &[NodeId] = if self.is_passed_on { &self.workers } else { &[] };
        self.workers.iter().any(|to| {
            let senders = hubs.iter().chain(peers.iter().filter(|peer| *peer != to));
            let mut rates = senders.map(|from| self.rate(*from, *to));
            rates.next().is_some_and(|first| rates.any(|rate| rate != first))
        })
    }

    /// The rate at which a transfer to this worker takes the mean time. `None` if no path has a limit.
    pub(super) fn mean_rate(&self, to: NodeId) -> Option<Rate> {
        // Policies weigh the transfers between workers, so a worker's one rate describes these if there are any.
        let rates: Vec<Option<Rate>> = if self.is_passed_on && self.workers.len() > 1 {
            let sampled = self.workers.iter().step_by(self.workers.len().div_ceil(SENDERS_SAMPLED));
            sampled.filter(|from| **from != to).map(|from| self.limit(*from, to)).collect()
        } else {
            self.hubs.iter().map(|from| self.limit(*from, to)).collect()
        };
        if rates.iter().all(|rate| *rate == rates[0]) {
            return rates[0];
        }
        let seconds_per_bit: f64 = rates.iter().map(|rate| 1.0 / rate.unwrap_or(USUAL_RATE).0 as f64).sum();
        Some(Rate((rates.len() as f64 / seconds_per_bit).ceil() as u64))
    }

    /// The rate of each path to a node without a `rate` of its own. A sender that is no node stands for the slowest hub.
    pub(super) fn into_paths(self, has_own_rate: Vec<bool>) -> Bandwidths {
        Bandwidths::new(move |from, to| {
            if *has_own_rate.get(to.0 as usize)? {
                None
            } else if (from.0 as usize) < has_own_rate.len() {
                Some(self.rate(from, to))
            } else {
                self.hubs.iter().map(|hub| self.rate(*hub, to)).min()
            }
        })
    }
}
