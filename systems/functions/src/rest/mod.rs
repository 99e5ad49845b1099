//! Functions over HTTP, under `/api/v1/services`, and what runs them.

mod handlers;
pub mod pictures;
mod routes;
pub mod sealed;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use seedbed_contract::Blob;
use seedbed_core_functions::{BYTES_MAX, FunctionNode, Job, JobOutcome};
use seedbed_system_tasks::compute;
use seedbed_transport::host;
use seedbed_transport::http::Resources;

/// Maximum number of characters of a function's message that its caller gets.
const MESSAGE_MAX: usize = 1000;

/// What a function gets.
#[derive(Clone, Copy, Debug)]
pub struct Input<'a> {
    /// The body of the request.
    pub bytes: &'a [u8],
    /// Its query.
    pub parameters: &'a str,
}

impl Input<'_> {
    /// The values of a parameter.
    pub fn parameter(&self, name: &str) -> impl Iterator<Item = String> {
        form_urlencoded::parse(self.parameters.as_bytes())
            .filter(move |(key, _)| key == name)
            .map(|(_, value)| value.into())
    }
}

/// A function of the program. It returns its output, or a message for the caller.
pub type Function = fn(Input<'_>) -> Result<Vec<u8>, String>;

/// Whether a call may run again if its node is lost.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Repeat {
    /// It runs at most once.
    Never,
    /// A second run does no harm.
    Allowed,
}

/// The functions of a program. By default, `hide` and `reveal`.
#[derive(Clone, Debug)]
pub struct Functions(BTreeMap<&'static str, BuiltIn>);

#[derive(Clone, Debug)]
struct BuiltIn {
    repeat: Repeat,
    function: Function,
}

impl Default for Functions {
    fn default() -> Self {
        Self(BTreeMap::new()).with("hide", Repeat::Allowed, pictures::hide).with(
            "reveal",
            Repeat::Allowed,
            pictures::reveal,
        )
    }
}

impl Functions {
    /// Adds or replaces one.
    #[must_use]
    pub fn with(mut self, name: &'static str, repeat: Repeat, function: Function) -> Self {
        self.0.insert(name, BuiltIn { repeat, function });
        self
    }

    /// What does the jobs of a node with these functions.
    #[must_use]
    pub fn jobs(self) -> host::JobRunner<FunctionNode> {
        host::JobRunner::none().with("perform", move |_, job, _| Some(self.perform(job)))
    }

    fn perform(&self, job: &Job) -> JobOutcome {
        let Job::Run { call, function, module, input, .. } = job else {
            return JobOutcome::Listed(
                self.0
                    .iter()
                    .map(|(name, built_in)| (name.to_string(), built_in.repeat == Repeat::Allowed))
                    .collect(),
            );
        };
        let bytes = input.bytes().unwrap_or_default();
        let parameters = call.parameters.as_str();
        let run = || match (function.module, self.0.get(call.name.as_str())) {
            (Some(id), _) => compute::run_module(id, module, (bytes, parameters), &function.limits)
                .map_err(|error| error.to_string().replacen("the task", "the call", 1)),
            (None, Some(BuiltIn { function, .. })) => function(Input { bytes, parameters }),
            (None, None) => Err("the program of this node lacks the function: upgrade all nodes".into()),
        };
        JobOutcome::Ran(match catch_unwind(AssertUnwindSafe(run)) {
            Ok(Ok(output)) if output.len() <= BYTES_MAX => Ok(Blob::new(output)),
            Ok(Ok(output)) => {
                Err(format!("the output has {} bytes, more than the limit of {BYTES_MAX}", output.len()))
            }
            Ok(Err(message)) => Err(message.chars().take(MESSAGE_MAX).collect()),
            Err(_) => Err("the function panicked: see the log of its node".into()),
        })
    }
}

/// The REST resources of nodes that run functions.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles all handlers.
pub fn resources() -> Resources<FunctionNode> {
    Resources { routes: routes::ROUTES, schemas: seedbed_system_log::voters::schemas }
}
