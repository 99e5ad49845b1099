//! Tells who has stored, committed and replaced one position of a log.

use seedbed_contract::{NodeId, Time};
use seedbed_reports::ranking::listed;

use crate::common::entry_claim::EntryClaim;

/// The story needs room for other causes, too.
const CLAUSES_MAX: usize = 5;

/// A claim of a node, with the number of its step in the whole run.
#[derive(Clone, Copy)]
pub(super) struct Claimed {
    pub(super) at: Time,
    pub(super) node: NodeId,
    pub(super) step: usize,
    pub(super) entry: EntryClaim,
}

/// The first claim of its kind, and the nodes that have made the same one later.
struct Group {
    first: Claimed,
    /// Whether its first node had stored another value there.
    replaces: bool,
    others: Vec<NodeId>,
}

/// The clauses in the order of their times, each with its first claim.
pub(super) fn clauses(claims: &[Claimed], position: u64) -> Vec<(Claimed, String)> {
    let claims: Vec<Claimed> = claims.iter().copied().filter(|it| it.entry.position == position).collect();
    let mut groups: Vec<Group> = Vec::new();
    let mut values: Vec<u64> = Vec::new();
    for (place, claim @ &Claimed { node, entry, .. }) in claims.iter().enumerate() {
        let stored = claims[..place].iter().rfind(|it| it.node == node && !it.entry.is_commit);
        let replaces = !entry.is_commit && stored.is_some_and(|it| it.entry.value != entry.value);
        let is_alike = |group: &&mut Group| {
            (group.first.entry.value, group.first.entry.is_commit, group.replaces)
                == (entry.value, entry.is_commit, replaces)
        };
        match groups.iter_mut().find(is_alike) {
            Some(group) if group.first.node == node || group.others.contains(&node) => {}
            Some(group) => group.others.push(node),
            None => groups.push(Group { first: *claim, replaces, others: Vec::new() }),
        }
    }
    // Commits say most, and of the rest, the latest.
    while groups.len() > CLAUSES_MAX {
        groups.remove(groups.iter().position(|group| !group.first.entry.is_commit).unwrap_or(0));
    }
    for group in &groups {
        if !values.contains(&group.first.entry.value) {
            values.push(group.first.entry.value);
        }
    }
    let clause = |Group { first, replaces, others }: &Group| {
        let letters = values.iter().zip('A'..);
        let letter = letters
            .filter(|(value, _)| **value == first.entry.value)
            .map(|(_, letter)| letter)
            .collect::<String>();
        let deed = match (first.entry.is_commit, replaces) {
            (true, _) => format!("commits value {letter} as entry {position}"),
            (false, true) => format!("replaces entry {position} by value {letter}"),
            (false, false) => format!("stores value {letter} as entry {position}"),
        };
        let others: Vec<String> = others.iter().map(NodeId::to_string).collect();
        let later = match others.len() {
            0 => String::new(),
            count => format!(
                ", and later so {} {}",
                if count == 1 { "does" } else { "do" },
                listed(&others, "and")
            ),
        };
        (*first, format!("{} {deed}{later}", first.node))
    };
    groups.iter().map(clause).collect()
}
