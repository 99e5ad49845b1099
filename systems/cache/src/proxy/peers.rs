//! What goes through the node's protocol: leases, purges, and requests between edges.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, StatusCode};
use bytes::Bytes;
use futures_util::future::join_all;
use seedbed_contract::{Blob, NodeId};
use seedbed_core_cache::{self as cache, Command, Reply, Status, Ticket};
use seedbed_runtime::http::Problem;
use serde::{Deserialize, Serialize};

use super::edge::Edge;
use super::fill::{Filled, Source, Whole};
use super::stored::{Stored, now};

type Fields = Vec<(String, Bytes)>;

#[derive(Deserialize, Serialize)]
enum Question {
    Get(String, Fields),
    Invalidate(Vec<String>),
}

#[derive(Deserialize, Serialize)]
enum Answer {
    /// After a `Get`: ask the origin yourself.
    Nothing,
    Failed(u16, String),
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
    Blob::from_bytes(postcard::to_allocvec(value).unwrap_or_default().into())
}

impl Edge {
    /// Takes the news of the protocol until that ends. Then the lease runs out, and all requests pass.
    pub(super) async fn follow(self: Arc<Self>) {
        loop {
            let began = now();
            let status = {
                let state = self.lock();
                let (keys, bytes) = state.store.used();
                Status {
                    purges: state.store.version(),
                    leased: began < state.lease,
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
            state.store.purge(&news.history);
            (state.lease, state.owners) = (began + Duration::from(news.lease), news.owners);
            for (ticket, question) in news.requests {
                tokio::spawn(Arc::clone(&self).answer(ticket, question));
            }
        }
    }

    async fn answer(self: Arc<Self>, ticket: Ticket, question: Blob) {
        let answer = match postcard::from_bytes(question.bytes().unwrap_or_default()) {
            Ok(Question::Get(key, asked)) => match self.obtain(&key, &headers(asked), true).await {
                Ok(Filled::Whole(Whole { stored, version, source })) => Answer::Whole {
                    status: stored.status.as_u16(),
                    fields: fields(&stored.headers),
                    body: stored.body.clone(),
                    age: stored.age(now()),
                    version,
                    source,
                },
                Ok(Filled::Stream(_)) => Answer::Nothing,
                Err(problem) => Answer::Failed(problem.status.as_u16(), problem.detail),
            },
            Ok(Question::Invalidate(keys)) => {
                self.forget(&keys);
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

    /// Nothing if the owner is lost; no response if that is a stream, which the owner cannot hand on.
    pub(super) async fn get_from(
        &self,
        owner: NodeId,
        key: &str,
        asked: &HeaderMap,
    ) -> Option<Result<Option<Whole>, Problem>> {
        Some(match self.ask(owner, &Question::Get(key.into(), fields(asked))).await? {
            Answer::Nothing => Ok(None),
            Answer::Failed(status, detail) => Err(Problem::new(status.try_into().ok()?, detail)),
            Answer::Whole { status, fields, body, age, version, source } => {
                let stored = Stored::new(
                    asked,
                    (status.try_into().ok()?, &headers(fields)),
                    body,
                    age,
                    &self.parameters,
                );
                Ok(Some(Whole { stored: stored.into(), version, source }))
            }
        })
    }

    fn forget(&self, keys: &[String]) {
        let mut state = self.lock();
        for key in keys {
            state.store.remove(key);
            *state.invalidations(key) += 1;
        }
    }

    /// After a request that may have changed these URLs (RFC 9111, section 4.4). Unlike a purge, it writes to no log, and misses
    /// nodes that are cut off. The owners are first, or another edge could get the old response from them again.
    pub(super) async fn invalidate(&self, keys: Vec<String>) {
        let nodes = self.lock().owners.clone();
        let owners =
            keys.iter().filter_map(|key| cache::owner(key.as_bytes(), nodes.iter().copied())).collect();
        let question = Question::Invalidate(keys.clone());
        for round in [owners, nodes] {
            self.forget(&keys);
            join_all(round.iter().filter(|node| **node != self.me).map(|node| self.ask(*node, &question)))
                .await;
        }
    }
}
