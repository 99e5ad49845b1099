//! Which machine an address leads to.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::Protocol;

/// The names and the address of a machine.
#[derive(Clone, Debug)]
pub struct Host {
    /// The first one is its host name.
    pub(crate) names: Vec<String>,
    pub(crate) address: Ipv4Addr,
}

impl Host {
    /// A machine with this host name, which also answers to its aliases.
    #[must_use]
    pub fn new(name: String, aliases: Vec<String>, address: Ipv4Addr) -> Self {
        Self { names: std::iter::once(name).chain(aliases).collect(), address }
    }

    /// Each machine is in a network of 16 bits.
    pub(crate) const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 255, 0, 0);

    pub(crate) fn broadcast(&self) -> Ipv4Addr {
        self.address | !Self::NETMASK
    }
}

/// The machines of one run. Its clones are the same network.
#[derive(Clone, Debug)]
pub struct Network {
    hosts: Arc<[Host]>,
    ports: Arc<Mutex<BTreeMap<(Protocol, u16), Port>>>,
}

/// Who takes what is sent to a port of 127.0.0.1.
#[derive(Debug, Default)]
struct Port {
    /// A machine for each socket that has the port now, in the order of their binding.
    holders: Vec<u32>,
    /// Once the port is closed, that machine still refuses connections, or is silent.
    last_holder: u32,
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
    /// Each machine has its own ephemeral ports, which suffice for so many.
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

    fn ports(&self) -> MutexGuard<'_, BTreeMap<(Protocol, u16), Port>> {
        self.ports.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn hold(&self, protocol: Protocol, port: u16, machine: u32) {
        let mut ports = self.ports();
        let port = ports.entry((protocol, port)).or_default();
        port.holders.push(machine);
        port.last_holder = machine;
    }

    pub(super) fn release(&self, protocol: Protocol, port: u16, machine: u32) {
        let mut ports = self.ports();
        let holders = &mut ports.get_mut(&(protocol, port)).expect("the port is held").holders;
        let place = holders.iter().position(|holder| *holder == machine).expect("this machine holds it");
        holders.remove(place);
    }

    pub(super) fn is_held(&self, protocol: Protocol, port: u16) -> bool {
        self.ports().get(&(protocol, port)).is_some_and(|port| !port.holders.is_empty())
    }

    pub(super) fn route(&self, sender: u32, protocol: Protocol, to: SocketAddrV4) -> Route {
        let ip = *to.ip();
        if let Some(machine) = self.hosts.iter().position(|host| host.address == ip) {
            return Route::To(machine as u32);
        }
        if ip.is_broadcast() || ip.is_multicast() || ip == self.hosts[sender as usize].broadcast() {
            return Route::Everybody;
        }
        if !is_localhost(ip) {
            return Route::Nowhere;
        }
        // Programs that fix 127.0.0.1 differ by their ports.
        match self.ports().get(&(protocol, to.port())) {
            Some(port) if !port.holders.contains(&sender) => match port.holders[..] {
                [] => Route::To(port.last_holder),
                [.., last] if port.holders.iter().all(|holder| *holder == last) => Route::To(last),
                [.., last] => Route::Ambiguous(last),
            },
            _ => Route::To(sender),
        }
    }
}

/// Whether an address is in 127.0.0.0/16. The rest of 127.0.0.0/8 is for the addresses of machines.
pub(super) const fn is_localhost(ip: Ipv4Addr) -> bool {
    matches!(ip.octets(), [127, 0, ..])
}
