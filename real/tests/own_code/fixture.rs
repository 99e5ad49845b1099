//! Scenarios from texts, and their runs.

use std::path::Path;

use seedbed::Library;
use seedbed::opaque::Program;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::execution::prepared_run::Options;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::hunt::{Finding, Search, Target};
use seedbed_runner::registry::Registry;

/// A scenario whose protocol is called `it`.
pub(crate) struct Setting {
    registry: Registry,
    experiment: Experiment,
}

pub(crate) fn with_library<L: Library + Send>() -> Registry {
    Program::of::<L>().add_to(Registry::default(), "it", Some(seedbed::opaque_driver()))
}

impl Setting {
    pub(crate) fn try_new(registry: Registry, text: &str) -> Result<Self, String> {
        let document = Document::parse("test.toml", &format!("protocol = 'it'\n{text}"))
            .map_err(|report| report.render(false))?;
        let experiment =
            Experiment::read(&Source::of(document, Path::new("test.toml")), &registry, Request::default());
        Ok(Self { experiment: experiment.map_err(|report| report.render(false))?, registry })
    }

    pub(crate) fn new(registry: Registry, text: &str) -> Self {
        Self::try_new(registry, text).unwrap_or_else(|report| panic!("{report}"))
    }

    pub(crate) fn of<L: Library + Send>(text: &str) -> Self {
        Self::new(with_library::<L>(), text)
    }

    pub(crate) fn target(&self) -> Target<'_> {
        Target::new(&self.experiment, &self.experiment.points[0], &self.registry).unwrap()
    }

    pub(crate) fn run(&self, engine: Engine) -> RunOutcome {
        let outcome = self.run_unchecked(engine);
        assert_eq!(outcome.failure, None);
        outcome
    }

    /// A run that may fail.
    pub(crate) fn run_unchecked(&self, engine: Engine) -> RunOutcome {
        let ready = &self.experiment.points[0].ready;
        match engine {
            Engine::Sim => ready.run(0, Options::default()),
            Engine::Real => ready.run_real(0, &Scratch::new().unwrap()),
        }
    }

    /// Hunts until the first finding.
    pub(crate) fn hunt(&self, runs: u64) -> Option<Finding> {
        let mut search = Search::new(&self.target(), 0);
        while search.advance(runs) && search.findings.is_empty() {}
        search.findings.into_iter().next()
    }
}

/// Runs a scenario. On the real engine, it gets more time until it has come far enough.
pub(crate) fn run_until(
    engine: Engine,
    registry: fn() -> Registry,
    scenario: &str,
    is_far_enough: impl Fn(&RunOutcome) -> bool,
) -> RunOutcome {
    let run = |text: &str| Setting::new(registry(), text).run(engine);
    match engine {
        Engine::Sim => run(scenario),
        Engine::Real => crate::slow_motion::run_until(scenario, run, is_far_enough),
    }
}

/// The messages of all violations of a run.
pub(crate) fn violations(outcome: &RunOutcome) -> Vec<&str> {
    let of_checks = outcome.findings.violations.iter().map(|it| it.message.as_str());
    of_checks.chain(outcome.broken.iter().map(|it| it.message.as_str())).collect()
}
