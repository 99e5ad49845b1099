//! What steps cost, and what jobs run on.

use seedbed_contract::settings;
use seedbed_contract::settings::{Setting, Spanned, Table};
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
        /// The cores of a node, on which its jobs run.
        pub cores: u32 = 1, in 1..=CORES_MAX;
        /// The speed of a core: the CPU time that it gives per second.
        pub speed: f64 = 1.0, in SPEED_MIN..=SPEED_MAX;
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
pub fn speed_of(speed: f64) -> Speed {
    Speed((speed * Speed::ONE.0 as f64).round() as u64)
}

impl CpuSpec {
    /// Whether it says nothing of cores and speeds: then a protocol that knows those of its nodes says it.
    #[must_use]
    pub fn is_unsaid(&self) -> bool {
        let usual = Self::default();
        self.cores == usual.cores && self.speed == usual.speed && self.node.is_empty()
    }

    /// This frozen type cannot tell `cores = 1` or `speed = 1.0` from its defaults. An entry of `node` can, and means the same.
    pub(super) fn keep_written_defaults(&mut self, written: &Table) {
        let usual = Self::default();
        let entry = CpuOf {
            cores: (written.find("cores").is_some() && self.cores == usual.cores).then_some(self.cores),
            speed: (written.find("speed").is_some() && self.speed == usual.speed).then_some(self.speed),
        };
        for own in &mut self.node {
            own.cores = own.cores.or(entry.cores);
            own.speed = own.speed.or(entry.speed);
        }
        if self.node.is_empty() && entry != CpuOf::default() {
            self.node.push(entry);
        }
    }

    /// The reverse: removes the defaults that [`Setting::write`] has spelled out, which would now count as written.
    pub(super) fn remove_defaults(written: &mut Table) {
        let usual = Self::default();
        for (key, default) in [("cores", usual.cores.write()), ("speed", usual.speed.write())] {
            if written.find(key).map(|node| &node.value) == default.as_ref() {
                written.remove(key);
            }
        }
    }

    /// What it says of one node.
    pub(crate) fn of(&self, node: NodeId) -> CpuOf {
        let usual = Self::default();
        let own = self.node.get(node.0 as usize % self.node.len().max(1)).cloned().unwrap_or_default();
        CpuOf {
            cores: own.cores.or((self.cores != usual.cores).then_some(self.cores)),
            speed: own.speed.or((self.speed != usual.speed).then_some(self.speed)),
        }
    }

    /// The CPUs of the nodes, in order and from the start again.
    #[must_use]
    pub fn models(&self) -> Vec<CpuModel> {
        let model =
            |cores, speed: f64| CpuModel { cores, speed: speed_of(speed), discipline: self.discipline };
        if self.node.is_empty() {
            return vec![model(self.cores, self.speed)];
        }
        let of = |of: &CpuOf| model(of.cores.unwrap_or(self.cores), of.speed.unwrap_or(self.speed));
        self.node.iter().map(of).collect()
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
        let spec = CpuSpec { cores: 4, speed: 1.5, discipline, node, ..CpuSpec::default() };
        let expected = [(16, 1_500_000), (4, 300_000)].map(|(cores, speed)| CpuModel {
            cores,
            speed: Speed(speed),
            discipline,
        });
        assert_eq!(spec.models(), expected);
    }
}
