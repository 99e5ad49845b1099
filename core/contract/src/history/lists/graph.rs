//! What must have happened before what.

use super::check::Writers;
use super::{Transactions, What};
use crate::history::record::{Fate, NONE};

/// A graph: the edges of each node side by side. The first nodes are the transactions. The others only pass edges on, so
/// that their number stays in proportion to that of the transactions.
#[derive(Debug)]
pub(super) struct Graph {
    starts: Vec<u32>,
    ends: Vec<u32>,
    /// The number of transactions.
    pub(super) count: u32,
}

impl Graph {
    pub(super) fn next(&self, node: u32) -> &[u32] {
        &self.ends[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }

    pub(super) fn nodes(&self) -> u32 {
        (self.starts.len() - 1) as u32
    }

    fn new(count: u32, nodes: u32, edges: &[(u32, u32)]) -> Self {
        let mut starts = vec![0; nodes as usize + 1];
        edges.iter().for_each(|(from, _)| starts[*from as usize + 1] += 1);
        for node in 0..nodes as usize {
            starts[node + 1] += starts[node];
        }
        let (mut ends, mut free) = (vec![0; edges.len()], starts.clone());
        for (from, to) in edges {
            let place = &mut free[*from as usize];
            ends[*place as usize] = *to;
            *place += 1;
        }
        Self { starts, ends, count }
    }
}

impl Transactions {
    pub(super) fn graph(&self, writers: &Writers) -> Graph {
        let count = self.rows.len() as u32;
        let mut edges = Vec::with_capacity(self.steps.len() * 5);
        for of in &writers.of {
            edges.extend(of.windows(2).map(|pair| (pair[0], pair[1])));
        }
        // A node for each list: behind it comes what nobody has read.
        let tail = |list: u32| count + list;
        for &(list, writer) in &writers.unread {
            edges.push((tail(list), writer));
        }
        for (list, of) in (0..).zip(&writers.of) {
            of.last()
                .into_iter()
                .for_each(|writer| before_unread(writers, list, *writer, tail(list), &mut edges));
        }
        for number in (0..count).filter(|number| self.rows[*number as usize].fate == Fate::Done) {
            for step in self.steps(number) {
                let What::Read(length) = step.what else { continue };
                let of = &writers.of[step.list as usize];
                edges.extend(length.checked_sub(1).map(|last| (of[last as usize], number)));
                match of.get(length as usize) {
                    Some(writer) => edges.push((number, *writer)),
                    None => before_unread(writers, step.list, number, tail(step.list), &mut edges),
                }
            }
        }
        edges.retain(|(from, to)| from != to);
        let first = count + self.lists.len() as u32;
        let nodes = first + self.real_time(first, &mut edges);
        Graph::new(count, nodes, &edges)
    }

    /// What ended before something began came before it. The ends are a chain of nodes, to which the transactions are
    /// tied. Returns their number.
    fn real_time(&self, first: u32, edges: &mut Vec<(u32, u32)>) -> u32 {
        let known = (0..).zip(&self.rows).filter(|(_, row)| row.fate == Fate::Done && row.end != NONE);
        let mut ends: Vec<(u64, u32)> = known.map(|(number, row)| (row.end, number)).collect();
        ends.sort_unstable();
        for (node, (_, number)) in (first..).zip(&ends) {
            edges.push((*number, node));
            if node > first {
                edges.push((node - 1, node));
            }
        }
        for (number, row) in (0..).zip(&self.rows).filter(|(_, row)| row.fate != Fate::Failed) {
            let before = ends.partition_point(|(end, _)| *end < row.call) as u32;
            if before > 0 {
                edges.push((first + before - 1, number));
            }
        }
        ends.len() as u32
    }
}

/// A transaction comes before all appends to a list that nobody has read, except its own.
fn before_unread(writers: &Writers, list: u32, number: u32, tail: u32, edges: &mut Vec<(u32, u32)>) {
    let first = writers.unread.partition_point(|(other, _)| *other < list);
    let unread =
        writers.unread[first..].iter().take_while(|(other, _)| *other == list).map(|(_, writer)| *writer);
    if writers.unread.binary_search(&(list, number)).is_ok() {
        edges.extend(unread.filter(|writer| *writer != number).map(|writer| (number, writer)));
    } else {
        edges.push((number, tail));
    }
}
