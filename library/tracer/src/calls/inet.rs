//! The calls on sockets of TCP and UDP, which the [stack](crate::net) answers. No program gets a real one.

use std::io::{Read, Seek};
use std::net::{Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, SocketAddrV4};
use std::os::unix::fs::FileExt;

use rand_chacha::rand_core::Rng;
use syscalls::Sysno;

use super::emulated::{Attempt, is_receiving};
use super::interfaces::{ETH0_INDEX, LO_INDEX, Netlink};
use super::transfer::{Buffer, Transfer, write_address};
use super::{Answer, CallError, ProgramMemory, as_programs, fail, unmodelled};
use crate::bells::Owner;
use crate::net::{Errno, Protocol, SocketId, Stack};
use crate::scheduler::Tracer;
use crate::system;
use crate::threads::Call;
use crate::{Event, Failure, Refusal};

/// A program without a machine is alone, and may have expected a real server.
const FOR_NETWORK: &str = " for a network";
/// If reads are cut, one in N reads is.
const READS_PER_CUT: u32 = 4;
/// If reads are cut, one in N writes joins the one before.
const WRITES_PER_JOIN: u32 = 2;
/// A program that sends N datagrams without waiting probably never stops.
const PACKETS_AT_ONCE_MAX: usize = 100_000;

fn read_address(memory: ProgramMemory, name: Buffer) -> Result<SocketAddr, CallError> {
    if (name.length as u32 as usize) < size_of::<libc::sockaddr_in>() {
        return fail(libc::EINVAL);
    }
    let [family_low, family_high, port_high, port_low, a, b, c, d] = memory.bytes(name.address)?;
    let port = u16::from_be_bytes([port_high, port_low]);
    match i32::from(u16::from_le_bytes([family_low, family_high])) {
        libc::AF_INET => Ok(SocketAddr::new(Ipv4Addr::new(a, b, c, d).into(), port)),
        libc::AF_INET6 => {
            let ip = memory
                .bytes::<16>(name.address + std::mem::offset_of!(libc::sockaddr_in6, sin6_addr) as u64)?;
            Ok(SocketAddr::new(Ipv6Addr::from(ip).to_canonical(), port))
        }
        _ => fail(libc::EAFNOSUPPORT),
    }
}

/// A `sockaddr_in`.
pub(super) fn encoded(address: SocketAddrV4) -> Vec<u8> {
    [
        &(libc::AF_INET as u16).to_le_bytes()[..],
        &address.port().to_be_bytes(),
        &address.ip().octets(),
        &[0; 8],
    ]
    .concat()
}

impl Tracer {
    pub(super) fn create_socket(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [family, flags, protocol, ..] = call.arguments().map(|argument| argument as i32);
        let kind = flags & !(libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK);
        let protocol = match (family, kind, protocol) {
            (libc::AF_UNIX, ..) => return Ok(Answer::PROCEED),
            (libc::AF_NETLINK, _, libc::NETLINK_ROUTE) => {
                return self
                    .give_bell(call, flags, |_| Ok(Owner::Netlink(Netlink::default())))
                    .map(Answer::value);
            }
            // A program that is alone may send datagrams of IPv6, which are lost like all others.
            (libc::AF_INET6, ..) if self.kernel.has_disk() => return Ok(self.refuse(Refusal::Ipv6)),
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
            (_, libc::SOCK_RAW, _) if family != libc::AF_NETLINK => {
                return Ok(self.refuse(Refusal::Feature { name: "SOCK_RAW", error: libc::EPERM }));
            }
            _ => {
                let error = libc::EPROTONOSUPPORT;
                return Ok(self.refuse(Refusal::Feature { name: "socket of another protocol", error }));
            }
        };
        self.give_bell(call, flags, |tracer| Ok(Owner::Socket(tracer.kernel.net.open(protocol))))
            .map(Answer::value)
    }

    pub(super) fn on_socket(
        &mut self,
        call: &Call,
        socket: SocketId,
        attempt: &mut Attempt,
    ) -> Result<i64, CallError> {
        let [_, second, third, ..] = call.arguments();
        let memory = call.memory();
        let is_alone_with_tcp = !self.kernel.has_disk() && self.kernel.net.protocol(socket) == Protocol::Tcp;
        match call.name {
            Sysno::bind | Sysno::listen | Sysno::connect if is_alone_with_tcp => {
                return Err(unmodelled(call, FOR_NETWORK));
            }
            Sysno::bind => {
                let address = self.address_in(call)?;
                self.kernel.net.bind(socket, address)?;
            }
            Sysno::listen => self.kernel.net.listen(socket, second as u32)?,
            Sysno::accept | Sysno::accept4 => return self.accept(call, socket),
            Sysno::connect => self.connect(call, socket)?,
            Sysno::shutdown => {
                let how = match second as i32 {
                    libc::SHUT_RD => Shutdown::Read,
                    libc::SHUT_WR => Shutdown::Write,
                    libc::SHUT_RDWR => Shutdown::Both,
                    _ => return fail(libc::EINVAL),
                };
                self.kernel.net.shutdown(socket, how)?;
            }
            Sysno::getsockname => {
                write_address(memory, second, third, &encoded(self.kernel.net.local_address(socket)))?
            }
            Sysno::getpeername => {
                write_address(memory, second, third, &encoded(self.kernel.net.peer_address(socket)?))?
            }
            Sysno::getsockopt => self.tell_option(call, socket)?,
            Sysno::setsockopt => self.set_option(call, socket)?,
            Sysno::sendfile => return self.send_file(call, socket, attempt),
            Sysno::sendmmsg | Sysno::recvmmsg => return self.move_messages(call, socket, attempt),
            Sysno::timerfd_settime | Sysno::timerfd_gettime => return fail(libc::EINVAL),
            _ => {
                return self
                    .move_message(call, socket, &Transfer::of(call)?, attempt)
                    .map(|bytes| bytes as i64);
            }
        }
        Ok(0)
    }

    /// That of `bind` or `connect`.
    fn address_in(&self, call: &Call) -> Result<SocketAddrV4, CallError> {
        let [_, address, length, ..] = call.arguments();
        match read_address(call.memory(), Buffer { address, length })? {
            SocketAddr::V4(address) => Ok(address),
            SocketAddr::V6(_) if self.kernel.has_disk() => fail(libc::EAFNOSUPPORT),
            SocketAddr::V6(_) => Err(unmodelled(call, FOR_NETWORK)),
        }
    }

    fn accept(&mut self, call: &Call, listener: SocketId) -> Result<i64, CallError> {
        let [_, address_at, length_at, flags, ..] = call.arguments();
        let peer = self.kernel.net.next_peer(listener)?;
        write_address(call.memory(), address_at, length_at, &encoded(peer))?;
        let flags = if call.name == Sysno::accept4 { flags as i32 } else { 0 };
        self.give_bell(call, flags, |tracer| Ok(Owner::Socket(tracer.kernel.net.accept(listener)?)))
    }

    fn connect(&mut self, call: &Call, socket: SocketId) -> Result<(), CallError> {
        let [_, address, ..] = call.arguments();
        if call.memory().bytes(address)? == (libc::AF_UNSPEC as u16).to_le_bytes() {
            self.kernel.net.disconnect(socket);
            return Ok(());
        }
        let to = self.address_in(call)?;
        Ok(self.kernel.net.connect(socket, to)?)
    }

    /// Only the first message may wait.
    fn move_messages(
        &mut self,
        call: &Call,
        socket: SocketId,
        attempt: &mut Attempt,
    ) -> Result<i64, CallError> {
        let [_, _, count, ..] = call.arguments();
        let count = u64::from(count as u32).min(libc::UIO_MAXIOV as u64);
        for nth in 0..count {
            let transfer = Transfer::nth_of(call, nth)?;
            let readable = self.kernel.net.events(socket) & libc::POLLIN != 0;
            if nth > 0
                && (self.kernel.net.protocol(socket) == Protocol::Tcp || is_receiving(call) && !readable)
            {
                return Ok(nth as i64);
            }
            match self.move_message(call, socket, &transfer, attempt) {
                Ok(length) => transfer.tell_length(length)?,
                Err(CallError::Errno(_)) if nth > 0 => return Ok(nth as i64),
                Err(error) => return Err(error),
            }
        }
        Ok(count as i64)
    }

    fn move_message(
        &mut self,
        call: &Call,
        socket: SocketId,
        transfer: &Transfer,
        attempt: &mut Attempt,
    ) -> Result<usize, CallError> {
        if transfer.has_flag(libc::MSG_OOB) {
            return Err(unmodelled(call, " with `MSG_OOB`"));
        }
        match self.kernel.net.protocol(socket) {
            _ if is_receiving(call) => self.receive(call, socket, transfer, attempt),
            Protocol::Tcp => self.send_bytes(call, socket, transfer, attempt),
            Protocol::Udp => self.send_datagram(socket, call.memory(), transfer),
        }
    }

    fn receive(
        &mut self,
        call: &Call,
        socket: SocketId,
        transfer: &Transfer,
        attempt: &mut Attempt,
    ) -> Result<usize, CallError> {
        let room = transfer.length() - attempt.done;
        let is_stream = self.kernel.net.protocol(socket) == Protocol::Tcp;
        let only_peeks = transfer.has_flag(libc::MSG_PEEK);
        let waits_for_all = is_stream && attempt.waits && transfer.has_flag(libc::MSG_WAITALL);
        if transfer.has_flag(libc::MSG_ERRQUEUE) {
            attempt.waits = false;
            return fail(libc::EAGAIN);
        }
        if room == 0 && matches!(call.name, Sysno::read | Sysno::readv) {
            return Ok(0);
        }
        if self.kernel.net.unread_bytes(socket) == Ok(0) {
            self.keep_error_for_next_call(socket, attempt)?;
        }
        let mut peeked = self.kernel.net.peek(socket, room)?;
        let may_get_more = self.kernel.net.events(socket) & libc::POLLRDHUP == 0;
        let has_seen_too_little = only_peeks && waits_for_all && may_get_more && peeked.bytes.len() < room;
        // After `shutdown`, only a read of datagrams that would wait sees an end.
        let lacks_datagram = !is_stream && !attempt.waits && peeked.datagram.is_none();
        if has_seen_too_little || lacks_datagram {
            return fail(libc::EAGAIN);
        }
        // A program that has looked ahead may rely on getting what it has seen.
        self.variation.cuts_reads &= !only_peeks;
        if is_stream && !waits_for_all && peeked.bytes.len() > 1 && self.varies_stream(READS_PER_CUT) {
            peeked.bytes.truncate(1 + self.chance.next_u32() as usize % (peeked.bytes.len() - 1));
            self.kernel.net.announce(socket);
        }
        let length = peeked.bytes.len();
        // On a stream, `MSG_TRUNC` throws the bytes away.
        if !(is_stream && transfer.has_flag(libc::MSG_TRUNC)) {
            transfer.scatter(attempt.done, &peeked.bytes)?;
        }
        let sender = peeked.datagram.map(|(from, _)| encoded(from)).unwrap_or_default();
        let whole_length = peeked.datagram.map_or(length, |(_, whole)| whole);
        let info = self.packet_info(socket);
        transfer.tell_sender(&sender, whole_length > length)?;
        info.iter().try_for_each(|info| transfer.tell_control(info))?;
        if !only_peeks {
            self.kernel.net.consume(socket, length);
        }
        if waits_for_all && !only_peeks && (1..room).contains(&length) {
            attempt.done += length;
            return fail(libc::EAGAIN);
        }
        Ok(attempt.done + if transfer.has_flag(libc::MSG_TRUNC) { whole_length } else { length })
    }

    /// The control message for the next datagram, if the socket has `IP_PKTINFO`.
    fn packet_info(&mut self, socket: SocketId) -> Option<Vec<u8>> {
        let net = &mut self.kernel.net;
        let is_wanted = net.options(socket).number((libc::IPPROTO_IP, libc::IP_PKTINFO)) != 0;
        let to = net.next_destination(socket).filter(|_| is_wanted)?;
        let own = net.host().address;
        let (interface, local) =
            if to.is_loopback() && to != own { (LO_INDEX, to) } else { (ETH0_INDEX, own) };
        let length = size_of::<libc::cmsghdr>() + size_of::<libc::in_pktinfo>();
        let numbers = [libc::IPPROTO_IP, libc::IP_PKTINFO, interface as i32].map(i32::to_le_bytes);
        Some([&length.to_le_bytes()[..], numbers.as_flattened(), &local.octets(), &to.octets()].concat())
    }

    /// A call that has moved some bytes ends with their number, so it must not take the error of the socket.
    fn keep_error_for_next_call(&self, socket: SocketId, attempt: &Attempt) -> Result<(), CallError> {
        let has_error = self.kernel.net.events(socket) & libc::POLLERR != 0;
        if has_error && attempt.done > 0 { fail(libc::EPIPE) } else { Ok(()) }
    }

    fn varies_stream(&mut self, one_in: u32) -> bool {
        self.variation.cuts_reads && self.chance.next_u32().is_multiple_of(one_in)
    }

    /// The bytes that a write may have now. It raises `SIGPIPE` as Linux does.
    fn room(&mut self, call: &Call, socket: SocketId, attempt: &Attempt) -> Result<usize, CallError> {
        self.keep_error_for_next_call(socket, attempt)?;
        let room = self.kernel.net.room(socket);
        let is_quiet = super::transfer::flags_of(call) & libc::MSG_NOSIGNAL != 0 || attempt.done > 0;
        if room == Err(Errno(libc::EPIPE)) && !is_quiet {
            system::signal_thread(call.process, call.thread, libc::SIGPIPE)?;
            self.note_signal(call.process);
        }
        Ok(room?)
    }

    fn send_bytes(
        &mut self,
        call: &Call,
        socket: SocketId,
        transfer: &Transfer,
        attempt: &mut Attempt,
    ) -> Result<usize, CallError> {
        if transfer.has_flag(libc::MSG_FASTOPEN) {
            if !self.kernel.has_disk() {
                return Err(unmodelled(call, FOR_NETWORK));
            }
            self.kernel
                .report(Event::Refused(Refusal::Feature { name: "MSG_FASTOPEN", error: libc::EOPNOTSUPP }));
            return fail(libc::EOPNOTSUPP);
        }
        let count = self.room(call, socket, attempt)?.min(transfer.length() - attempt.done);
        let bytes = transfer.gather(attempt.done, count)?;
        let joins = self.varies_stream(WRITES_PER_JOIN);
        self.write_stream(socket, &bytes, joins, attempt);
        if attempt.done < transfer.length() { fail(libc::EAGAIN) } else { Ok(attempt.done) }
    }

    /// Writes the next part of a call.
    fn write_stream(&mut self, socket: SocketId, bytes: &[u8], joins: bool, attempt: &mut Attempt) {
        if attempt.done == 0 && !bytes.is_empty() {
            self.kernel.net.count_write(socket);
        }
        self.kernel.net.write(socket, bytes, joins);
        attempt.done += bytes.len();
    }

    fn send_datagram(
        &mut self,
        socket: SocketId,
        memory: ProgramMemory,
        transfer: &Transfer,
    ) -> Result<usize, CallError> {
        let length = transfer.length();
        Stack::admit_datagram(length)?;
        if self.kernel.net.waiting_packets() >= PACKETS_AT_ONCE_MAX {
            return Err(
                Failure::Limit(format!("{PACKETS_AT_ONCE_MAX} datagrams that leave at one instant")).into()
            );
        }
        let named = transfer.has_destination().then(|| read_address(memory, transfer.name)).transpose()?;
        if named.is_some_and(|to| to.port() == 0) {
            return fail(libc::EINVAL);
        }
        let net = &mut self.kernel.net;
        if self.kernel.disk.is_none()
            && let Some(to) = named.or(net.peer_address(socket).ok().map(SocketAddr::V4))
            && !matches!(to, SocketAddr::V4(to) if net.has_receiver(to))
        {
            // A socket gets its port with its first datagram, even if that is lost.
            net.ensure_bound(socket)?;
            self.first_lost_datagram.get_or_insert(to);
            return Ok(length);
        }
        let to = match named {
            Some(SocketAddr::V6(_)) => return fail(libc::EAFNOSUPPORT),
            Some(SocketAddr::V4(to)) => Some(to),
            None => None,
        };
        net.send_datagram(socket, to, &transfer.gather(0, length)?)?;
        Ok(length)
    }

    fn send_file(&mut self, call: &Call, socket: SocketId, attempt: &mut Attempt) -> Result<i64, CallError> {
        let [_, source, offset_at, count, ..] = call.arguments();
        let memory = call.memory();
        let mut source = self.opened(call, source)?;
        if !source.metadata.is_file() || self.kernel.net.protocol(socket) != Protocol::Tcp {
            return fail(libc::EINVAL);
        }
        let offset = match offset_at {
            0 => source.file.stream_position().map_err(as_programs)?,
            _ => memory.words::<1>(offset_at)?[0],
        };
        let left = (count - attempt.done as u64).min(source.metadata.len().saturating_sub(offset));
        let mut bytes = vec![0; left.min(self.room(call, socket, attempt)? as u64) as usize];
        match offset_at {
            0 => source.file.read_exact(&mut bytes).map_err(as_programs)?,
            _ => {
                source.file.read_exact_at(&mut bytes, offset).map_err(as_programs)?;
                memory.write_words(offset_at, [offset + bytes.len() as u64])?;
            }
        }
        self.write_stream(socket, &bytes, false, attempt);
        if (bytes.len() as u64) < left { fail(libc::EAGAIN) } else { Ok(attempt.done as i64) }
    }
}
