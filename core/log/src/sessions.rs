//! Client sessions: the answers that a group remembers, so that a repeated request has no second effect (thesis, section 6.3).

use std::collections::VecDeque;

use seedbed_contract::ordered::SharedMap;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use super::entry::Request;

const CLIENTS_MAX: usize = 100_000;
/// The idle time after which a client's session may be evicted, if there is no room for another.
const SESSION_TTL: Duration = Duration::from_secs(600);

/// The number of sessions that each new answer examines, as long as expired ones are left to free.
const SESSIONS_PER_SWEEP: usize = 16;

/// The sessions of a group's clients, with the answers that they may not have received.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Sessions<A: Clone> {
    clients: SharedMap<u64, Session<A>>,
    /// The time until which new clients are refused, after an eviction has made no room.
    pub(super) full_until: Time,
    /// Sessions that were last used before this time have expired. Later requests free them, a few at a time.
    #[serde(skip)]
    horizon: Time,
    /// The number of sessions that have expired and are not freed yet, and the client at which the sweep continues.
    #[serde(skip)]
    forgotten: usize,
    #[serde(skip)]
    swept: u64,
}

/// One client's session: the answers to its requests that may have got lost.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Session<A> {
    /// When the client last sent something, by the log's clock.
    pub(super) used: Time,
    /// The lowest request number whose answer the client may still lack.
    pub(super) answered: u64,
    /// The answers, in the ascending order of their requests.
    answers: VecDeque<CachedAnswer<A>>,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
struct CachedAnswer<A> {
    number: u64,
    /// The version of the entry that the request became.
    index: u64,
    answer: A,
}

pub(super) enum RequestStatus<'a, A> {
    /// The request is unknown, and can be carried out.
    New,
    /// The request was carried out, with this answer at this index.
    Answered(u64, &'a A),
    /// The request was carried out, and the client has confirmed the answer.
    Over,
    /// The request is new, and there is no room for another session.
    Full,
}

impl<A: Clone> Default for Sessions<A> {
    fn default() -> Self {
        Self {
            clients: SharedMap::new(),
            full_until: Time::ZERO,
            horizon: Time::ZERO,
            forgotten: 0,
            swept: 0,
        }
    }
}

impl<A: Clone> Sessions<A> {
    fn get(&self, client: u64) -> Option<&Session<A>> {
        self.clients.get(&client).filter(|session| session.used >= self.horizon)
    }

    /// The encoded length of the sessions of idempotency keys, up to their limit. Each is a client that never confirms its answer.
    pub(super) fn idempotency_key_bytes(&self) -> usize
    where
        A: Serialize,
    {
        let keyed = self.clients.iter().filter(|(_, session)| session.answered == 0).take(CLIENTS_MAX);
        keyed.flat_map(|client| postcard::serialized_size(&client)).sum()
    }

    fn has_room(&self) -> bool {
        self.clients.len() - self.forgotten < CLIENTS_MAX
    }

    pub(super) fn status_of(&self, request: Request, now: Time) -> RequestStatus<'_, A> {
        let Some(session) = self.get(request.client) else {
            return if !self.has_room() && now < self.full_until {
                RequestStatus::Full
            } else {
                RequestStatus::New
            };
        };
        match session.answers.binary_search_by_key(&request.number, |remembered| remembered.number) {
            Ok(at) => RequestStatus::Answered(session.answers[at].index, &session.answers[at].answer),
            Err(_) if request.number < session.answered => RequestStatus::Over,
            Err(_) => RequestStatus::New,
        }
    }

    /// Makes room for the session of a client. Returns false if there is none: then the request must not be carried out.
    pub(super) fn make_room(&mut self, client: u64, now: Time) -> bool {
        if self.has_room() || self.get(client).is_some() {
            return true;
        }
        if now < self.full_until {
            return false;
        }
        self.horizon = Time((now.0 + 1).saturating_sub(SESSION_TTL.as_nanos()));
        self.forgotten = self.clients.iter().filter(|(_, session)| session.used < self.horizon).count();
        if !self.has_room() {
            self.full_until = now + Duration::from_secs(1);
        }
        self.has_room()
    }

    fn free_expired(&mut self) {
        let mut next = self.clients.range(&self.swept);
        let some = next.by_ref().take(SESSIONS_PER_SWEEP).filter(|(_, session)| session.used < self.horizon);
        let old: Vec<u64> = some.map(|(client, _)| *client).collect();
        self.swept = next.map(|(client, _)| *client).next().unwrap_or_default();
        self.forgotten -= old.len();
        for client in old {
            self.clients.remove(&client);
        }
    }

    pub(super) fn record_answer(&mut self, request: Request, now: Time, index: u64, answer: A) {
        if self.forgotten > 0 {
            self.free_expired();
        }
        if self.get(request.client).is_none() {
            // Most clients stand for one idempotency key, and a queue that grows would begin with room for four answers.
            let new = Session { used: now, answered: 0, answers: VecDeque::with_capacity(1) };
            self.forgotten -= usize::from(self.clients.insert(request.client, new).is_some());
        }
        debug_assert!(self.forgotten < self.clients.len(), "the client of this request is not forgotten");
        let Some(session) = self.clients.get_mut(&request.client) else { return };
        session.used = now;
        session.answered = session.answered.max(request.answered);
        let answered = session.answered;
        while session.answers.pop_front_if(|remembered| remembered.number < answered).is_some() {}
        if let Err(place) =
            session.answers.binary_search_by_key(&request.number, |remembered| remembered.number)
        {
            session.answers.insert(place, CachedAnswer { number: request.number, index, answer });
        }
    }

    /// The sessions that have not expired, from this client on.
    pub(super) fn iter_from(&self, client: u64) -> impl Iterator<Item = (&u64, &Session<A>)> {
        self.clients.range(&client).filter(|(_, session)| session.used >= self.horizon)
    }

    pub(super) fn free_some(&mut self) -> bool {
        self.clients.shed()
    }

    pub(super) fn insert_loaded(&mut self, client: u64, session: Session<A>) {
        self.clients.insert(client, session);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_clients_are_forgotten_at_once_and_freed_a_few_at_a_time() {
        let mut sessions = Sessions::default();
        let request = |client| Request { client, number: 1, answered: 0 };
        let full = CLIENTS_MAX as u64;
        (0..full)
            .for_each(|client| sessions.record_answer(request(client), Time(u64::from(client == 7)), 1, ()));
        assert!(!sessions.make_room(full, Time(5)));
        let later = Time::ZERO + SESSION_TTL;
        assert!(sessions.make_room(full, later));
        sessions.record_answer(request(900), later, 2, ());
        assert_eq!(sessions.iter_from(0).map(|(client, _)| *client).collect::<Vec<_>>(), [7, 900]);
        assert!(matches!(sessions.status_of(request(901), later), RequestStatus::New));
        assert!(sessions.clients.len() >= CLIENTS_MAX - SESSIONS_PER_SWEEP);
        (0..CLIENTS_MAX / SESSIONS_PER_SWEEP).for_each(|_| sessions.record_answer(request(7), later, 3, ()));
        assert_eq!((sessions.clients.len(), sessions.forgotten), (2, 0));
    }
}
