//! From the table `[api]` of a node's file to the settings of its HTTP server.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use seedbed_contract::settings::{Problem, Problems, Spanned};
use seedbed_transport::http::{Certificate, HttpServer, Inside, Settings, Token};
use seedbed_transport::open_files::raise_file_limit;

use super::log::Log;
use super::site::extension_of;
use super::{Address, Api, NodePlan, Operations, ServeError, Site};

/// Between two looks at the files of the certificate.
const RELOAD: Duration = Duration::from_secs(1);

impl Api {
    /// `http` or `https`.
    #[must_use]
    pub const fn scheme(&self) -> &'static str {
        if self.cert.is_some() { "https" } else { "http" }
    }

    /// The same with absolute paths for a certificate whose files are named from this folder.
    pub(super) fn with_certificate_in(mut self, folder: &Path) -> Self {
        for name in self.cert.iter_mut().chain(&mut self.key) {
            let path = folder.join(&name.value);
            name.value = std::path::absolute(&path).unwrap_or(path).display().to_string();
        }
        self
    }
}

pub(super) fn check_pair(
    cert: Option<&Spanned<String>>,
    key: Option<&Spanned<String>>,
    problems: &mut Problems,
) {
    if let Some(single) = cert.xor(key) {
        problems.push(Problem::new(single.span, "TLS needs both files: the certificate and its private key"));
    }
}

/// The settings of the HTTP server, if the node has one.
pub(super) async fn settings(plan: &NodePlan) -> Result<Option<Settings>, ServeError> {
    let Some(address) = &plan.file.api.listen else { return Ok(None) };
    let socket = resolved(address).await?;
    let mut settings = Settings::new(socket);
    settings.limits.command = plan.file.limits.command.into();
    settings.limits.connections_max = settings.limits.connections_max.max(connections_max());
    if plan.scenario.is_some() {
        settings.limits.body_max = super::scenario_node::BODY_MAX;
    }
    settings.names.push(address.host().into());
    settings.names.extend(plan.file.api.s3.iter().map(|s3| s3.host().into()));
    let api = &plan.file.api;
    settings.names.extend(api.hosts.iter().map(|host| host.value.clone()));
    settings.origins = api.origins.iter().map(|origin| origin.value.clone()).collect();
    // A proxy or a page would pass on the requests of other machines.
    settings.has_open_reads = !plan.file.private_reads && api.hosts.is_empty() && api.origins.is_empty();
    let token_file = api.token.as_ref().ok_or(ServeError::NoToken)?;
    settings = settings.with_token(token(&plan.path(token_file))?);
    if let (Some(cert), Some(key)) = (&api.cert, &api.key) {
        settings.certificate = Some(Certificate::load(plan.path(cert), plan.path(key))?);
    } else if !socket.ip().is_loopback() && !api.plain {
        return Err(ServeError::Unencrypted(address.clone()));
    }
    Ok(Some(settings))
}

/// The connections for each port. Overload must not use them up, or requests for other services could not even arrive.
fn connections_max() -> usize {
    const WANTED: u64 = 4_096;
    // S3 has a port of its own, and stores and links need files, too.
    const FILES_PER_CONNECTION: u64 = 4;
    (raise_file_limit() / FILES_PER_CONNECTION).min(WANTED) as usize
}

async fn resolved(address: &Address) -> Result<SocketAddr, ServeError> {
    let unresolved = |error| ServeError::Listen { address: address.clone(), error };
    let found = tokio::net::lookup_host(address.to_string()).await.map_err(unresolved)?.next();
    found.ok_or_else(|| unresolved(io::Error::other("the host name is unknown")))
}

/// The HTTP servers of a node.
#[derive(Default)]
pub(super) struct Servers {
    pub(super) api: Option<HttpServer>,
    s3: Option<HttpServer>,
}

impl Servers {
    pub(super) async fn start(
        settings: Option<Settings>,
        site: &Site,
        views: &[&str],
        operations: &[&'static dyn Operations],
    ) -> Result<Self, ServeError> {
        let Some(settings) = settings else {
            let lacks_api = || ServeError::System("`[api] s3` needs `[api] listen`".into());
            return if site.plan.file.api.s3.is_some() { Err(lacks_api()) } else { Ok(Self::default()) };
        };
        let mut failure = None;
        let mut extend = |inside: &Inside| {
            extension_of(&site.plan)?.attach(site, inside).map_err(|reason| failure = Some(reason)).ok()
        };
        let api = HttpServer::start_extended(settings, site.node(), views, &mut extend).await?;
        if let Some(reason) = failure {
            return Err(ServeError::System(reason));
        }
        let s3 = match (&site.plan.file.api.s3, api.inside()) {
            (Some(address), Some(inside)) => Some(start_s3(address, site, inside, operations).await?),
            _ => None,
        };
        Ok(Self { api: Some(api), s3 })
    }

    pub(super) async fn close(self) {
        let close = async |server: Option<HttpServer>| {
            if let Some(server) = server {
                server.close().await;
            }
        };
        // The API goes last, because it keeps the audit log of both.
        close(self.s3).await;
        close(self.api).await;
    }
}

async fn start_s3(
    address: &Address,
    site: &Site,
    inside: &Inside,
    operations: &[&'static dyn Operations],
) -> Result<HttpServer, ServeError> {
    let (api, socket) = (&site.plan.file.api, resolved(address).await?);
    if api.cert.is_none() && !socket.ip().is_loopback() && !api.plain {
        return Err(ServeError::Unencrypted(address.clone()));
    }
    let router = operations.iter().find_map(|operations| operations.s3(site, inside));
    let router = router
        .ok_or_else(|| ServeError::System("S3 needs the protocol `files`: add it, or turn S3 off".into()))?;
    let server = inside.listen_beside("s3", socket, router).await?;
    site.log.info(format_args!("S3 is at {}://{}", api.scheme(), server.address()));
    Ok(server)
}

fn token(path: &Path) -> Result<Token, ServeError> {
    let text = fs::read_to_string(path).map_err(|error| ServeError::Failed { path: path.into(), error })?;
    Token::new(&text).ok_or_else(|| ServeError::Token(path.into()))
}

/// Takes a renewed certificate as soon as both of its files are there.
pub(super) async fn renew(certificate: Certificate, log: Log) {
    let (mut told, mut was_expired) = (None, false);
    loop {
        // The files may be on a disk that hangs.
        let reloading = certificate.clone();
        let look = move || (reloading.reload(), reloading.has_expired());
        let Ok((reloaded, is_expired)) = tokio::task::spawn_blocking(look).await else { return };
        match &reloaded {
            Ok(true) => log.info("the HTTP API has a new certificate"),
            Err(error) if told.as_ref() != Some(error) => {
                log.warn(format_args!("the HTTP API keeps its certificate: {error}"))
            }
            _ => {}
        }
        if is_expired && (!was_expired || reloaded == Ok(true)) {
            log.warn("the certificate of the HTTP API has expired, so clients refuse it: replace its files");
        }
        (told, was_expired) = (reloaded.err(), is_expired);
        tokio::time::sleep(RELOAD).await;
    }
}
