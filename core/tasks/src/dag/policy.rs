//! The scheduling policies, by name.

use seedbed_contract::choice;
use serde::{Deserialize, Serialize};

use super::plan::{Planner, Rule};
use super::rank::{downward_ranks, upward_ranks};
use super::{Booking, Instance, InstanceError, Placement, Schedule, list};

/// The maximum number of cells, tasks times processors, in the table of `peft`: 1 GiB.
pub const TABLE_MAX: usize = 1 << 26;

choice! {
    /// A scheduling policy: it decides which task is next, and where it runs.
    #[derive(Deserialize, Serialize)]
    pub enum Policy {
        /// Heterogeneous Earliest Finish Time: the task with the highest upward rank goes where it ends
        /// first, between other tasks if there is room.
        Heft,
        /// Critical Path on a Processor: like `heft`, but by the sum of upward and downward rank. All tasks
        /// of the critical path go to the one processor that is best for it.
        Cpop,
        /// Predict Earliest Finish Time: the task with the highest mean in a table of optimistic costs goes
        /// where its end plus the predicted rest is earliest.
        Peft,
        /// When a processor is free, the ready task with the highest upward rank goes to the free processor
        /// where it ends first. Decides during the execution.
        DynamicList,
    }
}

impl Policy {
    /// The schedule of this policy. Of equal choices, the task, then the processor, with the lower index
    /// wins.
    ///
    /// # Errors
    /// [`InstanceError::Table`] if `peft` needs a table of more than [`TABLE_MAX`] cells.
    pub fn schedule(self, instance: &Instance<'_>) -> Result<Schedule, InstanceError> {
        let planned = self.planner(instance)?.and_then(|mut planner| planner.advance(instance, usize::MAX));
        let Some(bookings) = planned else { return Ok(list::schedule(instance)) };
        let place =
            |it: Booking| Placement { processor: it.worker as u32, start: it.start, finish: it.finish };
        Ok(Schedule::new(bookings.into_iter().map(place).collect(), instance.processors()))
    }

    /// What makes the schedule in parts; none if the policy decides during the execution.
    pub(crate) fn planner(self, instance: &Instance<'_>) -> Result<Option<Planner>, InstanceError> {
        Ok(match self {
            Self::Heft => Some(heft(instance)),
            Self::Cpop => Some(cpop(instance)),
            Self::Peft => Some(peft(instance)?),
            Self::DynamicList => None,
        })
    }
}

/// Source: Topcuoglu, Hariri, Wu: Performance-effective and low-complexity task scheduling for heterogeneous
/// computing, IEEE TPDS 13(3), 2002.
fn heft(instance: &Instance<'_>) -> Planner {
    Planner::new(instance, upward_ranks(instance), Rule::EarliestFinish)
}

/// Source: the same paper.
fn cpop(instance: &Instance<'_>) -> Planner {
    let upward = upward_ranks(instance);
    let downward = downward_ranks(instance);
    let priority: Vec<u128> = upward.iter().zip(&downward).map(|(up, down)| up + down).collect();
    let is_critical = critical_tasks(instance, &priority);
    let critical_cost = |processor: &usize| {
        let tasks = (0..is_critical.len()).filter(|task| is_critical[*task]);
        let misfits = tasks.clone().filter(|task| !instance.fits(*task, *processor)).count();
        (misfits, tasks.map(|task| u128::from(instance.cost(task, *processor).as_nanos())).sum::<u128>())
    };
    let fastest = (0..instance.processors()).min_by_key(critical_cost).unwrap_or_default();
    Planner::new(instance, priority, Rule::Critical(is_critical, fastest))
}

/// Marks the tasks of the critical path. If there are several such paths, takes the task with the lowest
/// index at each step.
fn critical_tasks(instance: &Instance<'_>, priority: &[u128]) -> Vec<bool> {
    let graph = instance.graph();
    let length = priority.iter().max().copied().unwrap_or_default();
    let mut is_critical = vec![false; graph.len()];
    let entries = graph.needs().into_iter().enumerate().filter(|(_, needs)| *needs == 0);
    let mut at = entries.map(|(task, _)| task).find(|task| priority[*task] == length);
    while let Some(task) = at {
        is_critical[task] = true;
        let onward = graph.successors(task).map(|(next, _)| next);
        at = onward.filter(|next| priority[*next] == length).min();
    }
    is_critical
}

/// Source: Arabnejad, Barbosa: List scheduling algorithm for heterogeneous systems by an optimistic cost
/// table, IEEE TPDS 25(3), 2014.
fn peft(instance: &Instance<'_>) -> Result<Planner, InstanceError> {
    let (tasks, processors) = (instance.graph().len(), instance.processors());
    if tasks.saturating_mul(processors) > TABLE_MAX {
        return Err(InstanceError::Table { tasks, processors, limit: TABLE_MAX });
    }
    let scale = instance.scale();
    let table = least_rests(instance);
    let rows = table.chunks_exact(processors).enumerate();
    // The paper ranks by means of the optimistic costs, which do not include the task itself. Sums give the
    // same order.
    let total =
        |row: &[u128]| row.iter().enumerate().map(|(at, rest)| rest * instance.cores_of(at)).sum::<u128>();
    let ranks: Vec<u128> = rows.map(|(task, row)| total(row) - instance.total_cost(task) * scale).collect();
    Ok(Planner::new(instance, ranks, Rule::LeastRest(table)))
}

/// For each task and each processor, the shortest time from its start there to the end of all tasks that
/// follow, scaled. This is the paper's optimistic cost table, plus the cost of the task itself.
fn least_rests(instance: &Instance<'_>) -> Vec<u128> {
    let (graph, processors) = (instance.graph(), instance.processors());
    let mut table = vec![0_u128; graph.len() * processors];
    let mut least = vec![0_u128; graph.len()];
    let mut row = vec![0_u128; processors];
    for task in graph.order().rev() {
        row.fill(0);
        for (next, data) in graph.successors(task) {
            // The next task runs on the same processor, or on the one that is best for it. These may be the
            // same, which then costs no more.
            let moved = least[next] + instance.mean_communication(data);
            let stays = &table[next * processors..][..processors];
            for (processor, (rest, stayed)) in row.iter_mut().zip(stays).enumerate() {
                *rest = (*rest).max(if instance.fits(next, processor) { moved.min(*stayed) } else { moved });
            }
        }
        for (processor, rest) in row.iter_mut().enumerate() {
            *rest += u128::from(instance.cost(task, processor).as_nanos()) * instance.scale();
        }
        let suitable = (0..processors).filter(|processor| instance.fits(task, *processor));
        least[task] = suitable.map(|processor| row[processor]).min().unwrap_or_default();
        table[task * processors..][..processors].copy_from_slice(&row);
    }
    table
}
