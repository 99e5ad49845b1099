//! The requests of a lock over the nodes' HTTP API.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use futures_util::future::select_ok;
use seedbed_core_kv::{Answer, Entry, Item, Query};
use seedbed_real::commands::client::{Client, ClientError, Endpoints, Method, status_of};
use seedbed_real::commands::sse;
use seedbed_transport::http::rest::escaped;
use serde_json::Value;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::commands::{RECONNECT, path};
use crate::lock::{Failure, LockStore, Reply, Request, Timing, now};

/// A watch is opened again after this time, so that an abandoned one does not stay.
const WATCH: Duration = Duration::from_secs(30);
/// Shorter outages are not reported.
const OUTAGE: Duration = Duration::from_secs(2);
const NO_STORE: &str = "does not run the service `kv`, which locks need: \
    start a cluster with `seedbed up kv`, and name its nodes with --api";

#[derive(Clone)]
pub(super) struct HttpStore(Arc<Shared>);

struct Shared {
    nodes: Vec<Node>,
    health: watch::Sender<Health>,
}

#[derive(Default)]
struct Health {
    last_success: Duration,
    /// The latest failure of an attempt that began after that.
    failure: Option<String>,
}

struct Node {
    client: Client,
    watcher: Client,
    /// Whether the node is known to have the routes of `kv`.
    has_store: AtomicBool,
}

impl HttpStore {
    pub(super) fn new(endpoints: &Endpoints, timing: Timing) -> anyhow::Result<Self> {
        let nodes =
            endpoints.clients()?.into_iter().zip(endpoints.clients()?).map(|(client, watcher)| Node {
                client: client.within(timing.attempt_timeout()),
                watcher: watcher.within(WATCH),
                has_store: AtomicBool::new(false),
            });
        Ok(Self(Arc::new(Shared { nodes: nodes.collect(), health: watch::Sender::default() })))
    }

    /// Adds the cause to a message, if requests are failing.
    pub(super) fn explain(&self, message: &str) -> String {
        match &self.0.health.borrow().failure {
            Some(failure) => format!("{message}: {failure}"),
            None => message.to_owned(),
        }
    }

    /// Awaits the work, and writes one line for each outage meanwhile.
    pub(super) async fn reporting_outages<T>(&self, work: impl Future<Output = T>) -> T {
        tokio::select! {
            result = work => result,
            never = self.report_outages() => match never {},
        }
    }

    async fn report_outages(&self) -> Infallible {
        let mut health = self.0.health.subscribe();
        loop {
            let _ = health.wait_for(|health| health.failure.is_some()).await;
            if timeout(OUTAGE, health.wait_for(|health| health.failure.is_none())).await.is_err() {
                super::note(&self.explain("waiting for the cluster"));
                let _ = health.wait_for(|health| health.failure.is_none()).await;
            }
        }
    }

    /// Waits until any node answers at all, which needs no majority. Each node is tried at least once.
    pub(super) async fn contact(&self, patience: Duration) -> anyhow::Result<()> {
        let give_up = now().saturating_add(patience);
        let probe = async |node: usize| loop {
            let shared = Arc::clone(&self.0);
            match spawn_blocking(move || shared.nodes[node].client.download("/livez")).await? {
                Err(error) if error.status.is_none() => {
                    if now() >= give_up {
                        return Err(anyhow::Error::from(error));
                    }
                    self.0.health.send_modify(|health| health.failure = Some(error.to_string()));
                    sleep(RECONNECT).await;
                }
                _ => return Ok(()),
            }
        };
        select_ok((0..self.nodes()).map(|node| Box::pin(probe(node)))).await.map(drop)
    }
}

impl LockStore for HttpStore {
    type Error = anyhow::Error;

    fn nodes(&self) -> usize {
        self.0.nodes.len()
    }

    async fn send(&self, node: usize, request: Request) -> Result<Reply, Failure<anyhow::Error>> {
        let shared = Arc::clone(&self.0);
        let sent = spawn_blocking(move || shared.send(node, &request)).await;
        sent.unwrap_or_else(|panic| Err(panic.into())).map_err(classify)
    }
}

fn classify(error: anyhow::Error) -> Failure<anyhow::Error> {
    let is_transient = error.downcast_ref::<ClientError>().is_some_and(|error| match error.status {
        // The request was slow, or the node is busy.
        Some(408 | 429) => true,
        // The store is full.
        Some(507) => false,
        _ => error.is_transient(),
    });
    if is_transient { Failure::Transient(error) } else { Failure::Fatal(error) }
}

impl Shared {
    fn send(&self, node: usize, request: &Request) -> anyhow::Result<Reply> {
        let node = &self.nodes[node];
        let sent = now();
        let reply = match request {
            Request::Change(entry) => node.change(entry).map(|answer| Reply { index: 0, answer }),
            Request::Query(Query::Get { key }) => node.get(key),
            Request::Watch(Query::Changes { prefix, after, .. }) => return node.watch(prefix, *after),
            _ => bail!("a lock does not send {request:?}"),
        };
        node.has_store.fetch_or(reply.is_ok(), Ordering::Relaxed);
        self.health.send_modify(|health| match &reply {
            Ok(_) => *health = Health { last_success: now(), failure: None },
            Err(error) if sent > health.last_success => health.failure = Some(error.to_string()),
            Err(_) => {}
        });
        reply.map_err(|error| match status_of(&error) {
            // The status must not remain: it gives the exit code 1, which stands for a lock that is free or was lost.
            Some(404) => anyhow!("{} {NO_STORE}", node.client.base()),
            _ => error,
        })
    }
}

impl Node {
    fn change(&self, entry: &Entry) -> anyhow::Result<Answer> {
        self.send_change(entry).or_else(|error| match status_of(&error) {
            // The response does not name the version, and a lock does not need it.
            Some(412) => Ok(Answer::Conflict { version: 0 }),
            Some(404) if !matches!(entry, Entry::Grant { .. }) => {
                // An unknown route has the same status as a lease that has ended.
                if !self.has_store.load(Ordering::Relaxed) {
                    self.client.get("/api/v1/kv?limit=1&stale=true")?;
                }
                Ok(Answer::NoLease)
            }
            _ => Err(error),
        })
    }

    fn send_change(&self, entry: &Entry) -> anyhow::Result<Answer> {
        let on_lease =
            |method, rest: String| self.client.send(method, &format!("/api/v1/leases{rest}"), &[], "");
        let lease = match entry {
            Entry::Grant { time } => {
                on_lease(Method::POST, format!("?time={}ms", time.as_millis()))?.json()?
            }
            Entry::Renew { lease } => on_lease(Method::PUT, format!("/{lease}"))?.json()?,
            Entry::Revoke { lease } => {
                on_lease(Method::DELETE, format!("/{lease}"))?;
                return Ok(Answer::Revoked);
            }
            Entry::Put { key, value, lease: Some(lease), expected: Some(0) } => {
                let target = format!("{}?lease={lease}", path(key));
                let written =
                    self.client.send_bytes(Method::PUT, &target, &[("If-None-Match", "*")], value)?;
                return Ok(Answer::Written { version: number(&written.json()?, "version")?, is_new: true });
            }
            _ => bail!("a lock does not send {entry:?}"),
        };
        let time = seedbed_contract::Duration::from_millis(number(&lease, "milliseconds")?);
        Ok(Answer::Lease { lease: number(&lease, "lease")?, time })
    }

    /// Reads a key as the first of those with its prefix, because only a list has the version of the store.
    fn get(&self, key: &str) -> anyhow::Result<Reply> {
        let page = self.client.get(&format!("/api/v1/kv?limit=1&prefix={}", escaped(key)))?;
        let first = &page["items"][0];
        let item = if first["key"] == key {
            Some(Item {
                value: first["value"].as_str().unwrap_or_default().to_owned().into(),
                version: number(first, "version")?,
                created: number(first, "created")?,
                lease: first["lease"].as_u64(),
            })
        } else {
            None
        };
        Ok(Reply { index: number(&page, "version")?, answer: Answer::Item(item) })
    }

    fn watch(&self, prefix: &str, after: u64) -> anyhow::Result<Reply> {
        let mut stream =
            self.watcher.stream(&format!("/api/v1/kv-changes?prefix={}&after={after}", escaped(prefix)))?;
        sse::next(&mut stream)?.filter(|message| message.event != "end").context("the stream has ended")?;
        Ok(Reply { index: after, answer: Answer::Changes { changes: Vec::new(), upto: after } })
    }
}

fn number(object: &Value, field: &str) -> anyhow::Result<u64> {
    object[field].as_u64().with_context(|| format!("the node's answer lacks `{field}`"))
}
