//! The health of the store: the copies of its chunks, and the files that cannot be read.

use std::time::Instant;

use axum::extract::{RawQuery, State};
use futures_util::{StreamExt, TryStreamExt, stream};
use seedbed_contract::NodeId;
use seedbed_core_files::{Assignment, Census, File, Health, NodeState, StorageNode};
use seedbed_transport::http::{Problem, rest};
use serde::Serialize;
use serde_json::{Value, json};

use super::{Answered, Api};
use crate::content::crypto::Envelope;
use crate::content::parts::parts_from;
use crate::content::reading::all_segments;
use crate::health::undecryptable::{self, is_decryptable, page};
use crate::health::{Condition, machine, survey};

/// The files whose parts the node asks for at the same time.
const EXAMINED_AT_ONCE: usize = 16;
/// The number of heartbeats for which an answer waits, to count fresh chunks whole. A node reports a new copy at its next heartbeat.
const REPORT_HEARTBEATS: u32 = 2;

/// Why a file cannot be read.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Damage {
    /// No cluster key of this node opens it.
    Undecryptable,
    /// No node has a copy of one of its chunks.
    Lost,
    /// One of its chunks is only on nodes that are down, or that still compare their disks.
    Unreachable,
}

#[derive(Serialize)]
struct DamagedFile {
    name: String,
    damage: Damage,
    /// The nodes that have its unreachable chunks.
    nodes: Vec<NodeId>,
}

pub(super) async fn health(State(api): State<Api>) -> Answered {
    // The count may take long, and the survey must be current.
    let undecryptable = undecryptable::count(api.clone()).await?;
    let health = settled_survey(&api).await?;
    let condition = Condition::of(&api, &health, Some(undecryptable)).await?;
    let shown = health.census.layout.nodes.iter().filter(|(node, known)| is_shown(**node, known));
    let nodes: Value = shown.map(|(node, known)| described(*node, known, &health, &condition)).collect();
    let Health { census, progress, remaining, .. } = health;
    let state = if has_unavailable_chunks(&census) || undecryptable > 0 {
        "unavailable"
    } else if census.missing > 0 {
        "degraded"
    } else if condition.write_problem().is_some() {
        "unwritable"
    } else if progress.misplaced > 0 {
        "migrating"
    } else {
        "healthy"
    };
    let mut report = json!({
        "state": state,
        "write_problem": condition.write_problem(),
        "write_quorum": condition.nodes_needed,
        "files": census.files,
        "undecryptable_files": undecryptable,
        "bytes": census.bytes,
        "uploads": census.uploads,
        "chunks_by_copies": census.chunks,
        "missing_bytes": census.missing,
        "misplaced": progress.misplaced,
        "copying": progress.copying,
        "copied_bytes": progress.copied,
        "remaining_s": remaining.map(|time| time.as_millis().div_ceil(1000)),
        "nodes": nodes,
    });
    if let (Value::Object(report), Value::Object(usage)) = (&mut report, json!(condition.usage)) {
        report.extend(usage);
    }
    Ok(rest::json(&report))
}

/// Examines the next page of files, and lists those that cannot be read.
pub(super) async fn damaged(State(api): State<Api>, RawQuery(query): RawQuery) -> Answered {
    let from = rest::value(query.as_deref(), "from").unwrap_or_default().into();
    let census = survey(&api).await?.census;
    let page = page(&api, from).await?;
    let examined = stream::iter(page.files).map(|(name, file)| examine(&api, &census, name, file));
    let found: Vec<Option<DamagedFile>> = examined.buffered(EXAMINED_AT_ONCE).try_collect().await?;
    let files: Vec<DamagedFile> = found.into_iter().flatten().collect();
    Ok(rest::json(&json!({ "files": files, "next": page.next })))
}

/// Nodes that have left are not shown, although the catalogue keeps them.
fn is_shown(node: NodeId, known: &StorageNode) -> bool {
    known.assignment.weight > 0 || known.state != NodeState::Out && !machine(node).is_retired
}

fn described(node: NodeId, known: &StorageNode, health: &Health, condition: &Condition) -> Value {
    let own = health.nodes.get(&node);
    let machine = machine(node);
    let Assignment { zone, weight, .. } = &known.assignment;
    let state = match known.state {
        _ if machine.is_retired => "retired",
        NodeState::Up if own.is_none() => "silent",
        NodeState::Up if condition.checking.contains(&node) => "checking",
        state => state.name(),
    };
    json!({
        "node": node,
        "name": machine.name,
        "full": condition.full_nodes.contains(&node),
        "state": state,
        "zone": zone,
        "weight": weight,
        "limit_bytes": known.limit(),
        "chunks": known.holdings.chunks,
        "bytes": known.holdings.bytes,
        "chunks_on_disk": own.map(|own| own.stored),
        "damaged": own.map(|own| own.damaged),
        "scrubbing": own.map(|own| own.is_scrubbing),
    })
}

/// A survey in which copies count as being on their way only if they really are.
///
/// The catalogue knows the age of a chunk only as of its latest entry. If no entry follows, the chunk would stay fresh for
/// ever. So the node asks again until the log has moved on, or until the time for a transfer is over.
async fn settled_survey(api: &Api) -> Result<Health, Problem> {
    let parameters = &api.config().parameters;
    let heartbeat = std::time::Duration::from_nanos(parameters.heartbeat.as_nanos());
    let timeout = std::time::Duration::from_nanos(parameters.timeout.as_nanos());
    let mut health = survey(api).await?;
    let (began, first_index) = (Instant::now(), health.census.index);
    while health.census.missing == 0 && !has_unavailable_chunks(&health.census) {
        let lacking = lacking_copies(&health.census);
        let has_moved_on = health.census.index > first_index;
        if lacking == 0 || has_moved_on && began.elapsed() >= heartbeat * REPORT_HEARTBEATS {
            break;
        }
        if began.elapsed() >= timeout {
            // The census does not tell their lengths.
            health.census.missing = lacking * mean_length(&health.census);
            break;
        }
        tokio::time::sleep(heartbeat.min(timeout) / 2).await;
        health = survey(api).await?;
    }
    Ok(health)
}

/// The mean length of the copies on all nodes, and at least 1.
fn mean_length(census: &Census) -> u64 {
    let holdings = || census.layout.nodes.values().map(|known| known.holdings);
    let copies: u64 = holdings().map(|it| it.chunks).sum();
    (holdings().map(|it| it.bytes).sum::<u64>() / copies.max(1)).max(1)
}

fn has_unavailable_chunks(census: &Census) -> bool {
    census.chunks.first().is_some_and(|chunks| *chunks > 0)
}

/// The copies that the chunks should have, and do not have.
fn lacking_copies(census: &Census) -> u64 {
    (0..).zip(census.chunks.iter().rev()).map(|(lacking, chunks)| lacking * chunks).sum()
}

async fn examine(
    api: &Api,
    census: &Census,
    name: String,
    file: File,
) -> Result<Option<DamagedFile>, Problem> {
    if !is_decryptable(api, &file) {
        return Ok(Some(DamagedFile { name, damage: Damage::Undecryptable, nodes: Vec::new() }));
    }
    if !has_unavailable_chunks(census) {
        return Ok(None);
    }
    let mut nodes = Vec::new();
    for object in objects(api, &file).await? {
        let mut examined = 0;
        loop {
            // Only the catalogue knows their number, because chunks have any lengths.
            let parts = parts_from(api, object, examined).await?;
            if parts.is_empty() {
                break;
            }
            examined += parts.len() as u32;
            for holders in parts.into_iter().map(|part| part.chunk.holders) {
                if holders.is_empty() {
                    return Ok(Some(DamagedFile { name, damage: Damage::Lost, nodes: Vec::new() }));
                }
                if !holders.iter().any(|node| census.counted.contains(node)) {
                    nodes.extend(holders);
                }
            }
            nodes.sort_unstable();
            nodes.dedup();
        }
    }
    Ok((!nodes.is_empty()).then_some(DamagedFile { name, damage: Damage::Unreachable, nodes }))
}

/// The numbers under which the catalogue lists the parts of a file: those of its segments, or else its own.
async fn objects(api: &Api, file: &File) -> Result<Vec<u64>, Problem> {
    if Envelope::open(api, &file.metadata.envelope)?.checksum.is_some() {
        return Ok(vec![file.object]);
    }
    Ok(all_segments(api, file.object).await?.into_iter().map(|placed| placed.segment.object).collect())
}
