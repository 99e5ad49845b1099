//! Changes of keys as server-sent events.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::sse;
use futures_util::stream;
use seedbed_contract::users::{Level, Names};
use seedbed_core_kv::{Answer, Change, Kv, Query};
use seedbed_transport::http::{ApiState, Caller, Problem, rest};
use serde_json::{Value, json};

use super::handlers::{self, Answered};

/// Changes that are taken at once: all that a stream holds.
const BATCH_MAX: u32 = 64;

/// Whoever reads changes. It has no place in the store: it continues from a version.
struct Reader {
    api: ApiState<Kv>,
    caller: Caller,
    prefix: Arc<str>,
    after: u64,
    ready: VecDeque<sse::Event>,
    is_over: bool,
}

pub(super) async fn changes(
    State(api): State<ApiState<Kv>>,
    caller: Caller,
    uri: Uri,
    headers: HeaderMap,
) -> Answered {
    let (mut prefix, mut after) = (Arc::from(""), None);
    for (name, value) in rest::pairs(uri.query(), &["prefix", "after"])? {
        match name.as_ref() {
            "prefix" => prefix = value.as_ref().into(),
            _ => after = Some(rest::natural("`after`:", &value)?),
        }
    }
    // A client that comes back still has the query of its first visit.
    if let Some(id) = headers.get("last-event-id") {
        after = Some(rest::natural("`Last-Event-ID`:", id.to_str().unwrap_or("?"))?);
    }
    let after = match after {
        Some(after) => after,
        // From now on: a confirmed read tells up to where all changes have happened.
        None => handlers::query(&api, Query::Get { key: "".into() }, false).await?.0,
    };
    let hello = sse::Event::default().id(after.to_string()).comment("changes");
    let mut reader =
        Reader { api: api.clone(), caller, prefix, after, ready: VecDeque::from([hello]), is_over: false };
    // What is wrong with the request is said in the status of the answer.
    reader.fill(false).await?;
    api.stream(stream::unfold(reader, |mut reader| async move {
        let event = reader.next().await?;
        Some((event, reader))
    }))
}

impl Reader {
    /// Takes the next changes. With `waits`, the answer comes when there are some, or after a few seconds.
    async fn fill(&mut self, waits: bool) -> Result<(), Problem> {
        let query = Query::Changes { prefix: self.prefix.clone(), after: self.after, limit: BATCH_MAX };
        let (mut changes, upto) = self.ask(query, waits).await?;
        // A grant for `team` admits that prefix, but not the key `teamwork`. Grants can narrow while the stream lasts.
        if self.caller.user().is_some() && !self.caller.confirmed().await?.may_all(Level::Read, &self.prefix)
        {
            let shown = Names::Exact(self.prefix.to_string());
            changes.retain(|change| shown.contains(&change.key));
        }
        self.after = upto;
        for (at, change) in changes.iter().enumerate() {
            // Several changes can have the same version. Only the last one names it, so that a client that comes back misses
            // none of them.
            let is_last = changes.get(at + 1).is_none_or(|next| next.version > change.version);
            let event = event(change);
            self.ready.push_back(if is_last { event.id(change.version.to_string()) } else { event });
        }
        Ok(())
    }

    async fn ask(&self, query: Query, waits: bool) -> Result<(Vec<Change>, u64), Problem> {
        match handlers::query(&self.api, query, waits).await? {
            (_, Answer::Changes { changes, upto }) => Ok((changes, upto)),
            (_, Answer::Forgotten { from }) => Err(Problem::new(
                StatusCode::GONE,
                format!("the store knows only the changes after version {from}: read the keys again"),
            )),
            _ => Err(Problem::unexpected_reply()),
        }
    }

    async fn next(&mut self) -> Option<sse::Event> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                return Some(event);
            }
            if self.is_over {
                return None;
            }
            // Said once, and then the stream is over.
            if let Err(problem) = self.fill(true).await {
                self.is_over = true;
                return Some(sse::Event::default().event("end").data(problem.json()));
            }
        }
    }
}

/// A change as an event.
fn event(change: &Change) -> sse::Event {
    let mut data = json!({ "key": &*change.key, "version": change.version });
    match &change.value {
        None => data["deleted"] = Value::Bool(true),
        Some(value) => {
            let (name, value) = handlers::value_of(value);
            data[name] = value;
        }
    }
    sse::Event::default().data(data.to_string())
}
