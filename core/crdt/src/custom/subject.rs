//! A custom protocol in Rust as a subject of experiments.

use std::marker::PhantomData;
use std::sync::Arc;

use seedbed_contract::declarations::Base;
use seedbed_contract::settings::Problem;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, FaultKind, Findings, Metric, NodeId, Observation, Probe, RunEvent,
    Subject, Turn, View, unknown_condition,
};

use super::{Config, Node, Reply, SyncProtocol};
use crate::data_type::{Disagreement, ModelKind, Operations};
use crate::encoding::sorted;
use crate::experiment::judge::{CHECKS, CONVERGED, METRICS, Replicas, SyncJudge, Told};
use crate::experiment::workload::Load;
use crate::messages::{Command, Json};
use crate::models::Event;
use crate::native::{disagreement, typed_history};
use crate::subject::{command_kind, declarations, with_staleness};

fn own_metrics<S: SyncProtocol>() -> Vec<Metric> {
    S::METRICS.iter().map(|measure| measure.metric).collect()
}

struct Native<S>(PhantomData<fn() -> S>);

impl<S: SyncProtocol> Operations for Native<S> {
    fn takes(&self, operation: &Json) -> bool {
        operation.parse::<S::Operation>().is_ok()
    }

    fn draw(&self, turn: Turn, _: u32, dice: &mut Dice<'_>) -> Option<Json> {
        S::draw(turn, dice).map(|operation| Json::of(&sorted(&operation)))
    }

    fn model(&self) -> ModelKind {
        ModelKind::of(S::MODEL.is_some(), S::IS_SEQUENCE)
    }
}

struct InView<'a, S: SyncProtocol>(&'a dyn View<Node<S>>);

impl<S: SyncProtocol> Replicas<Node<S>> for InView<'_, S> {
    fn view(&self) -> &dyn View<Node<S>> {
        self.0
    }

    fn read(&self, node: NodeId, key: u64) -> Option<Json> {
        Some(self.0.state(node)?.read(key))
    }

    fn compare_with_model(&self, node: NodeId, key: u64, history: &[&Event<Json>]) -> Option<Disagreement> {
        let history = typed_history(history).expect("`on_update` has taken these operations");
        disagreement(&self.0.state(node)?.state.read(key), &S::MODEL?(&history))
    }

    fn holds(&self, node: NodeId, key: u64) -> Option<bool> {
        Some(self.0.state(node)?.state.holds_key(key))
    }

    fn command(&self, command: &Command) -> Option<Command> {
        Some(command.clone())
    }

    fn told(&self, reply: &Reply) -> Told {
        match reply {
            Reply::Value(_) => Told::Local,
            Reply::Read { value, ids } => Told::Value(value.clone(), ids.clone()),
            Reply::Updated | Reply::Refused(_) => Told::Nothing,
        }
    }
}

#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "a probe needs none")]
pub struct NodeProbe(SyncJudge);

impl<S: SyncProtocol> Probe<Node<S>> for NodeProbe {
    fn new(_: &Config<S::Params>, nodes: u32) -> Self {
        Self(SyncJudge::new(nodes, Native::<S>(PhantomData).model(), S::UNORDERED_READS, &own_metrics::<S>()))
    }

    fn observe(&mut self, what: Observation<'_, Node<S>>, view: &dyn View<Node<S>>, findings: &mut Findings) {
        self.0.observe(&what, &InView(view), findings);
        if matches!(what, Observation::End) {
            for measure in S::METRICS {
                let up = (0..view.nodes()).filter_map(|node| view.state(NodeId(node)));
                findings.number(measure.metric.name, up.map(|node| (measure.of)(&node.state)).sum());
            }
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Node<S>>, view: &dyn View<Node<S>>, findings: &mut Findings) {
        self.0.on_event(&event);
        if let RunEvent::Stepped { node } = event
            && let Some(Node { intake, state, .. }) = view.state(node)
        {
            self.0.on_step(node, intake.accepted.as_ref(), state.applied(), &InView(view), findings);
        }
    }

    fn holds(&self, condition: &str, view: &dyn View<Node<S>>) -> bool {
        if condition != CONVERGED.name {
            unknown_condition(condition);
        }
        self.0.has_converged(&InView(view))
    }

    fn holds_again(&mut self, _: &str, stepped: Option<&[NodeId]>, view: &dyn View<Node<S>>) -> Option<bool> {
        Some(self.0.has_converged_again(stepped, &InView(view)))
    }

    fn warnings(&self) -> Vec<String> {
        self.0.warnings()
    }

    fn cases(&self, check: &str) -> Option<u64> {
        self.0.cases(check)
    }

    fn not_judged(&self, check: &str, _: &dyn View<Node<S>>) -> Option<String> {
        self.0.not_judged(check)
    }
}

impl<S: SyncProtocol> Subject for Node<S> {
    type Settings = S::Params;
    type Load = Load;
    type Probe = NodeProbe;
    const ABOUT: &'static str = "a custom sync protocol";

    fn config(params: &S::Params, nodes: u32) -> Result<Self::Config, String> {
        Ok(Config { params: params.clone(), nodes })
    }

    fn metrics() -> Vec<Metric> {
        with_staleness(&METRICS, &own_metrics::<S>())
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = declarations(Base::Sync, &METRICS);
        declarations.retries.is_definite_failure = |reply| matches!(reply, Reply::Refused(_));
        declarations
    }

    fn checks() -> Vec<Check> {
        CHECKS.into()
    }

    fn conditions() -> Vec<Check> {
        vec![CONVERGED]
    }

    /// A full disk would refuse a record that the algorithm already counts on. A scenario can still ask for that fault.
    fn bears(_: &Self::Config) -> Vec<FaultKind> {
        let mut kinds = FaultKind::usual_and(&[]);
        kinds.retain(|kind| *kind != FaultKind::DiskFull);
        kinds
    }

    fn roles() -> &'static [&'static str] {
        &["replica"]
    }

    fn mismatch(_: &S::Params, load: &Load) -> Option<(&'static str, Problem)> {
        Some(("field", load.mismatch(&Native::<S>(PhantomData))?))
    }

    fn fit(load: &mut Load, config: &Self::Config) {
        load.fit(Arc::new(Native::<S>(PhantomData)), config.nodes);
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
