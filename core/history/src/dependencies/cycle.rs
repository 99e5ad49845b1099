//! Finds a short cycle in a graph.

use std::collections::VecDeque;

use seedbed_sort::ColdSort;

use super::graph::Graph;

const NOBODY: u32 = u32::MAX;

/// The edges that the search for a shorter cycle may follow, and the transactions at which it begins.
const STEPS_MAX: usize = 30_000_000;
const STARTS_MAX: usize = 200;

/// The nodes of a cycle with few transactions, in its order; none if there is no cycle.
pub(super) fn find(graph: &Graph) -> Vec<u32> {
    let component = components(graph);
    let mut size = vec![0_u32; graph.nodes() as usize];
    (0..graph.count).for_each(|node| size[component[node as usize] as usize] += 1);
    let mut starts: Vec<u32> =
        (0..graph.count).filter(|node| size[component[*node as usize] as usize] > 1).collect();
    // Small components first: what contradicts each other there is easier to see.
    starts.cold_sort_by_key(|node| size[component[*node as usize] as usize]);
    let mut shortest: Vec<u32> = Vec::new();
    let (mut steps, mut limit) = (STEPS_MAX, u32::MAX);
    for start in starts.into_iter().take(STARTS_MAX) {
        if let Some(cycle) = through(graph, &component, start, limit, &mut steps) {
            limit = cycle.iter().filter(|node| **node < graph.count).count() as u32;
            shortest = cycle;
        }
        if limit == 2 || (steps == 0 && !shortest.is_empty()) {
            break;
        }
    }
    shortest
}

/// The shortest cycle through a transaction, if it has fewer of them than `limit`.
fn through(graph: &Graph, component: &[u32], start: u32, limit: u32, steps: &mut usize) -> Option<Vec<u32>> {
    // Nodes that only pass edges on count nothing.
    let mut came_from = vec![NOBODY; graph.nodes() as usize];
    let mut queue = VecDeque::from([(start, 1)]);
    while let Some((node, length)) = queue.pop_front() {
        for &next in graph.next(node) {
            *steps = steps.saturating_sub(1);
            if next == start {
                let back = |node: &u32| Some(came_from[*node as usize]).filter(|node| *node != NOBODY);
                let path =
                    std::iter::successors(Some(node), |node| if *node == start { None } else { back(node) });
                let mut path: Vec<u32> = path.collect();
                path.reverse();
                return Some(path);
            }
            let is_new =
                came_from[next as usize] == NOBODY && component[next as usize] == component[start as usize];
            if is_new && next < graph.count && length + 1 < limit {
                came_from[next as usize] = node;
                queue.push_back((next, length + 1));
            } else if is_new && next >= graph.count {
                came_from[next as usize] = node;
                queue.push_front((next, length));
            }
        }
    }
    None
}

/// The strongly connected component of each node (Tarjan, 1972), without recursion.
fn components(graph: &Graph) -> Vec<u32> {
    let nodes = graph.nodes() as usize;
    let (mut component, mut low, mut order) = (vec![NOBODY; nodes], vec![0_u32; nodes], vec![NOBODY; nodes]);
    let (mut stack, mut path): (Vec<u32>, Vec<(u32, u32)>) = (Vec::new(), Vec::new());
    let (mut visited, mut found) = (0, 0);
    for root in 0..nodes as u32 {
        if order[root as usize] != NOBODY {
            continue;
        }
        path.push((root, 0));
        while let Some((node, edge)) = path.last_mut() {
            let at = *node as usize;
            if *edge == 0 && order[at] == NOBODY {
                (order[at], low[at]) = (visited, visited);
                visited += 1;
                stack.push(*node);
            }
            if let Some(&next) = graph.next(*node).get(*edge as usize) {
                *edge += 1;
                let next = next as usize;
                if order[next] == NOBODY {
                    path.push((next as u32, 0));
                } else if component[next] == NOBODY {
                    low[at] = low[at].min(order[next]);
                }
                continue;
            }
            path.pop();
            if let Some((parent, _)) = path.last() {
                let parent = *parent as usize;
                low[parent] = low[parent].min(low[at]);
            }
            if low[at] == order[at] {
                while let Some(member) = stack.pop() {
                    component[member as usize] = found;
                    if member as usize == at {
                        break;
                    }
                }
                found += 1;
            }
        }
    }
    component
}
