//! A directed graph that is quick to walk.

/// The edges of each node lie side by side. The first nodes are transactions, and the others are junctions.
#[derive(Debug)]
pub(super) struct Graph {
    starts: Vec<u32>,
    ends: Vec<u32>,
    /// The number of transactions.
    pub(super) count: u32,
}

impl Graph {
    pub(super) fn new(count: u32, nodes: u32, edges: impl Iterator<Item = (u32, u32)> + Clone) -> Self {
        let mut starts = vec![0; nodes as usize + 1];
        edges.clone().for_each(|(from, _)| starts[from as usize + 1] += 1);
        for node in 0..nodes as usize {
            starts[node + 1] += starts[node];
        }
        let (mut ends, mut free) = (vec![0; starts[nodes as usize] as usize], starts.clone());
        for (from, to) in edges {
            let place = &mut free[from as usize];
            ends[*place as usize] = to;
            *place += 1;
        }
        Self { starts, ends, count }
    }

    pub(super) fn next(&self, node: u32) -> &[u32] {
        &self.ends[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }

    pub(super) fn nodes(&self) -> u32 {
        (self.starts.len() - 1) as u32
    }
}
