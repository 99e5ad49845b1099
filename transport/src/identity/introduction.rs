//! How a node of a cloud, or a founder, recognises a member that it has never heard of.
//!
//! A node that was restored, or was down for long, may know none of today's members. They know it, and call it with all their
//! statements. Among these is a chain of signatures from a key that the node trusts to the key of the caller.

use seedbed_contract::ordered::OrderedMap;

use super::{PublicKey, RosterService, SignedStatement, Statement};

/// The key that a statement introduces.
const fn introduced(signed: &SignedStatement) -> PublicKey {
    match &signed.statement {
        Statement::Admission { key, .. } | Statement::Rotation { key, .. } => *key,
    }
}

impl RosterService {
    /// Whether the statements lead from the key of a member to this one.
    pub(super) fn is_introduced(&self, caller: &PublicKey, statements: &[SignedStatement]) -> bool {
        // In reverse, so that the first statement about each key remains.
        let mut by_key: OrderedMap<PublicKey, &SignedStatement> = OrderedMap::new();
        by_key.extend(statements.iter().rev().map(|signed| (introduced(signed), signed)));
        let mut chain = Vec::new();
        let mut key = *caller;
        while self.roster().node_of(&key).is_none() {
            let Some(signed) = by_key.remove(&key) else { return false };
            if self.roster().is_revoked(&key) {
                return false;
            }
            chain.push(signed);
            key = signed.by;
        }
        // From the trusted end, so that a stranger cannot make this node check many signatures.
        chain.iter().rev().all(|signed| signed.is_genuine(self.cluster()))
    }

    /// Whether this node has admitted a member of which it knows nothing. It saves each admission before anybody hears of it, so
    /// its disk is then an old copy.
    pub(super) fn has_forgotten(&self, statements: &[SignedStatement]) -> bool {
        let own = self.key().public();
        statements.iter().any(|signed| match &signed.statement {
            Statement::Admission { node, key, .. } => {
                signed.by == own
                    && self.roster().member(*node).is_none()
                    && !self.roster().is_revoked(key)
                    && signed.is_genuine(self.cluster())
            }
            Statement::Rotation { .. } => false,
        })
    }

    /// From now on, the node ignores members that prove its disk to be an old copy, so that it does not connect its history with
    /// theirs. [`until_outdated`](Self::until_outdated) reports them.
    pub fn detect_old_copy(&self) {
        self.copy_check().send_replace(CopyCheck::Watching);
    }

    /// Whether a member has proved that the disk of this node is an old copy.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        *self.copy_check().borrow() == CopyCheck::Outdated
    }

    /// Returns once it [is outdated](Self::is_outdated).
    pub async fn until_outdated(&self) {
        // The sender lives as long as `self`.
        let _ = self.copy_check().subscribe().wait_for(|check| *check == CopyCheck::Outdated).await;
    }
}

/// See [`RosterService::detect_old_copy`].
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) enum CopyCheck {
    #[default]
    Off,
    Watching,
    Outdated,
}
