//! Accepts connections, within bounds, and ends them in an orderly way.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use seedbed_contract::users;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinHandle, JoinSet};

use super::app::App;
use super::inside::{Extension, Inside};
use super::node::Node;
use super::open_connections::{Connection, OpenConnections};
use super::problem::{PROBLEM_JSON, Problem};
use super::routes;
use super::settings::{HttpLimits, Settings};
use super::stop::StopSignal;
use super::write_timeout::WriteTimeout;
use crate::background_errors::{note_accept_error, note_socket_option};

/// The buffer of a connection grows to this size while a long body arrives.
const READ_MAX: usize = 256 << 10;

/// The header fields of a request to a further port. S3 has one for each item of metadata.
const HEADERS_BESIDE_MAX: usize = 256;

/// The connections that wait to be accepted. The system drops further ones, and their clients wait for seconds.
const BACKLOG: i32 = 4_096;
/// The node's other tasks run after N new connections, so that a burst of handshakes delays no heartbeat.
const ACCEPTS_PER_TURN: u64 = 16;

/// Maximum number of unsent bytes in a socket. With the system's megabytes, the progress of a slow client would not show for minutes.
#[cfg(target_os = "linux")]
const UNSENT_MAX: u32 = 64 << 10;

type Extend<'a> = dyn FnMut(&Inside) -> Option<Extension> + Send + 'a;

/// A running HTTP server. Dropping it stops it without waiting for the requests under way;
/// [`close`](Self::close) waits.
#[derive(Debug)]
pub struct HttpServer {
    address: SocketAddr,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
    /// None for a server beside the API.
    inside: Option<Inside>,
}

/// Why an HTTP server cannot start.
#[derive(Debug, thiserror::Error)]
pub enum HttpServerError {
    /// Someone else may listen there.
    #[error("the HTTP API cannot listen on {address}: {error}")]
    Listen {
        /// Where.
        address: SocketAddr,
        /// What the system says.
        error: io::Error,
    },
    /// Anybody could read it.
    #[error(
        "other machines can reach {address}, so the HTTP API needs a token: set a token file, or listen on 127.0.0.1"
    )]
    NeedsToken {
        /// Where it would have listened.
        address: SocketAddr,
    },
}

impl HttpServer {
    /// Starts the HTTP server of a node.
    ///
    /// # Errors
    /// If it cannot listen there, or must not without a token.
    pub async fn start(settings: Settings, node: Arc<dyn Node>) -> Result<Self, HttpServerError> {
        Self::start_extended(settings, node, &[], &mut |_| None).await
    }

    /// The same, with what `extend` adds to the API, and with scripts that add the views of services to the page. `page/views.js` in
    /// this crate describes them.
    ///
    /// # Errors
    /// The same as for [`start`](Self::start).
    #[doc(hidden)]
    pub async fn start_extended(
        settings: Settings,
        node: Arc<dyn Node>,
        views: &[&str],
        extend: &mut Extend<'_>,
    ) -> Result<Self, HttpServerError> {
        let address = settings.listen;
        if !address.ip().is_loopback() && settings.token.is_none() && node.service(users::SERVICE).is_none() {
            return Err(HttpServerError::NeedsToken { address });
        }
        Ok(Self::spawn(Bound::at(address).await?, settings, node, views, extend))
    }

    /// Not `async`, so that this crate compiles the server, and not each one that starts it.
    fn spawn(
        bound: Bound,
        settings: Settings,
        node: Arc<dyn Node>,
        views: &[&str],
        extend: &mut Extend<'_>,
    ) -> Self {
        let Bound { listener, address } = bound;
        let (stop, signal) = StopSignal::new();
        let app = Arc::new(App::new(settings, address, node, signal.clone(), super::page::script(views)));
        let inside = Inside(Arc::clone(&app));
        let (extra, record) = extend(&inside).map(|extension| (extension.routes, extension.record)).unzip();
        let router = routes::router(&app, extra.unwrap_or_default());
        app.begin(router.clone(), record);
        let port = Port { headers_max: app.limits().headers_max, app, router, keep_alive: true };
        Self { address, stop, task: tokio::spawn(serve(listener, port, signal)), inside: Some(inside) }
    }

    /// See [`Inside::listen_beside`].
    pub(super) async fn beside(
        app: &Arc<App>,
        address: SocketAddr,
        router: Router,
    ) -> Result<Self, HttpServerError> {
        let Bound { listener, address } = Bound::at(address).await?;
        let (stop, signal) = StopSignal::new();
        let port = Port { app: Arc::clone(app), router, keep_alive: true, headers_max: HEADERS_BESIDE_MAX };
        Ok(Self { address, stop, task: tokio::spawn(serve(listener, port, signal)), inside: None })
    }

    /// The handle for the rest of its node; none for a server [beside](Inside::listen_beside) the API.
    #[must_use]
    pub const fn inside(&self) -> Option<&Inside> {
        self.inside.as_ref()
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Takes no more requests, ends event streams, and gives requests under way their time to end.
    pub async fn close(mut self) {
        self.stop.send_replace(true);
        // Its end is all that is waited for: a panic in there was told already.
        let _ = (&mut self.task).await;
    }
}

impl Drop for HttpServer {
    fn drop(&mut self) {
        self.task.abort();
        if let Some(Inside(app)) = &self.inside {
            app.end();
        }
    }
}

/// A socket that listens, and its address.
struct Bound {
    listener: TcpListener,
    address: SocketAddr,
}

impl Bound {
    async fn at(address: SocketAddr) -> Result<Self, HttpServerError> {
        let failed = |error| HttpServerError::Listen { address, error };
        let listener = TcpListener::bind(address).await.map_err(failed)?;
        SockRef::from(&listener).listen(BACKLOG).map_err(failed)?;
        Ok(Self { address: listener.local_addr().map_err(failed)?, listener })
    }
}

/// How the connections of a port are answered.
#[derive(Clone)]
struct Port {
    app: Arc<App>,
    router: Router,
    /// Otherwise, a connection ends after its first request.
    keep_alive: bool,
    headers_max: usize,
}

async fn serve(listener: TcpListener, port: Port, mut stop: StopSignal) {
    let app = &port.app;
    let mut open_connections = OpenConnections::default();
    let spare = Arc::new(Semaphore::new(SPARE_CONNECTIONS));
    let probes = Port {
        router: port.router.clone().layer(middleware::from_fn(probes_only)),
        keep_alive: false,
        ..port.clone()
    };
    let mut connections = JoinSet::new();
    let mut accepts = 0_u64;
    loop {
        let accepted = tokio::select! {
            biased;
            () = stop.given() => break,
            Some(_) = connections.join_next() => continue,
            accepted = listener.accept() => accepted,
        };
        let Ok((stream, _)) = accepted.inspect_err(|error| note_accept_error("HTTP clients", error)) else {
            // No file is left, say. Others may close theirs in a moment.
            tokio::time::sleep(PAUSE).await;
            continue;
        };
        accepts += 1;
        if accepts.is_multiple_of(ACCEPTS_PER_TURN) {
            tokio::task::yield_now().await;
        }
        let connection = Connection::default();
        if open_connections.make_room(app.limits().connections_max) {
            let task = connections.spawn(converse(stream, connection.clone(), port.clone(), stop.clone()));
            open_connections.add(connection, task);
        } else if let Ok(place) = Arc::clone(&spare).try_acquire_owned() {
            let conversation = converse(stream, connection, probes.clone(), stop.clone());
            connections.spawn(async move {
                conversation.await;
                drop(place);
            });
        } else {
            app.connections().refused();
            // A client of TLS would conclude from a plain answer that the port speaks none.
            if app.settings().certificate.is_none() {
                turn_away(&stream);
            }
            continue;
        }
        app.connections().opened();
    }
    drop(listener);
    let ended = async { while connections.join_next().await.is_some() {} };
    let _ = tokio::time::timeout(app.limits().grace, ended).await;
}

/// Before accepting again after an error.
const PAUSE: Duration = Duration::from_millis(50);

/// Connections beyond the greatest number, for whoever checks that the node is well.
const SPARE_CONNECTIONS: usize = 8;

/// Answers only requests that check a node; the others when there is room again.
async fn probes_only(request: Request, next: Next) -> Response {
    match request.uri().path() {
        "/healthz" | "/readyz" | "/metrics" => next.run(request).await,
        _ => crowded().into_response(),
    }
}

fn crowded() -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "too many connections: close some, or try again later")
}

/// Answers the requests of a connection.
async fn converse(stream: TcpStream, connection: Connection, port: Port, mut stop: StopSignal) {
    let Port { app, router, keep_alive, headers_max } = port;
    // Answers are small and someone waits for them.
    note_socket_option("TCP_NODELAY", stream.set_nodelay(true));
    #[cfg(target_os = "linux")]
    note_socket_option("TCP_NOTSENT_LOWAT", SockRef::from(&stream).set_tcp_notsent_lowat(UNSENT_MAX));
    let HttpLimits { head_max, head, write, .. } = *app.limits();
    let secured = tokio::select! {
        secured = tokio::time::timeout(head, secure(stream, &app, router)) => secured,
        () = stop.given() => return,
    };
    let Ok(Ok((stream, router))) = secured else { return };
    let router = TowerToHyperService::new(router);
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(connection.clone());
        router.call(request)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .keep_alive(keep_alive)
        .header_read_timeout(head)
        .max_header_size(head_max.max(8 << 10))
        .max_buf_size(head_max.max(READ_MAX))
        .max_headers(headers_max)
        .serve_connection(TokioIo::new(WriteTimeout::new(stream, write)), service);
    tokio::pin!(connection);
    // What a client does wrong ends its connection, and nothing else.
    tokio::select! {
        _ = connection.as_mut() => {}
        () = stop.given() => {
            connection.as_mut().graceful_shutdown();
            let _ = connection.await;
        }
    }
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 22;

/// Begins TLS if the server has a certificate. A client without TLS then gets a router that only says so.
async fn secure(stream: TcpStream, app: &App, router: Router) -> io::Result<(Box<dyn Stream>, Router)> {
    let Some(certificate) = &app.settings().certificate else { return Ok((Box::new(stream), router)) };
    let mut first = [0];
    stream.peek(&mut first).await?;
    if first != [HANDSHAKE] {
        let refuse = async || Problem::bad_request("this port speaks TLS: begin the address with https://");
        return Ok((Box::new(stream), Router::new().fallback(refuse)));
    }
    Ok((Box::new(Box::pin(certificate.acceptor().accept(stream)).await?), router))
}

/// Says why, if that can be said at once.
fn turn_away(stream: &TcpStream) {
    let body = crowded().json();
    let head = format!(
        "HTTP/1.1 503 Service Unavailable\r\ncontent-type: {PROBLEM_JSON}\r\ncontent-length: {}\r\n\
         retry-after: 1\r\nconnection: close\r\n\r\n",
        body.len()
    );
    let _ = stream.try_write((head + &body).as_bytes());
}
