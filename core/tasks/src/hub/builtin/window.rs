//! DistriCloud's queue: it considers only a few tasks at a time, and chooses them by their age.
//!
//! Source: the thesis "Components for a Decentralized Cloud" (Dragos), the orchestration pass, steps 1 to 3. The priority of a task is `P =
//! (age / (cpu + ram / 2) - 10 stale) * (1.2 if in progress)`, with the age in seconds and the memory in GiB. A need that is missing counts
//! as one half. In each pass, the waiting task with the highest P replaces the queued one with the lowest, if its P is more than 1.3 times
//! as high. Then waiting tasks fill free places in the order of P.
//!
//! Tasks with the same weight, `cpu + ram / 2`, keep their order as time passes: P is `(now - birth) / weight`, where each stale pass moves
//! `birth` by `10 weight`. So a pass compares only the first task of each weight.

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::{Deserialize, Serialize};

use crate::hub::entry::{Needs, TaskId};

/// The number of passes without an eligible worker after which a task's attempt fails.
pub(in crate::hub) const STALE_PASSES_MAX: u32 = 50;
const BILLION: i128 = 1_000_000_000;
const PRIORITY_PENALTY_PER_STALE_PASS: i128 = 10;
/// The ratio of priorities, in tenths, above which a waiting task replaces an active one.
const SWAP_RATIO_TENTHS: i128 = 13;
const RUNNING_BOOST_TENTHS: i128 = 12;

/// The properties of a task on which its priority depends.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct WindowTask {
    pub(in crate::hub) submitted: Time,
    pub(in crate::hub) weight: u64,
    /// The number of passes in which no worker could take the task.
    pub(in crate::hub) stale: u32,
    /// Whether a worker has the task.
    pub(in crate::hub) in_progress: bool,
}

/// The weight of a task with these needs: `cpu + ram / 2`, in billionths.
pub(in crate::hub) fn weight(needs: &Needs) -> u64 {
    let or_half = |amount: u128| if amount == 0 { BILLION as u128 / 2 } else { amount };
    let (cores, ram) =
        (u128::from(needs.cores) * BILLION as u128, (u128::from(needs.ram.0) * BILLION as u128) >> 30);
    u64::try_from(or_half(cores) + or_half(ram) / 2).unwrap_or(u64::MAX)
}

impl WindowTask {
    /// The task's priority P, in billionths.
    pub(in crate::hub) fn priority(&self, now: Time) -> i128 {
        let age = i128::from(now.since(self.submitted).as_nanos());
        let calm = age * BILLION / i128::from(self.weight.max(1))
            - PRIORITY_PENALTY_PER_STALE_PASS * i128::from(self.stale) * BILLION;
        if self.in_progress { calm * RUNNING_BOOST_TENTHS / 10 } else { calm }
    }

    /// The submission time plus the penalty for stale passes: the `birth` that orders tasks of the same weight.
    fn effective_submit_time(&self) -> i128 {
        i128::from(self.submitted.0)
            + PRIORITY_PENALTY_PER_STALE_PASS * i128::from(self.stale) * i128::from(self.weight)
    }
}

/// Whether a queued task of the priority `low` is replaced by a waiting one of the priority `high`.
pub(in crate::hub) const fn should_swap(low: i128, high: i128) -> bool {
    high * 10 > low * SWAP_RATIO_TENTHS
}

/// The active tasks, which the hub considers, and the waiting ones.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Window {
    active: OrderedMap<TaskId, WindowTask>,
    pending: OrderedMap<u64, OrderedSet<(i128, TaskId)>>,
    waiting: OrderedMap<TaskId, WindowTask>,
}

#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(in crate::hub) struct WindowChanges {
    /// The task that is no longer active.
    pub(in crate::hub) out: Option<TaskId>,
    /// The newly active tasks, in the order of their priority.
    pub(in crate::hub) into: Vec<TaskId>,
}

impl Window {
    /// Adds a task that needs workers. Returns true if it is already active.
    pub(in crate::hub) fn insert(&mut self, task: TaskId, member: WindowTask) -> bool {
        let is_active = self.active.contains_key(&task);
        if !is_active && !self.waiting.contains_key(&task) {
            self.waiting.insert(task, member);
            self.pending.entry(member.weight).or_default().insert((member.effective_submit_time(), task));
        }
        is_active
    }

    /// Removes a task that has ended, or is in the backoff before its next attempt.
    pub(in crate::hub) fn remove(&mut self, task: TaskId) {
        self.active.remove(&task);
        self.remove_waiting(task);
    }

    fn remove_waiting(&mut self, task: TaskId) -> Option<WindowTask> {
        let member = self.waiting.remove(&task)?;
        if let Some(class) = self.pending.get_mut(&member.weight) {
            class.remove(&(member.effective_submit_time(), task));
            if class.is_empty() {
                self.pending.remove(&member.weight);
            }
        }
        Some(member)
    }

    pub(in crate::hub) fn set_in_progress(&mut self, task: TaskId, in_progress: bool) {
        if let Some(member) = self.active.get_mut(&task) {
            member.in_progress = in_progress;
        }
    }

    /// The active tasks that no worker has.
    pub(in crate::hub) fn queued(&self) -> impl Iterator<Item = (TaskId, &WindowTask)> {
        self.active.iter().filter(|(_, member)| !member.in_progress).map(|(task, member)| (*task, member))
    }

    /// Counts a pass in which no worker could take the task. Returns the number of such passes.
    pub(in crate::hub) fn mark_stale(&mut self, task: TaskId) -> u32 {
        self.active.get_mut(&task).map_or(0, |member| {
            member.stale = member.stale.saturating_add(1);
            member.stale
        })
    }

    /// Makes one pass: swaps at most one active task for a waiting one, and then activates waiting tasks until `places` are active.
    pub(in crate::hub) fn rotate(&mut self, now: Time, places: u32) -> WindowChanges {
        let mut pass = WindowChanges::default();
        let lowest = self.queued().map(|(task, member)| (member.priority(now), task)).min();
        if self.active.len() >= places as usize
            && let Some(((low, task), (high, next))) = lowest.zip(self.highest_waiting(now))
            && should_swap(low, high)
            && let Some(member) = self.active.remove(&task)
        {
            self.activate(next);
            pass.into.push(next);
            self.insert(task, member);
            pass.out = Some(task);
        }
        while self.active.len() < places as usize
            && let Some((_, next)) = self.highest_waiting(now)
        {
            self.activate(next);
            pass.into.push(next);
        }
        pass
    }

    fn activate(&mut self, task: TaskId) {
        if let Some(member) = self.remove_waiting(task) {
            self.active.insert(task, member);
        }
    }

    /// The waiting task with the highest priority; of equals, the one submitted first.
    fn highest_waiting(&self, now: Time) -> Option<(i128, TaskId)> {
        let first = self.pending.values().filter_map(|class| class.first());
        let rated = first.filter_map(|(_, task)| Some((self.waiting.get(task)?.priority(now), *task)));
        rated.max_by_key(|(priority, task)| (*priority, std::cmp::Reverse(*task)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::settings::Bytes;

    const SECOND: u64 = 1_000_000_000;

    fn member(submitted: u64, cores: u32, gib: u64) -> WindowTask {
        let weight = weight(&Needs { cores, ram: Bytes(gib << 30), tags: Vec::new() });
        WindowTask { submitted: Time(submitted * SECOND), weight, stale: 0, in_progress: false }
    }

    /// By the published formula: (age / (cpu + ram / 2) - 10 stale) * 1.2 if in progress; a missing need
    /// counts as 0.5.
    #[test]
    fn priority_is_age_per_need() {
        let tenths = |member: WindowTask| member.priority(Time(100 * SECOND)) * 10 / BILLION;
        assert_eq!(tenths(member(0, 2, 4)), 250);
        assert_eq!(tenths(member(40, 1, 2)), 300);
        assert_eq!(tenths(WindowTask { stale: 3, ..member(0, 2, 4) }), -50);
        assert_eq!(tenths(WindowTask { in_progress: true, ..member(0, 2, 4) }), 300);
        assert_eq!(tenths(member(25, 0, 0)), 1000);
    }

    #[test]
    fn a_swap_needs_more_than_thirteen_tenths() {
        assert!(!should_swap(10, 13));
        assert!(should_swap(10, 14));
        assert!(should_swap(-10, -10) && should_swap(-10, 1) && !should_swap(0, 0));
    }

    #[test]
    fn places_are_filled_by_priority_and_one_is_swapped_in_a_pass() {
        let mut window = Window::default();
        for (task, member) in [member(0, 8, 0), member(0, 4, 0), member(0, 6, 0)].into_iter().enumerate() {
            assert!(!window.insert(TaskId(task as u64), member));
        }
        let ids = |ids: &[u64]| ids.iter().copied().map(TaskId).collect::<Vec<_>>();
        let at = |seconds: u64| Time(seconds * SECOND);
        assert_eq!(window.rotate(at(10), 2), WindowChanges { out: None, into: ids(&[1, 2]) });
        // P: 20/4.25 and 20/6.25 = 3.2 against 10/1.25 = 8, twice; the lowest goes, and one swap is all.
        window.insert(TaskId(3), member(10, 1, 0));
        window.insert(TaskId(4), member(10, 1, 0));
        assert_eq!(window.rotate(at(20), 2), WindowChanges { out: Some(TaskId(2)), into: ids(&[3]) });
        assert_eq!(window.rotate(at(20), 2), WindowChanges { out: Some(TaskId(1)), into: ids(&[4]) });
        // 24/4.25 = 5.6 against 8 or more: all stay.
        assert_eq!(window.rotate(at(24), 2), WindowChanges::default());
        window.remove(TaskId(3));
        assert_eq!(window.rotate(at(24), 2), WindowChanges { out: None, into: ids(&[1]) });
    }
}
