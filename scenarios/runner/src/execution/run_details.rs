//! The facts about a run that only a hunt needs.

use seedbed_contract::{Duration, NodeId, Subject, Time, View};

use super::run::Run;
use crate::common::run_context::RunOutput;
use crate::scenario::DiskLoss;

#[derive(Debug, Default)]
pub(crate) struct RunDetails {
    /// The source location of the run's panic, if it had one.
    pub(crate) place: Option<String>,
    /// The warnings and other output that the run has left in its `RunContext`.
    pub(crate) output: RunOutput,
    /// The kind of disk loss of each scripted crash that has struck within a step.
    pub(crate) crashes_in_steps: Vec<DiskLoss>,
    pub(crate) has_changed_message: bool,
    pub(crate) has_used_disk: bool,
    /// The time at which `run.end_when` cut short the phase before healing.
    pub(crate) early_end: Option<Time>,
    /// The time before healing, with its extension.
    pub(crate) duration: Duration,
    pub(crate) left_down: Vec<u32>,
}

impl RunDetails {
    pub(crate) fn of<P: Subject>(run: &Run<'_, P>, place: Option<String>) -> Self {
        let usage = run.world.usage();
        let crashes = run.trial.iter().flat_map(|trial| &trial.script.crash);
        Self {
            place,
            output: RunOutput::default(),
            crashes_in_steps: crashes
                .filter(|it| usage.has_crashed_at(&it.point()))
                .map(|it| it.disk)
                .collect(),
            has_changed_message: run.world.network().applied_rules().contains(&true),
            has_used_disk: usage.has_used_disk(),
            early_end: run.early_end,
            duration: run.duration,
            left_down: match run.trial.is_some_and(|trial| trial.leave_down.is_some()) {
                true => (0..run.world.nodes()).filter(|node| run.world.is_left_down(NodeId(*node))).collect(),
                false => Vec::new(),
            },
        }
    }
}
