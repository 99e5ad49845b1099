//! The seccomp filter. It lets harmless system calls pass, and stops the thread at all others.

use std::sync::LazyLock;

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter};
use syscalls::Sysno::{self, *};

/// These never wait for another thread, and their results depend neither on time nor on chance. The times of files are an exception.
#[rustfmt::skip]
const HARMLESS: &[Sysno] = &[
    // Memory.
    brk, get_mempolicy, madvise, mbind, membarrier, memfd_create, mincore, mlock, mmap, mprotect, mremap, msync, munlock, munmap,
    pkey_alloc, pkey_free, pkey_mprotect,
    // Signals.
    rt_sigaction, rt_sigpending, rt_sigprocmask, rt_sigreturn, sigaltstack,
    // Threads and processes. The tracer hears of new ones anyway.
    arch_prctl, clone, clone3, execve, execveat, exit_group, fork, get_robust_list, gettid, set_robust_list, set_tid_address, vfork,
    // The process and its machine.
    capget, clock_getres, getegid, geteuid, getgid, getgroups, getpriority, getresgid, getresuid, getrlimit, getuid, prctl, prlimit64,
    sched_get_priority_max, sched_get_priority_min, sched_getparam, sched_getscheduler, setpriority, setrlimit, sysinfo, umask, uname,
    // Descriptors.
    close, close_range, dup, dup2, dup3, epoll_create, epoll_create1, epoll_ctl, eventfd, eventfd2, fcntl, ioctl, pipe, pipe2,
    signalfd4, timer_create, timer_delete, timerfd_create,
    // Files.
    access, chdir, chmod, copy_file_range, creat, faccessat, faccessat2, fadvise64, fallocate, fchdir, fchmod, fchmodat, fchown,
    fdatasync, fgetxattr, flock, fstat, fstatfs, fsync, ftruncate, getcwd, getdents, getdents64, getxattr, lgetxattr, linkat,
    listxattr, lseek, lstat, mkdir, mkdirat, newfstatat, open, openat, openat2, pread64, preadv, pwrite64, pwritev, readlink,
    readlinkat, rename, renameat, renameat2, rmdir, stat, statfs, statx, symlink, symlinkat, truncate, unlink, unlinkat, utimensat,
    // Calls on sockets that name no address.
    getpeername, getsockname, getsockopt, shutdown, socketpair,
];

/// The places in the kernel's `seccomp_data`.
const NUMBER_AT: u32 = 0;
const ARCHITECTURE_AT: u32 = 4;
/// `AUDIT_ARCH_X86_64`.
const X86_64: u32 = 0xC000_003E;

pub(crate) static FILTER: LazyLock<Vec<sock_filter>> = LazyLock::new(|| {
    let instruction = |code: u32, k: u32| sock_filter { code: code as u16, jt: 0, jf: 0, k };
    let load = |at| instruction(BPF_LD | BPF_W | BPF_ABS, at);
    let answer = |action| instruction(BPF_RET | BPF_K, action);
    let if_equal = |value| instruction(BPF_JMP | BPF_JEQ | BPF_K, value);
    // A program for 32 bits has other numbers.
    let mut filter = vec![
        load(ARCHITECTURE_AT),
        sock_filter { jt: 1, ..if_equal(X86_64) },
        answer(libc::SECCOMP_RET_KILL_PROCESS),
        load(NUMBER_AT),
    ];
    // The kernel remembers which numbers pass, so the length of the list costs nothing.
    for call in HARMLESS {
        filter.extend([sock_filter { jf: 1, ..if_equal(call.id() as u32) }, answer(libc::SECCOMP_RET_ALLOW)]);
    }
    filter.push(answer(libc::SECCOMP_RET_TRACE));
    filter
});
