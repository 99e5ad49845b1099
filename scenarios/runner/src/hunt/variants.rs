//! Other networks, disks and parameters for a scenario.

use seedbed_contract::settings::{Node, Shape, Span, Spanned, Value, read};
use seedbed_contract::{Dice, Duration};
use seedbed_sim::distribution::DistributionSpec;

use super::swarm::spread;
use super::{Case, Target};
use crate::scenario::{ClockSpec, DiskSpec, NetworkSpec, NodeDice, Scenario, Ties};

type Delay = Option<Spanned<DistributionSpec>>;

fn constant(delay: Duration) -> Delay {
    Some(DistributionSpec::constant(delay).into())
}

impl Target<'_> {
    /// Takes chance out of network, disks, clocks and nodes. A delay becomes one value of its distribution, with one digit.
    pub(super) fn plain(&self, it: &mut Scenario, dice: &mut Dice<'_>) {
        let mut fixed = |delay: &Delay| {
            let nanos = delay.as_ref()?.build(&self.files).ok()?.draw(dice.below(u64::MAX)).max(1);
            constant(Duration::from_nanos(nanos - nanos % 10_u64.pow(nanos.ilog10())))
        };
        let NetworkSpec { ordered, hints, bandwidth, .. } = it.network;
        let latency = fixed(&it.network.latency).or_else(|| constant(Duration::from_millis(1)));
        it.network = NetworkSpec { latency, ordered, hints, bandwidth, ..NetworkSpec::default() };
        it.disk = DiskSpec { write: fixed(&it.disk.write), sync: fixed(&it.disk.sync), ..it.disk };
        (it.clocks, it.cluster.start, it.cluster.place) = (ClockSpec::default(), None, Vec::new());
        (it.run.dice, it.run.ties) = (NodeDice::Staggered, Ties::Insertion);
    }

    /// Other sizes, latencies and parameters. Only safety must hold with any of them, so conditions are not judged.
    pub(super) fn varied(&self, case: &Case, dice: &mut Dice<'_>) -> Option<Case> {
        let checks: Vec<_> = case.scenario.check.iter().filter(|it| it.check.is_some()).cloned().collect();
        if !case.scenario.hunt.params || (checks.is_empty() && !case.scenario.check.is_empty()) {
            return None;
        }
        let shape = self.registry.find(&case.scenario.protocol)?.params();
        self.changed(case, |it| {
            it.check = checks;
            // The file's own faults may be too much for fewer nodes.
            if it.fault.is_empty() && dice.chance(1, 2) {
                resize(it, it.cluster.nodes.min(3));
            }
            it.disk.sync = constant(Duration::from_millis(spread(dice, 63)));
            if it.network.map.is_none() {
                it.network.latency = constant(Duration::from_millis(spread(dice, 63)));
            }
            let (Shape::Table(fields), Some(Node { value: Value::Table(params), .. })) =
                (shape, &mut it.params)
            else {
                return;
            };
            for field in &fields.plain {
                let usual = field
                    .default
                    .as_ref()
                    .map(|text| Node::unwritten(Value::Text(text.trim_matches('"').into())));
                if let (Shape::Duration { .. }, Some(Ok(usual))) =
                    (&field.shape, usual.as_ref().map(read::<Duration>))
                    && params.find(&field.name).is_none()
                    && dice.chance(1, 3)
                {
                    let other = if dice.chance(1, 2) {
                        usual * 2
                    } else {
                        Duration::from_nanos(usual.as_nanos() / 2)
                    };
                    params.insert(
                        &field.name,
                        Span::default(),
                        Node::unwritten(Value::Text(other.to_string())),
                    );
                }
            }
        })
    }
}

pub(super) fn resize(scenario: &mut Scenario, nodes: u32) {
    scenario.cluster.nodes = nodes;
    scenario.cluster.names.truncate(nodes as usize);
}
