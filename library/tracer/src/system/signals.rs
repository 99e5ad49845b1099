//! What comes with a signal.

use std::io;
use std::ptr::null_mut;

use super::{Id, checked};

/// A `siginfo_t` as its 32 integers.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C, align(8))]
pub(crate) struct SignalInfo {
    pub(crate) signal: i32,
    error: i32,
    pub(crate) code: i32,
    padding: i32,
    /// The sender or the child. For a timer, its number.
    pub(crate) process: Id,
    pub(crate) user: i32,
    /// The status of a child in its low half, or the value of a timer or of `sigqueue`.
    pub(crate) value: u64,
    /// The CPU times of a child, and padding.
    rest: [u64; 12],
}

const _: () = assert!(size_of::<SignalInfo>() == size_of::<libc::siginfo_t>());

impl SignalInfo {
    pub(crate) fn new(signal: i32, code: i32, process: Id, value: u64) -> Self {
        Self { signal, code, process, value, ..Self::default() }
    }

    /// Computing takes no time.
    pub(crate) const fn clear_times(&mut self) {
        self.rest = [0; 12];
    }

    pub(crate) fn from_words(words: [u64; 16]) -> Self {
        // SAFETY: both have the same size, and consist of integers without gaps.
        unsafe { std::mem::transmute(words) }
    }

    pub(crate) fn words(self) -> [u64; 16] {
        // SAFETY: as above.
        unsafe { std::mem::transmute(self) }
    }

    /// That of the signal before which a thread has stopped.
    pub(crate) fn of(thread: Id) -> io::Result<Self> {
        // SAFETY: this request writes one `siginfo_t`.
        unsafe { super::fetch(libc::PTRACE_GETSIGINFO, thread) }
    }

    /// Replaces that.
    pub(crate) fn give_to(&self, thread: Id) -> io::Result<()> {
        // SAFETY: the kernel only reads one `siginfo_t`.
        checked(unsafe { libc::ptrace(libc::PTRACE_SETSIGINFO, thread, null_mut::<libc::c_void>(), self) })
            .map(drop)
    }

    /// Sends it to a process, or to one of its threads. The kernel takes only negative codes.
    pub(crate) fn send(&self, process: Id, thread: Option<Id>) -> io::Result<()> {
        // SAFETY: the kernel only reads one `siginfo_t`.
        checked(unsafe {
            match thread {
                Some(thread) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, process, thread, self.signal, self)
                }
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, process, self.signal, self),
            }
        })
        .map(drop)
    }
}
