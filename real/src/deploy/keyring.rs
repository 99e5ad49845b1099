//! The key of a node that runs, and the one that replaces it.
//!
//! ```text
//! key       with which the node speaks
//! key.next  with which it will speak: there from before others hear of it until they have heard
//! ```
//! So a node that is killed in between finds both, and the roster says which of them counts.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use seedbed_contract::NodeId;
use seedbed_transport::http::{
    BoxFuture, Keys, MemberList, NodeError, OVERLAP, RevokeRequest, RevokeResponse, RotateRequest,
    RotateResponse,
};
use seedbed_transport::identity::{
    KeyFileError, PeerAcceptor, PublicKey, RosterService, SecretKey, Statement, StatementError,
};

use super::log::Log;

/// How long a request waits for other members to be told.
const TELLING: Duration = Duration::from_secs(3);
/// Between two looks at the clock while an old key lasts.
const LOOK: Duration = Duration::from_secs(1);

/// The files of a node's keys.
#[derive(Clone, Debug)]
pub(super) struct KeyFiles {
    path: PathBuf,
}

impl KeyFiles {
    pub(super) fn at(path: PathBuf) -> Self {
        Self { path }
    }

    pub(super) fn next_path(&self) -> PathBuf {
        let mut name = self.path.file_name().unwrap_or_default().to_os_string();
        name.push(".next");
        self.path.with_file_name(name)
    }

    pub(super) fn load(&self) -> Result<SecretKey, KeyFileError> {
        SecretKey::load(&self.path)
    }

    /// The key that is to replace the other, if others may have heard of it. One of which nobody has is
    /// removed.
    pub(super) fn next(&self, roster_service: &RosterService) -> Result<Option<SecretKey>, KeyFileError> {
        let path = self.next_path();
        if !path.exists() {
            return Ok(None);
        }
        let next = SecretKey::load(&path)?;
        if roster_service.roster().node_of(&next.public()) == Some(roster_service.node()) {
            return Ok(Some(next));
        }
        let removed = fs::remove_file(&path).and_then(|()| self.sync_folder());
        removed.map_err(|error| KeyFileError::Failed { path, error })?;
        Ok(None)
    }

    /// The next key takes the place of the other; durable when this returns.
    pub(super) fn replace(&self) -> Result<(), KeyFileError> {
        let replaced = fs::rename(self.next_path(), &self.path).and_then(|()| self.sync_folder());
        replaced.map_err(|error| KeyFileError::Failed { path: self.path.clone(), error })
    }

    fn sync_folder(&self) -> io::Result<()> {
        let folder = self.path.parent().filter(|folder| !folder.as_os_str().is_empty());
        File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
    }
}

/// Changes the keys of a node and of its cluster while it runs. Clones are the same.
#[derive(Clone, Debug)]
pub(super) struct Keyring(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    files: KeyFiles,
    roster_service: RosterService,
    acceptor: PeerAcceptor,
    log: Log,
    /// Held by whoever begins to replace the key.
    turn: Mutex<()>,
}

impl Keyring {
    /// Of a node that has started with the first of its keys, and continues to `next` if that was begun before.
    pub(super) fn new(
        files: KeyFiles,
        roster_service: RosterService,
        acceptor: PeerAcceptor,
        log: Log,
        next: Option<SecretKey>,
    ) -> Self {
        let keyring = Self(Arc::new(Inner { files, roster_service, acceptor, log, turn: Mutex::default() }));
        if let Some(next) = next {
            keyring.0.roster_service.speak_next_with(next.clone());
            keyring.change_to(next);
        }
        keyring
    }

    /// Continues with this key as soon as all have heard of it, or the old one has ended and somebody has.
    fn change_to(&self, next: SecretKey) {
        let keyring = self.clone();
        tokio::spawn(async move {
            let Inner { files, roster_service, acceptor, log, .. } = &*keyring.0;
            let (others, old) = (roster_service.others().len(), roster_service.key().public());
            let ended = async {
                while roster_service.roster().node_of(&old).is_some() {
                    tokio::time::sleep(LOOK).await;
                }
                roster_service.until_told(|behind| others == 0 || behind.len() < others).await;
            };
            tokio::select! {
                () = roster_service.until_told(|behind| behind.is_empty()) => {}
                () = ended => {}
            }
            // If it cannot be kept, the next start finds both and continues from here.
            if let Err(error) = files.replace() {
                log.warn(format_args!(
                    "the node uses its new key, but cannot replace the file of the old key: {error}"
                ));
            }
            if let Err(error) = acceptor.show(&next) {
                log.warn(format_args!("cannot use the new key: {error}"));
                return;
            }
            log.info(format_args!("now uses the key {:?} instead of {old:?}", next.public()));
            roster_service.speak_with(next);
        });
    }

    /// What a request means, and whether this node may do it.
    fn keys_to_revoke(&self, revoke: &RevokeRequest) -> Result<Vec<PublicKey>, NodeError> {
        let (roster_service, roster) = (&self.0.roster_service, self.0.roster_service.roster());
        if !roster_service.may_revoke(roster_service.node()) {
            let why =
                "this node does not vote, so other members would ignore the revocation: ask a voting member";
            return Err(NodeError::Refused(why.into()));
        }
        let keys = match (revoke.node, &revoke.key) {
            (Some(node), None) => {
                let member = roster.member(node);
                let member =
                    member.ok_or_else(|| NodeError::Unreadable(format!("{node} is not a member")))?;
                member.keys.iter().map(|validity| validity.key).collect()
            }
            (None, Some(key)) => {
                let key = key.parse::<PublicKey>();
                vec![key.map_err(|error| NodeError::Unreadable(error.to_string()))?]
            }
            _ => return Err(NodeError::Unreadable("expected `node` or `key`".into())),
        };
        let is_known = |key: &PublicKey| {
            roster.revoked().contains(key)
                || roster.members().iter().any(|member| member.keys.iter().any(|known| known.key == *key))
        };
        if let Some(key) = keys.iter().find(|key| !is_known(key)) {
            return Err(NodeError::Unreadable(format!("{key} is not a key of a member")));
        }
        let own = [Some(roster_service.key()), roster_service.next_key()];
        if own.iter().flatten().any(|own| keys.contains(&own.public())) {
            let why = "the key belongs to this node, which would exclude itself from the cluster: ask another member";
            return Err(NodeError::Refused(why.into()));
        }
        Ok(keys)
    }

    async fn behind(&self) -> Vec<NodeId> {
        let roster_service = &self.0.roster_service;
        let _ = tokio::time::timeout(TELLING, roster_service.until_told(|behind| behind.is_empty())).await;
        roster_service.behind().into_iter().collect()
    }

    /// Makes the next key, durable before anybody hears of it.
    fn begin(&self, overlap: Duration) -> Result<(SecretKey, u64), NodeError> {
        let Inner { files, roster_service, turn, .. } = &*self.0;
        let _turn = turn.lock().unwrap_or_else(PoisonError::into_inner);
        if roster_service.next_key().is_some() {
            let why = "an earlier replacement of the key is still in progress: wait until all members know the new key";
            return Err(NodeError::Refused(why.into()));
        }
        let failed = |error: &dyn std::fmt::Display| NodeError::Failed(error.to_string());
        let next = SecretKey::generate().map_err(|error| failed(&error))?;
        next.save(&files.next_path()).map_err(|error| failed(&error))?;
        let said = roster_service.rotate(&next.public(), overlap);
        let signed = said.map_err(|error| {
            let _ = fs::remove_file(files.next_path());
            failed(&error)
        })?;
        roster_service.speak_next_with(next.clone());
        match signed.statement {
            Statement::Rotation { until, .. } => Ok((next, until)),
            Statement::Admission { .. } => {
                Err(NodeError::Failed("the signed statement is not a rotation".into()))
            }
        }
    }
}

impl Keys for Keyring {
    fn members(&self) -> MemberList {
        MemberList::of(self.0.roster_service.roster(), self.0.roster_service.behind())
    }

    fn refusal(&self) -> Option<&'static str> {
        self.0.roster_service.refusal()
    }

    fn revoke(&self, revoke: RevokeRequest) -> BoxFuture<'_, Result<RevokeResponse, NodeError>> {
        Box::pin(async move {
            let keys = self.keys_to_revoke(&revoke)?;
            let (roster_service, revoked) = (self.0.roster_service.clone(), keys.clone());
            let done = tokio::task::spawn_blocking(move || roster_service.revoke(&revoked)).await;
            let done = done.map_err(|error| NodeError::Failed(error.to_string()))?;
            done.map_err(|error| match error {
                StatementError::Unkept => NodeError::Failed(
                    "cannot save the revocation to disk, so it ends when this node restarts: check the disk, and \
                     try again"
                        .into(),
                ),
                other => NodeError::Failed(format!("no key is revoked: {other}")),
            })?;
            for key in &keys {
                self.0.log.warn(format_args!("the key {key} is revoked"));
            }
            Ok(RevokeResponse { revoked: keys, behind: self.behind().await })
        })
    }

    fn rotate(&self, rotate: RotateRequest) -> BoxFuture<'_, Result<RotateResponse, NodeError>> {
        Box::pin(async move {
            if !OVERLAP.contains(&rotate.overlap_s) {
                let (least, most) = (OVERLAP.start(), OVERLAP.end());
                return Err(NodeError::Unreadable(format!("overlap_s: expected {least} to {most} seconds")));
            }
            let old = self.0.roster_service.key().public();
            let (keyring, overlap) = (self.clone(), Duration::from_secs(rotate.overlap_s));
            let begun = tokio::task::spawn_blocking(move || keyring.begin(overlap));
            let (next, until) = begun.await.map_err(|error| NodeError::Failed(error.to_string()))??;
            let (node, new) = (self.0.roster_service.node(), next.public());
            self.0.log.info(format_args!("the key {new} replaces {old}"));
            self.change_to(next);
            Ok(RotateResponse { node, old, new, until, behind: self.behind().await })
        })
    }
}
