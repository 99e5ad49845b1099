//! Safe forms of the system calls that the tracer makes itself.

pub(crate) mod cores;
pub(crate) mod events;
mod inheritance;
pub(crate) mod signals;
pub(crate) mod sockets;
mod start;

use std::fs::File;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::ptr::null_mut;
use std::sync::OnceLock;

use libc::{c_int, c_long, c_uint, c_ulong, c_void};

pub(crate) use self::start::{Setting, await_starts, start_traced};

/// The number of a process, or of a thread.
pub(crate) type Id = libc::pid_t;
pub(crate) type Registers = libc::user_regs_struct;

fn checked<T: Copy + Into<i64>>(result: T) -> io::Result<T> {
    if result.into() == -1 { Err(io::Error::last_os_error()) } else { Ok(result) }
}

pub(crate) fn current_thread() -> Id {
    // SAFETY: it takes nothing.
    unsafe { libc::syscall(libc::SYS_gettid) as Id }
}

/// Returns the limit as it was before the first call, unless it cannot be raised.
pub(crate) fn raise_open_files_limit() -> Option<libc::rlimit> {
    static ORIGINAL: OnceLock<Option<libc::rlimit>> = OnceLock::new();
    *ORIGINAL.get_or_init(|| {
        let mut original = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
        // SAFETY: the kernel writes one limit.
        checked(unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut original) }).ok()?;
        let raised = libc::rlimit { rlim_cur: original.rlim_max, ..original };
        // SAFETY: the kernel only reads the limit.
        checked(unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &raw const raised) }).ok()?;
        Some(original)
    })
}

/// Whether the system lets a process turn off the randomisation of its addresses.
pub(crate) fn allows_fixed_addresses() -> bool {
    // SAFETY: it takes a number, and changes only the thread, which ends at once.
    let attempt = || checked(unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as c_ulong) }).is_ok();
    std::thread::Builder::new().spawn(attempt).ok().and_then(|thread| thread.join().ok()).unwrap_or(true)
}

/// A request whose data is a number.
fn request(what: c_uint, thread: Id, data: c_int) -> io::Result<()> {
    // SAFETY: the callers' requests read and write no memory of this process.
    checked(unsafe { libc::ptrace(what, thread, null_mut::<c_void>(), c_long::from(data)) }).map(drop)
}

/// # Safety
/// The request must write a whole `T` to its data.
unsafe fn fetch<T>(what: c_uint, thread: Id) -> io::Result<T> {
    let mut value = MaybeUninit::<T>::uninit();
    // SAFETY: the caller promises that the kernel fills the value.
    unsafe {
        checked(libc::ptrace(what, thread, null_mut::<c_void>(), value.as_mut_ptr()))?;
        Ok(value.assume_init())
    }
}

/// Makes a stopped process stop at its filter, and at each new thread, process and program. Its children inherit that.
pub(crate) fn follow(process: Id) -> io::Result<()> {
    let children = libc::PTRACE_O_TRACECLONE | libc::PTRACE_O_TRACEFORK | libc::PTRACE_O_TRACEVFORK;
    let options = children | libc::PTRACE_O_TRACEEXEC | libc::PTRACE_O_TRACESECCOMP | libc::PTRACE_O_EXITKILL;
    request(libc::PTRACE_SETOPTIONS, process, options)
}

/// Lets a stopped thread run. It gets the signal, unless that is 0.
pub(crate) fn resume(thread: Id, signal: c_int) -> io::Result<()> {
    request(libc::PTRACE_CONT, thread, signal)
}

/// Lets a thread that has stopped within a system call finish it, and stops it again. Returns the result of the call.
pub(crate) fn finish_call(thread: Id) -> io::Result<i64> {
    request(libc::PTRACE_SYSCALL, thread, 0)?;
    match wait_for(thread)? {
        Some((_, Change::Signal(libc::SIGTRAP))) => Ok(registers(thread)?.rax as i64),
        _ => Err(io::Error::other("a thread was killed in a system call")),
    }
}

pub(crate) fn registers(thread: Id) -> io::Result<Registers> {
    // SAFETY: this request writes all registers.
    unsafe { fetch(libc::PTRACE_GETREGS, thread) }
}

pub(crate) fn set_registers(thread: Id, registers: &Registers) -> io::Result<()> {
    // SAFETY: the kernel only reads the registers.
    checked(unsafe { libc::ptrace(libc::PTRACE_SETREGS, thread, null_mut::<c_void>(), registers) }).map(drop)
}

/// The thread or process that a stopped thread has just made.
pub(crate) fn new_child(thread: Id) -> io::Result<Id> {
    // SAFETY: this request writes one `unsigned long`.
    unsafe { fetch::<c_ulong>(libc::PTRACE_GETEVENTMSG, thread) }.map(|child| child as Id)
}

/// What has become of a thread.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    Ended(ExitStatus),
    /// It has stopped at one of the `PTRACE_EVENT_` constants.
    Event(c_int),
    /// It has stopped before it gets this signal.
    Signal(c_int),
}

/// Waits for the next change of any thread in a group of processes. `None` if the group has no thread left.
pub(crate) fn next_change(group: Id) -> io::Result<Option<(Id, Change)>> {
    wait_for(-group)
}

/// `whom` is a thread, or the negative number of a group.
fn wait_for(whom: Id) -> io::Result<Option<(Id, Change)>> {
    let mut status = 0;
    let thread = loop {
        // SAFETY: the kernel writes one integer.
        match checked(unsafe { libc::waitpid(whom, &raw mut status, libc::__WALL) }) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.raw_os_error() == Some(libc::ECHILD) => return Ok(None),
            thread => break thread?,
        }
    };
    let change = match status >> u16::BITS {
        _ if !libc::WIFSTOPPED(status) => Change::Ended(ExitStatus::from_raw(status)),
        0 => Change::Signal(libc::WSTOPSIG(status)),
        event => Change::Event(event),
    };
    Ok(Some((thread, change)))
}

/// Sends a signal to a process, or to a group if the number is negative. The signal 0 asks whether it exists.
pub(crate) fn signal(process: Id, signal: c_int) -> io::Result<()> {
    // SAFETY: it takes numbers alone.
    checked(unsafe { libc::kill(process, signal) }).map(drop)
}

pub(crate) fn signal_thread(process: Id, thread: Id, signal: c_int) -> io::Result<()> {
    // SAFETY: it takes numbers alone.
    checked(unsafe { libc::syscall(libc::SYS_tgkill, process, thread, signal) }).map(drop)
}

/// The memory of a traced process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Memory(pub(crate) Id);

impl Memory {
    /// The error for an address that the process does not have is `EFAULT`.
    pub(crate) fn read(self, address: u64, bytes: &mut [u8]) -> io::Result<()> {
        let local = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
        let remote = libc::iovec { iov_base: address as *mut c_void, iov_len: bytes.len() };
        // SAFETY: the kernel writes at most the bytes of the slice. It checks the other address itself.
        whole(unsafe { libc::process_vm_readv(self.0, &raw const local, 1, &raw const remote, 1, 0) }, bytes)
    }

    pub(crate) fn write(self, address: u64, bytes: &[u8]) -> io::Result<()> {
        let local = libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
        let remote = libc::iovec { iov_base: address as *mut c_void, iov_len: bytes.len() };
        // SAFETY: the kernel only reads the slice. It checks the other address itself.
        whole(unsafe { libc::process_vm_writev(self.0, &raw const local, 1, &raw const remote, 1, 0) }, bytes)
    }

    pub(crate) fn bytes<const N: usize>(self, address: u64) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.read(address, &mut bytes).map(|()| bytes)
    }

    pub(crate) fn words<const N: usize>(self, address: u64) -> io::Result<[u64; N]> {
        let mut words = [[0; size_of::<u64>()]; N];
        self.read(address, words.as_flattened_mut()).map(|()| words.map(u64::from_le_bytes))
    }

    pub(crate) fn write_words<const N: usize>(self, address: u64, words: [u64; N]) -> io::Result<()> {
        self.write(address, words.map(u64::to_le_bytes).as_flattened())
    }

    /// Also writes where the process itself may not. It must be stopped, and the length must be a multiple of eight.
    pub(crate) fn overwrite_code(self, address: u64, code: &[u8]) -> io::Result<()> {
        for (at, word) in (address..).step_by(size_of::<u64>()).zip(code.as_chunks().0) {
            // SAFETY: the address is one of the other process, and the data is a number.
            checked(unsafe { libc::ptrace(libc::PTRACE_POKETEXT, self.0, at, u64::from_le_bytes(*word)) })?;
        }
        Ok(())
    }
}

fn whole(copied: isize, bytes: &[u8]) -> io::Result<()> {
    let is_whole = checked(copied as i64)? as usize == bytes.len();
    // The kernel stops a copy at the first page that the process does not have.
    if is_whole { Ok(()) } else { Err(io::Error::from_raw_os_error(libc::EFAULT)) }
}

/// The open files of a traced process.
#[derive(Debug)]
pub(crate) struct Descriptors(OwnedFd);

impl Descriptors {
    pub(crate) fn of(process: Id) -> io::Result<Self> {
        // SAFETY: it takes numbers, and returns a new descriptor that nobody else owns.
        unsafe {
            Ok(Self(OwnedFd::from_raw_fd(checked(libc::syscall(libc::SYS_pidfd_open, process, 0))? as c_int)))
        }
    }

    /// The same open file as that of the process, with the same flags and the same offset.
    pub(crate) fn copy(&self, descriptor: c_int) -> io::Result<File> {
        // SAFETY: it takes numbers, and returns a new descriptor that nobody else owns.
        unsafe {
            let copy = checked(libc::syscall(libc::SYS_pidfd_getfd, self.0.as_raw_fd(), descriptor, 0))?;
            Ok(File::from_raw_fd(copy as c_int))
        }
    }
}

/// Returns those of the `POLL` events that a file has. It waits up to `wait_ms` milliseconds for one.
pub(crate) fn poll(file: &File, events: i16, wait_ms: c_int) -> i16 {
    let mut asked = libc::pollfd { fd: file.as_raw_fd(), events, revents: 0 };
    // SAFETY: the kernel uses this one entry.
    while checked(unsafe { libc::poll(&raw mut asked, 1, wait_ms) })
        .is_err_and(|it| it.kind() == io::ErrorKind::Interrupted)
    {}
    asked.revents
}

/// Those of `F_GETFL`, such as `O_APPEND`.
pub(crate) fn flags(file: &File) -> c_int {
    // SAFETY: it takes numbers alone.
    unsafe { libc::fcntl(file.as_raw_fd(), libc::F_GETFL) }
}

pub(crate) fn is_blocking(file: &File) -> bool {
    flags(file) & libc::O_NONBLOCK == 0
}

pub(crate) fn set_nonblocking(file: &impl AsRawFd) -> io::Result<()> {
    // SAFETY: it takes numbers alone.
    checked(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) }).map(drop)
}

/// The first stretch of a file from this offset on that is no hole. It moves the position of the file.
pub(crate) fn next_extent(file: &File, from: u64) -> io::Result<Option<std::ops::Range<u64>>> {
    // SAFETY: it takes numbers alone.
    let seek = |offset, whence| checked(unsafe { libc::lseek(file.as_raw_fd(), offset, whence) });
    match seek(from as i64, libc::SEEK_DATA) {
        Ok(start) => Ok(Some(start as u64..seek(start, libc::SEEK_HOLE)? as u64)),
        Err(error) if error.raw_os_error() == Some(libc::ENXIO) => Ok(None),
        Err(error) => Err(error),
    }
}

/// A path by which this process can open one of its open files anew.
pub(crate) fn path_of(file: &File) -> std::path::PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}
