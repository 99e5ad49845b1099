//! The hello exchange, in which both ends of a new connection state their identity, protocol and versions.
//!
//! The dialler sends first. An end that receives an incompatible hello answers with the reason, so that both ends can log it.

use bytes::{Buf, BytesMut};
use seedbed_contract::{Lane, Life, NodeId};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::control::{self, HELLO, LINK_FRAME_MAX, REFUSE};
use super::window::Windows;

/// The version of the link protocol: framing, hello, link frames and windows. Since version 2, a frame's check covers only its header.
const LINK_VERSION: u16 = 2;

/// The first message of each end of a connection: its identity, versions and flow control limits.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Hello {
    pub(super) cluster: String,
    pub(super) protocol: String,
    pub(super) version: u16,
    pub(super) node: NodeId,
    pub(super) life: Life,
    pub(super) lane: Lane,
    /// The oldest protocol version with which the sender works.
    pub(super) oldest: u16,
    /// The versions of each service, if the sender is a node of a cloud.
    pub(super) services: Vec<ServiceVersions>,
    /// The sender's receive windows.
    pub(super) windows: Windows,
    /// The instance id of the sender's process, if that accepts [signals](super::signals).
    pub(super) instance: Option<u64>,
}

/// The start of an encoded [`Hello`], which every release sends: cluster, protocol, version, node, life and lane. Its last number
/// served a flow control that no peer uses any more.
type Head = (String, String, u16, NodeId, Life, Lane, u32);
/// The rest: `oldest`, `services`, `windows` and `instance`.
type Tail = (u16, Vec<ServiceVersions>, Option<Windows>, Option<u64>);
/// What [`Head`] ends with, as by default in earlier releases.
const UNUSED_CREDITS: u32 = 2;

/// The versions of one service with which a node works.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServiceVersions {
    /// The number in the header of the service's frames.
    pub protocol: u16,
    /// The oldest supported version of the service.
    pub oldest: u16,
    /// The newest supported version of the service.
    pub newest: u16,
}

/// Why a hello is refused. Cluster, protocol and versions are those of the refusing node.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, thiserror::Error)]
pub enum HelloError {
    /// The two ends speak different versions of the link protocol.
    #[error("the refusing node speaks version {0} of the link protocol")]
    Link(u16),
    /// The two nodes belong to different clusters.
    #[error("the refusing node belongs to the cluster `{0}`")]
    Cluster(String),
    /// The two nodes run different protocols.
    #[error("the refusing node runs the protocol `{0}`")]
    Protocol(String),
    /// The two nodes run incompatible versions of the protocol, or of a service.
    #[error(
        "the refusing node runs version {0} of the protocol, which does not work with this one. {UPGRADE_ADVICE}"
    )]
    Version(u16),
    /// The node named in the hello is not the one that authenticated, or not the one that was dialled.
    #[error("{0} has a different key, or is not the expected node")]
    NotThatNode(NodeId),
    /// No such node belongs to the cluster.
    #[error("{0} is not a member of the cluster")]
    Stranger(NodeId),
    /// The answering hello names a different lane.
    #[error("the two ends name different lanes")]
    Lane,
    /// The first frame is not a valid hello.
    #[error("the first frame is not a valid hello")]
    Nonsense,
    /// The hello is that of a release which lacks today's flow control.
    #[error("the other node runs an old release of Seedbed. {UPGRADE_ADVICE}")]
    OldRelease,
}

const UPGRADE_ADVICE: &str = "A rolling upgrade works only from the previous release: stop all nodes, install the same release on each, and start them";

/// Why a connection could not be established.
#[derive(Debug)]
pub(super) enum ConnectError {
    /// The network or the handshake failed.
    Io(std::io::Error),
    TimedOut,
    /// This node refused the other end's hello.
    Refused(HelloError),
    /// The other end refused this node's hello.
    RefusedBy(HelloError),
}

impl From<std::io::Error> for ConnectError {
    fn from(error: std::io::Error) -> Self {
        Self::Io(error)
    }
}

/// Exchanges hellos as the dialler, which sends first. Returns the peer's hello, and leaves any bytes after it in `buffer`.
pub(super) async fn initiate<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    me: &Hello,
    peer: NodeId,
    buffer: &mut BytesMut,
) -> Result<Hello, ConnectError> {
    send_hello(stream, me).await?;
    let other = match read_first_frame(stream, buffer).await? {
        FirstFrame::Hello(other) => other,
        FirstFrame::Refusal(why) => return Err(ConnectError::RefusedBy(why)),
        FirstFrame::Invalid(why) => return send_refusal(stream, why).await,
    };
    let why = match find_mismatch(me, &other) {
        None if other.node != peer => Some(HelloError::NotThatNode(other.node)),
        None if other.lane != me.lane => Some(HelloError::Lane),
        mismatch => mismatch,
    };
    match why {
        Some(why) => send_refusal(stream, why).await,
        None => Ok(other),
    }
}

/// Exchanges hellos as the acceptor, which sends second and adopts the dialler's lane. Returns the dialler's hello. `proved` is the
/// authenticated identity of the other end, if there is one.
pub(super) async fn respond<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    me: &Hello,
    proved: Option<NodeId>,
    is_peer: impl Fn(NodeId) -> bool,
    buffer: &mut BytesMut,
) -> Result<Hello, ConnectError> {
    let other = match read_first_frame(stream, buffer).await? {
        FirstFrame::Hello(other) => other,
        FirstFrame::Refusal(why) => return Err(ConnectError::RefusedBy(why)),
        FirstFrame::Invalid(why) => return send_refusal(stream, why).await,
    };
    let why = match find_mismatch(me, &other) {
        None if proved.is_some_and(|node| node != other.node) => Some(HelloError::NotThatNode(other.node)),
        None if other.node == me.node || !is_peer(other.node) => Some(HelloError::Stranger(other.node)),
        mismatch => mismatch,
    };
    if let Some(why) = why {
        return send_refusal(stream, why).await;
    }
    send_hello(stream, &Hello { lane: other.lane, ..me.clone() }).await?;
    Ok(other)
}

fn find_mismatch(me: &Hello, other: &Hello) -> Option<HelloError> {
    if other.cluster != me.cluster {
        Some(HelloError::Cluster(me.cluster.clone()))
    } else if other.protocol != me.protocol {
        Some(HelloError::Protocol(me.protocol.clone()))
    } else if other.version < me.oldest || me.version < other.oldest {
        Some(HelloError::Version(me.version))
    } else {
        // A service that only one of the nodes runs is not an obstacle, so that it can be added node by node.
        let clashes = |mine: &&ServiceVersions| {
            let theirs = other.services.iter().find(|theirs| theirs.protocol == mine.protocol);
            theirs.is_some_and(|theirs| theirs.newest < mine.oldest || mine.newest < theirs.oldest)
        };
        me.services.iter().find(clashes).map(|mine| HelloError::Version(mine.newest))
    }
}

async fn send_hello<S: AsyncWrite + Unpin>(stream: &mut S, me: &Hello) -> Result<(), ConnectError> {
    let Hello { cluster, protocol, version, node, life, lane, oldest, services, windows, instance } =
        me.clone();
    let head: Head = (cluster, protocol, version, node, life, lane, UNUSED_CREDITS);
    let tail: Tail = (oldest, services, Some(windows), instance);
    let body = postcard::serialize_with_flavor(&(head, tail), LINK_VERSION.to_le_bytes().to_vec())
        .unwrap_or_default();
    write_frame(stream, HELLO, &body).await
}

async fn send_refusal<S: AsyncWrite + Unpin>(stream: &mut S, why: HelloError) -> Result<Hello, ConnectError> {
    let body = postcard::serialize_with_flavor(&why, Vec::new()).unwrap_or_default();
    // The reason is returned even if it cannot be sent.
    if write_frame(stream, REFUSE, &body).await.is_ok() {
        let _ = stream.shutdown().await;
    }
    Err(ConnectError::Refused(why))
}

async fn write_frame<S: AsyncWrite + Unpin>(
    stream: &mut S,
    kind: u8,
    body: &[u8],
) -> Result<(), ConnectError> {
    let mut out = Vec::new();
    control::push_frame(kind, body, &mut out);
    stream.write_all(&out).await?;
    Ok(stream.flush().await?)
}

enum FirstFrame {
    Hello(Hello),
    Refusal(HelloError),
    Invalid(HelloError),
}

async fn read_first_frame<S: AsyncRead + Unpin>(
    stream: &mut S,
    buffer: &mut BytesMut,
) -> Result<FirstFrame, ConnectError> {
    while buffer.len() < 4 {
        read_more(stream, buffer).await?;
    }
    let length = u32::from_le_bytes([buffer[0], buffer[1], buffer[2], buffer[3]]) as usize;
    if length > LINK_FRAME_MAX - 4 {
        return Ok(FirstFrame::Invalid(HelloError::Nonsense));
    }
    while buffer.len() < 4 + length {
        read_more(stream, buffer).await?;
    }
    let decoded = control::parse_frame(buffer).map(|sealed| decode_first_frame(sealed.kind, sealed.body));
    buffer.advance(4 + length);
    Ok(decoded.unwrap_or(FirstFrame::Invalid(HelloError::Nonsense)))
}

fn decode_first_frame(kind: u8, body: &[u8]) -> FirstFrame {
    let invalid = FirstFrame::Invalid(HelloError::Nonsense);
    match kind {
        HELLO => match body.split_first_chunk() {
            Some((version, _)) if u16::from_le_bytes(*version) != LINK_VERSION => {
                FirstFrame::Invalid(HelloError::Link(LINK_VERSION))
            }
            Some((_, rest)) => decode_hello(rest).map_or_else(FirstFrame::Invalid, FirstFrame::Hello),
            None => invalid,
        },
        REFUSE => decode_refusal(body).map_or(invalid, FirstFrame::Refusal),
        _ => invalid,
    }
}

fn decode_hello(body: &[u8]) -> Result<Hello, HelloError> {
    let ((cluster, protocol, version, node, life, lane, _), rest): (Head, _) =
        postcard::take_from_bytes(body).map_err(|_| HelloError::Nonsense)?;
    let Ok((oldest, services, Some(windows), instance)): Result<Tail, _> = postcard::from_bytes(rest) else {
        return Err(HelloError::OldRelease);
    };
    Ok(Hello { cluster, protocol, version, node, life, lane, oldest, services, windows, instance })
}

pub(super) fn decode_refusal(body: &[u8]) -> Option<HelloError> {
    postcard::from_bytes(body).ok()
}

async fn read_more<S: AsyncRead + Unpin>(stream: &mut S, buffer: &mut BytesMut) -> Result<(), ConnectError> {
    buffer.reserve(LINK_FRAME_MAX);
    match stream.read_buf(buffer).await? {
        0 => Err(ConnectError::Io(std::io::ErrorKind::UnexpectedEof.into())),
        _ => Ok(()),
    }
}
