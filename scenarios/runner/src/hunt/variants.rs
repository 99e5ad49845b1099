//! Other networks, disks and parameters for a scenario.

use seedbed_contract::settings::{Field, Node, Setting, Shape, Span, Spanned, Table, Value, read};
use seedbed_contract::{Dice, Duration};
use seedbed_sim::distribution::DistributionSpec;

use super::swarm::{Odds, spread};
use super::{Case, Line, Target};
use crate::registry::servers::VARIED_KEYS;
use crate::scenario::{Check, ClockSpec, DiskSpec, NetworkSpec, NodeDice, Scenario, Ties, Upgrade};

/// With fewer nodes, one fault is a majority.
pub(super) const FEW_NODES: u32 = 3;
const SHRINKS_CLUSTER: Odds = Odds { part: 1, of: 2 };
const CHANGES_DURATION: Odds = Odds { part: 1, of: 3 };
const DOUBLES: Odds = Odds { part: 1, of: 2 };
const SETS_SWITCH: Odds = Odds { part: 2, of: 3 };

/// A setting whose value in a run is the hunt's, and not the file's.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Invented {
    Nodes,
    Latency,
    Sync,
    Parameter {
        name: String,
        usual: Duration,
        other: Duration,
    },
    /// A parameter of servers that the hunt has set to true.
    Switch(&'static str),
    Upgrade,
}

type Delay = Option<Spanned<DistributionSpec>>;

pub(super) fn constant(delay: Duration) -> Delay {
    Some(DistributionSpec::constant(delay).into())
}

impl Target<'_> {
    /// Takes chance out of network, disks, clocks and nodes. A delay becomes one value of its distribution, with one digit.
    pub(super) fn plain(&self, it: &mut Scenario, dice: &mut Dice<'_>) {
        let mut fixed = |delay: &Delay| {
            let nanos = delay.as_ref()?.build(&self.files).ok()?.draw(dice.below(u64::MAX)).max(1);
            constant(Duration::from_nanos(nanos - nanos % 10_u64.pow(nanos.ilog10())))
        };
        let NetworkSpec { ordered, hints, bandwidth, uplink, downlink, sharing, retransmit, .. } = it.network;
        let latency = fixed(&it.network.latency).or_else(|| constant(NetworkSpec::LATENCY));
        it.network = NetworkSpec {
            latency,
            ordered,
            hints,
            bandwidth,
            uplink,
            downlink,
            sharing,
            retransmit,
            ..NetworkSpec::default()
        };
        it.disk = DiskSpec { write: fixed(&it.disk.write), sync: fixed(&it.disk.sync), ..it.disk };
        (it.clocks, it.cluster.start, it.cluster.place) = (ClockSpec::default(), None, Vec::new());
        it.class.iter_mut().for_each(|class| class.region.0.clear());
        (it.run.dice, it.run.ties) = (NodeDice::Staggered, Ties::Insertion);
    }

    /// Other sizes, latencies and parameters. Only safety must hold with any of them, so conditions are not judged.
    /// Servers get small changes, and have too few runs to lose half of them. So they must still recover within `run.heal`.
    pub(super) fn varied(&self, case: &Case, dice: &mut Dice<'_>) -> Option<Case> {
        let is_kept = |it: &&Check| {
            it.check.is_some()
                || case.strategy.variants_must_recover && it.eventually.is_some() && it.within.is_none()
        };
        let checks: Vec<_> = case.scenario.check.iter().filter(is_kept).cloned().collect();
        if !case.scenario.hunt.params || (checks.is_empty() && !case.scenario.check.is_empty()) {
            return None;
        }
        let shape = self.registry.entry_of(&case.scenario)?.params();
        let delay_ms_max = case.strategy.delay_ms_max;
        let mut invented = Vec::new();
        let case = self.changed(case, |it| {
            it.check = checks;
            // The file's own faults may be too much for fewer nodes.
            let has_own_faults =
                !it.fault.is_empty() || case.lines.iter().any(|line| matches!(line, Line::LeaveDown(_)));
            if !has_own_faults
                && case.may_resize()
                && it.cluster.nodes > FEW_NODES
                && SHRINKS_CLUSTER.draw(dice)
            {
                resize(it, FEW_NODES);
                invented.push(Invented::Nodes);
            }
            it.disk.sync = constant(Duration::from_millis(spread(dice, delay_ms_max)));
            invented.push(Invented::Sync);
            if it.network.map.is_none() {
                it.network.latency = constant(Duration::from_millis(spread(dice, delay_ms_max)));
                invented.push(Invented::Latency);
            }
            if let (Shape::Table(fields), Some(Node { value: Value::Table(params), .. })) =
                (shape, &mut it.params)
            {
                match case.strategy.varies_switches {
                    true => vary_switches(params, dice, &mut invented),
                    false => vary_durations(&fields.plain, params, dice, &mut invented),
                }
            }
        })?;
        Some(Case { invented, ..case })
    }

    /// The case with nodes that begin with an earlier version, if the protocol has one. The upgrade ends before the run heals, so
    /// conditions are judged as usual.
    pub(super) fn with_upgrade(&self, case: &Case, dice: &mut Dice<'_>) -> Option<Case> {
        let versions = case.ready.earlier_versions();
        if versions.is_empty() || case.scenario.run.upgrade.is_some() || !case.scenario.hunt.params {
            return None;
        }
        let from = versions.start + dice.below(versions.len() as u64) as u16;
        let at = Duration::from_millis(dice.below(case.duration.as_millis().max(1)));
        let mut case = self.changed(case, |it| it.run.upgrade = Some(Upgrade { from, at }.into()))?;
        case.invented.push(Invented::Upgrade);
        Some(case)
    }

    /// The case with the file's own value in the place of an invented one.
    pub(super) fn reverted(&self, case: &Case, setting: &Invented) -> Option<Case> {
        let file = &self.case.scenario;
        let mut case = self.changed(case, |it| match setting {
            Invented::Upgrade => it.run.upgrade = None,
            Invented::Nodes => it.cluster.clone_from(&file.cluster),
            Invented::Latency => it.network.latency.clone_from(&file.network.latency),
            Invented::Sync => it.disk.sync.clone_from(&file.disk.sync),
            Invented::Parameter { name, .. } => remove_parameter(it, name),
            Invented::Switch(name) => remove_parameter(it, name),
        })?;
        case.invented.retain(|other| other != setting);
        Some(case)
    }

    /// Each setting that the hunt has invented for a run, with the file's own value: `disk.sync from "1ms" to "9ms"`.
    #[must_use]
    pub fn changes(&self, case: &Case) -> Vec<String> {
        let (own, file) = (&case.scenario, &self.case.scenario);
        let delay = |delay: Spanned<DistributionSpec>| match delay.write().expect("a distribution has a text")
        {
            // A constant distribution is written as its value.
            Value::Table(table) => {
                table.find("value").map_or_else(|| table.to_string(), |only| only.value.to_string())
            }
            other => other.to_string(),
        };
        let sync = |of: &Scenario| delay(of.disk.sync_or_default());
        // A hunt leaves the latencies of a map as they are, so the default is that of a network without one.
        let latency = |of: &Scenario| {
            delay(
                of.network
                    .latency
                    .clone()
                    .unwrap_or_else(|| DistributionSpec::constant(NetworkSpec::LATENCY).into()),
            )
        };
        let told = |setting: &Invented| match setting {
            Invented::Nodes => format!("cluster.nodes from {} to {}", file.cluster.nodes, own.cluster.nodes),
            Invented::Latency => format!("network.latency from {} to {}", latency(file), latency(own)),
            Invented::Sync => {
                format!("disk.sync from {} to {}", sync(file), sync(own))
            }
            Invented::Upgrade => "run.upgrade, which the file does not set".into(),
            Invented::Switch(name) => format!("params.{name} from false to true"),
            Invented::Parameter { name, usual, other } => {
                format!("params.{name} from \"{usual}\" to \"{other}\"")
            }
        };
        // A draw may have hit the file's own value.
        let differs = |setting: &&Invented| match setting {
            Invented::Latency => latency(file) != latency(own),
            Invented::Sync => sync(file) != sync(own),
            _ => true,
        };
        case.invented.iter().filter(differs).map(told).collect()
    }
}

fn remove_parameter(scenario: &mut Scenario, name: &str) {
    if let Some(Node { value: Value::Table(params), .. }) = &mut scenario.params {
        params.remove(name);
    }
}

/// Varies the order of threads, and how streams are cut into reads.
fn vary_switches(params: &mut Table, dice: &mut Dice<'_>, invented: &mut Vec<Invented>) {
    for name in VARIED_KEYS {
        if params.find(name).is_none() && SETS_SWITCH.draw(dice) {
            params.insert(name, Span::default(), Node::unwritten(Value::Bool(true)));
            invented.push(Invented::Switch(name));
        }
    }
}

/// Doubles or halves some of the durations that the file leaves at their defaults.
fn vary_durations(fields: &[Field], params: &mut Table, dice: &mut Dice<'_>, invented: &mut Vec<Invented>) {
    for field in fields.iter().filter(|field| matches!(field.shape, Shape::Duration { .. })) {
        let usual =
            field.default.as_ref().map(|text| Node::unwritten(Value::Text(text.trim_matches('"').into())));
        if let Some(Ok(usual)) = usual.as_ref().map(read::<Duration>)
            && params.find(&field.name).is_none()
            && CHANGES_DURATION.draw(dice)
        {
            let other =
                if DOUBLES.draw(dice) { usual * 2 } else { Duration::from_nanos(usual.as_nanos() / 2) };
            params.insert(&field.name, Span::default(), Node::unwritten(Value::Text(other.to_string())));
            invented.push(Invented::Parameter { name: field.name.clone(), usual, other });
        }
    }
}

impl Case {
    /// With fewer nodes, the Byzantine nodes or the crashes might be too many, and classes and overlays would be others.
    pub(super) fn may_resize(&self) -> bool {
        !self.may_have_liars()
            && !self.is_crash_stop()
            && !self.scenario.has_population()
            && self.strategy.varies_size
    }
}

pub(super) fn resize(scenario: &mut Scenario, nodes: u32) {
    scenario.cluster.nodes = nodes;
    scenario.cluster.names.truncate(nodes as usize);
}
