//! What transactions owe to each other, and the cycles that each level of isolation forbids.
//!
//! The names of the anomalies are those of Adya, *Weak Consistency* (1999). The rule for snapshot isolation is that of Cerone and
//! Gotsman, *Analysing Snapshot Isolation* (2016): each cycle must have two anti-dependencies in a row.

mod cycle;
mod graph;
#[cfg(test)]
mod tests;

use seedbed_sort::ordered::OrderedMap;

use self::graph::Graph;
use super::record::{Fate, NONE};

seedbed_settings::choice! {
    /// What transactions may see of each other. Each level forbids all that the levels before it forbid.
    pub enum Isolation {
        /// No cycle of writes (G0), and each transaction sees its own writes.
        ReadUncommitted,
        /// No read of a failed (G1a) or an unfinished (G1b) transaction, and no cycle of writes and reads (G1c).
        ReadCommitted,
        /// Each transaction reads from one snapshot, and loses no update (G-single).
        SnapshotIsolation,
        /// The transactions seem to happen one after the other (G2).
        Serializable,
        /// That order also agrees with real time.
        StrictSerializable,
    }
}

/// Why one transaction comes before another. If there are several reasons, the first one here names the anomaly.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Dependency {
    /// The later one has overwritten what the earlier one wrote.
    Write,
    /// The later one has read what the earlier one wrote.
    Read,
    /// The earlier one had ended before the later one began.
    Time,
    /// The earlier one has not seen what the later one wrote.
    Anti,
}

#[derive(Clone, Copy, Debug)]
struct Edge {
    from: u32,
    to: u32,
    /// `None` after a junction, which passes on the reason of the edge before it.
    why: Option<Dependency>,
}

/// The dependencies among transactions, which have the first numbers. The later numbers are *junctions*: many transactions
/// depend on many others through one of them, so the edges stay in proportion to the transactions.
#[derive(Debug)]
pub(super) struct Dependencies {
    transactions: u32,
    nodes: u32,
    edges: Vec<Edge>,
}

/// The times and the outcome of a transaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) call: u64,
    pub(super) end: u64,
    pub(super) fate: Fate,
}

/// A transaction of a cycle, and why it comes before the next one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) transaction: u32,
    pub(super) why: Dependency,
}

/// A transaction as a reason names it.
#[derive(Clone, Debug)]
pub(super) struct Named {
    pub(super) number: u32,
    pub(super) name: String,
}

/// Transactions of which each must have happened before the next, and the last before the first.
#[derive(Clone, Debug)]
pub(super) struct Cycle(Vec<Link>);

/// What a cycle rests on, besides its own transactions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grounds {
    /// Whether only the reads of some transaction give the order of two versions. In the other order, that transaction would have
    /// missed a write.
    pub(super) has_witness: bool,
    pub(super) needs_real_time: bool,
}

/// A kind of cycle. A search for one kind also finds the kinds before it.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Forbidden {
    Writes,
    WritesAndReads,
    NoAdjacentAnti,
    AnyData,
    Any,
}

impl Forbidden {
    const ALL: [Self; 5] =
        [Self::Writes, Self::WritesAndReads, Self::NoAdjacentAnti, Self::AnyData, Self::Any];

    const fn by(isolation: Isolation) -> Self {
        match isolation {
            Isolation::ReadUncommitted => Self::Writes,
            Isolation::ReadCommitted => Self::WritesAndReads,
            Isolation::SnapshotIsolation => Self::NoAdjacentAnti,
            Isolation::Serializable => Self::AnyData,
            Isolation::StrictSerializable => Self::Any,
        }
    }

    fn follows(self, edge: &Edge) -> bool {
        match edge.why {
            None | Some(Dependency::Write) => true,
            Some(Dependency::Read) => self >= Self::WritesAndReads,
            Some(Dependency::Anti) => self >= Self::NoAdjacentAnti,
            Some(Dependency::Time) => self == Self::Any,
        }
    }
}

impl Dependencies {
    pub(super) const fn among(transactions: u32) -> Self {
        Self { transactions, nodes: transactions, edges: Vec::new() }
    }

    /// Adds an edge from a transaction to another one, or to a junction.
    pub(super) fn add(&mut self, from: u32, why: Dependency, to: u32) {
        if from != to {
            self.edges.push(Edge { from, to, why: Some(why) });
        }
    }

    /// Adds a junction that leads to these nodes. None of them may depend on it, or that one would come before itself.
    pub(super) fn junction(&mut self, nodes: impl IntoIterator<Item = u32>) -> u32 {
        let from = self.nodes;
        self.nodes += 1;
        self.edges.extend(nodes.into_iter().map(|to| Edge { from, to, why: None }));
        from
    }

    /// What ended before something began came before it. The ends are a chain of junctions, to which the transactions are tied.
    pub(super) fn add_real_time(&mut self, spans: impl Iterator<Item = Span> + Clone) {
        let known = (0..).zip(spans.clone()).filter(|(_, span)| span.fate == Fate::Done && span.end != NONE);
        let mut ends: Vec<(u64, u32)> = known.map(|(number, span)| (span.end, number)).collect();
        ends.sort_unstable();
        let first = self.nodes;
        self.nodes += ends.len() as u32;
        for (junction, (_, number)) in (first..).zip(&ends) {
            self.add(*number, Dependency::Time, junction);
            if junction > first {
                self.edges.push(Edge { from: junction - 1, to: junction, why: None });
            }
        }
        for (number, span) in (0..).zip(spans).filter(|(_, span)| span.fate != Fate::Failed) {
            let before = ends.partition_point(|(end, _)| *end < span.call) as u32;
            if before > 0 {
                self.edges.push(Edge { from: first + before - 1, to: number, why: None });
            }
        }
    }

    /// A short cycle that the level forbids, of the narrowest kind.
    pub(super) fn cycle(&self, isolation: Isolation) -> Option<Cycle> {
        let widest = Forbidden::by(isolation);
        // Most histories have no cycle, and need only this one search.
        let any = self.cycle_of(widest)?;
        let mut narrower = Forbidden::ALL.into_iter().filter(|kind| *kind < widest);
        Some(narrower.find_map(|kind| self.cycle_of(kind)).unwrap_or(any))
    }

    fn cycle_of(&self, kind: Forbidden) -> Option<Cycle> {
        let edges = self.edges.iter().filter(|edge| kind.follows(edge));
        let path = match kind {
            Forbidden::NoAdjacentAnti => self.path_without_adjacent_anti(edges.clone()),
            _ => cycle::find(&Graph::new(
                self.transactions,
                self.nodes,
                edges.clone().map(|it| (it.from, it.to)),
            )),
        };
        let next = path.iter().cycle().skip(1);
        let hops: Vec<(u32, u32)> =
            path.iter().copied().zip(next.copied()).filter(|(from, _)| *from < self.transactions).collect();
        if hops.is_empty() {
            return None;
        }
        let mut reasons: OrderedMap<(u32, u32), Dependency> =
            hops.iter().map(|hop| (*hop, Dependency::Anti)).collect();
        for edge in edges {
            if let (Some(known), Some(why)) = (reasons.get_mut(&(edge.from, edge.to)), edge.why) {
                *known = why.min(*known);
            }
        }
        let mut links: Vec<Link> =
            hops.iter().map(|hop| Link { transaction: hop.0, why: reasons[hop] }).collect();
        let first = (0..links.len()).min_by_key(|place| links[*place].transaction)?;
        links.rotate_left(first);
        Some(Cycle(links))
    }

    /// Searches a graph that has each node twice. An anti-dependency leads to the second copy, from which none leads on.
    fn path_without_adjacent_anti<'a>(&self, edges: impl Iterator<Item = &'a Edge> + Clone) -> Vec<u32> {
        let doubled = edges.flat_map(|edge| {
            let (from, to) = (2 * edge.from, 2 * edge.to);
            match edge.why {
                None => [Some((from, to)), Some((from + 1, to + 1))],
                Some(Dependency::Anti) => [Some((from, to + 1)), None],
                Some(_) => [Some((from, to)), Some((from + 1, to))],
            }
        });
        let mut path = cycle::find(&Graph::new(2 * self.transactions, 2 * self.nodes, doubled.flatten()));
        // A path through both copies of a transaction has a loop from the second copy to the first, which is a cycle by itself.
        while let Some((first, second)) = both_copies(&path, 2 * self.transactions) {
            let length = (first + path.len() - second) % path.len();
            path.rotate_left(second);
            path.truncate(length);
            path[0] -= 1;
        }
        path.into_iter().map(|node| node / 2).collect()
    }
}

/// The places of the first and the second copy of a transaction that is twice on a path.
fn both_copies(path: &[u32], copies: u32) -> Option<(usize, usize)> {
    let places: OrderedMap<u32, usize> =
        path.iter().copied().zip(0..).filter(|(node, _)| *node < copies).collect();
    let mut firsts = places.iter().filter(|(node, _)| node.is_multiple_of(2));
    firsts.find_map(|(node, place)| Some((*place, *places.get(&(node + 1))?)))
}

impl Cycle {
    pub(super) fn transactions(&self) -> Vec<u32> {
        self.0.iter().map(|link| link.transaction).collect()
    }

    /// The name of the anomaly, and what it means.
    pub(super) fn why(&self) -> String {
        self.why_on(Grounds { has_witness: false, needs_real_time: self.count(Dependency::Time) > 0 })
    }

    /// See [`why`](Self::why).
    pub(super) fn why_on(&self, grounds: Grounds) -> String {
        let name = match (self.count(Dependency::Anti), self.count(Dependency::Read)) {
            (0, _) if grounds.has_witness => "G-single",
            (0, 0) => "G0",
            (0, _) => "G1c",
            (1, _) => "G-single",
            _ => "G2",
        };
        let time = if grounds.needs_real_time { "-realtime" } else { "" };
        let which = if grounds.has_witness { format!("T1 to T{}", self.0.len()) } else { "these".into() };
        format!(
            "{name}{time}: each of {which} must have happened before the next, and the last before the first"
        )
    }

    fn count(&self, why: Dependency) -> usize {
        self.0.iter().filter(|link| link.why == why).count()
    }

    /// Why each transaction comes before the next. `explain` puts a dependency on data into words.
    pub(super) fn reasons(
        &self,
        mut explain: impl FnMut(&Named, Dependency, &Named) -> String,
    ) -> Vec<String> {
        let named =
            |place: usize| Named { number: self.0[place].transaction, name: format!("T{}", place + 1) };
        let reason = |(place, link): (usize, &Link)| {
            let (from, to) = (named(place), named((place + 1) % self.0.len()));
            let why = match link.why {
                Dependency::Time => format!("{} had ended before {} began", from.name, to.name),
                data => explain(&from, data, &to),
            };
            format!("{} before {}: {why}", from.name, to.name)
        };
        self.0.iter().enumerate().map(reason).collect()
    }
}
