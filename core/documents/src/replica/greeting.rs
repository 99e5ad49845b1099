//! The start of a replica in a large cluster. If each one asked all others for their [clocks](super::clocks), that would be most
//! of all messages. So it asks a random sample, and takes the other clocks to be like those. It asks all as soon as it has a
//! doubt.
//!
//! With more than 64 members, a replica asks 32 random ones. Once 24 of them agree with it, within `ahead`, it takes writes. It
//! asks all members if one of the 32 disagrees, if too few answer within 0.5 s, or if its stamps are ahead of its clock.
//!
//! A sample misleads if 24 agreeing answers come first, although at most half of the members agree with the replica. The
//! probability is at most 2^-24 (6 in 100 million) for each start. If the members with the wrong clock always answer first, it
//! is at most 0.35 %. The replica then stamps writes by its own clock until an answer disagrees.
//!
//! In each round, a replica also asks one member whose clock was ahead, so that it learns of a correction. A connection that
//! comes up always exchanges clocks. So on real sockets, and with `network.hints`, a start still costs messages for each pair.

use seedbed_contract::{Context, Dice, Duration, NodeId};
use serde::Serialize;

use super::clocks::HOLD;
use super::{Replica, Timer};
use crate::node_set::NodeSet;

/// A replica with more peers than this draws samples of them.
pub(super) const FEW_PEERS_MAX: usize = 63;
const ASKED: usize = 32;
/// The number of asked peers that must agree. The others may be down.
const AGREEING_MIN: usize = 24;
/// The time for that. If the replica then asks all, it holds writes for a further [`HOLD`].
const PATIENCE: Duration = Duration::from_millis(500);

/// The answers of a sample, as long as nobody else has been asked.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Greeting {
    unanswered: Vec<NodeId>,
    /// The clocks of the others, the slowest first. All agree with that of this replica.
    clocks: Vec<u64>,
}

impl Replica {
    /// Asks for the clocks of members, and sets the timer for the answers.
    pub(super) fn greet(&mut self, cx: &mut Context<'_, Self>) {
        if self.peers().len() <= FEW_PEERS_MAX || self.lead.is_some() {
            self.greet_all(cx);
            return cx.set(Timer::Held, HOLD);
        }
        let asked = sample(self.peers(), ASKED, None, &mut cx.dice);
        asked.iter().for_each(|member| self.tell_clock(*member, true, cx));
        self.greeting = Some(Greeting { unanswered: asked, clocks: Vec::new() });
        cx.set(Timer::Held, PATIENCE);
    }

    /// Judges the sample anew, after a clock of a member.
    pub(super) fn review_greeting(&mut self, from: NodeId, clock: u64, cx: &mut Context<'_, Self>) {
        // An answer may come much later, when the own clock has gone wrong.
        let expected = self.presumed_clock.unwrap_or_else(|| self.own_clock(cx));
        let Some(greeting) = &mut self.greeting else { return };
        // Members that speak unasked are no random sample: those with wrong clocks greet everybody.
        let Some(place) = greeting.unanswered.iter().position(|member| *member == from) else { return };
        if clock.abs_diff(expected) > self.config.parameters.ahead.as_millis() {
            return self.widen_greeting(cx);
        }
        greeting.unanswered.swap_remove(place);
        greeting.clocks.insert(greeting.clocks.partition_point(|other| *other < clock), clock);
        if greeting.clocks.len() == AGREEING_MIN {
            self.presumed_clock = Some(greeting.clocks[AGREEING_MIN / 2]);
        }
    }

    /// Asks all members, if it has asked only a sample so far.
    pub(super) fn widen_greeting(&mut self, cx: &mut Context<'_, Self>) {
        if self.greeting.take().is_none() {
            return;
        }
        self.greet_all(cx);
        if self.held.is_some() {
            cx.set(Timer::Held, HOLD);
        }
    }

    /// The time for answers is over.
    pub(super) fn end_greeting(&mut self, cx: &mut Context<'_, Self>) {
        if self.greeting.is_some() && self.presumed_clock.is_none() {
            self.widen_greeting(cx);
        } else {
            self.release_writes(cx);
        }
    }

    /// A member with a wrong clock greets all, but after its correction only a sample. So each round asks one of those that were ahead.
    pub(super) fn recheck_one_clock(&self, cx: &mut Context<'_, Self>) {
        let ahead = self.members_ahead(cx);
        if !ahead.is_empty() {
            self.tell_clock(ahead[cx.dice.below(ahead.len() as u64) as usize], true, cx);
        }
    }

    /// A member tells a clock, which is not recorded yet. If this replica goes by clocks that are ahead, and one of them has been
    /// corrected, so may all. It asks them, once in a round at most.
    pub(super) fn recheck_if_corrected(&mut self, from: NodeId, clock: u64, cx: &mut Context<'_, Self>) {
        if !self.is_behind || self.peers().len() <= FEW_PEERS_MAX || self.rechecked_in == Some(self.rounds) {
            return;
        }
        if self.is_ahead(self.clock_of(from), cx) && !self.is_ahead(Some(clock), cx) {
            self.rechecked_in = Some(self.rounds);
            self.members_ahead(cx).into_iter().for_each(|member| self.tell_clock(member, true, cx));
        }
    }

    /// In a large cluster, the members whose last clocks are far ahead of that of this replica.
    fn members_ahead(&self, cx: &Context<'_, Self>) -> Vec<NodeId> {
        if self.peers().len() <= FEW_PEERS_MAX
            || !self.is_ahead(self.sorted_clocks.get(0).max(self.presumed_clock), cx)
        {
            return Vec::new();
        }
        let told = self
            .clocks
            .iter()
            .filter(|(_, clock)| self.is_ahead(Some(**clock), cx))
            .map(|(member, _)| *member);
        let presumed = self.is_ahead(self.presumed_clock, cx).then(|| self.peers().iter());
        let unheard = presumed.into_iter().flatten().filter(|member| !self.clocks.contains_key(member));
        told.filter(|member| self.peers().contains(*member)).chain(unheard).collect()
    }

    fn clock_of(&self, member: NodeId) -> Option<u64> {
        self.clocks.get(&member).copied().or(self.presumed_clock)
    }

    fn is_ahead(&self, clock: Option<u64>, cx: &Context<'_, Self>) -> bool {
        clock > Some(self.own_clock(cx).saturating_add(self.config.parameters.ahead.as_millis()))
    }

    fn greet_all(&self, cx: &mut Context<'_, Self>) {
        self.peers().iter().for_each(|member| self.tell_clock(member, true, cx));
    }
}

/// Draws different members without a look at all. They may be half of the members at most, so that few draws are in vain.
pub(super) fn sample(
    members: &NodeSet,
    count: usize,
    except: Option<NodeId>,
    dice: &mut Dice<'_>,
) -> Vec<NodeId> {
    assert!(2 * count <= members.len(), "the sample is small");
    let mut drawn = Vec::with_capacity(count);
    while drawn.len() < count {
        let member = members.nth(dice.below(members.len() as u64) as usize);
        if Some(member) != except && !drawn.contains(&member) {
            drawn.push(member);
        }
    }
    drawn
}
