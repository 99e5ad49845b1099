//! The keys of a point that its runs depend on, in a form that two experiments can compare.

use std::collections::BTreeMap;

use seedbed_contract::settings::{Node, Value};
use serde::{Deserialize, Serialize};

use super::copy::with_line_feeds;

/// The top-level keys that only shape the report. Some of them also decide what is recorded, which is compared apart.
pub(crate) const OF_REPORT: [&str; 9] =
    ["title", "question", "answer", "numbers", "notes", "chart", "table", "comparison", "label_prefix"];

/// The key under which a fingerprint has what follows from the labels of its point.
const LABELS: &str = "sweep";

/// The hash of a text.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Hash([u8; blake3::OUT_LEN]);

impl Hash {
    pub(crate) fn of(text: &str) -> Self {
        Self(blake3::hash(with_line_feeds(text).as_bytes()).into())
    }
}

/// The hash of each top-level key. All keys count unless they are listed above, so a new one cannot be forgotten.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Fingerprint(BTreeMap<String, Hash>);

impl Fingerprint {
    /// `root` is the document at one point, without its sweep. `of_labels` says all that follows from the labels of that point.
    pub(crate) fn of(root: &Node, of_labels: &str) -> Self {
        let mut hashes = BTreeMap::from([(LABELS.into(), Hash::of(of_labels))]);
        for entry in root.table().iter().flat_map(|table| table.entries()) {
            let text = match (entry.key.as_str(), &entry.node.value) {
                (key, _) if OF_REPORT.contains(&key) => continue,
                ("run", Value::Table(run)) => {
                    let mut run = run.clone();
                    run.remove("seeds");
                    if run.entries().is_empty() {
                        continue;
                    }
                    run.to_string()
                }
                (_, value) => value.to_string(),
            };
            hashes.insert(entry.key.clone(), Hash::of(&text));
        }
        Self(hashes)
    }

    pub(crate) fn changed_key<'a>(&'a self, other: &'a Self) -> Option<&'a str> {
        // The checks that the labels choose also change with many other keys, so those come first.
        let keys = self.0.keys().chain(other.0.keys());
        keys.clone()
            .filter(|key| *key != LABELS)
            .chain(keys)
            .find(|key| self.0.get(*key) != other.0.get(*key))
            .map(String::as_str)
    }
}
