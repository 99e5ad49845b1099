//! A node sends heartbeats, and keeps its layout up to date from the answers.

use std::sync::Arc;

use seedbed_contract::NodeId;

use crate::catalogue::SPREADS_LOAD;
use crate::leader::publishing::NO_BASE;
use crate::node::HeardLeader;
use crate::wire::{self, Heartbeat};
use crate::{Cx, Files, Layout, Progress};

/// A node that looks for the leader asks the voters that it knows, and this many other nodes at each heartbeat.
const OTHERS_ASKED_MAX: usize = 8;

impl Files {
    /// Sends a heartbeat to the leader, or to several nodes if it has not answered the last one.
    pub(crate) fn beat(&self, cx: &mut Cx<'_>) {
        let recent =
            self.leader.filter(|leader| cx.now.since(leader.at) < self.config.parameters.heartbeat * 2);
        let send = |to: NodeId, cx: &mut Cx<'_>| {
            let mut heartbeat = Heartbeat { incarnation: self.reporting.incarnation, ..Heartbeat::default() };
            if cx.version >= SPREADS_LOAD {
                heartbeat.hears_leader = recent.is_some_and(|leader| leader.node == to);
                heartbeat.base = (self.layout_source == Some(to)).then_some(self.layout_index);
            }
            cx.send_now(to, heartbeat.into_message());
        };
        match recent {
            Some(heard) => send(self.log.leader().unwrap_or(heard.node), cx),
            None => self.possible_leaders(cx).into_iter().for_each(|node| send(node, cx)),
        }
    }

    /// If each node asked all others, a late leader would cause a storm.
    fn possible_leaders(&self, cx: &mut Cx<'_>) -> Vec<NodeId> {
        let others = self.layout.nodes.keys().filter(|node| !self.peers.contains(*node));
        let all = self.peers.iter().chain(others).copied();
        if cx.program_version < SPREADS_LOAD {
            return all.collect();
        }
        let is_likely = |node: &NodeId| {
            self.log.members().is_voter(*node) || self.leader.is_some_and(|leader| leader.node == *node)
        };
        let (mut asked, mut unlikely): (Vec<_>, Vec<_>) = all.partition(is_likely);
        if unlikely.len() > OTHERS_ASKED_MAX {
            let first = cx.dice.below(unlikely.len() as u64);
            unlikely.rotate_left(first as usize);
        }
        asked.extend(unlikely.into_iter().take(OTHERS_ASKED_MAX));
        asked
    }

    /// Takes the leader's answer to a heartbeat: its layout at an entry of the log, or the changes up to it.
    pub(crate) fn on_layout(
        &mut self,
        from: NodeId,
        index: u64,
        layout: Arc<Layout>,
        progress: Progress,
        cx: &mut Cx<'_>,
    ) {
        if index < self.layout_index {
            // The leader may have an old copy of its disk. The changes of its new history would not fit this layout.
            self.layout_source.take_if(|source| *source == from && wire::base_of(&layout).is_none());
            return;
        }
        let quorum_before = self.layout.write_quorum;
        if self.update_layout(from, layout) {
            (self.layout_index, self.layout_source) = (index, Some(from));
            self.reporting.compare_with(index, self.layout.nodes.get(&cx.me));
        }
        self.progress = progress;
        self.leader = Some(HeardLeader { node: from, at: cx.now });
        self.with_log(|log, cx| log.suggest_leader(from, cx), cx);
        if self.layout.write_quorum == 1 && quorum_before > 1 {
            self.advance_writes(cx);
        }
    }

    /// Returns whether the node now has the sender's layout.
    fn update_layout(&mut self, from: NodeId, layout: Arc<Layout>) -> bool {
        match wire::base_of(&layout) {
            None => self.layout = layout,
            Some(base) if base == NO_BASE || self.layout_source != Some(from) => return false,
            Some(base) if base > self.layout_index => {
                // Changes are missing, so the next heartbeat asks for the whole layout.
                self.layout_source = None;
                return false;
            }
            Some(_)
                if layout.nodes.iter().all(|(node, known)| self.layout.nodes.get(node) == Some(known)) => {}
            Some(_) => {
                let changed = layout.nodes.iter().map(|(node, known)| (*node, known.clone()));
                Arc::make_mut(&mut self.layout).nodes.extend(changed);
            }
        }
        true
    }
}
