//! One side of a session whose method is a custom policy.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::policy::{Call, Instance};
use seedbed_contract::{Dice, Time};
use serde::Serialize;

use super::entry::{Entry, Key};
use super::set::EntrySet;
use super::turn::{Next, SessionTurn};
use crate::policy::{Offer, ReconcilePolicy, Turn};

/// With the head of a session's message, this stays below what a peer accepts.
const OFFER_BYTES_MAX: usize = 2_000_000;
/// A method that needs more turns has probably forgotten to end.
const TURNS_MAX: u32 = 10_000;

/// A replica's policy during one step.
pub(crate) struct Adviser<'a, 'd> {
    pub(crate) policy: &'a mut Instance<dyn ReconcilePolicy>,
    pub(crate) now: Time,
    pub(crate) dice: &'a mut Dice<'d>,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Custom {
    next_turn: u32,
    salt: u64,
    memory: Vec<u8>,
    given: OrderedSet<u64>,
    /// The set at this side's first turn. Documents arrive during a session, and would confuse a method of several rounds.
    #[serde(skip)]
    snapshot: Option<Snapshot>,
}

/// Both lists have the same order.
#[derive(Clone, Debug)]
struct Snapshot {
    hashes: Arc<[u64]>,
    entries: Arc<[Entry]>,
}

impl Snapshot {
    fn of(set: &EntrySet) -> Self {
        let mut entries = set.entries(Key::MIN, None);
        entries.sort_unstable_by_key(Entry::short);
        Self { hashes: entries.iter().map(Entry::short).collect(), entries: entries.into() }
    }
}

impl Custom {
    pub(super) fn new(salt: u64, is_opener: bool) -> Self {
        Self {
            next_turn: is_opener.into(),
            salt,
            memory: Vec::new(),
            given: OrderedSet::new(),
            snapshot: None,
        }
    }

    pub(super) const fn has_begun(&self) -> bool {
        self.snapshot.is_some()
    }

    pub(super) fn take_turn(
        &mut self,
        session: &mut SessionTurn<'_>,
        message: &[u8],
        is_last: bool,
        adviser: Adviser<'_, '_>,
    ) -> Next {
        let Adviser { policy, now, dice } = adviser;
        let snapshot = self.snapshot.get_or_insert_with(|| {
            session.counters.items += session.set.len() as u64;
            Snapshot::of(session.set)
        });
        let turn = Turn {
            number: self.next_turn,
            is_last,
            salt: self.salt,
            message: message.into(),
            memory: std::mem::take(&mut self.memory),
            entries: snapshot.hashes.clone(),
        };
        let call = Call::new("reconcile", now, &turn);
        let offer = policy.call(call, dice, |policy, cx| policy.reconcile(&turn, cx));
        if let Some(why) = why_illegal(&turn, &offer) {
            policy.illegal(call, why);
        }
        for hash in offer.give.into_iter().filter(|hash| self.given.insert(*hash)) {
            match snapshot.hashes.binary_search(&hash) {
                Ok(place) => session.give(&snapshot.entries[place]),
                Err(_) => policy.illegal(call, format!("{hash} is not among the entries of this side")),
            }
        }
        self.next_turn += 2;
        self.memory = offer.memory;
        session.out = offer.message;
        match (is_last, offer.is_last) {
            (true, _) => Next::Done,
            (false, true) => Next::Last,
            (false, false) => Next::Ask,
        }
    }
}

fn why_illegal(turn: &Turn, offer: &Offer) -> Option<String> {
    if turn.is_last && !offer.message.is_empty() {
        Some("the peer has made its last offer, and takes no further message".into())
    } else if offer.message.len() >= OFFER_BYTES_MAX {
        Some(format!(
            "a message has {} bytes: send fewer than {OFFER_BYTES_MAX} in each turn",
            offer.message.len()
        ))
    } else {
        (turn.number >= TURNS_MAX).then(|| format!("no offer of {TURNS_MAX} turns had `is_last`"))
    }
}
