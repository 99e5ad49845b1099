//! The protocol `servers` as a kind of opaque node.

mod beside;
mod client;
mod clocks;
mod cluster;
mod detours;
mod elections;
mod ending;
mod http;
mod last_output;
mod lists;
mod machines;
mod meters;
mod model_limits;
mod node;
mod onlooker;
mod output;
mod output_metrics;
mod pattern;
mod placeholders;
mod role_tables;
mod server;
mod undone;
mod unmodelled;
mod value_pattern;
mod words;

use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::leadership::election_metrics;
use seedbed_contract::raw::RawWriter;
use seedbed_contract::settings::{self, Node, Problems, Setting, Shape, Value};
use seedbed_contract::{Check, Directions, Metric, NodeId, SystemInput, SystemOutput, Time};
use seedbed_library::library::Description;
use seedbed_library::opaque::{Commands, Configured, Definition, Instance, Onlooker, Opaque};
use seedbed_runner::common::description::Nature;
use seedbed_runner::scenario::Scenario;
use seedbed_tracer::Packet;

use self::cluster::Cluster;
use self::http::{Load, LoadSettings};
use self::node::ServerNode;
use self::onlooker::Watcher;
use self::role_tables::RoleTables;
use super::params::Params;

/// The roles and the checks depend on the scenario.
pub(crate) struct Servers {
    cluster: Arc<Cluster>,
}

impl Default for Servers {
    fn default() -> Self {
        Self { cluster: Cluster::for_listing().into() }
    }
}

impl Definition for Servers {
    fn description(&self) -> Description {
        super::DESCRIPTION.roles(self.cluster.roles).checks(self.cluster.checks)
    }

    fn params(&self) -> Shape {
        Params::shape()
    }

    fn configure(&self, params: &Node) -> Result<Arc<dyn Configured>, Problems> {
        Ok(Arc::new(Setup { params: settings::read(params)?, cluster: self.cluster.clone() }))
    }

    fn of_scenario(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Option<Arc<dyn Definition>>, Problems> {
        unmodelled::refuse(scenario)?;
        Ok(Some(Arc::new(Self { cluster: Cluster::of(scenario, params, files)?.into() })))
    }

    fn client_nodes(&self) -> Vec<NodeId> {
        self.cluster.nodes().filter(|node| self.cluster.server(*node).is_client()).collect()
    }

    fn describe_message(&self, bytes: &[u8]) -> String {
        Packet::decode(bytes).map_or_else(|| "Packet".into(), |packet| packet.to_string())
    }

    fn describe_record(&self, bytes: &[u8]) -> String {
        String::from_utf8_lossy(bytes).replace(char::is_control, " ")
    }

    fn language(&self) -> Option<&'static str> {
        Some("servers")
    }

    fn metrics(&self) -> Vec<Metric> {
        onlooker::METRICS.into_iter().chain(meters::metrics(&self.cluster)).collect()
    }

    fn directions(&self) -> Directions {
        let (_, of_elections) = election_metrics();
        // The metrics from the output are the user's own, whatever their names are.
        let of_output: Vec<&str> =
            output_metrics::metrics(&self.cluster).iter().map(|metric| metric.name).collect();
        of_elections
            .lower(&["ready_ms", "leaderless_ms", "script_ms"])
            .neither(&["leader_changes", "elections", "server_writes"])
            .neither(&of_output)
    }

    fn conditions(&self) -> Vec<Check> {
        self.cluster.has_leaders().then_some(onlooker::ONE_LEADER).into_iter().collect()
    }

    fn load(&self) -> Option<Shape> {
        Some(LoadSettings::shape())
    }

    fn read_load(&self, command: Option<&Node>) -> Option<Result<Arc<dyn Commands>, Problems>> {
        let load = Load::read(command, &self.cluster.workloads, &self.cluster.directory);
        Some(load.map(|load| Arc::new(load) as _))
    }

    fn around_run(&self, _: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        machines::around_run(run);
    }
}

/// The cluster, with the parameters of all its nodes or of one class.
struct Setup {
    params: Params,
    cluster: Arc<Cluster>,
}

impl Configured for Setup {
    fn instance(&self) -> Box<dyn Instance + Send> {
        Box::new(ServerNode::new(self.cluster.clone()))
    }

    fn written(&self) -> Option<Value> {
        self.params.write()
    }

    fn nature(&self) -> Nature {
        Nature::Servers
    }

    fn step_operating_system(
        &self,
        node: NodeId,
        input: SystemInput<&[u8]>,
        now: Time,
    ) -> SystemOutput<Vec<u8>> {
        machines::with(&self.cluster, node, |host| {
            host.step_while_down(self.cluster.server(node), input, now)
        })
    }

    fn raw_writer(&self, _: u32) -> Option<Box<dyn RawWriter<Opaque>>> {
        (!self.cluster.roles.is_empty()).then(|| Box::new(RoleTables::new(self.cluster.clone())) as _)
    }

    fn onlooker(&self, _: u32) -> Option<Box<dyn Onlooker>> {
        Some(Box::new(Watcher::new(self.cluster.clone())))
    }
}
