//! An index of the workers with the lowest score, from which the hub draws in logarithmic time.
//!
//! It is a binary trie over identities, so its answers do not depend on the order of its updates. That matters because a hub that
//! loads a checkpoint builds it anew.

use std::cmp::Ordering;

use crate::trust::Identity;

/// The index of the root node. No node has the root as a child, so this also stands for a missing child.
const ROOT: usize = 0;

#[derive(Clone, Debug)]
pub(super) struct TieIndex {
    nodes: Vec<TrieNode>,
    /// The height of the trie: the number of bits of the longest identity.
    height: u32,
}

/// A node of the trie, which covers the workers whose identities begin with the same bits.
#[derive(Clone, Copy, Debug, Default)]
struct TrieNode {
    best: LowestScore,
    children: [u32; 2],
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct LowestScore {
    score: u64,
    count: u32,
}

impl Default for LowestScore {
    fn default() -> Self {
        Self { score: u64::MAX, count: 0 }
    }
}

impl TieIndex {
    pub(super) fn new() -> Self {
        Self { nodes: vec![TrieNode::default()], height: 0 }
    }

    /// Sets the score of a worker, or removes the worker for `None`.
    pub(super) fn set_score(&mut self, who: Identity, score: Option<u128>) {
        while self.height < u64::BITS - who.0.leading_zeros() {
            let root = self.nodes[ROOT];
            self.nodes[ROOT].children = [self.nodes.len() as u32, ROOT as u32];
            self.nodes.push(root);
            self.height += 1;
        }
        let best =
            score.map(|score| LowestScore { score: u64::try_from(score).unwrap_or(u64::MAX), count: 1 });
        self.update_subtree(ROOT, self.height, who, best.unwrap_or_default());
    }

    /// Sets a worker's leaf below `node`, and updates the path to it. Returns whether the lowest score of `node` or its count has changed.
    fn update_subtree(&mut self, node: usize, height: u32, who: Identity, mut best: LowestScore) -> bool {
        if let Some(lower) = height.checked_sub(1) {
            let side = (who.0 >> lower & 1) as usize;
            if self.nodes[node].children[side] as usize == ROOT {
                self.nodes[node].children[side] = self.nodes.len() as u32;
                self.nodes.push(TrieNode::default());
            }
            if !self.update_subtree(self.nodes[node].children[side] as usize, lower, who, best) {
                return false;
            }
            let [left, right] = [0, 1].map(|side| self.best_of_child(node, side));
            best = match left.score.cmp(&right.score) {
                Ordering::Less => left,
                Ordering::Equal => LowestScore { count: left.count + right.count, ..left },
                Ordering::Greater => right,
            };
        }
        std::mem::replace(&mut self.nodes[node].best, best) != best
    }

    fn best_of_child(&self, node: usize, side: usize) -> LowestScore {
        let child = self.nodes[node].children[side] as usize;
        if child == ROOT { LowestScore::default() } else { self.nodes[child].best }
    }

    pub(super) fn lowest_score_count(&self) -> u32 {
        self.nodes[ROOT].best.count
    }

    /// The worker with this rank, by identity, among those with the lowest score.
    pub(super) fn nth(&self, mut rank: u32) -> Identity {
        debug_assert!(rank < self.lowest_score_count(), "there are only {} ties", self.lowest_score_count());
        let (mut node, mut bits) = (ROOT, 0);
        for _ in 0..self.height {
            let left = self.best_of_child(node, 0);
            let on_left = if left.score == self.nodes[ROOT].best.score { left.count } else { 0 };
            let side = rank >= on_left;
            rank -= if side { on_left } else { 0 };
            (node, bits) =
                (self.nodes[node].children[usize::from(side)] as usize, bits << 1 | u64::from(side));
        }
        Identity(bits)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_lists_the_workers_with_the_lowest_score(
            updates in prop::collection::vec((0..20_u64, 0..3_u64, prop::option::of(0..3_u128)), 1..60)
        ) {
            let (mut ties, mut model) = (TieIndex::new(), BTreeMap::new());
            for (node, life, score) in updates {
                let who = Identity(life << 62 | node);
                ties.set_score(who, score);
                model.remove(&who);
                model.extend(score.map(|score| (who, score)));
                let best = model.iter().filter(|(_, score)| Some(*score) == model.values().min()).map(|(who, _)| *who);
                prop_assert!((0..ties.lowest_score_count()).map(|rank| ties.nth(rank)).eq(best));
            }
        }
    }
}
