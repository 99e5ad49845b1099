//! `getsockopt` and `setsockopt` for sockets of TCP and UDP.

use std::net::Ipv4Addr;

use libc::{IPPROTO_IP, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET};

use super::{CallError, fail};
use crate::net::{OptionKey, Protocol, SocketId};
use crate::scheduler::Tracer;
use crate::threads::Call;
use crate::{Event, Refusal};

const VALUE_BYTES_MAX: usize = 256;
const SO_ZEROCOPY: i32 = 60;

/// A program that has set one of these relies on control messages, or on a way of sending, that the model lacks.
const REFUSED: [(OptionKey, &str); 11] = [
    ((SOL_SOCKET, libc::SO_TIMESTAMP), "SO_TIMESTAMP"),
    ((SOL_SOCKET, libc::SO_TIMESTAMPNS), "SO_TIMESTAMPNS"),
    ((SOL_SOCKET, libc::SO_TIMESTAMPING), "SO_TIMESTAMPING"),
    ((SOL_SOCKET, libc::SO_ATTACH_FILTER), "SO_ATTACH_FILTER"),
    ((SOL_SOCKET, SO_ZEROCOPY), "SO_ZEROCOPY"),
    ((IPPROTO_IP, libc::IP_RECVTTL), "IP_RECVTTL"),
    ((IPPROTO_IP, libc::IP_RECVTOS), "IP_RECVTOS"),
    ((IPPROTO_TCP, libc::TCP_INQ), "TCP_INQ"),
    ((IPPROTO_TCP, libc::TCP_ULP), "TCP_ULP"),
    ((IPPROTO_UDP, libc::UDP_SEGMENT), "UDP_SEGMENT"),
    ((IPPROTO_UDP, libc::UDP_GRO), "UDP_GRO"),
];

/// Linux keeps only whether these are on.
const SWITCHES: [OptionKey; 8] = [
    (SOL_SOCKET, libc::SO_BROADCAST),
    (SOL_SOCKET, libc::SO_DONTROUTE),
    (SOL_SOCKET, libc::SO_KEEPALIVE),
    (SOL_SOCKET, libc::SO_OOBINLINE),
    (SOL_SOCKET, libc::SO_REUSEADDR),
    (SOL_SOCKET, libc::SO_REUSEPORT),
    (IPPROTO_TCP, libc::TCP_CORK),
    (IPPROTO_TCP, libc::TCP_NODELAY),
];

/// The first byte of `TCP_INFO`.
const TCP_ESTABLISHED: u8 = 1;
const TCP_CLOSE: u8 = 7;
const TCP_CLOSE_WAIT: u8 = 8;
const TCP_LISTEN: u8 = 10;

impl Tracer {
    fn admit_option(&mut self, key: OptionKey, socket: SocketId) -> Result<(), CallError> {
        if let Some((_, name)) = REFUSED.iter().find(|(refused, _)| *refused == key) {
            self.kernel.report(Event::Refused(Refusal::Feature { name, error: libc::ENOPROTOOPT }));
            return fail(libc::ENOPROTOOPT);
        }
        match (key.0, self.kernel.net.protocol(socket)) {
            (SOL_SOCKET | IPPROTO_IP, _) | (IPPROTO_TCP, Protocol::Tcp) | (IPPROTO_UDP, Protocol::Udp) => {
                Ok(())
            }
            // Only a program that is alone can have a socket of IPv6.
            (libc::IPPROTO_IPV6, _) if !self.kernel.has_disk() => Ok(()),
            _ => fail(libc::ENOPROTOOPT),
        }
    }

    pub(super) fn set_option(&mut self, call: &Call, socket: SocketId) -> Result<(), CallError> {
        let [_, level, name, value_at, length, _] = call.arguments();
        let key = (level as i32, name as i32);
        self.admit_option(key, socket)?;
        let mut value = call.memory().vector(value_at, VALUE_BYTES_MAX.min(length as u32 as usize))?;
        match (key, value.first_chunk::<4>().copied()) {
            ((IPPROTO_IP, change @ (libc::IP_ADD_MEMBERSHIP | libc::IP_DROP_MEMBERSHIP)), Some(group)) => {
                self.kernel.net.set_membership(
                    socket,
                    Ipv4Addr::from(group),
                    change == libc::IP_ADD_MEMBERSHIP,
                );
            }
            (_, Some(number)) if SWITCHES.contains(&key) => {
                value = i32::from(number != [0; 4]).to_le_bytes().into()
            }
            ((SOL_SOCKET, libc::SO_TYPE | libc::SO_PROTOCOL | libc::SO_DOMAIN | libc::SO_ERROR), _) => {
                return fail(libc::ENOPROTOOPT);
            }
            ((SOL_SOCKET, libc::SO_LINGER), _) if value.len() < size_of::<libc::linger>() => {
                return fail(libc::EINVAL);
            }
            ((SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO), _)
                if value.len() < size_of::<libc::timeval>() =>
            {
                return fail(libc::EINVAL);
            }
            ((IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL | libc::TCP_KEEPCNT), Some(number))
                if i32::from_le_bytes(number) < 1 =>
            {
                return fail(libc::EINVAL);
            }
            // Linux doubles these, for its own records.
            ((SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF), Some(size)) => {
                value = i32::from_le_bytes(size).saturating_mul(2).to_le_bytes().into();
            }
            ((SOL_SOCKET | IPPROTO_TCP, _), None) if key.1 != libc::SO_BINDTODEVICE => {
                return fail(libc::EINVAL);
            }
            _ => {}
        }
        self.kernel.net.options(socket).set(key, value);
        Ok(())
    }

    pub(super) fn tell_option(&mut self, call: &Call, socket: SocketId) -> Result<(), CallError> {
        let [_, level, name, value_at, length_at, _] = call.arguments();
        let key = (level as i32, name as i32);
        self.admit_option(key, socket)?;
        let mut value = self.option(socket, key);
        value.truncate(call.memory().integer(length_at)? as u32 as usize);
        call.memory().write(value_at, &value)?;
        call.memory().write(length_at, &(value.len() as u32).to_le_bytes())
    }

    fn option(&mut self, socket: SocketId, key: OptionKey) -> Vec<u8> {
        let net = &mut self.kernel.net;
        let is_tcp = net.protocol(socket) == Protocol::Tcp;
        let number = |number: i32| number.to_le_bytes().into();
        match key {
            (SOL_SOCKET, libc::SO_ERROR) => number(net.take_error(socket).map_or(0, |error| error.0)),
            (SOL_SOCKET, libc::SO_TYPE) => number(if is_tcp { libc::SOCK_STREAM } else { libc::SOCK_DGRAM }),
            (SOL_SOCKET, libc::SO_PROTOCOL) => number(if is_tcp { IPPROTO_TCP } else { IPPROTO_UDP }),
            (SOL_SOCKET, libc::SO_DOMAIN) => number(libc::AF_INET),
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => number(net.is_listening(socket).into()),
            (IPPROTO_TCP, libc::TCP_INFO) => {
                let mut info = vec![0; size_of::<libc::tcp_info>()];
                info[0] = match net.peer_address(socket) {
                    Ok(_) if net.events(socket) & libc::POLLRDHUP != 0 => TCP_CLOSE_WAIT,
                    Ok(_) => TCP_ESTABLISHED,
                    Err(_) if net.is_listening(socket) => TCP_LISTEN,
                    Err(_) => TCP_CLOSE,
                };
                info
            }
            _ if let Some(stored) = net.options(socket).bytes(key) => stored.into(),
            (SOL_SOCKET, libc::SO_LINGER) => vec![0; size_of::<libc::linger>()],
            (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => vec![0; size_of::<libc::timeval>()],
            (IPPROTO_IP, libc::IP_OPTIONS) | (SOL_SOCKET, libc::SO_BINDTODEVICE) => Vec::new(),
            _ => number(net.options(socket).number(key)),
        }
    }
}
