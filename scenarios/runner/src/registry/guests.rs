//! Guests: protocols that are not compiled into the program. A scenario names their code, as in `gossip.py:Gossip`.
//!
//! The runner knows no other language. A program that does gives its [`Registry`] a [`Loader`].

use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::Time;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::policy::Definition;
use seedbed_contract::settings::{Problem, Spanned};
use seedbed_sim::distribution::Files;

use super::Registry;

/// What a program without a [`Loader`] says of a guest.
pub const NEEDS_WHEEL: &str =
    "only the command `seedbed` from the Python wheel runs Python classes: see docs/tutorial/install.md";

/// The parts of a name such as `gossip.py:Gossip`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct GuestName<'a> {
    /// The file, relative to the one that names it.
    pub file: &'a str,
    /// The class in that file.
    pub class: &'a str,
}

impl<'a> GuestName<'a> {
    /// `None` for the name of any other protocol.
    #[must_use]
    pub fn parse(name: &'a str) -> Option<Self> {
        let (file, class) = name.rsplit_once(':')?;
        (file.ends_with(".py") && !class.is_empty()).then_some(Self { file, class })
    }

    /// Whether both name the same class in files of the same name, in whatever folders.
    #[must_use]
    pub fn is_like(self, other: Self) -> bool {
        self.class == other.class && Path::new(self.file).file_name() == Path::new(other.file).file_name()
    }
}

/// The name of a protocol's own table in `[params]`. A guest goes by its class, because a key cannot have dots.
pub(crate) fn table_name(protocol: &str) -> &str {
    GuestName::parse(protocol).map_or(protocol, |guest| guest.class)
}

/// The error of a [`Loader`], at the place of the guest's name.
pub(super) fn load_problem(name: &Spanned<String>, error: &str) -> Problem {
    match error.split_once('\n') {
        Some((message, details)) => Problem::new(name.span, message).help(details),
        None => Problem::new(name.span, error),
    }
}

/// Turns the code of guests into protocols.
pub trait Loader: Send + Sync {
    /// Returns a registry that has the guest under `name`. All of its source must come from `files`, so that results know it
    /// and keep a copy. These files are in `folder`.
    ///
    /// # Errors
    /// What is wrong with the code.
    fn load(
        &self,
        name: &'static str,
        guest: GuestName<'_>,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<Registry, String>;

    /// Loads a policy of this kind, such as `node`. Its source comes from `files`, as for [`load`](Self::load).
    ///
    /// # Errors
    /// What is wrong with the code.
    fn load_policy(
        &self,
        kind: &'static str,
        guest: GuestName<'_>,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<Definition, String> {
        let _ = (kind, guest, folder, files);
        Err("this program loads no policies".into())
    }

    /// Why runs are invalid, if they have changed state that the nodes' policies share since the first call.
    fn change_of_shared_policy_state(&self) -> Option<String> {
        None
    }

    /// Must call `run` once, on this thread. That is one simulated run with loaded policies. `seed` returns the seed of its nodes.
    fn around_policy_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        let _ = seed;
        run();
    }

    /// Like [`load`](Self::load), for a scenario whose classes of nodes run the guests `of_classes`. All of them become one protocol.
    ///
    /// # Errors
    /// What is wrong with the code, or why these guests do not fit together.
    fn load_mix(
        &self,
        name: &'static str,
        guest: GuestName<'_>,
        of_classes: &[GuestName<'_>],
        folder: &Path,
        files: &dyn Files,
    ) -> Result<Registry, String> {
        let _ = (name, guest, of_classes, folder, files);
        Err("in this program, all nodes run the same protocol".into())
    }

    /// The command that starts a process which calls [`serve`](crate::batch::workers::serve).
    fn worker(&self) -> Command;

    /// Lets the next run in this process stop in a debugger.
    fn debug(&self, stop: DebuggerStop);
}

/// The violation at which a debugger stops.
#[derive(Clone, Debug)]
pub struct DebuggerStop {
    /// The name of the check or the condition.
    pub check: String,
    /// `None` if only the end of the run shows it.
    pub at: Option<Time>,
    /// What is wrong.
    pub message: String,
}

/// The warnings about guests so far.
struct Warnings {
    told: OrderedSet<String>,
    /// In a worker, those that its parent has not got yet.
    for_parent: Option<Vec<String>>,
}

static WARNINGS: Mutex<Warnings> = Mutex::new(Warnings { told: OrderedSet::new(), for_parent: None });

/// Prints a warning once, however many runs and workers have cause for it. The warnings of a run of an experiment go
/// into its results instead.
pub fn warn(warning: String) {
    let mut warnings = WARNINGS.lock().unwrap_or_else(PoisonError::into_inner);
    if !warnings.told.insert(warning.clone()) {
        return;
    }
    match &mut warnings.for_parent {
        Some(kept) => kept.push(warning),
        // Nobody may be listening.
        None => _ = writeln!(std::io::stderr(), "warning: {}", warning.replace(char::is_control, " ")),
    }
}

/// Returns a worker's warnings since the last call. From the first call on, this process prints none itself.
pub(crate) fn take_warnings() -> Vec<String> {
    let mut warnings = WARNINGS.lock().unwrap_or_else(PoisonError::into_inner);
    // The warnings of a run must not depend on the earlier runs of its worker.
    warnings.told.clear();
    warnings.for_parent.replace(Vec::new()).unwrap_or_default()
}

/// From now on, each earlier warning is printed again when there is cause for it.
pub(crate) fn forget_warnings() {
    WARNINGS.lock().unwrap_or_else(PoisonError::into_inner).told.clear();
}

/// All warnings that this process has printed.
pub(crate) fn told() -> Vec<String> {
    WARNINGS.lock().unwrap_or_else(PoisonError::into_inner).told.iter().cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guest_is_a_python_file_with_a_class() {
        let parsed = GuestName::parse(r"C:\thesis\gossip.py:Gossip");
        assert_eq!(parsed, Some(GuestName { file: r"C:\thesis\gossip.py", class: "Gossip" }));
        for other in ["raft", "gossip.py", "gossip.py:", "gossip:Gossip"] {
            assert_eq!(GuestName::parse(other), None, "{other}");
        }
        let is_like = |one, other| GuestName::parse(one).unwrap().is_like(GuestName::parse(other).unwrap());
        assert!(is_like("a/gossip.py:Gossip", "gossip.py:Gossip"));
        assert!(!is_like("gossip.py:Gossip", "gossip.py:Other") && !is_like("a.py:Gossip", "b.py:Gossip"));
    }
}
