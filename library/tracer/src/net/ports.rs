//! Which machines have which ports. Programs that were written for one computer find each other by these alone.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

use super::Protocol;
use super::network::{Route, is_localhost};

/// A socket that listens, or that takes datagrams.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Holder {
    pub(super) machine: u32,
    /// The address to which it is bound.
    pub(super) ip: Ipv4Addr,
    /// Whether other machines reach it through their loopback.
    pub(super) is_shared: bool,
}

impl Holder {
    fn takes(self, ip: Ipv4Addr) -> bool {
        self.ip == ip || self.ip.is_unspecified()
    }
}

/// One port of one protocol, on all machines.
#[derive(Debug, Default)]
pub(super) struct Port {
    /// In the order of their binding.
    holders: Vec<Holder>,
    /// Each holder so far, the latest one last. Once the port is closed, its machine still refuses connections, or is silent.
    history: Vec<Holder>,
    /// The machines that have had the port at the same time as another one. One computer would not allow that, so each of them
    /// has a server of its own, and means that server even while it is down.
    independent: BTreeSet<u32>,
    /// The machines that have sent to this port at their own address, and those that have at the address of another.
    pub(super) asked_itself: BTreeSet<u32>,
    pub(super) asked_others: BTreeSet<u32>,
}

impl Port {
    pub(super) fn hold(&mut self, new: Holder) {
        let collides = |old: &&Holder| old.machine != new.machine && (old.takes(new.ip) || new.takes(old.ip));
        for old in self.holders.iter().filter(collides) {
            self.independent.extend([old.machine, new.machine]);
        }
        self.holders.push(new);
        self.history.retain(|old| *old != new);
        self.history.push(new);
    }

    pub(super) fn release(&mut self, holder: Holder) {
        let place = self.holders.iter().position(|known| *known == holder).expect("this machine holds it");
        self.holders.remove(place);
    }

    pub(super) const fn is_held(&self) -> bool {
        !self.holders.is_empty()
    }

    /// Where a packet goes that a machine sends to this port of a loopback address.
    pub(super) fn route(&self, sender: u32, ip: Ipv4Addr) -> Route {
        let own = || self.holders.iter().filter(|holder| holder.machine == sender);
        if own().any(|holder| holder.ip == ip) {
            return Route::To(sender);
        }
        let reachable = |holder: &&Holder| holder.is_shared && holder.takes(ip);
        let mut takers: Vec<&Holder> = self.holders.iter().filter(reachable).collect();
        // As on Linux, a socket with exactly that address comes before those for all addresses.
        let has_exact = takers.iter().any(|holder| holder.ip == ip);
        takers.retain(|holder| !has_exact || holder.ip == ip);
        // Every machine has 127.0.0.1, while an address such as 127.0.0.2 names the one program that has bound it.
        let names_another = has_exact && ip != Ipv4Addr::LOCALHOST;
        let has_own_server =
            own().any(|holder| !is_localhost(holder.ip)) || self.independent.contains(&sender);
        if has_own_server && !names_another {
            return Route::To(sender);
        }
        match takers[..] {
            [] => Route::To(self.history.iter().rfind(reachable).map_or(sender, |holder| holder.machine)),
            [.., last] if takers.iter().all(|holder| holder.machine == last.machine) => {
                Route::To(last.machine)
            }
            [.., last] => Route::Ambiguous(last.machine),
        }
    }

    /// The machine that this one has presumably meant when it has asked itself for a port that it has never had.
    fn meant_by(&self, machine: u32) -> Option<u32> {
        // A program that also asks other hosts knows that there are several.
        let is_lost = self.asked_itself.contains(&machine)
            && !self.asked_others.contains(&machine)
            && self.history.iter().all(|holder| holder.machine != machine);
        self.history.last().filter(|_| is_lost).map(|holder| holder.machine)
    }
}

/// A sign that a program and its scenario disagree on whether the nodes are one computer.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Detour {
    /// What it has sent to a loopback address has reached another machine.
    Loopback {
        /// That address.
        to: SocketAddrV4,
        /// The number of the other machine.
        machine: u32,
    },
    /// It has sent to its own address, with a port that only other machines have had.
    OwnAddress {
        /// That port.
        port: u16,
        /// The number of the machine that has bound it last.
        machine: u32,
    },
}

#[derive(Debug, Default)]
pub(super) struct Ports {
    pub(super) all: BTreeMap<(Protocol, u16), Port>,
    /// For each machine, its latest [`Detour::Loopback`].
    pub(super) crossings: BTreeMap<u32, Detour>,
}

impl Ports {
    pub(super) fn port(&mut self, protocol: Protocol, port: u16) -> &mut Port {
        self.all.entry((protocol, port)).or_default()
    }

    /// At most one of each kind.
    pub(super) fn detours(&self, of: u32) -> Vec<Detour> {
        let own_address = self
            .all
            .iter()
            .find_map(|(&(_, port), it)| Some(Detour::OwnAddress { port, machine: it.meant_by(of)? }));
        own_address.into_iter().chain(self.crossings.get(&of).copied()).collect()
    }
}
