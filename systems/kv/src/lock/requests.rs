//! Hedged requests: if a node is slow to answer, the next one is asked as well, and the first answer counts.
//!
//! So a request may take effect more than once, which all requests of a lock tolerate. They carry no idempotency key: the stored
//! answer to an earlier renewal would make the lease seem younger than it is.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use seedbed_core_kv::{Answer, Entry, Limit, Query};
use tokio::time::{Instant, sleep_until, timeout};

use super::{Timing, now};

/// Maximum number of attempts of one request that wait at one node. A further one helps if a connection has died in silence.
const PENDING_MAX: usize = 3;

/// How a lock reaches the store.
pub trait LockStore: Send + Sync + 'static {
    /// Why an attempt has failed.
    type Error: Send + 'static;

    /// The number of nodes that can be asked.
    fn nodes(&self) -> usize {
        1
    }

    /// Makes one attempt at one node. The caller handles timeouts and retries.
    fn send(
        &self,
        node: usize,
        request: Request,
    ) -> impl Future<Output = Result<Reply, Failure<Self::Error>>> + Send;
}

/// A request to the store.
#[derive(Clone, Debug)]
pub enum Request {
    /// A write, without an idempotency key.
    Change(Entry),
    /// A linearizable read.
    Query(Query),
    /// A read of the node's own copy that waits for changes. Only the time of the reply matters.
    Watch(Query),
}

/// The store's reply.
#[derive(Debug)]
pub struct Reply {
    /// For a query: the version of the store at which the answer is true.
    pub index: u64,
    /// The answer.
    pub answer: Answer,
}

/// A failed attempt.
#[derive(Debug)]
pub enum Failure<E> {
    /// A later attempt may succeed.
    Transient(E),
    /// This node will refuse the request again.
    Fatal(E),
}

/// A failure that waiting does not mend.
#[derive(Debug)]
pub enum LockError<E> {
    /// See [`Failure::Fatal`].
    Store(E),
    /// The request exceeds a limit of the store.
    Refused(Limit),
    /// The answer does not fit the request.
    UnexpectedAnswer,
}

#[derive(Debug)]
pub(super) struct Requests<S> {
    pub(super) store: S,
    timing: Timing,
    preferred: AtomicUsize,
    has_succeeded: AtomicBool,
}

pub(super) struct Answered {
    pub(super) reply: Reply,
    /// When the successful attempt began.
    pub(super) sent: Duration,
}

struct Attempt<E> {
    node: usize,
    sent: Duration,
    /// `None` after a timeout.
    result: Option<Result<Reply, Failure<E>>>,
}

/// How one request has fared at one node.
#[derive(Clone, Default)]
struct Progress {
    pending: usize,
    has_failed: bool,
    has_refused: bool,
}

impl<S: LockStore> Requests<S> {
    pub(super) fn new(store: S, timing: Timing) -> Self {
        assert!(store.nodes() > 0, "a store has a node");
        Self { store, timing, preferred: AtomicUsize::new(0), has_succeeded: AtomicBool::new(false) }
    }

    /// The node that answered last, and is asked first.
    pub(super) fn preferred(&self) -> usize {
        self.preferred.load(Ordering::Relaxed)
    }

    /// Asks the nodes in rounds, until one answers or the request turns out to be wrong.
    pub(super) async fn ask(&self, request: Request) -> Result<Answered, LockError<S::Error>> {
        let mut nodes = vec![Progress::default(); self.store.nodes()];
        let mut attempts = FuturesUnordered::new();
        let first = self.preferred();
        let mut next = first;
        let mut due = Instant::now();
        let mut backoff = self.timing.hedge_delay();
        let mut refusal = None;
        loop {
            let Attempt { node, sent, result } = tokio::select! {
                biased;
                Some(attempt) = attempts.next() => attempt,
                () = sleep_until(due) => {
                    if nodes[next].pending < PENDING_MAX && !nodes[next].has_refused {
                        nodes[next].pending += 1;
                        attempts.push(self.attempt(next, request.clone()));
                    }
                    next = (next + 1) % nodes.len();
                    due = Instant::now() + if next == first {
                        backoff = (backoff * 2).min(self.timing.backoff_max());
                        backoff
                    } else {
                        self.timing.hedge_delay()
                    };
                    continue;
                }
            };
            match result {
                Some(Ok(Reply { answer: Answer::Refused(limit), .. })) => {
                    return Err(LockError::Refused(limit));
                }
                Some(Ok(reply)) => {
                    self.preferred.store(node, Ordering::Relaxed);
                    self.has_succeeded.store(true, Ordering::Relaxed);
                    return Ok(Answered { reply, sent });
                }
                Some(Err(Failure::Fatal(error))) => {
                    nodes[node].has_refused = true;
                    refusal = Some(error);
                }
                Some(Err(Failure::Transient(_))) | None => {}
            }
            nodes[node].pending -= 1;
            nodes[node].has_failed = true;
            // Nodes can have different tokens. While the one that has accepted ours is down, the others' refusals prove nothing.
            let is_outage = self.has_succeeded.load(Ordering::Relaxed) && !nodes[first].has_refused;
            if !is_outage
                && nodes.iter().all(|node| node.has_failed)
                && let Some(error) = refusal.take()
            {
                return Err(LockError::Store(error));
            }
            if next != first {
                due = Instant::now();
            }
        }
    }

    async fn attempt(&self, node: usize, request: Request) -> Attempt<S::Error> {
        let sent = now();
        let result = timeout(self.timing.attempt_timeout(), self.store.send(node, request)).await.ok();
        Attempt { node, sent, result }
    }
}
