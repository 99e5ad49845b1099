//! The credentials with which a new machine begins.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use axum::body::Body;
use axum::http::Request;
use hyper_util::rt::TokioIo;
use seedbed_contract::NodeId;
use seedbed_real::deploy::{NodeFile, NodePlan, SecretKey, Token};
use seedbed_transport::identity::frames::ProgressDeadline;
use seedbed_transport::identity::{ALPN_API, Trust, dialling, nobody};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::current::{Credentials, usable_authority};
use super::exchange::{PeerRequest, PeerResponse};
use super::folder::{Folder, Stored, write_durably};
use super::record::{Generation, Record, derived_token, random_secret};
use super::routes::PEER_ROUTE;
use crate::files::members_secret;
use crate::node::peers::read_body;

const TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_MAX: usize = 4 << 20;
/// A node admits machines a moment before its API runs.
const ATTEMPTS: usize = 5;
const PAUSE: Duration = Duration::from_millis(500);

/// Where a new machine gets its token.
pub(crate) enum FirstToken {
    /// From the secret, or at random in a cloud without users.
    Derived,
    /// From a backup.
    Kept(String),
    Random,
    Fetched(Fetched),
}

/// The credentials of the member that has admitted this machine.
pub(crate) struct Fetched(Box<PeerResponse>);

/// Fetches the current credentials, with the node key that has just been admitted. The invitation may be older than they are.
pub(crate) fn fetch(plan: &NodePlan, invitation: &Token) -> Result<Fetched> {
    let key = SecretKey::load(&plan.path(&plan.file.key))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let attempt = || runtime.block_on(request(&key, invitation));
    for _ in 1..ATTEMPTS {
        match attempt() {
            Ok(fetched) => return Ok(fetched),
            Err(_) => std::thread::sleep(PAUSE),
        }
    }
    attempt().with_context(|| {
        format!(
            "cannot fetch the API token from {}: repeat the command when that node runs",
            invitation.address
        )
    })
}

async fn request(key: &SecretKey, invitation: &Token) -> Result<Fetched> {
    let config = dialling(key, Trust::Keys([invitation.server].into()), ALPN_API)?;
    let deadline = ProgressDeadline::after(TIMEOUT);
    let stream = deadline.limit(TcpStream::connect(&invitation.address)).await??;
    let stream = deadline.limit(TlsConnector::from(config).connect(nobody(), stream)).await??;
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let request = Request::post(PEER_ROUTE)
        .header("host", "localhost")
        .header("content-type", "application/json")
        .body(Body::from(serde_json::to_vec(&PeerRequest::Read)?))?;
    let response = deadline.limit(sender.send_request(request)).await??;
    ensure!(response.status().is_success(), "the response has the status {}", response.status());
    let bytes = read_body(Body::new(response.into_body()), RESPONSE_MAX, deadline).await?;
    Ok(Fetched(serde_json::from_slice(&bytes)?))
}

/// Writes the token and the record of a new machine. `sealed` is the key of the authority, as an invitation or a backup has it.
pub(crate) fn install(
    dir: &Path,
    file: &NodeFile,
    sealed: Option<&str>,
    first: FirstToken,
) -> Result<Credentials> {
    let authority = sealed.and_then(|sealed| usable_authority(sealed, file));
    let mut credentials = Credentials {
        secret: members_secret(file).map(String::from),
        has_lost_authority: sealed.is_some() && authority.is_none(),
        authority,
        ..Credentials::default()
    };
    let replaced = Generation::default().next(NodeId(*file.node));
    let mut record = match first {
        FirstToken::Derived => Record::default(),
        FirstToken::Kept(token) => Record::first(replaced, Some(token)),
        FirstToken::Random => Record::first(replaced, Some(random_secret()?)),
        FirstToken::Fetched(Fetched(response)) => {
            credentials = response.current;
            response.update.record
        }
    };
    let token = match credentials.token.as_ref().or(record.token.as_ref()) {
        Some(token) => token.clone(),
        None => credentials.secret.as_deref().map(derived_token).map_or_else(random_secret, Ok)?,
    };
    record.token.get_or_insert_with(|| token.clone());
    credentials.generation = record.generation;
    let folder = Folder::of_machine(dir);
    let mut stored = Stored::new(record);
    stored.configured_secrets = folder.configured_secrets(file);
    folder.write_stored(&stored)?;
    write_durably(&folder.token, &token)?;
    Ok(Credentials { token: Some(token), ..credentials })
}
