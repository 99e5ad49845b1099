//! Long arguments, answers and modules that are on their way to other nodes.
//!
//! Each heartbeat repeats what is unconfirmed. On a narrow link, long repeats would pile up behind their originals. So
//! they wait until the original should have arrived at the minimum rate, or until its connection has ended.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{Duration, NodeId, Time};
use serde::Serialize;

/// What has more bytes is long. It takes the bulk lane, where it delays no heartbeat.
pub(crate) const SHORT_MAX: usize = 2 << 10;
/// The time for the round trip and the disks.
const CONFIRMATION: Duration = Duration::from_secs(1);

/// For each peer, what has left, in that order.
#[derive(Clone, Debug, Serialize)]
pub(super) struct InFlight<K>(OrderedMap<NodeId, Vec<Sent<K>>>);

#[derive(Clone, Debug, Serialize)]
struct Sent<K> {
    key: K,
    bytes: u64,
    /// When it left, or something before it was confirmed.
    since: Time,
}

impl<K> Default for InFlight<K> {
    fn default() -> Self {
        Self(OrderedMap::new())
    }
}

impl<K: Copy + Eq> InFlight<K> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns false if this may still be on its way. Otherwise, the caller sends it.
    pub(super) fn begin(&mut self, to: NodeId, key: K, bytes: usize, now: Time) -> bool {
        if bytes <= SHORT_MAX {
            return true;
        }
        let queue = self.0.entry(to).or_default();
        let mut bytes_ahead = 0;
        queue.retain(|sent| {
            bytes_ahead += sent.bytes;
            now.since(sent.since) < CONFIRMATION + time_at_min_rate(bytes_ahead)
        });
        if queue.iter().any(|sent| sent.key == key) {
            return false;
        }
        queue.push(Sent { key, bytes: bytes as u64, since: now });
        true
    }

    /// Forgets what has arrived at a peer, or does not matter any more.
    pub(super) fn confirm(&mut self, peer: NodeId, is_done: impl Fn(K) -> bool, now: Time) {
        let Some(queue) = self.0.get_mut(&peer) else { return };
        let mut has_moved = false;
        queue.retain_mut(|sent| {
            if has_moved {
                sent.since = now;
            }
            let is_done = is_done(sent.key);
            has_moved |= is_done;
            !is_done
        });
        if queue.is_empty() {
            self.lose(peer);
        }
    }

    /// All that was on its way to this peer is lost.
    pub(super) fn lose(&mut self, peer: NodeId) {
        self.0.remove(&peer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeat_waits_for_its_original_and_for_all_before_it() {
        // 64,000 bytes take 2 s at 256 kbit/s.
        let at = |millis| Time::ZERO + Duration::from_millis(millis);
        let peer = NodeId(1);
        let mut sent = InFlight::default();
        assert!(sent.begin(peer, 'a', 64_000, at(0)) && sent.begin(peer, 'b', 64_000, at(0)));
        assert!(!sent.begin(peer, 'a', 64_000, at(2_999)));
        sent.confirm(peer, |key| key == 'a', at(3_000));
        assert!(!sent.begin(peer, 'b', 64_000, at(5_999)));
        assert!(sent.begin(peer, 'b', 64_000, at(6_000)));
        sent.lose(peer);
        assert!(sent.begin(peer, 'b', 64_000, at(6_000)));
        assert!(sent.begin(peer, 'c', 100, at(6_000)) && sent.begin(peer, 'c', 100, at(6_000)));
    }
}
