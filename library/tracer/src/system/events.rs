//! Sets of `epoll`: the tracer's own, and its copies of those of a program.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd};

use super::checked;

/// What `epoll_wait` reports of one file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ready {
    pub(crate) events: u32,
    /// What `epoll_ctl` has got with the file.
    pub(crate) token: u64,
}

pub(crate) fn new_set() -> io::Result<File> {
    // SAFETY: it takes a number, and returns a new descriptor that nobody else owns.
    unsafe { Ok(File::from_raw_fd(checked(libc::epoll_create1(libc::EPOLL_CLOEXEC))?)) }
}

/// The set reports the file once its peer has hung up.
pub(crate) fn watch_hang_up(set: &File, file: &File, token: u64) -> io::Result<()> {
    let mut event = libc::epoll_event { events: 0, u64: token };
    // SAFETY: the kernel only reads the event.
    checked(unsafe {
        libc::epoll_ctl(set.as_raw_fd(), libc::EPOLL_CTL_ADD, file.as_raw_fd(), &raw mut event)
    })
    .map(drop)
}

/// Takes at most `count_max` events, without waiting.
pub(crate) fn take(set: &File, count_max: i32) -> io::Result<Vec<Ready>> {
    const AT_ONCE_MAX: usize = 256;
    let mut events = [libc::epoll_event { events: 0, u64: 0 }; AT_ONCE_MAX];
    // SAFETY: the kernel writes at most as many events as the array has.
    let count = checked(unsafe {
        libc::epoll_wait(set.as_raw_fd(), events.as_mut_ptr(), count_max.min(AT_ONCE_MAX as i32), 0)
    })?;
    Ok(events[..count as usize]
        .iter()
        .map(|event| Ready { events: event.events, token: event.u64 })
        .collect())
}

/// A file in a set.
pub(crate) struct Member {
    pub(crate) token: u64,
    pub(crate) inode: u64,
    /// Those for which it is watched.
    pub(crate) events: u32,
}

/// See `proc_pid_fdinfo(5)`.
pub(crate) fn members(set: &File) -> io::Result<Vec<Member>> {
    let facts = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", set.as_raw_fd()))?;
    let member = |line: &str| {
        let field =
            |name: &str| u64::from_str_radix(line.split_once(name)?.1.split_whitespace().next()?, 16).ok();
        Some(Member { token: field(" data:")?, inode: field(" ino:")?, events: field(" events:")? as u32 })
    };
    Ok(facts.lines().filter_map(member).collect())
}
