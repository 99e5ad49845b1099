//! Reads one copy of each chunk of a catalogue into a backup.

use std::collections::{BTreeSet, HashSet, VecDeque};
use std::io::{self, Write};

use seedbed_contract::Blob;
use seedbed_core_files::{Catalogue, Command, Files, Location, Reply};
use seedbed_transport::http::{ApiState, Problem};
use tokio::runtime::Handle;

use super::Writer;
use crate::node::CloudNode;

/// The chunks that are read ahead, and how often the node tries each.
const READ_AHEAD: usize = 4;
const ATTEMPTS: usize = 2;

/// A chunk that no node has is left out. The rest of the backup is still worth having, and its check names the files.
pub(super) fn write_chunks(
    archive: &mut Writer<impl Write>,
    node: &CloudNode,
    api: &ApiState<Files>,
    catalogue: &Catalogue,
    runtime: &Handle,
) -> io::Result<()> {
    // Several parts may share a chunk.
    let mut seen = HashSet::new();
    let mut chunks = catalogue.needed_chunks().map(|(_, chunk)| chunk).filter(|chunk| seen.insert(chunk.id));
    let mut reading = VecDeque::new();
    // The holders of chunks that could not be read. While they are down, no further chunk waits for them.
    let mut failed = BTreeSet::new();
    loop {
        let is_hopeless = |chunk: &Location| {
            chunk.holders.iter().all(|holder| {
                failed.contains(holder) && *holder != node.me() && !node.connected().contains(holder)
            })
        };
        while reading.len() < READ_AHEAD
            && let Some(chunk) = chunks.find(|chunk| !is_hopeless(chunk))
        {
            reading.push_back((chunk.holders.clone(), runtime.spawn(read_chunk(api.clone(), chunk))));
        }
        let Some((holders, read)) = reading.pop_front() else { return Ok(()) };
        match runtime.block_on(read)?.map_err(|problem| io::Error::other(problem.detail))? {
            Some(chunk) => archive.chunk(&chunk)?,
            None => failed.extend(holders.iter().copied()),
        }
    }
}

async fn read_chunk(api: ApiState<Files>, chunk: Location) -> Result<Option<Blob>, Problem> {
    for _ in 0..ATTEMPTS {
        if let Reply::Chunk(blob) = api.ask_transfer(Command::Read(chunk.clone())).await? {
            return Ok(Some(blob));
        }
    }
    Ok(None)
}
