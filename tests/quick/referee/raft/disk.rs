//! A message that relies on term and vote leaves only when both are on disk.

use seedbed_contract::{Effect, Input};
use seedbed_core_elections::raft::{Message, Raft, Record};

use crate::referee::{Step, Verdict, require};

#[derive(Default)]
pub(crate) struct Disk {
    /// The last record that the node has written, unless a full disk has refused it.
    written: Option<Record>,
    /// The last record that is known to be synced.
    pub(crate) synced: Option<Record>,
}

impl Disk {
    pub(super) fn judge(&mut self, step: &Step<'_, Raft>) -> Verdict {
        match step.input {
            Input::Start { log } => {
                self.written = Some(log.last().copied().unwrap_or_default());
                self.synced = self.written;
            }
            Input::Full { .. } => self.written = None,
            _ => {}
        }
        for effect in step.effects {
            match effect {
                Effect::Persist { record, .. } => self.written = Some(*record),
                Effect::Checkpoint { records, .. } => self.written = records.last().copied(),
                &Effect::Send { to, durable, message, .. } => {
                    let has_vote = |term, node| self.written == Some(Record { term, voted_for: Some(node) });
                    let is_written = match message {
                        Message::Vote { term, granted: true } => has_vote(term, to),
                        Message::RequestVote { term, .. } | Message::TakeOver { term, .. } => {
                            has_vote(term, step.me)
                        }
                        Message::HeartbeatAck { term, .. } => self.written.is_some_and(|it| it.term == term),
                        _ => continue,
                    };
                    require(is_written, "a node writes term and vote before it relies on them")?;
                    require(durable || self.synced == self.written, "a promise waits for the sync")?;
                }
                _ => {}
            }
        }
        Ok(())
    }
}
