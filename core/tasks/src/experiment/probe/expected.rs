//! The figures that the papers predict for a run, for comparison with the measured ones.

use seedbed_contract::Findings;
use seedbed_contract::policy::Kind;

use crate::cluster::Config;
use crate::policy::TrustPolicy;
use crate::trust::{Saboteur, Validation, formulas};

/// The share of its answers that a saboteur falsifies, if it is constant.
fn rate(saboteur: &Saboteur) -> Option<f64> {
    match saboteur {
        Saboteur::Independent { rate } | Saboteur::Colluding { rate, .. } => Some(rate.value()),
        Saboteur::OnOff { .. }
        | Saboteur::Whitewashing { .. }
        | Saboteur::Lazy { .. }
        | Saboteur::Slow { .. } => None,
    }
}

/// Reports the predicted share of wrong answers and the predicted number of copies per task, if saboteurs
/// agree on their wrong answers and there is a formula: see [`formulas`]. For `credibility`, reports the
/// error that the policy permits.
pub(super) fn figures(config: &Config, findings: &mut Findings) {
    if config.rules.custom_policies().any(|policy| policy.kind == <dyn TrustPolicy>::NAME) {
        // The formulas are those of built-in policies.
        return;
    }
    let trust = &config.parameters.trust;
    let workers = config.worker_nodes().count().max(1) as f64;
    let lying = config.parameters.saboteur.iter().zip(config.saboteurs.drawn()).map(|(group, drawn)| {
        let independent = matches!(group.conduct, Saboteur::Independent { .. });
        if independent && trust.validation != Validation::None || !group.nodes.is_empty() {
            return None;
        }
        rate(&group.conduct).map(|rate| rate * (*drawn as f64 / workers))
    });
    let Some(lying) = lying.sum::<Option<f64>>() else { return };
    // An empty sum is -0.
    let lying = lying.abs();
    match trust.validation {
        Validation::None => {
            findings.number("error_formula", lying);
            findings.number("jobs_formula", 1.0);
        }
        Validation::MFirst => {
            findings.number("error_formula", formulas::m_first_error(trust.matches, lying));
            findings.number("jobs_formula", formulas::m_first_jobs(trust.matches, lying));
        }
        Validation::Credibility => findings.number("error_formula", 1.0 - trust.confidence.value()),
        _ => {}
    }
}
