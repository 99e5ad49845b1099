//! A registered protocol without its type.

use std::any::Any;
use std::sync::Arc;

use seedbed_contract::policy::{Decision, Policies};
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{Node, Problems, Shape};
use seedbed_contract::split::Splittable;
use seedbed_contract::{Check, Directions, Metric};
use seedbed_sim::distribution::Files;

use super::guests::Loader;
use crate::execution::ready::Ready;
use crate::plan::declarations::Declarations;
use crate::scenario::Scenario;

/// What is known of a protocol without its type.
pub trait Entry: Any + Send + Sync {
    /// One line.
    fn about(&self) -> &'static str;
    /// What `[params]` may hold.
    fn params(&self) -> Shape;
    /// Which of them is a secret of the members, if one is.
    fn secret(&self) -> Option<&'static str>;
    /// What `[workload.command]` may hold.
    fn load(&self) -> Shape;
    /// The keys that `[policy]` may hold.
    fn decisions(&self) -> Vec<Decision> {
        Vec::new()
    }
    /// The same protocol with custom policies. `loader` has loaded those that are guests. `None` if it has no decisions.
    fn with_policies(&self, policies: Policies, loader: Option<Arc<dyn Loader>>) -> Option<Box<dyn Entry>> {
        let _ = (policies, loader);
        None
    }
    /// The policies that [`with_policies`](Self::with_policies) has given it.
    fn policies(&self) -> Policies {
        Policies::default()
    }
    /// What it measures.
    fn metrics(&self) -> Vec<Metric>;
    /// The last of these, which it gets for its role `leader`.
    #[doc(hidden)]
    fn metrics_of_role(&self) -> Vec<Metric> {
        Vec::new()
    }
    /// The kinds of its requests, if it declares them.
    #[doc(hidden)]
    fn request_kinds(&self) -> &'static [RequestKind] {
        &[]
    }
    /// Whether its links retransmit by default.
    #[doc(hidden)]
    fn needs_retransmissions(&self) -> bool {
        false
    }
    /// The metrics that a scenario can ask for by workload or by class.
    #[doc(hidden)]
    fn splittable(&self) -> Vec<Splittable> {
        Vec::new()
    }
    /// Which values of these metrics win.
    fn directions(&self) -> Directions {
        Directions::new()
    }
    /// Its safety properties.
    fn checks(&self) -> Vec<Check>;
    /// Whether its usual commands are operations, which the check `linearizable` can judge.
    fn names_operations(&self) -> bool {
        false
    }
    /// What can be asked to hold.
    fn conditions(&self) -> Vec<Check>;
    /// Those conditions that must hold after every event.
    fn invariants(&self) -> Vec<Check> {
        Vec::new()
    }
    /// What it cannot keep.
    fn caveats(&self) -> &'static [&'static str];
    /// What its nodes can be.
    fn roles(&self) -> &'static [&'static str];
    /// The lies that its Byzantine nodes can tell.
    fn lies(&self) -> &'static [&'static str] {
        &[]
    }
    /// The variants of its messages, if they are an enum.
    fn message_kinds(&self) -> Vec<&'static str> {
        Vec::new()
    }
    /// What of its commands needs a simulation: the key that asks for it, and why.
    fn unreal(&self, scenario: &Scenario) -> Option<(&'static str, String)>;
    /// Makes a scenario ready to run with any seed.
    ///
    /// # Errors
    /// What is wrong with its parameters, or with what it asks of the protocol.
    fn prepare(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Box<dyn Ready>, Problems>;
    /// Whether it can be deployed with these parameters among this many nodes.
    ///
    /// # Errors
    /// What is wrong with them.
    fn accepts(&self, params: &Node, nodes: u32) -> Result<(), Problems>;
    /// What the real engine has attached to it. None if the program can only simulate the protocol.
    fn attachment(&self) -> Option<&dyn Any>;
}

/// Collects what a plan must know of a protocol.
pub(crate) fn declarations(entry: &dyn Entry) -> Declarations {
    Declarations {
        metrics: entry.metrics(),
        metrics_of_role: entry.metrics_of_role(),
        splittable: entry.splittable(),
        checks: entry.checks(),
        conditions: entry.conditions(),
        invariants: entry.invariants(),
        roles: entry.roles(),
        lies: entry.lies(),
        message_kinds: entry.message_kinds(),
    }
}
