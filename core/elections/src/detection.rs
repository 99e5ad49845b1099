//! What the elections without terms, bully and ring, have in common.
//!
//! Their papers say how an election runs. They leave open how a node detects a failed leader, what a learner does, and what
//! happens when the members change. [`LeaderWatch`] answers that for both.

use std::ops::Range;

use seedbed_contract::choice;
use seedbed_contract::{CommandId, Context, Duration, NodeId, Time};

use super::{Command, Elector, Notice, Reply, Voters};

choice! {
    /// How followers detect that their leader has failed.
    pub enum Detection {
        /// The leader sends a heartbeat to every node: N-1 messages per period. Two leaders detect each
        /// other.
        Heartbeat,
        /// Every follower pings its leader: 2(N-1) messages per period. Two leaders do not detect each other.
        Ping,
    }
}

/// The parameters of failure detection.
pub(super) struct Watch {
    pub(super) detection: Detection,
    /// The time between two heartbeats or pings.
    pub(super) period: Duration,
    /// The range of the timeout after which a silent leader counts as failed.
    pub(super) timeout: Range<Duration>,
}

/// How followers watch their leader, in the elections without terms.
///
/// A node without a vote never campaigns. It follows any leader. If leaders send no heartbeats, it asks the
/// voters which of them leads.
pub(super) trait LeaderWatch: Elector {
    /// "I still lead."
    const HEARTBEAT: Self::Message;
    /// "Do you still lead?"
    const PING: Self::Message;
    /// "I still lead", in answer to a ping.
    const PONG: Self::Message;
    /// Fires when the leader was silent for too long, or the election took too long.
    const PATIENCE: Self::Timer;
    /// Fires when the next heartbeat or ping is due.
    const BEAT: Self::Timer;

    /// The parameters of failure detection.
    fn watch(&self) -> Watch;
    /// The minimum time between two elections that the node starts.
    fn gap(&self) -> Duration;
    /// The members.
    fn voters(&self) -> &Voters;
    /// Makes the node a follower of this leader, or of none yet, outside of any election.
    fn set_follower(&mut self, leader: Option<NodeId>);
    /// Makes the node its own leader.
    fn set_leading(&mut self, me: NodeId);
    /// Forgets the leader.
    fn forget_leader(&mut self);
    /// Whether the node follows or waits for a leader, and takes no part in an election.
    fn is_idle(&self) -> bool;
    /// Whether the node may start an election: it neither leads nor campaigns.
    fn is_free(&self) -> bool {
        self.is_idle()
    }
    /// Starts an election now, or as soon as the minimum time since the last one has passed. Returns true if
    /// it has started one now.
    fn campaign(&mut self, cx: &mut Context<'_, Self>) -> bool;
    /// Tells the other nodes that this one has become leader.
    fn announce(&mut self, cx: &mut Context<'_, Self>);

    /// The node has won an election.
    fn become_leader(&mut self, cx: &mut Context<'_, Self>) {
        self.set_leading(cx.me);
        cx.cancel(Self::PATIENCE);
        self.set_beat(Detection::Heartbeat, cx);
        cx.notify(Notice::Leading { term: 0 });
        self.announce(cx);
    }

    /// Whether the node may start again what it has last started at `begun`. If not, sets the timer to when it may.
    fn may_begin_again(&self, begun: Option<Time>, cx: &mut Context<'_, Self>) -> bool {
        let Some(begun) = begun else { return true };
        let rest = self.gap() - cx.now.since(begun);
        if rest.is_zero() {
            return true;
        }
        cx.set(Self::PATIENCE, rest);
        false
    }

    /// Whether this node has no vote.
    fn is_learner(&self, me: NodeId) -> bool {
        !self.voters().contains(me)
    }

    /// Reacts to a missing leader: a voter campaigns, a learner looks for the new leader.
    fn replace_leader(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_learner(cx.me) {
            self.look_for_leader(cx);
        } else {
            self.campaign(cx);
        }
    }

    /// Gives up the leader. If leaders send no heartbeats, asks all voters which of them leads.
    fn look_for_leader(&mut self, cx: &mut Context<'_, Self>) {
        if self.leader().is_some() {
            self.forget_leader();
            cx.notify(Notice::SteppedDown { term: 0 });
        }
        if self.watch().detection == Detection::Ping {
            for voter in self.voters().others(cx.me) {
                cx.send(voter, Self::PING);
            }
            self.await_leader(cx);
        }
    }

    /// Follows a leader, and starts the timeout for its next sign of life.
    fn follow(&mut self, leader: NodeId, cx: &mut Context<'_, Self>) {
        let is_new = self.leader() != Some(leader);
        self.set_follower(Some(leader));
        self.await_leader(cx);
        if is_new {
            self.set_beat(Detection::Ping, cx);
            cx.notify(Notice::Following { leader, term: 0 });
        }
    }

    /// Campaigns if it may, because a lower node leads or the winner of an election has failed.
    fn object(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_free() {
            self.campaign(cx);
        }
    }

    /// Handles the heartbeat of a leader. A voter accepts only a higher voter as its leader.
    fn on_heartbeat(&mut self, from: NodeId, cx: &mut Context<'_, Self>) {
        if !self.voters().contains(from) {
            return;
        }
        if from < cx.me && !self.is_learner(cx.me) {
            self.object(cx);
        } else if self.leader().is_none_or(|leader| leader <= from) {
            self.follow(from, cx);
        }
    }

    /// Answers a follower that asks whether this node still leads.
    fn on_ping(&self, from: NodeId, cx: &mut Context<'_, Self>) {
        if self.leads() {
            cx.send(from, Self::PONG);
        }
    }

    /// Handles the answer of a leader to a ping.
    fn on_pong(&mut self, from: NodeId, cx: &mut Context<'_, Self>) {
        if self.leader() == Some(from) && self.is_idle() {
            self.await_leader(cx);
        } else if self.leader().is_none() && self.is_learner(cx.me) && self.voters().contains(from) {
            self.follow(from, cx);
        }
    }

    /// Sends the next heartbeat to all, or the next ping to the leader.
    fn beat(&mut self, cx: &mut Context<'_, Self>) {
        match (self.watch().detection, self.leader()) {
            (Detection::Heartbeat, _) if self.leads() => {
                self.set_beat(Detection::Heartbeat, cx);
                for member in self.voters().audience(cx.me) {
                    cx.send(member, Self::HEARTBEAT);
                }
            }
            (Detection::Ping, Some(leader)) if self.is_free() => {
                self.set_beat(Detection::Ping, cx);
                cx.send(leader, Self::PING);
            }
            _ => {}
        }
    }

    /// Sets the timer of the next heartbeat or ping, if the system uses this kind of detection.
    fn set_beat(&self, kind: Detection, cx: &mut Context<'_, Self>) {
        let Watch { detection, period, .. } = self.watch();
        if detection == kind {
            cx.set(Self::BEAT, period);
        }
    }

    /// Starts the timeout for the leader's next sign of life.
    fn await_leader(&self, cx: &mut Context<'_, Self>) {
        cx.set_within(Self::PATIENCE, self.watch().timeout);
    }

    /// Looks for another leader, or campaigns, if the old leader cannot lead the new members.
    fn on_new_members(&mut self, cx: &mut Context<'_, Self>) {
        let leader = self.leader().filter(|leader| self.voters().contains(*leader));
        if self.is_learner(cx.me) {
            if !self.is_idle() || leader.is_none() {
                self.set_follower(None);
                cx.cancel(Self::PATIENCE);
                cx.notify(Notice::SteppedDown { term: 0 });
                self.look_for_leader(cx);
            }
        } else if leader.is_none_or(|leader| leader < cx.me) {
            self.forget_leader();
            self.campaign(cx);
        }
    }

    /// Answers a client.
    fn on_command(&mut self, id: CommandId, command: Command, cx: &mut Context<'_, Self>) {
        let reply = match command {
            Command::WhoLeads => Reply::Leader(self.leader()),
            Command::Campaign => Reply::Campaigning(self.is_free() && self.campaign(cx)),
        };
        cx.reply_now(id, reply);
    }
}
