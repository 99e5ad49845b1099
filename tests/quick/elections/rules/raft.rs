//! The rules of Raft's election as a protocol of its own.
//!
//! The [shared rules](crate::referee::raft) mostly say what a node must not do. Without a log around it, nothing else may
//! hold a node back, so these rules also say what it must do.

use seedbed_contract::{Input, Time};
use seedbed_core_elections::raft::{Config, Message, Position, Raft, Timer};
use seedbed_core_elections::{Command, Elector, Notice};

use super::{Membership, has_begun, judge_reports, standing_of};
use crate::referee::raft::{Election, Request, Surroundings, is_up_to_date};
use crate::referee::{Rules, Standing, Step, Verdict, require};
use crate::situations::Situations;

pub(crate) const NO_QUORUM: &str = "a leader that checks its quorum has lost it";
pub(crate) const LEASE_ENDS: &str = "a leader's lease has run out";
pub(crate) const FULL_DISK: &str = "the disk of a candidate or leader is full";
pub(crate) const VOTE_TAKEN_AWAY: &str = "a candidate or leader loses its right to vote";
pub(crate) const LEARNER_ANSWERS: &str = "a member without a vote answers a leader";

pub(crate) fn new(config: &Config) -> Box<dyn Rules<Raft>> {
    Box::new(RaftRules {
        election: Election::new(config.parameters.clone(), 1),
        membership: Membership::new(&config.voters),
        log_end: Position::default(),
        leads_since: Time::ZERO,
        lease_end: None,
    })
}

struct RaftRules {
    election: Election,
    membership: Membership,
    log_end: Position,
    leads_since: Time,
    /// As of the node's last step.
    lease_end: Option<Time>,
}

impl Rules<Raft> for RaftRules {
    fn standing(&self, state: &Raft) -> Standing {
        standing_of(state)
    }

    fn judge(&mut self, step: &Step<'_, Raft>, state: &Raft, seen: &mut Situations) -> Verdict {
        let has_new_members = self.membership.update(step);
        let (before, after) = (step.before, step.after);
        match step.input {
            Input::Start { log } => {
                let term = log.last().map_or(0, |record| record.term);
                require(after == Standing { term, ..Standing::default() }, "a node starts as a follower")?;
            }
            Input::Message { .. } => self.judge_answer(step, seen)?,
            Input::Timer { timer: Timer::Election } | Input::Command { command: Command::Campaign, .. } => {
                self.judge_initiative(step)?;
            }
            Input::Timer { timer: Timer::Heartbeat } if before.leads => self.judge_quorum(step, seen)?,
            Input::Full { .. } if before.leads || before.is_candidate => {
                seen.insert(FULL_DISK);
                require(!after.leads && !after.is_candidate, "a node whose vote is not on disk steps down")?;
            }
            Input::Members(_) if has_new_members && (before.leads || before.is_candidate) => {
                let is_voter = self.membership.electorate.is_voter(step.me);
                if !is_voter {
                    seen.insert(VOTE_TAKEN_AWAY);
                }
                require((after.leads || after.is_candidate) == is_voter, "only voters lead or campaign")?;
            }
            _ => require(after == before, "a node changes its role only for a reason")?,
        }
        let around = Surroundings { log_end: self.log_end, electorate: &self.membership.electorate };
        self.election.judge(step, around, seen)?;
        judge_reports(step)?;
        self.judge_change_of_role(step, state)?;
        self.judge_claims(step, state)?;
        self.judge_lease(step, state, seen)
    }
}

impl RaftRules {
    /// The node has got a message.
    fn judge_answer(&self, step: &Step<'_, Raft>, seen: &mut Situations) -> Verdict {
        let (before, after) = (step.before, step.after);
        let Some((from, &message)) = step.heard() else { return Ok(()) };
        let answer = step.sent().find(|(to, _)| *to == from).map(|(_, answer)| *answer);
        let mut may_restart_timeout = before.leads;
        match (message, answer) {
            (Message::RequestPreVote { .. }, Some(Message::PreVote { granted, .. })) => {
                require(granted || !self.deserves_vote(step), "a voter says yes unless a rule forbids it")?;
            }
            (Message::RequestVote { term, .. }, Some(Message::Vote { granted, .. })) => {
                require(granted || !self.deserves_vote(step), "a voter says yes unless a rule forbids it")?;
                let is_news = term > before.term && !self.election.is_sticky(step);
                let expected = if is_news { Standing { term, ..Standing::default() } } else { before };
                require(after == expected, "a later term deposes a leader, unless the voter is sticky")?;
                may_restart_timeout |= granted;
            }
            // Only changes of the members without a log can give a term two leaders.
            (Message::Heartbeat { term, .. }, None) if term == before.term && before.leads => {}
            (Message::Heartbeat { term, round }, Some(ack @ Message::HeartbeatAck { .. })) => {
                let is_current = term >= before.term;
                let is_confirmed = ack == Message::HeartbeatAck { term, round };
                require(is_confirmed || !is_current, "a follower confirms the round of its leader")?;
                may_restart_timeout |= is_current;
            }
            (Message::RequestPreVote { .. } | Message::RequestVote { .. } | Message::Heartbeat { .. }, _) => {
                return Err("each request gets its answer");
            }
            _ => {
                if before.leads && !self.membership.electorate.is_voter(from) {
                    seen.insert(LEARNER_ANSWERS);
                }
                let is_yes = matches!(
                    message,
                    Message::PreVote { granted: true, .. } | Message::Vote { granted: true, .. }
                );
                let has_won = is_yes && before.is_candidate && (after.leads || has_begun(step));
                require(has_won || after.term > before.term || after == before, "an answer deposes nobody")?;
                may_restart_timeout |= has_won;
            }
        }
        // Otherwise, a candidate that cannot win would keep all others from campaigning.
        let has_restarted = step.timer(Timer::Election).is_some();
        require(
            may_restart_timeout || !has_restarted,
            "a refused or old message does not restart the timeout",
        )
    }

    fn deserves_vote(&self, step: &Step<'_, Raft>) -> bool {
        let Request { candidate, term, last, .. } = Request::of(step).expect("the step answers a request");
        let is_undecided = term == step.before.term
            && step.before.leader.is_none()
            && !self.election.has_voted_for_another(term, candidate);
        (term > step.before.term || is_undecided)
            && is_up_to_date(last, self.log_end)
            && !self.election.is_sticky(step)
    }

    /// The election timeout has passed, or a client asks for a campaign.
    fn judge_initiative(&self, step: &Step<'_, Raft>) -> Verdict {
        let electorate = &self.membership.electorate;
        let may_begin = electorate.is_voter(step.me) && !step.before.leads && !self.election.is_sticky(step);
        require(has_begun(step) == may_begin, "a voter that misses its leader campaigns, and nobody else")?;
        if may_begin {
            let polls = matches!(step.notices().next(), Some(Notice::Polling { .. }));
            require(polls == self.election.parameters.pre_vote, "a candidate polls first, with pre-vote")?;
            require(step.after.term <= step.before.term + 1, "a campaign is for the next term")?;
            require(step.after.is_candidate, "who campaigns is a candidate")?;
            let asks = step.sent().next().is_some();
            require(asks, "a candidate asks for votes")
        } else if matches!(step.input, Input::Timer { .. }) && !step.before.leads {
            require(step.after.leader.is_none(), "a node forgets a silent leader")
        } else {
            require(step.after == step.before, "a node changes its role only for a reason")
        }
    }

    /// A leader's next round of heartbeats is due.
    fn judge_quorum(&self, step: &Step<'_, Raft>, seen: &mut Situations) -> Verdict {
        let parameters = &self.election.parameters;
        let confirmed = self.election.reign.as_ref().and_then(|reign| reign.confirmed);
        let is_lost = parameters.check_quorum
            && step.now.since(confirmed.unwrap_or(self.leads_since)) >= parameters.timeout_max
            && !self.membership.electorate.is_majority(|voter| voter == step.me);
        if is_lost {
            seen.insert(NO_QUORUM);
        }
        require(step.after.leads != is_lost, "a leader steps down exactly when its quorum has been silent")?;
        if is_lost { Ok(()) } else { self.require_heartbeats(step) }
    }

    fn require_heartbeats(&self, step: &Step<'_, Raft>) -> Verdict {
        let first =
            step.sent().map(|(_, message)| message).find(|it| matches!(it, Message::Heartbeat { .. }));
        let receivers = first.map_or_else(Vec::new, |heartbeat| step.receivers(heartbeat));
        let members = self.membership.electorate.other_members(step.me);
        require(receivers == members, "a leader sends its heartbeat to all members")
    }

    fn judge_change_of_role(&mut self, step: &Step<'_, Raft>, state: &Raft) -> Verdict {
        let (before, after) = (step.before, step.after);
        if after.leads && !before.leads {
            self.leads_since = step.now;
            self.require_heartbeats(step)?;
        }
        let is_idle = |standing: Standing| standing.leader.is_none() && !standing.is_candidate;
        let is_reported = step.notices().any(|notice| *notice == Notice::SteppedDown { term: after.term });
        require(is_reported == (is_idle(after) && !is_idle(before)), "a node reports that it steps down")?;

        // With `log_lag`, a leader writes that number of entries, and each follower gets some of them.
        let written = u64::from(self.election.parameters.log_lag);
        let has_new_leader =
            after.leader.is_some() && (after.leader, after.term) != (before.leader, before.term);
        let end = state.log_end();
        let is_expected = match written > 0 && has_new_leader {
            true if after.leads => end == Position { term: after.term, index: written },
            true => end.term == after.term && end.index <= written,
            false => end == self.log_end,
        };
        self.log_end = end;
        require(is_expected, "a log changes with each new leader, and only then")
    }

    /// A protocol around the election asks a leader who still follows it, also after a pause in which no timer has fired.
    fn judge_claims(&self, step: &Step<'_, Raft>, state: &Raft) -> Verdict {
        let Some(reign) = &self.election.reign else {
            return require(!state.is_followed(step.now), "only a leader is followed");
        };
        let parameters = &self.election.parameters;
        for now in [step.now, step.now + parameters.timeout_max] {
            let is_recent = |at: Time| now.since(at) < parameters.timeout_max;
            require(
                state.is_new_leader(now) == is_recent(self.leads_since),
                "a leader is new for one timeout",
            )?;
            if let Some((from, _)) = step.heard().filter(|(from, _)| *from != step.me) {
                let is_heard = reign.answered.get(&from).copied().is_some_and(is_recent);
                require(state.hears(from, now) == is_heard, "a leader knows who has answered it lately")?;
            }
            // Without the check of its quorum, a leader need not count answers.
            if parameters.check_quorum {
                let is_followed = self.membership.electorate.voters == [step.me]
                    || is_recent(reign.confirmed.unwrap_or(self.leads_since));
                require(
                    state.is_followed(now) == is_followed,
                    "a leader knows whether a majority follows it",
                )?;
            }
        }
        Ok(())
    }

    fn judge_lease(&mut self, step: &Step<'_, Raft>, state: &Raft, seen: &mut Situations) -> Verdict {
        let end = self.election.reign.as_ref().and_then(|reign| reign.lease_end(&self.election.parameters));
        let end_before = std::mem::replace(&mut self.lease_end, end);
        let Some(end) = end else {
            return require(!state.holds_lease(step.now), "a lease needs the answers of a majority");
        };
        require(
            !state.holds_lease(end.max(step.now)),
            "a lease ends before a voter may elect another leader",
        )?;
        if end <= step.now {
            seen.insert(LEASE_ENDS);
            return Ok(());
        }
        // A lone leader sends no heartbeats that could renew its lease.
        if self.membership.electorate.is_alone(step.me) || matches!(step.input, Input::Members(_)) {
            return Ok(());
        }
        require(state.holds_lease(Time(end.0 - 1)), "the answers of a majority give a lease")?;
        let is_reported = step.notices().any(|notice| matches!(notice, Notice::Leased { .. }));
        require(is_reported == end_before.is_none_or(|end| end <= step.now), "a leader reports a new lease")
    }
}
