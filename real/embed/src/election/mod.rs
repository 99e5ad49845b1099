//! Leader election with fencing tokens, on the locks of `kv`.
//!
//! The leader of Raft itself would not do: joined members cannot become it, and its term can repeat after the loss of a disk.

mod leases;

use std::fmt;
use std::time::Duration;

use seedbed_core_kv::Limit;
use seedbed_system_kv::{Held, Holder, Lock, LockError};

pub(crate) use self::leases::LeaseRuntime;
use self::leases::LocalStore;
use crate::{Error, Node, System};

/// How long [`Election::leader`] tries to reach a majority.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

impl Node {
    /// The election of this name. It is the lock that `seedbed kv lock NAME` takes.
    ///
    /// `ttl` is the duration of the leader's lease, which the node renews. If a leader crashes or is cut off, the next one waits
    /// about that long.
    ///
    /// # Errors
    /// [`Error::NeedsSystem`] unless the node runs `kv`. [`Error::InvalidArgument`] if the name is too long for a key, or unless
    /// `ttl` is from 1 second to 1 day.
    pub fn election(&self, name: &str, ttl: Duration) -> Result<Election, Error> {
        let lock = Lock::new(LocalStore(self.lives_of(System::Kv)?), name, ttl).map_err(Error::invalid)?;
        let leases = self.leases.clone().expect("a node of `kv` has a runtime for leases");
        Ok(Election { name: name.into(), lock, leases })
    }
}

/// Elects at most one leader among the candidates on all nodes of a cluster: see [`Node::election`].
#[derive(Clone)]
pub struct Election {
    name: String,
    lock: Lock<LocalStore>,
    leases: LeaseRuntime,
}

impl Election {
    /// Waits until this candidate leads, also through outages of the cluster. Observers see `label`, such as its address.
    ///
    /// Each call is a candidate of its own, and candidates win in no particular order. Dropping the future withdraws it.
    ///
    /// # Errors
    /// If the node has stopped or failed, the store is full, or the label is too long.
    pub async fn campaign(&self, label: &str) -> Result<Leadership, Error> {
        let Self { lock, leases, .. } = self.clone();
        let label = label.to_owned();
        let campaign = async move {
            let held = lock.acquire(Some(&label)).await.map_err(lock_error)?;
            Ok(Leadership { held: Some(held), leases })
        };
        self.leases.run(campaign).await
    }

    /// The current leader, as a majority of the voters confirms it.
    ///
    /// # Errors
    /// [`Error::Unavailable`] after ten seconds without a majority.
    pub async fn leader(&self) -> Result<Option<Leader>, Error> {
        match tokio::time::timeout(READ_TIMEOUT, self.lock.holder()).await {
            Ok(holder) => Ok(holder.map_err(lock_error)?.map(Leader::of)),
            Err(_) => Err(Error::Unavailable("no majority of the voters can be reached".into())),
        }
    }

    /// Follows the leader, without being a candidate.
    #[must_use]
    pub fn watch(&self) -> LeaderWatch {
        LeaderWatch { election: self.clone(), seen: Seen::Nothing }
    }
}

impl fmt::Debug for Election {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Election").field("name", &self.name).finish_non_exhaustive()
    }
}

/// A won election. It lasts until it is [lost](Self::lost), resigned or dropped.
#[must_use = "the leader resigns when this is dropped"]
pub struct Leadership {
    /// Taken to resign.
    held: Option<Held>,
    leases: LeaseRuntime,
}

impl Leadership {
    /// The fencing token, which is higher than that of all earlier leaders.
    ///
    /// Send it with each request to whatever the leader changes. That must refuse a lower token than the highest that it has seen,
    /// because a process can be paused right after any check.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.held().token()
    }

    /// Whether the lease still lasts. It reads the clock, so it is right even directly after a pause. Once false, it stays false.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.held().is_valid() && !self.leases.lives.has_ended()
    }

    /// Returns when the lease could not be renewed, or the node has stopped. Unless the process is paused, that is before the
    /// lease expires. It is cancel safe.
    pub async fn lost(&self) {
        tokio::select! {
            () = self.held().lost() => {}
            _ = self.leases.lives.ended() => {}
        }
    }

    /// Lets the next candidate lead at once. If no majority answers soon, it returns, and the lease ends by itself.
    pub async fn resign(mut self) {
        if let Some(held) = self.held.take() {
            // The task is cancelled if the node has stopped.
            let _ = self.leases.release(held).await;
        }
    }

    fn held(&self) -> &Held {
        self.held.as_ref().expect("resigning consumes the leadership")
    }
}

impl Drop for Leadership {
    fn drop(&mut self) {
        if let Some(held) = self.held.take() {
            self.leases.release(held);
        }
    }
}

impl fmt::Debug for Leadership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leadership").field("token", &self.token()).finish_non_exhaustive()
    }
}

/// A leader as others see it.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Leader {
    /// The label of its campaign. Empty if `seedbed kv lock` holds the lock without one.
    pub label: String,
    /// Its fencing token.
    pub token: u64,
}

impl Leader {
    fn of(holder: Holder) -> Self {
        Self { label: holder.label.unwrap_or_default(), token: holder.token }
    }
}

/// Follows the leader of an election: see [`Election::watch`].
#[derive(Debug)]
pub struct LeaderWatch {
    election: Election,
    seen: Seen,
}

#[derive(Clone, Copy, Debug)]
enum Seen {
    Nothing,
    Vacancy,
    Token(u64),
}

impl LeaderWatch {
    /// Returns the current leader at the first call, and then waits for a change. None means that nobody leads.
    ///
    /// It waits through outages, may skip short-lived states, and is cancel safe.
    ///
    /// # Errors
    /// If the node has stopped or failed.
    pub async fn next(&mut self) -> Result<Option<Leader>, Error> {
        let lock = &self.election.lock;
        let holder = match self.seen {
            Seen::Nothing => lock.holder().await,
            Seen::Vacancy => lock.next_holder(None).await,
            Seen::Token(token) => lock.next_holder(Some(token)).await,
        };
        let leader = holder.map_err(lock_error)?.map(Leader::of);
        self.seen = leader.as_ref().map_or(Seen::Vacancy, |leader| Seen::Token(leader.token));
        Ok(leader)
    }
}

fn lock_error(error: LockError<Error>) -> Error {
    match error {
        LockError::Store(error) => error,
        LockError::Refused(limit @ (Limit::Key | Limit::Value | Limit::LeaseTime)) => Error::invalid(limit),
        LockError::Refused(limit) => Error::StoreFull(limit.to_string()),
        LockError::UnexpectedAnswer => Error::unexpected_reply(),
    }
}
