//! The hello: both ends of a connection say who they are and what they speak before anything else.
//!
//! Who dials speaks first. Who hears something that does not fit answers with the reason, so that both ends
//! can log it.

use bytes::{Buf, BytesMut};
use seedbed_contract::{Lane, Life, NodeId};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::control::{self, HELLO, LINK_FRAME_MAX, REFUSE};
use super::window::Windows;

/// The version of everything between two links: the frame, the hello, kinds of their own, credits. Since 2 a
/// frame's check covers its header alone.
const LINK_VERSION: u16 = 2;

/// What a node says first.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Hello {
    pub(super) cluster: String,
    pub(super) protocol: String,
    pub(super) version: u16,
    pub(super) node: NodeId,
    pub(super) life: Life,
    pub(super) lane: Lane,
    /// Bulk frames that it takes before it has to give credits.
    pub(super) credits: u32,
    /// The oldest version of the protocol with which it works. It comes after the rest: earlier versions did not say it, and
    /// worked with their own version alone.
    #[serde(skip)]
    pub(super) oldest: u16,
    /// The services of a cloud. They come after that.
    #[serde(skip)]
    pub(super) services: Vec<ServiceVersions>,
    /// The bytes that it takes of each service. They come next; earlier versions neither say nor read them, and use `credits`.
    #[serde(skip)]
    pub(super) windows: Option<Windows>,
    /// Its process, if that takes [signals](super::signals). It comes last.
    #[serde(skip)]
    pub(super) instance: Option<u64>,
}

/// The versions of one service with which a node works.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServiceVersions {
    /// The number in the header of the service's frames.
    pub protocol: u16,
    /// The oldest version.
    pub oldest: u16,
    /// The newest one.
    pub newest: u16,
}

/// Why a hello is refused, in the words of who refuses.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize, thiserror::Error)]
pub enum HelloError {
    /// The ends of the connection speak different versions.
    #[error("the refusing node speaks version {0} of the link protocol")]
    Link(u16),
    /// It belongs elsewhere.
    #[error("the refusing node belongs to the cluster `{0}`")]
    Cluster(String),
    /// It runs something else.
    #[error("the refusing node runs the protocol `{0}`")]
    Protocol(String),
    /// It runs another version.
    #[error("the refusing node runs version {0} of the protocol, which does not work with this one")]
    Version(u16),
    /// It is not who it claims to be, or not who was dialled.
    #[error("{0} has a different key, or is not the expected node")]
    NotThatNode(NodeId),
    /// No such node belongs to the cluster.
    #[error("{0} is not a member of the cluster")]
    Stranger(NodeId),
    /// It means another lane.
    #[error("the two ends name different lanes")]
    Lane,
    /// That is not a hello.
    #[error("the first frame is not a valid hello")]
    Nonsense,
}

/// Why there is no connection.
#[derive(Debug)]
pub(super) enum ConnectError {
    /// The network or the handshake failed.
    Io(std::io::Error),
    /// It took too long.
    TimedOut,
    /// What the other end said does not fit.
    Refused(HelloError),
    /// The other end says that what we said does not fit.
    RefusedBy(HelloError),
}

impl From<std::io::Error> for ConnectError {
    fn from(error: std::io::Error) -> Self {
        Self::Io(error)
    }
}

/// Speaks first. `buffer` holds what came after the hello.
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

/// Speaks second. `proved` is who the other end has proved to be, if it has; `is_peer` tells who is a peer. The
/// lane is the dialler's choice.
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
        // A service that only one of them runs is not an obstacle: so it can be added node by node.
        let clashes = |mine: &&ServiceVersions| {
            let theirs = other.services.iter().find(|theirs| theirs.protocol == mine.protocol);
            theirs.is_some_and(|theirs| theirs.newest < mine.oldest || mine.newest < theirs.oldest)
        };
        me.services.iter().find(clashes).map(|mine| HelloError::Version(mine.newest))
    }
}

async fn send_hello<S: AsyncWrite + Unpin>(stream: &mut S, me: &Hello) -> Result<(), ConnectError> {
    let body = postcard::to_extend(
        &(me, me.oldest, &me.services, me.windows, me.instance),
        LINK_VERSION.to_le_bytes().to_vec(),
    );
    let body = body.unwrap_or_default();
    write_frame(stream, HELLO, &body).await
}

async fn send_refusal<S: AsyncWrite + Unpin>(stream: &mut S, why: HelloError) -> Result<Hello, ConnectError> {
    let body = postcard::to_extend(&why, Vec::new()).unwrap_or_default();
    // The reason counts, even if it cannot be told any more.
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
    let decoded = control::open_frame(buffer).map(|sealed| decode_first_frame(sealed.kind, sealed.body));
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
            Some((_, rest)) => decode_hello(rest).map_or(invalid, FirstFrame::Hello),
            None => invalid,
        },
        REFUSE => decode_refusal(body).map_or(invalid, FirstFrame::Refusal),
        _ => invalid,
    }
}

fn decode_hello(body: &[u8]) -> Option<Hello> {
    let (hello, rest): (Hello, _) = postcard::take_from_bytes(body).ok()?;
    let (oldest, rest) =
        if rest.is_empty() { (hello.version, rest) } else { postcard::take_from_bytes(rest).ok()? };
    let (services, rest) =
        if rest.is_empty() { (Vec::new(), rest) } else { postcard::take_from_bytes(rest).ok()? };
    let (windows, rest) =
        if rest.is_empty() { (None, rest) } else { postcard::take_from_bytes(rest).ok()? };
    let instance = if rest.is_empty() { None } else { postcard::from_bytes(rest).ok()? };
    Some(Hello { oldest, services, windows, instance, ..hello })
}

/// What a [`REFUSE`] says.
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
