//! What the tracer asks of its copy of a socket.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

use libc::{c_int, socklen_t};

use super::checked;

pub(crate) const ADDRESS_BYTES_MAX: usize = size_of::<libc::sockaddr_storage>();

pub(crate) fn option(socket: &File, level: c_int, name: c_int) -> io::Result<c_int> {
    let mut value: c_int = 0;
    let mut length = size_of::<c_int>() as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes.
    checked(unsafe {
        libc::getsockopt(socket.as_raw_fd(), level, name, (&raw mut value).cast(), &raw mut length)
    })?;
    Ok(value)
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
