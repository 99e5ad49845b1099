//! The rules that bully and ring share: how a node watches its leader, and what it means to follow, campaign or lead.
//!
//! The rules of each algorithm name the [`Reaction`] that an input calls for, and this file checks that the node shows it.

use std::ops::Range;

use seedbed_contract::{Duration, Input, NodeId, Time};
use seedbed_core_elections::bully::Detection;
use seedbed_core_elections::{Command, Elector};

use super::{Membership, has_begun, judge_reports};
use crate::referee::electorate::Electorate;
use crate::referee::{Step, Timers, Verdict, require};
use crate::situations::Situations;

pub(crate) const LOWER_LEADER: &str = "a node hears of a leader that is lower than itself";
pub(crate) const TWO_LEADERS: &str = "a follower hears a second leader, which is lower than its own";
pub(crate) const SILENT_LEADER: &str = "a follower misses its leader";
pub(crate) const TOO_SOON: &str = "a node must put off a campaign, because its last one is recent";
pub(crate) const FORMER_LEADER_PINGED: &str = "a node that does not lead gets a ping";
pub(crate) const LEARNER_SEARCHES: &str = "a member without a vote looks for its leader";
pub(crate) const LEADER_REMOVED: &str = "a node learns that its leader has no vote any more";

/// What a node must do in a step.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Reaction {
    /// It keeps its role, its leader and its timeout.
    Stay,
    /// The node keeps its role and its leader, and waits for this time.
    Wait(Duration),
    Follow(NodeId),
    /// It begins an election, now or when it may again.
    Campaign,
    Lead,
    /// It has no vote, and waits for a leader.
    Search,
}

/// The messages, timers and parameters of failure detection in one algorithm.
pub(super) struct Detector<P: Elector> {
    pub(super) heartbeat: P::Message,
    pub(super) ping: P::Message,
    pub(super) pong: P::Message,
    pub(super) patience: P::Timer,
    pub(super) beat: P::Timer,
    pub(super) detection: Detection,
    pub(super) period: Duration,
    pub(super) timeout: Range<Duration>,
    /// Minimum time between two campaigns.
    pub(super) gap: Duration,
}

pub(super) struct Termless<P: Elector> {
    detector: Detector<P>,
    membership: Membership,
    timers: Timers<P>,
    campaigned_at: Option<Time>,
}

impl<P: Elector> Termless<P> {
    pub(super) fn new(detector: Detector<P>, voters: &[NodeId]) -> Self {
        Self { detector, membership: Membership::new(voters), timers: Timers::new(), campaigned_at: None }
    }

    pub(super) const fn electorate(&self) -> &Electorate {
        &self.membership.electorate
    }

    /// The reaction to an input that is not a part of the election itself. A node that is not `idle` waits for an election.
    pub(super) fn react(
        &mut self,
        step: &Step<'_, P>,
        is_idle: bool,
        seen: &mut Situations,
    ) -> Result<Reaction, &'static str> {
        if self.membership.update(step) {
            return Ok(self.react_to_members(step, is_idle, seen));
        }
        let Detector { heartbeat, ping, pong, patience, beat, .. } = &self.detector;
        let (leader, is_voter) = (step.before.leader, self.electorate().is_voter(step.me));
        let replace_leader = if is_voter { Reaction::Campaign } else { Reaction::Search };
        Ok(match step.input {
            Input::Start { .. } => replace_leader,
            Input::Timer { timer } if timer == patience && !step.before.leads => {
                if leader.is_some() {
                    seen.insert(SILENT_LEADER);
                }
                replace_leader
            }
            Input::Timer { timer } if timer == beat => {
                self.judge_beat(step)?;
                Reaction::Stay
            }
            Input::Command { command: Command::Campaign, .. } if is_voter => object(step),
            Input::Message { from, message, .. } if message == ping => {
                if !step.before.leads {
                    seen.insert(FORMER_LEADER_PINGED);
                }
                require(
                    (step.receivers(pong) == [*from]) == step.before.leads,
                    "only a leader answers a ping",
                )?;
                Reaction::Stay
            }
            Input::Message { from, .. } if !self.electorate().is_voter(*from) => Reaction::Stay,
            Input::Message { from, message, .. } if message == heartbeat => {
                if is_voter && *from < step.me {
                    seen.insert(LOWER_LEADER);
                    object(step)
                } else if leader > Some(*from) {
                    seen.insert(TWO_LEADERS);
                    Reaction::Stay
                } else {
                    Reaction::Follow(*from)
                }
            }
            Input::Message { from, message, .. } if message == pong => {
                let is_awaited = leader == Some(*from) && is_idle || leader.is_none() && !is_voter;
                if is_awaited { Reaction::Follow(*from) } else { Reaction::Stay }
            }
            _ => Reaction::Stay,
        })
    }

    fn react_to_members(&self, step: &Step<'_, P>, is_idle: bool, seen: &mut Situations) -> Reaction {
        let leader = step.before.leader.filter(|leader| self.electorate().is_voter(*leader));
        if leader != step.before.leader {
            seen.insert(LEADER_REMOVED);
        }
        match self.electorate().is_voter(step.me) {
            true if leader >= Some(step.me) => Reaction::Stay,
            true => Reaction::Campaign,
            false if leader.is_some() && is_idle => Reaction::Stay,
            false => Reaction::Search,
        }
    }

    fn judge_beat(&self, step: &Step<'_, P>) -> Verdict {
        let Detector { heartbeat, ping, detection, .. } = &self.detector;
        let (mut told, mut asked) = (Vec::new(), None);
        match detection {
            Detection::Heartbeat if step.before.leads => told = self.electorate().other_members(step.me),
            Detection::Ping if !step.before.leads => asked = step.before.leader,
            _ => {}
        }
        require(step.receivers(heartbeat) == told, "a leader sends heartbeats to all, and nobody else does")?;
        require(step.receivers(ping) == asked.as_slice(), "a follower pings its leader, and nobody else does")
    }

    pub(super) fn judge(&mut self, step: &Step<'_, P>, reaction: Reaction, seen: &mut Situations) -> Verdict {
        let (before, after) = (step.before, step.after);
        let timeout = step.timer(self.detector.patience);
        let awaits_leader = timeout.is_some_and(|timeout| self.detector.timeout.contains(&timeout));
        require(reaction == Reaction::Campaign || !has_begun(step), "a node campaigns only for a reason")?;
        match reaction {
            Reaction::Stay => {
                require(after == before, "a node changes its role or its leader only for a reason")?;
                require(timeout.is_none() || after.leads, "a node restarts its timeout only for a reason")?;
            }
            Reaction::Wait(time) => {
                require(
                    after == before && timeout == Some(time),
                    "a node waits for the election of a higher one",
                )?;
            }
            Reaction::Follow(leader) => {
                require(after.leader == Some(leader), "a node follows a higher leader")?;
                require(awaits_leader, "each sign of life of the leader restarts the timeout")?;
            }
            Reaction::Campaign => self.judge_campaign(step, timeout, seen)?,
            Reaction::Lead => require(after.leads, "the winner of an election leads")?,
            Reaction::Search => {
                seen.insert(LEARNER_SEARCHES);
                require(after.leader.is_none() && !after.is_candidate, "a member without a vote only waits")?;
                if self.detector.detection == Detection::Ping {
                    let asks = step.receivers(&self.detector.ping) == self.electorate().other_voters(step.me);
                    require(asks && awaits_leader, "a member without a vote asks all voters who leads")?;
                }
            }
        }
        self.judge_timers(step)?;
        judge_reports(step)
    }

    fn judge_campaign(
        &mut self,
        step: &Step<'_, P>,
        timeout: Option<Duration>,
        seen: &mut Situations,
    ) -> Verdict {
        let pause = self.campaigned_at.map_or(Duration::ZERO, |at| (at + self.detector.gap).since(step.now));
        if !pause.is_zero() {
            seen.insert(TOO_SOON);
            return require(
                !has_begun(step) && timeout == Some(pause),
                "a node pauses between two campaigns",
            );
        }
        self.campaigned_at = Some(step.now);
        let campaigns = has_begun(step) && (step.after.is_candidate || step.after.leads);
        require(campaigns, "a voter without a higher leader campaigns")
    }

    /// No node may come to wait for nothing.
    fn judge_timers(&mut self, step: &Step<'_, P>) -> Verdict {
        self.timers.update(step);
        let Detector { patience, beat, detection, period, .. } = self.detector;
        let after = step.after;
        let is_waiting = !after.leads && (after.leader.is_some() || self.electorate().is_voter(step.me));
        require(!is_waiting || self.timers.is_set(patience), "a node that does not lead has a timeout")?;
        let beats = match detection {
            Detection::Heartbeat => after.leads,
            Detection::Ping => after.leader.is_some() && !after.leads,
        };
        require(!beats || self.timers.is_set(beat), "heartbeats and pings continue")?;
        require(step.timer(beat).is_none_or(|it| it == period), "heartbeats and pings keep their interval")
    }
}

/// The reaction to a lower leader: a node that neither leads nor campaigns begins an election.
pub(super) fn object<P: Elector>(step: &Step<'_, P>) -> Reaction {
    if step.before.leads || step.before.is_candidate { Reaction::Stay } else { Reaction::Campaign }
}
