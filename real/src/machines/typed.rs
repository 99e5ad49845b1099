//! The parts of a run on machines that depend on the protocol's types. All else is compiled once for all protocols.

use std::sync::Arc;

use anyhow::{Context, Result};
use seedbed_contract::{CommandId, Keys, NodeId, Subject, Time};
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::execution::observer::Observer;
use seedbed_runner::execution::prepared_run::PreparedRun;
use seedbed_runner::plan::Plan;
use seedbed_runner::workload::client_target::ClientTarget;
use seedbed_sim::fault::Scene;
use seedbed_transport::http::hosted_node::{scenario_value, value_of_scenario};
use seedbed_transport::recording::About;
use serde_json::Value;

use super::journal::Known;
use super::replay::RecordedRun;
use crate::deploy::scenario_node::{ScenarioLife, Start};
use crate::deploy::{NodePlan, NodeRunner, Plain};

/// One point of a scenario.
#[expect(private_interfaces, reason = "outside this module, only the registration names the trait")]
pub(crate) trait OnMachines: Sync {
    fn plan(&self) -> &Plan;
    /// The roles that its nodes can have.
    fn roles(&self) -> &'static [&'static str];
    /// The role with which each node starts.
    fn first_roles(&self, seed: u64) -> Vec<&'static str>;
    fn clients(&self, seed: u64) -> Box<dyn Clients + '_>;
    /// On a machine: one life of a node.
    fn host(&self, seed: u64, plan: NodePlan, start: Start) -> Result<NodeRunner>;
    /// See [`super::replay::run`].
    fn replay(&self, run: &RecordedRun, offsets: &[i128]) -> Result<RunOutcome, String>;

    fn about(&self) -> About {
        About {
            protocol: self.plan().protocol.clone(),
            nodes: self.plan().setup.nodes,
            params: String::new(),
        }
    }
}

/// The clients of a run, while it is under way.
pub(super) trait Clients {
    /// When one of them does something next.
    fn next(&self) -> Time;
    fn is_sending_finite_work(&self) -> bool;
    /// Lets them do what is due.
    fn act(&mut self, known: &Known<'_>, now: Time) -> Vec<Outgoing<Value>>;
    fn replied(&mut self, id: CommandId, reply: &Value, now: Time) -> Result<()>;
    fn refused(&mut self, id: CommandId, now: Time);
}

/// A command that is to leave at a time.
pub(super) struct Outgoing<C> {
    pub(super) at: Time,
    pub(super) node: NodeId,
    pub(super) id: CommandId,
    pub(super) command: C,
}

/// The configuration that the nodes and the replay share.
pub(super) fn config_of<P: Subject>(prepared: &PreparedRun<P>, seed: u64) -> Arc<P::Config> {
    let config = prepared.config_of(prepared.plan.seed_of_nodes(seed).0);
    P::config_for_real_engine(&config).map_or(config, Arc::new)
}

pub(super) fn keys_of(plan: &Plan, seed: u64) -> Keys {
    plan.first_keys(&plan.script, seed).1
}

#[expect(private_interfaces, reason = "as for the trait")]
impl<P: Subject> OnMachines for PreparedRun<P> {
    fn plan(&self) -> &Plan {
        &self.plan
    }

    fn roles(&self) -> &'static [&'static str] {
        self.description.roles()
    }

    fn first_roles(&self, seed: u64) -> Vec<&'static str> {
        let (config, keys, policies) =
            (config_of(self, seed), keys_of(&self.plan, seed), self.description.policies());
        let role = |node| {
            crate::engine::first_role(
                policies.boot::<P>(&config, node),
                node,
                &keys,
                self.initial_log().into(),
                Time::ZERO,
            )
        };
        (0..self.plan.setup.nodes).map(NodeId).map(role).collect()
    }

    fn clients(&self, seed: u64) -> Box<dyn Clients + '_> {
        Box::new(TypedClients::new(self, &config_of(self, seed), seed))
    }

    fn host(&self, seed: u64, mut plan: NodePlan, start: Start) -> Result<NodeRunner> {
        let initial_log = self.initial_log().iter().map(postcard::to_vec).collect::<Result<_, _>>()?;
        plan.scenario = Some(ScenarioLife { start, initial_log });
        let (config, jobs) = (config_of(self, seed), crate::registration::jobs_of(self));
        Ok(NodeRunner::new::<P>(config, self.description.policies(), self.about(), None, jobs, &Plain, &plan))
    }

    fn replay(&self, run: &RecordedRun, offsets: &[i128]) -> Result<RunOutcome, String> {
        super::replay::run(self, run, offsets)
    }
}

/// The clients, inside an observer. In the first pass, nobody reads what that has found.
pub(super) struct TypedClients<'a, P: Subject> {
    pub(super) observer: Observer<P>,
    pub(super) keys: Keys,
    loads: &'a [P::Load],
}

impl<'a, P: Subject> TypedClients<'a, P> {
    pub(super) fn new(prepared: &'a PreparedRun<P>, config: &P::Config, seed: u64) -> Self {
        let keys = keys_of(&prepared.plan, seed);
        Self { observer: Observer::of_run(prepared, config, &keys), keys, loads: &prepared.loads }
    }

    pub(super) fn commands(&mut self, known: &Known<'_>, now: Time) -> Vec<Outgoing<P::Command>> {
        let mut outbox = Outbox::<P> { known, keys: &self.keys, now, commands: Vec::new() };
        self.observer.let_clients_act(self.loads, &mut outbox);
        outbox.commands
    }
}

impl<P: Subject> Clients for TypedClients<'_, P> {
    fn next(&self) -> Time {
        self.observer.next_of_clients()
    }

    fn is_sending_finite_work(&self) -> bool {
        self.observer.is_sending_finite_work()
    }

    fn act(&mut self, known: &Known<'_>, now: Time) -> Vec<Outgoing<Value>> {
        let encode =
            |Outgoing { at, node, id, command }| Outgoing { at, node, id, command: scenario_value(&command) };
        self.commands(known, now).into_iter().map(encode).collect()
    }

    fn replied(&mut self, id: CommandId, reply: &Value, now: Time) -> Result<()> {
        let reply = value_of_scenario(reply).context("a reply of the protocol cannot be decoded")?;
        self.observer.replied(&self.keys, id, &reply, now);
        Ok(())
    }

    fn refused(&mut self, id: CommandId, now: Time) {
        self.observer.refused(&self.keys, id, now);
    }
}

struct Outbox<'a, P: Subject> {
    known: &'a Known<'a>,
    keys: &'a Keys,
    now: Time,
    commands: Vec<Outgoing<P::Command>>,
}

impl<P: Subject> Scene for Outbox<'_, P> {
    fn nodes(&self) -> u32 {
        self.known.nodes()
    }
    fn is_up(&self, node: NodeId) -> bool {
        self.known.is_up(node)
    }
    fn role(&self, node: NodeId) -> &'static str {
        self.known.role(node)
    }
    fn name(&self, node: NodeId) -> &str {
        self.known.name(node)
    }
    fn region(&self, node: NodeId) -> &str {
        self.known.region(node)
    }
}

impl<P: Subject> ClientTarget<P> for Outbox<'_, P> {
    fn now(&self) -> Time {
        self.now
    }
    fn keys(&self) -> &Keys {
        self.keys
    }
    fn command(&mut self, at: Time, node: NodeId, id: CommandId, command: P::Command) {
        self.commands.push(Outgoing { at, node, id, command });
    }
}
