//! What Seedbed needs to measure Chord: the lookups of clients, the metrics, and the condition of a stable ring.

use std::collections::BTreeSet;

use seedbed::contract::*;

use super::protocol::{Chord, Config, Found, Parameters};
use super::ring::{Id, Peer, Ring};

const STABLE_RING: Check =
    Check { name: "stable-ring", about: "each live node knows its true successor and its true predecessor" };

impl Subject for Chord {
    type Settings = Parameters;
    type Load = ();
    type Probe = Lookups;
    const ABOUT: &'static str = "Chord: a ring of nodes finds the owner of a key in a few hops";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        if parameters.stabilize.mean() <= parameters.timeout {
            return Err("the mean of `stabilize` must be longer than `timeout`".into());
        }
        Ok(Config { parameters: parameters.clone(), nodes, ring: Ring::new(0, nodes) })
    }

    fn config_of_run(config: &Config, seed: u64) -> Option<Config> {
        let ring = Ring::new(seed, config.nodes);
        Some(Config { parameters: config.parameters.clone(), nodes: config.nodes, ring })
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::samples(
                "hops",
                "",
                "the other nodes on the path of a lookup, up to the key's predecessor",
            ),
            Metric::number("timeouts", "", "the failed nodes that a lookup meets, as a mean"),
            Metric::number("wrong", "%", "the lookups that name no node, or not the key's live successor"),
            Metric::number("disturbed", "%", "the lookups that are wrong, or meet a failed node"),
        ]
    }

    fn conditions() -> Vec<Check> {
        vec![STABLE_RING]
    }

    fn bears(_: &Config) -> Vec<FaultKind> {
        vec![FaultKind::Crash]
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "A node counts as failed after one timeout, so lost messages make lookups wrong.",
            "A long partition can leave several rings, which never merge.",
            "Nodes store nothing, and join again after a restart. If all restart at once, only founders can make a new ring.",
        ]
    }

    fn command(_: &(), _: Turn, dice: &mut Dice<'_>) -> Option<Id> {
        Some(Id(dice.below(u64::MAX)))
    }

    fn answer(reply: &Option<Found>) -> Answer {
        if reply.is_some() { Answer::Done } else { Answer::Failed }
    }
}

/// Compares the result of each lookup with the true owner of its key.
#[derive(Clone, Default)]
pub struct Lookups {
    /// All nodes that have ever started, in the order of their identifiers.
    started: BTreeSet<Peer>,
    ended: f64,
    timeouts: f64,
    wrong: f64,
    disturbed: f64,
}

impl Lookups {
    /// The live nodes in clockwise order, from the successor of `id` on.
    fn live_from(&self, id: Id, view: &dyn View<Chord>) -> impl Iterator<Item = Peer> {
        let first = Peer { id, node: NodeId(0) };
        self.started
            .range(first..)
            .chain(self.started.range(..first))
            .copied()
            .filter(|peer| view.is_up(peer.node))
    }
}

impl Probe<Chord> for Lookups {
    fn new(_: &Config, _: u32) -> Self {
        Self::default()
    }

    fn observe(&mut self, what: Observation<'_, Chord>, view: &dyn View<Chord>, findings: &mut Findings) {
        if let Observation::Up { node, .. } = what {
            self.started.extend(view.state(node).map(|state| state.me));
        }
        let Observation::Reply { reply, .. } = what else { return };
        if let Some(found) = reply {
            findings.sample("hops", found.hops.into());
        }
        let is_wrong = reply.is_none_or(|found| self.live_from(found.key, view).next() != Some(found.owner));
        let timeouts = reply.map_or(0, |found| found.timeouts);
        self.ended += 1.0;
        self.timeouts += f64::from(timeouts);
        self.wrong += f64::from(is_wrong);
        self.disturbed += f64::from(is_wrong || timeouts > 0);
        findings.ratio("timeouts", self.timeouts, self.ended);
        findings.ratio("wrong", 100.0 * self.wrong, self.ended);
        findings.ratio("disturbed", 100.0 * self.disturbed, self.ended);
    }

    fn cases(&self, condition: &str) -> Option<u64> {
        (condition == STABLE_RING.name).then_some(self.started.len() as u64)
    }

    fn holds(&self, condition: &str, view: &dyn View<Chord>) -> bool {
        if condition != STABLE_RING.name {
            unknown_condition(condition);
        }
        let live = || self.live_from(Id(0), view);
        live().zip(live().skip(1).chain(live())).all(|(peer, next)| {
            view.state(peer.node).is_some_and(|state| state.successors.first() == Some(&next))
                && view.state(next.node).is_some_and(|state| state.predecessor == Some(peer))
        })
    }
}
