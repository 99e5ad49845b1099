//! What differs for a deployed node that runs for a scenario: see [`crate::machines`].
//!
//! Its configuration comes from the scenario, and not from the parameters of its file. As in the simulator, its members never change,
//! and all of them speak the newest version from the start.

use std::collections::BTreeSet;

use seedbed_contract::{Life, NodeId};
use seedbed_transport::link::fault_injection::{Cuts, FaultyLink, Way};
use seedbed_transport::link::{Link, StreamLink};
use seedbed_transport::store::log::Log;
use seedbed_transport::store::{OpenedStore, StoreError};
use serde::{Deserialize, Serialize};

/// The greatest size of a request. The commands of a scenario may hold whole documents or workflows.
pub(super) const BODY_MAX: usize = 32 << 20;

/// How a life of such a node begins.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Start {
    /// The run numbers the lives itself, because one may be killed before it has opened its store.
    pub(crate) life: Life,
    /// The peers to which nothing passes.
    pub(crate) cut: Vec<NodeId>,
    /// The peers that are up, or about to be.
    pub(crate) peers: BTreeSet<NodeId>,
    /// How long it waits for them.
    pub(crate) patience: std::time::Duration,
}

/// One life of such a node.
#[derive(Clone, Debug)]
pub(crate) struct ScenarioLife {
    pub(crate) start: Start,
    /// The encoded records that an empty store gets.
    pub(crate) initial_log: Vec<Vec<u8>>,
}

impl ScenarioLife {
    pub(super) fn prepare(&self, opened: &mut OpenedStore<Log>) -> Result<(), StoreError> {
        assert!(opened.life <= self.start.life, "a store is opened at most once in each life");
        opened.life = self.start.life;
        crate::engine::fill_empty_store(opened, &self.initial_log)
    }

    /// Waits for the connections to the peers, because the messages of the first step would be lost without them.
    pub(super) async fn meet_peers(&self, link: StreamLink, cuts: Cuts) -> Box<dyn Link> {
        let mut link = FaultyLink::with_cuts(link, cuts);
        // One of them may have crashed meanwhile.
        let _ = tokio::time::timeout(self.start.patience, link.meet(self.start.peers.clone())).await;
        Box::new(link)
    }

    pub(super) fn cuts(&self) -> Cuts {
        let cuts = Cuts::default();
        self.start.cut.iter().for_each(|peer| cuts.cut(*peer, Way::To));
        cuts
    }
}
