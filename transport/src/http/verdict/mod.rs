//! The state of a cluster in a few sentences: what is wrong, and what to do. The console and `status` both show it.
//!
//! [`of_members`] judges a cluster of a single protocol. A cloud knows more of its members, and judges them itself.

mod leadership;
mod members;

use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};

pub use self::leadership::Leadership;
pub use self::members::{is_disk_low, of_links, of_members};
use super::{HostedNode, Node};

/// The route with the verdict on a cluster of a single protocol.
pub const ROUTE: &str = "/api/v1/verdict";

/// Asks a service whether it works, and returns its trouble, if it has any. That may take requests to other nodes.
pub type Examiner = for<'a> fn(&'a HostedNode) -> BoxFuture<'a, Option<Verdict>>;

/// How well a cluster, or a part of it, works.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Verdict {
    /// Its colour in the console.
    pub level: Level,
    /// Whole sentences. Text between backticks is a command.
    pub text: String,
}

/// The severity of a [`Verdict`].
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Green: all is well.
    Good,
    /// Yellow: the cluster works, but needs attention.
    Warning,
    /// Red: something has stopped.
    Bad,
}

impl Verdict {
    /// All is well.
    pub fn good(text: impl Into<String>) -> Self {
        Self { level: Level::Good, text: text.into() }
    }

    /// The cluster works, but needs attention.
    pub fn warning(text: impl Into<String>) -> Self {
        Self { level: Level::Warning, text: text.into() }
    }

    /// Something has stopped.
    pub fn bad(text: impl Into<String>) -> Self {
        Self { level: Level::Bad, text: text.into() }
    }

    /// Both verdicts, the worse one first. A good one says nothing beside a worse one, and no text is said twice.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        if other.level > self.level {
            return other.and(self);
        }
        if other.level == Level::Good || self.text.contains(&other.text) {
            return self;
        }
        Self { level: self.level, text: format!("{} {}", self.text, other.text) }
    }
}

/// Names as in a sentence: `a, b and c`.
#[must_use]
pub fn listed(names: &[impl AsRef<str>]) -> String {
    let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

/// The verdict on the cluster of this node, which runs a single protocol.
pub(super) async fn of_node(node: &dyn Node) -> Verdict {
    let mut summaries = node.cluster();
    // A member without a key has left permanently. If it still votes, the facts of the others tell that.
    if let Some(keys) = node.keys() {
        let members = keys.members().members;
        let has_left =
            |number: u64| members.iter().any(|(node, it)| u64::from(node.0) == number && it.keys.is_empty());
        summaries.retain(|summary| summary["up"] == true || !summary["node"].as_u64().is_some_and(has_left));
    }
    let of_members = of_members(node.status().node, &summaries);
    // A service that has stopped would only let the requests of its examiner time out.
    if of_members.level == Level::Bad {
        return of_members;
    }
    node.examine().await.into_iter().fold(of_members, Verdict::and)
}
