//! Opens connections, with one limit of time for TCP and TLS together.
//!
//! The system of a frozen node still accepts connections. Only the handshake of TLS then shows that nobody is there.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper::Uri;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use rustls::ClientConfig;
use tower_service::Service;

/// A node that takes longer to connect is not there.
const CONNECT: Duration = Duration::from_secs(5);
/// The time between TCP's probes. They find a connection that a router has forgotten, while its node is healthy.
const KEEPALIVE: Duration = Duration::from_secs(10);

type Unlimited = HttpsConnector<HttpConnector>;

#[derive(Clone, Debug)]
pub(super) struct Connector(Unlimited);

impl Connector {
    pub(super) fn new(tls: ClientConfig) -> Self {
        let mut tcp = HttpConnector::new();
        // With several addresses for a name, each gets its share of this time.
        tcp.set_connect_timeout(Some(CONNECT));
        tcp.set_keepalive(Some(KEEPALIVE));
        tcp.set_keepalive_interval(Some(KEEPALIVE));
        tcp.set_nodelay(true);
        tcp.enforce_http(false);
        Self(
            HttpsConnectorBuilder::new()
                .with_tls_config(tls)
                .https_or_http()
                .enable_http1()
                .wrap_connector(tcp),
        )
    }
}

impl Service<Uri> for Connector {
    type Response = <Unlimited as Service<Uri>>::Response;
    type Error = <Unlimited as Service<Uri>>::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, address: Uri) -> Self::Future {
        let connecting = self.0.call(address);
        Box::pin(async move {
            let stream =
                tokio::time::timeout(CONNECT, connecting).await.map_err(|_| "no connection in time")??;
            #[cfg(target_os = "linux")]
            limit_unsent(&stream)?;
            Ok(stream)
        })
    }
}

/// Otherwise the system takes megabytes of a request at once, which hides its progress.
#[cfg(target_os = "linux")]
fn limit_unsent(stream: &<Unlimited as Service<Uri>>::Response) -> std::io::Result<()> {
    const UNSENT_MAX: u32 = 128 << 10;
    let tcp = match stream {
        hyper_rustls::MaybeHttpsStream::Http(plain) => plain,
        hyper_rustls::MaybeHttpsStream::Https(tls) => tls.inner().get_ref().0.inner(),
    };
    match socket2::SockRef::from(tcp.inner()).set_tcp_notsent_lowat(UNSENT_MAX) {
        // Some emulations of Linux lack the option. Requests work without it.
        Err(error) if matches!(error.raw_os_error(), Some(libc::ENOPROTOOPT | libc::EOPNOTSUPP)) => Ok(()),
        outcome => outcome,
    }
}
