//! The replica as a subject of experiments.

use seedbed_contract::declarations::Base;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::Problem;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, Directions, FaultKind, Metric, NodeId, Subject, Turn, UnusedKey,
};
use seedbed_core_documents::STALENESS;

use crate::Replica;
use crate::data_type::Source;
use crate::experiment::laws::CHECKS;
use crate::experiment::probe::{CONVERGED, METRICS, ReplicaProbe};
use crate::experiment::staleness::staleness_metrics;
use crate::experiment::workload::Load;
use crate::messages::{Command, Reply};
use crate::parameters::{Config, Parameters};

/// The kinds of commands, as `documents` has them.
pub const REQUEST_KINDS: &[RequestKind] = &[
    RequestKind::always("read", &["get"]),
    RequestKind::always("write", &["update"]),
    RequestKind::on_demand("get"),
    RequestKind::on_demand("update"),
];

/// Those of a protocol with the workload [`Load`]. Low values of these metrics win.
pub(crate) fn declarations<P: Subject<Load = Load>>(base: Base, metrics: &[Metric]) -> Declarations<P> {
    let names: Vec<&'static str> = metrics.iter().chain(&STALENESS).map(|metric| metric.name).collect();
    let mut declarations = Declarations::default().with_directions(Directions::new().lower(&names));
    declarations.base = Some(base);
    declarations.request_kinds = REQUEST_KINDS;
    declarations.has_own_commands = Load::is_of_type;
    declarations.keys_per_read = Load::keys_per_read;
    declarations
}

/// The built-in metrics, those of the user's type, and those of staleness.
#[must_use]
pub fn with_staleness(built_in: &[Metric], own: &[Metric]) -> Vec<Metric> {
    built_in.iter().chain(own).copied().chain(staleness_metrics(own)).collect()
}

/// The name of a command in metrics.
#[must_use]
pub const fn command_kind(command: &Command) -> &'static str {
    if matches!(command, Command::Read { .. }) { "get" } else { "update" }
}

impl<C: Source> Subject for Replica<C> {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ReplicaProbe;
    const ABOUT: &'static str = "replicas that gossip the states of a custom CRDT";
    const TELLS_RECORDS: bool = false;

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        let data_type =
            C::data_type().or_else(|| parameters.guest.clone()).ok_or("the parameters name no type")?;
        Ok(Config { gossip: parameters.gossip.clone(), members: (0..nodes).map(NodeId).collect(), data_type })
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        Vec::from_iter(
            (parameters.gossip.push == 0)
                .then(|| UnusedKey::new("params.linger", "with `push = 0`, replicas push nothing")),
        )
    }

    fn metrics() -> Vec<Metric> {
        let own = C::data_type().map(|data_type| data_type.metrics()).unwrap_or_default();
        with_staleness(&METRICS, &own)
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = declarations(Base::Crdt, &METRICS);
        declarations.retries.is_definite_failure = |reply| matches!(reply, Reply::Refused(_));
        declarations
    }

    fn checks() -> Vec<Check> {
        CHECKS.into()
    }

    fn conditions() -> Vec<Check> {
        vec![CONVERGED]
    }

    fn bears(_: &Config) -> Vec<FaultKind> {
        FaultKind::usual_and(&[FaultKind::LostDisk, FaultKind::MinorityDown])
    }

    fn roles() -> &'static [&'static str] {
        &["replica"]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        vec![("objects", self.store.objects.len().to_string())]
    }

    fn mismatch(parameters: &Parameters, load: &Load) -> Option<(&'static str, Problem)> {
        Some(("field", load.mismatch(&*Self::config(parameters, 1).ok()?.data_type)?))
    }

    fn fit(load: &mut Load, config: &Config) {
        load.fit(config.data_type.clone(), config.members.len() as u32);
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        load.command(turn, dice)
    }

    fn may_repeat(command: &Command) -> bool {
        matches!(command, Command::Read { .. })
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        Some(command_kind(command))
    }

    fn answer(reply: &Reply) -> Answer {
        if matches!(reply, Reply::Refused(_)) { Answer::Failed } else { Answer::Done }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        if let Reply::Refused(why) = reply { Some(why.clone()) } else { None }
    }
}
