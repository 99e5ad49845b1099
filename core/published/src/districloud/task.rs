//! A task on the hub's board.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{NodeId, Time};
use seedbed_core_tasks::trust::Fixed;
use serde::Serialize;

use super::board::Member;
use super::messages::Spec;

/// The state of a task. The hub removes a task from the board when it accepts an answer or gives the task up.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
pub enum State {
    /// The task waits for room in the active queue.
    Pending,
    /// The task is active, but no node has it.
    InQueue,
    /// At least one node has the task.
    InProgress,
    /// All its assignments have answers. A task stays in this state only if these are too few.
    Completed,
    /// The hub accepted no answer, or found no node.
    Failed,
}

/// A task on the board.
#[derive(Clone, Debug, Serialize)]
pub struct Task {
    /// The client's description of the task.
    pub spec: Spec,
    /// The trust that a node must have.
    pub required: Fixed,
    /// When the client submitted the task.
    pub created: Time,
    /// The current state.
    pub state: State,
    /// The number of passes that found no node for the task.
    pub stale: u32,
    /// The nodes that have the task, each with its output, or `None` if it has not answered.
    pub assignments: OrderedMap<NodeId, Option<Output>>,
}

/// The output of a node; `None` is an empty output.
pub type Output = Option<u64>;

/// Constants of the priority: the penalty for each pass that found no node, and the factor for a task in
/// progress, in tenths.
const STALE_PENALTY_SECONDS: i128 = 10;
const BOOST_TENTHS: i128 = 12;
/// A task gives way to another one if the other's priority is higher by this factor, in tenths.
const SWAP_TENTHS: i128 = 13;
const NANOS: i128 = 1_000_000_000;

impl Task {
    /// The priority of the task: age / (cpu + ram / 2) - 10 stale, times 1.2 if it is in progress. In tenths
    /// of billionths, rounded down. A need that is 0 or not given counts as one half.
    pub(super) fn priority(&self, now: Time) -> i128 {
        let quarters = |need: Option<u32>, each: i128| {
            need.filter(|&need| need > 0).map_or(each / 2, |need| i128::from(need) * each)
        };
        let age = i128::from(now.since(self.created).as_nanos());
        let size = quarters(self.spec.cpu, 4) + quarters(self.spec.ram, 2);
        let plain = age * 4 / size - STALE_PENALTY_SECONDS * NANOS * i128::from(self.stale);
        plain * if self.state == State::InProgress { BOOST_TENTHS } else { 10 }
    }

    /// Whether the task gives way to one of priority `to`.
    pub(super) fn gives_way(&self, now: Time, to: i128) -> bool {
        to * 10 > self.priority(now) * SWAP_TENTHS
    }

    /// How badly this free capacity fits the task; 0 is a perfect fit.
    ///
    /// The value is `|cpu - need| / max(need, 1) + |ram - need| / max(need, 1)`, multiplied by both
    /// denominators, which are the same for all nodes.
    pub(super) fn misfit(&self, cpu: u32, ram: u32) -> u128 {
        let (cores, memory) = self.needs();
        let apart = |free: u32, need: u32| u128::from(free.abs_diff(need));
        apart(cpu, cores) * u128::from(memory.max(1)) + apart(ram, memory) * u128::from(cores.max(1))
    }

    /// Whether a node has the capacity that the task needs.
    #[must_use]
    pub fn fits(&self, member: &Member) -> bool {
        let (cores, memory) = self.needs();
        member.cpu >= cores && member.ram >= memory
    }

    /// The number of nodes that the task still needs.
    #[must_use]
    pub(crate) fn wanting(&self) -> usize {
        (self.spec.overlap as usize).saturating_sub(self.assignments.len())
    }

    /// The number of nodes that have answered, including empty outputs.
    #[must_use]
    pub fn answers(&self) -> usize {
        self.assignments.values().flatten().count()
    }

    /// Whether the task takes up room in the active queue.
    #[must_use]
    pub fn is_active(&self) -> bool {
        matches!(self.state, State::InQueue | State::InProgress)
    }

    /// The needs of the task; 0 if not given.
    fn needs(&self) -> (u32, u32) {
        (self.spec.cpu.unwrap_or(0), self.spec.ram.unwrap_or(0))
    }
}
