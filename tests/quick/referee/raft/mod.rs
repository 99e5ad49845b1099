//! The rules of Raft's election that hold both for the election alone and inside the replicated log.
//!
//! Sources: figure 2 and section 5.4.1 of the Raft paper; sections 4.2.3, 6.4 and 9.6 of Ongaro's thesis.

mod ballot;
mod disk;
mod reign;
mod timeouts;

use seedbed_contract::{Input, NodeId, Time};
use seedbed_core_elections::Notice;
use seedbed_core_elections::raft::{Message, Parameters, Position, Raft};

use super::electorate::Electorate;
use super::{Step, Verdict, require};
use crate::situations::Situations;
use ballot::Ballots;
use disk::Disk;
pub(crate) use reign::Reign;
use timeouts::Timeouts;

pub(crate) const SHORTER_LOG: &str = "a candidate's log ends in the voter's last term, and is shorter";
pub(crate) const LONGER_OLDER_LOG: &str =
    "a candidate's log is longer than the voter's, and ends in an older term";
pub(crate) const SHORTER_NEWER_LOG: &str =
    "a candidate's log is shorter than the voter's, and ends in a newer term";
pub(crate) const SECOND_CANDIDATE: &str = "a second candidate asks for a vote that is given";
pub(crate) const RESTART_AFTER_VOTE: &str = "a candidate asks for a vote that was given before a restart";
pub(crate) const STICKY_VOTER: &str = "a candidate asks a voter that has just heard its leader";
pub(crate) const OLD_HEARTBEAT: &str = "a heartbeat of an old term arrives";
pub(crate) const DEPOSED: &str = "a leader hears of a later term";
pub(crate) const ANSWER_OF_OLD_TERM: &str = "a candidate gets a yes of an old term, which would make it win";
pub(crate) const ANSWER_REPEATED: &str = "a candidate gets the same yes twice";
pub(crate) const HALF_OF_THE_VOTES: &str = "exactly half of the voters have said yes to a candidate";
pub(crate) const SHORT_TIMEOUT: &str = "a timeout is in the lowest tenth of its range";
pub(crate) const LONG_TIMEOUT: &str = "a timeout is in the highest tenth of its range";

/// What a node has heard and promised.
pub(crate) struct Election {
    pub(crate) parameters: Parameters,
    pub(crate) disk: Disk,
    /// Set while the node leads.
    pub(crate) reign: Option<Reign>,
    ballots: Ballots,
    timeouts: Timeouts,
    vote: Option<Vote>,
    /// When it last told a leader that it follows. A lease may rely on that, also on a promise of an earlier life.
    followed_at: Option<Time>,
}

/// The latest vote of a node.
#[derive(Clone, Copy)]
struct Vote {
    term: u64,
    candidate: NodeId,
    is_of_earlier_life: bool,
}

/// What the election must know of its node's log and members.
#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'a> {
    pub(crate) log_end: Position,
    pub(crate) electorate: &'a Electorate,
}

impl Election {
    /// A candidate may wait up to `backoff` times as long as the parameters say.
    pub(crate) fn new(parameters: Parameters, backoff: u64) -> Self {
        Self {
            timeouts: Timeouts::new(&parameters, backoff),
            parameters,
            disk: Disk::default(),
            reign: None,
            ballots: Ballots::default(),
            vote: None,
            followed_at: None,
        }
    }

    pub(crate) fn judge(
        &mut self,
        step: &Step<'_, Raft>,
        around: Surroundings<'_>,
        seen: &mut Situations,
    ) -> Verdict {
        if let Input::Start { log } = step.input
            && let Some(record) = log.last()
        {
            require(step.after.term >= record.term, "a node remembers its term after a restart")?;
            let term = record.term;
            self.vote = record.voted_for.map(|candidate| Vote { term, candidate, is_of_earlier_life: true });
            self.followed_at = Some(step.now);
        }
        self.note_request(step, around.log_end, seen);
        judge_term(step, seen)?;
        for (to, message) in step.sent() {
            self.judge_message(step, to, *message, around)?;
        }
        self.disk.judge(step)?;
        self.ballots.judge(step, self.parameters.pre_vote, around.electorate, seen)?;
        self.timeouts.judge(step, around.electorate, seen)?;
        Reign::judge(&mut self.reign, step, around.electorate)
    }

    /// Whether the node must not help to replace its leader now.
    pub(crate) fn is_sticky(&self, step: &Step<'_, Raft>) -> bool {
        let is_recent = |at| step.now.since(at) < self.parameters.timeout_min;
        // Thesis 9.6: with or without stickiness, a node that has a leader refuses a pre-vote.
        let is_poll = matches!(step.heard(), Some((_, Message::RequestPreVote { .. })));
        let applies = self.parameters.stickiness || is_poll && step.before.leader.is_some();
        applies && (step.before.leads || self.followed_at.is_some_and(is_recent))
    }

    pub(crate) fn has_voted_for_another(&self, term: u64, candidate: NodeId) -> bool {
        self.vote.is_some_and(|vote| vote.term == term && vote.candidate != candidate)
    }

    fn judge_message(
        &mut self,
        step: &Step<'_, Raft>,
        to: NodeId,
        message: Message,
        around: Surroundings<'_>,
    ) -> Verdict {
        match message {
            Message::RequestPreVote { term, last }
            | Message::RequestVote { term, last }
            | Message::TakeOver { term, last } => {
                require(last == around.log_end, "a candidate says where its log ends")?;
                require(around.electorate.is_voter(step.me), "only a voter campaigns")?;
                let is_asked_to = matches!(message, Message::TakeOver { .. });
                require(
                    is_asked_to || !self.is_sticky(step),
                    "who has just heard a leader does not campaign",
                )?;
                let receivers = step.receivers(&message);
                require(receivers == around.electorate.other_voters(step.me), "a candidate asks all voters")?;
                if matches!(message, Message::RequestPreVote { .. }) {
                    return require(term == step.after.term + 1, "a poll is about the next term");
                }
                self.cast_vote(step, term, step.me)
            }
            Message::Vote { term, granted: true } if to == step.me => self.cast_vote(step, term, to),
            Message::Vote { term, granted: true } => {
                self.judge_consent(step, to, term, around.log_end)?;
                self.cast_vote(step, term, to)
            }
            Message::PreVote { term, granted: true } => self.judge_consent(step, to, term, around.log_end),
            Message::Vote { term, granted: false } | Message::PreVote { term, granted: false } => {
                require(term == step.after.term, "a refusal names the voter's term")
            }
            Message::HeartbeatAck { term, round } => {
                require(term == step.after.term, "an answer to a heartbeat names the follower's term")?;
                match step.heard() {
                    // The sender may lead again by now, and then counts its rounds from 0 again.
                    Some((_, &Message::Heartbeat { term: sent_in, round: sent })) if sent_in < term => {
                        require(round != sent, "the answer to a heartbeat of an old term confirms no round")
                    }
                    _ => {
                        self.followed_at = Some(step.now);
                        require(step.after.leader == Some(to), "only a follower confirms a round")
                    }
                }
            }
            Message::Heartbeat { .. } => Ok(()),
        }
    }

    /// The node has granted a vote or a pre-vote.
    fn judge_consent(&self, step: &Step<'_, Raft>, to: NodeId, term: u64, log_end: Position) -> Verdict {
        let request = Request::of(step).filter(|request| request.candidate == to && request.term == term);
        let request = request.ok_or("a vote answers a request of the same term")?;
        require(term >= step.before.term, "no vote for a candidate of an old term")?;
        require(is_up_to_date(request.last, log_end), "no vote for a candidate whose log is behind")?;
        require(!self.has_voted_for_another(term, to), "one vote in each term")?;
        require(request.is_take_over || !self.is_sticky(step), "who has just heard a leader does not vote")
    }

    fn cast_vote(&mut self, step: &Step<'_, Raft>, term: u64, candidate: NodeId) -> Verdict {
        require(term == step.after.term, "a node votes in its own term")?;
        require(!self.has_voted_for_another(term, candidate), "one vote in each term")?;
        self.vote = Some(Vote { term, candidate, is_of_earlier_life: false });
        Ok(())
    }

    /// Notes a request that exactly one rule decides, because only there a mistake in that rule shows.
    fn note_request(&self, step: &Step<'_, Raft>, own: Position, seen: &mut Situations) {
        let Some(Request { candidate, term, last, .. }) = Request::of(step) else { return };
        let (is_sticky, is_taken) = (self.is_sticky(step), self.has_voted_for_another(term, candidate));
        let is_open = term > step.before.term && !is_sticky;
        let is_eligible = term >= step.before.term && is_up_to_date(last, own);
        if is_open && last.term == own.term && last.index < own.index {
            seen.insert(SHORTER_LOG);
        } else if is_open && last.term < own.term && last.index > own.index {
            seen.insert(LONGER_OLDER_LOG);
        } else if is_open && last.term > own.term && last.index < own.index {
            seen.insert(SHORTER_NEWER_LOG);
        } else if is_eligible && is_sticky && !is_taken {
            seen.insert(STICKY_VOTER);
        } else if is_eligible && is_taken && !is_sticky && step.before.leader.is_none() {
            let is_of_earlier_life = self.vote.is_some_and(|vote| vote.is_of_earlier_life);
            seen.insert(if is_of_earlier_life { RESTART_AFTER_VOTE } else { SECOND_CANDIDATE });
        }
    }
}

/// A request for a vote or a pre-vote.
pub(crate) struct Request {
    pub(crate) candidate: NodeId,
    pub(crate) term: u64,
    pub(crate) last: Position,
    is_take_over: bool,
}

impl Request {
    pub(crate) fn of(step: &Step<'_, Raft>) -> Option<Self> {
        let (candidate, message) = step.heard()?;
        match *message {
            Message::RequestPreVote { term, last } | Message::RequestVote { term, last } => {
                Some(Self { candidate, term, last, is_take_over: false })
            }
            Message::TakeOver { term, last } => Some(Self { candidate, term, last, is_take_over: true }),
            _ => None,
        }
    }
}

/// The election restriction: the later term wins, and within a term the longer log.
pub(crate) const fn is_up_to_date(candidate: Position, voter: Position) -> bool {
    candidate.term > voter.term || candidate.term == voter.term && candidate.index >= voter.index
}

fn judge_term(step: &Step<'_, Raft>, seen: &mut Situations) -> Verdict {
    let (before, after) = (step.before, step.after);
    require(after.term >= before.term, "the term never falls")?;
    require(!before.leads || !after.leads || after.term == before.term, "a leader leads in one term")?;
    let has_campaigned = step.notices().any(|notice| matches!(notice, Notice::Campaigning { .. }));
    require(!has_campaigned || after.term > before.term, "a campaign begins a new term")?;
    let Some((from, &message)) = step.heard() else { return Ok(()) };
    match message {
        Message::RequestPreVote { .. } => require(after == before, "a poll changes nothing at the voter"),
        Message::PreVote { granted: true, .. } => {
            require(has_campaigned || after == before, "a pre-vote changes nothing until the poll is won")
        }
        // A sticky voter ignores the term.
        Message::RequestVote { .. } => Ok(()),
        Message::Heartbeat { term, .. } if term < before.term => {
            seen.insert(OLD_HEARTBEAT);
            require(after == before, "a heartbeat of an old term changes nothing")
        }
        Message::Heartbeat { term, .. } if term > before.term || !before.leads => require(
            after.term == term && after.leader == Some(from) && !after.leads && !after.is_candidate,
            "a node follows the leader of the latest term",
        ),
        Message::PreVote { term, .. }
        | Message::Vote { term, .. }
        | Message::HeartbeatAck { term, .. }
        | Message::TakeOver { term, .. }
            if term > before.term =>
        {
            if before.leads {
                seen.insert(DEPOSED);
            }
            require(
                after.term == term && after.leader.is_none() && !after.is_candidate,
                "a node that hears of a later term adopts it, and steps down",
            )
        }
        _ => require(after.term == before.term, "only a later term changes the term"),
    }
}
