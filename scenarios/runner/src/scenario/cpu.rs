//! What steps cost, and what jobs run on.

use seedbed_contract::settings;
use seedbed_contract::settings::Spanned;
use seedbed_contract::{NodeId, Speed};
use seedbed_sim::distribution::DistributionSpec;
use seedbed_sim::{CpuModel, Discipline};

/// The maximum number of cores of a node.
const CORES_MAX: u32 = 65_536;
/// The least speed, which is also what all are multiples of, and the greatest.
const SPEED_MIN: f64 = 1e-6;
const SPEED_MAX: f64 = 1e6;

settings! {
    /// The CPUs of the nodes. By default, a step takes no time, and a node runs its jobs on the number of
    /// cores that its protocol sets, or one after another.
    pub struct CpuSpec {
        /// How long each step keeps its node busy.
        pub step: Option<Spanned<DistributionSpec>> = None;
        /// The cores of a node, on which its jobs run. Default: 1, unless the protocol sets them.
        pub cores: Option<u32> = None, in 1..=CORES_MAX;
        /// The speed of a core: the CPU time that it gives per second. Default: 1.0, unless the protocol sets it.
        pub speed: Option<f64> = None, in SPEED_MIN..=SPEED_MAX;
        /// The order of jobs when there are more jobs than cores.
        pub discipline: Discipline = Discipline::FirstCome;
        /// The CPUs of nodes that differ: the entries apply to the nodes in turn.
        pub node: Vec<CpuOf> = Vec::new(), in 0..=1000;
    }
}

settings! {
    /// The CPU of some nodes. Missing keys have the same values as for all nodes.
    pub struct CpuOf {
        /// The cores of the node.
        pub cores: Option<u32> = None, in 1..=CORES_MAX;
        /// The speed of a core.
        pub speed: Option<f64> = None, in SPEED_MIN..=SPEED_MAX;
    }
}

/// A speed as the simulator counts it.
#[must_use]
pub(crate) fn speed_of(speed: f64) -> Speed {
    Speed((speed * Speed::ONE.0 as f64).round() as u64)
}

impl CpuSpec {
    /// Whether it says nothing of cores and speeds: then a protocol that knows those of its nodes says it.
    #[must_use]
    pub(crate) fn is_unsaid(&self) -> bool {
        self.cores.is_none() && self.speed.is_none() && self.node.is_empty()
    }

    /// What it says of one node.
    pub(crate) fn of(&self, node: NodeId) -> CpuOf {
        let own = self.node.get(node.0 as usize % self.node.len().max(1)).cloned().unwrap_or_default();
        CpuOf { cores: own.cores.or(self.cores), speed: own.speed.or(self.speed) }
    }

    /// The CPUs of the nodes, in order and from the start again.
    #[must_use]
    pub fn models(&self) -> Vec<CpuModel> {
        let model = |CpuOf { cores, speed }| CpuModel {
            cores: cores.unwrap_or(1),
            speed: speed.map_or(Speed::ONE, speed_of),
            discipline: self.discipline,
        };
        (0..self.node.len().max(1) as u32).map(|node| model(self.of(NodeId(node)))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_node_does_not_say_is_as_for_all() {
        assert_eq!(CpuSpec::default().models(), [CpuModel::default()]);
        let node = vec![
            CpuOf { cores: Some(16), ..CpuOf::default() },
            CpuOf { speed: Some(0.3), ..CpuOf::default() },
        ];
        let discipline = Discipline::ProcessorSharing;
        let spec = CpuSpec { cores: Some(4), speed: Some(1.5), discipline, node, ..CpuSpec::default() };
        let expected = [(16, 1_500_000), (4, 300_000)].map(|(cores, speed)| CpuModel {
            cores,
            speed: Speed(speed),
            discipline,
        });
        assert_eq!(spec.models(), expected);
    }
}
