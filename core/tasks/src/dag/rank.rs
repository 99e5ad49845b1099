//! The ranks of tasks, which policies use as priorities.

use super::Instance;

/// For each task, the longest path from its start to the end of all work, by mean costs and mean
/// communication times, scaled by [`Instance::scale`]. This is rank_u of Topcuoglu, Hariri and Wu (IEEE TPDS
/// 13(3), 2002), also known as b-level.
#[must_use]
pub fn upward_ranks(instance: &Instance<'_>) -> Vec<u128> {
    let graph = instance.graph();
    let mut ranks = vec![0; graph.len()];
    for task in graph.order().rev() {
        let rest = graph.successors(task).map(|(next, data)| instance.mean_communication(data) + ranks[next]);
        ranks[task] = instance.mean_cost(task) + rest.max().unwrap_or(0);
    }
    ranks
}

/// For each task, the longest path from the start of all work to its own start, by mean costs and mean
/// communication times, scaled by [`Instance::scale`]. This is rank_d of the same paper, also known as
/// t-level.
#[must_use]
pub fn downward_ranks(instance: &Instance<'_>) -> Vec<u128> {
    let graph = instance.graph();
    let mut ranks = vec![0; graph.len()];
    let costs: Vec<u128> = (0..graph.len()).map(|task| instance.mean_cost(task)).collect();
    for task in graph.order() {
        let before = graph
            .predecessors(task)
            .map(|(giver, data)| ranks[giver] + costs[giver] + instance.mean_communication(data));
        ranks[task] = before.max().unwrap_or(0);
    }
    ranks
}
