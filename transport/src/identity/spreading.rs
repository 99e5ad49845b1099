//! When a node begins a membership exchange with each other member.
//!
//! Each member has a loop of its own. An attempt to reach a machine that is off, or behind a firewall, takes seconds, and must not
//! keep a join or a revocation from the others.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedSet;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::RosterService;

/// Maximum number of members that are told at once: N with a link, and N without.
const TELLING_MAX: usize = 8;
/// The first pause before another attempt to tell a member. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The longest pause in a cloud, or towards a founder. A node that has forgotten the members waits for their calls at its start.
const CLOUD_PAUSE_MAX: Duration = Duration::from_secs(1);
/// In a cloud, members repeat their exchange after this time, since one of them may have been restored or upgraded unnoticed.
const CLOUD_REFRESH: Duration = Duration::from_secs(30);

/// Limits the exchanges under way. Members without a link may all hang, so they cannot take the places of the others.
struct Places {
    linked: Semaphore,
    unlinked: Semaphore,
}

impl RosterService {
    /// Tells every other member what this node has heard, and hears what they have: now, whenever there is news,
    /// and when a member has closed a connection. Never returns.
    pub async fn spread(&self) {
        let places = &Places { linked: Semaphore::new(TELLING_MAX), unlinked: Semaphore::new(TELLING_MAX) };
        let mut changes = self.roster().changes();
        let mut loops = FuturesUnordered::new();
        let mut with_loop = OrderedSet::new();
        loop {
            for node in self.others() {
                if with_loop.insert(node) {
                    loops.push(async move {
                        self.keep_informed(node, places).await;
                        node
                    });
                }
            }
            tokio::select! {
                () = changes.next() => {}
                Some(node) = loops.next() => {
                    with_loop.remove(&node);
                }
            }
        }
    }

    /// Returns once the member has no key any more.
    async fn keep_informed(&self, node: NodeId, places: &Places) {
        let mut changes = self.roster().changes();
        let mut closed = self.closed().subscribe();
        let mut pause = PAUSE_MIN;
        // Whether an exchange is due even without news for the member.
        let mut must_ask = false;
        while self.roster().member(node).is_some_and(|member| !member.keys.is_empty()) {
            self.closed().send_if_modified(|closed| {
                must_ask |= closed.remove(&node);
                // No other loop needs to wake for this.
                false
            });
            if (must_ask || self.is_behind(node)) && self.inform(node, places).await {
                must_ask = false;
            }
            let is_due = must_ask || self.is_behind(node);
            let may_be_awaited = self.is_cloud() || *self.roster().membership().voters == [node];
            let pause_max =
                if may_be_awaited && self.refusal().is_none() { CLOUD_PAUSE_MAX } else { PAUSE_MAX };
            tokio::select! {
                () = changes.next() => pause = PAUSE_MIN,
                _ = closed.wait_for(|closed| closed.contains(&node)) => {}
                () = sleep(pause), if is_due => pause = (pause * 2).min(pause_max),
                () = sleep(CLOUD_REFRESH), if self.is_cloud() => must_ask = true,
            }
        }
    }

    /// Makes one exchange, and returns whether it has succeeded.
    async fn inform(&self, node: NodeId, places: &Places) -> bool {
        let is_linked = self.callbacks().peers().is_some_and(|peers| peers.is_connected(node));
        let _place = if is_linked { &places.linked } else { &places.unlinked }.acquire().await;
        // Before it is known what there is to tell, so that nothing that comes meanwhile is taken for told.
        let version = self.roster().version();
        let is_told = self.tell(node).await.is_ok();
        if is_told {
            self.note_told(node, version);
        }
        is_told
    }
}
