//! The health of the store: the copies of its chunks, and the files that cannot be read.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use axum::extract::{RawQuery, State};
use futures_util::{StreamExt, TryStreamExt, stream};
use seedbed_contract::NodeId;
use seedbed_core_files::cipher::opens_envelope;
use seedbed_core_files::{
    Answer, Assignment, CHUNK, Census, Command, File, Health, Listing, NodeHealth, NodeState, Query, Reply,
    StorageNode,
};
use seedbed_runtime::http::{Problem, rest};
use serde::Serialize;
use serde_json::{Value, json};

use super::{Answered, Api, ask, refusal};
use crate::content::crypto::Envelope;
use crate::content::reading::all_segments;

/// The files of one question to the catalogue.
const PAGE: u32 = 1000;
/// The files whose parts the node asks for at the same time.
const EXAMINED_AT_ONCE: usize = 16;
/// A node reports a new copy at its next heartbeat. An answer waits for so many of them, to count fresh chunks whole.
const REPORT_HEARTBEATS: u32 = 2;
/// The count of undecryptable files in a large store stays valid for so many times as long as it took. So a page that asks
/// every second keeps the node busy for a small share of the time.
const VALID_TIMES: u32 = 50;

/// The last count of undecryptable files in a store of several pages. A process runs one store.
static LAST_COUNT: Mutex<Option<Count>> = Mutex::new(None);

#[derive(Clone, Copy)]
struct Count {
    files: u64,
    valid_until: Instant,
}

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
    let Health { census, progress, nodes, remaining } = settled_survey(&api).await?;
    let undecryptable = count_undecryptable(&api).await?;
    let is_shown = |known: &StorageNode| known.state != NodeState::Out || known.assignment.weight > 0;
    let shown = census.layout.nodes.iter().filter(|(_, known)| is_shown(known));
    let nodes: Value = shown.map(|(node, known)| described(*node, known, nodes.get(node), &census)).collect();
    let state = if has_unavailable_chunks(&census) || undecryptable > 0 {
        "unavailable"
    } else if census.missing > 0 {
        "degraded"
    } else if progress.misplaced > 0 {
        "migrating"
    } else {
        "healthy"
    };
    Ok(rest::json(&json!({
        "state": state,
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
    })))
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

fn described(node: NodeId, known: &StorageNode, own: Option<&NodeHealth>, census: &Census) -> Value {
    let Assignment { zone, weight, .. } = &known.assignment;
    let state = match known.state {
        NodeState::Up if own.is_none() => "silent",
        NodeState::Up if !census.counted.contains(&node) => "checking",
        state => state.name(),
    };
    json!({
        "node": node,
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

async fn survey(api: &Api) -> Result<Health, Problem> {
    match api.ask(Command::Health).await? {
        Reply::Health(health) => Ok(*health),
        other => Err(refusal(other)),
    }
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
            health.census.missing = lacking * CHUNK as u64;
            break;
        }
        tokio::time::sleep(heartbeat.min(timeout) / 2).await;
        health = survey(api).await?;
    }
    Ok(health)
}

fn has_unavailable_chunks(census: &Census) -> bool {
    census.chunks.first().is_some_and(|chunks| *chunks > 0)
}

/// The copies that the chunks should have, and do not have.
fn lacking_copies(census: &Census) -> u64 {
    (0..).zip(census.chunks.iter().rev()).map(|(lacking, chunks)| lacking * chunks).sum()
}

async fn page(api: &Api, from: String) -> Result<Listing, Problem> {
    match ask(api, Query::List { prefix: String::new(), from, limit: PAGE, folders: false }).await? {
        Answer::Listing(page) => Ok(page),
        _ => Err(Problem::unexpected_reply()),
    }
}

fn is_decryptable(api: &Api, file: &File) -> bool {
    opens_envelope(&api.config().keys, &file.metadata.envelope)
}

/// The number of files that no cluster key of this node opens.
async fn count_undecryptable(api: &Api) -> Result<u64, Problem> {
    let last_count = || LAST_COUNT.lock().unwrap_or_else(PoisonError::into_inner);
    let began = Instant::now();
    let known = *last_count();
    if let Some(count) = known.filter(|count| began < count.valid_until) {
        return Ok(count.files);
    }
    let (mut files, mut pages) = (0, 0);
    let mut next = Some(String::new());
    while let Some(from) = next {
        let page = page(api, from).await?;
        files += page.files.iter().filter(|(_, file)| !is_decryptable(api, file)).count() as u64;
        pages += 1;
        next = page.next;
    }
    if pages > 1 {
        *last_count() = Some(Count { files, valid_until: Instant::now() + began.elapsed() * VALID_TIMES });
    }
    Ok(files)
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
    for stretch in stretches(api, &file).await? {
        let mut examined = 0;
        while u64::from(examined) < stretch.size.div_ceil(CHUNK as u64) {
            let Answer::Parts(parts) = ask(api, Query::Parts(stretch.object, examined)).await? else {
                return Err(Problem::unexpected_reply());
            };
            if parts.is_empty() {
                // The catalogue itself holds the content, or somebody has deleted the file meanwhile.
                return Ok(None);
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

/// Content whose parts the catalogue lists under one number.
struct Stretch {
    object: u64,
    size: u64,
}

/// The segments of a multipart object, or else the whole file.
async fn stretches(api: &Api, file: &File) -> Result<Vec<Stretch>, Problem> {
    if Envelope::open(api, &file.metadata.envelope)?.checksum.is_some() {
        return Ok(vec![Stretch { object: file.object, size: file.metadata.size }]);
    }
    let segments = all_segments(api, file.object).await?.into_iter();
    Ok(segments.map(|placed| Stretch { object: placed.segment.object, size: placed.segment.size }).collect())
}
