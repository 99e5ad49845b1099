//! What the catalogue has of an upload.
//!
//! It keeps the first part of each number, from whichever request. Requests may differ in their content, and their nodes in chunker,
//! scope and cluster key. So the parts may not fit together, and only a check of all of them can tell.

use axum::http::StatusCode;
use seedbed_core_files::{Answer, CHUNK, FileError, NodeState, PartFormat, Position, Query, Upload};
use seedbed_transport::http::Problem;

use crate::content::parts::{PartList, PlacedPart};
use crate::content::subtrees::{self, Value};
use crate::content::{Api, ask, compute};
use crate::rest::problem;

/// Where the gapless parts of an upload end.
#[derive(Clone, Copy, Default)]
pub(super) struct Progress {
    pub(super) position: Position,
    /// Whether the last of them has a descriptor.
    pub(super) is_described: bool,
}

impl Progress {
    pub(super) async fn of(api: &Api, list: PartList, upload: &Upload) -> Result<Self, Problem> {
        let Some(last) = upload.next.checked_sub(1) else { return Ok(Self::default()) };
        let page = list.page(api, last).await?;
        page.first().map(Self::after).ok_or_else(|| problem(FileError::NoUpload))
    }

    fn after(part: &PlacedPart) -> Self {
        if let PartFormat::Described(descriptor) = &part.format {
            return Self { position: descriptor.end(part.index), is_described: true };
        }
        let mut position = Position::default();
        position.index = part.index + 1;
        position.offset = part.bytes.end;
        Self { position, is_described: false }
    }
}

/// The answer for an upload that can never end.
pub(super) fn broken() -> Problem {
    Problem::new(
        StatusCode::CONFLICT,
        "the stored parts of the upload are lost, or do not fit together, as after a change of the chunker: begin it again",
    )
}

/// The checksum of an upload that has all its parts.
pub(super) async fn checksum(api: &Api, list: PartList) -> Result<blake3::Hash, Problem> {
    let mut values: Vec<Value> = Vec::new();
    let collect = |part: &PlacedPart| match &part.format {
        PartFormat::Aligned { subtree } => values.extend(subtree),
        PartFormat::Described(descriptor) => values.extend(&descriptor.subtrees),
    };
    let is_whole = follow(api, list, list.size, collect).await?;
    if !is_whole || values.len() as u64 != list.size.div_ceil(CHUNK as u64) {
        return Err(broken());
    }
    compute(64 * values.len(), move || Ok(subtrees::root(&values))).await
}

/// Whether the parts up to this offset fit together, and each is on a node that is not given up.
pub(super) async fn is_sound(api: &Api, list: PartList, end: u64) -> Result<bool, Problem> {
    let Answer::Census(census) = ask(api, Query::Census(Vec::new())).await? else {
        return Err(Problem::unexpected_reply());
    };
    let may_serve = |node| census.layout.nodes.get(&node).is_some_and(|known| known.state != NodeState::Out);
    let mut is_held = true;
    let fits =
        follow(api, list, end, |part| is_held &= part.chunk.holders.iter().copied().any(may_serve)).await?;
    Ok(fits && is_held)
}

/// Visits the parts up to this offset. Returns false unless each follows the one before it, and one ends there.
async fn follow(
    api: &Api,
    list: PartList,
    end: u64,
    mut visit: impl FnMut(&PlacedPart),
) -> Result<bool, Problem> {
    let mut position = Position::default();
    while position.offset < end {
        let page = list.page(api, position.index).await?;
        if page.is_empty() {
            return Ok(false);
        }
        for part in &page {
            let follows = match &part.format {
                PartFormat::Aligned { .. } => part.bytes.start == position.offset,
                PartFormat::Described(descriptor) => descriptor.follows(position),
            };
            if !follows {
                return Ok(false);
            }
            visit(part);
            position = Progress::after(part).position;
            if position.offset >= end {
                break;
            }
        }
    }
    Ok(position.offset == end)
}
