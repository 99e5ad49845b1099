//! The gateway's catalogue: the files, the place of each chunk, and the nodes that are online.

use std::ops::Bound;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{BlobId, CommandId, NodeId, Time};
use serde::{Deserialize, Serialize};

use super::Record;
use super::split::place;

/// The gateway's state as a deterministic state machine: equal logs produce equal catalogues.
///
/// The catalogue gets one entry for a file, once all its chunks are stored. Before that, the file does not
/// exist for it.
#[derive(Clone, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Catalogue {
    files: OrderedMap<String, Filed>,
    nodes: OrderedMap<NodeId, Status>,
}

/// A file and the places of its chunks.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct File {
    /// The length in bytes.
    pub length: u64,
    /// The digest of the whole file: see [`digest`](super::digest).
    pub digest: BlobId,
    /// The chunks, in order.
    pub chunks: Vec<Placed>,
}

/// A chunk and the one node that stores it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Placed {
    /// The node that stores the chunk.
    pub node: NodeId,
    /// The content address of the chunk.
    pub id: BlobId,
    /// The length in bytes.
    pub length: u64,
}

/// A file in the catalogue.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Filed {
    /// The file.
    pub file: File,
    /// When the gateway entered the file, by its wall clock.
    pub at: Time,
    /// The command that uploaded the file.
    pub by: CommandId,
}

/// Whether a node is online, and since when.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
struct Status {
    online: bool,
    since: Time,
}

/// A change of the catalogue.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Entry {
    /// The gateway received a heartbeat of a node that was not online.
    Joined {
        /// The node that is online now.
        node: NodeId,
    },
    /// A node was silent for longer than `offline_after`.
    Left {
        /// The node that is offline now.
        node: NodeId,
    },
    /// All chunks of a file are stored.
    Filed {
        /// The name of the file.
        name: String,
        /// The file and the places of its chunks.
        file: File,
        /// The command that uploaded the file.
        by: CommandId,
    },
}

/// An action of the gateway that follows from a change.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Output {
    /// Report that a node is online.
    Online(NodeId),
    /// Report that a node is offline.
    Offline(NodeId),
    /// Confirm an upload, with the number of its chunks.
    Confirm(CommandId, u32),
    /// Refuse an upload, because another file got the name first.
    Clash(CommandId),
}

impl Catalogue {
    /// Applies one entry, and returns what the gateway must do. `at` is the time at which the gateway wrote the entry, by
    /// its wall clock.
    pub fn apply(&mut self, at: Time, entry: &Entry) -> Vec<Output> {
        match entry {
            Entry::Joined { node } => self.mark(*node, true, at).then_some(Output::Online(*node)),
            Entry::Left { node } => self.mark(*node, false, at).then_some(Output::Offline(*node)),
            Entry::Filed { name, by, .. } if self.files.contains_key(name) => Some(Output::Clash(*by)),
            Entry::Filed { name, file, by } => {
                self.files.insert(name.clone(), Filed { file: file.clone(), at, by: *by });
                Some(Output::Confirm(*by, file.chunks.len() as u32))
            }
        }
        .into_iter()
        .collect()
    }

    /// Marks a node as online or offline. Returns true if that is a change.
    fn mark(&mut self, node: NodeId, online: bool, since: Time) -> bool {
        let news = self.is_online(node) != online;
        if news || !self.nodes.contains_key(&node) {
            self.nodes.insert(node, Status { online, since });
        }
        news
    }

    /// Whether a node is marked online.
    #[must_use]
    pub fn is_online(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|status| status.online)
    }

    /// All known nodes, in order, and whether each is marked online.
    pub fn nodes(&self) -> impl ExactSizeIterator<Item = (NodeId, bool)> + '_ {
        self.nodes.iter().map(|(&node, status)| (node, status.online))
    }

    /// The nodes that get `count` chunks of a new file; none if no node is online.
    pub(super) fn place(&self, count: usize, first_nodes_first: bool) -> Option<Vec<NodeId>> {
        let online: Vec<_> = self.nodes().filter_map(|(node, online)| online.then_some(node)).collect();
        let first = if first_nodes_first { 0 } else { self.files.len() };
        place(&online, first, count)
    }

    /// A stored file with this name.
    #[must_use]
    pub fn file(&self, name: &str) -> Option<&Filed> {
        self.files.get(name)
    }

    /// All files, in order of their names.
    pub fn files(&self) -> impl ExactSizeIterator<Item = (&str, &Filed)> {
        self.files.iter().map(|(name, filed)| (name.as_str(), filed))
    }

    /// The names of files after `name`, in order.
    pub(super) fn names_after(&self, name: &str) -> impl Iterator<Item = &String> {
        self.files.range::<str>((Bound::Excluded(name), Bound::Unbounded)).map(|(name, _)| name)
    }

    /// The number of files.
    pub(super) fn file_count(&self) -> usize {
        self.files.len()
    }

    /// Removes a file, because its entry never reached the disk.
    pub(super) fn forget(&mut self, name: &str) {
        self.files.remove(name);
    }

    /// The shortest log that produces this catalogue. Nodes come before files.
    #[must_use]
    pub fn records(&self) -> Vec<Record> {
        let nodes = self.nodes.iter().map(|(&node, status)| {
            let entry = if status.online { Entry::Joined { node } } else { Entry::Left { node } };
            Record::Entry { at: status.since, entry }
        });
        let files = self.files.iter().map(|(name, Filed { file, at, by })| {
            let entry = Entry::Filed { name: name.clone(), file: file.clone(), by: *by };
            Record::Entry { at: *at, entry }
        });
        nodes.chain(files).collect()
    }

    /// The number of records that [`records`](Self::records) returns.
    pub(super) fn record_count(&self) -> usize {
        self.nodes.len() + self.files.len()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn entry() -> impl Strategy<Value = Entry> {
        let node = (0..4u32).prop_map(NodeId);
        let file = (0..3u64, 0..3u32).prop_map(|(length, count)| {
            let placed = Placed { node: NodeId(count), id: BlobId([count as u8; 32]), length };
            File { length, digest: BlobId([0; 32]), chunks: vec![placed; count as usize] }
        });
        prop_oneof![
            node.clone().prop_map(|node| Entry::Joined { node }),
            node.prop_map(|node| Entry::Left { node }),
            ("[a-c]{1,2}", file, any::<u64>()).prop_map(|(name, file, by)| Entry::Filed {
                name,
                file,
                by: CommandId(by)
            }),
        ]
    }

    fn replay(records: &[Record]) -> Catalogue {
        let mut catalogue = Catalogue::default();
        for record in records {
            let Record::Entry { at, entry } = record else { panic!("{record:?}") };
            catalogue.apply(*at, entry);
        }
        catalogue
    }

    proptest! {
        #[test]
        fn two_machines_fed_one_log_are_equal(log in proptest::collection::vec((any::<u64>(), entry()), 0..40)) {
            let (mut one, mut other) = (Catalogue::default(), Catalogue::default());
            for (at, entry) in &log {
                prop_assert_eq!(one.apply(Time(*at), entry), other.apply(Time(*at), entry));
            }
            prop_assert_eq!(&one, &other);
            prop_assert_eq!(one.records().len(), one.record_count());
            prop_assert_eq!(replay(&one.records()), one);
        }
    }

    #[test]
    fn the_first_file_of_a_name_stays() {
        let mut catalogue = Catalogue::default();
        let file = |length| File { length, digest: BlobId([0; 32]), chunks: Vec::new() };
        let filed = |length, by| Entry::Filed { name: "a".into(), file: file(length), by: CommandId(by) };
        assert_eq!(catalogue.apply(Time(1), &filed(1, 7)), [Output::Confirm(CommandId(7), 0)]);
        assert_eq!(catalogue.apply(Time(2), &filed(2, 8)), [Output::Clash(CommandId(8))]);
        assert_eq!(catalogue.file("a").map(|filed| (filed.file.length, filed.at)), Some((1, Time(1))));
    }

    #[test]
    fn only_news_of_a_node_has_an_output() {
        let mut catalogue = Catalogue::default();
        let (joined, left) = (Entry::Joined { node: NodeId(1) }, Entry::Left { node: NodeId(1) });
        assert_eq!(catalogue.apply(Time(1), &left), []);
        assert_eq!(catalogue.apply(Time(2), &joined), [Output::Online(NodeId(1))]);
        assert_eq!(catalogue.apply(Time(3), &joined), []);
        assert_eq!(catalogue.apply(Time(4), &left), [Output::Offline(NodeId(1))]);
    }
}
