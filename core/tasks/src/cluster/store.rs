//! The log of an earlier version, in which the only hub kept its entries and checkpoints.

use std::sync::Arc;

use super::messages::Record;
use crate::hub::{Hub, State};

/// Restores the hub's state from the log. Returns `None` if the log is unreadable, for example because it is damaged.
pub(super) fn restore(log: Vec<Record>, hub: &mut Hub) -> Option<()> {
    let (mut encoding, mut pieces) = (Vec::new(), 0);
    for record in log {
        match record {
            Record::State { nth, of, bytes } if nth == pieces && nth < of => {
                encoding.extend_from_slice(&bytes);
                pieces += 1;
                if pieces == of {
                    *hub = Hub::resume(Arc::clone(hub.rules()), State::decode(&encoding).ok()?);
                    (encoding, pieces) = (Vec::new(), 0);
                }
            }
            // Entries may only follow a complete checkpoint.
            Record::Entries { at, entries: some } if pieces == 0 => {
                for entry in &some {
                    hub.apply(at, entry);
                }
            }
            _ => return None,
        }
    }
    (pieces == 0).then_some(())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::hub::{Entry, Event, Parameters, Rules};
    use crate::trust::{self, Comparator};
    use seedbed_contract::{Duration, Time};

    fn hub(lease: u64) -> Hub {
        let hub = Parameters { lease: Duration::from_secs(lease), ..Parameters::default() };
        Hub::new(Arc::new(Rules::new(&hub, &trust::Parameters::default(), Comparator::Exact)))
    }

    fn entry(at: u64, event: Event) -> Record {
        Record::Entries { at: Time(at), entries: vec![Entry { draw: 1, event }] }
    }

    /// A checkpoint as the released version wrote it, in two parts.
    fn pieces(hub: &Hub) -> Vec<Record> {
        let bytes = Bytes::from(hub.state().encode().expect("it encodes"));
        let half = bytes.len() / 2;
        let part = |nth, bytes| Record::State { nth, of: 2, bytes };
        let rules = Entry { draw: 0, event: hub.rules().event() };
        let entries = Record::Entries { at: hub.now(), entries: vec![rules] };
        vec![part(0, bytes.slice(..half)), part(1, bytes.slice(half..)), entries]
    }

    #[test]
    fn a_hub_is_what_its_log_says() {
        let mut first = hub(60);
        assert_eq!(restore(vec![entry(5, Event::Tick)], &mut first), Some(()));
        assert_eq!(first.now(), Time(5));
        let mut log = pieces(&first);
        log.push(entry(9, Event::Tick));
        let mut other = hub(60);
        assert_eq!(restore(log, &mut other), Some(()));
        assert_eq!(other.now(), Time(9));
    }

    /// Otherwise, a changed parameter would decide again about tasks that have ended.
    #[test]
    fn a_log_is_applied_under_its_own_rules() {
        let rules = hub(7).rules().event();
        let mut restarted = hub(60);
        assert_eq!(restore(vec![entry(1, rules.clone()), entry(5, Event::Tick)], &mut restarted), Some(()));
        assert_eq!(restarted.rules().event(), rules);
        let checkpoint = pieces(&restarted);
        let mut again = hub(60);
        assert_eq!(restore(checkpoint, &mut again), Some(()));
        assert_eq!(again.rules().event(), rules);
    }

    #[test]
    fn what_another_version_wrote_is_not_taken_for_nothing() {
        let state =
            |nth, of, bytes: &'static [u8]| Record::State { nth, of, bytes: Bytes::from_static(bytes) };
        for log in [
            vec![state(0, 1, b"what is this")],
            vec![state(1, 2, b"")],
            vec![state(0, 2, b""), entry(1, Event::Tick)],
            vec![state(0, 2, b"")],
            vec![state(0, 0, b"")],
        ] {
            assert_eq!(restore(log, &mut hub(60)), None);
        }
    }
}
