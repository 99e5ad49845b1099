//! Counts messages and their bytes, by node and by kind.

use super::Passage;

/// Messages and their bytes.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Volume {
    /// The number of messages.
    pub messages: u64,
    /// Their bytes, with headers and blobs.
    pub bytes: u64,
}

impl Volume {
    const fn add(&mut self, bytes: u64) {
        self.messages += 1;
        self.bytes = self.bytes.saturating_add(bytes);
    }
}

/// What nodes have sent to other nodes, whether it has arrived or not.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub struct Meter {
    /// What each node has sent.
    pub from: Vec<Volume>,
    /// What was sent to each node.
    pub to: Vec<Volume>,
    /// The names of the [kinds](seedbed_contract::Wire::kinds) of messages.
    pub kinds: Vec<&'static str>,
    /// The messages of each of these kinds.
    pub by_kind: Vec<Volume>,
}

impl Meter {
    /// Makes a meter that has counted nothing.
    #[must_use]
    pub fn new(nodes: u32, kinds: &[&'static str]) -> Self {
        let nothing = |count: usize| vec![Volume::default(); count];
        Self {
            from: nothing(nodes as usize),
            to: nothing(nodes as usize),
            kinds: kinds.to_vec(),
            by_kind: nothing(kinds.len()),
        }
    }

    pub(crate) fn count(&mut self, passage: &Passage, kind: Option<&'static str>) {
        if passage.from == passage.to {
            return;
        }
        self.from[passage.from.0 as usize].add(passage.size);
        self.to[passage.to.0 as usize].add(passage.size);
        if let Some(place) = self.kinds.iter().position(|known| Some(*known) == kind) {
            self.by_kind[place].add(passage.size);
        }
    }
}
