//! The two network interfaces of a machine, as netlink and `ioctl` list them. See rtnetlink(7) and netdevice(7).

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};

use syscalls::Sysno;

use super::emulated::{is_receiving, is_sending};
use super::inet::encoded;
use super::transfer::{Transfer, write_address};
use super::{CallError, fail};
use crate::net::Host;
use crate::threads::Call;

const MTU: u32 = 1500;
/// The number that netlink gives each socket of the program.
const PORT: u32 = 1;
pub(super) const LO_INDEX: u32 = 1;
pub(super) const ETH0_INDEX: u32 = 2;
const HEADER_BYTES: usize = size_of::<libc::nlmsghdr>();
const ANSWERS_MAX: usize = 64;

struct Interface {
    index: u32,
    name: &'static str,
    hardware_type: u16,
    hardware_address: [u8; 6],
    flags: i32,
    address: Ipv4Addr,
    netmask: Ipv4Addr,
    scope: u8,
}

fn interfaces(host: &Host) -> [Interface; 2] {
    /// It marks an address of Ethernet that no maker has given out.
    const LOCAL: u8 = 2;
    let [a, b, c, d] = host.address.octets();
    let up = libc::IFF_UP | libc::IFF_RUNNING;
    let loopback = Interface {
        index: LO_INDEX,
        name: "lo",
        hardware_type: libc::ARPHRD_LOOPBACK,
        hardware_address: [0; 6],
        flags: up | libc::IFF_LOOPBACK,
        address: Ipv4Addr::LOCALHOST,
        netmask: Ipv4Addr::new(255, 0, 0, 0),
        scope: libc::RT_SCOPE_HOST,
    };
    let ethernet = Interface {
        index: ETH0_INDEX,
        name: "eth0",
        hardware_type: libc::ARPHRD_ETHER,
        hardware_address: [LOCAL, 0, a, b, c, d],
        flags: up | libc::IFF_BROADCAST | libc::IFF_MULTICAST,
        address: host.address,
        netmask: Host::NETMASK,
        scope: libc::RT_SCOPE_UNIVERSE,
    };
    [loopback, ethernet]
}

impl Interface {
    fn broadcast(&self) -> Ipv4Addr {
        self.address | !self.netmask
    }

    fn name_with_zero(&self) -> Vec<u8> {
        [self.name.as_bytes(), &[0]].concat()
    }

    /// An `ifinfomsg` with its attributes.
    fn link(&self) -> Vec<u8> {
        let words = [u32::from(self.hardware_type) << u16::BITS, self.index, self.flags as u32, 0];
        [
            words.map(u32::to_le_bytes).concat(),
            attribute(libc::IFLA_IFNAME, &self.name_with_zero()),
            attribute(libc::IFLA_MTU, &MTU.to_le_bytes()),
            attribute(libc::IFLA_ADDRESS, &self.hardware_address),
        ]
        .concat()
    }

    /// An `ifaddrmsg` with its attributes.
    fn address(&self) -> Vec<u8> {
        let prefix = self.netmask.to_bits().count_ones() as u8;
        let has_broadcast = self.flags & libc::IFF_BROADCAST != 0;
        [
            [
                [libc::AF_INET as u8, prefix, libc::IFA_F_PERMANENT as u8, self.scope],
                self.index.to_le_bytes(),
            ]
            .concat(),
            attribute(libc::IFA_ADDRESS, &self.address.octets()),
            attribute(libc::IFA_LOCAL, &self.address.octets()),
            if has_broadcast {
                attribute(libc::IFA_BROADCAST, &self.broadcast().octets())
            } else {
                Vec::new()
            },
            attribute(libc::IFA_LABEL, &self.name_with_zero()),
        ]
        .concat()
    }
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = size_of::<libc::nlattr>() + value.len();
    let mut bytes = [&(length as u16).to_le_bytes(), &kind.to_le_bytes(), value].concat();
    bytes.resize(length.next_multiple_of(size_of::<u32>()), 0);
    bytes
}

/// A socket of `NETLINK_ROUTE`.
#[derive(Default)]
pub(crate) struct Netlink {
    answers: VecDeque<Vec<u8>>,
}

impl Netlink {
    pub(crate) fn has_answer(&self) -> bool {
        !self.answers.is_empty()
    }

    pub(super) fn answer(&mut self, call: &Call, host: &Host) -> Result<i64, CallError> {
        let [_, second, third, ..] = call.arguments();
        let address = |port: u32| [libc::AF_NETLINK as u32, port, 0].map(u32::to_le_bytes).concat();
        match call.name {
            Sysno::bind | Sysno::connect | Sysno::setsockopt => Ok(0),
            Sysno::getsockname => write_address(call.memory(), second, third, &address(PORT)).map(|()| 0),
            Sysno::sendfile | Sysno::sendmmsg | Sysno::recvmmsg => fail(libc::EOPNOTSUPP),
            _ if is_sending(call) => {
                let transfer = Transfer::of(call)?;
                self.take_request(&transfer.gather(0, transfer.length().min(HEADER_BYTES + 1))?, host)?;
                Ok(transfer.length() as i64)
            }
            _ if is_receiving(call) => {
                let transfer = Transfer::of(call)?;
                let Some(answer) = self.answers.front() else { return fail(libc::EAGAIN) };
                let whole = answer.len();
                let length = whole.min(transfer.length());
                transfer.scatter(0, &answer[..length])?;
                transfer.tell_sender(&address(0), length < whole)?;
                self.answers.pop_front_if(|_| !transfer.has_flag(libc::MSG_PEEK));
                Ok(if transfer.has_flag(libc::MSG_TRUNC) { whole } else { length } as i64)
            }
            _ => fail(libc::EOPNOTSUPP),
        }
    }

    /// `request` is a header, and the family of which it asks.
    fn take_request(&mut self, request: &[u8], host: &Host) -> Result<(), CallError> {
        let Some((header, family)) = request.split_at_checked(HEADER_BYTES) else {
            return fail(libc::EINVAL);
        };
        if self.answers.len() >= ANSWERS_MAX {
            return fail(libc::ENOBUFS);
        }
        let [_, kind_and_flags, sequence, _] =
            std::array::from_fn(|nth| u32::from_le_bytes(header.as_chunks().0[nth]));
        let message = |kind: u16, flags: i32, body: &[u8]| {
            let words = [
                (HEADER_BYTES + body.len()) as u32,
                u32::from(kind) | (flags as u32) << u16::BITS,
                sequence,
                PORT,
            ];
            [words.map(u32::to_le_bytes).as_flattened(), body].concat()
        };
        if (kind_and_flags >> u16::BITS) as i32 & libc::NLM_F_DUMP == 0 {
            let error = [&(-libc::EOPNOTSUPP).to_le_bytes(), header].concat();
            self.answers.push_back(message(libc::NLMSG_ERROR as u16, 0, &error));
            return Ok(());
        }
        let list = |kind, body: fn(&Interface) -> Vec<u8>| {
            interfaces(host).map(|it| message(kind, libc::NLM_F_MULTI, &body(&it))).concat()
        };
        match kind_and_flags as u16 {
            libc::RTM_GETLINK => self.answers.push_back(list(libc::RTM_NEWLINK, Interface::link)),
            libc::RTM_GETADDR if family != [libc::AF_INET6 as u8] => {
                self.answers.push_back(list(libc::RTM_NEWADDR, Interface::address));
            }
            // All other lists, such as that of routes, are empty.
            _ => {}
        }
        self.answers.push_back(message(libc::NLMSG_DONE as u16, libc::NLM_F_MULTI, &[0; 4]));
        Ok(())
    }
}

/// Whether a request of `ioctl` is one for interfaces, routes and the like. On any real socket, it would reach those of the host.
pub(super) const fn is_of_network(request: u64) -> bool {
    matches!(request, 0x8910..=0x89FF | 0x890B..=0x890D | 0x8B00..=0x8BFF)
}

pub(super) fn control(call: &Call, request: u64, host: &Host) -> Result<i64, CallError> {
    let [_, _, argument, ..] = call.arguments();
    let memory = call.memory();
    let all = interfaces(host);
    let with_port = |ip| encoded(SocketAddrV4::new(ip, 0));
    if request == libc::SIOCGIFCONF {
        let entry = |interface: &Interface| {
            let mut entry = interface.name_with_zero();
            entry.resize(libc::IFNAMSIZ, 0);
            entry.extend(with_port(interface.address));
            entry.resize(size_of::<libc::ifreq>(), 0);
            entry
        };
        let [room, buffer] = memory.words(argument)?;
        let fitting = if buffer == 0 { all.len() } else { room as u32 as usize / size_of::<libc::ifreq>() };
        let entries: Vec<u8> = all.iter().take(fitting).flat_map(entry).collect();
        if buffer != 0 {
            memory.write(buffer, &entries)?;
        }
        return memory.write(argument, &(entries.len() as u32).to_le_bytes()).map(|()| 0);
    }
    // An `ifreq` is a name, and a value.
    let value_at = argument.wrapping_add(libc::IFNAMSIZ as u64);
    if request == libc::SIOCGIFNAME {
        let index = memory.integer(value_at)? as u32;
        let Some(interface) = all.iter().find(|it| it.index == index) else { return fail(libc::ENODEV) };
        return memory.write(argument, &interface.name_with_zero()).map(|()| 0);
    }
    let name: [u8; libc::IFNAMSIZ] = memory.bytes(argument)?;
    let Some(interface) = all.iter().find(|it| name.starts_with(&it.name_with_zero())) else {
        return fail(libc::ENODEV);
    };
    let value = match request {
        libc::SIOCGIFFLAGS => (interface.flags as u16).to_le_bytes().into(),
        libc::SIOCGIFADDR => with_port(interface.address),
        libc::SIOCGIFNETMASK => with_port(interface.netmask),
        libc::SIOCGIFBRDADDR => with_port(interface.broadcast()),
        libc::SIOCGIFMTU => MTU.to_le_bytes().into(),
        libc::SIOCGIFINDEX => interface.index.to_le_bytes().into(),
        libc::SIOCGIFHWADDR => {
            [&interface.hardware_type.to_le_bytes()[..], &interface.hardware_address].concat()
        }
        _ => return fail(libc::EOPNOTSUPP),
    };
    memory.write(value_at, &value).map(|()| 0)
}
