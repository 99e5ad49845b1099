//! The worker's part of an [orderly stop](crate::cluster::shutdown).

use seedbed_contract::CommandId;
use serde::Serialize;

use super::Worker;
use crate::cluster::Cx;
use crate::cluster::messages::{Message, Refusal, Reply};
use crate::cluster::upgrade::ORDERLY_SHUTDOWN;

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Drain {
    /// The command that waits for its end.
    client: Option<CommandId>,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Stage {
    /// Runs have not ended, or the hub has not taken results.
    Ending,
    Announced,
    Confirmed,
}

impl Worker {
    pub(crate) const fn is_draining(&self) -> bool {
        self.drain.is_some()
    }

    pub(in crate::cluster) fn drain(&mut self, client: Option<CommandId>, cx: &mut Cx<'_>) {
        self.begin_step();
        let is_idle = self.drain.is_none() && self.running.is_empty() && self.results.is_empty();
        let drain = self.drain.get_or_insert(Drain { client: None, stage: Stage::Ending });
        if let Some(id) = client.filter(|_| is_idle) {
            // No task depends on the hub's answer, and the hub may be stopping, too.
            cx.reply_now(id, Reply::Cancelled);
        } else if let Some(earlier) = client.and_then(|id| drain.client.replace(id)) {
            cx.reply_now(earlier, Reply::Refused(Refusal::Crowded));
        }
        for copy in self.running.clone() {
            self.stop(copy, cx);
        }
        self.end_step(cx);
    }

    /// Tells the hub once nothing is left, and then the node.
    pub(super) fn continue_drain(&mut self, cx: &mut Cx<'_>) {
        let Some(Drain { mut client, mut stage }) = self.drain else { return };
        if stage == Stage::Ending && self.running.is_empty() && self.results.is_empty() {
            stage = if cx.version >= ORDERLY_SHUTDOWN { Stage::Announced } else { Stage::Confirmed };
            self.drain = Some(Drain { client, stage });
            self.announce_shutdown(cx);
        }
        if let Some(id) = client.take_if(|_| stage == Stage::Confirmed) {
            self.drain = Some(Drain { client, stage });
            cx.reply_now(id, Reply::Cancelled);
        }
    }

    /// Repeats the news until the hub has confirmed it. Returns whether it takes the place of heartbeats.
    pub(super) fn announce_shutdown(&self, cx: &mut Cx<'_>) -> bool {
        let Some(Drain { stage, .. }) = self.drain else { return false };
        for hub in self.hubs().filter(|_| stage == Stage::Announced) {
            cx.send_now(hub, Message::Shutdown { worker: self.me, begun: self.begun });
        }
        stage != Stage::Ending
    }

    pub(super) fn on_refused(&mut self) {
        self.is_welcome = false;
        if let Some(Drain { stage: stage @ Stage::Announced, .. }) = &mut self.drain {
            *stage = Stage::Confirmed;
        }
    }
}
