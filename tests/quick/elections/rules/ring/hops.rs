//! The rules for repairs of the ring: a node repeats a token until it is acknowledged, and then skips the successor.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_contract::{Duration, Input, NodeId, Time};
use seedbed_core_elections::ring::{Config, Leg, Message, Parameters, Ring, Timer, Token};

use crate::referee::electorate::Electorate;
use crate::referee::{Step, Timers, Verdict, require};
use crate::situations::Situations;

pub(crate) const SKIPPED: &str = "a node skips a silent successor";
pub(crate) const OWNER_DOWN: &str = "the owner of a token is silent";
pub(crate) const SLOW_SUCCESSOR: &str = "a successor that was slow gets more time";

pub(super) struct Hops {
    parameters: Parameters,
    order: Arc<[NodeId]>,
    /// The last token of each kind and owner that the node has sent.
    hops: BTreeMap<(Leg, NodeId), Hop>,
    round_trips: BTreeMap<NodeId, Duration>,
    /// For each node, when it was first sent a token since its last acknowledgement.
    silent_since: BTreeMap<NodeId, Time>,
    timers: Timers<Ring>,
}

struct Hop {
    token: Token,
    to: NodeId,
    attempts: u32,
    /// The nodes that were sent this token and have not acknowledged it, each with the time of the first attempt.
    awaited: Vec<(NodeId, Time)>,
    is_acknowledged: bool,
}

/// What becomes of a token that was not acknowledged in time.
pub(super) enum Next {
    Send(NodeId, Token),
    /// Its owner is down, so it would circulate for ever.
    Drop,
}

impl Hops {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            parameters: config.parameters.clone(),
            order: config.order.clone(),
            hops: BTreeMap::new(),
            round_trips: BTreeMap::new(),
            silent_since: BTreeMap::new(),
            timers: Timers::new(),
        }
    }

    /// The next voter on the ring. After a node without a vote, the ring begins anew.
    pub(super) fn successor(&self, node: NodeId, electorate: &Electorate) -> NodeId {
        let ring = || self.order.iter().copied().filter(|node| electorate.is_voter(*node));
        ring().skip_while(|other| *other != node).nth(1).or_else(|| ring().next()).unwrap_or(node)
    }

    pub(super) fn after_timeout(
        &self,
        leg: Leg,
        owner: NodeId,
        electorate: &Electorate,
        seen: &mut Situations,
    ) -> Result<Next, &'static str> {
        let hop = self.hops.get(&(leg, owner)).filter(|hop| !hop.is_acknowledged);
        let hop = hop.ok_or("an acknowledgement ends the timeout of its hop")?;
        Ok(if hop.attempts < self.parameters.attempts {
            Next::Send(hop.to, hop.token)
        } else if hop.to == owner {
            seen.insert(OWNER_DOWN);
            Next::Drop
        } else {
            seen.insert(SKIPPED);
            Next::Send(self.successor(hop.to, electorate), hop.token)
        })
    }

    pub(super) fn judge(&mut self, step: &Step<'_, Ring>, seen: &mut Situations) -> Verdict {
        if let Some((from, &Message::Ack(token))) = step.heard() {
            let timer = Timer::Hop(token.leg, token.owner);
            let was_set = self.timers.is_set(timer);
            self.timers.update(step);
            let is_awaited = self.note_acknowledgement(from, token, step.now);
            return require(
                self.timers.is_set(timer) == (was_set && !is_awaited),
                "an acknowledgement ends the timeout of its own hop, and of no other",
            );
        }
        self.timers.update(step);
        for (to, token) in tokens(step) {
            self.note_attempt(step, to, token);
            let timeout = self.timeout(to, step.now);
            if timeout > self.parameters.hop_timeout {
                seen.insert(SLOW_SUCCESSOR);
            }
            let timer = Timer::Hop(token.leg, token.owner);
            require(step.timer(timer) == Some(timeout), "a node gives its successor the time that it needs")?;
        }
        Ok(())
    }

    fn note_attempt(&mut self, step: &Step<'_, Ring>, to: NodeId, token: Token) {
        let key = (token.leg, token.owner);
        let is_repair = matches!(step.input, Input::Timer { timer: Timer::Hop(..) });
        let earlier = self.hops.remove(&key).filter(|hop| is_repair && hop.token == token);
        let attempts = earlier.as_ref().map_or(0, |hop| hop.attempts % self.parameters.attempts) + 1;
        let mut awaited = earlier.map(|hop| hop.awaited).unwrap_or_default();
        if attempts == 1 {
            awaited.push((to, step.now));
        }
        self.hops.insert(key, Hop { token, to, attempts, awaited, is_acknowledged: false });
        self.silent_since.entry(to).or_insert(step.now);
    }

    /// Returns true if the node has waited for this acknowledgement.
    fn note_acknowledgement(&mut self, from: NodeId, token: Token, now: Time) -> bool {
        self.silent_since.remove(&from);
        let hop = self.hops.get_mut(&(token.leg, token.owner)).filter(|hop| hop.token == token);
        let Some(hop) = hop else { return false };
        let Some(index) = hop.awaited.iter().position(|(node, _)| *node == from) else { return false };
        let (_, sent) = hop.awaited.remove(index);
        hop.is_acknowledged = true;
        self.round_trips.insert(from, now.since(sent));
        true
    }

    /// One and a half round trips within the bounds of the parameters, but not beyond the time at which a silent successor
    /// counts as down.
    fn timeout(&self, to: NodeId, now: Time) -> Duration {
        let Parameters { hop_timeout, election_timeout, attempts, .. } = self.parameters;
        let counts_as_down_at = self.silent_since[&to] + election_timeout * u64::from(attempts);
        match self.round_trips.get(&to) {
            Some(round_trip) if now < counts_as_down_at => {
                let needed = Duration::from_nanos(round_trip.as_nanos() * 3 / 2);
                needed.min(counts_as_down_at.since(now)).clamp(hop_timeout, election_timeout)
            }
            _ => hop_timeout,
        }
    }
}

/// The tokens that the node has sent, with their receivers.
pub(super) fn tokens<'a>(step: &'a Step<'_, Ring>) -> impl Iterator<Item = (NodeId, Token)> + 'a {
    step.sent().filter_map(|(to, message)| match *message {
        Message::Pass(token) => Some((to, token)),
        _ => None,
    })
}
