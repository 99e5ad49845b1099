//! Starts a process under ptrace and a filter.

use std::ffi::{CString, OsStr};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};

use libc::{c_int, c_ulong, c_void};

use super::{Change, Id, checked, inheritance, next_change, raise_open_files_limit, signal, sockets};

/// Between its `fork` and its `exec`, a child has copies of all descriptors of this process. Among them are the files of other
/// programs, which would seem to stay open after those have closed them.
static STARTS: RwLock<()> = RwLock::new(());

/// Waits until no other thread is starting a program. Afterwards, all that a stopped program has closed is closed.
pub(crate) fn await_starts() {
    drop(STARTS.read().unwrap_or_else(PoisonError::into_inner));
}

/// Where a program runs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Setting {
    /// It is found and loaded as usual, by `execve`, and has the umask and the limits of its user.
    RealMachine,
    /// The command names it by a path, and has no other variables than its own. It is loaded by `execveat`, because the filter
    /// stops at `execve`, which fails while the tracer has yet to set its options.
    SimulatedMachine,
}

/// Starts a command whose process asks to be traced by this thread, with this filter and with fixed addresses. Returns its number
/// and its first change, which is the stop after it has loaded its program.
///
/// A child that cannot load its program must write the error to its parent, and the filter would stop that. So a first child
/// tries it without the filter, and is killed before its first instruction.
pub(crate) fn start_traced(
    mut command: Command,
    filter: &'static [libc::sock_filter],
    setting: Setting,
) -> io::Result<(Id, Option<Change>)> {
    let is_trial = Arc::new(AtomicBool::new(true));
    prepare_child(&mut command, filter, setting, Arc::clone(&is_trial));
    if setting == Setting::SimulatedMachine {
        load_exactly(&mut command)?;
    }
    let _alone = STARTS.write().unwrap_or_else(PoisonError::into_inner);
    let trial = command.spawn()?.id() as Id;
    signal(trial, libc::SIGKILL)?;
    while next_change(trial)?.is_some() {}
    is_trial.store(false, Ordering::Relaxed);
    let process = command.spawn()?.id() as Id;
    Ok((process, next_change(process)?.map(|(_, change)| change)))
}

fn load_exactly(command: &mut Command) -> io::Result<()> {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words = words.map(|word| CString::new(word.as_bytes())).collect::<Result<Vec<_>, _>>()?;
    let variable = |(name, value): (&OsStr, Option<&OsStr>)| {
        Some(CString::new([name.as_bytes(), value?.as_bytes()].join(&b'=')))
    };
    let variables = command.get_envs().filter_map(variable).collect::<Result<Vec<_>, _>>()?;
    // As numbers, the pointers can go to another thread. The texts stay where they are when their lists move.
    let addresses =
        |texts: &[CString]| texts.iter().map(|text| text.as_ptr() as usize).chain([0]).collect::<Vec<_>>();
    let word_addresses = addresses(&words);
    let variable_addresses = addresses(&variables);
    let load = move || {
        let _kept = &variables;
        // SAFETY: both lists end with a null pointer, and the closure owns the texts at their other addresses.
        unsafe {
            let path = words[0].as_ptr();
            libc::syscall(
                libc::SYS_execveat,
                libc::AT_FDCWD,
                path,
                word_addresses.as_ptr(),
                variable_addresses.as_ptr(),
                0,
            );
        }
        Err(io::Error::last_os_error())
    };
    // SAFETY: `load` makes one system call. It takes no lock, and allocates nothing.
    unsafe { command.pre_exec(load) };
    Ok(())
}

/// Those that this process may have inherited, and must not hand on. A socket leads outside. On a simulated machine, any other file
/// does so, too, and would change the numbers of the program's own descriptors.
fn unwanted_descriptors(setting: Setting) -> &'static [c_int] {
    static SOCKETS: OnceLock<Vec<c_int>> = OnceLock::new();
    static ALL: OnceLock<Vec<c_int>> = OnceLock::new();
    match setting {
        Setting::RealMachine => {
            SOCKETS.get_or_init(|| sockets::of_process(std::process::id() as Id).unwrap_or_default())
        }
        Setting::SimulatedMachine => ALL.get_or_init(|| {
            let entries = std::fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
            entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
        }),
    }
}

fn prepare_child(
    command: &mut Command,
    filter: &'static [libc::sock_filter],
    setting: Setting,
    is_trial: Arc<AtomicBool>,
) {
    const UNUSED: c_ulong = 0;
    let unwanted = unwanted_descriptors(setting);
    let open_files = raise_open_files_limit();
    let prepare = move || {
        let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_ptr().cast_mut() };
        // SAFETY: these calls take numbers, and pointers to values that the kernel only reads during the call.
        unsafe {
            // It covers the moment before the tracer has set its own option to that effect.
            checked(libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as c_ulong))?;
            checked(libc::personality(libc::ADDR_NO_RANDOMIZE as c_ulong))?;
            checked(libc::ptrace(libc::PTRACE_TRACEME, 0, null_mut::<c_void>(), null_mut::<c_void>()))?;
            if is_trial.load(Ordering::Relaxed) {
                return Ok(());
            }
            inheritance::close_at_exec(unwanted);
            inheritance::reset_signals()?;
            match (setting, &open_files) {
                (Setting::SimulatedMachine, _) => inheritance::enter_machine()?,
                (Setting::RealMachine, Some(limit)) => {
                    _ = checked(libc::setrlimit(libc::RLIMIT_NOFILE, limit))?
                }
                (Setting::RealMachine, None) => {}
            }
            checked(libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV as c_ulong))?;
            checked(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1 as c_ulong, UNUSED, UNUSED, UNUSED))?;
            // The mitigation of speculative stores, which a filter turns on, protects nothing here and costs time.
            let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
            checked(libc::syscall(
                libc::SYS_seccomp,
                libc::SECCOMP_SET_MODE_FILTER,
                flags,
                &raw const program,
            ))?;
        }
        Ok(())
    };
    // SAFETY: `prepare` makes system calls alone. It takes no lock, and allocates nothing.
    unsafe { command.pre_exec(prepare) };
}
