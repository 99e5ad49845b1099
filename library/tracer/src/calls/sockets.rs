//! Sockets. What a program sends reaches its own sockets, and no others.
//!
//! Its own are those that its processes have open, and the Unix sockets in its folder. A datagram of UDP to any other address is
//! lost, and any other Unix socket refuses. All else has no model.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use libc::{SO_DOMAIN, SO_PROTOCOL, SO_TYPE, SOL_SOCKET};
use syscalls::Sysno;

use super::{Answer, files, unmodelled};
use crate::Failure;
use crate::scheduler::Tracer;
use crate::system::sockets::{self, ADDRESS_BYTES_MAX};
use crate::threads::Call;

const FOR_NETWORK: &str = " for a network";

#[derive(Debug, Eq, PartialEq)]
enum Address {
    Internet(SocketAddr),
    /// Of a Unix socket.
    Path(PathBuf),
    /// Of a Unix socket without a file.
    Abstract(Vec<u8>),
    /// The kernel itself, by netlink.
    Kernel,
    Other,
}

impl Address {
    fn read(call: &Call, pointer: u64, length: u64) -> io::Result<Self> {
        let mut bytes = vec![0; (length as u32 as usize).min(ADDRESS_BYTES_MAX)];
        call.memory().read(pointer, &mut bytes)?;
        Self::parse(&bytes).ok_or_else(|| io::Error::from_raw_os_error(libc::EINVAL))
    }

    /// `None` if it is too short. Each kind of address begins with its family.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let (family, rest) = bytes.split_first_chunk()?;
        let with_port = |ip: IpAddr| {
            Some(Self::Internet(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes(*rest.first_chunk()?))))
        };
        match i32::from(u16::from_le_bytes(*family)) {
            libc::AF_INET => {
                with_port(field::<4>(bytes, std::mem::offset_of!(libc::sockaddr_in, sin_addr))?.into())
            }
            libc::AF_INET6 => {
                with_port(field::<16>(bytes, std::mem::offset_of!(libc::sockaddr_in6, sin6_addr))?.into())
            }
            libc::AF_UNIX => Some(match rest.split(|byte| *byte == 0).next()? {
                [] => Self::Abstract(rest.into()),
                path => Self::Path(OsStr::from_bytes(path).into()),
            }),
            // It names neither a process nor a group.
            libc::AF_NETLINK if field(bytes, std::mem::offset_of!(libc::sockaddr_nl, nl_pid))? == [0; 8] => {
                Some(Self::Kernel)
            }
            _ => Some(Self::Other),
        }
    }

    fn of(socket: &File) -> Option<Self> {
        Self::parse(&sockets::name(socket).ok()?)
    }
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

fn has_option(socket: &File, name: i32, value: i32) -> bool {
    sockets::option(socket, SOL_SOCKET, name).is_ok_and(|it| it == value)
}

fn is_udp(socket: &File) -> bool {
    has_option(socket, SO_TYPE, libc::SOCK_DGRAM) && has_option(socket, SO_PROTOCOL, libc::IPPROTO_UDP)
}

/// Whether a datagram to this address would arrive at this socket. No program can bind one, so it has its port on all interfaces.
fn receives(socket: &File, destination: SocketAddr) -> bool {
    let Some(Address::Internet(own)) = Address::of(socket) else { return false };
    let takes_both_families =
        || sockets::option(socket, libc::IPPROTO_IPV6, libc::IPV6_V6ONLY).is_ok_and(|only| only == 0);
    is_udp(socket)
        && (destination.ip().is_loopback() || destination.ip().is_unspecified())
        && own.port() == destination.port()
        && (own.is_ipv4() == destination.is_ipv4() || takes_both_families())
}

/// SCTP can connect by `setsockopt`, so the program finds a kernel without it.
pub(super) fn create(call: &Call) -> Answer {
    let [family, kind, protocol, ..] = call.arguments().map(|it| it as i32);
    let kind = kind & !(libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK);
    let is_sctp = matches!(family, libc::AF_INET | libc::AF_INET6)
        && (protocol == libc::IPPROTO_SCTP || kind == libc::SOCK_SEQPACKET);
    if is_sctp { Answer::error(libc::EPROTONOSUPPORT) } else { Answer::PROCEED }
}

/// The kernel would tell the network of a socket that joins a multicast group, so joining and leaving have no effect.
pub(super) fn set_option(call: &Call) -> Answer {
    let [_, level, name, ..] = call.arguments().map(|it| it as i32);
    match (level, name) {
        (libc::IPPROTO_IP, libc::IP_ADD_MEMBERSHIP..=libc::IP_DROP_SOURCE_MEMBERSHIP)
        | (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_DROP_MEMBERSHIP)
        | (libc::IPPROTO_IP | libc::IPPROTO_IPV6, libc::MCAST_JOIN_GROUP..=libc::MCAST_LEAVE_SOURCE_GROUP) => {
            Answer::DONE
        }
        _ => Answer::PROCEED,
    }
}

impl Tracer {
    /// `sendto` and `sendmsg`.
    pub(super) fn send(&mut self, call: &Call) -> Result<Answer, Failure> {
        let [descriptor, message, _, _, fifth, sixth] = call.arguments();
        // A `msghdr` begins with the same two.
        let [pointer, length] =
            if call.name == Sysno::sendto { [fifth, sixth] } else { call.memory().words(message)? };
        if pointer == 0 || length as u32 == 0 {
            // It goes to the socket's peer, and `connect` allows only one of the program's own.
            return Ok(Answer::PROCEED);
        }
        let socket = self.processes[&call.process].file(descriptor)?;
        let family = sockets::option(&socket, SOL_SOCKET, SO_DOMAIN)?;
        match (family, Address::read(call, pointer, length)?) {
            (libc::AF_NETLINK, Address::Kernel) => Ok(Answer::PROCEED),
            // Only datagrams follow the address.
            (libc::AF_UNIX, _) if !has_option(&socket, SO_TYPE, libc::SOCK_DGRAM) => Ok(Answer::PROCEED),
            (libc::AF_UNIX, address) => Ok(self.reach_unix_socket(call, &address)?),
            (_, Address::Internet(destination)) if is_udp(&socket) => {
                Ok(self.send_datagram(call, &socket, destination)?)
            }
            _ => Err(unmodelled(call, FOR_NETWORK)),
        }
    }

    fn send_datagram(&mut self, call: &Call, socket: &File, destination: SocketAddr) -> io::Result<Answer> {
        if self.has_socket(|own| receives(own, destination))? {
            return Ok(Answer::PROCEED);
        }
        // A socket gets its port with its first datagram, even if that is lost.
        if matches!(Address::of(socket), Some(Address::Internet(own)) if own.port() == 0) {
            sockets::bind(socket, &sockets::name(socket)?)?;
        }
        let Ok(length) = u16::try_from(files::length(call)?) else {
            return Ok(Answer::error(libc::EMSGSIZE));
        };
        self.first_lost_datagram.get_or_insert(destination);
        Ok(Answer::value(length))
    }

    pub(super) fn connect(&self, call: &Call) -> Result<Answer, Failure> {
        let [_, pointer, length, ..] = call.arguments();
        match Address::read(call, pointer, length)? {
            address @ (Address::Path(_) | Address::Abstract(_)) => {
                Ok(self.reach_unix_socket(call, &address)?)
            }
            _ => Err(unmodelled(call, FOR_NETWORK)),
        }
    }

    /// No server outside the program lives in virtual time. The C library asks a local one for names, and does without it.
    fn reach_unix_socket(&self, call: &Call, address: &Address) -> io::Result<Answer> {
        let is_own = match address {
            Address::Path(path) => self.is_in_folder(call, path),
            Address::Abstract(_) => self.has_socket(|own| Address::of(own).as_ref() == Some(address))?,
            _ => false,
        };
        Ok(if is_own { Answer::PROCEED } else { Answer::error(libc::ECONNREFUSED) })
    }

    /// The processes of a program may serve each other, as those of Python's `multiprocessing` do.
    pub(super) fn bind(&self, call: &Call) -> Result<Answer, Failure> {
        let [_, pointer, length, ..] = call.arguments();
        match Address::read(call, pointer, length)? {
            Address::Path(path) if path.parent().is_some_and(|parent| self.is_in_folder(call, parent)) => {
                Ok(Answer::PROCEED)
            }
            Address::Path(_) | Address::Abstract(_) => Err(unmodelled(call, " outside its folder")),
            _ => Err(unmodelled(call, FOR_NETWORK)),
        }
    }

    pub(super) fn listen(&self, call: &Call) -> Result<Answer, Failure> {
        let [descriptor, ..] = call.arguments();
        let socket = self.processes[&call.process].file(descriptor)?;
        if !matches!(Address::of(&socket), Some(Address::Path(_))) {
            return Err(unmodelled(call, FOR_NETWORK));
        }
        // With a short queue, `connect` would wait in the kernel, where no other thread gets a turn.
        sockets::listen(&socket)?;
        Ok(Answer::DONE)
    }

    /// Whether a path of the caller exists in the program's folder, after all its links.
    fn is_in_folder(&self, call: &Call, path: &Path) -> bool {
        let Some(folder) = &self.folder else { return false };
        Path::new(&format!("/proc/{}/cwd", call.thread))
            .join(path)
            .canonicalize()
            .is_ok_and(|path| path.starts_with(folder))
    }

    fn has_socket(&self, is_wanted: impl Fn(&File) -> bool) -> io::Result<bool> {
        for (id, process) in &self.processes {
            for descriptor in sockets::of_process(*id)? {
                if is_wanted(&process.descriptors.copy(descriptor)?) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
