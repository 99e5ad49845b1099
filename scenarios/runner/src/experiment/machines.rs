//! What is special about an experiment whose nodes are processes on the machines of a cluster file.

use std::path::Path;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::settings::{Problem, Value};

use super::sets::Set;
use super::source::Source;
use super::{Experiment, Point, Request, Seeds, SentExperiment};
use crate::common::engine::Engine;
use crate::format::{Document, NOWHERE, Report};
use crate::registry::Registry;

/// What each such experiment says, in the terminal and in its report.
pub(super) const NOTE: &str = "On machines, `[network]`, `[disk]` and `workload.access` do not apply. A crash kills a process, and \
    so loses no unsynced write.";

/// The part of an [`Experiment`] that only such a one has.
pub(crate) struct OnMachines {
    /// Identifies the machines. Runs on other machines must not join its results.
    pub(super) cluster: String,
    pub(super) sent: SentExperiment,
    /// A sentence on the measured round trips and clocks, for the report.
    pub(crate) measured: Mutex<String>,
}

/// As [`Experiment::load`], for the machines with this identity.
///
/// # Errors
/// All that is wrong, or that cannot work on machines.
pub fn load_for_machines(
    path: &Path,
    registry: &Registry,
    request: Request,
    cluster: &str,
) -> Result<Experiment, Report> {
    Experiment::read_for(&Source::open(path)?, registry, request, Some(cluster))
}

impl Experiment {
    /// Such an experiment with all its files, for [`unpack_experiment`] on another machine.
    #[must_use]
    pub fn pack(&self) -> Vec<u8> {
        let machines = self.machines.as_ref().expect("`load_for_machines` has made the experiment");
        postcard::to_vec(&machines.sent).expect("texts can be encoded")
    }
}

/// The experiment that [`Experiment::pack`] has packed.
///
/// # Errors
/// If this machine cannot read it, for example because it lacks a Python package.
pub fn unpack_experiment(packed: &[u8], registry: &Registry) -> Result<Experiment, String> {
    let SentExperiment { text, path, folder, files, sets, is_quick, program } =
        postcard::from_bytes(packed).map_err(|error| error.to_string())?;
    let seeds = Some(Seeds(0..1));
    let request = Request { sets, is_quick, program, seeds, engine: Engine::Real, file: None };
    let read = |document| {
        let source = Source::with_files(document, Path::new(&path), Path::new(&folder), files);
        Experiment::read_for(&source, registry, request, Some(""))
    };
    Document::parse(&path.to_string_lossy(), &text).and_then(read).map_err(|report| report.render(false))
}

impl Experiment {
    /// Sets what the report says about the round trips and the clocks.
    pub fn describe_machines(&self, text: &str) {
        if let Some(machines) = &self.machines {
            text.clone_into(&mut machines.measured.lock().unwrap_or_else(PoisonError::into_inner));
        }
    }

    /// The text of a scenario file that simulates the experiment with further keys. Like the copy of the scenario, it belongs into the
    /// result folder.
    #[must_use]
    pub fn simulated_copy(&self, further: &[(String, Value)]) -> String {
        let further = further.iter().map(|(key, value)| (key.clone(), value.to_string()));
        let sets: Vec<Set> = self.request.sets.iter().cloned().chain(further).collect();
        self.text_of_copy(&sets, Engine::Sim)
    }
}

/// Refuses a sweep whose points differ in a key that does not apply.
pub(super) fn refuse_idle_sweep(points: &[Point]) -> Result<(), Problem> {
    let is_idle = |(key, _): &&Set| {
        let (table, last) = (key.split('.').next(), key.rsplit('.').next());
        matches!(
            (table, last),
            (Some("network" | "disk"), _)
                | (Some("workload"), Some("access"))
                | (Some("fault"), Some("disk"))
        )
    };
    let mut idle = points.iter().flat_map(|point| &point.overlay).filter(is_idle);
    match idle.find(|set| points.iter().any(|point| !point.overlay.contains(set))) {
        None => Ok(()),
        Some((key, _)) => {
            Err(Problem::new(NOWHERE, format!("the sweep changes `{key}`, which does not apply on machines"))
                .help("choose one point of that axis with `--set`, or run the scenario with `--engine sim`"))
        }
    }
}
