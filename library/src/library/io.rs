//! What a step of a library may use, and what it can ask for.

use std::fmt;
use std::hash::Hash;
use std::ops::Range;
use std::sync::Arc;

use seedbed_contract::ready::{
    AGREEMENT, NO_GAPS, ONE_LEADER_PER_TERM, SAME_ENTRIES, ValueText, fingerprint,
};
use seedbed_contract::settings::{Problem, Span};
use seedbed_contract::{CommandId, Dice, Duration, Following, NodeId, Time, expect_role, no_overlay};
use serde::{Deserialize, Serialize};

use super::{Description, Reply};
use crate::opaque::{Name, Notice, Request};

/// The name of a timer: a text such as `"tick"`, or a text with a number such as `("request", 7)`. Each name stands for one
/// timer, so setting it again replaces the earlier one.
#[derive(Clone, Copy, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Timer {
    pub(crate) name: Name,
    pub(crate) number: u64,
}

impl From<&'static str> for Timer {
    fn from(name: &'static str) -> Self {
        (name, 0).into()
    }
}

impl From<(&'static str, u64)> for Timer {
    fn from((name, number): (&'static str, u64)) -> Self {
        Self { name: Name(name), number }
    }
}

impl fmt::Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name.0)?;
        if self.number == 0 { Ok(()) } else { write!(f, "({})", self.number) }
    }
}

/// The random draws of one step. They are drawn before it, so that a copy can get the same ones.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Entropy {
    seed: u64,
    /// The place of the first random duration within its range, in 2^-32. With `run.dice = "staggered"`, it follows from the node.
    share: u64,
}

const SHARE_BITS: u32 = 32;

impl Entropy {
    pub(crate) fn draw(dice: &mut Dice<'_>) -> Self {
        let share = dice.within(Duration::ZERO..Duration::from_nanos(1 << SHARE_BITS)).as_nanos();
        Self { seed: dice.below(u64::MAX), share }
    }
}

/// What a node has said of its state in this life.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shown {
    pub(crate) role: &'static str,
    pub(crate) following: Option<Following>,
    pub(crate) values: Vec<(&'static str, u64)>,
    pub(crate) state: Option<u64>,
    /// The checks that the last step has tested, and how often. They are not notices, because those would change the digest.
    pub(crate) cases: Vec<(&'static str, u64)>,
    view: Option<u64>,
    term_led: Option<u64>,
}

/// The clocks and random draws of a step, its effects, and its statements for the checks.
///
/// Effects are carried out after the step, in their order. They mean what the methods of
/// [`Context`](seedbed_contract::Context) with the same names mean.
#[derive(Debug)]
pub struct Io {
    /// The number of this node, from 0.
    pub me: NodeId,
    /// The number of nodes.
    pub nodes: u32,
    /// The node's steady clock. Each life has a new origin.
    pub now: Time,
    /// The node's wall clock, in nanoseconds since 1970.
    pub wall: Time,
    description: Description,
    /// `None` without an overlay.
    pub(crate) neighbours: Option<Arc<[NodeId]>>,
    pub(crate) entropy: Entropy,
    /// The draws of this step so far.
    pub(crate) draws: u64,
    pub(crate) requests: Vec<Request>,
    pub(crate) shown: Shown,
}

impl Timer {
    /// The name of a timer, without its number.
    #[must_use]
    #[doc(hidden)]
    pub const fn as_str(self) -> &'static str {
        self.name.as_str()
    }
}

/// Effects.
impl Io {
    pub(crate) fn new(me: NodeId, nodes: u32, description: Description) -> Self {
        Self {
            me,
            nodes,
            now: Time::ZERO,
            wall: Time::ZERO,
            description,
            neighbours: None,
            entropy: Entropy::default(),
            draws: 0,
            requests: Vec::new(),
            shown: Shown::default(),
        }
    }

    /// The node's neighbours in the scenario's `[overlay]`, in ascending order.
    ///
    /// # Panics
    /// If there is no overlay.
    #[must_use]
    #[track_caller]
    pub fn neighbours(&self) -> Arc<[NodeId]> {
        let Some(neighbours) = &self.neighbours else { no_overlay() };
        neighbours.clone()
    }

    /// The same, or `None` if there is no overlay.
    #[must_use]
    pub fn overlay(&self) -> Option<&[NodeId]> {
        self.neighbours.as_deref()
    }

    /// Asks for any effect. This is for [guests](crate::opaque): a library would never get the outcome of a job or a blob.
    #[doc(hidden)]
    #[inline]
    pub fn request(&mut self, request: Request) {
        self.requests.push(request);
    }

    /// Sends a message once the records so far are on disk for which the node has asked for a sync.
    pub fn send(&mut self, to: NodeId, bytes: Vec<u8>) {
        self.requests.push(Request::Send { to, bytes, waits: true });
    }

    /// Sends a message without waiting for the disk. Use this if the library waits for its own syncs.
    pub fn send_now(&mut self, to: NodeId, bytes: Vec<u8>) {
        self.requests.push(Request::Send { to, bytes, waits: false });
    }

    /// Replies to a command, and waits for the disk as [`send`](Self::send) does.
    pub fn reply(&mut self, id: CommandId, reply: Reply) {
        self.requests.push(Request::Reply { id, reply, waits: true });
    }

    /// Replies to a command without waiting for the disk.
    pub fn reply_now(&mut self, id: CommandId, reply: Reply) {
        self.requests.push(Request::Reply { id, reply, waits: false });
    }

    /// Appends a record to the node's log, and begins a sync.
    pub fn persist(&mut self, record: Vec<u8>) {
        self.requests.push(Request::Persist(record));
    }

    /// Appends a record without a sync. A power failure can lose it until a later sync has ended.
    pub fn write(&mut self, record: Vec<u8>) {
        self.requests.push(Request::Write(record));
    }

    /// Begins a sync of all records so far.
    pub fn sync(&mut self) {
        self.requests.push(Request::Sync);
    }

    /// Replaces the log by these records, and begins a sync. After a crash, the log has all old records or all new ones.
    pub fn checkpoint(&mut self, records: Vec<Vec<u8>>) {
        self.requests.push(Request::Checkpoint(records));
    }

    /// Sets a timer, which fires after this time by the node's clock.
    pub fn set(&mut self, timer: impl Into<Timer>, after: Duration) {
        self.requests.push(Request::Set(timer.into(), after));
    }

    /// Begins a sync of all records so far, and sets a timer that fires when they are on disk.
    pub fn set_after_sync(&mut self, timer: impl Into<Timer>) {
        self.requests.push(Request::SetAfterSync(timer.into()));
    }

    /// Cancels a timer, if it is set.
    pub fn cancel(&mut self, timer: impl Into<Timer>) {
        self.requests.push(Request::Cancel(timer.into()));
    }

    /// Ends the node's process. Later effects of the step do not happen.
    pub fn halt(&mut self, reason: &str) {
        self.requests.push(Request::Halt(reason.into()));
    }

    /// Counts one occasion on which a check could have failed.
    #[doc(hidden)]
    pub fn count_case(&mut self, check: &'static str) {
        match self.shown.cases.iter_mut().find(|(name, _)| *name == check) {
            Some((_, count)) => *count += 1,
            None => self.shown.cases.push((check, 1)),
        }
    }

    /// What the step has asked for so far.
    #[must_use]
    #[doc(hidden)]
    pub fn requests(&self) -> &[Request] {
        &self.requests
    }
}

/// Random draws. They are not fit for keys and tokens.
impl Io {
    /// A number from 0 to `bound - 1`, or 0 if `bound` is 0. `below(u64::MAX)` is a seed for a library's own generator.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.draws += 1;
        ((u128::from(fingerprint(&(self.entropy.seed, self.draws))) * u128::from(bound)) >> u64::BITS) as u64
    }

    /// A duration from `range`, without its end. Use it for timeouts: a shrunk scenario then needs no seed.
    pub fn within(&mut self, range: Range<Duration>) -> Duration {
        let is_first = self.draws == 0;
        let drawn = self.below(1 << SHARE_BITS);
        let (share, width) =
            (if is_first { self.entropy.share } else { drawn }, range.end.saturating_sub(range.start));
        range.start
            + Duration::from_nanos(((u128::from(width.as_nanos()) * u128::from(share)) >> SHARE_BITS) as u64)
    }

    /// A seed for this step that does not count as a draw. Whoever uses it must call [`below`](Self::below) once, or
    /// `seedbed explore` tries no other seeds.
    #[doc(hidden)]
    #[must_use]
    pub const fn peek_seed(&self) -> u64 {
        self.entropy.seed
    }
}

/// Statements for the checks and the tools. A check sees a statement at once, whatever the disk has.
impl Io {
    /// The entry at a position of the log is decided permanently. [`decide_value`](Self::decide_value) takes any entry.
    ///
    /// # Panics
    /// Unless the library's checks include [`SAME_ENTRIES`].
    #[track_caller]
    pub fn decide(&mut self, position: u64, value: u64) {
        self.state(SAME_ENTRIES.name, Notice::Decided { position, value });
    }

    /// Like [`decide`](Self::decide) with the [`fingerprint`] of the value, but violations and the incident page show the value.
    #[track_caller]
    pub fn decide_value(&mut self, position: u64, value: &(impl fmt::Debug + Hash + ?Sized)) {
        self.expect(SAME_ENTRIES.name);
        self.with_text(|io| io.decide(position, fingerprint(value)), || ValueText::of(&value));
    }

    /// This node leads in a term. It may say so in each step.
    ///
    /// # Panics
    /// Unless the library's checks include [`ONE_LEADER_PER_TERM`].
    #[track_caller]
    pub fn lead(&mut self, term: u64) {
        if self.shown.term_led.replace(term) != Some(term) {
            self.state(ONE_LEADER_PER_TERM.name, Notice::Leads { term });
        }
    }

    /// Whoever names this topic and key, at any time, must name the same value.
    ///
    /// # Panics
    /// Unless the library's checks include [`AGREEMENT`].
    #[track_caller]
    pub fn agree(&mut self, topic: &'static str, key: u64, value: u64) {
        self.state(AGREEMENT.name, Notice::Agrees { topic: Name(topic), key, value });
    }

    /// Like [`agree`](Self::agree) with the [`fingerprint`] of the value, but violations and the incident page show the value.
    #[track_caller]
    pub fn agree_value(&mut self, topic: &'static str, key: u64, value: &(impl fmt::Debug + Hash + ?Sized)) {
        self.expect(AGREEMENT.name);
        self.with_text(|io| io.agree(topic, key, fingerprint(value)), || ValueText::of(&value));
    }

    /// The reader with this number gets the item at a position of a feed.
    ///
    /// # Panics
    /// Unless the library's checks include [`NO_GAPS`].
    #[track_caller]
    pub fn feed(&mut self, reader: u64, position: u64) {
        self.state(NO_GAPS.name, Notice::Feeds { reader, position });
    }

    /// Violates the check of this name unless `holds`. `why` says what is wrong. Each call counts as a case of the check.
    ///
    /// # Panics
    /// Unless the library has a check of this name.
    #[track_caller]
    pub fn assert(&mut self, check: &'static str, holds: bool, why: impl FnOnce() -> String) {
        self.expect(check);
        self.count_case(check);
        if !holds {
            self.requests.push(Request::Notify(Notice::Violates { check: Name(check), why: why() }));
        }
    }

    /// This run cannot judge the check of this name. Unless it is violated, it ends as "not judged", with the first such reason.
    ///
    /// # Panics
    /// Unless the library has a check of this name.
    #[track_caller]
    pub fn not_judged(&mut self, check: &'static str, reason: impl Into<String>) {
        self.state(check, Notice::NotJudged { check: Name(check), reason: reason.into() });
    }

    /// This is the node's view from now on. The condition `converged` holds if all nodes have the same one.
    pub fn view(&mut self, view: u64) {
        if self.shown.view.replace(view) != Some(view) {
            self.requests.push(Request::Notify(Notice::View(view)));
        }
    }

    /// Like [`view`](Self::view) with the [`fingerprint`] of the value, but violations and the incident page show the value.
    pub fn view_value(&mut self, view: &(impl fmt::Debug + Hash + ?Sized)) {
        self.with_text(|io| io.view(fingerprint(view)), || ValueText::of(&view));
    }

    /// Makes one statement with `decide`, `agree` or `view`, and gives its value a text. This is for [guests](crate::opaque).
    #[doc(hidden)]
    pub fn with_text(&mut self, statement: impl FnOnce(&mut Self), text: impl FnOnce() -> ValueText) {
        let before = self.requests.len();
        statement(self);
        // A view that has not changed makes no notice.
        if let Some(Request::Notify(notice)) = self.requests.get_mut(before) {
            *notice = Notice::WithText { notice: notice.clone().into(), text: text() };
        }
    }

    /// This is the node's role from now on.
    ///
    /// # Panics
    /// Unless it is empty, or among the library's roles.
    pub fn role(&mut self, role: &'static str) {
        expect_role(role, self.description.roles);
        self.shown.role = role;
    }

    /// The node knows this leader from now on, and is in this term. A node that has not called this in its life has no vote.
    ///
    /// # Panics
    /// Without [`Description::reports_following`].
    #[track_caller]
    pub fn follow(&mut self, leader: Option<NodeId>, term: u64) {
        assert!(self.description.reports_following, "`Io::follow` needs `Description::reports_following`");
        self.shown.following = Some(Following::new(leader, term));
    }

    /// Reports an event, such as `("snapshot", index)`. The hunt branches from rare ones.
    pub fn notify(&mut self, name: &'static str, number: u64) {
        self.requests.push(Request::Notify(Notice::Event { name: Name(name), number }));
    }

    /// Shows a value of the state on the incident page and in the status of a real node, from now on.
    pub fn show(&mut self, name: &'static str, value: u64) {
        match self.shown.values.iter_mut().find(|(known, _)| *known == name) {
            Some((_, shown)) => *shown = value,
            None => self.shown.values.push((name, value)),
        }
    }

    /// The [`fingerprint`] of the node's whole state after this step. `seedbed explore` takes nodes with equal ones for the same.
    /// Otherwise, it does so only for nodes that have had the same inputs.
    pub const fn state_is(&mut self, fingerprint: u64) {
        self.shown.state = Some(fingerprint);
    }

    #[track_caller]
    fn state(&mut self, check: &'static str, notice: Notice) {
        self.expect(check);
        self.requests.push(Request::Notify(notice));
    }

    /// No report would list a check that is not declared, so its violations would go unnoticed.
    #[track_caller]
    fn expect(&self, check: &str) {
        let declared = self.description.checks.iter().map(|declared| declared.name);
        if declared.clone().all(|name| name != check) {
            let problem = Problem::unknown(Span::default(), "check", check, declared);
            panic!("{}", problem.help("list each check in `Description::checks`"));
        }
    }
}
