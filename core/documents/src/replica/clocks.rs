//! Clocks that are wrong.
//!
//! Members refuse stamps that are too far ahead of their own clocks. So a replica whose clock is ahead would
//! acknowledge writes that reach nobody, and its stamps would stay ahead after its clock is right again. Members
//! tell each other their wall clocks, and a replica takes no writes that none of them would accept. After its start, it
//! holds writes until more than half of all members have told whose clock is right, for a second at most. In a large
//! cluster, it first asks [a sample](super::greeting), which may add half a second.
//!
//! A replica whose clock is behind would refuse the writes of all others. If more than half of all members are that far
//! ahead of it, it goes by their clocks.
//!
//! # Stamps from a time when the clocks were ahead
//!
//! If most clocks were ahead for a while, the stamps of that time stay, and new stamps must exceed them. A replica whose
//! stamps lead its own clock tells its latest stamp in the place of its clock, and accepts stamps up to there. It takes writes
//! if more than half of the members that it has heard have come as far. So the stamps of a minority stop nobody else, and
//! move nobody.
//!
//! New stamps then only count on from the latest one, until the wall clocks have caught up. If they ran with the time, the
//! clocks would never catch up, and a replica that was down for a minute would refuse what the others wrote meanwhile.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Context, Duration, NodeId, Time};
use serde::Serialize;

use super::Replica;
use super::messages::{Command, Message, Notice};
use super::sorted_clocks::SortedClocks;
use crate::{ClockAheadError, Refusal, Stamp};

/// Nanoseconds per millisecond.
const MILLI: u64 = 1_000_000;
/// The time after its start in which a replica holds writes until it knows the clock of a member.
pub(super) const HOLD: Duration = Duration::from_secs(1);
/// The maximum number of writes that a replica holds.
const HELD_MAX: usize = 1_000;

/// What a replica knows while its stamps are far ahead of its own wall clock.
#[derive(Clone, Debug, Serialize)]
pub(super) struct StampLead {
    /// The latest stamp when the replica noticed its lead, and the steady time then. From there, the limit for accepted stamps
    /// moves on with the time, so that a member whose stamps lead by an hour more waits for an hour, and no longer.
    stamp_ms: u64,
    since: Time,
    /// The members that have last told no later time than the latest stamp here. That was a stamp, which does not move on.
    standing: OrderedSet<NodeId>,
    /// The clocks of the other peers.
    #[serde(skip)]
    running: SortedClocks,
}

impl StampLead {
    fn read_ms(&self, now: Time) -> u64 {
        self.stamp_ms.saturating_add(now.since(self.since).as_millis())
    }
}

impl Replica {
    /// Tells a member the clock of this replica, and asks for that of the member if `asks` is true.
    pub(super) fn tell_clock(&self, to: NodeId, asks: bool, cx: &mut Context<'_, Self>) {
        cx.send_now(to, Message::Clock { wall_ms: self.told_ms(cx), asks, catalogue: self.catalogue });
    }

    /// The time that this replica tells the members.
    fn told_ms(&self, cx: &Context<'_, Self>) -> u64 {
        if self.lead.is_some() { self.store.clock().millis() } else { cx.wall.0 / MILLI }
    }

    /// Notices when the stamps begin or cease to be far ahead of the own wall clock.
    fn check_lead(&mut self, cx: &Context<'_, Self>) {
        let latest_ms = self.store.clock().millis();
        let allowed_ms = self.config.parameters.ahead.as_millis();
        if latest_ms.saturating_sub(cx.wall.0 / MILLI) <= allowed_ms {
            self.lead = None;
        } else if self
            .lead
            .as_ref()
            .is_none_or(|lead| latest_ms.saturating_sub(lead.read_ms(cx.now)) > allowed_ms)
        {
            self.lead = Some(StampLead {
                stamp_ms: latest_ms,
                since: cx.now,
                standing: OrderedSet::new(),
                running: self.sorted_clocks.clone(),
            });
        }
    }

    /// Asks members for their clocks, and holds writes until enough have answered.
    pub(super) fn hold_writes(&mut self, cx: &mut Context<'_, Self>) {
        self.check_lead(cx);
        if !self.peers().is_empty() {
            self.held = Some(Vec::new());
            self.greet(cx);
        }
    }

    /// Holds a write if no clock of a member is known yet. Returns the command if it can be carried out now.
    pub(super) fn hold(&mut self, id: CommandId, command: Command) -> Option<Command> {
        match &mut self.held {
            Some(held) if held.len() < HELD_MAX && !command.without_copies().is_read() => {
                held.push((id, command));
                None
            }
            _ => Some(command),
        }
    }

    /// Carries out the writes that were held.
    pub(super) fn release_writes(&mut self, cx: &mut Context<'_, Self>) {
        for (id, command) in self.held.take().into_iter().flatten() {
            self.command(id, command, cx);
        }
    }

    /// Records the wall clock of a member, relative to the steady clock of this replica.
    pub(super) fn on_clock(
        &mut self,
        from: NodeId,
        (wall_ms, asks): (u64, bool),
        cx: &mut Context<'_, Self>,
    ) {
        self.check_lead(cx);
        if asks {
            self.tell_clock(from, false, cx);
        }
        let clock = wall_ms.saturating_sub(cx.now.0 / MILLI);
        self.recheck_if_corrected(from, clock, cx);
        self.record_clock(from, wall_ms, cx.now);
        let (own, allowed_ms) = (self.own_clock(cx), self.config.parameters.ahead.as_millis());
        self.review_greeting(from, clock, cx);
        self.common_clock = self.common_of(&self.sorted_clocks);
        self.check_clock(cx);
        let clocks = &self.sorted_clocks;
        let agreeing = clocks.near(own, allowed_ms) + 1;
        let enough = self.peers().len().div_ceil(2) + 1;
        if self.presumed_clock.is_some()
            || agreeing >= enough
            || clocks.len() >= enough.min(self.peers().len())
        {
            self.release_writes(cx);
        }
    }

    fn record_clock(&mut self, of: NodeId, wall_ms: u64, now: Time) {
        let clock = wall_ms.saturating_sub(now.0 / MILLI);
        let before = self.clocks.insert(of, clock);
        let is_peer = self.peers().contains(of);
        if is_peer {
            self.sorted_clocks.replace(before, Some(clock));
        }
        if let Some(lead) = &mut self.lead {
            let stands = wall_ms <= self.store.clock().millis();
            let stood = if stands { !lead.standing.insert(of) } else { lead.standing.remove(&of) };
            if is_peer {
                lead.running
                    .replace(if stood { None } else { before }, if stands { None } else { Some(clock) });
            }
        }
        debug_assert!(self.sorted_clocks == self.clocks_except(&OrderedSet::new()));
        debug_assert!(
            self.lead.as_ref().is_none_or(|lead| lead.running == self.clocks_except(&lead.standing))
        );
    }

    /// The peers have changed.
    pub(super) fn sort_clocks(&mut self) {
        self.sorted_clocks = self.clocks_except(&OrderedSet::new());
        if let Some(lead) = self.lead.take() {
            self.lead = Some(StampLead { running: self.clocks_except(&lead.standing), ..lead });
        }
    }

    /// The known clocks of all other peers.
    fn clocks_except(&self, except: &OrderedSet<NodeId>) -> SortedClocks {
        let is_wanted = |member: &NodeId| !except.contains(member) && self.peers().contains(*member);
        SortedClocks::new(
            self.clocks.iter().filter(|(member, _)| is_wanted(member)).map(|(_, clock)| *clock).collect(),
        )
    }

    /// The latest of these clocks that more than half of all members have reached; 0 if there are too few.
    fn common_of(&self, clocks: &SortedClocks) -> u64 {
        let rank = self.peers().len().div_ceil(2);
        let Some(presumed) = self.presumed_clock else { return clocks.get(rank).unwrap_or(0) };
        let unheard = self.peers().len() - self.sorted_clocks.len();
        match rank.checked_sub(clocks.faster_than(presumed)) {
            None => clocks.get(rank).unwrap_or(0),
            Some(among_rest) if among_rest < unheard => presumed,
            Some(_) => clocks.get(rank - unheard).unwrap_or(0),
        }
    }

    /// The clock that this replica tells minus its steady clock, in milliseconds.
    pub(super) fn own_clock(&self, cx: &Context<'_, Self>) -> u64 {
        self.told_ms(cx).saturating_sub(cx.now.0 / MILLI)
    }

    /// The wall clock by which this replica goes: its own, unless that is far behind.
    pub(super) fn wall(&self, cx: &Context<'_, Self>) -> Time {
        self.wall_beside(self.common_clock, cx)
    }

    fn wall_beside(&self, common_clock: u64, cx: &Context<'_, Self>) -> Time {
        let common_ms = common_clock.saturating_add(cx.now.0 / MILLI);
        let is_behind =
            common_ms.saturating_sub(cx.wall.0 / MILLI) > self.config.parameters.ahead.as_millis();
        if common_clock > 0 && is_behind { Time(common_ms.saturating_mul(MILLI)) } else { cx.wall }
    }

    /// The clock by which this replica stamps writes. It follows the clocks of the members, but not their stamps.
    pub(super) fn stamping_clock(&self, cx: &Context<'_, Self>) -> Time {
        let Some(lead) = &self.lead else { return self.wall(cx) };
        self.wall_beside(self.common_of(&lead.running), cx)
    }

    /// The clock by which this replica accepts the stamps of others.
    pub(super) fn accepting_clock(&self, cx: &Context<'_, Self>) -> Time {
        let lead_ms = self.lead.as_ref().map_or(0, |lead| lead.read_ms(cx.now));
        self.wall(cx).max(Time(lead_ms.saturating_mul(MILLI)))
    }

    /// The clock for a write that follows on a stamp of another replica: no later than necessary to accept that stamp.
    pub(super) fn clock_after(&self, stamp: Stamp, cx: &Context<'_, Self>) -> Time {
        let stamped = Time(stamp.millis().saturating_mul(MILLI));
        self.stamping_clock(cx).max(stamped.min(self.accepting_clock(cx)))
    }

    /// The clock of a member that must accept the stamps of this replica. A single member with a slow clock does not count:
    /// the fastest one decides. But stamps that lead the own clock must suit more than half of the members that it has heard.
    fn deciding_clock(&self) -> Option<u64> {
        if self.lead.is_none() {
            return self.sorted_clocks.get(0);
        }
        let clocks = &self.sorted_clocks;
        // This replica and `needed` others are more than half.
        let needed = clocks.len().div_ceil(2);
        clocks.get(needed.checked_sub(1)?)
    }

    /// Compares the next stamp with the clocks of the members, and reports when it begins or ceases to be too far ahead.
    pub(super) fn check_clock(&mut self, cx: &mut Context<'_, Self>) {
        self.check_lead(cx);
        // Stamps that lead must suit most members, so the replica needs to know them all.
        if self.lead.is_some() {
            self.widen_greeting(cx);
        }
        let ahead = self.deciding_clock().and_then(|theirs| {
            let theirs_ms = theirs.saturating_add(cx.now.0 / MILLI);
            let ahead_ms = self.store.next_stamp(self.stamping_clock(cx)).millis().saturating_sub(theirs_ms);
            let allowed_ms = self.config.parameters.ahead.as_millis();
            (ahead_ms > allowed_ms).then_some(ClockAheadError { ahead_ms, allowed_ms })
        });
        let [before, after] = [self.clock_error, ahead].map(|error| error.map_or(0, |error| error.ahead_ms));
        let behind_ms = (self.wall(cx).0 - cx.wall.0) / MILLI;
        if (before > 0) != (after > 0) || self.is_behind != (behind_ms > 0) {
            self.is_behind = behind_ms > 0;
            cx.notify(Notice::Clock { ahead_ms: after, behind_ms });
        }
        // The reason stays the same text while the clock is ahead by about the same.
        if after.abs_diff(before) > before / 10 {
            self.clock_error = ahead;
        }
    }

    /// Refuses a write if no member would accept its stamp.
    pub(super) fn accept_write(&mut self, cx: &mut Context<'_, Self>) -> Result<(), Refusal> {
        self.check_clock(cx);
        self.clock_error.map_or(Ok(()), |error| Err(Refusal::OwnClock(error)))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{A, B, Net, name, parameters};
    use super::*;
    use crate::DocumentId;
    use crate::reconcile::Method;
    use crate::replica::{Reply, Timer};
    use seedbed_contract::{Input, Json};

    const HOUR: i64 = 3_600_000_000_000;

    fn write(net: &mut Net, id: u64) -> Reply {
        let (id, document) = (DocumentId::numbered(id), Json::parse("{}").unwrap());
        net.ask(A, Command::PutDocument { collection: name(), id, document, expected: None })
    }

    #[test]
    fn a_replica_whose_clock_is_ahead_takes_no_writes_until_it_is_right_again() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        (0..9).for_each(|nth| net.round(nth % 3));
        net.skews[A] = HOUR;
        let reply = write(&mut net, 1);
        assert!(
            matches!(reply, Reply::Refused(Refusal::OwnClock(error)) if error.ahead_ms / 1_000 == 3_600),
            "{reply:?}"
        );
        assert!(
            net.notices
                .iter()
                .any(|(node, notice)| *node == A && matches!(notice, Notice::Clock { ahead_ms: 1.., .. }))
        );
        net.skews[A] = 0;
        assert!(matches!(write(&mut net, 2), Reply::Written { .. }));
        net.sync(A, B);
        assert!(net.holds(B, 2) && !net.holds(B, 1));
    }

    /// Such writes would have stamps that nobody accepts for an hour.
    #[test]
    fn a_replica_that_starts_with_a_wrong_clock_asks_before_it_writes() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        net.deliver(&mut |_, message| Some(message));
        net.skews[A] = HOUR;
        net.begin_life(A);
        let (collection, id, document) = (name(), DocumentId::numbered(1), Json::parse("{}").unwrap());
        let command = Command::PutDocument { collection, id, document, expected: None };
        net.step(A, Input::Command { id: CommandId(7), command });
        assert!(net.replies.is_empty(), "it waits for an answer");
        net.deliver(&mut |_, message| Some(message));
        assert!(matches!(net.replies[..], [Reply::Refused(Refusal::OwnClock(_))]), "{:?}", net.replies);
    }

    /// The answer of one member does not tell whose clock is wrong.
    #[test]
    fn a_replica_that_starts_holds_writes_until_it_knows_the_clocks_of_most() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        net.deliver(&mut |_, message| Some(message));
        net.skews[A] = -HOUR;
        net.begin_life(A);
        let (collection, id, document) = (name(), DocumentId::numbered(1), Json::parse("{}").unwrap());
        let command = Command::PutDocument { collection, id, document, expected: None };
        net.step(A, Input::Command { id: CommandId(7), command });
        net.deliver(&mut |from, message| (from != 2).then_some(message));
        assert!(net.replies.is_empty(), "it waits for the other one");
    }

    /// It would refuse their writes, and lose its own to them.
    #[test]
    fn a_replica_whose_clock_is_behind_goes_by_the_others() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        net.skews[B] = -HOUR;
        (0..9).for_each(|nth| net.round(nth % 3));
        assert!(
            net.notices
                .iter()
                .any(|(node, notice)| *node == B && matches!(notice, Notice::Clock { behind_ms: 1.., .. }))
        );
        assert!(matches!(write(&mut net, 1), Reply::Written { .. }));
        net.sync(A, B);
        assert!(net.holds(B, 1));
        let (id, document) = (DocumentId::numbered(1), Json::parse(r#"{"last":true}"#).unwrap());
        net.ask(B, Command::PutDocument { collection: name(), id, document, expected: None });
        net.sync(A, B);
        let last = net.ask(A, Command::GetDocument { collection: name(), id });
        assert!(format!("{last:?}").contains("last"), "{last:?}");
    }

    const WEEK: i64 = 7 * 24 * HOUR;

    fn put(net: &mut Net, node: usize, text: &str) -> Reply {
        let (id, document) = (DocumentId::numbered(1), Json::parse(text).unwrap());
        net.ask(node, Command::PutDocument { collection: name(), id, document, expected: None })
    }

    fn has_text(net: &mut Net, node: usize, text: &str) -> bool {
        let read = net.ask(node, Command::GetDocument { collection: name(), id: DocumentId::numbered(1) });
        format!("{read:?}").contains(text)
    }

    /// A cluster whose first replicas were a week ahead for one write, and have started again with right clocks.
    fn after_wrong_clocks(nodes: usize, wrong: usize) -> Net {
        let mut net = Net::new(nodes as u32, &parameters(Method::Auto));
        net.skews[..wrong].fill(WEEK);
        // Nobody hears the others, so nothing stops the write.
        (0..wrong).for_each(|node| net.begin_life(node));
        net.deliver(&mut |_, _| None);
        net.step(A, Input::Timer { timer: Timer::Held });
        assert!(matches!(put(&mut net, A, r#"{"early":true}"#), Reply::Written { .. }));
        (1..wrong).for_each(|node| net.sync(A, node));
        net.skews.fill(0);
        (0..nodes).for_each(|node| net.begin_life(node));
        net.deliver(&mut |_, message| Some(message));
        net
    }

    #[test]
    fn a_cluster_whose_clocks_were_ahead_goes_on_and_later_writes_win() {
        for (nodes, wrong) in [(2, 2), (3, 3), (3, 2), (5, 3)] {
            let mut net = after_wrong_clocks(nodes, wrong);
            let mut last = "early".to_owned();
            for writer in (0..nodes).rev() {
                for node in 0..nodes {
                    (0..nodes).filter(|other| *other != node).for_each(|other| net.sync(node, other));
                    assert!(has_text(&mut net, node, &last), "{wrong} of {nodes}: n{node} lacks {last}");
                }
                last = format!("from{writer}");
                let reply = put(&mut net, writer, &format!(r#"{{"{last}":true}}"#));
                assert!(matches!(reply, Reply::Written { .. }), "{wrong} of {nodes}: {reply:?}");
            }
        }
    }

    #[test]
    fn the_stamps_of_a_minority_stop_only_that_minority() {
        for (nodes, wrong) in [(2, 1), (3, 1), (5, 2)] {
            let mut net = after_wrong_clocks(nodes, wrong);
            assert!(
                matches!(put(&mut net, A, "{}"), Reply::Refused(Refusal::OwnClock(_))),
                "{wrong} of {nodes}"
            );
            net.sync(A, nodes - 1);
            assert!(!net.holds(nodes - 1, 1));
            assert!(matches!(put(&mut net, nodes - 1, "{}"), Reply::Written { .. }));
        }
    }

    #[test]
    fn one_wrong_clock_is_refused_while_the_stamps_lead() {
        let mut net = after_wrong_clocks(3, 3);
        net.skews[A] = 2 * WEEK;
        assert!(matches!(put(&mut net, A, "{}"), Reply::Refused(Refusal::OwnClock(_))));
        assert!(matches!(put(&mut net, B, "{}"), Reply::Written { .. }));
    }

    /// They start with the stamps on their disks, and know nothing of the time in between.
    #[test]
    fn members_that_were_down_accept_what_was_written_while_the_stamps_lead() {
        let mut net = after_wrong_clocks(3, 3);
        net.pass(HOUR as u64);
        assert!(matches!(put(&mut net, A, r#"{"alone":true}"#), Reply::Written { .. }));
        [B, 2].into_iter().for_each(|node| net.begin_life(node));
        net.deliver(&mut |_, message| Some(message));
        net.sync(A, B);
        assert!(has_text(&mut net, B, "alone"));
    }

    /// One member with a wrong clock stops nobody else.
    #[test]
    fn a_member_whose_clock_is_behind_stops_no_other() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        net.skews[B] = -HOUR;
        (0..9).for_each(|nth| net.round(nth % 3));
        assert!(matches!(write(&mut net, 1), Reply::Written { .. }));
    }
}
