//! The coverage of a run: which notices and roles it shows, in which order and how often, and where a crash could do harm.

use std::borrow::Cow;
use std::fmt::{Debug, Write};

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Duration, NodeId, Time};
use seedbed_sim::Digest;
use seedbed_sim::network::names;
use serde::{Deserialize, Serialize};

use super::Case;
use super::servers::timeline::Timeline;
use crate::common::program_event::ProgramEvent;
use crate::execution::trial::{Happening, Listener, Risk, RiskKind};

/// Later notices of a run are not read, because that takes longer than the run itself.
const NOTICES_MAX: u32 = 2000;
/// The number of risks of each kind that are read for sure. Of the n-th one, the chance is this divided by n.
const RISKS_READ: u64 = 16;
/// Each count below this is a feature. From here on, only each doubling is one.
const EXACT_COUNTS: u32 = 8;
/// The first number in a notice counts up to this value. Larger ones are alike.
const NUMBER_MAX: u64 = 16;
/// Maximum number of nodes among which those of one role are counted.
const PEERS_MAX: usize = 64;

#[derive(Clone, Default, Deserialize, Serialize)]
struct Node {
    role: Cow<'static, str>,
    last: u64,
    has_restarted: bool,
}

/// When and where a feature first showed in a run.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Sighting {
    /// A hash of a role or a kind of notice, with one part of its context.
    pub(super) feature: u16,
    pub(super) at: Duration,
    pub(super) node: NodeId,
    pub(super) danger: Option<Danger>,
}

impl Sighting {
    pub(super) fn is_between_sends(&self) -> bool {
        self.danger.is_some_and(|danger| danger.kind.is_between_sends())
    }
}

/// A place in a step at which a crash may do harm. The fields are those of [`Risk`].
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Danger {
    pub(super) kind: RiskKind,
    pub(super) step: u64,
    pub(super) effects: u32,
    pub(super) reached: u64,
}

/// A worker sends it to its parent after the run, so the fields that only a run under way needs stay behind.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct Coverage {
    /// Each feature once, in the order in which they showed.
    pub(super) features: Vec<Sighting>,
    /// For each kind of danger, how often it has come, and a random one of these times.
    dangers: OrderedMap<u16, (u64, Sighting)>,
    /// The risks so far, of each of their kinds.
    risks: [u64; RiskKind::COUNT],
    /// Decides which risks are read and kept.
    seed: u64,
    /// A bit for each feature.
    #[serde(skip)]
    seen: Vec<u64>,
    nodes: Vec<Node>,
    #[serde(skip)]
    counts: OrderedMap<u64, u32>,
    notices: u32,
    last: u64,
    #[serde(skip)]
    text: String,
    /// Only a run of servers has one.
    pub(super) timeline: Option<Timeline>,
}

fn mix(one: u64, other: u64) -> u64 {
    let mut digest = Digest::new(one);
    digest.fold(other, 0);
    digest.value()
}

fn hash(text: &str) -> u64 {
    text.bytes().fold(0, |hash, byte| hash.rotate_left(7) ^ u64::from(byte))
}

impl Coverage {
    /// Before the run of a case.
    pub(super) fn of(case: &Case, seed: u64) -> Self {
        let timeline = case.strategy.follows_timelines.then(|| Timeline::new(case, seed));
        Self { timeline, ..Self::new(case.scenario.cluster.nodes, seed) }
    }

    pub(super) fn new(nodes: u32, seed: u64) -> Self {
        Self {
            seed,
            nodes: vec![Node::default(); nodes as usize],
            seen: vec![0; (1 << 16) / 64],
            ..Self::default()
        }
    }

    /// One occurrence of each kind of danger.
    pub(super) fn dangers(&self) -> impl Iterator<Item = Sighting> {
        self.dangers.values().map(|(_, sighting)| *sighting)
    }

    /// Whether a node has this role now.
    pub(super) fn has_role(&self, role: &str) -> bool {
        self.nodes.iter().any(|node| node.role == role)
    }

    /// Notes four features of a role or notice: its kind with the node's own past, with what came last at any node, with
    /// how often the kind has come, and with its detail.
    fn note(&mut self, now: Time, node: NodeId, kind: u64, detail: u64) {
        let (own, count) = (&mut self.nodes[node.0 as usize], self.counts.entry(kind).or_default());
        *count += 1;
        let often = if *count < EXACT_COUNTS { *count } else { EXACT_COUNTS + count.ilog2() };
        let own_past = mix(hash(&own.role) ^ u64::from(own.has_restarted), own.last);
        for (context, nth) in [own_past, self.last, often.into(), detail].into_iter().zip(0..) {
            let feature = mix(mix(kind, nth), context) as u16;
            let (word, bit) = (&mut self.seen[usize::from(feature) / 64], 1 << (feature % 64));
            if *word & bit == 0 {
                *word |= bit;
                self.features.push(Sighting { feature, at: now.since(Time::ZERO), node, danger: None });
            }
        }
        (own.last, self.last) = (kind, kind);
    }
}

impl Listener for Coverage {
    fn is_coarse(&self) -> bool {
        true
    }

    fn risk(&mut self, now: Time, node: NodeId, Risk { step, effects, kind, reached, what }: Risk<'_>) {
        if let Some(timeline) = &mut self.timeline
            && matches!(kind, RiskKind::FirstWrite | RiskKind::FurtherWrite)
        {
            timeline.write(node);
        }
        // The name of a record or message takes long to find, so a long run reads only a sample of its risks.
        let (count, random) = (&mut self.risks[kind as usize], mix(self.seed, now.0));
        *count += 1;
        if random % *count >= RISKS_READ {
            return;
        }
        let what = names(what, &mut self.text).fold(0, |kind, name| mix(kind, hash(name)));
        let feature = mix(what, kind as u64) as u16;
        let sighting = Sighting {
            feature,
            at: now.since(Time::ZERO),
            node,
            danger: Some(Danger { kind, step, effects, reached }),
        };
        let (count, kept) = self.dangers.entry(feature).or_insert((0, sighting));
        *count += 1;
        // Reservoir sampling: each occurrence so far is equally likely to be the kept one.
        if mix(random, u64::from(effects) ^ reached).is_multiple_of(*count) {
            *kept = sighting;
        }
    }

    fn replied(&mut self, now: Time, node: NodeId, _: CommandId, _: &dyn Debug) {
        if let Some(timeline) = &mut self.timeline {
            timeline.reply(now.since(Time::ZERO), node);
        }
    }

    fn program_event(&mut self, now: Time, node: NodeId, event: ProgramEvent, notice: &dyn Debug) {
        if let Some(timeline) = &mut self.timeline {
            timeline.event(now.since(Time::ZERO), node, event);
            // This one only marks a place, and says nothing of the progress of the program.
            if matches!(event, ProgramEvent::BetweenChanges(_)) {
                return;
            }
        }
        self.hear(now, node, Happening::Notice(notice));
    }

    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let Some(own) = self.nodes.get_mut(node.0 as usize) else { return };
        if let (Some(timeline), Happening::Down) = (&mut self.timeline, what) {
            timeline.down(now.since(Time::ZERO), node);
        }
        match what {
            Happening::Role(role) => {
                own.role = role.into();
                let peers = self.nodes.iter().take(PEERS_MAX).filter(|it| it.role == role).count();
                self.note(now, node, hash(role), peers as u64);
            }
            Happening::Notice(notice) if self.notices < NOTICES_MAX => {
                self.notices += 1;
                self.text.clear();
                let _ = write!(self.text, "{notice:?}");
                let kind = self.text.split(|c: char| !c.is_alphabetic() && c != '(').next();
                // A small first number is often a stage or a round.
                let number =
                    self.text.split(|c: char| !c.is_ascii_digit()).find_map(|part| part.parse::<u64>().ok());
                self.note(now, node, hash(kind.unwrap_or_default()), number.unwrap_or(0).min(NUMBER_MAX));
            }
            Happening::Down => (own.role, own.has_restarted) = ("".into(), true),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Lets n0 do something. Returns how many features are new.
    fn news(coverage: &mut Coverage, what: Happening<'_>) -> usize {
        let before = coverage.features.len();
        coverage.hear(Time::ZERO, NodeId(0), what);
        coverage.features.len() - before
    }

    fn features(run: &[Happening<'_>]) -> BTreeSet<u16> {
        let mut coverage = Coverage::new(1, 0);
        for what in run {
            news(&mut coverage, *what);
        }
        coverage.features.iter().map(|sighting| sighting.feature).collect()
    }

    #[test]
    fn a_feature_has_the_time_and_the_node_of_its_first_showing() {
        let mut coverage = Coverage::new(2, 0);
        coverage.hear(Time(5), NodeId(1), Happening::Role("leader"));
        let sightings: Vec<_> = coverage.features.iter().map(|it| (it.at.as_nanos(), it.node)).collect();
        assert_eq!(sightings, [(5, NodeId(1)); 4]);
    }

    #[test]
    fn a_repeated_notice_is_new_at_small_counts_and_then_at_each_doubling() {
        let mut coverage = Coverage::new(1, 0);
        let new: Vec<_> =
            (1..=100).filter(|_| news(&mut coverage, Happening::Notice(&Some(1))) > 0).collect();
        assert_eq!(new, [1, 2, 3, 4, 5, 6, 7, 8, 16, 32, 64]);
    }

    #[test]
    fn the_order_of_roles_is_a_feature() {
        let (leader, follower) = (Happening::Role("leader"), Happening::Role("follower"));
        assert_ne!(features(&[leader, follower]), features(&[follower, leader]));
    }

    #[test]
    fn a_restart_makes_the_same_role_new() {
        let leader = Happening::Role("leader");
        assert_ne!(features(&[leader]), features(&[Happening::Down, leader]));
    }

    #[test]
    fn only_a_small_first_number_tells_notices_apart() {
        let of = |number: u64| features(&[Happening::Notice(&Some(number))]);
        assert_ne!(of(15), of(16));
        assert_eq!(of(16), of(1000));
    }

    #[test]
    fn notices_beyond_the_limit_are_not_read() {
        let mut coverage = Coverage { notices: NOTICES_MAX - 1, ..Coverage::new(1, 0) };
        assert!(news(&mut coverage, Happening::Notice(&Some(1))) > 0);
        assert_eq!(news(&mut coverage, Happening::Notice(&None::<u8>)), 0);
    }
}
