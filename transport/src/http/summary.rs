//! What a node tells the other members of itself, so that each can show the whole cluster.

use serde_json::{Value, json};

use super::clocks;
use super::health::Health;
use super::node::{Node, Status};
use crate::link::SUMMARY_MAX;

/// The longest reason that is told, in characters.
const REASON_MAX: usize = 200;

/// A node at a glance, as JSON: the keys are those of its [`Status`].
#[must_use]
pub fn of(status: &Status, api: Option<&str>) -> Value {
    let up = status.links.iter().filter(|link| link.up).count();
    json!({
        "node": status.node,
        "name": status.name,
        "version": status.version,
        "api": api,
        "up": status.up,
        "unready": status.unready.as_deref().map(shortened),
        "role": status.role,
        "facts": status.facts,
        "life": status.life,
        "since": status.since,
        "links_up": up,
        "links_all": status.links.len(),
        "unheard": status.links.iter().filter(|link| !link.up).map(|link| link.peer).collect::<Vec<_>>(),
        "disk_size_bytes": status.disk.size_bytes,
        // In steps of 16 MiB, because the node tells every change.
        "disk_available_bytes": status.disk.available_bytes >> 24 << 24,
        clocks::KEY: clocks::own_minute(),
    })
}

/// The same with the troubles of the node. A summary has room for one stall, and for a short concern.
pub(super) fn with_health(mut summary: Value, mut health: Health) -> Value {
    health.stalls.truncate(1);
    if let Some(concern) = &mut health.concern {
        concern.text = shortened(&concern.text);
    }
    if let (Value::Object(summary), Value::Object(health)) = (&mut summary, json!(health)) {
        summary.extend(health);
    }
    summary
}

/// A reason within [`REASON_MAX`], cut between two words if it has several.
fn shortened(reason: &str) -> String {
    const ELLIPSIS: &str = " …";
    if reason.chars().count() <= REASON_MAX {
        return reason.into();
    }
    let start: String = reason.chars().take(REASON_MAX - ELLIPSIS.chars().count()).collect();
    start.rsplit_once(' ').map_or(start.as_str(), |(words, _)| words).to_owned() + ELLIPSIS
}

/// The same, short enough to be told: without its facts and its reason, if need be.
#[must_use]
pub fn told(node: &dyn Node, api: Option<&str>) -> Vec<u8> {
    let mut summary = with_health(of(&node.status(), api), node.health());
    for key in ["unheard", "facts", "unready", "name", "api", "concern"] {
        let text = summary.to_string();
        if text.len() <= SUMMARY_MAX {
            return text.into_bytes();
        }
        // Whoever is not ready stays so without the reason.
        summary[key] = if key == "unready" && !summary[key].is_null() { "".into() } else { Value::Null };
    }
    summary.to_string().into_bytes()
}

/// A summary that another node has told; only its number if it makes no sense.
pub(super) fn heard(node: u32, summary: Option<&[u8]>, is_up: bool) -> Value {
    let known = summary.and_then(|summary| serde_json::from_slice::<Value>(summary).ok());
    let mut known = known.filter(|known| known.is_object()).unwrap_or_else(|| json!({}));
    known["node"] = node.into();
    // What a node was before it went away says little of what it is.
    known["up"] = (is_up && known["up"] == true).into();
    known
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_reason_is_cut_between_words() {
        assert_eq!(shortened("the disk is full"), "the disk is full");
        assert_eq!(shortened(&"clocks ".repeat(40)), "clocks ".repeat(28) + "…");
        assert_eq!(shortened(&"é".repeat(300)).chars().count(), REASON_MAX);
    }
}
