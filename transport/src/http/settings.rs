//! The settings of an HTTP server: its address, token and limits.

use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

/// The settings of a node's HTTP server.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The address at which the server listens. Port 0 lets the operating system choose a port.
    pub listen: SocketAddr,
    /// The token that requests need. Without it, the server refuses all requests that would need it.
    pub token: Option<Token>,
    /// Host names, besides IP addresses and `localhost`, that the server accepts in the `Host` header.
    pub names: Vec<String>,
    /// The origins whose pages may use the API, such as `https://app.example.org`.
    pub origins: Vec<String>,
    /// Whether reads need no token, so that every user of this machine can read. It has no effect on other addresses than
    /// loopback, or on a node with users.
    pub has_open_reads: bool,
    /// With a certificate, the server speaks HTTPS only.
    pub certificate: Option<super::Certificate>,
    /// The limits and timeouts of the server.
    pub limits: HttpLimits,
}

impl Settings {
    /// Settings for a server at this address, without a token. Reads need one, too: see [`with_token`](Self::with_token).
    #[must_use]
    pub fn new(listen: SocketAddr) -> Self {
        Self {
            listen,
            token: None,
            names: Vec::new(),
            origins: Vec::new(),
            has_open_reads: false,
            certificate: None,
            limits: HttpLimits::default(),
        }
    }

    /// The same settings with a token.
    #[must_use]
    pub fn with_token(mut self, token: Token) -> Self {
        self.token = Some(token);
        self
    }
}

/// The token of an HTTP API. Only its hash is kept. All clones follow a [replacement](Self::replace).
#[derive(Clone)]
pub struct Token(Arc<RwLock<blake3::Hash>>);

/// The smallest length of a token, in bytes.
pub const TOKEN_MIN: usize = 16;

impl Token {
    /// Reads a token from the text of a token file, and ignores white space around it. `None` if the token is
    /// shorter than [`TOKEN_MIN`], or contains other characters than printable ASCII.
    #[must_use]
    pub fn new(text: &str) -> Option<Self> {
        let text = text.trim();
        let is_fit = text.len() >= TOKEN_MIN && text.bytes().all(|byte| byte.is_ascii_graphic());
        is_fit.then(|| Self(Arc::new(RwLock::new(blake3::hash(text.as_bytes())))))
    }

    /// Gives this token and all its clones the value of another one.
    pub fn replace(&self, new: &Self) {
        let hash = new.hash();
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = hash;
    }

    pub(super) fn hash(&self) -> blake3::Hash {
        *self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// A secret for another purpose, which tells nothing of the token.
    pub(super) fn derived(&self, purpose: &str) -> blake3::Hash {
        blake3::derive_key(purpose, self.hash().as_bytes()).into()
    }

    /// Whether this is the token: hashes are compared, in constant time, so nothing is learnt from how long
    /// it takes.
    pub fn is(&self, shown: &[u8]) -> bool {
        self.hash() == blake3::hash(shown)
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}

/// The limits and timeouts of an HTTP server. The defaults rarely need a change.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct HttpLimits {
    /// Greatest size of a request body, in bytes, unless the operation sets its own.
    pub body_max: usize,
    /// Greatest total size of all request bodies above `body_max` at one time, in bytes. Further bodies wait.
    pub bodies_max: usize,
    /// Greatest size of a request head, in bytes: at least 8 KiB.
    pub head_max: usize,
    /// Greatest number of header fields of a request.
    pub headers_max: usize,
    /// Maximum number of concurrent connections. A further one replaces one that has shown no key, or else is refused.
    pub connections_max: usize,
    /// Maximum number of concurrent event streams. The server refuses further ones.
    pub streams_max: usize,
    /// Timeout for the head of a request, and for an idle connection.
    pub head: Duration,
    /// Timeout for the body of a request. With a valid key, each 1,000 bytes add a second, but no pause may take more than
    /// twice this time.
    pub request: Duration,
    /// Timeout for a node's reply to a command.
    pub command: Duration,
    /// Time without progress in sending after which the server closes a connection.
    pub write: Duration,
    /// Time between keep-alive comments in an idle event stream.
    pub heartbeat: Duration,
    /// Maximum time that a stopping server waits for requests to end.
    pub grace: Duration,
}

impl Default for HttpLimits {
    fn default() -> Self {
        Self {
            body_max: 64 << 10,
            bodies_max: 64 << 20,
            head_max: 16 << 10,
            headers_max: 64,
            connections_max: 256,
            streams_max: 64,
            head: Duration::from_secs(10),
            request: Duration::from_secs(15),
            command: Duration::from_secs(10),
            // Progress shows only when the buffers on the way have room again, which takes this long at the minimum rate.
            write: Duration::from_secs(120),
            heartbeat: Duration::from_secs(10),
            grace: Duration::from_secs(5),
        }
    }
}
