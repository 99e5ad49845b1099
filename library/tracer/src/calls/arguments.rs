//! What the arguments of the calls mean, as far as that says what a call works on.

use syscalls::Sysno;

/// The meaning of one argument.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Argument {
    Descriptor,
    /// A descriptor or `AT_FDCWD`.
    Directory,
    Path,
    /// A count of bytes, or an offset in a file.
    Bytes,
    /// The ID of a process, a thread or a group.
    Task,
    Signal,
    /// The address of a socket. The next argument is its length.
    SocketAddress,
    FutexOperation,
    /// Which of its many jobs a call such as `ioctl` does.
    Request,
    /// An address, flags, or something else that is not shown.
    Other,
}

/// The meanings of the first arguments of a call.
pub(super) const fn arguments_of(name: Sysno) -> &'static [Argument] {
    use Argument::*;
    use Sysno::*;
    match name {
        read | write | recvfrom => &[Descriptor, Other, Bytes],
        pwrite64 => &[Descriptor, Other, Bytes, Bytes],
        sendto => &[Descriptor, Other, Bytes, Other, SocketAddress],
        bind | connect => &[Descriptor, SocketAddress],
        ioctl | fcntl | flock => &[Descriptor, Request],
        ftruncate => &[Descriptor, Bytes],
        fallocate => &[Descriptor, Other, Bytes, Bytes],
        sendfile => &[Descriptor, Descriptor, Other, Bytes],
        mmap => &[Other, Bytes, Other, Other, Descriptor, Bytes],
        msync | getrandom => &[Other, Bytes],
        readv | writev | preadv2 | pwritev | pwritev2 | recvmsg | recvmmsg | sendmsg | sendmmsg | accept
        | accept4 | listen | shutdown | getsockname | getpeername | getsockopt | setsockopt
        | timerfd_settime | timerfd_gettime | epoll_wait | epoll_pwait | epoll_pwait2 | fsync | fdatasync
        | syncfs | sync_file_range | fstat | fstatfs | fchmod | fchown | getdents | getdents64
        | fgetxattr | flistxattr | fsetxattr | fremovexattr | copy_file_range => &[Descriptor],
        open | creat | stat | lstat | statfs | access | chdir | readlink | execve | mkdir | mknod
        | unlink | rmdir | chmod | chown | lchown | utime | utimes | getxattr | lgetxattr | listxattr
        | llistxattr | setxattr | lsetxattr | removexattr | lremovexattr | chroot => &[Path],
        truncate => &[Path, Bytes],
        openat | openat2 | newfstatat | statx | faccessat | faccessat2 | readlinkat | mkdirat | mknodat
        | unlinkat | fchmodat | fchmodat2 | fchownat | utimensat | futimesat => &[Directory, Path],
        inotify_add_watch => &[Descriptor, Path],
        rename | link | symlink => &[Path, Path],
        renameat | renameat2 | linkat => &[Directory, Path, Directory, Path],
        symlinkat => &[Path, Directory, Path],
        kill | tkill | rt_sigqueueinfo => &[Task, Signal],
        tgkill | rt_tgsigqueueinfo => &[Task, Task, Signal],
        wait4 => &[Task],
        futex => &[Other, FutexOperation],
        prctl => &[Request],
        _ => &[],
    }
}
