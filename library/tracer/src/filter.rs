//! The seccomp filters. They let harmless system calls pass, and stop the thread at all others.

use std::sync::LazyLock;

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter};
use syscalls::Sysno::{self, *};

/// These never wait for another thread, and their results depend neither on time nor on chance.
#[rustfmt::skip]
const HARMLESS: &[Sysno] = &[
    // Memory.
    brk, get_mempolicy, madvise, mbind, membarrier, memfd_create, mincore, mlock, mlock2, mlockall, mprotect, mremap, munlock,
    munlockall, munmap, pkey_alloc, pkey_free, pkey_mprotect, set_mempolicy,
    // Signals.
    rt_sigaction, rt_sigpending, rt_sigprocmask, rt_sigreturn, sigaltstack,
    // Threads and processes. The tracer hears of new ones anyway.
    arch_prctl, clone, clone3, execveat, exit_group, fork, get_robust_list, personality, set_robust_list, set_tid_address, vfork,
    // The process and its machine.
    capget, clock_getres, getrlimit, sched_get_priority_max, sched_get_priority_min, setrlimit, umask,
    // Descriptors.
    close, close_range, dup, dup2, dup3, epoll_create, epoll_create1, epoll_ctl, eventfd, eventfd2, inotify_init, inotify_init1,
    inotify_rm_watch, pipe, pipe2,
    // Open files.
    fadvise64, fchdir, lseek, pread64, preadv, readahead,
];

/// Without a simulated disk, a program has the real files, and is the real user of the real machine.
#[rustfmt::skip]
const HARMLESS_WITHOUT_DISK: &[Sysno] = &[
    execve, getegid, geteuid, getgid, getgroups, getresgid, getresuid, getuid, mmap, msync, sysinfo, uname,
    chdir, chmod, chown, copy_file_range, creat, fallocate, fchmod, fchmodat, fchown, fchownat, fdatasync, fgetxattr, flistxattr, fstat,
    fstatfs, fsync, ftruncate, futimesat, getcwd, getdents, getdents64, getxattr, inotify_add_watch, lchown, lgetxattr, linkat,
    listxattr, llistxattr, mkdir, mkdirat, openat2, pwrite64, pwritev, rename, renameat, renameat2, rmdir, statfs, symlink, symlinkat,
    sync_file_range, truncate, unlink, unlinkat, utime, utimensat, utimes,
];

const F_SETOWN_EX: i32 = 15;
/// The commands of `fcntl` that name the receiver of `SIGIO`.
pub(crate) const SET_OWNER: [i32; 2] = [libc::F_SETOWN, F_SETOWN_EX];

/// The places in the kernel's `seccomp_data`.
const NUMBER_AT: u32 = 0;
const ARCHITECTURE_AT: u32 = 4;
const ARGUMENTS_AT: u32 = 16;
/// `AUDIT_ARCH_X86_64`.
const X86_64: u32 = 0xC000_003E;

pub(crate) static WITH_DISK: LazyLock<Vec<sock_filter>> = LazyLock::new(|| filter(&[]));
pub(crate) static WITHOUT_DISK: LazyLock<Vec<sock_filter>> = LazyLock::new(|| filter(HARMLESS_WITHOUT_DISK));

const fn instruction(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

const fn load(at: u32) -> sock_filter {
    instruction(BPF_LD | BPF_W | BPF_ABS, at)
}

const ALLOW: sock_filter = instruction(BPF_RET | BPF_K, libc::SECCOMP_RET_ALLOW);
const STOP: sock_filter = instruction(BPF_RET | BPF_K, libc::SECCOMP_RET_TRACE);

/// Ends with this verdict if the loaded word passes a test: `BPF_JEQ` or `BPF_JSET`.
const fn when(test: u32, value: u32, verdict: sock_filter) -> [sock_filter; 2] {
    [sock_filter { jf: 1, ..instruction(BPF_JMP | test | BPF_K, value) }, verdict]
}

/// Judges one call by the low half of one of its arguments.
fn by_argument(
    call: Sysno,
    argument: u32,
    cases: &[[sock_filter; 2]],
    otherwise: sock_filter,
) -> Vec<sock_filter> {
    let body =
        [&[load(ARGUMENTS_AT + argument * size_of::<u64>() as u32)], cases.as_flattened(), &[otherwise]]
            .concat();
    let skip_for_others =
        sock_filter { jf: body.len() as u8, ..instruction(BPF_JMP | BPF_JEQ | BPF_K, call.id() as u32) };
    [vec![skip_for_others], body].concat()
}

/// A further filter, which stops a thread where a mapping may move or become writable. Of two filters, the stricter one wins.
pub(crate) fn of_mappings() -> Vec<sock_filter> {
    let mut filter = vec![load(NUMBER_AT)];
    filter.extend(when(BPF_JEQ, mremap.id() as u32, STOP));
    for call in [mprotect, pkey_mprotect] {
        filter.extend(by_argument(call, 2, &[when(BPF_JSET, libc::PROT_WRITE as u32, STOP)], ALLOW));
    }
    filter.push(ALLOW);
    filter
}

fn filter(also_harmless: &[Sysno]) -> Vec<sock_filter> {
    // A program for 32 bits has other numbers.
    let mut filter = vec![
        load(ARCHITECTURE_AT),
        sock_filter { jt: 1, ..instruction(BPF_JMP | BPF_JEQ | BPF_K, X86_64) },
        instruction(BPF_RET | BPF_K, libc::SECCOMP_RET_KILL_PROCESS),
        load(NUMBER_AT),
    ];
    // The kernel remembers which numbers pass, so the length of the list costs nothing.
    for call in HARMLESS.iter().chain(also_harmless) {
        filter.extend(when(BPF_JEQ, call.id() as u32, ALLOW));
    }
    // These wait for a lock, or name its holder.
    let of_locks = [libc::F_SETLKW, libc::F_OFD_SETLKW, libc::F_GETLK, libc::F_OFD_GETLK];
    let stops: Vec<_> =
        of_locks.iter().chain(&SET_OWNER).map(|command| when(BPF_JEQ, *command as u32, STOP)).collect();
    filter.extend(by_argument(fcntl, 1, &stops, ALLOW));
    let sets_flag =
        [libc::FIONBIO, libc::FIOCLEX, libc::FIONCLEX].map(|request| when(BPF_JEQ, request as u32, ALLOW));
    filter.extend(by_argument(ioctl, 1, &sets_flag, STOP));
    // Only through a shared mapping can a program write to a file.
    let maps_file =
        [when(BPF_JSET, libc::MAP_ANONYMOUS as u32, ALLOW), when(BPF_JSET, libc::MAP_SHARED as u32, STOP)];
    filter.extend(by_argument(mmap, 3, &maps_file, ALLOW));
    // Without privileges, the tracer cannot reach into a process that is not dumpable.
    let of_dumps = [libc::PR_SET_DUMPABLE, libc::PR_GET_DUMPABLE].map(|it| when(BPF_JEQ, it as u32, STOP));
    filter.extend(by_argument(prctl, 0, &of_dumps, ALLOW));
    // Any other number than 0 may be a virtual one.
    filter.extend(by_argument(prlimit64, 0, &[when(BPF_JEQ, 0, ALLOW)], STOP));
    filter.extend(by_argument(socketpair, 0, &[when(BPF_JEQ, libc::AF_UNIX as u32, ALLOW)], STOP));
    filter.push(STOP);
    filter
}
