//! What the operator of the store asks: health, quotas, the layout, a scrub, and a change of the cluster key.

use axum::extract::{RawQuery, Request, State};
use seedbed_core::contract::NodeId;
use seedbed_core::objects::cipher::Purpose;
use seedbed_core::objects::{Answer, Assignment, Command, Entry, FileError, Health, NodeState, Query, Reply};
use seedbed_core::settings::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};

use super::crypto::{Envelope, Key};
use super::names::change;
use super::{Answered, Api, ask, refusal};
use crate::http::{Problem, rest};

/// The envelopes of so many files with the longest names fit into an entry.
const REWRAPPED_MAX: u32 = 50;

pub(super) async fn health(State(api): State<Api>) -> Answered {
    let Health { census, progress, nodes, remaining } = match api.ask(Command::Health).await? {
        Reply::Health(health) => *health,
        other => return Err(refusal(other)),
    };
    let shown = census
        .layout
        .nodes
        .iter()
        .filter(|(_, known)| known.state != NodeState::Out || known.assignment.weight > 0);
    let nodes: Value = shown.map(|(node, known)| {
let (own, Assignment { zone, weight, .. }) = (nodes.get(node), &known.assignment);
let state = match known.state {
NodeState::Up if own.is_none() => "silent",
NodeState::Up if !census.counted.contains(node) => "checking",
state => state.name(),
};
json!({ "node": node, "state": state, "zone": zone, "weight": weight, "limit_bytes": known.limit(),
                "chunks": known.holdings.chunks, "bytes": known.holdings.bytes, "chunks_on_disk": own.map(|it| it.stored),
                "damaged": own.map(|it| it.damaged), "scrubbing": own.map(|it| it.is_scrubbing) })
}).collect();
    let state = match census.chunks.first() {
        Some(1..) => "unavailable",
        _ if census.missing > 0 => "degraded",
        _ if progress.misplaced > 0 => "migrating",
        _ => "healthy",
    };
    Ok(rest::json(&json!({
        "state": state, "files": census.files, "bytes": census.bytes, "uploads": census.uploads,
        "chunks_by_copies": census.chunks, "missing_bytes": census.missing, "misplaced": progress.misplaced,
        "copying": progress.copying, "copied_bytes": progress.copied,
        "remaining_s": remaining.map(|time| time.as_millis().div_ceil(1000)), "nodes": nodes,
    })))
}

pub(super) async fn quotas(State(api): State<Api>) -> Answered {
    let Answer::Quotas(quotas) = ask(&api, Query::Quotas).await? else {
        return Err(Problem::unexpected_reply());
    };
    Ok(rest::json(&json!({ "quotas": quotas })))
}

pub(super) async fn set_quota(State(api): State<Api>, request: Request) -> Answered {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Quota {
        folder: String,
        limit: Option<u64>,
    }
    let Quota { folder, limit } = api.json(request).await?;
    change(&api, Entry::Quota(folder, limit)).await
}

pub(super) async fn assign(State(api): State<Api>, request: Request) -> Answered {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Change {
        node: NodeId,
        zone: Option<String>,
        weight: Option<u32>,
        capacity: Option<Bytes>,
    }
    let Change { node, zone, weight, capacity } = api.json(request).await?;
    let Answer::Census(mut census) = ask(&api, Query::Census(Vec::new())).await? else {
        return Err(Problem::unexpected_reply());
    };
    let old = census.layout.nodes.remove(&node).ok_or(FileError::NoNode)?.assignment;
    change(
        &api,
        Entry::Assign(
            node,
            Assignment {
                zone: zone.unwrap_or(old.zone),
                weight: weight.unwrap_or(old.weight),
                capacity: capacity.or(old.capacity),
            },
        ),
    )
    .await
}

pub(super) async fn scrub(State(api): State<Api>) -> Answered {
    change(&api, Entry::Scrub).await
}

/// Wraps the keys of the next files with the present cluster key.
pub(super) async fn rekey(State(api): State<Api>, RawQuery(query): RawQuery) -> Answered {
    let (from, key) =
        (rest::value(query.as_deref(), "from").unwrap_or_default().into(), Key::of_cluster(&api)?);
    let Answer::Listing(page) =
        ask(&api, Query::List { prefix: String::new(), from, limit: REWRAPPED_MAX, folders: false }).await?
    else {
        return Err(Problem::unexpected_reply());
    };
    let mut envelopes = Vec::new();
    for (name, file) in page.files {
        if key.open(Purpose::Envelope, file.metadata.envelope.clone()).is_err() {
            envelopes.push((name, file.version, Envelope::open(&api, &file.metadata.envelope)?.seal(&api)?));
        }
    }
    let changed = envelopes.len();
    if changed > 0 {
        ask(&api, Entry::Rewrap(envelopes)).await?;
    }
    Ok(rest::json(&json!({ "changed": changed, "next": page.next })))
}
