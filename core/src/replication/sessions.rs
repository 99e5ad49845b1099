//! The answers that a group remembers, so that a repeated request has no second effect (thesis, section 6.3).

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::entry::Request;
use crate::contract::{Duration, Time};
use crate::ordered::SharedMap;

/// The most clients that a group remembers.
const CLIENTS_MAX: usize = 100_000;
/// A client that has sent nothing for so long is forgotten when there is no room.
const REMEMBERED: Duration = Duration::from_secs(600);

/// The clients of a group, with the answers that they may not have received.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Sessions<A: Clone> {
    clients: SharedMap<u64, Session<A>>,
    /// If there was no room at this time, there is none until something can be forgotten.
    pub(super) full_until: Time,
}

/// A client, and its requests whose answers may have got lost.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Session<A> {
    /// When the client last sent something, by the log's clock.
    pub(super) used: Time,
    /// All requests below this number are answered.
    pub(super) answered: u64,
    /// The answers by the number of the request, each with the index of its entry, in ascending order.
    pub(super) answers: VecDeque<(u64, u64, A)>,
}

/// What is known of a request.
pub(super) enum Known<'a, A> {
    /// Nothing: it can be carried out.
    New,
    /// It was carried out, with this answer at this index.
    Answered(u64, &'a A),
    /// It was carried out, and the client has the answer.
    Over,
    /// It is new, and there is no room to remember another client.
    Full,
}

impl<A: Clone> Default for Sessions<A> {
    fn default() -> Self {
        Self { clients: SharedMap::new(), full_until: Time::ZERO }
    }
}

impl<A: Clone> Sessions<A> {
    pub(super) fn find(&self, request: Request, now: Time) -> Known<'_, A> {
        let Some(session) = self.clients.get(&request.client) else {
            return if self.clients.len() >= CLIENTS_MAX && now < self.full_until {
                Known::Full
            } else {
                Known::New
            };
        };
        match session.answers.binary_search_by_key(&request.number, |(number, ..)| *number) {
            Ok(at) => Known::Answered(session.answers[at].1, &session.answers[at].2),
            Err(_) if request.number < session.answered => Known::Over,
            Err(_) => Known::New,
        }
    }

    /// Remembers the answer to a new request. Returns false if there was no room: then the request must not be carried out.
    pub(super) fn make_room(&mut self, client: u64, now: Time) -> bool {
        if self.clients.get(&client).is_some() || self.clients.len() < CLIENTS_MAX {
            return true;
        }
        if now < self.full_until {
            return false;
        }
        let old: Vec<u64> = self
            .clients
            .iter()
            .filter(|(_, session)| now.since(session.used) >= REMEMBERED)
            .map(|(client, _)| *client)
            .collect();
        for client in &old {
            self.clients.remove(client);
        }
        if old.is_empty() {
            self.full_until = now + Duration::from_secs(1);
        }
        !old.is_empty()
    }

    pub(super) fn remember(&mut self, request: Request, now: Time, index: u64, answer: A) {
        if self.clients.get(&request.client).is_none() {
            self.clients.insert(request.client, Session { used: now, answered: 0, answers: VecDeque::new() });
        }
        let Some(session) = self.clients.get_mut(&request.client) else { return };
        session.used = now;
        session.answered = session.answered.max(request.answered);
        let answered = session.answered;
        while session.answers.pop_front_if(|(number, ..)| *number < answered).is_some() {}
        if let Err(place) = session.answers.binary_search_by_key(&request.number, |(number, ..)| *number) {
            session.answers.insert(place, (request.number, index, answer));
        }
    }

    /// The clients from this one on.
    pub(super) fn from(&self, client: u64) -> impl Iterator<Item = (&u64, &Session<A>)> {
        self.clients.range(&client)
    }

    pub(super) fn restore(&mut self, client: u64, session: Session<A>) {
        self.clients.insert(client, session);
    }
}
