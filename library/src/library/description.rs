//! What a library says of itself.

use seedbed_contract::{Check, FaultKind};

/// What scenarios can name of a library. Begin with [`new`](Self::new), and add what the library has.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Description {
    pub(crate) about: &'static str,
    pub(crate) roles: &'static [&'static str],
    pub(crate) checks: &'static [Check],
    pub(crate) acts: &'static [&'static str],
    pub(crate) faults: &'static [FaultKind],
    pub(crate) crash_stop: Option<fn(u32) -> u32>,
    pub(crate) reports_following: bool,
}

/// The usual faults of a protocol, but without full disks, and with a minority that stays down.
const FAULTS: &[FaultKind] = &[
    FaultKind::Crash,
    FaultKind::Pause,
    FaultKind::Partition,
    FaultKind::Cut,
    FaultKind::Lossy,
    FaultKind::Slow,
    FaultKind::DiskStall,
    FaultKind::ClockJump,
    FaultKind::Message,
    FaultKind::TornWrite,
    FaultKind::CrashInStep,
    FaultKind::ProcessCrash,
    FaultKind::MinorityDown,
];

impl Description {
    /// A library with this line for `seedbed list`.
    pub const fn new(about: &'static str) -> Self {
        Self {
            about,
            roles: &[],
            checks: &[],
            acts: &[],
            faults: FAULTS,
            crash_stop: None,
            reports_following: false,
        }
    }

    /// All that [`Io::role`](super::Io::role) may say. Faults and clients can select nodes by these.
    pub const fn roles(self, roles: &'static [&'static str]) -> Self {
        Self { roles, ..self }
    }

    /// Each voter calls [`Io::follow`](super::Io::follow), so the metrics of elections have the same definitions as for Raft.
    pub const fn reports_following(self) -> Self {
        Self { reports_following: true, ..self }
    }

    /// The [built-in](super::ready) checks that apply, and one for each name that [`Io::assert`](super::Io::assert) gets.
    pub const fn checks(self, checks: &'static [Check]) -> Self {
        Self { checks, ..self }
    }

    /// The names of what an operator may do, such as `transfer-lead`. Clients send them as [`Command::Act`](super::Command::Act).
    pub const fn acts(self, acts: &'static [&'static str]) -> Self {
        Self { acts, ..self }
    }

    /// The faults that the library tolerates, which `seedbed hunt` adds. By default, all but full and lost disks.
    pub const fn bears(self, faults: &'static [FaultKind]) -> Self {
        Self { faults, ..self }
    }

    /// The library is made for the fault model crash-stop, in which no node restarts. The function gets the number of nodes, and
    /// returns how many of them may crash: `|nodes| (nodes - 1) / 2`.
    pub const fn crash_stop(self, crashes_max: fn(u32) -> u32) -> Self {
        Self { crash_stop: Some(crashes_max), ..self }
    }
}
