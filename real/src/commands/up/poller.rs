//! Asks the nodes of a cluster for their status, over HTTP.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use seedbed_client::Bytes;
use seedbed_client::http::blocking::{Connections, Patience};
use seedbed_client::http::{Request, Trust};
use serde_json::Value;

use super::view::Row;
use crate::commands::client::{plain, words};
use crate::deploy::{Address, Home, NodeFolder, NodePlan};

/// A node that does not answer within this time is not looked at any longer.
const PATIENCE: Duration = Duration::from_millis(500);
/// The longest answer that is read, in bytes.
const ANSWER_MAX: u64 = 4 << 20;

/// Asks nodes for their status, and waits for none of them for long.
#[derive(Clone, Debug)]
pub(in crate::commands) struct StatusPoller {
    /// None if the system gives no thread for them. Then no node answers.
    connections: Option<Connections>,
    /// `http` or `https`.
    pub(super) scheme: &'static str,
    /// It is read for each request, because a cloud can replace the token while it runs.
    token_file: PathBuf,
}

impl StatusPoller {
    /// Those of the cluster in this folder, of which this node is one.
    pub(in crate::commands) fn of(home: &Home, node: Option<&NodePlan>) -> Self {
        // The nodes run on this machine, and are asked at an address that their certificate need not name.
        let connections = Connections::new(Trust::Unverified).ok();
        let scheme = node.map_or("http", |node| node.file.api.scheme());
        Self { connections, scheme, token_file: home.token_path() }
    }

    /// Whether a node that was started after `start` says that it is up. Another cluster may have its address.
    pub(super) fn is_up(&self, api: &Address, start: SystemTime) -> bool {
        let Some(status) = self.status(api) else { return false };
        let since = status["since"].as_str().and_then(|since| humantime::parse_rfc3339(since).ok());
        // A status has the time in milliseconds.
        let is_ours = since.is_some_and(|since| since + Duration::from_millis(1) > start);
        is_ours && status["up"] == true
    }

    /// Why a node that is up takes no commands; none if it does.
    pub(super) fn unready(&self, api: &Address) -> Option<String> {
        self.status(api)?["unready"].as_str().map(plain)
    }

    /// What a node tells of itself.
    pub(in crate::commands) fn status(&self, api: &Address) -> Option<Value> {
        let mut request = Request::get(format!("{}://{api}/api/v1/status", self.scheme));
        if let Ok(token) = std::fs::read_to_string(&self.token_file) {
            request = request.header("Authorization", format!("Bearer {}", token.trim()));
        }
        let request = request.body(Bytes::new()).ok()?;
        let answer = self.connections.as_ref()?.send(request, Patience::Whole(PATIENCE)).ok();
        let mut answer = answer.filter(|answer| answer.status().is_success())?;
        serde_json::from_slice(&answer.body_mut().whole(ANSWER_MAX).ok()?).ok()
    }

    /// The same as a row.
    pub(super) fn row(&self, folder: &NodeFolder) -> Option<Row> {
        self.status(&folder.api).map(|status| row(folder.index, &status))
    }
}

fn row(node: u32, status: &Value) -> Row {
    let text = |value: &Value| plain(value.as_str().unwrap_or_default());
    let facts = status["facts"].as_object();
    let links = status["links"].as_array();
    Row {
        node,
        role: match (status["up"].as_bool(), status["role"].as_str()) {
            (Some(true), Some("") | None) => "up".into(),
            (Some(true), Some(role)) => plain(role),
            _ => "down".into(),
        },
        facts: facts.into_iter().flatten().map(|(name, value)| (name.clone(), text(value))).collect(),
        life: status["life"].as_u64().and_then(|life| u32::try_from(life).ok()),
        links: links.map(|links| (links.iter().filter(|link| link["up"] == true).count(), links.len())),
        event: status["events"].as_array().and_then(|events| events.last()).and_then(|event| {
            let time = event["wall"].as_str().and_then(|wall| wall.get(11..23)).unwrap_or_default();
            Some((
                event["seq"].as_u64()?,
                format!("{time} {} {}", plain(&crate::commands::events::kind(event)), words(&event["what"])),
            ))
        }),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_status_is_read_as_a_row() {
        let event = json!({ "seq": 7, "wall": "2026-11-21T09:59:01.123456789Z", "kind": "notice",
            "what": { "Following": { "leader": 1, "term": 3 } } });
        let status = json!({ "up": true, "role": "follower", "facts": { "leader": "n1" }, "life": 4,
            "links": [{ "peer": 1, "up": true }, { "peer": 2, "up": false }], "events": [event] });
        let row = row(0, &status);
        assert_eq!((row.role.as_str(), row.life, row.links), ("follower", Some(4), Some((1, 2))));
        assert_eq!(row.facts["leader"], "n1");
        assert_eq!(row.event, Some((7, "09:59:01.123 notice Following leader 1 term 3".into())));
    }

    #[test]
    fn a_status_that_makes_no_sense_is_no_trouble() {
        for status in [json!(null), json!([]), json!({ "up": 3, "links": {}, "events": [1], "life": -1 })] {
            assert_eq!(row(3, &status), Row { node: 3, role: "down".into(), ..Row::default() });
        }
    }
}
