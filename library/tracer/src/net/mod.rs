//! The sockets of one machine: TCP and UDP over messages. Nothing here makes a system call, or reads a clock.
//!
//! `calls.rs` has what a program asks, and `arrivals.rs` what other machines send. A packet for the machine itself never leaves it.

mod arrivals;
mod calls;
mod client;
mod network;
mod options;
mod packet;
mod ports;
mod socket;
mod tcp;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};

pub use self::client::TcpStream;
pub use self::network::{Host, Network};
pub(crate) use self::options::{OptionKey, timeout_in};
use self::packet::End;
pub use self::packet::Packet;
pub use self::ports::Detour;
use self::socket::{Owner, Socket, State};
use self::tcp::{Phase, SECOND};

/// How long a machine still acknowledges the end of a connection that is over.
const LINGER: u64 = 60 * SECOND;

/// The error of a system call, as the program gets it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Errno(pub(crate) i32);

impl std::fmt::Display for Errno {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::io::Error::from_raw_os_error(self.0).fmt(f)
    }
}

impl std::error::Error for Errno {}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct SocketId(u64);

/// A packet on its way to another machine.
#[derive(Debug)]
#[non_exhaustive]
pub struct Outgoing {
    /// The number of that machine.
    pub to: u32,
    /// The packet.
    pub packet: Packet,
}

/// Something about an address that the user should know.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Doubt {
    /// No machine has it.
    Unreachable(SocketAddrV4),
    /// Several other machines have this port of 127.0.0.1.
    AmbiguousPort(u16),
}

#[derive(Debug)]
pub(crate) struct Stack {
    network: Network,
    me: u32,
    /// In nanoseconds.
    now: u64,
    sockets: BTreeMap<SocketId, Socket>,
    ends: BTreeMap<End, SocketId>,
    /// The last acknowledgement of each connection that has lately been closed properly, and when each is forgotten.
    finished: BTreeMap<End, u64>,
    finished_order: VecDeque<(u64, End)>,
    /// Counts sockets and connections.
    last_number: u64,
    /// Counts ephemeral ports.
    last_port: u16,
    /// The connections that may have something to send.
    active: BTreeSet<SocketId>,
    /// The sockets at which the program has something new to see.
    changed: BTreeSet<SocketId>,
    /// The packets for this machine itself.
    loopback: VecDeque<Packet>,
    outbox: Vec<Outgoing>,
    /// The receiver of each write of the program to another machine.
    writes: Vec<u32>,
    doubts: Vec<Doubt>,
}

/// That of a machine which is alone.
impl Default for Stack {
    fn default() -> Self {
        let host = Host::new("localhost".into(), Vec::new(), Ipv4Addr::new(127, 1, 0, 1));
        Self::new(Network::new(vec![host]), 0)
    }
}

impl Stack {
    pub(crate) fn new(network: Network, me: u32) -> Self {
        assert!((me as usize) < network.hosts().len());
        Self {
            network,
            me,
            now: 0,
            sockets: BTreeMap::new(),
            ends: BTreeMap::new(),
            finished: BTreeMap::new(),
            finished_order: VecDeque::new(),
            last_number: 0,
            last_port: 0,
            active: BTreeSet::new(),
            changed: BTreeSet::new(),
            loopback: VecDeque::new(),
            outbox: Vec::new(),
            writes: Vec::new(),
            doubts: Vec::new(),
        }
    }

    pub(crate) fn host(&self) -> &Host {
        &self.network.hosts()[self.me as usize]
    }

    pub(crate) const fn machine(&self) -> u32 {
        self.me
    }

    /// Moves the clock, and fires the timers that are due.
    pub(crate) fn advance(&mut self, now: u64) {
        self.now = self.now.max(now);
        while let Some((_, end)) = self.finished_order.pop_front_if(|(until, _)| *until <= now) {
            self.finished.remove(&end);
        }
        let is_due = |socket: &Socket| deadline_of(socket).is_some_and(|deadline| deadline <= now);
        let due: Vec<SocketId> =
            self.sockets.iter().filter(|(_, socket)| is_due(socket)).map(|(id, _)| *id).collect();
        for id in due {
            self.transmit(id);
        }
        self.settle();
    }

    pub(crate) fn deadline(&self) -> Option<u64> {
        self.sockets.values().filter_map(deadline_of).min()
    }

    /// Carries out all traffic within the machine.
    ///
    /// Segments for other machines wait for [`take_packets`](Self::take_packets), so that data can carry an acknowledgement.
    pub(crate) fn settle(&mut self) {
        loop {
            if let Some(packet) = self.loopback.pop_front() {
                self.receive(self.me, packet);
                continue;
            }
            let is_local = |id: &&SocketId| match &self.sockets[id].state {
                State::Stream(connection) => connection.path.remote_machine == self.me,
                _ => true,
            };
            let Some(&id) = self.active.iter().find(is_local) else { return };
            self.transmit(id);
        }
    }

    /// All that the machine sends to others.
    pub(crate) fn take_packets(&mut self) -> Vec<Outgoing> {
        self.settle();
        while let Some(id) = self.active.first().copied() {
            self.transmit(id);
        }
        std::mem::take(&mut self.outbox)
    }

    pub(crate) fn waiting_packets(&self) -> usize {
        self.outbox.len()
    }

    pub(crate) fn has_changes(&self) -> bool {
        !self.changed.is_empty()
    }

    pub(crate) fn take_changes(&mut self) -> BTreeSet<SocketId> {
        std::mem::take(&mut self.changed)
    }

    pub(crate) fn take_writes(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.writes)
    }

    pub(crate) fn take_doubts(&mut self) -> Vec<Doubt> {
        std::mem::take(&mut self.doubts)
    }

    /// The program has ended.
    pub(crate) fn close_all(&mut self) {
        let open = self.sockets.iter().filter(|(_, socket)| socket.owner == Owner::Program);
        for id in open.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.close(id);
        }
    }

    /// Forgets all sockets without a word. Only the numbers of connections go on.
    pub(crate) fn lose_power(&mut self) {
        while let Some(id) = self.sockets.keys().next().copied() {
            self.remove(id);
        }
        // Its time begins anew, too, because the steady clock counts from each boot.
        *self = Self { last_number: self.last_number, ..Self::new(self.network.clone(), self.me) };
    }

    /// A line for each socket of the program.
    pub(crate) fn describe(&self) -> Vec<String> {
        let name =
            |machine: u32| self.network.hosts()[machine as usize].public_names().next().unwrap_or_default();
        let line = |socket: &Socket| {
            let port = socket.bound?.port();
            Some(match &socket.state {
                State::Fresh => return None,
                State::Listening(_) => format!(":{port} listens"),
                State::Datagrams(_) => format!(":{port} takes datagrams"),
                State::Stream(connection) => {
                    let path = connection.path;
                    let phase = match connection.phase() {
                        Phase::Connecting | Phase::Accepting => "connects to",
                        Phase::Open => "is connected to",
                        Phase::Broken => "has lost",
                    };
                    format!(":{port} {phase} {}:{}", name(path.remote_machine), path.remote.port())
                }
            })
        };
        self.sockets.values().filter(|socket| socket.owner == Owner::Program).filter_map(line).collect()
    }

    fn socket(&mut self, id: SocketId) -> &mut Socket {
        self.sockets.get_mut(&id).expect("the socket is open")
    }

    fn add(&mut self, socket: Socket) -> SocketId {
        self.last_number += 1;
        let id = SocketId(self.last_number);
        self.sockets.insert(id, socket);
        id
    }

    fn remove(&mut self, id: SocketId) {
        let socket = self.sockets.remove(&id).expect("a socket is removed once");
        self.active.remove(&id);
        self.changed.remove(&id);
        if let Some(bound) = socket.bound.filter(|_| socket.holds_port()) {
            self.network.release(socket.protocol(), bound, self.me);
        }
        if let State::Stream(connection) = socket.state {
            let end = connection.path.end;
            self.ends.remove(&end);
            if let Some(acknowledged) = connection.last_acknowledgement() {
                self.finished.insert(end, acknowledged);
                self.finished_order.push_back((self.now + LINGER, end));
            }
        }
    }

    fn send(&mut self, to: u32, packet: Packet) {
        if to == self.me {
            self.loopback.push_back(packet)
        } else {
            self.outbox.push(Outgoing { to, packet })
        }
    }

    /// Lets a connection fire its timers, and send what is due.
    fn transmit(&mut self, id: SocketId) {
        self.active.remove(&id);
        let now = self.now;
        let me = self.me;
        let Socket { state: State::Stream(connection), options, owner, .. } = self.socket(id) else { return };
        let to = connection.path.remote_machine;
        if to == me {
            connection.hurry(now);
        }
        let events_before = connection.events();
        let packets = connection.transmit(options, now);
        let has_changed = connection.events() != events_before;
        let is_over = connection.is_over();
        let owner = *owner;
        match owner {
            Owner::Nobody if is_over => self.remove(id),
            Owner::Listener(listener) if is_over && !self.is_in_backlog(listener, id) => self.remove(id),
            Owner::Program if has_changed => _ = self.changed.insert(id),
            _ => {}
        }
        packets.into_iter().for_each(|packet| self.send(to, packet));
    }

    fn is_in_backlog(&self, listener: SocketId, id: SocketId) -> bool {
        matches!(&self.sockets[&listener].state, State::Listening(listener) if listener.backlog.contains(&id))
    }
}

fn deadline_of(socket: &Socket) -> Option<u64> {
    if let State::Stream(connection) = &socket.state { connection.deadline(&socket.options) } else { None }
}
