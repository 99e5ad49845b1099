//! A run under way, as another thread sees it: whether it gets on, and what it came to after its first part.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use seedbed_contract::Time;

/// What is known of a run that another thread carries out.
#[derive(Debug)]
pub struct Monitor {
    /// How many steps its nodes have begun, with [`RESTS`] while none is under way.
    steps: AtomicU64,
    /// The run ends before this step, and tells its input.
    last: AtomicU64,
    input: OnceLock<(Time, String)>,
    /// What the run does after its first part.
    first_part: FirstPart,
    digest: OnceLock<u64>,
    /// Whether the run is to tell the [`Fingerprint`] of its first part.
    pub(crate) wants_fingerprint: bool,
    pub(crate) fingerprint: OnceLock<Fingerprint>,
    /// What the run is to say of its requests.
    pub(crate) requests: RequestDetail,
    /// Whether the run only serves to check or explain another one. Its policies then do not hear of its end.
    pub(crate) is_repetition: bool,
}

/// What a repetition must reproduce of the first part of a run, or of all of a shorter run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Fingerprint {
    pub(crate) digest: u64,
    /// A digest of the contents of messages, which the other one leaves out.
    pub(crate) contents: u64,
    /// The length of the encoded states in the digest.
    pub(crate) state_bytes: u64,
}

/// How much a report needs to know of a run's requests.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum RequestDetail {
    /// The run is in no report.
    #[default]
    Nothing,
    /// Why requests have failed.
    Reasons,
    /// Also what charts over time show.
    Charts,
}

const RESTS: u64 = 1 << 63;

/// What a run does after its first part.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum FirstPart {
    /// It continues.
    Ignored,
    /// It tells its digest, and continues.
    Told,
    /// It tells its digest, and ends.
    Alone,
}

impl Default for Monitor {
    fn default() -> Self {
        Self::new(FirstPart::Ignored, u64::MAX)
    }
}

impl Monitor {
    /// For a run that ends before this step, if it comes so far.
    pub(crate) fn new(first_part: FirstPart, last: u64) -> Self {
        let (steps, last) = (AtomicU64::new(RESTS), AtomicU64::new(last));
        Self {
            steps,
            last,
            input: OnceLock::new(),
            first_part,
            digest: OnceLock::new(),
            wants_fingerprint: false,
            fingerprint: OnceLock::new(),
            requests: RequestDetail::Nothing,
            is_repetition: false,
        }
    }

    /// The same for a run that only serves to check or explain another one.
    pub(crate) fn of_repetition(first_part: FirstPart, last: u64) -> Self {
        Self { is_repetition: true, ..Self::new(first_part, last) }
    }

    /// A node begins a step.
    #[inline]
    pub(crate) fn step(&self, input: impl FnOnce() -> (Time, String)) {
        // No other thread writes it.
        let step = (self.steps.load(Ordering::Relaxed) & !RESTS) + 1;
        self.steps.store(step, Ordering::Relaxed);
        if step >= self.last.load(Ordering::Relaxed) {
            let _ = self.input.set(input());
            std::panic::panic_any(super::panics::ON_PURPOSE);
        }
    }

    /// No node is in the midst of a step.
    pub(crate) fn rest(&self) {
        self.steps.fetch_or(RESTS, Ordering::Relaxed);
    }

    /// The number of the step that is under way.
    pub(crate) fn under_way(&self) -> Option<u64> {
        Some(self.steps.load(Ordering::Relaxed)).filter(|steps| steps & RESTS == 0)
    }

    /// When the last step was to begin, and its node and input.
    pub(crate) fn input(&self) -> Option<(Time, String)> {
        self.input.get().cloned()
    }

    /// Ends the run before its next step.
    pub(crate) fn end(&self) {
        self.last.store(0, Ordering::Relaxed);
    }

    /// The first part of the run is over. Says whether the run is, too.
    pub(crate) fn first_part(&self, digest: impl FnOnce() -> u64) -> bool {
        if self.first_part != FirstPart::Ignored {
            let _ = self.digest.set(digest());
        }
        self.first_part == FirstPart::Alone
    }

    /// Whether the run was to end after its first part, and has come so far.
    pub(crate) fn has_ended_after_first_part(&self) -> bool {
        self.first_part == FirstPart::Alone && self.digest().is_some()
    }

    /// The digest after the first part, if the run went so far.
    pub(crate) fn digest(&self) -> Option<u64> {
        self.digest.get().copied()
    }
}
