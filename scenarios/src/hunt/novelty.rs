//! The coverage of a run: which notices and roles it shows, in which order, and how often.

use std::collections::BTreeMap;
use std::fmt::Write;

use seedbed_core::contract::{Duration, NodeId, Time};
use seedbed_sim::Digest;

use crate::run::trial::{Happening, Listener};

/// Later notices of a run are not read, because that takes longer than the run itself.
const NOTICES_MAX: u32 = 2000;

#[derive(Clone, Copy, Default)]
struct Node {
    role: &'static str,
    last: u64,
    has_restarted: bool,
}

#[derive(Default)]
pub(super) struct Coverage {
    /// When and where each feature first showed.
    pub(super) features: BTreeMap<u16, (Duration, NodeId)>,
    nodes: Vec<Node>,
    counts: BTreeMap<u64, u32>,
    notices: u32,
    last: u64,
    text: String,
}

fn hash(value: &(impl serde::Serialize + ?Sized)) -> u64 {
    let mut digest = Digest::new(0);
    digest.encode(value);
    digest.value()
}

impl Coverage {
    pub(super) fn new(nodes: u32) -> Self {
        Self { nodes: vec![Node::default(); nodes as usize], ..Self::default() }
    }

    fn note(&mut self, now: Time, node: NodeId, kind: u64, detail: u64) {
        let (own, count) = (&mut self.nodes[node.0 as usize], self.counts.entry(kind).or_default());
        *count += 1;
        let often = if *count < 8 { *count } else { 8 + count.ilog2() };
        for context in [hash(&(own.role, own.has_restarted, own.last)), self.last, often.into(), detail]
            .into_iter()
            .enumerate()
        {
            self.features.entry(hash(&(kind, context)) as u16).or_insert((now.since(Time::ZERO), node));
        }
        (own.last, self.last) = (kind, kind);
    }
}

impl Listener for Coverage {
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let Some(own) = self.nodes.get_mut(node.0 as usize) else { return };
        match what {
            Happening::Stepped(after) if after.role() != own.role => {
                own.role = after.role();
                let peers = self.nodes.iter().take(64).filter(|it| it.role == after.role()).count();
                self.note(now, node, hash(after.role()), peers as u64);
            }
            Happening::Notice(notice) if self.notices < NOTICES_MAX => {
                self.notices += 1;
                self.text.clear();
                let _ = write!(self.text, "{notice:?}");
                let kind = self.text.split(|c: char| !c.is_alphabetic() && c != '(').next();
                // A small first number is often a stage or a round.
                let number =
                    self.text.split(|c: char| !c.is_ascii_digit()).find_map(|part| part.parse::<u64>().ok());
                self.note(now, node, hash(&kind), number.unwrap_or(0).min(16));
            }
            Happening::Down => (own.role, own.has_restarted) = ("", true),
            _ => {}
        }
    }
}
