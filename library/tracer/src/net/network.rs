//! Which machine an address leads to.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::Protocol;
use super::ports::{Detour, Holder, Port, Ports};

/// The name of 127.0.0.1.
const LOCALHOST: &str = "localhost";

/// The names and the address of a machine.
#[derive(Clone, Debug)]
pub struct Host {
    /// The first one is its host name.
    pub(crate) names: Vec<String>,
    pub(crate) address: Ipv4Addr,
    has_private_loopback: bool,
}

impl Host {
    /// A machine with this host name, which also answers to its aliases.
    #[must_use]
    pub fn new(name: String, aliases: Vec<String>, address: Ipv4Addr) -> Self {
        Self { names: std::iter::once(name).chain(aliases).collect(), address, has_private_loopback: false }
    }

    /// The names by which other machines reach it. Its host name may be `localhost`.
    pub(crate) fn public_names(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str).filter(|name| *name != LOCALHOST)
    }

    /// Each machine is in a network of 16 bits.
    pub(crate) const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 255, 0, 0);

    pub(crate) fn broadcast(&self) -> Ipv4Addr {
        self.address | !Self::NETMASK
    }

    /// Nothing that this machine sends to a loopback address leaves it, and nothing that others send to one reaches it.
    pub const fn make_loopback_private(&mut self) {
        self.has_private_loopback = true;
    }
}

/// The machines of one run. Its clones are the same network.
#[derive(Clone, Debug)]
pub struct Network {
    hosts: Arc<[Host]>,
    ports: Arc<Mutex<Ports>>,
}

/// Where a packet goes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Route {
    To(u32),
    /// To a port of 127.0.0.1 that several other machines have.
    Ambiguous(u32),
    Everybody,
    Nowhere,
}

impl Network {
    /// Maximum number of machines. Each has its own ephemeral ports, which suffice for this number.
    pub const HOSTS_MAX: usize = 32;

    /// The machines get their numbers in this order.
    ///
    /// # Panics
    /// Unless there are 1 to [`HOSTS_MAX`](Self::HOSTS_MAX).
    #[must_use]
    pub fn new(hosts: Vec<Host>) -> Self {
        assert!((1..=Self::HOSTS_MAX).contains(&hosts.len()));
        Self { hosts: hosts.into(), ports: Arc::default() }
    }

    pub(crate) fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    fn ports(&self) -> MutexGuard<'_, Ports> {
        self.ports.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn holder(&self, machine: u32, bound: SocketAddrV4) -> Holder {
        Holder { machine, ip: *bound.ip(), is_shared: !self.hosts[machine as usize].has_private_loopback }
    }

    pub(super) fn hold(&self, protocol: Protocol, bound: SocketAddrV4, machine: u32) {
        self.ports().port(protocol, bound.port()).hold(self.holder(machine, bound));
    }

    pub(super) fn release(&self, protocol: Protocol, bound: SocketAddrV4, machine: u32) {
        self.ports().port(protocol, bound.port()).release(self.holder(machine, bound));
    }

    pub(super) fn is_held(&self, protocol: Protocol, port: u16) -> bool {
        self.ports().all.get(&(protocol, port)).is_some_and(Port::is_held)
    }

    /// Remembers what [`detours`] needs of a connection or a datagram.
    pub(super) fn note_use(&self, sender: u32, protocol: Protocol, to: SocketAddrV4, receiver: u32) {
        let mut ports = self.ports();
        match (is_localhost(*to.ip()), receiver == sender) {
            (true, true) => {}
            (true, false) => _ = ports.crossings.insert(sender, Detour::Loopback { to, machine: receiver }),
            (false, true) => _ = ports.port(protocol, to.port()).asked_itself.insert(sender),
            (false, false) => _ = ports.port(protocol, to.port()).asked_others.insert(sender),
        }
    }

    pub(super) fn route(&self, sender: u32, protocol: Protocol, to: SocketAddrV4) -> Route {
        let ip = *to.ip();
        // A machine's own address never leads to another, not even for a port that only the other has: its own server may
        // just be down, or not up yet.
        if let Some(machine) = self.hosts.iter().position(|host| host.address == ip) {
            return Route::To(machine as u32);
        }
        if ip.is_broadcast() || ip.is_multicast() || ip == self.hosts[sender as usize].broadcast() {
            return Route::Everybody;
        }
        if !is_localhost(ip) {
            return Route::Nowhere;
        }
        if self.hosts[sender as usize].has_private_loopback {
            return Route::To(sender);
        }
        self.ports().all.get(&(protocol, to.port())).map_or(Route::To(sender), |port| port.route(sender, ip))
    }

    /// What this machine has sent so far that may have gone astray.
    #[must_use]
    pub fn detours(&self, machine: u32) -> Vec<Detour> {
        self.ports().detours(machine)
    }
}

/// Whether an address is in 127.0.0.0/16. The rest of 127.0.0.0/8 is for the addresses of machines.
pub(super) const fn is_localhost(ip: Ipv4Addr) -> bool {
    matches!(ip.octets(), [127, 0, ..])
}
