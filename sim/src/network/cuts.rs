//! Faults of links: partitions, additional delay and additional loss.

use seedbed_contract::{Duration, NodeId, Roll};
use serde::{Deserialize, Serialize};

use super::TOTAL_LOSS;
use super::link::complement;
use crate::watch::Drop;

/// A set of nodes, stored as bits.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct NodeSet(Vec<u64>);

impl NodeSet {
    /// Returns true if the node is in the set.
    #[must_use]
    pub fn contains(&self, node: NodeId) -> bool {
        self.0.get(node.0 as usize / 64).is_some_and(|word| word >> (node.0 % 64) & 1 == 1)
    }

    /// Adds a node. Returns false if it was in the set already.
    pub fn insert(&mut self, node: NodeId) -> bool {
        let (word, is_new) = (node.0 as usize / 64, !self.contains(node));
        self.0.resize(self.0.len().max(word + 1), 0);
        self.0[word] |= 1 << (node.0 % 64);
        is_new
    }

    /// Takes a node out.
    pub(crate) fn remove(&mut self, node: NodeId) {
        if let Some(word) = self.0.get_mut(node.0 as usize / 64) {
            *word &= !(1 << (node.0 % 64));
        }
    }

    /// The nodes, in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = NodeId> {
        let words = self.0.iter().zip(0_u32..).filter(|(word, _)| **word != 0);
        words.flat_map(|(word, nth)| {
            (0..64).filter(move |bit| word >> bit & 1 == 1).map(move |bit| NodeId(nth * 64 + bit))
        })
    }

    /// No node from this number on has ever been in the set.
    pub(crate) const fn bound(&self) -> u64 {
        self.0.len() as u64 * 64
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let mut set = Self::default();
        nodes.into_iter().for_each(|node| _ = set.insert(node));
        set
    }
}

/// The effect of a fault on the messages of a link.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Disturbance {
    /// No message passes.
    Cut,
    /// Messages get lost with this additional probability, in units of 2^-64.
    Loss(u64),
    /// Each message takes this much longer.
    Delay(Duration),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Disturbances {
    active: Vec<Active>,
    cuts: usize,
}

#[derive(Clone, Debug)]
struct Active {
    number: u64,
    from: NodeSet,
    to: NodeSet,
    how: Disturbance,
    /// In nanoseconds, if the network has been told.
    ends_at: u64,
}

impl Active {
    /// No link leads from a node to itself.
    fn concerns(&self, from: NodeId, to: NodeId) -> bool {
        from != to && self.from.contains(from) && self.to.contains(to)
    }
}

impl Disturbances {
    #[inline]
    pub(super) const fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    pub(super) fn add(&mut self, number: u64, from: NodeSet, to: NodeSet, how: Disturbance) {
        self.cuts += usize::from(how == Disturbance::Cut);
        self.active.push(Active { number, from, to, how, ends_at: u64::MAX });
    }

    pub(super) fn plan_end(&mut self, number: u64, at: u64) {
        self.active
            .iter_mut()
            .filter(|active| active.number == number)
            .for_each(|active| active.ends_at = at);
    }

    pub(super) fn remove(&mut self, number: u64) -> bool {
        let before = self.active.len();
        self.active.retain(|active| active.number != number);
        self.cuts = self.active.iter().filter(|active| active.how == Disturbance::Cut).count();
        self.active.len() < before
    }

    /// Lets the faults that affect a node affect its new twin, too.
    pub(super) fn extend_to(&mut self, node: NodeId, twin: NodeId) {
        let sets = self.active.iter_mut().flat_map(|active| [&mut active.from, &mut active.to]);
        sets.filter(|set| set.contains(node)).for_each(|set| _ = set.insert(twin));
    }

    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cuts > 0
            && self.active.iter().any(|active| active.how == Disturbance::Cut && active.concerns(from, to))
    }

    pub(super) fn stops_all(&self, from: NodeId, to: NodeId) -> bool {
        let is_total = |how| matches!(how, Disturbance::Cut | Disturbance::Loss(TOTAL_LOSS));
        self.active.iter().any(|active| is_total(active.how) && active.concerns(from, to))
    }

    /// The share of the messages that pass the faults which last beyond this time.
    pub(super) fn delivery(&self, from: NodeId, to: NodeId, at: u64) -> f64 {
        let lasting = self.active.iter().filter(|active| active.ends_at > at && active.concerns(from, to));
        let shares = lasting.map(|active| match active.how {
            Disturbance::Cut => 0.0,
            Disturbance::Loss(share) => complement(share),
            Disturbance::Delay(_) => 1.0,
        });
        shares.product()
    }

    /// The additional delay of those that pass.
    pub(super) fn delay(&self, from: NodeId, to: NodeId) -> u64 {
        let delays = self.active.iter().filter_map(|active| match active.how {
            Disturbance::Delay(by) if active.concerns(from, to) => Some(by.as_nanos()),
            _ => None,
        });
        delays.fold(0, u64::saturating_add)
    }

    /// Returns the additional delay of a message, or the reason why it does not pass.
    pub(super) fn pass(&self, roll: &Roll, draw: u64, from: NodeId, to: NodeId) -> Result<u64, Drop> {
        let mut extra = 0u64;
        for active in self.active.iter().filter(|active| active.concerns(from, to)) {
            match active.how {
                Disturbance::Cut => return Err(Drop::Cut),
                // Addressed by the fault as well, so that taking one fault away moves no draw of another.
                Disturbance::Loss(share) if roll.at(draw, active.number) < share => return Err(Drop::Lost),
                Disturbance::Loss(_) => {}
                Disturbance::Delay(by) => extra = extra.saturating_add(by.as_nanos()),
            }
        }
        Ok(extra)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(nodes: &[u32]) -> NodeSet {
        nodes.iter().map(|&node| NodeId(node)).collect()
    }

    #[test]
    fn a_cut_is_one_way_and_ends() {
        let mut all = Disturbances::default();
        all.add(1, set(&[0, 70]), set(&[1]), Disturbance::Cut);
        assert!(all.is_cut(NodeId(70), NodeId(1)) && !all.is_cut(NodeId(1), NodeId(70)));
        assert!(!all.is_cut(NodeId(0), NodeId(70)));
        assert!(all.remove(1) && !all.remove(1));
        assert!(all.is_empty() && !all.is_cut(NodeId(0), NodeId(1)));
    }

    #[test]
    fn overlapping_cuts_end_one_by_one() {
        let mut all = Disturbances::default();
        all.add(1, set(&[0]), set(&[1]), Disturbance::Cut);
        all.add(2, set(&[0]), set(&[1]), Disturbance::Cut);
        all.remove(1);
        assert!(all.is_cut(NodeId(0), NodeId(1)));
    }
}
