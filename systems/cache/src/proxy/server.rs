//! The port of a node's cache: it accepts the connections of clients, and hands their requests to the edge.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use seedbed_contract::NodeId;
use seedbed_core_cache::Cache;
use seedbed_real::deploy::ProxyError;
use seedbed_transport::background_errors::{note_accept_error, note_socket_option};
use seedbed_transport::http::{ApiState, HostedNode, HttpLimits, Token, WriteTimeout};
use seedbed_transport::open_files::raise_file_limit;
use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::Semaphore;

use super::edge::Edge;
use super::origin::Origin;

const CONNECTIONS_MAX: u64 = 10_000;
const HEAD_MAX: usize = 32 << 10;
/// How long a client may be silent.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

/// The running cache of a node. It ends when this is dropped.
#[derive(Debug)]
pub struct CacheServer {
    runtime: Option<Runtime>,
    /// Where it listens.
    pub address: SocketAddr,
}

impl CacheServer {
    /// Starts the cache, if it is one of these services. It keeps the API token from the origin.
    ///
    /// # Errors
    /// If the origin is invalid, or the address cannot be used.
    pub fn start(services: &[HostedNode], token: Option<Token>) -> Result<Option<Self>, ProxyError> {
        let Some(api) = services.iter().find_map(HostedNode::handle::<Cache>).map(ApiState::internal) else {
            return Ok(None);
        };
        let (me, parameters) = (services[0].about.node, &api.config().parameters);
        let files = services.iter().find_map(HostedNode::handle).map(ApiState::internal);
        let origin = Origin::new(parameters, files, token).map_err(ProxyError::Origin)?;
        let listener = listen(parameters.listen.parse().map_err(io::Error::other)?, me)?.into_std()?;
        let address = listener.local_addr()?;
        let runtime = Builder::new_multi_thread().thread_name("cache").enable_all().build()?;
        let edge = Arc::new(Edge::new(me, api, origin, address));
        let listener = {
            let _inside = runtime.enter();
            TcpListener::from_std(listener)
        };
        // Its `drop` ends the runtime without blocking, also after an error.
        let handle = runtime.handle().clone();
        let server = Self { runtime: Some(runtime), address };
        handle.spawn(accept(listener?, Arc::clone(&edge)));
        handle.spawn(edge.follow());
        Ok(Some(server))
    }
}

impl Drop for CacheServer {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn listen(first: SocketAddr, node: NodeId) -> io::Result<TcpListener> {
    let bind = |port| {
        let socket = if first.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        // With little unsent data in the kernel, large responses take turns.
        #[cfg(target_os = "linux")]
        note_socket_option(
            "TCP_NOTSENT_LOWAT",
            socket2::SockRef::from(&socket).set_tcp_notsent_lowat(32 << 10),
        );
        socket
            .bind(SocketAddr::new(first.ip(), port))
            .map_err(|error| io::Error::other(format!("port {port}: {error}")))?;
        socket.listen(4096)
    };
    match u16::try_from(node.0) {
        Ok(number) if first.port() > 0 => bind(first.port().saturating_add(number)),
        // A machine that has joined has a very high number.
        _ => bind(first.port()).or_else(|_| bind(0)),
    }
}

async fn accept(listener: TcpListener, edge: Arc<Edge>) {
    // Each client may need a connection to the origin, and the other services need files, too.
    let room = CONNECTIONS_MAX.min(raise_file_limit() / 3);
    let room = Arc::new(Semaphore::new(room as usize));
    while let Ok(place) = Arc::clone(&room).acquire_owned().await {
        let accepted = listener.accept().await;
        let Ok((stream, client)) = accepted.inspect_err(|error| note_accept_error("cache clients", error))
        else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let edge = Arc::clone(&edge);
        tokio::spawn(async move {
            // The connection holds its place until it ends.
            let _place = place;
            note_socket_option("TCP_NODELAY", stream.set_nodelay(true));
            let edge = &edge;
            let service = service_fn(move |request| async move {
                Ok::<_, Infallible>(edge.serve(request, client.ip()).await)
            });
            let stream = TokioIo::new(WriteTimeout::new(stream, HttpLimits::default().write));
            http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(PATIENCE)
                .max_header_size(HEAD_MAX)
                .serve_connection(stream, service)
                .await
        });
    }
}
