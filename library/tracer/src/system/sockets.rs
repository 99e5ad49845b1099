//! What the tracer asks of its copy of a socket.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd};

use libc::{c_int, socklen_t};

use super::checked;

pub(crate) const ADDRESS_BYTES_MAX: usize = size_of::<libc::sockaddr_storage>();

/// A new stream of `AF_UNIX`.
pub(crate) fn new_stream() -> io::Result<File> {
    // SAFETY: it takes numbers, and returns a new descriptor that nobody else owns.
    unsafe {
        Ok(File::from_raw_fd(checked(libc::socket(
            libc::AF_UNIX,
            libc::SOCK_STREAM | libc::SOCK_CLOEXEC,
            0,
        ))?))
    }
}

/// An option of the level `SOL_SOCKET`.
pub(crate) fn option_bytes<const N: usize>(socket: &File, name: c_int) -> io::Result<[u8; N]> {
    let mut value = [0; N];
    let mut length = N as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes.
    checked(unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            name,
            value.as_mut_ptr().cast(),
            &raw mut length,
        )
    })?;
    Ok(value)
}

/// The same for one that is a number. Of `SO_PEERCRED`, that is the process.
pub(crate) fn option(socket: &File, name: c_int) -> io::Result<c_int> {
    option_bytes(socket, name).map(c_int::from_le_bytes)
}

/// Gives it the smallest buffer for sending that the kernel allows.
pub(crate) fn shrink_buffer(socket: &File) -> io::Result<()> {
    let size: c_int = 0;
    let length = size_of_val(&size) as socklen_t;
    // SAFETY: the kernel only reads the number.
    checked(unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            libc::SO_SNDBUF,
            (&raw const size).cast(),
            length,
        )
    })
    .map(drop)
}

pub(crate) fn connect(socket: &File, address: &[u8]) -> io::Result<()> {
    // SAFETY: the kernel only reads the slice.
    checked(unsafe { libc::connect(socket.as_raw_fd(), address.as_ptr().cast(), address.len() as socklen_t) })
        .map(drop)
}

pub(crate) fn accept(listener: &File) -> io::Result<File> {
    let no_address = std::ptr::null_mut();
    // SAFETY: it writes no address, and returns a new descriptor that nobody else owns.
    unsafe {
        let accepted = libc::accept4(listener.as_raw_fd(), no_address, no_address.cast(), libc::SOCK_CLOEXEC);
        Ok(File::from_raw_fd(checked(accepted)?))
    }
}

/// It neither waits nor raises `SIGPIPE`.
pub(crate) fn send(socket: &File, bytes: &[u8]) -> io::Result<usize> {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the kernel only reads the slice.
    checked(unsafe { libc::send(socket.as_raw_fd(), bytes.as_ptr().cast(), bytes.len(), flags) } as i64)
        .map(|sent| sent as usize)
}

/// Throws away up to `count` bytes that have arrived, without waiting.
pub(crate) fn discard(socket: &File, count: usize) -> io::Result<()> {
    let mut bytes = vec![0_u8; count];
    // SAFETY: the kernel writes at most the bytes of the vector.
    checked(unsafe { libc::recv(socket.as_raw_fd(), bytes.as_mut_ptr().cast(), count, libc::MSG_DONTWAIT) }
        as i64)
    .map(drop)
}

pub(crate) fn unread_bytes(socket: &File) -> io::Result<usize> {
    let mut count: c_int = 0;
    // SAFETY: the kernel writes one number.
    checked(unsafe { libc::ioctl(socket.as_raw_fd(), libc::FIONREAD, &raw mut count) })?;
    Ok(count as usize)
}

pub(crate) fn shut_writing(socket: &File) -> io::Result<()> {
    // SAFETY: it takes numbers alone.
    checked(unsafe { libc::shutdown(socket.as_raw_fd(), libc::SHUT_WR) }).map(drop)
}

/// The bytes of its own address.
pub(crate) fn name(socket: &File) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0_u8; ADDRESS_BYTES_MAX];
    let mut length = bytes.len() as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes.
    checked(unsafe { libc::getsockname(socket.as_raw_fd(), bytes.as_mut_ptr().cast(), &raw mut length) })?;
    bytes.truncate(length as usize);
    Ok(bytes)
}

pub(crate) fn bind(socket: &File, address: &[u8]) -> io::Result<()> {
    // SAFETY: the kernel only reads the slice.
    checked(unsafe { libc::bind(socket.as_raw_fd(), address.as_ptr().cast(), address.len() as socklen_t) })
        .map(drop)
}

/// With the longest queue of connections that the system allows.
pub(crate) fn listen(socket: &File) -> io::Result<()> {
    // SAFETY: it takes numbers alone.
    checked(unsafe { libc::listen(socket.as_raw_fd(), c_int::MAX) }).map(drop)
}

/// The descriptors of the sockets of a process.
pub(crate) fn of_process(process: super::Id) -> io::Result<Vec<c_int>> {
    let entries = std::fs::read_dir(format!("/proc/{process}/fd"))?.flatten();
    let sockets = entries.filter(|entry| {
        entry.path().read_link().is_ok_and(|link| link.to_string_lossy().starts_with("socket:"))
    });
    Ok(sockets.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect())
}
