//! Measures the time for which copies wait because only a heartbeat repeats a lost assignment or result.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Time};

use crate::hub::CopyId;

/// A greater share of the time from assignment to result gives a warning. The time in the hub's queue is left out, because these very
/// waits can make it grow without bound.
const SHARE_MAX: f64 = 0.1;
const LOSSES_TO_EXPECTED_MAX: f64 = 3.0;
const WARNING: &str = "after the loss of a message, tasks wait for the next heartbeat, which is more than a tenth of their time \
    at workers. Deployed nodes talk over TCP, and do not wait so long: for their figures, set `network.retransmit = true`, \
    or lower `params.heartbeat`";

#[derive(Clone, Debug, Default)]
pub(super) struct HeartbeatWaits {
    /// The copies whose results have not reached the hub.
    copies: OrderedMap<CopyId, Open>,
    waited: Duration,
    taken: Duration,
    repeats: u64,
    expected_losses: f64,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    assigned: Time,
    /// When the assignment, or else the result, was last sent over a link that may lose it.
    assignment_sent: Option<Time>,
    result_sent: Option<Time>,
}

impl HeartbeatWaits {
    /// Returns whether the assignment was sent before, and may have been lost.
    pub(super) fn assignment_sent(&mut self, copy: CopyId, loss: f64, now: Time) -> bool {
        let open = self.copies.entry(copy).or_insert(Open {
            assigned: now,
            assignment_sent: None,
            result_sent: None,
        });
        let earlier = std::mem::replace(&mut open.assignment_sent, (loss > 0.0).then_some(now));
        self.count(earlier, loss, now);
        earlier.is_some()
    }

    pub(super) fn result_sent(&mut self, copy: CopyId, loss: f64, now: Time) {
        let Some(open) = self.copies.get_mut(&copy) else { return };
        let earlier = std::mem::replace(&mut open.result_sent, (loss > 0.0).then_some(now));
        self.count(earlier, loss, now);
    }

    /// The time in a line is left out like that in the hub's queue.
    pub(super) fn left_line(&mut self, copy: CopyId, after: Duration) {
        if let Some(open) = self.copies.get_mut(&copy) {
            open.assigned += after;
        }
    }

    fn count(&mut self, earlier: Option<Time>, loss: f64, now: Time) {
        self.waited += now.since(earlier.unwrap_or(now));
        self.repeats += u64::from(earlier.is_some());
        self.expected_losses += loss;
    }

    /// The hub has the result of a copy, or has revoked it.
    pub(super) fn ended(&mut self, copy: CopyId, now: Time) {
        if let Some(open) = self.copies.remove(&copy) {
            self.taken += now.since(open.assigned);
        }
    }

    pub(super) fn warning(&self) -> Option<&'static str> {
        // Pauses and crashes cause repeats, too. The loss is blamed only for as many as it can explain.
        let explained = (LOSSES_TO_EXPECTED_MAX * self.expected_losses / self.repeats.max(1) as f64).min(1.0);
        (explained * self.waited.as_secs_f64() > SHARE_MAX * self.taken.as_secs_f64()).then_some(WARNING)
    }
}
