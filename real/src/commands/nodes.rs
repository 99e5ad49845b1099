//! Several nodes of one cluster: if one is down, the next one is asked.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::time::{Duration, Instant};

use seedbed_client::http::Method;
use serde_json::Value;

use super::backoff::Backoff;
use super::client::{Answer, Client, ClientError, Endpoints};

/// The nodes that the user has named.
#[derive(Debug)]
pub struct Nodes {
    clients: Vec<Client>,
    /// The one that is asked.
    turn: usize,
    /// Whether the last request was repeated after an attempt with an unknown outcome.
    has_repeated: bool,
}

/// How often each node is asked.
const TRIES: usize = 3;
/// An overloaded node refuses within this time. One that refuses later has itself waited for the cause to pass.
const QUICK_REFUSAL: Duration = Duration::from_secs(2);

impl Nodes {
    /// The node whose turn it is.
    pub fn current(&self) -> &Client {
        &self.clients[self.turn]
    }

    /// Begins with the first of these nodes.
    ///
    /// # Errors
    /// If an address or a file is wrong.
    pub fn new(endpoints: &Endpoints) -> anyhow::Result<Self> {
        Ok(Self { clients: endpoints.clients()?, turn: 0, has_repeated: false })
    }

    /// The same with a limit for each answer.
    pub fn within(self, limit: Duration) -> Self {
        let clients = self.clients.into_iter().map(|client| client.within(limit));
        Self { clients: clients.collect(), ..self }
    }

    /// Asks the next node from now on.
    pub const fn turn(&mut self) {
        self.turn = (self.turn + 1) % self.clients.len();
    }

    /// Asks one node after another, as long as the [rule for retries](seedbed_client::retry) allows it.
    /// This also repeats a request whose outcome is unknown, so a second effect must be impossible or harmless.
    pub fn ask<T>(&mut self, ask: impl Fn(&Client) -> Result<T, ClientError>) -> Result<T, ClientError> {
        self.has_repeated = false;
        let mut backoff = Backoff::default();
        let mut retry_after = None;
        for attempt in 1..TRIES * self.clients.len() {
            let began = Instant::now();
            let error = match ask(self.current()) {
                Err(error) if self.retries(&error, began.elapsed()) => error,
                answer => return answer,
            };
            self.turn();
            self.has_repeated |= error.may_take_effect;
            retry_after = retry_after.max(error.retry_after);
            // Only a node that was asked before needs a pause. A caller with a deadline plans its pauses itself.
            if attempt.is_multiple_of(self.clients.len()) && !self.current().has_deadline() {
                std::thread::sleep(backoff.next(retry_after.take()));
            }
        }
        ask(self.current())
    }

    /// Whether another attempt follows one that has failed after this time.
    fn retries(&self, error: &ClientError, took: Duration) -> bool {
        let is_quick_refusal = error.retry_after.is_some() && !error.may_take_effect && took < QUICK_REFUSAL;
        error.fails_over_if_idempotent()
            && (self.may_repeat() || (is_quick_refusal && !self.current().has_deadline()))
    }

    /// Whether [`ask`](Self::ask) may repeat a request whose outcome is unknown.
    pub const fn may_repeat(&self) -> bool {
        self.clients.len() > 1
    }

    /// Asks for a change. It has one effect, even if several nodes are asked, provided that the route takes an
    /// `Idempotency-Key` or that the request has a condition which its own success ends.
    pub fn change(
        &mut self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Result<Answer, ClientError> {
        self.change_once(&random(), method, path, headers, body)
    }

    /// The same with a key that the user repeats with the request.
    pub fn change_once(
        &mut self,
        key: &str,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Result<Answer, ClientError> {
        let mut headers = headers.to_vec();
        headers.push(("Idempotency-Key", key));
        let answer = self.ask(|client| client.send_bytes(method.clone(), path, &headers, body));
        // The last node may say that nothing was changed. It cannot know of the earlier attempt.
        answer.map_err(|error| if self.has_repeated { error.after_unknown_attempt() } else { error })
    }

    /// Reads what is there.
    pub fn get(&mut self, path: &str) -> Result<Value, ClientError> {
        self.ask(|client| client.get(path))
    }

    /// Whether the last request was repeated after an attempt with an unknown outcome.
    pub const fn has_repeated(&self) -> bool {
        self.has_repeated
    }

    /// The address that was asked last.
    pub fn base(&self) -> &str {
        self.clients[self.turn].base()
    }

    /// What a stream says at its end.
    pub fn ended(&self, problem: &Value) -> ClientError {
        self.clients[self.turn].ended(problem)
    }
}

/// A random text of 128 bits.
pub fn random() -> String {
    let half = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", half(), half())
}
