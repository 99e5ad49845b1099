//! What a program can do with its sockets. No call waits: it fails with `EAGAIN`, as on a socket that does not block.

use std::net::{Ipv4Addr, Shutdown, SocketAddrV4};

use super::network::{Route, is_localhost};
use super::options::Options;
use super::packet::{Body, End, Header, Packet};
use super::socket::{Datagrams, Listener, Owner, Socket, State};
use super::tcp::{Connection, Path, Phase};
use super::{Doubt, Errno, Protocol, SocketId, Stack};

const NOWHERE: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);
/// Each machine has its own ephemeral ports, so that an answer to a port of 127.0.0.1 finds it.
const FIRST_EPHEMERAL_PORT: u16 = 32_768;
const EPHEMERAL_PORTS: u16 = 1000;
/// `somaxconn`.
const BACKLOG_MAX: usize = 4096;
const DATAGRAM_BYTES_MAX: usize = 65_507;

/// What a read finds.
pub(crate) struct Peeked {
    pub(crate) bytes: Vec<u8>,
    /// Only for a datagram: its sender, and its length, which may be more than was asked for.
    pub(crate) datagram: Option<(SocketAddrV4, usize)>,
}

impl Stack {
    pub(crate) fn open(&mut self, protocol: Protocol) -> SocketId {
        let state = match protocol {
            Protocol::Tcp => State::Fresh,
            Protocol::Udp => State::Datagrams(Datagrams::default()),
        };
        self.add(Socket::new(state, Owner::Program))
    }

    pub(crate) fn protocol(&self, id: SocketId) -> Protocol {
        self.sockets[&id].protocol()
    }

    pub(crate) fn is_listening(&self, id: SocketId) -> bool {
        self.sockets[&id].is_listening()
    }

    pub(crate) fn has_failed_to_connect(&self, id: SocketId) -> bool {
        matches!(&self.sockets[&id].state, State::Stream(connection) if connection.has_never_opened())
    }

    /// The events of `poll`.
    pub(crate) fn events(&self, id: SocketId) -> i16 {
        self.sockets[&id].events()
    }

    pub(crate) fn options(&mut self, id: SocketId) -> &mut Options {
        &mut self.socket(id).options
    }

    pub(crate) fn take_error(&mut self, id: SocketId) -> Option<Errno> {
        match &mut self.socket(id).state {
            State::Stream(connection) => connection.take_error(),
            State::Datagrams(datagrams) => datagrams.error.take(),
            State::Fresh | State::Listening(_) => None,
        }
    }

    pub(crate) fn local_address(&self, id: SocketId) -> SocketAddrV4 {
        let socket = &self.sockets[&id];
        let bound = socket.bound.unwrap_or(NOWHERE);
        match &socket.state {
            State::Stream(connection) => connection.path.local,
            State::Datagrams(Datagrams { peer: Some(peer), .. }) => self.source(bound, *peer),
            _ => bound,
        }
    }

    pub(crate) fn peer_address(&self, id: SocketId) -> Result<SocketAddrV4, Errno> {
        match &self.sockets[&id].state {
            State::Stream(connection) if connection.phase() == Phase::Open && !connection.is_over() => {
                Ok(connection.path.remote)
            }
            State::Datagrams(Datagrams { peer: Some(peer), .. }) => Ok(*peer),
            _ => Err(Errno(libc::ENOTCONN)),
        }
    }

    /// `FIONREAD`.
    pub(crate) fn unread_bytes(&self, id: SocketId) -> Result<usize, Errno> {
        match &self.sockets[&id].state {
            State::Fresh => Ok(0),
            State::Listening(_) => Err(Errno(libc::EINVAL)),
            State::Stream(connection) => Ok(connection.unread_bytes()),
            State::Datagrams(datagrams) => Ok(datagrams.queue.front().map_or(0, |first| first.bytes.len())),
        }
    }

    /// `SIOCOUTQ`.
    pub(crate) fn unacknowledged_bytes(&self, id: SocketId) -> usize {
        if let State::Stream(connection) = &self.sockets[&id].state {
            connection.unacknowledged_bytes()
        } else {
            0
        }
    }

    /// Whether a datagram to this address would find a socket on this machine.
    pub(crate) fn has_receiver(&self, to: SocketAddrV4) -> bool {
        let is_here = self.network.route(self.me, Protocol::Udp, destination(to)) == Route::To(self.me);
        is_here
            && self.sockets.values().any(|socket| socket.protocol() == Protocol::Udp && socket.overlaps(to))
    }

    pub(crate) fn bind(&mut self, id: SocketId, mut address: SocketAddrV4) -> Result<(), Errno> {
        let ip = *address.ip();
        let is_for_many = self.network.route(self.me, Protocol::Udp, address) == Route::Everybody;
        if self.sockets[&id].bound.is_some() {
            return Err(Errno(libc::EINVAL));
        }
        if !(ip.is_unspecified() || is_localhost(ip) || ip == self.host().address || is_for_many) {
            self.doubts.push(Doubt::Unreachable(address));
            return Err(Errno(libc::EADDRNOTAVAIL));
        }
        if address.port() == 0 {
            address.set_port(self.ephemeral_port(self.protocol(id))?);
        }
        self.refuse_if_in_use(id, address, |_| true)?;
        let socket = self.socket(id);
        socket.bound = Some(address);
        if socket.holds_port() {
            self.network.hold(Protocol::Udp, address, self.me);
        }
        Ok(())
    }

    fn refuse_if_in_use(
        &self,
        id: SocketId,
        address: SocketAddrV4,
        counts: fn(&Socket) -> bool,
    ) -> Result<(), Errno> {
        let own = &self.sockets[&id];
        let mut others = self.sockets.iter().filter(|(other, _)| **other != id).map(|(_, socket)| socket);
        match others.any(|other| counts(other) && other.overlaps(address) && !own.can_share_with(other)) {
            true => Err(Errno(libc::EADDRINUSE)),
            false => Ok(()),
        }
    }

    fn ephemeral_port(&mut self, protocol: Protocol) -> Result<u16, Errno> {
        for _ in 0..EPHEMERAL_PORTS {
            let port = FIRST_EPHEMERAL_PORT + self.me as u16 * EPHEMERAL_PORTS + self.last_port;
            self.last_port = (self.last_port + 1) % EPHEMERAL_PORTS;
            let has_it = |socket: &Socket| {
                socket.owner != Owner::Nobody && socket.bound.is_some_and(|it| it.port() == port)
            };
            if !self.sockets.values().any(has_it) && !self.network.is_held(protocol, port) {
                return Ok(port);
            }
        }
        Err(Errno(libc::EADDRNOTAVAIL))
    }

    /// The address of a socket, which gets an ephemeral port if it has none.
    pub(crate) fn ensure_bound(&mut self, id: SocketId) -> Result<SocketAddrV4, Errno> {
        if self.sockets[&id].bound.is_none() {
            self.bind(id, NOWHERE)?;
        }
        Ok(self.sockets[&id].bound.expect("it has just been bound"))
    }

    /// The address under which a receiver sees a socket.
    fn source(&self, bound: SocketAddrV4, to: SocketAddrV4) -> SocketAddrV4 {
        let has_own =
            !bound.ip().is_unspecified() && !bound.ip().is_multicast() && !bound.ip().is_broadcast();
        let usual = if is_localhost(*to.ip()) { Ipv4Addr::LOCALHOST } else { self.host().address };
        if has_own { bound } else { SocketAddrV4::new(usual, bound.port()) }
    }

    /// The machines that get what is sent to an address.
    fn machines_at(&mut self, protocol: Protocol, to: SocketAddrV4) -> Result<std::ops::Range<u32>, Errno> {
        let machine = match self.network.route(self.me, protocol, to) {
            Route::To(machine) => machine,
            Route::Ambiguous(machine) => {
                self.doubts.push(Doubt::AmbiguousPort(to.port()));
                machine
            }
            Route::Everybody if protocol == Protocol::Udp => return Ok(0..self.network.hosts().len() as u32),
            Route::Everybody | Route::Nowhere => {
                self.doubts.push(Doubt::Unreachable(to));
                return Err(Errno(libc::ENETUNREACH));
            }
        };
        self.network.note_use(self.me, protocol, to, machine);
        Ok(machine..machine + 1)
    }

    pub(crate) fn listen(&mut self, id: SocketId, backlog: u32) -> Result<(), Errno> {
        let backlog_max = BACKLOG_MAX.min(backlog as usize);
        match &mut self.socket(id).state {
            State::Fresh => {}
            State::Listening(listener) => {
                listener.backlog_max = backlog_max;
                return Ok(());
            }
            State::Stream(_) => return Err(Errno(libc::EINVAL)),
            State::Datagrams(_) => return Err(Errno(libc::EOPNOTSUPP)),
        }
        let address = self.ensure_bound(id)?;
        self.refuse_if_in_use(id, address, Socket::is_listening)?;
        self.socket(id).state = State::Listening(Listener { backlog_max, backlog: Default::default() });
        self.network.hold(Protocol::Tcp, address, self.me);
        Ok(())
    }

    /// The peer of the connection that [`accept`](Self::accept) would take.
    pub(crate) fn next_peer(&self, id: SocketId) -> Result<SocketAddrV4, Errno> {
        let listener = match &self.sockets[&id].state {
            State::Listening(listener) => listener,
            State::Datagrams(_) => return Err(Errno(libc::EOPNOTSUPP)),
            State::Fresh | State::Stream(_) => return Err(Errno(libc::EINVAL)),
        };
        match listener.backlog.front().map(|next| &self.sockets[next].state) {
            Some(State::Stream(connection)) => Ok(connection.path.remote),
            _ => Err(Errno(libc::EAGAIN)),
        }
    }

    pub(crate) fn accept(&mut self, id: SocketId) -> Result<SocketId, Errno> {
        let State::Listening(listener) = &mut self.socket(id).state else { return Err(Errno(libc::EINVAL)) };
        let accepted = listener.backlog.pop_front().ok_or(Errno(libc::EAGAIN))?;
        self.socket(accepted).owner = Owner::Program;
        Ok(accepted)
    }

    /// Begins a handshake, with `EINPROGRESS`. A later call reports its outcome.
    pub(crate) fn connect(&mut self, id: SocketId, to: SocketAddrV4) -> Result<(), Errno> {
        let to = destination(to);
        let socket = self.socket(id);
        match &mut socket.state {
            State::Fresh => self.begin_handshake(id, to),
            State::Datagrams(datagrams) => {
                datagrams.peer = Some(to);
                self.ensure_bound(id).map(drop)
            }
            State::Stream(connection) if socket.is_connect_pending => match connection.phase() {
                Phase::Connecting | Phase::Accepting => Err(Errno(libc::EALREADY)),
                Phase::Open => {
                    socket.is_connect_pending = false;
                    Ok(())
                }
                Phase::Broken => {
                    let error = connection.take_error().unwrap_or(Errno(libc::ECONNABORTED));
                    self.disconnect(id);
                    Err(error)
                }
            },
            State::Stream(_) | State::Listening(_) => Err(Errno(libc::EISCONN)),
        }
    }

    fn begin_handshake(&mut self, id: SocketId, to: SocketAddrV4) -> Result<(), Errno> {
        let remote_machine = self.machines_at(Protocol::Tcp, to)?.start;
        let bound = self.ensure_bound(id)?;
        self.last_number += 1;
        let end = End { opener: self.me, number: self.last_number, is_opener: true };
        let path = Path { end, local: self.source(bound, to), remote: to, remote_machine };
        let connection = Connection::connect(path, self.now);
        let socket = self.socket(id);
        socket.state = State::Stream(connection.into());
        socket.is_connect_pending = true;
        self.ends.insert(end, id);
        self.active.insert(id);
        Err(Errno(libc::EINPROGRESS))
    }

    /// Lets a socket forget its peer, or stop listening, so that it can connect anew.
    pub(crate) fn disconnect(&mut self, id: SocketId) {
        let now = self.now;
        match &mut self.socket(id).state {
            State::Fresh => return,
            State::Datagrams(datagrams) => return datagrams.peer = None,
            State::Listening(_) => self.stop_listening(id),
            State::Stream(connection) => {
                let end = connection.path.end;
                connection.close(true, now);
                self.transmit(id);
                self.ends.remove(&end);
            }
        }
        let socket = self.socket(id);
        socket.state = State::Fresh;
        socket.is_connect_pending = false;
        self.changed.insert(id);
    }

    fn stop_listening(&mut self, id: SocketId) {
        let waiting = self.sockets.iter().filter(|(_, socket)| socket.owner == Owner::Listener(id));
        for unaccepted in waiting.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.close_connection(unaccepted, true);
        }
        let bound = self.sockets[&id].bound.expect("a listener is bound");
        self.network.release(Protocol::Tcp, bound, self.me);
    }

    pub(crate) fn shutdown(&mut self, id: SocketId, how: Shutdown) -> Result<(), Errno> {
        let shuts_reading = how != Shutdown::Write;
        let shuts_writing = how != Shutdown::Read;
        let outcome = self.peer_address(id).map(drop);
        self.changed.insert(id);
        match &mut self.socket(id).state {
            State::Listening(_) if !shuts_reading => return Ok(()),
            State::Listening(_) => {
                self.disconnect(id);
                return Ok(());
            }
            State::Stream(connection) if connection.phase() == Phase::Connecting => {
                self.disconnect(id);
                return Ok(());
            }
            State::Stream(connection) => {
                if shuts_reading {
                    connection.shut_reading();
                }
                if shuts_writing {
                    connection.shut_writing();
                }
                self.active.insert(id);
            }
            // Even without a peer, this wakes a thread that reads.
            State::Datagrams(datagrams) => {
                datagrams.is_read_shut |= shuts_reading;
                datagrams.is_write_shut |= shuts_writing;
            }
            State::Fresh => {}
        }
        outcome
    }

    /// The last descriptor is gone.
    pub(crate) fn close(&mut self, id: SocketId) {
        let socket = self.socket(id);
        if matches!(socket.state, State::Stream(_)) {
            let must_reset = socket.options.aborts_at_close();
            return self.close_connection(id, must_reset);
        }
        self.disconnect(id);
        self.remove(id);
    }

    fn close_connection(&mut self, id: SocketId, must_reset: bool) {
        // What was written leaves before a reset.
        self.transmit(id);
        let now = self.now;
        if let Some(Socket { state: State::Stream(connection), owner, .. }) = self.sockets.get_mut(&id) {
            connection.close(must_reset, now);
            *owner = Owner::Nobody;
            self.changed.remove(&id);
            self.transmit(id);
        }
    }

    /// The bytes that a write to a stream may have now.
    pub(crate) fn room(&mut self, id: SocketId) -> Result<usize, Errno> {
        if let State::Stream(connection) = &mut self.socket(id).state {
            connection.room()
        } else {
            Err(Errno(libc::EPIPE))
        }
    }

    /// Writes at most its [`room`](Self::room) to a stream. With `joins`, the bytes may share a segment with the write before.
    pub(crate) fn write(&mut self, id: SocketId, bytes: &[u8], joins: bool) {
        let State::Stream(connection) = &mut self.socket(id).state else {
            unreachable!("only a stream has room")
        };
        connection.write(bytes, joins);
        self.active.insert(id);
    }

    /// Counts a call of the program that writes to a stream. One call may need many a [`write`](Self::write).
    pub(crate) fn count_write(&mut self, id: SocketId) {
        if let State::Stream(connection) = &self.sockets[&id].state {
            self.writes.extend(Some(connection.path.remote_machine).filter(|machine| *machine != self.me));
        }
    }

    /// Checks the length of a datagram before its bytes are read.
    pub(crate) const fn admit_datagram(length: usize) -> Result<(), Errno> {
        if length > DATAGRAM_BYTES_MAX { Err(Errno(libc::EMSGSIZE)) } else { Ok(()) }
    }

    pub(crate) fn send_datagram(
        &mut self,
        id: SocketId,
        to: Option<SocketAddrV4>,
        bytes: &[u8],
    ) -> Result<(), Errno> {
        let State::Datagrams(datagrams) = &mut self.socket(id).state else {
            unreachable!("it is a socket of UDP")
        };
        let to = to.map(destination).or(datagrams.peer).ok_or(Errno(libc::EDESTADDRREQ))?;
        if let Some(error) = datagrams.error.take().or(datagrams.is_write_shut.then_some(Errno(libc::EPIPE)))
        {
            return Err(error);
        }
        let bound = self.ensure_bound(id)?;
        let machines = self.machines_at(Protocol::Udp, to)?;
        let options = &self.sockets[&id].options;
        let is_for_many = self.network.route(self.me, Protocol::Udp, to) == Route::Everybody;
        if is_for_many && !to.ip().is_multicast() && !options.has(libc::SO_BROADCAST) {
            return Err(Errno(libc::EACCES));
        }
        let skips_itself =
            to.ip().is_multicast() && options.number((libc::IPPROTO_IP, libc::IP_MULTICAST_LOOP)) == 0;
        let header = Header { from: self.source(bound, to), to, body: Body::Datagram };
        let me = self.me;
        for machine in machines.filter(|machine| !(skips_itself && *machine == me)) {
            self.writes.extend((machine != me).then_some(machine));
            self.send(machine, Packet { header, payload: bytes.into() });
        }
        Ok(())
    }

    pub(crate) fn set_membership(&mut self, id: SocketId, group: Ipv4Addr, is_member: bool) {
        if let State::Datagrams(datagrams) = &mut self.socket(id).state {
            datagrams.groups.retain(|known| *known != group);
            datagrams.groups.extend(is_member.then_some(group));
        }
    }

    /// The next bytes, which stay until they are [consumed](Self::consume).
    pub(crate) fn peek(&mut self, id: SocketId, bytes_max: usize) -> Result<Peeked, Errno> {
        match &mut self.socket(id).state {
            State::Fresh | State::Listening(_) => Err(Errno(libc::ENOTCONN)),
            State::Stream(connection) => Ok(Peeked { bytes: connection.peek(bytes_max)?, datagram: None }),
            State::Datagrams(datagrams) => match (datagrams.error.take(), datagrams.queue.front()) {
                (Some(error), _) => Err(error),
                (None, Some(first)) => Ok(Peeked {
                    bytes: first.bytes[..bytes_max.min(first.bytes.len())].into(),
                    datagram: Some((first.from, first.bytes.len())),
                }),
                (None, None) if datagrams.is_read_shut => Ok(Peeked { bytes: Vec::new(), datagram: None }),
                (None, None) => Err(Errno(libc::EAGAIN)),
            },
        }
    }

    /// The address to which the next datagram was sent.
    pub(crate) fn next_destination(&self, id: SocketId) -> Option<std::net::Ipv4Addr> {
        let State::Datagrams(datagrams) = &self.sockets[&id].state else { return None };
        Some(datagrams.queue.front()?.to)
    }

    /// Removes `bytes` bytes of a stream, or a whole datagram.
    pub(crate) fn consume(&mut self, id: SocketId, bytes: usize) {
        let now = self.now;
        match &mut self.socket(id).state {
            State::Stream(connection) => {
                connection.consume(bytes, now);
                self.active.insert(id);
            }
            State::Datagrams(datagrams) => {
                datagrams.queued_bytes -= datagrams.queue.pop_front().map_or(0, |first| first.bytes.len());
            }
            State::Fresh | State::Listening(_) => {}
        }
    }

    /// Lets the program look at a socket again, as if more had arrived.
    pub(crate) fn announce(&mut self, id: SocketId) {
        self.changed.insert(id);
    }
}

/// As a destination, 0.0.0.0 means the machine itself.
const fn destination(to: SocketAddrV4) -> SocketAddrV4 {
    if to.ip().is_unspecified() { SocketAddrV4::new(Ipv4Addr::LOCALHOST, to.port()) } else { to }
}
