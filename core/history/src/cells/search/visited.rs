//! The points that the search has visited.
//!
//! An operation without an answer never has to happen. So a point is no better than a visited one that has the same state
//! and the same answered operations, and has spent only some of its unanswered ones. Without this rule, the search would
//! try every subset of them.

use hashbrown::HashTable;

/// The visited points, and the unanswered operations that the search has spent on its way to the present one.
pub(super) struct Visited {
    points: HashTable<Point>,
    /// A tree: each way from a node to the root is a set of spent operations.
    nodes: Vec<Node>,
    /// The nodes from the root to the present set.
    path: Vec<u32>,
    is_spent: Vec<bool>,
}

/// 96 bits of the hash of a state and of the answered operations that were taken; and the node of the spent ones.
#[derive(Clone, Copy)]
struct Point {
    low: u64,
    high: u32,
    spent: u32,
}

#[derive(Clone, Copy)]
struct Node {
    operation: u32,
    parent: u32,
    /// Its place in a path.
    depth: u32,
}

const ROOT: u32 = 0;

impl Visited {
    /// `unanswered` is the number of operations without an answer.
    pub(super) fn new(unanswered: usize) -> Self {
        Self {
            points: HashTable::new(),
            nodes: vec![Node { operation: 0, parent: ROOT, depth: 0 }],
            path: vec![ROOT],
            is_spent: vec![false; unanswered],
        }
    }

    pub(super) fn spend(&mut self, operation: u32) {
        self.nodes.push(Node { operation, parent: self.present(), depth: self.path.len() as u32 });
        self.path.push(self.nodes.len() as u32 - 1);
        self.is_spent[operation as usize] = true;
    }

    /// Takes back the operation that was spent last.
    pub(super) fn take_back(&mut self) {
        if let Some(node) = self.path.pop() {
            self.is_spent[self.nodes[node as usize].operation as usize] = false;
        }
    }

    /// Notes the present point, unless one that is as good has been visited. Says whether it is new. Adds to `work` the
    /// number of operations that it has looked at.
    pub(super) fn visit(&mut self, hash: u128, work: &mut u64) -> bool {
        let point = Point { low: hash as u64, high: (hash >> 64) as u32, spent: self.present() };
        let is_as_good = |known: &Point| {
            (known.low, known.high) == (point.low, point.high) && self.is_all_spent(known.spent, work)
        };
        if self.points.find(point.low, is_as_good).is_some() {
            return false;
        }
        self.points.insert_unique(point.low, point, |point| point.low);
        true
    }

    fn present(&self) -> u32 {
        self.path.last().copied().unwrap_or(ROOT)
    }

    /// Whether all operations of a set are spent now. Those from the present path on are.
    fn is_all_spent(&self, mut set: u32, work: &mut u64) -> bool {
        loop {
            let node = self.nodes[set as usize];
            *work += 1;
            if self.path.get(node.depth as usize) == Some(&set) {
                return true;
            }
            if !self.is_spent[node.operation as usize] {
                return false;
            }
            set = node.parent;
        }
    }
}
