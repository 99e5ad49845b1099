//! Keeps a node that returns with an old or empty disk from becoming a second cloud.
//!
//! A cloud that began with one voter is at risk, since that node is a majority of all that such a disk knows. Once the node knows
//! other members, its restored logs wait for them. Before that, only the members can tell: they call a lost node every second.
//!
//! | the disk | a member calls | nobody calls |
//! | :-- | :-- | :-- |
//! | was restored, or has lost a store | the node recovers | the node needs `--alone` |
//! | is an old copy that was put back by hand | the node stops, and keeps its data | the node cannot know |
//!
//! Outside a cloud, such a node is a *founder*. It starts at once, and has a copy of its roster beside its key.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use seedbed_contract::NodeId;
use seedbed_transport::identity::roster_service::open_founder;
use seedbed_transport::identity::{AcceptedConnection, PeerAcceptor, RosterService, SecretKey};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::home::voters;
use super::keyring::KeyFiles;
use super::log::Log;
use super::private_files::replace;
use super::serve::{listen, make_folder, roster_service};
use super::site::extension_of;
use super::{HomeError, NodePlan, ServeError, StoredService, mark_store_restored};

/// How long a node that cannot start without the members waits for a call.
const LONG_WAIT: Duration = Duration::from_secs(10);
/// How long a node listens for members that it does not know, if it can start without them.
const SHORT_WAIT: Duration = Duration::from_secs(2);

/// How long after its restore a founder lets the members tell it of revocations.
const RECENT_RESTORE: Duration = Duration::from_secs(30 * 86_400);

/// A file in the data of a node that casts doubt on them, until a start has resolved it.
#[derive(Clone, Copy, Debug)]
pub(super) enum Doubt {
    /// The node alone was restored from a backup.
    Unconfirmed,
    /// A member has proved that the data are an old copy.
    Outdated,
}

impl Doubt {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Unconfirmed => "unconfirmed",
            Self::Outdated => "outdated",
        }
    }

    fn is_in(self, data: &Path) -> bool {
        data.join(self.name()).exists()
    }

    pub(super) fn mark(self, data: &Path) -> Result<(), HomeError> {
        replace(&data.join(self.name()), format!("seedbed {} 1\n", self.name()).as_bytes())
    }

    fn clear(self, data: &Path) -> Result<(), ServeError> {
        let path = data.join(self.name());
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(ServeError::Failed { path, error }),
            _ => Ok(()),
        }
    }
}

/// What a node does if the members know of an admission that it has forgotten.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum OnOldCopy {
    /// None of its logs can decide alone.
    CatchUp,
    /// It may be serving a history of its own.
    Stop,
}

fn data_of(plan: &NodePlan) -> PathBuf {
    plan.path(&plan.file.data)
}

fn system(error: impl ToString) -> ServeError {
    ServeError::System(error.to_string())
}

/// Whether the node is the only voter of a cluster that is not a cloud.
pub(super) fn is_founder(plan: &NodePlan) -> bool {
    !plan.is_cloud() && voters(&plan.file) == [*plan.file.node]
}

pub(super) fn open_own_roster(
    plan: &NodePlan,
    key: SecretKey,
    data: &Path,
) -> Result<RosterService, ServeError> {
    let (node, file) = (plan.identity(key), data.join("roster.json"));
    if !is_founder(plan) {
        return Ok(RosterService::open(node, &file)?);
    }
    // The store refuses a damaged mark later.
    let restore = super::restored::read(data).ok().flatten();
    let age =
        restore.map(|restore| (UNIX_EPOCH + Duration::from_micros(restore.id)).elapsed().unwrap_or_default());
    let copy = plan.path(&format!("{}.roster", plan.file.key));
    Ok(open_founder(node, &file, &copy, age.is_some_and(|age| age < RECENT_RESTORE))?)
}

/// Decides whether the node may start, before it opens or creates any store.
pub(super) async fn check(plan: &NodePlan, log: &Log) -> Result<OnOldCopy, ServeError> {
    if !plan.is_cloud() || voters(&plan.file).len() > 1 {
        return Ok(OnOldCopy::CatchUp);
    }
    let data = data_of(plan);
    if let Some(path) = super::running::locked_store(&data) {
        return Err(seedbed_transport::store::StoreError::InUse { path }.into());
    }
    let is_outdated = Doubt::Outdated.is_in(&data);
    if is_outdated {
        refuse_own_history(plan)?;
    }
    let is_marked = is_outdated || Doubt::Unconfirmed.is_in(&data);
    let lost = lost_services(plan, is_marked)?;
    if !is_marked && lost.is_empty() {
        listen_for_objections(plan, log).await?;
        return Ok(OnOldCopy::Stop);
    }
    find_members(plan, &lost, log).await?;
    for name in &lost {
        // With this mark, an empty log recovers, and is never founded anew.
        let folder = plan.service_folder(name);
        make_folder(&folder)?;
        mark_store_restored(&folder, 0).map_err(system)?;
    }
    Doubt::Unconfirmed.clear(&data)?;
    Doubt::Outdated.clear(&data)?;
    Ok(if plan.alone && !is_outdated { OnOldCopy::Stop } else { OnOldCopy::CatchUp })
}

/// Remembers the proof that the data are an old copy. The node must then start again, so that [`check`] can read its logs.
pub(super) fn note_outdated(plan: &NodePlan, log: &Log) -> ServeError {
    log.warn("the cloud has a member that this node has admitted and forgotten, so its data are an old copy");
    Doubt::Outdated.mark(&data_of(plan)).map_or_else(system, |()| ServeError::Reconfigured)
}

/// The services for which the node would found a second log.
fn lost_services(plan: &NodePlan, is_marked: bool) -> Result<Vec<String>, ServeError> {
    let mut lost = if is_marked && voters(&plan.file) == [*plan.file.node] {
        // The copy may be older than the first start of a service.
        let logs = plan.file.service.iter().filter(|(_, service)| plan.log_hook(&service.protocol).is_some());
        logs.map(|(name, _)| name.clone()).collect()
    } else {
        extension_of(plan)
            .map_or(Ok(Vec::new()), |extension| extension.lost_services(plan))
            .map_err(system)?
    };
    // A store that should be there may be on a disk that is not mounted. The start refuses that later.
    lost.retain(|name| {
        let folder = plan.service_folder(name);
        !folder.join("store").exists() && !folder.with_extension("created").exists()
    });
    Ok(lost)
}

/// An only voter may have acknowledged writes on its old copy. Only the operator can give them up.
fn refuse_own_history(plan: &NodePlan) -> Result<(), ServeError> {
    let me = NodeId(*plan.file.node);
    for (name, service) in plan.file.service.iter() {
        let folder = plan.service_folder(name);
        let Some(hook) = plan.log_hook(&service.protocol) else { continue };
        if !folder.join("store").exists() {
            continue;
        }
        if hook
            .stored_voters(&StoredService::in_folder(me, folder))?
            .is_none_or(|stored| stored.voters == [me])
        {
            return Err(system(format_args!(
                "its data are an old copy, in which it is the only voter of `{name}`. Other machines have joined since, so it \
                 would be a second cloud. Move {} away, and start the node again: it then recovers from the others. They lack \
                 any writes that this copy has taken on its own: `seedbed cloud rescue` can save those first",
                data_of(plan).join("services").display()
            )));
        }
    }
    Ok(())
}

fn open_roster(plan: &NodePlan) -> Result<RosterService, ServeError> {
    Ok(roster_service(plan, &KeyFiles::at(plan.path(&plan.file.key)), &data_of(plan))?.0)
}

/// Gives unknown members the time to call a node that believes itself to be the whole cloud.
async fn listen_for_objections(plan: &NodePlan, log: &Log) -> Result<(), ServeError> {
    let has_run = data_of(plan).join("epoch").exists();
    if !has_run {
        return Ok(());
    }
    let roster = open_roster(plan)?;
    if roster.others().is_empty() {
        roster.detect_old_copy();
        await_members(plan, &roster, SHORT_WAIT).await?;
    }
    if roster.is_outdated() { Err(note_outdated(plan, log)) } else { Ok(()) }
}

/// Refuses unless the node knows another member, or one calls, or the operator has said that none is left.
async fn find_members(plan: &NodePlan, lost: &[String], log: &Log) -> Result<(), ServeError> {
    let data = data_of(plan);
    let had_data = data.exists();
    make_folder(&data)?;
    let roster = open_roster(plan)?;
    let cause = match lost.first() {
        Some(name) => format!("has lost the data of `{name}`"),
        None => "was restored from a time when it was the only member".into(),
    };
    if roster.others().is_empty() {
        log.warn(format_args!("this node {cause}, and waits for a call from another member"));
    }
    // A node that knows members listens, too. They may all be restored, and as unaware of later voters as this one.
    let needs_call = roster.others().is_empty() && !plan.alone;
    await_members(plan, &roster, if needs_call { LONG_WAIT } else { SHORT_WAIT }).await?;
    if plan.alone || !roster.others().is_empty() {
        return Ok(());
    }
    if !had_data {
        // Only this start has written there, and the operator may want to put the real folder back.
        let _ = fs::remove_dir_all(&data);
    }
    Err(system(format_args!(
        "it {cause}, and no other member has called it at {}, so it would begin another cloud. If the cloud has other machines, \
         start them, and then this node, at the address that they know. If it has none, restore the latest backup, or start this \
         node once with --alone: whatever its disk lacks is then lost",
        plan.file.listen
    )))
}

/// Answers membership exchanges, and nothing else, until the node learns of a new member or the time is over.
async fn await_members(plan: &NodePlan, roster: &RosterService, wait: Duration) -> Result<(), ServeError> {
    let known = roster.others();
    let deadline = Instant::now() + wait;
    let listener = listen(&plan.file.listen).await?;
    let acceptor = PeerAcceptor::new(&roster.key(), roster.roster()).map_err(system)?;
    acceptor.accept_introductions();
    let mut handshakes = JoinSet::new();
    while roster.others().is_subset(&known) && !roster.is_outdated() {
        tokio::select! {
            () = sleep_until(deadline) => break,
            accepted = listener.accept(), if handshakes.len() < plan.file.limits.handshakes_max => {
                let stream = match accepted {
                    Ok((stream, _)) => stream,
                    Err(error) if error.kind() == std::io::ErrorKind::ConnectionAborted => continue,
                    // A node that cannot hear the members must not conclude that none has called.
                    Err(error) => return Err(ServeError::Listen { address: plan.file.listen.clone(), error }),
                };
                let acceptor = acceptor.clone();
                handshakes.spawn(timeout(plan.file.limits.handshake.into(), async move { acceptor.admit(stream).await }));
            }
            Some(handshake) = handshakes.join_next() => {
                if let Ok(Ok(Ok(AcceptedConnection::MembershipExchange(exchange)))) = handshake
                    && exchange.is_for_roster()
                {
                    // One at a time, so that none still writes the roster when the node opens it again. A member repeats a
                    // call that has failed.
                    let _ = roster.run(exchange).await;
                }
            }
        }
    }
    Ok(())
}
