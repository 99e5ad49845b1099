//! What Seedbed needs to measure Nakamoto consensus: stale blocks, the delay of blocks, and the revenue of selfish miners.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::contract::*;

use super::protocol::{BlockId, Config, GENESIS, Nakamoto, Notice, Parameters};

const WHOLE_POWER: Check =
    Check { name: "whole-power", about: "the shares of the mining power of all nodes add up to at most 1" };

/// Maximum amount by which the sum of rounded shares may exceed 1.
const ROUNDING: f64 = 0.001;

impl Subject for Nakamoto {
    type Settings = Parameters;
    type Load = ();
    type Probe = Chain;
    const ABOUT: &'static str = "Nakamoto consensus: miners extend the longest chain, honestly or selfishly";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        if parameters.interval.mean().is_zero() {
            return Err("the mean of `interval` must be above 0".into());
        }
        let power = parameters.power.map_or(1.0 / f64::from(nodes), |share| share.value());
        Ok(Config { parameters: parameters.clone(), power })
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::number("stale", "%", "the blocks that are not in the main chain"),
            Metric::number("propagation_s", "s", "from the mining of a block until a node has it, as a mean"),
            Metric::number(
                "selfish_revenue",
                "%",
                "the blocks of the main chain that selfish miners have found",
            ),
            Metric::number(
                "height",
                "",
                "the length of the main chain, which is the longest at an honest node",
            ),
        ]
    }

    fn checks() -> Vec<Check> {
        vec![WHOLE_POWER]
    }

    fn roles() -> &'static [&'static str] {
        &["honest", "selfish"]
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "The difficulty never changes. Stale blocks and absent miners slow the main chain down.",
            "Nodes store nothing. After a restart, a node fetches the whole chain again, one block after the other.",
            "Each selfish node is a pool of its own.",
        ]
    }
}

/// Keeps the tree of all blocks, and walks along the main chain at the end.
#[derive(Clone)]
pub struct Chain {
    blocks: BTreeMap<BlockId, Mined>,
    /// The highest block that an honest node has.
    tip: BlockId,
    /// The mining power of the nodes that have started.
    power: f64,
    started: u64,
    arrivals: f64,
    delays_s: f64,
}

#[derive(Clone)]
struct Mined {
    parent: BlockId,
    at: Time,
    is_selfish: bool,
    /// The nodes that have got the block.
    reached: BTreeSet<NodeId>,
}

impl Probe<Nakamoto> for Chain {
    // The blocks of a Byzantine miner are part of the chain, too.
    const SEES_LIARS: bool = true;

    fn new(_: &Config, _: u32) -> Self {
        Self { blocks: BTreeMap::new(), tip: GENESIS, power: 0.0, started: 0, arrivals: 0.0, delays_s: 0.0 }
    }

    fn observe(
        &mut self,
        what: Observation<'_, Nakamoto>,
        view: &dyn View<Nakamoto>,
        findings: &mut Findings,
    ) {
        match what {
            Observation::Up { node, life: Life(0) } => {
                self.started += 1;
                self.power += view.state(node).map_or(0.0, Nakamoto::power);
                if self.power > 1.0 + ROUNDING {
                    let message =
                        || format!("with {node}, the shares in `power` add up to {:.3}", self.power);
                    findings.violation(WHOLE_POWER.name, view.now(), message);
                }
            }
            Observation::Notice { node, notice } => {
                let is_selfish = view.state(node).is_some_and(Nakamoto::is_selfish);
                let id = match *notice {
                    Notice::Mined(block) => {
                        self.blocks.insert(
                            block.id,
                            Mined {
                                parent: block.parent,
                                at: view.now(),
                                is_selfish,
                                reached: BTreeSet::new(),
                            },
                        );
                        block.id
                    }
                    Notice::Accepted(id) => id,
                };
                // The miner counts with a delay of zero, because it cannot compete with its own block.
                self.arrivals += 1.0;
                if let Some(mined) = self.blocks.get_mut(&id) {
                    self.delays_s += view.now().since(mined.at).as_secs_f64();
                    mined.reached.insert(node);
                }
                if !is_selfish && id.height > self.tip.height {
                    self.tip = id;
                }
            }
            Observation::End => self.measure(view, findings),
            _ => {}
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        (check == WHOLE_POWER.name).then_some(self.started)
    }
}

impl Chain {
    fn measure(&self, view: &dyn View<Nakamoto>, findings: &mut Findings) {
        let main_chain =
            std::iter::successors(self.blocks.get(&self.tip), |block| self.blocks.get(&block.parent));
        let selfish = main_chain.clone().filter(|block| block.is_selfish).count() as f64;
        let height = f64::from(self.tip.height);
        // A higher block is still secret, so it has neither won nor lost.
        let decided = self.blocks.keys().filter(|id| id.height <= self.tip.height).count() as f64;
        findings.ratio("stale", 100.0 * (decided - height), decided);
        // Each live node still has to get the blocks of the main chain that it lacks. Till then, the mean is a lower bound.
        let mut arrivals = self.arrivals;
        let mut delays_s = self.delays_s;
        for block in main_chain {
            let lacks_it = |node: &NodeId| view.is_up(*node) && !block.reached.contains(node);
            let waiting = (0..view.nodes()).map(NodeId).filter(lacks_it).count() as f64;
            arrivals += waiting;
            delays_s += waiting * view.now().since(block.at).as_secs_f64();
        }
        findings.ratio("propagation_s", delays_s, arrivals);
        if arrivals > self.arrivals {
            findings.unfinished("propagation_s", delays_s / arrivals);
        }
        findings.ratio("selfish_revenue", 100.0 * selfish, height);
        findings.number("height", height);
    }
}
