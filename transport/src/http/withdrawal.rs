//! Ends access to a running server: when the API token is replaced, a user loses a key or a grant, or the node is retired.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::http::{StatusCode, header};
use axum::response::Response;
use futures_util::StreamExt;

use super::app::App;
use super::caller::{CLUSTER, Caller};
use super::credentials::FRESH;
use super::problem::Problem;
use super::route::{Access, Operation};
use crate::clock::since_boot;

/// The routes that show no data of a service. With them, an operator can still find out that a node is retired.
const ROUTES_WITHOUT_DATA: [&str; 10] = [
    "/metrics",
    "/api/v1/cloud",
    "/api/v1/cloud/members",
    "/api/v1/cloud/verdict",
    "/api/v1/cluster",
    "/api/v1/keys/revoke",
    "/api/v1/keys/rotate",
    "/api/v1/members",
    "/api/v1/status",
    "/api/v1/whoami",
];
/// How often a waiting request checks the lease, and how long it waits.
const LEASE_POLL: Duration = Duration::from_millis(10);
const LEASE_TIMEOUT: Duration = Duration::from_secs(10);

/// The time until which the server may assume that its credentials are current, in nanoseconds since boot.
#[derive(Debug)]
pub(super) struct Lease(AtomicU64);

impl Lease {
    /// For a server whose credentials nobody replaces.
    pub(super) const fn unlimited() -> Self {
        Self(AtomicU64::new(u64::MAX))
    }

    pub(super) fn set(&self, time: Duration) {
        let nanos = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        self.0.store(since_boot().saturating_add(nanos), Ordering::Release);
    }

    pub(super) fn is_valid(&self) -> bool {
        since_boot() < self.0.load(Ordering::Acquire)
    }

    /// Waits until the lease is valid.
    pub(super) async fn wait(&self) -> Result<(), Problem> {
        let mut waited = Duration::ZERO;
        while !self.is_valid() {
            if waited >= LEASE_TIMEOUT {
                let detail = "this node is still comparing its credentials with the other nodes: try again";
                return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail));
            }
            Box::pin(tokio::time::sleep(LEASE_POLL)).await;
            waited += LEASE_POLL;
        }
        Ok(())
    }
}

/// Whether the operation is a health check or a static part of the page.
pub(super) fn is_public(service: &str, operation: &Operation) -> bool {
    service == CLUSTER && operation.access == Access::Anyone
}

/// Whether a retired node refuses the operation.
pub(super) fn serves_data(service: &str, operation: &Operation) -> bool {
    !is_public(service, operation) && !ROUTES_WITHOUT_DATA.contains(&operation.path)
}

pub(super) fn refuse_if_retired(app: &App) -> Result<(), Problem> {
    if app.is_retired() {
        let detail = "this node is retired: its key has been revoked, so it serves no data. Use another node";
        return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail));
    }
    Ok(())
}

/// The API token that a request has shown.
#[derive(Clone)]
pub(super) struct TokenClaim {
    pub(super) app: Arc<App>,
    pub(super) shown: blake3::Hash,
}

/// Without the hash, from which the key for S3 follows.
impl std::fmt::Debug for TokenClaim {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenClaim").finish_non_exhaustive()
    }
}

impl TokenClaim {
    pub(super) fn check(&self) -> Result<(), Problem> {
        if self.app.settings().token.as_ref().is_some_and(|token| token.hash() == self.shown) {
            return Ok(());
        }
        Err(Problem::new(StatusCode::UNAUTHORIZED, "the API token has been replaced"))
    }
}

/// Makes a streamed response end when its caller loses access.
pub(super) fn guard_body(response: Response, app: &Arc<App>, caller: Caller) -> Response {
    if response.body().size_hint().exact().is_some() {
        return response;
    }
    let app = Arc::clone(app);
    let check = move || {
        let app = Arc::clone(&app);
        let caller = caller.clone();
        async move {
            app.lease().wait().await?;
            refuse_if_retired(&app)?;
            caller.confirmed().await.map(drop)
        }
    };
    if response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "text/event-stream") {
        // An idle stream must end, too.
        let check_idle = check.clone();
        let withdrawn = async move {
            while check_idle().await.is_ok() {
                tokio::time::sleep(FRESH).await;
            }
        };
        return response.map(|body| {
            let events = body.into_data_stream().take_while(move |_| {
                let checked = check();
                async move { checked.await.is_ok() }
            });
            Body::from_stream(events.take_until(withdrawn))
        });
    }
    // An error breaks the connection, so the client cannot take a part for the whole.
    response.map(|body| {
        Body::from_stream(body.into_data_stream().then(move |piece| {
            let checked = check();
            async move {
                checked.await.map_err(|problem| axum::Error::new(problem.detail))?;
                piece
            }
        }))
    })
}
