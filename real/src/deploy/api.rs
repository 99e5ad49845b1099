//! From the table `[api]` of a node's file to the settings of its HTTP server.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use seedbed_contract::settings::{Problem, Problems, Spanned};
use seedbed_runtime::http::{Certificate, Settings, Token};

use super::log::Log;
use super::{Api, NodePlan, ServeError};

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
pub(super) async fn settings(plan: &NodePlan, log: &Log) -> Result<Option<Settings>, ServeError> {
    let Some(address) = &plan.file.api.listen else { return Ok(None) };
    let unresolved = |error| ServeError::Listen { address: address.clone(), error };
    let found = tokio::net::lookup_host(address.to_string()).await.map_err(unresolved)?.next();
    let socket = found.ok_or_else(|| unresolved(io::Error::other("the host name is unknown")))?;
    let mut settings = Settings::new(socket);
    settings.names.push(address.host().into());
    let api = &plan.file.api;
    settings.names.extend(api.hosts.iter().map(|host| host.value.clone()));
    settings.origins = api.origins.iter().map(|origin| origin.value.clone()).collect();
    settings.is_shared = !(api.hosts.is_empty() && api.origins.is_empty());
    if let Some(name) = &plan.file.api.token {
        settings = settings.with_token(token(&plan.path(name))?);
    }
    if let (Some(cert), Some(key)) = (&api.cert, &api.key) {
        settings.certificate = Some(Certificate::load(plan.path(cert), plan.path(key))?);
    } else if !socket.ip().is_loopback() && !api.plain {
        let unencrypted = ServeError::Unencrypted(address.clone());
        if plan.file.has_users() || plan.has_cluster_key {
            return Err(unencrypted);
        }
        log.warn(unencrypted);
    }
    Ok(Some(settings))
}

fn token(path: &Path) -> Result<Token, ServeError> {
    let text = fs::read_to_string(path).map_err(|error| ServeError::Failed { path: path.into(), error })?;
    Token::new(&text).ok_or_else(|| ServeError::Token(path.into()))
}

/// Takes a renewed certificate as soon as both of its files are there.
pub(super) async fn renew(certificate: Certificate, log: Log) {
    let mut told = None;
    loop {
        tokio::time::sleep(RELOAD).await;
        let reloaded = certificate.reload();
        match &reloaded {
            Ok(true) => log.info("the HTTP API has a new certificate"),
            Err(error) if told.as_ref() != Some(error) => {
                log.warn(format_args!("the HTTP API keeps its certificate: {error}"))
            }
            _ => {}
        }
        told = reloaded.err();
    }
}
