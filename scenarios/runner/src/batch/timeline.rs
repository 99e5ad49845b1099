//! What the nodes of one run were and which faults lasted when, for timelines.

use std::cell::LazyCell;

use std::collections::BTreeSet;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Ending, NodeId};
use seedbed_reports as reports;
use seedbed_sim::fault::Action;
use seedbed_sort::ColdSort;

use super::{seconds, thinning};
use crate::common::run_outcome::RunOutcome;
use crate::execution::ready::Ready;
use crate::experiment::server_figures::shown_series_name;
use crate::scenario::Cluster;

/// A Gantt chart has no room for more idle nodes than this.
const IDLE_NODES_MAX: usize = 200;

/// The timeline of one run.
pub(crate) struct Timeline<'a> {
    pub(crate) point: u32,
    pub(crate) seed: u64,
    pub(crate) cluster: &'a Cluster,
    /// The maximum number of stretches, and of faults, that are kept.
    pub(super) rows_max: usize,
}

impl Timeline<'_> {
    /// What the nodes were. If any has a state, each idle node gets a span without state and length, so that it has a lane.
    pub(crate) fn spans(&self, outcome: &RunOutcome) -> Vec<reports::Span> {
        if self.rows_max == 0 || outcome.findings.spans.is_empty() {
            return Vec::new();
        }
        let busy: BTreeSet<NodeId> = outcome.findings.spans.iter().map(|span| span.node).collect();
        let idle =
            self.nodes().filter(|node| !busy.contains(node)).take(self.rows_max).map(|node| reports::Span {
                point: self.point,
                seed: self.seed,
                lane: self.cluster.name(node),
                state: String::new(),
                from_s: 0.0,
                to_s: 0.0,
            });
        let spans = outcome.findings.spans.iter().take(self.rows_max);
        spans
            .map(|span| reports::Span {
                point: self.point,
                seed: self.seed,
                lane: self.cluster.name(span.node),
                state: span.state.into(),
                from_s: seconds(span.from),
                to_s: seconds(span.to),
            })
            .chain(idle)
            .collect()
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> {
        (0..self.cluster.nodes).map(NodeId)
    }

    /// What ran where: as much as there is room for.
    pub(super) fn bars(&self, outcome: &RunOutcome, ready: &dyn Ready, bars_max: usize) -> Vec<reports::Bar> {
        let names = LazyCell::new(|| ready.names_of_bar_groups());
        let bars = outcome.findings.bars.iter().take(bars_max);
        bars.map(|bar| reports::Bar {
            point: self.point,
            seed: self.seed,
            node: self.cluster.name(bar.node),
            lane: bar.lane,
            from_s: seconds(bar.from),
            to_s: seconds(bar.to),
            label: bar.label.clone(),
            group: names.get(&bar.group).unwrap_or(&bar.group).clone(),
            end: ending(bar.end),
        })
        .collect()
    }

    /// The nodes on which something could run, as they were told of. If there are any, the others follow without lanes.
    pub(super) fn bar_nodes(&self, outcome: &RunOutcome, nodes_max: usize) -> Vec<reports::BarNode> {
        let told = &outcome.findings.bar_nodes;
        let row = |node: NodeId, lanes, bars| reports::BarNode {
            point: self.point,
            seed: self.seed,
            node: self.cluster.name(node),
            lanes,
            bars,
        };
        let mut nodes: Vec<_> = told.iter().collect();
        nodes.cold_sort_by_key(|(_, node)| node.place);
        let busy = nodes.into_iter().map(|(id, node)| row(*id, node.lanes, node.bars));
        let idle = self.nodes().take_while(|_| !told.is_empty()).filter(|node| !told.contains_key(node));
        busy.chain(idle.take(IDLE_NODES_MAX).map(|node| row(node, 0, 0))).take(nodes_max).collect()
    }

    /// How numbers change over time, each in at most `changes_max` rows.
    pub(crate) fn series(&self, outcome: &RunOutcome, changes_max: usize) -> Vec<reports::Series> {
        let mut rows = Vec::new();
        for (name, changes) in &outcome.findings.series {
            let finite = changes.iter().filter(|(_, value)| value.is_finite());
            let kept = thinning::downsample_series(
                finite.map(|&(at, value)| (seconds(at), value)).collect(),
                changes_max,
            );
            rows.extend(kept.into_iter().map(|(t_s, value)| reports::Series {
                point: self.point,
                seed: self.seed,
                name: shown_series_name(name).into(),
                t_s,
                value,
            }));
        }
        rows
    }

    pub(crate) fn faults(&self, outcome: &RunOutcome) -> Vec<reports::Fault> {
        let mut rows: Vec<reports::Fault> = Vec::new();
        let mut open: OrderedMap<OpenFault, Vec<usize>> = OrderedMap::new();
        // Whatever still lasts is healed then.
        let end = seconds(outcome.healed.unwrap_or(outcome.end));
        for timed in outcome.faults.iter().take(self.rows_max) {
            let at = seconds(timed.at);
            let (begins, ends) = meaning(&timed.action);
            for row in ends.and_then(|ends| open.remove(&ends)).into_iter().flatten() {
                rows[row].to_s = at;
            }
            let is_end_only = begins.is_none() && ends.is_some();
            if is_end_only {
                continue;
            }
            let until = match (&timed.action, begins) {
                (Action::DiskStall { lasts, .. }, _) => (at + lasts.as_secs_f64()).min(end),
                (Action::Misbehave { .. } | Action::Leave { .. }, _) => seconds(outcome.end),
                (_, Some(_)) => end,
                _ => at,
            };
            if let Some(begins) = begins {
                open.entry(begins).or_default().push(rows.len());
            }
            rows.push(reports::Fault {
                point: self.point,
                seed: self.seed,
                kind: timed.action.kind().into(),
                target: self.target(&timed.action),
                from_s: at,
                to_s: until,
            });
        }
        rows
    }

    fn target(&self, action: &Action) -> String {
        match action {
            Action::Disturb { from, to, .. } => format!("{} to {}", self.names(from), self.names(to)),
            action => action.node().map_or_else(String::new, |node| self.cluster.name(node)),
        }
    }

    fn names(&self, nodes: &[NodeId]) -> String {
        if nodes.len() > 1 && nodes.iter().map(|node| node.0).eq(0..self.cluster.nodes) {
            return "all".into();
        }
        let shown: Vec<String> = nodes.iter().take(5).map(|node| self.cluster.name(*node)).collect();
        let more = if nodes.len() > 5 { format!("+{}", nodes.len() - 5) } else { String::new() };
        format!("{}{more}", shown.join("+"))
    }
}

fn ending(end: Ending) -> reports::Ending {
    match end {
        Ending::Done => reports::Ending::Done,
        Ending::Failed => reports::Ending::Failed,
        Ending::Lost => reports::Ending::Lost,
        Ending::Stopped => reports::Ending::Stopped,
        Ending::Running => reports::Ending::Running,
    }
}

/// What a fault that lasts is known by until it ends.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum OpenFault {
    Crash(NodeId),
    Pause(NodeId),
    Links(u64),
    Full(NodeId),
    Drift(NodeId),
    Restore(NodeId),
    Misbehaviour(u64, NodeId),
    /// Nothing ends it.
    Left(NodeId),
}

/// What an action begins and what it ends.
fn meaning(action: &Action) -> (Option<OpenFault>, Option<OpenFault>) {
    match *action {
        Action::Crash { node, .. } => (Some(OpenFault::Crash(node)), None),
        Action::Restart { node } => (None, Some(OpenFault::Crash(node))),
        Action::Pause { node } => (Some(OpenFault::Pause(node)), None),
        Action::Resume { node } => (None, Some(OpenFault::Pause(node))),
        Action::Disturb { number, .. } => (Some(OpenFault::Links(number)), None),
        Action::Calm { number } => (None, Some(OpenFault::Links(number))),
        Action::DiskFull { node, full: true } => (Some(OpenFault::Full(node)), None),
        Action::DiskFull { node, full: false } => (None, Some(OpenFault::Full(node))),
        Action::ClockDrift { node, ppb: 0 } => (None, Some(OpenFault::Drift(node))),
        Action::ClockDrift { node, .. } => (Some(OpenFault::Drift(node)), Some(OpenFault::Drift(node))),
        Action::DiskCopy { node } | Action::DiskCopyByHand { node } => (Some(OpenFault::Restore(node)), None),
        Action::DiskRestore { node } => (None, Some(OpenFault::Restore(node))),
        Action::Misbehave { number, node, .. } => (Some(OpenFault::Misbehaviour(number, node)), None),
        Action::Behave { number, node } => (None, Some(OpenFault::Misbehaviour(number, node))),
        Action::Leave { node, .. } => (Some(OpenFault::Left(node)), None),
        _ => (None, None),
    }
}

#[cfg(test)]
mod tests {
    use seedbed_sim::Loss;
    use seedbed_sim::fault::Timed;

    use seedbed_contract::Time;

    use super::*;

    #[test]
    fn a_fault_lasts_until_it_is_ended_or_healed_or_the_run_is_over() {
        let at = |secs: u64| Time(secs * 1_000_000_000);
        let timed = |secs, action| Timed { at: at(secs), action };
        let crash = |node| Action::Crash { node: NodeId(node), loss: Loss::Unsynced };
        let outcome = RunOutcome {
            faults: vec![
                timed(1, crash(0)),
                timed(2, crash(1)),
                timed(3, Action::Restart { node: NodeId(0) }),
                timed(4, Action::ClockJump { node: NodeId(2), by: 5 }),
            ],
            end: at(10),
            ..RunOutcome::default()
        };
        let lasted = |outcome: &RunOutcome| -> Vec<_> {
            let timeline = Timeline { point: 0, seed: 0, cluster: &Cluster::default(), rows_max: 100 };
            timeline.faults(outcome).into_iter().map(|row| (row.kind, row.from_s, row.to_s)).collect()
        };
        let expected = |end| {
            let kinds = [("crash", 1.0, 3.0), ("crash", 2.0, end), ("clock-jump", 4.0, 4.0)];
            kinds.map(|(kind, from, to)| (kind.to_owned(), from, to))
        };
        assert_eq!(lasted(&outcome), expected(10.0));
        assert_eq!(lasted(&RunOutcome { healed: Some(at(8)), ..outcome }), expected(8.0));
    }
}
