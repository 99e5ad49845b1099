//! Marks the results of `--quick` as a preview, and gives the command for the full experiment.

use seedbed_reports::About;
use seedbed_reports::preview::Preview;

use crate::common::engine::Engine;
use crate::common::shell::{quoted, quoted_assignment};
use crate::experiment::Experiment;

/// The length of the longest value that is shown. A longer one, such as the cases of a sweep, is elided.
const VALUE_BYTES_MAX: usize = 30;
const REPORT_ONLY_KEYS: [&str; 2] = ["question", "chart"];

/// The rows of `about.csv` that mark a preview. `None` unless `--quick` has set something.
pub(super) fn preview_rows(experiment: &Experiment, program: &str) -> Option<[About; 2]> {
    let whole_command = format!("{program} {}", experiment.full_run_arguments()?);
    Some(Preview { changes: &quick_overrides(experiment).join(", "), whole_command: &whole_command }.rows())
}

fn quick_overrides(experiment: &Experiment) -> Vec<String> {
    let seeds = (experiment.seeds.end - experiment.seeds.start).to_string();
    let mut changes = Vec::new();
    for (key, node) in &experiment.quick.0 {
        let key = key.as_str();
        let value = node.value.to_string();
        let is_overridden = experiment.plain_sets.iter().any(|(set_key, _)| set_key == key)
            || (key == "run.seeds" && value != seeds);
        if !is_overridden && !REPORT_ONLY_KEYS.contains(&top_key(key)) {
            changes
                .push(format!("{key} = {}", if value.len() <= VALUE_BYTES_MAX { &value } else { "(...)" }));
        }
    }
    changes
}

impl Experiment {
    /// The command-line arguments that run the full experiment. `None` unless this is a `--quick` preview.
    #[must_use]
    pub fn full_run_arguments(&self) -> Option<String> {
        if quick_overrides(self).is_empty() {
            return None;
        }
        // The copy in a result folder would apply `--quick` again.
        let file = self.copy_of.as_ref().unwrap_or(&self.path);
        let mut arguments = format!("run {}", quoted(&file.display().to_string()));
        if self.request.engine == Engine::Real {
            arguments += " --engine real";
        }
        for (key, value) in &self.request.sets {
            if top_key(key) != "quick" {
                arguments += &format!(" --set {}", quoted_assignment(key, value));
            }
        }
        Some(arguments)
    }
}

fn top_key(path: &str) -> &str {
    path.split_once('.').map_or(path, |(top, _)| top)
}
