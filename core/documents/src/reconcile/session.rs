//! A session in which two replicas find their differences.

use seedbed_contract::choice;
use seedbed_contract::frame::HEADER_SIZE;
use serde::{Deserialize, Serialize};

use super::auto::Auto;
use super::custom::{Adviser, Custom};
use super::delta::Delta;
use super::digest::Digest;
use super::entry::{Aggregate, CollectionKey, SessionKey};
use super::range::{Cut, Range};
use super::riblt::Riblt;
use super::set::{EntrySet, Order};
use super::turn::{Counters, Next, Reconciler, SessionStep, SessionTurn};
use super::whole::{FullMerge, Overwrite};
use super::wire::Reader;

/// The maximum length of a received message, in bytes.
pub(super) const MESSAGE_MAX: usize = 2 << 20;
/// How often a session may change its method.
const RESTARTS_MAX: u8 = 2;

const ASK: u8 = 0;
const CHECK: u8 = 1;
const EQUAL: u8 = 2;
const DONE: u8 = 3;
const FINAL: u8 = 4;
const RESTART: u8 = 5;
const OPEN: u8 = 6;
// A further kind must differ from those in `replica/encoding.rs`, too.
/// Stands for a custom policy where the first message names its [`Method`].
const CUSTOM: u8 = 0xF;

choice! {
    /// A method to find the differences between two replicas.
    #[derive(Default, Deserialize, Serialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum Method {
        /// The database with the higher version replaces the other one.
        Overwrite,
        /// Both sides send all their documents.
        FullMerge,
        /// One side sends all its ids and hashes.
        Digest,
        /// The sides compare a 16-way trie of fingerprints.
        Merkle,
        /// The sides compare fingerprints of ranges with equally many entries.
        Range,
        /// One side sends cells of a rateless invertible Bloom lookup table.
        Riblt,
        /// The sides compare version vectors.
        Delta,
        /// A probe, followed by the method with the lowest expected cost.
        #[default]
        Auto,
    }
}

impl Method {
    /// The method with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|method| method.name() == name)
    }

    pub(super) fn read(body: &mut Reader<'_>) -> Result<Self, SessionError> {
        let code = body.byte()?;
        Self::ALL.get(usize::from(code)).copied().ok_or(SessionError::Malformed)
    }
}

/// Additional information for a session. Each side has its own.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Options {
    /// The version of the whole database, for `overwrite`.
    pub db_version: u64,
    /// Whether fingerprints decide between databases with equal versions, for `overwrite`.
    pub break_ties: bool,
    /// Whether `auto` may rely on version vectors. It must not after they were found to be wrong.
    pub trust_delta: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self { db_version: 0, break_ties: false, trust_delta: true }
    }
}

/// The result of a session.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum SessionOutcome {
    /// The sets were equal.
    Equal,
    /// All differences were found. A fingerprint of 32 bytes over the common entries proves this.
    Converged,
    /// A set changed during the session. The result is still useful, and another session will find the rest.
    Moved,
    /// The differences follow from version vectors, or everything is sent. The next session will check the
    /// result.
    Unchecked,
    /// Even full lists do not agree: the peer is faulty. Or a custom method has not found exactly the differences.
    Failed,
}

/// The reason why a message was refused. The session must then be dropped. The set is unchanged.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum SessionError {
    /// The message ends too early.
    #[error("the message is cut short")]
    Short,
    /// The message is malformed.
    #[error("the message is malformed")]
    Malformed,
    /// The message is longer than any valid one.
    #[error("a message of {0} bytes is longer than {MESSAGE_MAX}")]
    TooLong(usize),
    /// The message announces more items than allowed.
    #[error("{count} of something, but {max} are allowed")]
    TooMany {
        /// The announced number.
        count: u64,
        /// The maximum.
        max: u64,
    },
    /// The message does not answer the last one.
    #[error("the message is out of turn")]
    OutOfTurn,
    /// The two sides use different orders for their sets.
    #[error("the peer orders its set by {0:?}")]
    Order(Order),
    /// One side uses the method `overwrite`, and the other does not.
    #[error("of the two sides one overwrites and one merges")]
    Overwrites,
    /// The method was changed too often.
    #[error("the method was changed too often")]
    Restarts,
}

#[derive(Clone, Debug, Serialize)]
enum Engine {
    Overwrite(Overwrite),
    FullMerge(FullMerge),
    Digest(Digest),
    Range(Range),
    Riblt(Riblt),
    Delta(Delta),
    Auto(Box<Auto>),
    Custom(Box<Custom>),
}

impl Engine {
    fn new(method: Method) -> Self {
        match method {
            Method::Overwrite => Self::Overwrite(Overwrite),
            Method::FullMerge => Self::FullMerge(FullMerge),
            Method::Digest => Self::Digest(Digest::default()),
            Method::Merkle => Self::Range(Range::new(Cut::Trie)),
            Method::Range => Self::Range(Range::new(Cut::Balanced)),
            Method::Riblt => Self::Riblt(Riblt::default()),
            Method::Delta => Self::Delta(Delta),
            Method::Auto => Self::Auto(Box::default()),
        }
    }

    fn reconciler(&mut self) -> &mut dyn Reconciler {
        match self {
            Self::Overwrite(engine) => engine,
            Self::FullMerge(engine) => engine,
            Self::Digest(engine) => engine,
            Self::Range(engine) => engine,
            Self::Riblt(engine) => engine,
            Self::Delta(engine) => engine,
            Self::Auto(engine) => &mut **engine,
            Self::Custom(_) => unreachable!("a custom method needs its policy"),
        }
    }
}

/// One side of a session. It handles messages, and returns messages and results.
///
/// Messages alternate, starting with the opener's. If the connection breaks, each side may send its
/// [`last`](Self::last) message again. A repeated message gets the same answer.
#[derive(Clone, Debug, Serialize)]
pub struct Session {
    engine: Engine,
    collection: CollectionKey,
    salt: u64,
    key: SessionKey,
    options: Options,
    is_opener: bool,
    /// The aggregate of the whole set at the start of the session.
    base: Aggregate,
    given: Aggregate,
    revision: u64,
    turn: u8,
    last: Vec<u8>,
    counters: Counters,
    restarts: u8,
    ended: Option<SessionOutcome>,
}

impl Session {
    /// Opens a session. The returned message is for the peer's [`accept`](Self::accept). `salt` must be
    /// unpredictable.
    #[must_use]
    pub fn open(
        method: Method,
        collection: CollectionKey,
        salt: u64,
        set: &EntrySet,
        options: Options,
    ) -> (Self, Vec<u8>) {
        Self::open_with(Some(method), collection, salt, set, options)
    }

    /// The same. Without a method, both sides use their custom policies.
    pub(crate) fn open_with(
        method: Option<Method>,
        collection: CollectionKey,
        salt: u64,
        set: &EntrySet,
        options: Options,
    ) -> (Self, Vec<u8>) {
        let mut session = Self::new(method, collection, salt, set, options, true);
        let mut message = vec![OPEN, method.map_or(CUSTOM, |method| method as u8) | (set.order() as u8) << 4];
        message.extend(salt.to_le_bytes());
        message.extend(session.key.root(&session.base));
        if method.is_some() {
            let mut turn = session.begin(set);
            session.engine.reconciler().hello(&mut turn);
            session.counters = turn.counters;
            message.extend(turn.out);
        }
        session.sent(&message);
        (session, message)
    }

    /// Answers the first message of a peer. The caller must limit the number of sessions.
    ///
    /// # Errors
    /// If the message is not a first message, or the set has another order.
    pub fn accept(
        collection: CollectionKey,
        set: &EntrySet,
        options: Options,
        message: &[u8],
    ) -> Result<(Self, SessionStep), SessionError> {
        Self::accept_with(collection, set, options, message, None)
    }

    /// The same for a replica that may have a custom policy.
    pub(crate) fn accept_with(
        collection: CollectionKey,
        set: &EntrySet,
        options: Options,
        message: &[u8],
        adviser: Option<Adviser<'_, '_>>,
    ) -> Result<(Self, SessionStep), SessionError> {
        if message.len() > MESSAGE_MAX {
            return Err(SessionError::TooLong(message.len()));
        }
        let mut body = Reader(message);
        if body.byte()? != OPEN {
            return Err(SessionError::OutOfTurn);
        }
        let kind = body.byte()?;
        let method = match kind & 0xF {
            CUSTOM if adviser.is_some() => None,
            code => Some(Method::read(&mut Reader(&[code]))?),
        };
        let order = match kind >> 4 {
            0 => Order::Id,
            1 => Order::Time,
            2 => Order::Hash,
            _ => return Err(SessionError::Malformed),
        };
        if order != set.order() {
            return Err(SessionError::Order(order));
        }
        let salt = body.word()?;
        let root: [u8; 32] = body.array()?;
        let mut session = Self::new(method, collection, salt, set, options, false);
        session.count(message);
        // Distri compares only versions, so databases with equal ones never converge.
        if root == session.key.root(&session.base) && method != Some(Method::Overwrite) {
            let mut step = SessionStep::default();
            session.finish(SessionOutcome::Equal, &mut step);
            session.reply(EQUAL, &[], &[], &mut step);
            return Ok((session, step));
        }
        let mut turn = session.begin(set);
        let next = match session.advised(&mut turn, &mut body, false, adviser) {
            Some(next) => next,
            None => session.engine.reconciler().lead(&mut turn, &mut body)?,
        };
        body.end()?;
        let step = session.conclude(set, turn, next, None, false)?;
        Ok((session, step))
    }

    fn new(
        method: Option<Method>,
        collection: CollectionKey,
        salt: u64,
        set: &EntrySet,
        options: Options,
        is_opener: bool,
    ) -> Self {
        Self {
            engine: method.map_or_else(|| Engine::Custom(Custom::new(salt, is_opener).into()), Engine::new),
            collection,
            salt,
            key: collection.session(salt),
            options,
            is_opener,
            base: set.total(),
            given: Aggregate::default(),
            revision: set.revision(),
            turn: 0,
            last: Vec::new(),
            counters: Counters::default(),
            restarts: 0,
            ended: None,
        }
    }

    /// The last message, in case the peer did not receive it.
    #[must_use]
    pub fn last(&self) -> &[u8] {
        &self.last
    }

    /// Whether one set replaces the other, whatever they hold.
    #[must_use]
    pub fn overwrites(&self) -> bool {
        matches!(self.engine, Engine::Overwrite(_))
    }

    /// The cost of the session so far.
    #[must_use]
    pub fn counters(&self) -> Counters {
        self.counters
    }

    /// The result of the session, if it has ended.
    #[must_use]
    pub fn ended(&self) -> Option<SessionOutcome> {
        self.ended
    }

    /// Handles the next message of the peer.
    ///
    /// # Errors
    /// If the message is not valid at this point. The session must then be dropped.
    pub fn receive(&mut self, set: &EntrySet, message: &[u8]) -> Result<SessionStep, SessionError> {
        self.receive_with(set, message, None)
    }

    /// The same for a replica that may have a custom policy.
    pub(crate) fn receive_with(
        &mut self,
        set: &EntrySet,
        message: &[u8],
        adviser: Option<Adviser<'_, '_>>,
    ) -> Result<SessionStep, SessionError> {
        if message.len() > MESSAGE_MAX {
            return Err(SessionError::TooLong(message.len()));
        }
        let mut body = Reader(message);
        let head = body.byte()?;
        if head >> 4 == self.turn.wrapping_sub(1) & 0xF && !self.last.is_empty() {
            self.count(message);
            self.counters.bytes += (self.last.len() + HEADER_SIZE) as u64;
            self.counters.messages += 1;
            return Ok(SessionStep { messages: vec![self.last.clone()], ..SessionStep::default() });
        }
        if self.ended.is_some() && head >> 4 == self.turn & 0xF {
            // The last message, repeated.
            return Ok(SessionStep::default());
        }
        if self.ended.is_some() || head >> 4 != self.turn.wrapping_add(1) & 0xF {
            return Err(SessionError::OutOfTurn);
        }
        self.count(message);
        self.turn = self.turn.wrapping_add(1);
        let mut restarted = false;
        let mut tag = head & 0xF;
        if tag == RESTART {
            self.restart(Method::read(&mut body)?)?;
            restarted = true;
            tag = body.byte()?;
        }
        let mut step = match tag {
            EQUAL if self.is_opener && self.turn == 1 => self.end(SessionOutcome::Equal),
            DONE => self.end(match body.byte()? {
                0 => SessionOutcome::Converged,
                1 => SessionOutcome::Moved,
                2 => SessionOutcome::Failed,
                _ => return Err(SessionError::Malformed),
            }),
            ASK | CHECK | FINAL => {
                let check = if tag == CHECK { Some((body.byte()? != 0, body.array()?)) } else { None };
                let mut turn = self.begin(set);
                let next = match self.advised(&mut turn, &mut body, check.is_some(), adviser) {
                    Some(next) => next,
                    None => self.engine.reconciler().receive(&mut turn, &mut body)?,
                };
                self.conclude(set, turn, next, check, tag == FINAL)?
            }
            _ => return Err(SessionError::Malformed),
        };
        body.end()?;
        step.restarted |= restarted;
        Ok(step)
    }

    pub(crate) const fn is_custom(&self) -> bool {
        matches!(self.engine, Engine::Custom(_))
    }

    /// Takes a turn of a custom method. `None` for a built-in one.
    fn advised(
        &mut self,
        turn: &mut SessionTurn<'_>,
        body: &mut Reader<'_>,
        is_last: bool,
        adviser: Option<Adviser<'_, '_>>,
    ) -> Option<Next> {
        let Engine::Custom(custom) = &mut self.engine else { return None };
        if !custom.has_begun() {
            // The result is checked against the entries that the policy sees.
            self.base = turn.set.total();
        }
        Some(custom.take_turn(turn, std::mem::take(&mut body.0), is_last, adviser?))
    }

    fn begin<'a>(&self, set: &'a EntrySet) -> SessionTurn<'a> {
        SessionTurn {
            set,
            key: self.key,
            options: self.options,
            out: Vec::new(),
            step: SessionStep::default(),
            given: self.given,
            counters: self.counters,
        }
    }

    fn end(&mut self, outcome: SessionOutcome) -> SessionStep {
        let mut step = SessionStep::default();
        self.finish(outcome, &mut step);
        step
    }

    fn finish(&mut self, outcome: SessionOutcome, step: &mut SessionStep) {
        self.ended = Some(outcome);
        step.ended = Some(outcome);
    }

    fn restart(&mut self, method: Method) -> Result<(), SessionError> {
        self.restarts += 1;
        if self.restarts > RESTARTS_MAX {
            return Err(SessionError::Restarts);
        }
        self.salt = self.salt.wrapping_add(1);
        self.key = self.collection.session(self.salt);
        self.given = Aggregate::default();
        self.engine = Engine::new(method);
        Ok(())
    }

    fn shared(&self) -> [u8; 32] {
        let mut shared = self.base;
        shared.subtract(&self.given);
        self.key.root(&shared)
    }

    /// Carries out the next action of the method. If the last message was `FINAL`, the peer expects no
    /// answer.
    fn conclude(
        &mut self,
        set: &EntrySet,
        turn: SessionTurn<'_>,
        next: Next,
        check: Option<(bool, [u8; 32])>,
        was_final: bool,
    ) -> Result<SessionStep, SessionError> {
        let SessionTurn { out, mut step, given, counters, .. } = turn;
        (self.given, self.counters) = (given, counters);
        let has_moved = set.revision() != self.revision && !self.is_custom();
        match next {
            Next::Ask => self.reply(ASK, &[], &out, &mut step),
            Next::Last => {
                let shared = self.shared();
                self.reply(CHECK, &[&[u8::from(has_moved)][..], &shared].concat(), &out, &mut step);
            }
            Next::Done => {
                let Some((peer_moved, root)) = check else { return Err(SessionError::Malformed) };
                let (code, outcome) = if root == self.shared() {
                    (0, SessionOutcome::Converged)
                } else if has_moved || peer_moved {
                    (1, SessionOutcome::Moved)
                } else if matches!(self.engine, Engine::Digest(_) | Engine::Custom(_)) {
                    // No other method makes up for a custom one, or its figures would not be its own.
                    (2, SessionOutcome::Failed)
                } else {
                    return self.lead_again(set, Method::Digest, step);
                };
                self.finish(outcome, &mut step);
                self.reply(DONE, &[code], &[], &mut step);
            }
            Next::Close(outcome) => {
                self.finish(outcome, &mut step);
                if !was_final {
                    self.reply(FINAL, &[], &out, &mut step);
                }
            }
            Next::Restart(method) => return self.lead_again(set, method, step),
        }
        Ok(step)
    }

    /// Changes the method, because the current one failed.
    fn lead_again(
        &mut self,
        set: &EntrySet,
        method: Method,
        before: SessionStep,
    ) -> Result<SessionStep, SessionError> {
        self.restart(method)?;
        let mut turn = self.begin(set);
        turn.step.peer = before.peer;
        let next = self.engine.reconciler().lead(&mut turn, &mut Reader(&[]))?;
        let mut step = self.conclude(set, turn, next, None, false)?;
        step.restarted = true;
        if let Some(message) = step.messages.first_mut() {
            let tag = message[0] & 0xF;
            message[0] = message[0] & 0xF0 | RESTART;
            message.splice(1..1, [method as u8, tag]);
            self.counters.bytes += 2;
            self.last.clone_from(message);
        }
        Ok(step)
    }

    fn reply(&mut self, tag: u8, head: &[u8], body: &[u8], step: &mut SessionStep) {
        self.turn = self.turn.wrapping_add(1);
        let message = [&[(self.turn & 0xF) << 4 | tag], head, body].concat();
        self.sent(&message);
        step.messages.push(message);
    }

    fn sent(&mut self, message: &[u8]) {
        self.counters.bytes += (message.len() + HEADER_SIZE) as u64;
        self.counters.messages += 1;
        self.counters.round_trips += u64::from(!self.is_opener);
        self.last = message.to_vec();
    }

    fn count(&mut self, message: &[u8]) {
        self.counters.bytes += (message.len() + HEADER_SIZE) as u64;
        self.counters.messages += 1;
        self.counters.round_trips += u64::from(self.is_opener);
    }
}
