//! What the operator of the store asks: quotas, the layout, a scrub, and a change of the cluster key.

use axum::extract::{RawQuery, Request, State};
use seedbed_contract::NodeId;
use seedbed_contract::settings::Bytes;
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{Answer, Assignment, Entry, FileError, Query};
use seedbed_transport::http::{Problem, rest};
use serde::Deserialize;
use serde_json::json;

use super::names::change;
use super::{Answered, Api, ask};
use crate::content::crypto::{Envelope, Key};

/// The files that one request examines.
const REWRAPPED_MAX: u32 = 50;
/// The number of envelopes that fit into an entry, even with the longest names and the largest metadata.
const ENVELOPES_OF_AN_ENTRY: usize = 10;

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
    let old = census.layout.nodes.remove(&node).ok_or_else(|| super::problem(FileError::NoNode))?.assignment;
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
    for some in envelopes.chunks(ENVELOPES_OF_AN_ENTRY) {
        ask(&api, Entry::Rewrap(some.into())).await.map_err(Problem::after_write)?;
    }
    Ok(rest::json(&json!({ "changed": changed, "next": page.next })))
}
