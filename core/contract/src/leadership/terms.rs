//! Counts terms and split votes.
//!
//! A term begins with its first campaign, so a poll of pre-vote begins none. It is *finished* once it has a leader, or once another
//! term has begun after it and no node is a candidate in it any more. A *split vote* is a finished term with several candidates and
//! no leader. Terms are judged at the end of the run, because a node that is cut off runs ahead through terms that the others win later.

use crate::ordered::OrderedMap;
use crate::{Findings, Metric, NodeId, Time};

/// The terms of a run.
#[derive(Clone, Debug, Default)]
pub struct Terms {
    /// Terms that began before this time are left out.
    pub measured_from: Time,
    /// All terms, in the order of their beginning.
    all: Vec<Term>,
    /// The index in `all` of the latest term with each number. A number returns if nodes lose their disks.
    latest: OrderedMap<u64, usize>,
    /// How many terms had begun when a node last started with a lost disk.
    forgotten: OrderedMap<NodeId, usize>,
    /// The greatest index in `all` of a term with a leader.
    last_won: usize,
}

#[derive(Clone, Copy, Debug)]
struct Term {
    number: u64,
    began: Time,
    first_candidate: NodeId,
    has_rivals: bool,
    has_leader: bool,
}

impl Terms {
    /// The metrics of terms and split votes.
    pub const METRICS: &[Metric] = &[
        Metric::total("terms", "", "terms in which a node campaigned; a poll of pre-vote begins none"),
        Metric::number(
            "terms_per_election",
            "",
            "finished terms for each term that has a leader; censored if none of them has one",
        ),
        Metric::number(
            "split_vote_rate",
            "",
            "share of the finished terms that had several candidates and no leader; empty if no term has finished",
        ),
    ];

    /// Notes that a node has become a candidate in the term with this number.
    pub fn note_campaign(&mut self, candidate: NodeId, number: u64, now: Time) {
        // A node that has lost its disk counts from an earlier number again. It does not take part in the old terms of those numbers.
        let forgotten = self.forgotten.get(&candidate).copied().unwrap_or(0);
        match self.latest.get(&number) {
            Some(&index) if index >= forgotten => {
                let term = &mut self.all[index];
                // A lagging node may campaign in a term whose election a later term has decided.
                term.has_rivals |= term.first_candidate != candidate && index >= self.last_won;
            }
            _ => {
                self.latest.insert(number, self.all.len());
                let first_candidate = candidate;
                self.all.push(Term {
                    number,
                    began: now,
                    first_candidate,
                    has_rivals: false,
                    has_leader: false,
                });
            }
        }
    }

    /// Notes that a node has become leader in the term with this number.
    pub fn note_victory(&mut self, number: u64) {
        if let Some(&index) = self.latest.get(&number) {
            self.all[index].has_leader = true;
            self.last_won = self.last_won.max(index);
        }
    }

    /// Notes that a node has started with an empty disk, or with an old copy.
    pub fn note_lost_disk(&mut self, node: NodeId) {
        self.forgotten.insert(node, self.all.len());
    }

    /// Sets the metrics. `contested` has the terms of the nodes that are candidates at the end of the run.
    pub fn report(&self, contested: &[u64], findings: &mut Findings) {
        let (mut begun, mut finished, mut won, mut split) = (0_u32, 0_u32, 0_u32, 0_u32);
        for (index, term) in self.all.iter().enumerate() {
            if term.began < self.measured_from {
                continue;
            }
            begun += 1;
            let is_last = index + 1 == self.all.len();
            let is_contested =
                contested.contains(&term.number) && self.latest.get(&term.number) == Some(&index);
            if term.has_leader {
                finished += 1;
                won += 1;
            } else if !is_last && !is_contested {
                finished += 1;
                split += u32::from(term.has_rivals);
            }
        }
        findings.number("terms", begun.into());
        findings.ratio("split_vote_rate", split.into(), finished.into());
        findings.ratio("terms_per_election", finished.into(), won.into());
        if won == 0 && finished > 0 {
            // The election needs at least one more term.
            findings.unfinished("terms_per_election", f64::from(finished + 1));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    enum Event {
        /// A node and its term.
        Campaign(u32, u64),
        Victory(u64),
        LostDisk(u32),
        EndOfWarmUp,
    }
    use Event::{Campaign, EndOfWarmUp, LostDisk, Victory};

    fn findings(events: &[Event], contested: &[u64]) -> Findings {
        let mut terms = Terms::default();
        for (now, event) in (0..).map(Time).zip(events) {
            match *event {
                Campaign(node, term) => terms.note_campaign(NodeId(node), term, now),
                Victory(term) => terms.note_victory(term),
                LostDisk(node) => terms.note_lost_disk(NodeId(node)),
                EndOfWarmUp => terms.measured_from = now,
            }
        }
        let mut findings = Findings::default();
        terms.report(contested, &mut findings);
        findings
    }

    #[track_caller]
    fn assert_figures(findings: &Findings, terms: f64, per_election: Option<f64>, split_rate: Option<f64>) {
        let figures = ["terms", "terms_per_election", "split_vote_rate"]
            .map(|name| findings.numbers.get(name).copied());
        assert_eq!(figures, [Some(terms), per_election, split_rate]);
    }

    #[test]
    fn rivals_split_the_vote_only_if_none_of_them_wins() {
        let events = [Campaign(0, 1), Campaign(1, 1), Campaign(0, 2), Campaign(1, 2), Victory(2)];
        assert_figures(&findings(&events, &[]), 2.0, Some(2.0), Some(0.5));
    }

    #[test]
    fn a_lone_candidate_splits_no_vote() {
        // A crash before the sync lets the node campaign twice in term 2.
        let events =
            [Campaign(0, 1), Victory(1), Campaign(2, 2), Campaign(2, 2), Campaign(2, 3), Campaign(2, 4)];
        assert_figures(&findings(&events, &[4]), 4.0, Some(3.0), Some(0.0));
    }

    #[test]
    fn a_lagging_node_is_no_rival_once_a_later_term_has_a_leader() {
        let events = [Campaign(0, 1), Campaign(0, 2), Victory(2), Campaign(1, 1)];
        assert_figures(&findings(&events, &[]), 2.0, Some(2.0), Some(0.0));
    }

    #[test]
    fn a_term_that_a_lone_candidate_has_left_can_still_be_won() {
        let events = [Campaign(2, 1), Campaign(2, 2), Campaign(0, 1), Victory(1)];
        assert_figures(&findings(&events, &[2]), 2.0, Some(1.0), Some(0.0));
        assert_figures(&findings(&events[..3], &[1, 2]), 2.0, None, None);
    }

    #[test]
    fn without_a_finished_term_there_is_no_rate() {
        assert_figures(&findings(&[], &[]), 0.0, None, None);
        let undecided = findings(&[Campaign(0, 1), Campaign(1, 1)], &[]);
        assert_figures(&undecided, 1.0, None, None);
        assert!(undecided.unfinished.is_empty());
    }

    #[test]
    fn an_election_without_an_end_is_censored() {
        let events = [Campaign(0, 1), Campaign(1, 1), Campaign(0, 2), Campaign(1, 2), Campaign(0, 3)];
        let findings = findings(&events, &[3]);
        assert_figures(&findings, 3.0, None, Some(1.0));
        assert_eq!(findings.unfinished["terms_per_election"], [3.0]);
    }

    #[test]
    fn a_term_that_began_in_the_warm_up_is_left_out() {
        let events = [Campaign(0, 1), EndOfWarmUp, Campaign(1, 1), Campaign(0, 2), Victory(2)];
        assert_figures(&findings(&events, &[]), 1.0, Some(1.0), Some(0.0));
    }

    #[test]
    fn numbers_that_return_after_lost_disks_are_new_terms() {
        let events = [
            Campaign(0, 1),
            Victory(1),
            LostDisk(0),
            LostDisk(1),
            Campaign(0, 1),
            Campaign(1, 1),
            Campaign(1, 2),
            Victory(2),
        ];
        assert_figures(&findings(&events, &[]), 3.0, Some(1.5), Some(1.0 / 3.0));
    }
}
