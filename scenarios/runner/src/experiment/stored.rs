//! Scenarios that Seedbed has stored, perhaps in an earlier release: saved findings, and the copies in result folders.

use seedbed_contract::settings::{Node, Value};

use super::Experiment;
use crate::scenario::additions::spell_stays;

/// A saved finding begins with this, and the name of its check.
pub(crate) const FINDING: &str = "# Violates ";

pub(super) const OLD_STAYS: &str = "a check has both `always` and `eventually`. This stored scenario reads that as `eventually` with \
                                    `stays = true`, and does not judge `always`: write two checks to judge both";

/// Earlier releases have read `always` beside `eventually` as `stays`. Rewrites such checks, and returns whether there were any.
pub(super) fn renew_stays(root: &mut Node) -> bool {
    match &mut root.value {
        Value::Table(root) => spell_stays(root),
        _ => false,
    }
}

impl Experiment {
    /// What to tell the user if the scenario is a saved finding whose check is not among the `violated` ones.
    pub(crate) fn note_on_finding(&self, mut violated: impl Iterator<Item = String>) -> Option<String> {
        let heading = self.text.strip_prefix(FINDING)?;
        if violated.any(|check| heading.starts_with(&format!("{check} at "))) {
            return None;
        }
        let program = if self.request.program.is_empty() { "seedbed" } else { &self.request.program };
        Some(format!(
            "this saved finding no longer shows its bug. The bug may be fixed, or the model (now version {}) may differ from the one \
             that found it. To search again, run `{program} hunt FILE` with this file or its original scenario",
            seedbed_sim::MODEL_VERSION
        ))
    }
}
