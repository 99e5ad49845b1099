//! Pushing: a replica sends fresh writes to a few members at once, without waiting for a session.

use seedbed_contract::{Context, NodeId};

use super::handover::BATCH_BYTES;
use crate::replica::greeting::{FEW_PEERS_MAX, sample};
use crate::replica::messages::{Message, Timer};
use crate::replica::{Replica, SyncIndex};
use crate::store::Change;
use crate::{DocumentId, Name, Refusal};

/// A replica pushes at once when this many documents wait.
const FRESH_MAX: usize = 1_000;

/// The maximum number of changes in one push.
pub(in crate::replica) const PUSHED_MAX: usize = 10_000;

/// A document to push: the member that pushed it here (none if a client wrote it), its collection and its id.
/// The replica looks up the document's state when it pushes.
pub(in crate::replica) type FreshWrite = (Option<NodeId>, Name, DocumentId);

/// What has become of the changes that a member sent.
#[derive(Default)]
pub(in crate::replica) struct Merged {
    /// Whether this replica has all of them.
    pub(in crate::replica) is_whole: bool,
    new_documents: Vec<FreshWrite>,
}

impl Replica {
    /// Applies the changes that a member pushes, and pushes on those that were new.
    pub(in crate::replica) fn on_push(
        &mut self,
        from: NodeId,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        for fresh in self.merge_changes(from, changes, cx).new_documents {
            self.push_soon(fresh, cx);
        }
    }

    /// Applies changes that a member sends outside a session.
    pub(in crate::replica) fn merge_changes(
        &mut self,
        from: NodeId,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) -> Merged {
        if changes.len() > PUSHED_MAX {
            self.note_refusal(from, format!("told of more than {PUSHED_MAX} changes"), cx);
            return Merged::default();
        }
        let mut merged = Merged { is_whole: true, new_documents: Vec::new() };
        let (mut collections, mut refused) = (Vec::new(), None);
        for change in changes {
            match (self.apply(&change, cx), change) {
                (Ok(true), Change::Document { collection, id, .. }) => {
                    merged.new_documents.push((Some(from), collection, id));
                }
                (Ok(true), change) => collections.push(change),
                // The collection will arrive with the next session.
                (Err(Refusal::NoSuchCollection), _) => merged.is_whole = false,
                (Ok(false), _) => {}
                (Err(refusal), _) => refused = Some(refusal),
            }
        }
        if let Some(refusal) = refused {
            self.note_refusal(from, refusal.to_string(), cx);
            merged.is_whole = false;
        }
        if !collections.is_empty() {
            self.on_collections(from, collections, cx);
        }
        merged
    }

    /// Handles new and deleted collections. The member that pushed a new one may have its documents.
    fn on_collections(&mut self, from: NodeId, collections: Vec<Change>, cx: &mut Context<'_, Self>) {
        self.catalogue = self.fingerprint();
        for change in &collections {
            if let Change::Collection { name, state } = change
                && state.created.is_some()
            {
                self.ask_soon(from, name.clone());
                // Then a later deletion by any member shows whether that one was cut off: see `collections.rs`.
                if self.is_mended && self.are_members_told && self.peers().len() <= FEW_PEERS_MAX {
                    self.peers().to_vec().into_iter().for_each(|member| self.ask_soon(member, name.clone()));
                }
            }
        }
        self.push(collections, Some(from), cx);
        self.open_next(cx);
    }

    /// Pushes a document to a few members after `linger`, together with others.
    pub(in crate::replica) fn push_soon(&mut self, fresh: FreshWrite, cx: &mut Context<'_, Self>) {
        if self.config.parameters.push == 0 || self.peers().is_empty() {
            return;
        }
        if self.fresh.is_empty() {
            cx.set(Timer::Tell, self.config.parameters.linger);
        }
        self.fresh.insert(fresh);
        if self.fresh.len() >= FRESH_MAX {
            cx.cancel(Timer::Tell);
            self.push_fresh(cx);
        }
    }

    /// Pushes all waiting documents.
    pub(in crate::replica) fn push_fresh(&mut self, cx: &mut Context<'_, Self>) {
        let (mut changes, mut bytes, mut sender) = (Vec::new(), 0, None);
        for (from, collection, id) in std::mem::take(&mut self.fresh) {
            let epoch = self.indexes.get(&collection).map(|SyncIndex { epoch, .. }| *epoch);
            let state = self.store.state(collection.as_str(), id).cloned();
            let (Some(epoch), Some(state)) = (epoch, state) else { continue };
            if from != sender || bytes + state.as_bytes().len() > BATCH_BYTES {
                self.push(std::mem::take(&mut changes), sender, cx);
                (sender, bytes) = (from, 0);
            }
            bytes += state.as_bytes().len();
            changes.push(Change::Document { collection, epoch, id, state });
        }
        self.push(changes, sender, cx);
    }

    /// Sends changes to a few members. Documents for a member whose window is full are left to a session.
    pub(in crate::replica) fn push(
        &mut self,
        changes: Vec<Change>,
        except: Option<NodeId>,
        cx: &mut Context<'_, Self>,
    ) {
        if changes.is_empty() {
            return;
        }
        let members = self.push_targets(except, cx);
        // Collections are few, and a member cannot take the documents of one that it lacks.
        let is_urgent = matches!(changes[0], Change::Collection { .. });
        for member in members {
            if is_urgent || self.channel(member).has_room_for_push(cx.now) {
                self.transmit(member, Message::Push { changes: changes.clone() }, cx);
                continue;
            }
            // If all replicas made up for what they only pass on, the member would get it from each of them.
            if except.is_none() {
                self.channel(member).fall_behind(&changes);
            }
            self.probe(member, cx);
        }
    }

    fn push_targets(&self, except: Option<NodeId>, cx: &mut Context<'_, Self>) -> Vec<NodeId> {
        let count = self.config.parameters.push as usize;
        if self.peers().len() > FEW_PEERS_MAX && 2 * count <= self.peers().len() {
            return sample(self.peers(), count, except, &mut cx.dice);
        }
        let mut members: Vec<NodeId> = self.peers().iter().filter(|&other| Some(other) != except).collect();
        if count < members.len() {
            cx.dice.shuffle(&mut members);
            members.truncate(count);
        }
        members
    }
}
