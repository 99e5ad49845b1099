//! Keeps the roster of one node true: what other members say of members, who joins here, and what of it must
//! outlive the process.
//!
//! The members a node starts with stand in its configuration. What came later is kept in one small file,
//! which is replaced whole. What this node lets in is durable before anybody hears of it; what it hears of
//! others, soon after.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock};
use std::time::{Duration, Instant};

use seedbed_contract::NodeId;
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};

use super::addresses::AddressBook;
use super::callback::Callbacks;
use super::introduction::CopyCheck;
use super::join::{JoinDeniedError, Request, Welcome};
use super::membership_exchange::{Caller, Configuration, EXCHANGES_MAX};
use super::token::TokenId;
use super::{
    Member, PublicKey, Roster, SecretKey, SignedStatement, Statement, StatementError, node_for, roster,
};
use crate::background_errors::note_background_error;
use crate::durable::replace_file;

/// Shared by all that must know; clones are the same.
#[derive(Clone)]
pub struct RosterService(Arc<Inner>);

struct Inner {
    this: Node,
    /// With which it speaks now.
    key: RwLock<SecretKey>,
    /// Which is to replace it.
    next: RwLock<Option<SecretKey>>,
    roster: Roster,
    ledger: Mutex<Ledger>,
    /// Exchanges of members, and of strangers: so that these keep nobody from hearing who is revoked.
    places: [Semaphore; 2],
    /// Which version of the roster other members have been told of.
    told: watch::Sender<BTreeMap<NodeId, u64>>,
    /// Members that closed a connection, and have not been asked why.
    closed: watch::Sender<BTreeSet<NodeId>>,
    /// The configurations of the members that vote, as far as they have told them.
    configurations: watch::Sender<BTreeMap<NodeId, Configuration>>,
    /// See [`RosterService::trust_every_member`].
    trusts_all: AtomicBool,
    /// See [`open_founder`].
    is_founder: bool,
    /// Whether this founder may have forgotten revocations.
    has_old_disk: AtomicBool,
    /// When a forgotten member has first called this founder.
    first_introduction: OnceLock<Instant>,
    /// See [`RosterService::follow_addresses`].
    address_book: Mutex<Option<AddressBook>>,
    copy_check: watch::Sender<CopyCheck>,
    callbacks: Callbacks,
    /// Tells this process apart from others of the same node.
    instance: u64,
    /// The member that has refused this process as a duplicate.
    refused_by: watch::Sender<Option<NodeId>>,
}

/// A node, as its configuration has it.
#[derive(Clone, Debug)]
pub struct Node {
    /// What its cluster is called.
    pub cluster: String,
    /// Its name.
    pub node: NodeId,
    /// Its key, until [`RosterService::speak_with`] gives it another.
    pub key: SecretKey,
    /// The members it starts with, itself included.
    pub members: Vec<Member>,
    /// What a new member needs to know besides: handed to it as it is, [`SETTINGS_MAX`] bytes at most.
    pub settings: String,
}

/// What must outlive the process.
struct Ledger {
    file: PathBuf,
    /// See [`open_founder`].
    copy: Option<PathBuf>,
    kept: SavedRoster,
}

#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct SavedRoster {
    cluster: String,
    /// In the order in which they were acted on.
    statements: Vec<SignedStatement>,
    /// Tokens that were used, and when they end.
    used: BTreeMap<TokenId, u64>,
    revoked: Vec<PublicKey>,
}

/// More settings than that are not handed to new members.
pub const SETTINGS_MAX: usize = 64 << 10;
/// More statements are refused.
const STATEMENTS_MAX: usize = 2 * super::MEMBERS_MAX;
/// More tokens that were used and have not ended are refused.
const USED_MAX: usize = 4_096;
/// More keys that were revoked are refused.
pub(super) const REVOKED_MAX: usize = 4_096;
/// A longer file was not written by a node.
const FILE_MAX: u64 = 8 << 20;

impl RosterService {
    /// Of this node, with what it has kept in `file`, if that is there.
    ///
    /// # Errors
    /// If the file is damaged or another cluster's: nothing is forgotten silently. If the members contradict
    /// each other.
    pub fn open(this: Node, file: &Path) -> Result<Self, RosterServiceError> {
        Self::open_with_copy(this, file, None)
    }

    fn open_with_copy(this: Node, file: &Path, copy: Option<&Path>) -> Result<Self, RosterServiceError> {
        let broken = |error| RosterServiceError::Members { error };
        let roster = Roster::new(this.members.iter().cloned()).map_err(broken)?;
        let mut kept = SavedRoster::load(file, &this.cluster)?;
        if let Some(copy) = copy {
            kept.add(SavedRoster::load(copy, &this.cluster)?);
        }
        let (revoked, key) = (kept.revoked.clone(), RwLock::new(this.key.clone()));
        let ledger = Mutex::new(Ledger {
            file: file.into(),
            copy: copy.map(Path::to_owned),
            kept: SavedRoster { statements: Vec::new(), ..kept },
        });
        let places = [Semaphore::new(EXCHANGES_MAX), Semaphore::new(EXCHANGES_MAX)];
        let (told, closed) = (watch::Sender::default(), watch::Sender::default());
        let configurations = watch::Sender::default();
        let next = RwLock::default();
        let service = Self(Arc::new(Inner {
            this,
            key,
            next,
            roster,
            ledger,
            places,
            told,
            closed,
            configurations,
            trusts_all: AtomicBool::new(false),
            is_founder: copy.is_some(),
            has_old_disk: AtomicBool::new(false),
            first_introduction: OnceLock::new(),
            address_book: Mutex::default(),
            copy_check: watch::Sender::default(),
            callbacks: Callbacks::default(),
            instance: RandomState::new().hash_one(()),
            refused_by: watch::Sender::default(),
        }));
        let mut ledger = service.ledger();
        // What rested on a member that the configuration no longer has is dropped.
        let _ = service.act(&mut ledger.kept, kept.statements);
        drop(ledger);
        // Comes last: what a key said before it was revoked holds, above all that another one replaces it.
        revoked.iter().for_each(|key| service.roster().revoke(key));
        Ok(service)
    }

    /// Takes revocations from every member, as a cloud does. Each of its members holds all secrets, and its voters change while
    /// it runs.
    pub fn trust_every_member(&self) {
        self.0.trusts_all.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_cloud(&self) -> bool {
        self.0.trusts_all.load(Ordering::Relaxed)
    }

    /// Whether a caller with an unknown key may prove that it is a member.
    pub(super) fn takes_introductions(&self) -> bool {
        self.is_cloud() || self.0.is_founder
    }

    /// The time for which forgotten members have been calling, if this is a founder. Only their calls ask for it.
    pub(super) fn called_for(&self) -> Option<Duration> {
        self.0.is_founder.then(|| self.0.first_introduction.get_or_init(Instant::now).elapsed())
    }

    /// Whether this is a founder with an old disk, as it has been told, or as these statements prove.
    pub(super) fn has_old_disk(&self, statements: &[SignedStatement]) -> bool {
        let is_proved = self.0.is_founder && self.has_forgotten(statements);
        self.0.has_old_disk.fetch_or(is_proved, Ordering::Relaxed) || is_proved
    }

    pub(super) fn address_book(&self) -> MutexGuard<'_, Option<AddressBook>> {
        self.0.address_book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn copy_check(&self) -> &watch::Sender<CopyCheck> {
        &self.0.copy_check
    }

    pub(super) fn callbacks(&self) -> &Callbacks {
        &self.0.callbacks
    }

    pub(super) fn instance(&self) -> u64 {
        self.0.instance
    }

    pub(super) fn refused_by(&self) -> &watch::Sender<Option<NodeId>> {
        &self.0.refused_by
    }

    /// Whether the other members take revocations from this one.
    #[must_use]
    pub fn may_revoke(&self, node: NodeId) -> bool {
        let trusts_all = self.0.trusts_all.load(Ordering::Relaxed);
        self.roster().member(node).is_some_and(|member| member.votes || trusts_all)
    }

    /// Whom this node knows.
    #[must_use]
    pub fn roster(&self) -> &Roster {
        &self.0.roster
    }

    /// What its cluster is called.
    #[must_use]
    pub fn cluster(&self) -> &str {
        &self.0.this.cluster
    }

    /// Which node this is.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.0.this.node
    }

    /// The key with which it speaks now.
    #[must_use]
    pub fn key(&self) -> SecretKey {
        self.0.key.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// From now on it speaks with this key, which others must know already: see [`rotate`](Self::rotate).
    /// Tokens that were made with the old one are worth nothing any more.
    pub fn speak_with(&self, key: SecretKey) {
        *self.0.key.write().unwrap_or_else(PoisonError::into_inner) = key;
        *self.0.next.write().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// This key is to replace the other. Members that do not take the other any more are told with it.
    pub fn speak_next_with(&self, key: SecretKey) {
        *self.0.next.write().unwrap_or_else(PoisonError::into_inner) = Some(key);
    }

    /// The key that is to replace the other, while that is under way.
    #[must_use]
    pub fn next_key(&self) -> Option<SecretKey> {
        self.0.next.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Why no other member takes anything of this node; none if they do.
    #[must_use]
    pub fn refusal(&self) -> Option<&'static str> {
        self.roster().is_revoked(&self.key().public()).then_some(
            "the key of this node has been revoked, so the other members accept nothing from it: it takes no \
             commands until it has a new key",
        )
    }

    /// A member has ended a connection. [`spread`](Self::spread) asks it whether it has revoked the key of this
    /// node.
    pub fn note_closed(&self, by: NodeId) {
        self.0.closed.send_if_modified(|closed| closed.insert(by));
    }

    /// All members that vote may have another configuration than this node. [`spread`](Self::spread) asks them.
    pub fn note_mismatch(&self) {
        let voters = self.roster().members().into_iter().filter(|member| member.votes);
        let voters: Vec<NodeId> =
            voters.map(|member| member.node).filter(|node| *node != self.node()).collect();
        self.0.closed.send_modify(|closed| closed.extend(voters));
    }

    /// The configuration with which this node was started.
    #[must_use]
    pub fn configuration(&self) -> Configuration {
        Configuration { members: self.0.this.members.clone(), settings: self.0.this.settings.clone() }
    }

    pub(super) fn note_configuration(&self, of: NodeId, configuration: Configuration) {
        self.0.configurations.send_if_modified(|known| {
            let is_news = known.get(&of) != Some(&configuration);
            known.insert(of, configuration);
            is_news
        });
    }

    /// The configurations of the other members that vote, as far as they have told them, now and whenever they change.
    #[must_use]
    pub fn configurations(&self) -> watch::Receiver<BTreeMap<NodeId, Configuration>> {
        self.0.configurations.subscribe()
    }

    pub(super) fn closed(&self) -> &watch::Sender<BTreeSet<NodeId>> {
        &self.0.closed
    }

    pub(super) fn places(&self, who: Caller) -> &Semaphore {
        let [members, strangers] = &self.0.places;
        match who {
            Caller::Member(..) => members,
            Caller::Joiner(_) => strangers,
        }
    }

    /// All that was said and is kept.
    #[must_use]
    pub fn statements(&self) -> Vec<SignedStatement> {
        self.ledger().kept.statements.clone()
    }

    pub(super) fn note_told(&self, node: NodeId, version: u64) {
        self.0.told.send_modify(|told| {
            let last = told.entry(node).or_default();
            *last = version.max(*last);
        });
    }

    /// The other members that have a key, and have not been told all that this node knows of members.
    #[must_use]
    pub fn behind(&self) -> BTreeSet<NodeId> {
        self.others().into_iter().filter(|node| self.is_behind(*node)).collect()
    }

    pub(super) fn is_behind(&self, node: NodeId) -> bool {
        let version = self.0.roster.version();
        self.0.told.borrow().get(&node).is_none_or(|told| *told < version)
    }

    /// The other members that have a key: those that can be told anything.
    #[must_use]
    pub fn others(&self) -> BTreeSet<NodeId> {
        let members = self.0.roster.members().into_iter();
        let others = members.filter(|member| member.node != self.node() && !member.keys.is_empty());
        others.map(|member| member.node).collect()
    }

    /// Returns once `is_so` holds of those who are [`behind`](Self::behind).
    pub async fn until_told(&self, is_so: impl Fn(&BTreeSet<NodeId>) -> bool) {
        let (mut told, mut changes) = (self.0.told.subscribe(), self.0.roster.changes());
        while !is_so(&self.behind()) {
            tokio::select! {
                _ = told.changed() => {}
                () = changes.next() => {}
            }
        }
    }

    /// What is kept already is not news. That it is in force does not suffice.
    pub(super) fn forget_known(&self, said: &mut Vec<SignedStatement>, revoked: &mut Vec<PublicKey>) {
        let ledger = self.ledger();
        let known: BTreeSet<&SignedStatement> = ledger.kept.statements.iter().collect();
        said.retain(|signed| !known.contains(signed));
        let known: BTreeSet<&PublicKey> = ledger.kept.revoked.iter().collect();
        revoked.retain(|key| !known.contains(key));
    }

    /// Acts on what was said, and keeps it. Returns how much was news, once that is durable.
    ///
    /// # Errors
    /// If some of it is not acted on. The rest is.
    pub fn learn(&self, mut said: Vec<SignedStatement>) -> Result<usize, StatementError> {
        let count = said.len();
        said.retain(|signed| signed.is_genuine(self.cluster()));
        let forged = if said.len() < count { Err(StatementError::Forged) } else { Ok(()) };
        let mut ledger = self.ledger();
        let before = ledger.kept.statements.len();
        let acted = self.act(&mut ledger.kept, said);
        let news = ledger.kept.statements.len() - before;
        if news > 0 && ledger.save().is_err() {
            ledger.kept.statements.truncate(before);
            return Err(StatementError::Unkept);
        }
        forged.and(acted).map(|()| news)
    }

    /// Acts on genuine statements, on each as soon as those are known on which it rests: a key may vouch that
    /// is not yet known, or soon will be replaced. Hence admissions come before rotations where both can.
    fn act(&self, kept: &mut SavedRoster, mut said: Vec<SignedStatement>) -> Result<(), StatementError> {
        let now = roster::now();
        said.cold_sort_by_key(|signed| !signed.statement.is_admission());
        let mut refused = Ok(());
        loop {
            let mut acted = None;
            for (index, signed) in said.iter().enumerate() {
                if kept.statements.len() >= STATEMENTS_MAX {
                    return Err(StatementError::Full);
                }
                match self.0.roster.change(|state| state.hear(signed, now)) {
                    Ok(is_news) => {
                        acted = Some((index, is_news));
                        break;
                    }
                    Err(error) => refused = Err(error),
                }
            }
            let Some((index, is_news)) = acted else { return if said.is_empty() { Ok(()) } else { refused } };
            let signed = said.remove(index);
            // What is known from the configuration is kept, too: others may have to be told.
            if is_news || !kept.statements.contains(&signed) {
                kept.statements.push(signed);
            }
        }
    }

    /// Lets a joiner in that has shown on the connection with this exporter value that it knows a token.
    pub(super) fn admit(
        &self,
        joiner: PublicKey,
        request: Request,
        exporter: &[u8; 32],
    ) -> Result<Welcome, JoinDeniedError> {
        let (this, key, now) = (&self.0.this, self.key(), roster::now());
        let grant = &request.grant;
        if grant.cluster != this.cluster {
            return Err(JoinDeniedError::OtherCluster);
        }
        // The response to an earlier request may have got lost, or the joiner was killed before it had saved it.
        let is_repeated = self.has_admitted(&joiner);
        let is_expired = grant.until <= now;
        if is_expired && !is_repeated {
            return Err(JoinDeniedError::Expired);
        }
        if !grant.is_proven(&key, exporter, &joiner, &request.proof) {
            return Err(JoinDeniedError::Forged);
        }
        if self.refusal().is_some() {
            return Err(JoinDeniedError::Failed);
        }
        let node = node_for(&joiner);
        let mut ledger = self.ledger();
        ledger.kept.used.retain(|_, until| now < *until);
        let is_used = ledger.kept.used.contains_key(&grant.id);
        if is_repeated && (is_used || is_expired) {
            return Ok(self.welcome_for(node, &ledger.kept));
        }
        if is_used {
            return Err(JoinDeniedError::Used);
        }
        if ledger.kept.used.len() >= USED_MAX || ledger.kept.statements.len() >= STATEMENTS_MAX {
            return Err(JoinDeniedError::Full);
        }
        let statement = Statement::Admission {
            cluster: this.cluster.clone(),
            node,
            key: joiner,
            address: request.listen,
        };
        let signed = statement.sign(&key);
        // First on disk, then in force: what was promised survives, and a token is not used twice across a
        // crash.
        let before = ledger.kept.clone();
        ledger.kept.used.insert(grant.id, grant.until);
        ledger.kept.statements.push(signed.clone());
        if ledger.save().is_err() {
            ledger.kept = before;
            return Err(JoinDeniedError::Failed);
        }
        match self.0.roster.change(|state| state.hear(&signed, now)) {
            Ok(_) => {}
            Err(error) => {
                ledger.kept = before;
                return Err(if ledger.save().is_ok() { error.into() } else { JoinDeniedError::Failed });
            }
        }
        Ok(self.welcome_for(node, &ledger.kept))
    }

    /// Whether this node has admitted the key, and it is still valid.
    fn has_admitted(&self, joiner: &PublicKey) -> bool {
        let own = self.key().public();
        let admits = |signed: &SignedStatement| {
            signed.by == own && matches!(&signed.statement, Statement::Admission { key, .. } if key == joiner)
        };
        self.roster().node_of(joiner).is_some() && self.ledger().kept.statements.iter().any(admits)
    }

    fn welcome_for(&self, node: NodeId, kept: &SavedRoster) -> Welcome {
        let Configuration { mut members, settings } = self.configuration();
        for member in &mut members {
            if let Some(current) = self.roster().member(member.node) {
                member.address = current.address;
            }
        }
        Welcome {
            node,
            members,
            statements: kept.statements.clone(),
            revoked: self.roster().revoked(),
            settings,
        }
    }

    /// Says that this node's key is replaced by a new one, and that the one in use ends after `overlap`. All
    /// members are told over live connections; once they are, the node can start with the new key.
    ///
    /// # Errors
    /// If the new key is not free, or what was said could not be kept.
    pub fn rotate(&self, new: &PublicKey, overlap: Duration) -> Result<SignedStatement, StatementError> {
        let this = &self.0.this;
        let now = roster::now();
        // Rises even if the configuration has been written anew since the last change, and does not know of
        // it.
        let epoch =
            self.0.roster.member(this.node).map_or(0, |member| member.epoch.saturating_add(1)).max(now);
        let until = now.saturating_add(overlap.as_secs());
        let cluster = this.cluster.clone();
        let signed =
            Statement::Rotation { cluster, node: this.node, key: *new, epoch, until }.sign(&self.key());
        self.learn(vec![signed.clone()]).map(|_| signed)
    }

    /// These keys are nobody's any more for this node, which remembers that, and for all members whom it
    /// tells: they take it from a member that votes. Returns how much was news, once that is durable.
    ///
    /// # Errors
    /// If there is no room: none of them is revoked. If the disk fails: they are, for this life.
    pub fn revoke(&self, keys: &[PublicKey]) -> Result<usize, StatementError> {
        let mut ledger = self.ledger();
        let before = ledger.kept.revoked.len();
        let known: BTreeSet<PublicKey> = ledger.kept.revoked.iter().copied().collect();
        let news: BTreeSet<PublicKey> = keys.iter().copied().filter(|key| !known.contains(key)).collect();
        if before + news.len() > REVOKED_MAX {
            return Err(StatementError::Full);
        }
        ledger.kept.revoked.extend(&news);
        let saved = if news.is_empty() { Ok(()) } else { ledger.save() };
        keys.iter().for_each(|key| self.0.roster.revoke(key));
        if saved.is_err() {
            ledger.kept.revoked.truncate(before);
            return Err(StatementError::Unkept);
        }
        Ok(news.len())
    }

    /// A panic elsewhere leaves what is kept as it was: it is changed whole.
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Says whose it is, and nothing of tokens.
impl fmt::Debug for RosterService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RosterService").field("this", &self.0.this).field("roster", &self.0.roster).finish()
    }
}

impl Ledger {
    fn save(&mut self) -> io::Result<()> {
        // The callers pass on only that it has failed, and often to another node.
        let save = |file: &Path| {
            self.kept.save(file).inspect_err(|error| {
                note_background_error(format!("cannot save {}: {error}", file.display()))
            })
        };
        save(&self.file)?;
        // The key may be on a disk that is mounted for reading only.
        self.copy.iter().for_each(|copy| drop(save(copy)));
        Ok(())
    }
}

/// Opens the roster of a *founder*: the only voter of a cluster that is not a cloud. No configuration names its members.
///
/// So it keeps a `copy` of its file outside its data, and lets forgotten members introduce themselves. If it `is_restored`, or such a
/// member has called, it also takes revocations from the members: no other voter can tell it those that it has forgotten.
///
/// # Errors
/// As [`RosterService::open`].
pub fn open_founder(
    this: Node,
    file: &Path,
    copy: &Path,
    is_restored: bool,
) -> Result<RosterService, RosterServiceError> {
    let service = RosterService::open_with_copy(this, file, Some(copy))?;
    service.0.has_old_disk.store(is_restored, Ordering::Relaxed);
    let mut ledger = service.ledger();
    if !ledger.kept.statements.is_empty() || !ledger.kept.revoked.is_empty() {
        // Either file may have been missing or old. A failure is logged, and the node can run without.
        let _ = ledger.save();
    }
    drop(ledger);
    Ok(service)
}

impl SavedRoster {
    /// Adds what another file of the same node has.
    fn add(&mut self, mut other: Self) {
        other.statements.retain(|signed| !self.statements.contains(signed));
        other.revoked.retain(|key| !self.revoked.contains(key));
        self.statements.extend(other.statements);
        self.revoked.extend(other.revoked);
        self.used.extend(other.used);
    }

    /// Of this cluster; empty if there is no file.
    fn load(path: &Path, cluster: &str) -> Result<Self, RosterServiceError> {
        let failed = |error| RosterServiceError::Failed { path: path.into(), error };
        let file = match File::open(path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(Self { cluster: cluster.into(), ..Self::default() });
            }
            Err(error) => return Err(failed(error)),
        };
        let mut text = Vec::new();
        file.take(FILE_MAX).read_to_end(&mut text).map_err(failed)?;
        let damaged = |what| RosterServiceError::Damaged { path: path.into(), what };
        let kept: Self = serde_json::from_slice(&text).map_err(|error| damaged(error.to_string()))?;
        if kept.cluster != cluster {
            return Err(damaged(format!("it belongs to the cluster {}, not to {cluster}", kept.cluster)));
        }
        match kept.statements.iter().all(|signed| signed.is_genuine(cluster)) {
            true => Ok(kept),
            false => Err(damaged("a signature is invalid".into())),
        }
    }

    /// Replaces the file; it is durable when this returns.
    fn save(&self, path: &Path) -> io::Result<()> {
        replace_file(path, &serde_json::to_vec_pretty(self)?)
    }
}

/// Writes the file of a node that has just been let in, so that it knows from the start who else belongs.
///
/// # Errors
/// If the disk fails.
pub fn remember(
    cluster: &str,
    statements: &[SignedStatement],
    revoked: &[PublicKey],
    file: &Path,
) -> io::Result<()> {
    let (statements, revoked) = (statements.to_vec(), revoked.to_vec());
    SavedRoster { cluster: cluster.into(), statements, revoked, ..SavedRoster::default() }.save(file)
}

/// Why a service cannot start.
#[derive(Debug, thiserror::Error)]
pub enum RosterServiceError {
    /// Members contradict each other.
    #[error("the list of members is invalid: {error}")]
    Members {
        /// Why.
        error: super::RosterError,
    },
    /// The file is not what was written.
    #[error(
        "{} is damaged: {what}; move it away, and start the node again: the other members then send their lists. If there are none, restore a backup",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What was found.
        what: String,
    },
    /// The disk failed.
    #[error("{}: {error}", path.display())]
    Failed {
        /// The file.
        path: PathBuf,
        /// What the system says.
        error: io::Error,
    },
}
