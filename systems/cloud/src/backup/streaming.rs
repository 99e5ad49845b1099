//! Archives as the bodies of HTTP responses: to a client, and from another node.

use std::io::{self, BufWriter, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use axum::body::{Body, BodyDataStream};
use axum::http::Method;
use axum::response::{IntoResponse, Response};
use bytes::{Buf, Bytes};
use futures_util::StreamExt;
use seedbed_contract::NodeId;
use seedbed_core_elections::raft::Position;
use seedbed_transport::http::Problem;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::archive::{self, Entry};
use super::{About, Writer};
use crate::node::peers::PATIENCE;
use crate::node::{CloudNode, failed, unavailable};

/// The route of a [`RemotePart`], and the header with the position of its log.
const PART: &str = "/api/v1/cloud/peer/backup";
pub(super) const POSITION: &str = "seedbed-position";
/// The pieces of the stream that wait for the client, and their length.
const PIECES: usize = 8;
const PIECE: usize = 256 << 10;

/// The time in which a client may read why its backup has failed, before the connection breaks.
const LINGER: Duration = Duration::from_secs(5);
/// The timeout for each piece of another node's response. That node may first have to fetch some chunks at the minimum rate.
const PIECE_TIMEOUT: Duration = Duration::from_secs(180);

pub(super) type Archive = Writer<BufWriter<Pieces>>;

/// A response with the archive that `write` fills.
pub(super) fn respond(
    node: Arc<CloudNode>,
    about: About,
    write: impl FnOnce(&mut Archive, &CloudNode, &Handle) -> Result<()> + Send + 'static,
) -> Result<Response, Problem> {
    let (sender, mut receiver) = mpsc::channel(PIECES);
    let runtime = Handle::current();
    // A thread of its own, because the node would wait for a blocking task of its runtime before it stops.
    let thread = std::thread::Builder::new().name("backup".into()).spawn(move || {
        let out = BufWriter::with_capacity(PIECE, Pieces(sender.clone()));
        let written =
            Writer::begin(out, &about).and_then(|mut archive| match write(&mut archive, &node, &runtime) {
                Ok(()) => archive.finish(),
                Err(error) => {
                    let reason = format!("on {}: {error:#}", node.name_of(node.me()));
                    // The client may have left.
                    let _ = archive.abort(&reason);
                    Err(io::Error::other(reason))
                }
            });
        if let Err(error) = written {
            node.site.warn(&format!("a backup has broken off: {error}"));
            // A client that does not read the archive, such as curl, must see a failure, too.
            std::thread::sleep(LINGER);
            let _ = sender.blocking_send(Err(error));
        }
    });
    thread.map_err(failed)?;
    let body = Body::from_stream(futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx)));
    Ok(([("content-type", "application/x-tar")], body).into_response())
}

/// The way to the client. It blocks while the client is behind.
pub(super) struct Pieces(mpsc::Sender<io::Result<Bytes>>);

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = &bytes[..bytes.len().min(PIECE)];
        self.0
            .blocking_send(Ok(Bytes::copy_from_slice(piece)))
            .map_err(|_| io::Error::other("the client has left"))?;
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// One service as another node has it: an archive that is still to be read.
pub(super) struct RemotePart {
    /// For a replicated log, the entry after which its pages were taken.
    pub(super) at: Option<Position>,
    /// The service and the node, for errors.
    name: String,
    body: BodyDataStream,
    piece: Bytes,
    runtime: Handle,
}

impl RemotePart {
    pub(super) async fn request(node: &CloudNode, peer: NodeId, service: &str) -> Result<Self, Problem> {
        let name = format!("`{service}` from {}", node.name_of(peer));
        let path = format!("{PART}/{service}");
        let response = timeout(PATIENCE, node.send(peer, Method::POST, &path, None)).await;
        let response = response.map_err(|_| unavailable(format!("cannot get {name} in time")))??;
        if !response.status().is_success() {
            return Err(unavailable(format!("cannot get {name}: {}", response.status())));
        }
        let at = response.headers().get(POSITION).and_then(|at| serde_json::from_slice(at.as_bytes()).ok());
        Ok(Self {
            at,
            name,
            body: response.into_body().into_data_stream(),
            piece: Bytes::new(),
            runtime: Handle::current(),
        })
    }

    /// Blocks the thread.
    pub(super) fn for_each_entry(mut self, take: &mut dyn FnMut(Entry<'_>) -> Result<()>) -> Result<()> {
        archive::read(&mut self, |_, entry| take(entry))
            .map(drop)
            .with_context(|| format!("cannot copy {}", self.name))
    }
}

impl Read for RemotePart {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            match self.runtime.block_on(async { timeout(PIECE_TIMEOUT, self.body.next()).await })? {
                Some(piece) => self.piece = piece.map_err(io::Error::other)?,
                None => return Ok(0),
            }
        }
        (&mut self.piece).reader().read(buffer)
    }
}
