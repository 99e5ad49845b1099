//! What the link of a node tells, in the log of the node.

use std::sync::{Mutex, PoisonError};

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_transport::http::Lanes;
use seedbed_transport::identity::RosterService;
use seedbed_transport::link::benign_failure::{BenignFailure, MemberEvents};
use seedbed_transport::link::{Event, Events, HelloError};

use super::log::Log;
use super::refusals::Refusals;

/// Writes down what the link tells. That a peer cannot be reached is said once, not at each attempt.
pub(super) struct LinkLog {
    log: Log,
    /// For the HTTP server.
    lanes: Lanes,
    roster_service: RosterService,
    refusals: Refusals,
    unreachable: Mutex<OrderedMap<NodeId, String>>,
}

impl LinkLog {
    pub(super) fn new(log: Log, lanes: Lanes, roster_service: RosterService, refusals: Refusals) -> Self {
        Self { log, lanes, roster_service, refusals, unreachable: Mutex::default() }
    }
}

impl MemberEvents for LinkLog {
    fn on_benign_failure(&self, event: Event, excuse: BenignFailure) {
        self.refusals.report(event.to_string(), excuse);
    }
}

impl Events for LinkLog {
    fn tell(&self, event: Event) {
        self.lanes.tell(event.clone());
        if let Event::Refused { why: HelloError::Cluster(_), .. }
        | Event::RefusedBy { why: HelloError::Cluster(_), .. } = &event
        {
            self.roster_service.note_mismatch();
        }
        let mut unreachable = self.unreachable.lock().unwrap_or_else(PoisonError::into_inner);
        match &event {
            Event::Unreachable { peer, error } => match unreachable.insert(*peer, error.clone()) {
                Some(before) if before == *error => self.log.debug(event),
                _ => self.log.info(event),
            },
            Event::Connected { peer, .. } => {
                unreachable.remove(peer);
                self.refusals.note_connected(*peer);
                // A member behind NAT can be told only now.
                if self.roster_service.behind().contains(peer) {
                    self.roster_service.note_closed(*peer);
                }
                self.log.info(event);
            }
            Event::Ended { peer, .. } => {
                self.roster_service.note_closed(*peer);
                self.log.info(event);
            }
            Event::Failed { .. }
            | Event::TurnedAway { .. }
            | Event::Refused { .. }
            | Event::RefusedBy { .. } => {
                self.log.warn(event);
            }
        }
    }
}
