//! What an edge knows, and what it decides from that: how to answer a request, and what to keep of a response.
//!
//! The decisions are functions of the state and of a time that the caller passes. They read no clock, take no lock and start
//! no task.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use axum::http::header::{AUTHORIZATION, COOKIE};
use axum::http::{HeaderMap, Method};
use seedbed_contract::policy::Failure;
use seedbed_contract::{NodeId, Time};
use seedbed_core_cache::{self as cache, Status, Store};
use seedbed_transport::http::Problem;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::policy::Directives;
use super::stored::{Stored, Variants};

/// Misses that continue if their clients leave.
const FLIGHTS_MAX: usize = 4096;
/// The counters of invalidations. URLs with the same hash share one.
const HASHES: usize = 16_384;
/// The responses that an edge keeps for one URL.
const VARIANTS_MAX: usize = 32;
/// How long requests go straight to the origin after a response that could not be shared.
const PASS: Duration = Duration::from_secs(10);

/// All that the requests of one edge share.
pub(super) struct State {
    me: NodeId,
    pub(super) store: Store<Variants>,
    /// Whether the store's eviction policy has panicked, or has given an illegal answer.
    has_policy_failed: bool,
    pub(super) lease_end: Duration,
    pub(super) owners: Vec<NodeId>,
    pub(super) status: Status,
    /// A *flight* is a miss under way that equal requests wait for.
    pub(super) flights: HashMap<FlightKey, watch::Receiver<Landing>>,
    /// How often URLs were invalidated, by their hashes.
    invalidations: Vec<u64>,
}

impl State {
    /// An edge without a lease, with an empty store.
    pub(super) fn new(me: NodeId, store: Store<Variants>, status: Status) -> Self {
        Self {
            me,
            store,
            has_policy_failed: false,
            lease_end: Duration::ZERO,
            owners: Vec::new(),
            status,
            flights: HashMap::new(),
            invalidations: vec![0; HASHES],
        }
    }

    /// Makes a change that may call the eviction policy. If that fails, the edge says why, drops its store, and acts as one
    /// without a lease until it restarts. A panic alone would end one connection, and leave the store half changed.
    pub(super) fn change_store<T: Default>(&mut self, change: impl FnOnce(&mut Store<Variants>) -> T) -> T {
        catch_unwind(AssertUnwindSafe(|| change(&mut self.store))).unwrap_or_else(|payload| {
            eprintln!(
                "error: the cache now passes all requests to the origin: {}",
                Failure::message_of(&*payload)
            );
            self.store = Store::new(0);
            self.has_policy_failed = true;
            T::default()
        })
    }

    /// Advances the clock that the eviction policy sees.
    pub(super) fn advance_to(&mut self, now: Duration) {
        self.store.advance_to(Time(now.as_nanos() as u64));
    }

    /// Counts the request of a client. Returns the stored response if that answers it.
    pub(super) fn hit(
        &mut self,
        key: &str,
        method: &Method,
        asked: &HeaderMap,
        now: Duration,
    ) -> Option<Arc<Stored>> {
        self.status.requests += 1;
        self.advance_to(now);
        if !self.is_leased(now) || !matches!(*method, Method::GET | Method::HEAD) {
            return None;
        }
        let stored = self.change_store(|store| store.get(key)?.matching(asked).cloned())?;
        if !stored.satisfies(asked, now) {
            return None;
        }
        self.status.hits += 1;
        Some(stored)
    }

    /// Decides how a GET gets its response. The only change of state is that the store counts the request of a peer.
    pub(super) fn plan(&mut self, lookup: &Lookup<'_>, now: Duration) -> Plan {
        let &Lookup { key, asked, asker, may_wait, .. } = lookup;
        self.advance_to(now);
        let is_leased = self.is_leased(now);
        let version = self.store.version();
        let known = match asker {
            // `hit` has counted this request already.
            Asker::Client => self.store.peek(key).cloned(),
            Asker::Peer => self.change_store(|store| store.get(key).cloned()),
        };
        // Without a lease, the edge may have missed a purge.
        let known = known.filter(|_| is_leased).unwrap_or_default();
        let old = known.matching(asked);
        if let Some(old) = old
            && old.satisfies(asked, now)
        {
            return Plan::Ready(Whole { stored: Arc::clone(old), version, source: Source::Store });
        }

        let is_private = lookup.is_private();
        let is_shared = may_wait
            && is_leased
            && !is_private
            && !known.passes(asked.contains_key(COOKIE), now)
            && self.flights.len() < FLIGHTS_MAX;
        let owner = match asker {
            Asker::Client => {
                cache::owner(key.as_bytes(), self.owners.iter().copied()).filter(|owner| *owner != self.me)
            }
            // A request makes one hop at most, even if the edges disagree about the owner.
            Asker::Peer => None,
        };
        let invalidations = self.invalidations[counter_of(key)];
        let miss = Box::new(Miss {
            key: key.into(),
            asked: asked.clone(),
            old: old.cloned(),
            version,
            invalidations,
            owner,
            is_shared,
            is_private,
            asker,
        });
        if !is_shared {
            return Plan::Alone(miss);
        }

        // The newest response tells best which fields the origin varies by.
        let variant = known.responses.first().map(|stored| stored.variant_of(asked)).unwrap_or_default();
        let name = FlightKey { key: key.into(), invalidations, variant, owner };
        // A flight whose task has died stays in the table, with a closed channel.
        let flight = self.flights.get(&name).filter(|flight| flight.has_changed().is_ok());
        let stale = old
            .filter(|old| old.staleness(now).is_allowed_while_revalidating && lookup.accepts_stale())
            .map(|old| Whole { stored: Arc::clone(old), version, source: Source::Stale });
        match (stale, flight) {
            (Some(stale), Some(_)) => Plan::Ready(stale),
            (Some(stale), None) => Plan::Refresh { stale, name, miss },
            (None, Some(flight)) => Plan::Wait(flight.clone()),
            (None, None) => Plan::Lead { name, miss },
        }
    }

    /// Replaces the variant of a request by its response, or by none if the response cannot be stored.
    pub(super) fn keep(&mut self, miss: &Miss, stored: Option<&Arc<Stored>>, now: Duration) {
        // The response may be from before an invalidation or a purge that came while it was on its way.
        let is_invalidated = self.invalidations[counter_of(&miss.key)] != miss.invalidations;
        if is_invalidated
            || stored.is_some_and(|stored| !self.store.is_current(&miss.key, &**stored, miss.version))
        {
            return;
        }
        let mut known = self.store.peek(&miss.key).cloned().unwrap_or_default();
        // What a client with a cookie gets says nothing about the responses for others, so these stay.
        let is_personal = stored.is_none() && miss.asked.contains_key(COOKIE);
        if !is_personal {
            known.responses.retain(|other| !other.matches(&miss.asked));
        }
        if let Some(stored) = stored {
            known.responses.insert(0, Arc::clone(stored));
        }
        known.responses.truncate(VARIANTS_MAX);

        let is_reusable = stored.is_some_and(|stored| stored.is_reusable());
        let pass_until = if is_reusable { Duration::ZERO } else { now + PASS };
        known.pass_with_cookie_until = pass_until;
        if !is_personal {
            known.pass_until = pass_until;
        }
        let is_copy = miss.owner.is_some();
        self.advance_to(now);
        self.change_store(|store| store.insert(&miss.key, known, is_copy));
    }

    /// The old response of a miss, if it may take the place of an error of the origin.
    pub(super) fn stale_on_error(&self, miss: &Miss, now: Duration) -> Option<Whole> {
        let old = miss.old.as_ref()?;
        let is_allowed =
            old.staleness(now).is_allowed_on_error && self.may_serve(&miss.key, old, miss.version, now);
        is_allowed.then(|| Whole { stored: Arc::clone(old), version: miss.version, source: Source::Stale })
    }

    /// Whether a response that was kept aside since this version may still be served.
    pub(super) fn may_serve(&self, key: &str, stored: &Stored, version: u64, now: Duration) -> bool {
        self.is_leased(now) && self.store.is_current(key, stored, version)
    }

    /// Whether a response could not be shared, perhaps only because its request had a cookie.
    pub(super) fn was_personal(&self, key: &str, now: Duration) -> bool {
        self.store.peek(key).is_some_and(|known| now < known.pass_with_cookie_until)
    }

    pub(super) fn is_leased(&self, now: Duration) -> bool {
        now < self.lease_end && !self.has_policy_failed
    }

    /// Removes these URLs, and keeps the responses that are on their way for them out of the store.
    pub(super) fn invalidate(&mut self, keys: &[String]) {
        for key in keys {
            self.change_store(|store| store.remove(key));
            self.invalidations[counter_of(key)] += 1;
        }
    }
}

fn counter_of(key: &str) -> usize {
    crc32c::crc32c(key.as_bytes()) as usize % HASHES
}

/// A GET that needs a response.
pub(super) struct Lookup<'a> {
    key: &'a str,
    asked: &'a HeaderMap,
    directives: Directives,
    asker: Asker,
    /// False once the request has timed out waiting for the misses of others.
    may_wait: bool,
}

impl<'a> Lookup<'a> {
    pub(super) fn new(key: &'a str, asked: &'a HeaderMap, asker: Asker, may_wait: bool) -> Self {
        Self { key, asked, directives: Directives::of(asked), asker, may_wait }
    }

    fn is_private(&self) -> bool {
        self.asked.contains_key(AUTHORIZATION) || self.directives.any(&["no-store", "max-stale"])
    }

    fn accepts_stale(&self) -> bool {
        !self.directives.any(&["no-cache", "max-age", "min-fresh"])
    }
}

/// Who has sent a request.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Asker {
    Client,
    /// Another edge, which takes this one for the owner.
    Peer,
}

/// How a request gets its response.
pub(super) enum Plan {
    /// The store has it.
    Ready(Whole),
    /// The request goes to the origin, and no other waits for it.
    Alone(Box<Miss>),
    /// The request starts a flight.
    Lead { name: FlightKey, miss: Box<Miss> },
    /// The request waits for the flight of an equal one.
    Wait(watch::Receiver<Landing>),
    /// The request gets a stale response at once, and starts a flight that revalidates it.
    Refresh { stale: Whole, name: FlightKey, miss: Box<Miss> },
}

/// What requests have in common that wait for the same flight.
#[derive(Clone, Eq, Hash, PartialEq)]
pub(super) struct FlightKey {
    key: String,
    /// A request that comes after an invalidation must not get a response from before it.
    invalidations: u64,
    variant: Vec<u8>,
    /// Two nodes that take each other for the owner must not wait for each other.
    owner: Option<NodeId>,
}

/// What a flight leaves for the requests that wait for it.
#[derive(Clone)]
pub(super) enum Landing {
    /// The flight is under way, or others cannot use its response.
    Nothing,
    Shared(Whole),
    Failed(Problem),
}

/// A request that the store cannot answer, with what the edge knew when it began.
pub(super) struct Miss {
    pub(super) key: String,
    pub(super) asked: HeaderMap,
    /// A stored response that needs revalidation.
    pub(super) old: Option<Arc<Stored>>,
    /// The purges that the store had applied when the miss began.
    pub(super) version: u64,
    /// The same for invalidations.
    invalidations: u64,
    /// The owner of the key, unless this node acts as the owner.
    pub(super) owner: Option<NodeId>,
    /// Whether other requests may wait for it.
    pub(super) is_shared: bool,
    /// Whether the request has credentials, forbids storing, or accepts what others would not.
    pub(super) is_private: bool,
    pub(super) asker: Asker,
}

/// A complete response, and where it comes from.
#[derive(Clone)]
pub(super) struct Whole {
    pub(super) stored: Arc<Stored>,
    /// No purge up to this one covers it.
    pub(super) version: u64,
    pub(super) source: Source,
}

/// Where a response comes from, as `Cache-Status` tells the client.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum Source {
    Store,
    Stale,
    Origin,
    Revalidated,
    Collapsed,
    Pass,
}

impl Source {
    pub(super) const fn status(self) -> &'static str {
        match self {
            Self::Store => "seedbed; hit",
            Self::Stale => "seedbed; hit; detail=stale",
            Self::Origin => "seedbed; fwd=miss",
            Self::Revalidated => "seedbed; fwd=stale; fwd-status=304",
            Self::Collapsed => "seedbed; fwd=miss; collapsed",
            Self::Pass => "seedbed; fwd=bypass",
        }
    }
}
