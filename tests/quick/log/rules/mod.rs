//! The rules of the replicated log, for the [referee](crate::referee): those of its election, and those of figure 2 of the Raft
//! paper for followers and leaders.

mod follower;
mod leader;

use std::collections::VecDeque;

use seedbed_contract::{Effect, EffectOf, Input, InputOf, Machine, Protocol};
use seedbed_core_elections::raft::{self, Position, Raft};
use seedbed_core_log::{Config, Group, Membership, Message, Notice, Record, Timer};

use crate::referee::electorate::Electorate;
use crate::referee::raft::{Election, Surroundings, is_up_to_date};
use crate::referee::{Rules, Standing, Step, Verdict, require};
use crate::situations::Situations;
use follower::Follower;
use leader::Leader;

pub(crate) use follower::{CONFLICT, LATE_APPEND, MISMATCH, OLD_APPEND, SNAPSHOT};
pub(crate) use leader::{
    EARLY_READ, HALF_OF_A_JOINT_QUORUM, OLD_ACKNOWLEDGEMENT, OLD_ENTRIES, UNCONFIRMED_READ,
};

pub(crate) const ASKED_AFTER_START: &str = "a node is asked for a vote before it trusts its disk";
pub(crate) const FORMER_VOTER: &str = "a candidate asks a node that has no vote by its own log";
pub(crate) const TAKE_OVER: &str = "a leader asks another node to take over";

/// A candidate whose votes keep coming late waits N times as long.
const BACKOFF: u64 = 4;

pub(crate) fn new<M: Machine>(config: &Config<M::Rules>) -> Box<dyn Rules<Group<M>>> {
    let log = &config.parameters;
    let parameters = raft::Parameters {
        heartbeat: log.heartbeat,
        timeout_min: log.timeout_min,
        timeout_max: log.timeout_max,
        pre_vote: true,
        stickiness: true,
        lease: log.lease,
        drift_ppm: log.drift_ppm,
        ..raft::Parameters::default()
    };
    Box::new(LogRules {
        election: Election::new(parameters, BACKOFF),
        follower: Follower::default(),
        leader: Leader::default(),
        members: Membership::default(),
        electorate: Electorate::default(),
        committed: 0,
        takes_part: false,
        spent_term: None,
        heard_commit: Position::default(),
    })
}

struct LogRules {
    election: Election,
    follower: Follower,
    leader: Leader,
    /// The members before the step, and the same as an electorate.
    members: Membership,
    electorate: Electorate,
    /// The commit index before the step.
    committed: u64,
    /// False from a start until the other voters have told the node what its disk may have lost.
    takes_part: bool,
    /// A term that they have told it. It may have voted in that term.
    spent_term: Option<u64>,
    /// The latest commit that a message of the election has named.
    heard_commit: Position,
}

/// The commit index before and after a step.
#[derive(Clone, Copy)]
struct Commit {
    before: u64,
    after: u64,
}

impl<M: Machine> Rules<Group<M>> for LogRules {
    fn standing(&self, state: &Group<M>) -> Standing {
        Standing {
            term: state.term(),
            leader: state.leader(),
            leads: state.leads(),
            is_candidate: state.role() == "candidate",
        }
    }

    fn judge(&mut self, step: &Step<'_, Group<M>>, state: &Group<M>, seen: &mut Situations) -> Verdict {
        require(state.halted().is_none(), "no replica halts")?;
        if let Input::Start { .. } = step.input {
            self.adopt(state.members());
            self.committed = state.commit_index();
            self.takes_part = self.electorate.other_voters(step.me).is_empty();
        }
        let commit = Commit { before: self.committed, after: state.commit_index() };
        self.judge_election(step, seen)?;
        self.judge_caution(step, state.is_recovering(), seen)?;
        self.follower.judge(step, commit, seen)?;
        self.leader.judge(step, commit, &self.election, &self.electorate, seen)?;
        self.committed = commit.after;
        self.adopt(state.members());
        Ok(())
    }
}

impl LogRules {
    fn adopt(&mut self, members: &Membership) {
        if *members != self.members {
            self.members = members.clone();
            self.electorate = Electorate {
                voters: members.voters.iter().copied().collect(),
                outgoing: members.outgoing.iter().copied().collect(),
                learners: members.learners.iter().copied().collect(),
            };
        }
    }

    fn judge_election<M: Machine>(&mut self, step: &Step<'_, Group<M>>, seen: &mut Situations) -> Verdict {
        let mut log_end = None;
        for effect in step.effects {
            match effect {
                Effect::Send { message: Message::Election { tip, .. }, .. } => {
                    log_end = log_end.or(Some(tip.last))
                }
                Effect::Send { message: Message::Kept(_), durable, .. } => {
                    require(*durable, "a node learns of a sync only after it")?;
                }
                Effect::Send { message: Message::TakeOver { .. }, .. } => {
                    seen.insert(TAKE_OVER);
                    require(!step.after.leads, "a leader gives up its lease before another may take over")?;
                }
                _ => {}
            }
        }
        if let Some((_, Message::Kept(record))) = step.heard() {
            self.election.disk.synced = Some(*record);
        }
        let input = election_input(step);
        let effects: VecDeque<_> = step.effects.iter().filter_map(election_effect::<M>).collect();
        let &Step { me, now, before, after, .. } = step;
        // A step that sends no message of the election neither asks for a vote nor gives one. A node that has lost its vote need
        // not defend the entries for which it did not count.
        let log_end = log_end.filter(|_| self.electorate.is_voter(me)).unwrap_or_default();
        let around = Surroundings { log_end, electorate: &self.electorate };
        self.election.judge(&Step { me, now, input: &input, effects: &effects, before, after }, around, seen)
    }

    /// What the log adds to the paper, because a disk may be empty or an old copy.
    fn judge_caution<M: Machine>(
        &mut self,
        step: &Step<'_, Group<M>>,
        is_recovering: bool,
        seen: &mut Situations,
    ) -> Verdict {
        let mut candidate_end = None;
        match step.heard() {
            Some((_, &Message::Seen { term, .. }))
                if !self.takes_part && step.after.term > step.before.term =>
            {
                self.spent_term = Some(term);
            }
            Some((_, Message::Election { message, tip })) => {
                self.heard_commit = self.heard_commit.max(tip.committed);
                candidate_end = Some(tip.last);
                if !self.takes_part && matches!(message, raft::Message::RequestPreVote { .. }) {
                    seen.insert(ASKED_AFTER_START);
                }
                if !self.electorate.is_voter(step.me)
                    && matches!(message, raft::Message::RequestPreVote { .. })
                {
                    seen.insert(FORMER_VOTER);
                }
            }
            _ => {}
        }
        self.takes_part |= step.notices().any(|notice| *notice == Notice::Back);
        for (to, message) in step.sent() {
            let is_promise = match *message {
                Message::Election { message: raft::Message::Vote { term, granted }, .. } if to != step.me => {
                    let has_commits = candidate_end.is_some_and(|end| is_up_to_date(end, self.heard_commit));
                    require(!granted || has_commits, "no vote for a candidate that lacks a known commit")?;
                    require(!granted || self.spent_term != Some(term), "no vote in a term before the start")?;
                    granted
                }
                Message::Election { message: raft::Message::PreVote { granted, .. }, .. } => granted,
                Message::Election { .. } => true,
                Message::Appended { counts, .. } => counts,
                _ => false,
            };
            // If no majority has whole disks, a node that recovers must vote: nobody else could lead it to its entries.
            let is_excused = is_recovering && matches!(message, Message::Election { .. });
            require(
                self.takes_part || !is_promise || is_excused,
                "a node promises nothing until it trusts its disk",
            )?;
        }
        Ok(())
    }
}

/// The input of a step as an input of the election.
fn election_input<M: Machine>(step: &Step<'_, Group<M>>) -> InputOf<Raft> {
    match *step.input {
        Input::Start { ref log } => Input::Start { log: log.iter().filter_map(vote_of).collect() },
        Input::Message { from, message: Message::Election { message, .. }, .. } => {
            Input::Message { from, message, blob: None }
        }
        Input::Timer { timer: Timer::Election(timer) } => Input::Timer { timer },
        Input::Full { .. } => Input::Full { record: raft::Record::default() },
        // No rule of the election looks at this input, so it stands for all that concern only the log.
        _ => Input::Link { peer: step.me, up: true },
    }
}

/// An effect as an effect of the election, if it is one.
fn election_effect<M: Machine>(effect: &EffectOf<Group<M>>) -> Option<EffectOf<Raft>> {
    Some(match *effect {
        Effect::Send { to, durable, message: Message::Election { message, .. }, .. } => {
            Effect::Send { to, durable, message, blob: None }
        }
        Effect::SetTimer { timer: Timer::Election(timer), after } => Effect::SetTimer { timer, after },
        Effect::CancelTimer { timer: Timer::Election(timer) } => Effect::CancelTimer { timer },
        Effect::Persist { tag, ref record } => Effect::Persist { tag, record: vote_of(record)? },
        Effect::Checkpoint { tag, ref records } => {
            Effect::Checkpoint { tag, records: vec![vote_of(records.last()?)?] }
        }
        Effect::Notify { notice: Notice::Election(notice) } => Effect::Notify { notice },
        _ => return None,
    })
}

const fn vote_of<E>(record: &Record<E>) -> Option<raft::Record> {
    match record {
        Record::Vote(vote) => Some(*vote),
        _ => None,
    }
}
