//! Which workers are saboteurs.

use std::ops::Range;

use seedbed_contract::NodeId;

use crate::cluster::Sabotage;
use crate::trust::Saboteur;

/// The saboteurs of a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct Saboteurs {
    /// For each node, its behaviour if it is a saboteur.
    conduct: Vec<Option<Saboteur>>,
    drawn: Vec<usize>,
}

impl Saboteurs {
    /// Deals the shares to workers in an order that the seed draws. Deployed nodes have no seed, and agree on a fixed order.
    pub(crate) fn new(groups: &[Sabotage], workers: Range<u32>, seed: Option<u64>) -> Result<Self, String> {
        if groups.is_empty() {
            return Ok(Self::default());
        }
        let first = workers.start;
        let last = workers.end - 1;
        let mut conduct = vec![None; workers.end as usize];
        for group in groups {
            for node in &group.nodes {
                if !workers.contains(node) {
                    return Err(format!(
                        "`saboteur` names node {node}, which is not a worker: workers are nodes {first} to {last}"
                    ));
                }
                conduct[*node as usize] = Some(group.conduct.clone());
            }
        }
        let mut order: Vec<u32> = workers.clone().filter(|node| conduct[*node as usize].is_none()).collect();
        order.sort_by_cached_key(|node| {
            let mut hasher = blake3::Hasher::new();
            hasher.update(&node.to_le_bytes());
            if let Some(seed) = seed {
                hasher.update(&seed.to_le_bytes());
            }
            *hasher.finalize().as_bytes()
        });
        let mut next = order.into_iter();
        let mut drawn = Vec::new();
        for group in groups {
            let count = (group.share.value() * workers.len() as f64).round() as usize;
            drawn.push(count.min(next.len()));
            for node in next.by_ref().take(count) {
                conduct[node as usize] = Some(group.conduct.clone());
            }
        }
        Ok(Self { conduct, drawn })
    }

    pub(crate) fn of(&self, node: NodeId) -> Option<&Saboteur> {
        self.conduct.get(node.0 as usize)?.as_ref()
    }

    /// For each group, the number of workers that its share selects.
    pub(crate) fn drawn(&self) -> &[usize] {
        &self.drawn
    }
}
