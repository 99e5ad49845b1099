//! Settings that do not have the effect that they suggest.

use seedbed_contract::NodeCpu;

use crate::cluster::{Config, WorkerSpec};

/// The simulator keeps speeds in millionths.
const SPEED_PRECISION: f64 = 1e-6;

/// Where `[cpu]` contradicts `params.worker`. The hub knows only the latter, and the former runs the jobs.
pub(super) fn of_cpu(worker: &WorkerSpec, cpu: NodeCpu) -> impl Iterator<Item = &'static str> + use<> {
    let cores = worker.cores_to.unwrap_or(worker.cores);
    let has_own_speed = worker.speed != WorkerSpec::default().speed;
    [
        (cpu.cores > cores).then_some(
            "`cpu.cores` gives a worker no more tasks: set `params.worker = [{ cores = ... }]` instead",
        ),
        // Several cores, but fewer than the worker offers, are deliberate oversubscription.
        (cpu.cores == 1 && cores > 1).then_some(
            "`[cpu]` replaces the cores of `params.worker`, so a worker's tasks share one core: set only `params.worker`",
        ),
        (has_own_speed && (cpu.speed - worker.speed).abs() > SPEED_PRECISION).then_some(
            "`[cpu]` replaces the speed of `params.worker`, with which the hub still plans: set only `params.worker`",
        ),
    ]
    .into_iter()
    .flatten()
}

/// The shares of saboteurs that select no worker.
pub(super) fn of_saboteurs(config: &Config) -> impl Iterator<Item = String> {
    let groups = config.parameters.saboteur.iter().zip(config.saboteurs.drawn()).enumerate();
    groups.filter(|(_, (group, drawn))| group.share.value() > 0.0 && **drawn == 0).map(
        |(index, (group, _))| {
            format!(
                "`params.saboteur.{index}.share` = {} selects no worker: raise it or `cluster.nodes`",
                group.share.value()
            )
        },
    )
}
