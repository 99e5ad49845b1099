//! The computation of a task: a service, its argument, and its limits.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::{BlobId, Duration};
use serde::{Deserialize, Serialize};

use crate::program::ProgramCall;
use crate::trust::ANSWER_BYTES_MAX;

/// The maximum length of an argument, in bytes.
pub const ARGUMENT_BYTES_MAX: usize = 65_536;
/// The maximum length of a module, in bytes.
pub const MODULE_BYTES_MAX: usize = 4 << 20;
/// The highest limit on the time of a computation.
pub(crate) const TIME_MAX: Duration = Duration::from_secs(86_400);
/// The refusal of a call of `wasm` without a module.
pub(crate) const NO_MODULE: &str = "`wasm` needs a module";

choice! {
    /// A service that workers can run.
    #[derive(Default, Deserialize, Serialize)]
    pub enum Service {
        /// A placeholder for a computation: it takes the task's work in time, and its answer follows from the
        /// argument.
        #[default]
        StandIn,
        /// The SHA-256 of the argument, as 64 lower-case hexadecimal digits.
        Sha256,
        /// The number of primes from one number to another, in decimal digits. The argument is `FROM TO`,
        /// both included, or `TO` alone.
        Primes,
        /// A WebAssembly module, run by an interpreter. It gets the argument and returns bytes.
        Wasm,
    }
}

/// The computation of a task.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub enum Call {
    /// A built-in service computes it.
    Service(ServiceCall),
    /// A native program computes it, which its worker lists. No text can hold such a call, because it needs a grant of its own.
    Program(ProgramCall, Limits),
    /// Only in the job of a worker: waits until the cancelled run of its copy has ended.
    EndOfRun,
}

impl Default for Call {
    fn default() -> Self {
        Self::Service(ServiceCall::default())
    }
}

/// The call of a built-in service.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename = "Call", expecting = "struct Call")]
pub struct ServiceCall {
    /// The service that runs it.
    pub service: Service,
    /// The argument, of up to [`ARGUMENT_BYTES_MAX`] bytes.
    pub argument: Bytes,
    /// The module that `wasm` runs: a blob that the hub stores, of up to [`MODULE_BYTES_MAX`] bytes.
    pub module: Option<BlobId>,
    /// The limits of the computation.
    pub limits: Limits,
}

/// The limits of a computation. If it exceeds one, it fails.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Limits {
    /// The maximum run time, by the worker's clock: at most a day.
    pub time: Duration,
    /// The maximum memory of a module: at most 4 GiB. The other services need some megabytes, for any
    /// argument.
    pub memory: settings::Bytes,
    /// The maximum fuel that a module may use: one unit per instruction, and one per 64 bytes that it fills
    /// or copies at once.
    pub fuel: u64,
    /// The maximum length of the answer: at most [`ANSWER_BYTES_MAX`].
    pub output: settings::Bytes,
}

/// A minute, 64 MiB, 10^10 instructions and an answer of 4 KiB.
impl Default for Limits {
    fn default() -> Self {
        Self {
            time: Duration::from_secs(60),
            memory: settings::Bytes(64 << 20),
            fuel: 10_000_000_000,
            output: settings::Bytes(4_096),
        }
    }
}

impl Limits {
    /// Checks the limits. Returns the reason if one is too high.
    pub(crate) fn flaw(&self) -> Option<&'static str> {
        if self.output.0 > ANSWER_BYTES_MAX as u64 {
            return Some("its answer must not be longer than 65,536 bytes");
        }
        (self.time > TIME_MAX || self.memory.0 > 4 << 30)
            .then_some("it must not run for longer than a day, nor have more than 4 GiB")
    }
}

impl Call {
    /// A stand-in service with this argument.
    #[must_use]
    pub fn stand_in(argument: impl Into<Bytes>) -> Arc<Self> {
        Arc::new(Self::Service(ServiceCall { argument: argument.into(), ..ServiceCall::default() }))
    }

    /// The native program, if it calls one.
    #[must_use]
    pub const fn program(&self) -> Option<&ProgramCall> {
        if let Self::Program(program, _) = self { Some(program) } else { None }
    }

    /// The limits of the computation.
    #[must_use]
    pub fn limits(&self) -> Limits {
        match self {
            Self::Service(ServiceCall { limits, .. }) | Self::Program(_, limits) => *limits,
            Self::EndOfRun => Limits::default(),
        }
    }

    pub(crate) const fn is_program(&self) -> bool {
        matches!(self, Self::Program(..))
    }

    pub(crate) const fn is_stand_in(&self) -> bool {
        matches!(self, Self::Service(ServiceCall { service: Service::StandIn, .. }))
    }

    pub(crate) const fn module(&self) -> Option<BlobId> {
        if let Self::Service(call) = self { call.module } else { None }
    }
}

impl ServiceCall {
    /// Checks the call. Returns the reason if it is invalid.
    #[must_use]
    pub fn flaw(&self) -> Option<&'static str> {
        if self.argument.len() > ARGUMENT_BYTES_MAX {
            return Some("its argument must not be longer than 65,536 bytes");
        }
        if let Some(flaw) = self.limits.flaw() {
            return Some(flaw);
        }
        match (self.service, self.module) {
            (Service::Wasm, None) => Some(NO_MODULE),
            (Service::Wasm, Some(_)) | (_, None) => None,
            _ => Some("only `wasm` runs a module"),
        }
    }
}

/// The right answer of a stand-in: eight bytes that follow from its argument.
#[must_use]
pub fn stand_in(argument: &[u8]) -> Vec<u8> {
    blake3::hash(argument).as_bytes()[..8].to_vec()
}
