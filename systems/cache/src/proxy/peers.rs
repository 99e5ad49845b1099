//! What goes through the node's protocol: leases, purges, and requests between edges.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, StatusCode};
use bytes::Bytes;
use futures_util::future::join_all;
use seedbed_contract::{Blob, NodeId};
use seedbed_core_cache::{self as cache, Command, Reply, Status, Ticket};
use seedbed_transport::http::Problem;
use serde::{Deserialize, Serialize};

use super::edge::Edge;
use super::fill::Filled;
use super::state::{Asker, Source, Whole};
use super::stored::{Arrival, Stored, now};

/// What an edge gets from the owner of a key.
pub(super) enum OwnerAnswer {
    /// The owner was not asked, or is lost, or has sent a response that a purge covers.
    Missing,
    Whole(Whole),
    /// The response is a stream, which the owner cannot hand on.
    Stream,
    /// The owner could not reach the origin.
    Failed(Problem),
}

/// The names and values of header fields, as they travel between edges.
type Fields = Vec<(String, Bytes)>;

#[derive(Deserialize, Serialize)]
enum Question {
    Get { key: String, asked: Fields },
    Invalidate { keys: Vec<String> },
}

#[derive(Deserialize, Serialize)]
enum Answer {
    /// After a `Get`: ask the origin yourself.
    Nothing,
    Failed {
        status: u16,
        detail: String,
    },
    Whole {
        status: u16,
        fields: Fields,
        body: Bytes,
        age: Duration,
        version: u64,
        source: Source,
    },
}

fn fields(headers: &HeaderMap) -> Fields {
    headers.iter().map(|(name, value)| (name.to_string(), Bytes::copy_from_slice(value.as_bytes()))).collect()
}

fn headers(fields: Fields) -> HeaderMap {
    fields
        .into_iter()
        .filter_map(|(name, value)| Some((name.parse().ok()?, HeaderValue::from_maybe_shared(value).ok()?)))
        .collect()
}

fn encoded(value: &impl Serialize) -> Blob {
    Blob::from_bytes(postcard::to_vec(value).unwrap_or_default().into())
}

impl Edge {
    /// Takes the news of the protocol until that ends. Then the lease expires, and all requests pass.
    pub(super) async fn follow(self: Arc<Self>) {
        loop {
            let began = now();
            let status = {
                let state = self.lock();
                let (keys, bytes) = state.store.used();
                Status {
                    purges: state.store.version(),
                    leased: state.is_leased(began),
                    keys,
                    bytes,
                    ..state.status.clone()
                }
            };
            let news = match self.api.ask(Command::Poll(status)).await {
                Ok(Reply::News(news)) => news,
                Err(problem) if problem.status == StatusCode::GATEWAY_TIMEOUT => continue,
                _ => return,
            };
            let mut state = self.lock();
            state.advance_to(now());
            state.change_store(|store| store.purge(&news.history));
            state.lease_end = began + Duration::from(news.lease);
            state.owners = news.owners;
            for (ticket, question) in news.requests {
                tokio::spawn(Arc::clone(&self).answer(ticket, question));
            }
        }
    }

    async fn answer(self: Arc<Self>, ticket: Ticket, question: Blob) {
        let answer = match postcard::from_bytes(question.bytes().unwrap_or_default()) {
            Ok(Question::Get { key, asked }) => match self.obtain(&key, &headers(asked), Asker::Peer).await {
                Ok(Filled::Whole(Whole { stored, version, source })) => Answer::Whole {
                    status: stored.status.as_u16(),
                    fields: fields(&stored.headers),
                    body: stored.body.clone(),
                    age: stored.age(now()),
                    version,
                    source,
                },
                Ok(Filled::Stream(_)) => Answer::Nothing,
                Err(problem) => Answer::Failed { status: problem.status.as_u16(), detail: problem.detail },
            },
            Ok(Question::Invalidate { keys }) => {
                self.lock().invalidate(&keys);
                Answer::Nothing
            }
            Err(_) => Answer::Nothing,
        };
        let _ = self.api.ask(Command::Respond(ticket, encoded(&answer))).await;
    }

    async fn ask(&self, node: NodeId, question: &Question) -> Option<Answer> {
        let Reply::Response(answer) =
            self.api.ask_patiently(Command::Forward(node, encoded(question))).await.ok()?
        else {
            return None;
        };
        postcard::from_bytes(answer?.bytes()?).ok()
    }

    pub(super) async fn get_from(&self, owner: NodeId, key: &str, asked: &HeaderMap) -> OwnerAnswer {
        let question = Question::Get { key: key.into(), asked: fields(asked) };
        match self.ask(owner, &question).await {
            None => OwnerAnswer::Missing,
            Some(Answer::Nothing) => OwnerAnswer::Stream,
            Some(Answer::Failed { status, detail }) => {
                let Ok(status) = StatusCode::from_u16(status) else { return OwnerAnswer::Missing };
                OwnerAnswer::Failed(Problem::new(status, detail))
            }
            Some(Answer::Whole { status, fields, body, age, version, source }) => {
                let Ok(status) = StatusCode::from_u16(status) else { return OwnerAnswer::Missing };
                let stored =
                    Stored::new(asked, status, &headers(fields), body, Arrival::now(age), &self.parameters);
                OwnerAnswer::Whole(Whole { stored: stored.into(), version, source })
            }
        }
    }

    /// After a request that may have changed these URLs (RFC 9111, section 4.4). Unlike a purge, it writes to no log, and misses
    /// nodes that are cut off. The owners are first, or another edge could get the old response from them again.
    pub(super) async fn invalidate(&self, keys: Vec<String>) {
        let nodes = self.lock().owners.clone();
        let owners =
            keys.iter().filter_map(|key| cache::owner(key.as_bytes(), nodes.iter().copied())).collect();
        let question = Question::Invalidate { keys: keys.clone() };
        for round in [owners, nodes] {
            self.lock().invalidate(&keys);
            join_all(round.iter().filter(|node| **node != self.me).map(|node| self.ask(*node, &question)))
                .await;
        }
    }
}
