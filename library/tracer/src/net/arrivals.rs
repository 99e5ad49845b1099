//! Hands each packet to its socket, or refuses it.

use std::net::SocketAddrV4;

use super::network::Route;
use super::packet::{BLOCKS_MAX, Body, Kind, Packet, Segment};
use super::socket::{Datagram, Owner, Socket, State};
use super::tcp::{Connection, Path, Phase};
use super::{Errno, Protocol, SocketId, Stack};

/// Beyond these, a socket drops datagrams.
const QUEUED_DATAGRAMS_MAX: usize = 1024;
const QUEUED_BYTES_MAX: usize = 1 << 20;

impl Stack {
    pub(crate) fn receive(&mut self, sender: u32, packet: Packet) {
        match packet.header.body {
            Body::Segment(segment) => match self.ends.get(&segment.receiver) {
                Some(&id) => self.hear(sender, id, &segment, packet),
                None => self.hear_stranger(sender, &segment, &packet),
            },
            Body::Datagram => self.receive_datagram(sender, &packet),
            Body::Unreachable => self.receive_refusal(&packet),
        }
    }

    fn hear(&mut self, sender: u32, id: SocketId, segment: &Segment, packet: Packet) {
        let now = self.now;
        let Socket { state: State::Stream(connection), owner, .. } = self.socket(id) else {
            unreachable!("only a connection has an end")
        };
        let phase_before = connection.phase();
        if phase_before == Phase::Broken {
            return self.refuse(sender, segment, &packet);
        }
        let events_before = connection.events();
        let has_news = connection.hear(segment, packet.payload, now) || connection.events() != events_before;
        let is_established = phase_before == Phase::Accepting && connection.phase() == Phase::Open;
        match *owner {
            Owner::Program if has_news => _ = self.changed.insert(id),
            Owner::Listener(listener_id) if is_established => {
                let State::Listening(listener) = &mut self.socket(listener_id).state else {
                    unreachable!("a listener closes its connections when it stops")
                };
                listener.backlog.push_back(id);
                self.changed.insert(listener_id);
            }
            _ => {}
        }
        self.active.insert(id);
    }

    /// A segment of a connection that this machine does not have.
    fn hear_stranger(&mut self, sender: u32, segment: &Segment, packet: &Packet) {
        if let Some(&acknowledged) = self.finished.get(&segment.receiver) {
            if matches!(segment.kind, Kind::Data | Kind::Fin) {
                let answer = Segment { kind: Kind::Ack, acknowledged, ..answer_to(segment) };
                self.send(sender, packet.answer(Body::Segment(answer)));
            }
            return;
        }
        let listeners = self.receivers(packet.header.to, Socket::is_listening);
        if segment.kind != Kind::Syn || listeners.is_empty() {
            return self.refuse(sender, segment, packet);
        }
        // With `SO_REUSEPORT`, there are several.
        let listener_id = listeners[usize::from(packet.header.from.port()) % listeners.len()];
        let Socket { state: State::Listening(listener), options, .. } = &self.sockets[&listener_id] else {
            unreachable!("only listeners were chosen")
        };
        // The opener will try again.
        if listener.backlog.len() > listener.backlog_max {
            return;
        }
        let path = Path {
            end: segment.receiver,
            local: packet.header.to,
            remote: packet.header.from,
            remote_machine: sender,
        };
        let state = State::Stream(Connection::accept(path, segment, self.now).into());
        let socket = Socket {
            bound: Some(path.local),
            options: options.clone(),
            ..Socket::new(state, Owner::Listener(listener_id))
        };
        let id = self.add(socket);
        self.ends.insert(path.end, id);
        self.active.insert(id);
    }

    fn refuse(&mut self, sender: u32, segment: &Segment, packet: &Packet) {
        if segment.kind != Kind::Reset {
            self.send(sender, packet.answer(Body::Segment(answer_to(segment))));
        }
    }

    /// The sockets that take what is sent to an address. Those that are bound to exactly that address come before all others.
    fn receivers(&self, to: SocketAddrV4, suits: impl Fn(&Socket) -> bool) -> Vec<SocketId> {
        let mut all = self.overlapping(to, suits);
        let is_exact = |id: &SocketId| self.sockets[id].bound == Some(to);
        if all.iter().any(is_exact) {
            all.retain(is_exact);
        }
        all
    }

    fn overlapping(&self, to: SocketAddrV4, suits: impl Fn(&Socket) -> bool) -> Vec<SocketId> {
        self.sockets
            .iter()
            .filter(|(_, socket)| socket.overlaps(to) && suits(socket))
            .map(|(id, _)| *id)
            .collect()
    }

    fn receive_datagram(&mut self, sender: u32, packet: &Packet) {
        let from = packet.header.from;
        let to = packet.header.to;
        let takes_it = |socket: &Socket| matches!(&socket.state, State::Datagrams(it) if it.peer.is_none_or(|peer| peer == from));
        let has_joined =
            |socket: &Socket| matches!(&socket.state, State::Datagrams(it) if it.groups.contains(to.ip()));
        if to.ip().is_multicast() && !self.sockets.values().any(has_joined) {
            return;
        }
        if self.network.route(sender, Protocol::Udp, to) == Route::Everybody {
            return self.overlapping(to, takes_it).into_iter().for_each(|id| self.queue(id, packet));
        }
        // A socket that is connected to the sender comes before all others.
        let is_connected =
            |socket: &Socket| matches!(&socket.state, State::Datagrams(it) if it.peer == Some(from));
        let mut receivers = self.receivers(to, is_connected);
        if receivers.is_empty() {
            receivers = self.receivers(to, takes_it);
        }
        match receivers[..] {
            [] => self.send(sender, packet.answer(Body::Unreachable)),
            ref all @ [.., last] => {
                let spreads = self.sockets[&last].options.has(libc::SO_REUSEPORT);
                self.queue(if spreads { all[usize::from(from.port()) % all.len()] } else { last }, packet);
            }
        }
    }

    fn queue(&mut self, id: SocketId, packet: &Packet) {
        let State::Datagrams(datagrams) = &mut self.socket(id).state else { return };
        if datagrams.queue.len() < QUEUED_DATAGRAMS_MAX && datagrams.queued_bytes < QUEUED_BYTES_MAX {
            datagrams.queued_bytes += packet.payload.len();
            datagrams.queue.push_back(Datagram {
                from: packet.header.from,
                to: *packet.header.to.ip(),
                bytes: packet.payload.clone(),
            });
            self.changed.insert(id);
        }
    }

    /// Only a connected socket hears that its datagram was refused.
    fn receive_refusal(&mut self, packet: &Packet) {
        let is_meant = |socket: &Socket| matches!(&socket.state, State::Datagrams(it) if it.peer == Some(packet.header.from));
        for id in self.receivers(packet.header.to, is_meant) {
            if let State::Datagrams(datagrams) = &mut self.socket(id).state {
                datagrams.error = Some(Errno(libc::ECONNREFUSED));
                self.changed.insert(id);
            }
        }
    }
}

/// A reset, from a machine that has no such connection.
const fn answer_to(segment: &Segment) -> Segment {
    Segment {
        receiver: segment.receiver.opposite(),
        kind: Kind::Reset,
        is_resent: false,
        offset: 0,
        acknowledged: 0,
        limit: 0,
        blocks: [None; BLOCKS_MAX],
        stamp: 0,
        echo: segment.stamp,
    }
}
