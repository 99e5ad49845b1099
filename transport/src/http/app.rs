//! The state of an HTTP server.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use axum::Router;
use axum::http::StatusCode;
use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use serde_json::Value;

use super::app_state::AppState;
use super::audit::AuditRecord;
use super::error::NodeError;
use super::figure::Figure;
use super::history::History;
use super::keys::Keys;
use super::node::Node;
use super::settings::{HttpLimits, Settings};
use super::stop::StopSignal;
use super::withdrawal::Lease;
use crate::durations::Durations;

/// A node, and the state that all requests to it share.
#[derive(Debug)]
pub(super) struct App {
    settings: Settings,
    address: SocketAddr,
    node: Arc<dyn Node>,
    is_cloud: bool,
    lease: Lease,
    state: AppState,
    connections: Connections,
    requests: Requests,
    history: History,
    /// What the server has while it runs. It refers to this value, so its end must remove it.
    running: Mutex<Running>,
    /// The OpenAPI document, once the routes are known.
    description: OnceLock<Value>,
    /// The script of the page.
    script: Bytes,
}

type Recorder = Arc<dyn Fn(AuditRecord) + Send + Sync>;

#[derive(Default)]
struct Running {
    router: Option<Router>,
    record: Option<Recorder>,
    /// See [`Inside::close_for`](super::Inside::close_for).
    closed_until: Option<Instant>,
}

impl std::fmt::Debug for Running {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Running").finish_non_exhaustive()
    }
}

impl App {
    pub(super) fn new(
        settings: Settings,
        address: SocketAddr,
        node: Arc<dyn Node>,
        stop: StopSignal,
        script: Bytes,
    ) -> Self {
        let state = AppState::new(settings.limits.clone(), stop).of(&node);
        Self {
            settings,
            address,
            is_cloud: !node.services().is_empty(),
            lease: Lease::unlimited(),
            node,
            state,
            connections: Connections::default(),
            requests: Requests::default(),
            history: History::default(),
            running: Mutex::default(),
            description: OnceLock::new(),
            script,
        }
    }

    pub(super) fn script(&self) -> Bytes {
        self.script.clone()
    }

    pub(super) fn node(&self) -> &dyn Node {
        &*self.node
    }

    /// The services with their names. A node of a single protocol is its own service.
    pub(super) fn services(&self) -> Vec<(String, &dyn Node)> {
        let node = self.node();
        match node.services().as_slice() {
            [] => vec![(node.status().protocol, node)],
            names => names.iter().filter_map(|name| Some((name.to_string(), node.service(name)?))).collect(),
        }
    }

    /// The service that keeps the users, if there are any.
    pub(super) fn access(&self) -> Option<&dyn Node> {
        self.state.access()
    }

    fn running(&self) -> MutexGuard<'_, Running> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn begin(&self, router: Router, record: Option<Recorder>) {
        *self.running() = Running { router: Some(router), record, closed_until: None };
    }

    pub(super) fn end(&self) {
        let ended = std::mem::take(&mut *self.running());
        drop(ended);
    }

    pub(super) fn router(&self) -> Option<Router> {
        self.running().router.clone()
    }

    pub(super) fn has_audit_log(&self) -> bool {
        self.running().record.is_some()
    }

    pub(super) fn record(&self, record: AuditRecord) {
        let recorder = self.running().record.clone();
        if let Some(recorder) = recorder {
            recorder(record);
        }
    }

    pub(super) fn close_until(&self, until: Instant) {
        self.running().closed_until = Some(until);
    }

    pub(super) fn is_closed(&self) -> bool {
        self.running().closed_until.is_some_and(|until| Instant::now() < until)
    }

    pub(super) const fn is_cloud(&self) -> bool {
        self.is_cloud
    }

    /// Whether this is a node of a cloud, and its key is revoked.
    pub(super) fn is_retired(&self) -> bool {
        self.is_cloud && self.node.keys().and_then(Keys::refusal).is_some()
    }

    pub(super) const fn lease(&self) -> &Lease {
        &self.lease
    }

    pub(super) fn history(&self) -> &History {
        &self.history
    }

    pub(super) fn keys(&self) -> Result<&dyn Keys, NodeError> {
        self.node.keys().ok_or(NodeError::NotOffered)
    }

    pub(super) fn state(&self) -> &AppState {
        &self.state
    }

    pub(super) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(super) fn limits(&self) -> &HttpLimits {
        &self.settings.limits
    }

    pub(super) fn connections(&self) -> &Connections {
        &self.connections
    }

    pub(super) fn requests(&self) -> &Requests {
        &self.requests
    }

    /// Sets the OpenAPI document, once.
    pub(super) fn describe(&self, description: Value) {
        let _ = self.description.set(description);
    }

    pub(super) fn description(&self) -> Option<&Value> {
        self.description.get()
    }

    /// Whether reads need no token. That never holds for other machines, and users must not get past their grants by leaving out
    /// their key.
    pub(super) fn has_open_reads(&self) -> bool {
        self.settings.has_open_reads && self.address.ip().is_loopback() && self.access().is_none()
    }
}

/// Connections, counted.
#[derive(Debug, Default)]
pub(super) struct Connections {
    opened: AtomicU64,
    refused: AtomicU64,
}

impl Connections {
    pub(super) fn opened(&self) {
        self.opened.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn refused(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn figures(&self) -> [Figure; 2] {
        let count = |count: &AtomicU64| count.load(Ordering::Relaxed);
        [
            Figure::counter("seedbed_http_connections_total", "Accepted connections.", count(&self.opened)),
            Figure::counter("seedbed_http_refused_total", "Refused connections.", count(&self.refused)),
        ]
    }
}

/// A route as the label of a metric. Queries of dashboards name the routes of keys and documents without a star.
fn label(path: &str) -> String {
    path.replace("{*key}", "{key}").replace("{*id}", "{id}")
}

/// Answers, counted by route and status: both are few.
#[derive(Debug, Default)]
pub(super) struct Requests {
    counts: Mutex<OrderedMap<(&'static str, u16), u64>>,
    /// By route, but for streams.
    durations: Mutex<OrderedMap<&'static str, Durations>>,
}

impl Requests {
    pub(super) fn count(&self, path: &'static str, status: StatusCode, took: Duration) {
        let mut durations = self.durations.lock().unwrap_or_else(PoisonError::into_inner);
        durations.entry(path).or_default().add(took);
        drop(durations);
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry((path, status.as_u16())).or_default() += 1;
    }

    pub(super) fn figures(&self) -> Vec<Figure> {
        let counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        let figure = |(&(path, status), &count): (&(&str, u16), &u64)| {
            Figure::counter("seedbed_http_requests_total", "Answered requests, by route and status.", count)
                .with("path", label(path))
                .with("status", status.to_string())
        };
        let mut figures: Vec<Figure> = counts.iter().map(figure).collect();
        let durations = self.durations.lock().unwrap_or_else(PoisonError::into_inner);
        for (path, durations) in &*durations {
            let about = "Time from a request to the start of its answer, by route.";
            let labels = [("path", label(path))];
            figures.extend(Figure::histogram("seedbed_http_request_seconds", about, &labels, durations));
        }
        figures
    }
}
