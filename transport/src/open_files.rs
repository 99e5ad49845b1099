//! The limit on the open files of this process. Each socket counts as one.

use std::io;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Stands for an unlimited hard limit, which macOS has by default but refuses as a soft limit.
const PLENTY: u64 = 1 << 20;
/// `OPEN_MAX` of macOS, whose kernel may refuse more, whatever the hard limit is.
const MACOS_OPEN_MAX: u64 = 10_240;

/// Lets the process open as many files as the system allows, and returns that number.
pub fn raise_file_limit() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.unwrap_or(u64::MAX);
    for wanted in [maximum.unwrap_or(PLENTY), MACOS_OPEN_MAX] {
        if wanted > current && setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum }).is_ok()
        {
            return wanted;
        }
    }
    current
}

/// Raises the limit, and checks that it allows `needed` files for a purpose, such as `16 nodes`.
///
/// # Errors
/// If the hard limit is too low.
pub fn require_open_files(needed: u64, purpose: &str) -> io::Result<()> {
    let limit = raise_file_limit();
    if needed <= limit {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "Seedbed needs about {needed} open files for {purpose}, but the system allows only {limit}: raise the hard limit, \
         which `ulimit -Hn` shows"
    )))
}
