//! The note for default timeouts on a network that is too slow for them.

use seedbed_contract::hardware::{Fitting, Hardware, ModelRemarks};
use seedbed_contract::{Duration, NodeId};

/// The round trips between the first N nodes stand for all.
const SAMPLED_NODES: u32 = 32;

/// Gives `note` if the mean round trip does not fit into the timeout with this key, unless the scenario has chosen that timeout.
pub(crate) fn fitting<Config>(
    hardware: &Hardware<'_>,
    key: &str,
    timeout: Duration,
    note: &'static str,
) -> Fitting<Config> {
    let nodes = (hardware.machines.len() as u32).min(SAMPLED_NODES);
    let pairs =
        (0..nodes).flat_map(|from| (0..nodes).filter(move |to| *to != from).map(move |to| (from, to)));
    let one_ways: f64 =
        pairs.map(|(from, to)| hardware.latencies.between(NodeId(from), NodeId(to)).as_secs_f64()).sum();
    let is_slow = nodes > 1 && 2.0 * one_ways / f64::from(nodes * (nodes - 1)) >= timeout.as_secs_f64();
    let is_chosen = hardware.machines.iter().any(|machine| machine.written(key).is_some());
    let mut remarks = ModelRemarks::default();
    remarks.notes.extend((is_slow && !is_chosen).then_some(note));
    Fitting { change: None, parameters: None, remarks }
}
