//! How an election ends after the first link failure.

use super::Leader;
use crate::Time;

/// The effective leaders since the first link failure.
#[derive(Clone, Debug)]
pub(super) struct Trial {
    pub(super) cut: Time,
    pub(super) before: Option<Leader>,
    pub(super) changes: Vec<(Time, Option<Leader>)>,
    pub(super) is_over: bool,
}

impl Trial {
    /// Notes the effective leader. Of several in one instant, only the last one counts.
    pub(super) fn change(&mut self, now: Time, leader: Option<Leader>) {
        self.changes.pop_if(|(at, _)| *at == now);
        if self.leader() != leader {
            self.changes.push((now, leader));
        }
    }

    /// Ends the trial. Healing restarts and resumes nodes before the probe hears of it. What that changes is no part of the trial.
    pub(super) fn end(&mut self, now: Time) {
        self.changes.pop_if(|(at, _)| *at == now);
        self.is_over = true;
    }

    /// The effective leader after the last change.
    pub(super) fn leader(&self) -> Option<Leader> {
        self.changes.last().map_or(self.before, |&(_, leader)| leader)
    }

    /// Whether nothing has changed in the second half of the time.
    pub(super) fn is_settled(&self, end: Time) -> bool {
        self.changes.last().is_none_or(|(at, _)| at.0 <= self.cut.0.midpoint(end.0))
    }

    /// What follows the first link failure: `stable`, `live`, `stuck` or `unstable`. See the metric `outcome`.
    pub(super) fn outcome(&self, end: Time) -> &'static str {
        let half = Time(self.cut.0.midpoint(end.0));
        let early = self.changes.iter().take_while(|(at, _)| *at <= half);
        let settled = early.last().map_or(self.before, |&(_, leader)| leader);
        match (self.is_settled(end), settled) {
            (true, Some(_)) if self.changes.is_empty() => "stable",
            (true, Some(_)) => "live",
            (true, None) => "stuck",
            (false, _) => "unstable",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;

    fn outcome(before: Option<Leader>, changes: &[(u64, Option<Leader>)]) -> &'static str {
        let changes = changes.iter().map(|&(at, leader)| (Time(at), leader)).collect();
        Trial { cut: Time(100), before, changes, is_over: false }.outcome(Time(200))
    }

    #[test]
    fn outcomes_are_judged_by_the_second_half() {
        let (a, b) = (Some((NodeId(0), 1)), Some((NodeId(1), 2)));
        assert_eq!(outcome(a, &[]), "stable");
        assert_eq!(outcome(None, &[]), "stuck");
        assert_eq!(outcome(a, &[(110, None)]), "stuck");
        assert_eq!(outcome(a, &[(110, None), (150, b)]), "live");
        assert_eq!(outcome(a, &[(110, None), (151, b)]), "unstable");
        assert_eq!(outcome(a, &[(110, b), (199, None)]), "unstable");
    }
}
