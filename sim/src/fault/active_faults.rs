//! Lets the faults of one node add up: it is down, paused or full while any such fault covers it.
//!
//! Engines know nothing of this. Each action keeps its plain meaning, and the schedule leaves out the ends that come too early. So the
//! list of a run's actions repeats that run.

use std::collections::BTreeMap;

use seedbed_contract::{NodeId, Time};

use super::targets::Targets;
use super::{Action, end_of};
use crate::disk::Loss;

/// The faults of nodes that have begun and not ended.
#[derive(Clone, Debug, Default)]
pub(super) struct ActiveFaults {
    /// When the last fault of each state ends.
    until: BTreeMap<State, Time>,
    /// In the order of their beginnings. The last one sets the rate.
    drifts: BTreeMap<NodeId, Vec<Drift>>,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum State {
    Down(NodeId),
    Paused(NodeId),
    Full(NodeId),
}

#[derive(Clone, Copy, Debug)]
struct Drift {
    ppb: i64,
    until: Time,
}

impl ActiveFaults {
    /// Notes a fault that lasts until this time, and appends what the engine must do now.
    pub(super) fn begin(
        &mut self,
        action: &Action,
        until: Time,
        targets: &Targets<'_>,
        out: &mut Vec<Action>,
    ) {
        match *action {
            // Nobody reads its log again, but a probe may count its blobs.
            Action::Crash { node, loss } if loss != Loss::Everything && targets.starts.has_departed(node) => {
                return;
            }
            Action::Crash { node, .. } => return self.crash(action, node, until, targets, out),
            Action::Pause { node } if until < self.down_until(node, targets) => return,
            Action::Pause { node } => self.extend(State::Paused(node), until),
            Action::DiskFull { node, .. } => self.extend(State::Full(node), until),
            Action::ClockDrift { node, ppb } => {
                self.drifts.entry(node).or_default().push(Drift { ppb, until })
            }
            _ => {}
        }
        out.push(action.clone());
    }

    fn crash(
        &mut self,
        crash: &Action,
        node: NodeId,
        until: Time,
        targets: &Targets<'_>,
        out: &mut Vec<Action>,
    ) {
        let down_until = self.down_until(node, targets);
        if down_until == Time::MAX {
            // It strikes the disk, and its end starts nothing.
            return out.push(crash.clone());
        }
        let is_over_before_start =
            down_until > Time::ZERO && until <= down_until && !self.until.contains_key(&State::Down(node));
        if is_over_before_start {
            return;
        }
        let until = until.max(down_until);
        self.keep_down(node, until);
        out.push(crash.clone());
        // For an engine, a crash ends a pause.
        if self.until.get(&State::Paused(node)).is_some_and(|paused_until| *paused_until >= until) {
            out.push(Action::Pause { node });
        }
    }

    /// The action that ends the fault which began with `begun`. `None` if another fault still covers the node.
    pub(super) fn end(&mut self, begun: &Action, now: Time) -> Option<Action> {
        let state = match *begun {
            Action::Crash { node, .. } => State::Down(node),
            Action::Pause { node } => State::Paused(node),
            Action::DiskFull { node, .. } => State::Full(node),
            Action::ClockDrift { node, .. } => return self.end_drifts(node, now),
            _ => return end_of(begun),
        };
        if *self.until.get(&state)? > now {
            return None;
        }
        self.until.remove(&state);
        end_of(begun)
    }

    fn end_drifts(&mut self, node: NodeId, now: Time) -> Option<Action> {
        let drifts = self.drifts.get_mut(&node)?;
        let changes_rate = drifts.last()?.until <= now;
        drifts.retain(|drift| drift.until > now);
        changes_rate.then(|| Action::ClockDrift { node, ppb: drifts.last().map_or(0, |drift| drift.ppb) })
    }

    pub(super) fn keep_down(&mut self, node: NodeId, until: Time) {
        self.until.insert(State::Down(node), until);
    }

    fn extend(&mut self, state: State, until: Time) {
        let latest = self.until.entry(state).or_insert(until);
        *latest = until.max(*latest);
    }

    /// The time before which a node will not run, without a further fault.
    fn down_until(&self, node: NodeId, targets: &Targets<'_>) -> Time {
        // An explicit restart overrides the outages that covered the node.
        if targets.scene.is_up(node) {
            return Time::ZERO;
        }
        self.until.get(&State::Down(node)).copied().unwrap_or_else(|| targets.starts.next_start(node))
    }
}
