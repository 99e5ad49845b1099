//! What the sessions that a replica has opened have cost so far. It reports each one only at its end, which a run may not see.

use seedbed_contract::NodeId;

use crate::reconcile::Counters;
use crate::replica::Replica;

/// A session or sweep that has not ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenSession {
    pub(crate) peer: NodeId,
    pub(crate) cost: Counters,
    pub(crate) documents: u64,
    pub(crate) document_bytes: u64,
    /// Whether all differences are found, so that only documents are left to send.
    pub(crate) has_compared: bool,
}

impl Replica {
    pub(crate) fn open_sessions(&self) -> impl Iterator<Item = OpenSession> {
        let own = self.exchanges.iter().filter(|(id, _)| id.opener == self.me);
        let sessions = own.map(|(_, exchange)| OpenSession {
            peer: exchange.peer,
            cost: exchange.session.counters(),
            documents: exchange.documents,
            document_bytes: exchange.bytes,
            has_compared: exchange.session.ended().is_some(),
        });
        sessions.chain(self.sweeps.open_passes())
    }
}
