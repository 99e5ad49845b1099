//! Shows why a run fails. The manual is `docs/simulate/explaining.md`.

mod causes;
mod diverge;
mod event;
mod exports;
mod names;
mod position;
mod routine;
mod story;
#[cfg(test)]
mod tests;
mod trace;
mod tracer;
mod twins;
mod why;

pub use diverge::{RecordedRun, Side, diverge};
pub use trace::{EVENTS_MAX, Trace};
pub use why::{Likelihood, why};
