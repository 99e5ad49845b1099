//! The state of one socket.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};

use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDHUP};

use super::options::Options;
use super::tcp::Connection;
use super::{Errno, Protocol, SocketId};

#[derive(Debug)]
pub(super) struct Socket {
    pub(super) state: State,
    /// What `bind` has given it, or the first call that needed a port.
    pub(super) bound: Option<SocketAddrV4>,
    pub(super) options: Options,
    pub(super) owner: Owner,
    /// `connect` has begun a handshake, and has yet to report its outcome.
    pub(super) is_connect_pending: bool,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Owner {
    Program,
    /// It waits to be accepted.
    Listener(SocketId),
    /// The program has closed it, and its connection is not over yet.
    Nobody,
}

#[derive(Debug)]
pub(super) enum State {
    /// A socket of TCP that neither listens nor has a connection.
    Fresh,
    Listening(Listener),
    Stream(Box<Connection>),
    Datagrams(Datagrams),
}

#[derive(Debug)]
pub(super) struct Listener {
    pub(super) backlog_max: usize,
    /// The connections whose handshake is complete.
    pub(super) backlog: VecDeque<SocketId>,
}

#[derive(Debug, Default)]
pub(super) struct Datagrams {
    pub(super) peer: Option<SocketAddrV4>,
    pub(super) queue: VecDeque<Datagram>,
    pub(super) queued_bytes: usize,
    pub(super) groups: Vec<Ipv4Addr>,
    pub(super) error: Option<Errno>,
    pub(super) is_read_shut: bool,
    pub(super) is_write_shut: bool,
}

#[derive(Debug)]
pub(super) struct Datagram {
    pub(super) from: SocketAddrV4,
    pub(super) to: Ipv4Addr,
    pub(super) bytes: Vec<u8>,
}

impl Socket {
    pub(super) fn new(state: State, owner: Owner) -> Self {
        Self { state, bound: None, options: Options::default(), owner, is_connect_pending: false }
    }

    pub(super) const fn protocol(&self) -> Protocol {
        if matches!(self.state, State::Datagrams(_)) { Protocol::Udp } else { Protocol::Tcp }
    }

    pub(super) const fn is_listening(&self) -> bool {
        matches!(self.state, State::Listening(_))
    }

    /// Whether other machines reach it through its port of 127.0.0.1.
    pub(super) const fn holds_port(&self) -> bool {
        self.bound.is_some() && matches!(self.state, State::Listening(_) | State::Datagrams(_))
    }

    /// Whether it is bound to this address, or either of the two stands for all addresses.
    pub(super) fn overlaps(&self, address: SocketAddrV4) -> bool {
        self.bound.is_some_and(|own| {
            own.port() == address.port()
                && (own.ip() == address.ip() || own.ip().is_unspecified() || address.ip().is_unspecified())
        })
    }

    /// Whether both may have the same address.
    pub(super) fn can_share_with(&self, other: &Self) -> bool {
        let both_have = |name| self.options.has(name) && other.options.has(name);
        self.protocol() != other.protocol()
            // There is no `TIME_WAIT`: a closed socket holds no port.
            || other.owner == Owner::Nobody
            || both_have(libc::SO_REUSEPORT)
            || both_have(libc::SO_REUSEADDR) && !other.is_listening()
    }

    /// The events of `poll`.
    pub(super) fn events(&self) -> i16 {
        let only_if = |applies: bool, events: i16| if applies { events } else { 0 };
        match &self.state {
            State::Fresh => POLLOUT | POLLHUP,
            State::Listening(listener) => only_if(!listener.backlog.is_empty(), POLLIN),
            State::Stream(connection) => connection.events(),
            State::Datagrams(datagrams) => {
                POLLOUT
                    | only_if(!datagrams.queue.is_empty(), POLLIN)
                    | only_if(datagrams.is_read_shut, POLLIN | POLLRDHUP)
                    | only_if(datagrams.is_read_shut && datagrams.is_write_shut, POLLHUP)
                    | only_if(datagrams.error.is_some(), POLLERR)
            }
        }
    }
}
