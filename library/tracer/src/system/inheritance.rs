//! Resets what a program would inherit from the way in which this process was started. Its runs would else depend on the shell.
//!
//! These functions run between `fork` and `exec`. They make system calls alone, take no lock, and allocate nothing.

use std::io;
use std::ptr::null_mut;

use libc::{c_int, rlim_t, rlimit};

use super::checked;

const SIGNALS: std::ops::RangeInclusive<c_int> = 1..=64;
/// The size of the kernel's set of signals.
const SET_BYTES: usize = size_of::<u64>();
const UMASK: libc::mode_t = 0o022;
/// The limit decides where mappings lie, and how large the stacks of threads are.
const STACK_BYTES: rlim_t = 8 << 20;
/// As services usually have it. Servers size their tables by it.
const OPEN_FILES: rlim_t = 1 << 16;

/// A shell ignores `SIGINT` and `SIGQUIT` for a job in the background, and `nohup` ignores `SIGHUP`.
pub(super) fn reset_signals() -> io::Result<()> {
    // In the kernel's `sigaction`, zeros are `SIG_DFL` without flags, restorer and mask.
    let default_action = [0_u64; 4];
    let no_signals = 0_u64;
    let no_old_value = null_mut::<u64>();
    // SAFETY: the kernel only reads the action and the set. The C library would refuse the signals that it uses itself.
    unsafe {
        for signal in SIGNALS.filter(|signal| ![libc::SIGKILL, libc::SIGSTOP].contains(signal)) {
            let action = &raw const default_action;
            checked(libc::syscall(libc::SYS_rt_sigaction, signal, action, no_old_value, SET_BYTES))?;
        }
        let mask = &raw const no_signals;
        checked(libc::syscall(libc::SYS_rt_sigprocmask, libc::SIG_SETMASK, mask, no_old_value, SET_BYTES))?;
    }
    Ok(())
}

/// Gives the process the umask and the limits of a simulated machine, as far as its hard limits allow. Limits on memory and CPU time
/// stay, because they protect the real machine.
pub(super) fn enter_machine() -> io::Result<()> {
    // SAFETY: it takes a number.
    unsafe { libc::umask(UMASK) };
    let open_files = |hard: rlim_t| rlimit { rlim_cur: hard.min(OPEN_FILES), rlim_max: hard.min(OPEN_FILES) };
    set_limit(libc::RLIMIT_NOFILE as c_int, open_files)?;
    set_limit(libc::RLIMIT_STACK as c_int, |hard| rlimit {
        rlim_cur: hard.min(STACK_BYTES),
        rlim_max: hard,
    })?;
    // The simulated disk would not hear of a core file.
    set_limit(libc::RLIMIT_CORE as c_int, |hard| rlimit { rlim_cur: 0, rlim_max: hard })
}

/// `new` gets the present hard limit. The C libraries differ in the type of `resource`.
fn set_limit(resource: c_int, new: impl Fn(rlim_t) -> rlimit) -> io::Result<()> {
    let mut limit = rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the kernel writes one limit, and then reads one.
    unsafe {
        checked(libc::getrlimit(resource as _, &raw mut limit))?;
        limit = new(limit.rlim_max);
        checked(libc::setrlimit(resource as _, &raw const limit)).map(drop)
    }
}

/// Lets `exec` close these descriptors, except the standard streams. Some may be closed by now.
pub(super) fn close_at_exec(descriptors: &[c_int]) {
    for descriptor in descriptors.iter().filter(|descriptor| **descriptor > libc::STDERR_FILENO) {
        // SAFETY: it takes numbers alone.
        unsafe { libc::fcntl(*descriptor, libc::F_SETFD, libc::FD_CLOEXEC) };
    }
}
