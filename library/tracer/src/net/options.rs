//! The options of a socket. All are stored as the program has set them, and some have an effect.

use std::collections::BTreeMap;

use libc::{IPPROTO_TCP, SOL_SOCKET};

use crate::clock::NANOS_PER_SECOND;

const NANOS_PER_MILLISECOND: u64 = 1_000_000;
const NANOS_PER_MICROSECOND: u64 = 1000;

/// The level and the name of an option.
pub(crate) type OptionKey = (i32, i32);

/// What Linux has for the options that are not 0 at first.
const DEFAULTS: [(OptionKey, i32); 10] = [
    ((SOL_SOCKET, libc::SO_RCVBUF), 131_072),
    ((SOL_SOCKET, libc::SO_SNDBUF), 131_072),
    ((SOL_SOCKET, libc::SO_RCVLOWAT), 1),
    ((IPPROTO_TCP, libc::TCP_KEEPIDLE), 7200),
    ((IPPROTO_TCP, libc::TCP_KEEPINTVL), 75),
    ((IPPROTO_TCP, libc::TCP_KEEPCNT), 9),
    ((IPPROTO_TCP, libc::TCP_MAXSEG), 1448),
    ((libc::IPPROTO_IP, libc::IP_TTL), 64),
    ((libc::IPPROTO_IP, libc::IP_MULTICAST_TTL), 1),
    ((libc::IPPROTO_IP, libc::IP_MULTICAST_LOOP), 1),
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    values: BTreeMap<OptionKey, Vec<u8>>,
    /// These two follow from the values. Each step asks each connection for them several times.
    keepalive: Option<Keepalive>,
    user_timeout: Option<u64>,
}

/// In nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Keepalive {
    pub(super) idle: u64,
    pub(super) interval: u64,
    pub(super) probes: u64,
}

impl Options {
    pub(crate) fn set(&mut self, key: OptionKey, value: Vec<u8>) {
        self.values.insert(key, value);
        self.keepalive = self.read_keepalive();
        self.user_timeout = self.read_user_timeout();
    }

    pub(crate) fn bytes(&self, key: OptionKey) -> Option<&[u8]> {
        self.values.get(&key).map(Vec::as_slice)
    }

    pub(crate) fn number(&self, key: OptionKey) -> i32 {
        match self.bytes(key) {
            Some(&[a, b, c, d, ..]) => i32::from_le_bytes([a, b, c, d]),
            // The options of IP also take a single byte.
            Some(&[byte, ..]) => byte.into(),
            _ => DEFAULTS.iter().find(|(known, _)| *known == key).map_or(0, |(_, value)| *value),
        }
    }

    /// Whether an option of the level `SOL_SOCKET` is on.
    pub(super) fn has(&self, name: i32) -> bool {
        self.number((SOL_SOCKET, name)) != 0
    }

    /// `SO_RCVTIMEO` or `SO_SNDTIMEO`, in nanoseconds.
    pub(crate) fn timeout(&self, name: i32) -> Option<u64> {
        timeout_in(self.bytes((SOL_SOCKET, name))?)
    }

    /// Whether `SO_LINGER` asks for a reset at the close: it is on, with a time of 0.
    pub(super) fn aborts_at_close(&self) -> bool {
        let time =
            self.bytes((SOL_SOCKET, libc::SO_LINGER)).and_then(|linger| linger.get(size_of::<i32>()..));
        self.has(libc::SO_LINGER) && time == Some(&[0; 4])
    }

    pub(super) const fn keepalive(&self) -> Option<Keepalive> {
        self.keepalive
    }

    fn read_keepalive(&self) -> Option<Keepalive> {
        let positive = |name| self.number((IPPROTO_TCP, name)).max(1) as u64;
        self.has(libc::SO_KEEPALIVE).then(|| Keepalive {
            idle: positive(libc::TCP_KEEPIDLE) * NANOS_PER_SECOND,
            interval: positive(libc::TCP_KEEPINTVL) * NANOS_PER_SECOND,
            probes: positive(libc::TCP_KEEPCNT),
        })
    }

    /// How long data may stay unacknowledged, in nanoseconds.
    pub(super) const fn user_timeout(&self) -> Option<u64> {
        self.user_timeout
    }

    fn read_user_timeout(&self) -> Option<u64> {
        let milliseconds = self.number((IPPROTO_TCP, libc::TCP_USER_TIMEOUT));
        (milliseconds > 0).then(|| milliseconds as u64 * NANOS_PER_MILLISECOND)
    }
}

/// The nanoseconds of a `timeval`. `None` for 0, which stands for no timeout.
pub(crate) fn timeout_in(timeval: &[u8]) -> Option<u64> {
    let [seconds, micros] = timeval.as_chunks().0.first_chunk()?.map(u64::from_le_bytes);
    let nanos =
        seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(micros.saturating_mul(NANOS_PER_MICROSECOND));
    (nanos > 0).then_some(nanos)
}
