//! All intervals of a lock, as they follow from its TTL.

use std::time::Duration;

use seedbed_transport::clock::since_boot;
use serde::{Deserialize, Serialize};

/// The time that a renewal should have at least: enough for the store to elect a leader, also after a split vote.
const FAILOVER: Duration = Duration::from_secs(1);
/// Timers stand still while the machine is suspended. So whoever sleeps reads the clock this often.
const CLOCK_CHECK: Duration = Duration::from_millis(100);

/// The time since the machine started, including suspensions. All its processes read the same value.
pub(crate) fn now() -> Duration {
    Duration::from_nanos(since_boot())
}

/// Sleeps until [`now`] has reached the deadline.
pub(super) async fn sleep_until(deadline: Duration) {
    while let Some(left) = deadline.checked_sub(now()) {
        tokio::time::sleep(left.min(CLOCK_CHECK)).await;
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(crate) struct Timing {
    pub(crate) ttl: Duration,
}

impl Timing {
    pub(crate) const fn new(ttl: Duration) -> Self {
        Self { ttl }
    }

    /// How long the holder relies on a renewal, from the moment at which it sent it. The missing sixth covers chrony, which may
    /// slow down this clock by 8.33 % and speed up the leader's as much.
    pub(super) fn validity(self) -> Duration {
        self.ttl * 5 / 6
    }

    /// How long before the end of the validity a command gets SIGTERM.
    pub(crate) fn notice(self) -> Duration {
        self.ttl / 12
    }

    /// The validity that must be left for a new holder to begin.
    pub(super) fn fresh_validity(self) -> Duration {
        self.ttl / 3
    }

    /// A third of the TTL, or less if a renewal could otherwise not outlast a failover.
    pub(super) fn renewal_interval(self) -> Duration {
        (self.validity() - self.notice()).saturating_sub(FAILOVER).clamp(self.ttl / 10, self.ttl / 3)
    }

    /// After this time without an answer, the next node is asked as well.
    pub(super) fn hedge_delay(self) -> Duration {
        (self.ttl / 20).min(Duration::from_millis(500))
    }

    /// The longest pause after all nodes have been asked.
    pub(super) fn backoff_max(self) -> Duration {
        (self.ttl / 8).min(Duration::from_secs(1))
    }

    /// After this time, one attempt counts as failed.
    pub(crate) fn attempt_timeout(self) -> Duration {
        (self.ttl / 3).clamp(Duration::from_secs(2), Duration::from_secs(10))
    }

    /// How long a holder tries to revoke its lease, which otherwise expires.
    pub(super) fn revocation_timeout(self) -> Duration {
        self.ttl.min(Duration::from_secs(5))
    }

    /// The time between two reads of the lock's key.
    pub(super) fn poll_interval(self) -> Duration {
        (self.ttl / 4).min(Duration::from_secs(2))
    }
}
