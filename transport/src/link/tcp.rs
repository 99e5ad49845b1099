//! Plain TCP, for measurements and tests. It does not authenticate peers.

use std::io;

use seedbed_contract::NodeId;
use tokio::net::{TcpListener, TcpStream};

use super::stream::{Carrier, Session};

/// Carries byte streams over plain TCP.
#[derive(Debug)]
pub struct Tcp {
    listener: TcpListener,
}

impl Tcp {
    /// Creates a carrier that accepts connections on this listener.
    #[must_use]
    pub fn new(listener: TcpListener) -> Self {
        Self { listener }
    }
}

impl Carrier for Tcp {
    type Raw = TcpStream;
    type Stream = TcpStream;

    async fn accept(&self) -> io::Result<(TcpStream, String)> {
        accept(&self.listener).await
    }

    async fn greet(&self, raw: TcpStream) -> io::Result<Option<Session<TcpStream>>> {
        with_nodelay(raw).map(Session::unproved).map(Some)
    }

    async fn dial(&self, _: NodeId, address: &str) -> io::Result<Session<TcpStream>> {
        dial(address).await.map(Session::unproved)
    }
}

pub(super) async fn accept(listener: &TcpListener) -> io::Result<(TcpStream, String)> {
    let (stream, from) = listener.accept().await?;
    Ok((stream, from.to_string()))
}

/// Turns off Nagle's algorithm, because frames are already batched before they are written.
pub(super) fn with_nodelay(stream: TcpStream) -> io::Result<TcpStream> {
    stream.set_nodelay(true)?;
    Ok(stream)
}

pub(crate) async fn dial(address: &str) -> io::Result<TcpStream> {
    with_nodelay(TcpStream::connect(address).await?)
}
