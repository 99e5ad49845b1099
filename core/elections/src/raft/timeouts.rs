//! The election timer, with the fixed range of the paper or a custom policy.

use std::ops::Range;

use seedbed_contract::policy::{Call, Factory, Instance};
use seedbed_contract::{Context, Duration, Time};
use serde::Serialize;

use super::{Parameters, Raft, Timer};
use crate::policy::{ElectionTimer, TimeoutPolicy};
use crate::{LONGEST, SHORTEST};

const POSTPONED: &str = "the timeout policy asked for timeouts below `timeout_min`, and they were postponed: with `stickiness`, no \
    node may campaign sooner after a heartbeat. Lower `timeout_min`";

/// A custom policy, and what the node remembers only for it.
#[derive(Clone, Debug, Serialize)]
pub(super) struct CustomTimeouts {
    pub(super) policy: Instance<dyn TimeoutPolicy>,
    pub(super) campaigns: u32,
    last_heartbeat: Option<Heartbeat>,
    /// Set from a heartbeat until the next call of the policy.
    heartbeat_gap: Option<Duration>,
    has_postponed: bool,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Heartbeat {
    term: u64,
    at: Time,
}

impl CustomTimeouts {
    pub(super) fn new(factory: &Factory<dyn TimeoutPolicy>) -> Box<Self> {
        Box::new(Self {
            policy: factory.instance(),
            campaigns: 0,
            last_heartbeat: None,
            heartbeat_gap: None,
            has_postponed: false,
        })
    }

    pub(super) fn on_heartbeat(&mut self, term: u64, now: Time) {
        let previous = self.last_heartbeat.replace(Heartbeat { term, at: now });
        self.heartbeat_gap = previous.filter(|it| it.term == term).map(|it| now.since(it.at));
        self.campaigns = 0;
    }

    pub(super) fn warning(&self) -> Option<&'static str> {
        self.has_postponed.then_some(POSTPONED)
    }
}

impl Raft {
    /// Restarts the timeout for a leader or for votes.
    #[inline]
    pub(super) fn reset_election_timer(&mut self, cx: &mut Context<'_, Self>) {
        let range = match self.custom_timeouts {
            None => self.distance.election_timeout(&self.config.parameters),
            Some(_) => self.ask_policy(cx),
        };
        cx.set_within(Timer::Election, range);
    }

    #[cold]
    fn ask_policy(&mut self, cx: &mut Context<'_, Self>) -> Range<Duration> {
        let custom = self.custom_timeouts.as_mut().expect("only a node with a policy asks");
        let Parameters { heartbeat, timeout_min, timeout_max, stickiness, .. } = self.config.parameters;
        let timer = ElectionTimer {
            me: cx.me,
            voters: self.voters.ids().len() as u32,
            term: self.term,
            campaigns: custom.campaigns,
            heartbeat_gap: custom.heartbeat_gap.take(),
            heartbeat,
            timeout_min,
            timeout_max,
        };
        let call = Call::new("timeout", cx.now, &timer);
        let Range { start, end } =
            custom.policy.call(call, &mut cx.dice, |policy, cx| policy.timeout(&timer, cx));
        if start < SHORTEST || end < start || end > LONGEST {
            custom.policy.illegal(
                call,
                format!("{start} to {end} is not an ascending range within {SHORTEST} to {LONGEST}"),
            );
        }
        // `start_election` protects the lease in any case, but a timer that fires too early would make the node forget its leader.
        let sticky_for = match self.heard {
            Some(heard) if stickiness => timeout_min.saturating_sub(cx.now.since(heard)),
            _ => Duration::ZERO,
        };
        // The range keeps its width, which is what avoids split votes.
        let delay = sticky_for.saturating_sub(start);
        custom.has_postponed |= !delay.is_zero();
        start + delay..end + delay
    }
}
