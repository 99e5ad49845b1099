//! A workload as its scenario describes it. Hunts and shrinking change scenarios, so they work on this form.

use seedbed_contract::{Check, FaultKind};

use super::WorkloadKind;
use super::maelstrom::checks;
use crate::scenario::{MaelstromSpec, Nemesis, Scenario, Workloads};

/// The checks and faults that a workload brings, and how it shrinks. By default it brings none.
pub(crate) trait WorkloadSpec {
    fn kind(&self) -> WorkloadKind;

    /// The checks of a run whose protocol has these.
    fn checks(&self, of_protocol: Vec<Check>) -> Vec<Check> {
        of_protocol
    }

    /// The faults that it injects itself.
    fn fault_kinds(&self) -> Vec<FaultKind> {
        Vec::new()
    }

    /// Stops it from injecting faults.
    fn remove_faults(&mut self) {}

    /// The number of groups of clients that generate requests.
    fn client_groups(&self) -> usize;

    /// Stops it from generating requests. Its checks, its set-up and its final reads stay.
    fn remove_clients(&mut self);

    /// Limits each group that counts its requests. `next_limit` is called once for each such group.
    fn limit_requests(&mut self, _next_limit: &mut dyn FnMut() -> u64) {}

    /// Whether it is invalid in a run that does not heal.
    fn needs_healing(&self) -> bool {
        false
    }

    /// Whether a single isolated node is the usual cause of its violations, so that shrinking should try that.
    fn suspects_isolated_node(&self) -> bool {
        false
    }
}

impl Scenario {
    /// Its workload. A scenario with both tables is refused when its plan is made.
    pub(crate) fn workload_spec(&self) -> &dyn WorkloadSpec {
        match &self.maelstrom {
            Some(spec) => spec,
            None => &self.workload,
        }
    }

    pub(crate) fn workload_spec_mut(&mut self) -> &mut dyn WorkloadSpec {
        match &mut self.maelstrom {
            Some(spec) => spec,
            None => &mut self.workload,
        }
    }
}

impl WorkloadSpec for Workloads {
    fn kind(&self) -> WorkloadKind {
        if self.is_empty() { WorkloadKind::None } else { WorkloadKind::Clients }
    }

    fn client_groups(&self) -> usize {
        self.len()
    }

    fn remove_clients(&mut self) {
        *self = Self::default();
    }

    fn limit_requests(&mut self, next_limit: &mut dyn FnMut() -> u64) {
        for group in &mut self.groups {
            group.count = group.count.min(next_limit());
        }
    }
}

impl WorkloadSpec for MaelstromSpec {
    fn kind(&self) -> WorkloadKind {
        WorkloadKind::Maelstrom
    }

    fn checks(&self, of_protocol: Vec<Check>) -> Vec<Check> {
        checks::checks_with(self, of_protocol)
    }

    fn fault_kinds(&self) -> Vec<FaultKind> {
        let kind_of = |nemesis: &Nemesis| match nemesis {
            Nemesis::Partition => FaultKind::Partition,
            Nemesis::Kill => FaultKind::ProcessCrash,
            Nemesis::Pause => FaultKind::Pause,
        };
        self.nemesis.iter().map(kind_of).collect()
    }

    fn remove_faults(&mut self) {
        self.nemesis.clear();
    }

    fn client_groups(&self) -> usize {
        usize::from(self.rate > 0.0)
    }

    fn remove_clients(&mut self) {
        self.rate = 0.0;
    }

    fn needs_healing(&self) -> bool {
        self.workload.has_final_reads()
    }

    fn suspects_isolated_node(&self) -> bool {
        true
    }
}
