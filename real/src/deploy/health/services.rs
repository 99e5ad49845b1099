//! What the monitor knows of each service through its [`Operations`].

use seedbed_transport::http::Health;
use seedbed_transport::http::events::NodeSnapshot;
use seedbed_transport::http::verdict::{Examiner, Leadership, Verdict};
use tokio::sync::watch;

use super::TICK;
use crate::deploy::{Operations, Site};

/// A service of the node.
pub(super) struct WatchedService {
    pub(super) leadership: Option<Leadership>,
    pub(super) examiner: Option<Examiner>,
    /// What its watch has last found.
    found: watch::Receiver<Option<Verdict>>,
}

impl WatchedService {
    /// Begins to watch the service with this index. The watch runs until the runtime of the node ends.
    pub(super) fn start(site: &Site, index: usize, operations: &dyn Operations) -> Self {
        let service = site.plan.is_cloud().then(|| site.services()[index].0.to_owned());
        let leadership = operations.log().map(|_| Leadership { service, has_hubs: operations.has_hubs() });
        let (sender, found) = watch::channel(None);
        if let Some(mut watch) = operations.watch() {
            let site = site.clone();
            // In a task of its own, because a look waits for a service that is in a long step, and the monitor must not.
            tokio::spawn(async move {
                let (_, service) = site.services()[index];
                loop {
                    sender.send_replace(watch.look(service).await);
                    tokio::time::sleep(TICK).await;
                }
            });
        }
        Self { leadership, examiner: operations.examiner(), found }
    }

    /// What its watch has found, and the trouble that its protocol tells.
    pub(super) fn concerns(&self, snapshot: &NodeSnapshot) -> impl Iterator<Item = Verdict> {
        let trouble = snapshot.facts.iter().find(|(name, _)| snapshot.up && *name == Health::TROUBLE);
        let found = self.found.borrow().clone();
        trouble.map(|(_, trouble)| Health::concern_of(trouble)).into_iter().chain(found)
    }
}
