//! The runs of a worker at the end of its node's life, and at the start of the next.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_core_tasks::cluster::{Cluster, Command, Parameters, Reply};
use seedbed_real::deploy::Site;
use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::host::Handle;

use super::LOOK;
use super::cleanup::Cleanup;
use super::folders::{LOCK, WORK, make_private};
use super::guardian::GroupGuardian;
use super::watchdog::PERMITS;

/// An empty file, from an orderly stop until the next start.
const STOPPED: &str = "stopped";
/// How long a node whose runs have ended waits for a hub to confirm that. All hubs may be stopping, too.
const CONFIRMATION: Duration = Duration::from_secs(2);
/// What a guardian needs beyond the `grace` of its cleanup: it begins only once the run is killed, which takes seconds on a busy machine.
const GUARDIAN_SPARE: Duration = Duration::from_secs(30);

/// For each run that is under way, the folder of its node's runs. A process may have several nodes.
static RUNS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

fn runs() -> MutexGuard<'static, Vec<PathBuf>> {
    RUNS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A stopping node waits until this is dropped.
pub(super) struct CountedRun<'a>(&'a Path);

impl<'a> CountedRun<'a> {
    pub(super) fn in_folder(root: &'a Path) -> Self {
        runs().push(root.into());
        Self(root)
    }
}

impl Drop for CountedRun<'_> {
    fn drop(&mut self) {
        let mut runs = runs();
        if let Some(at) = runs.iter().position(|root| root == self.0) {
            runs.swap_remove(at);
        }
    }
}

pub(super) fn drain(site: Site, root: PathBuf) -> Pin<Box<dyn Future<Output = ()> + Send>> {
    Box::pin(async move {
        // At once, because the stop may be cut off. Without the file, the hub only takes the stop for a crash.
        let _ = make_private(&root).and_then(|()| fs::write(root.join(STOPPED), ""));
        let services = site.services().into_iter().filter_map(|(_, service)| service.handle::<Cluster>());
        let mut confirmations: tokio::task::JoinSet<()> = services.map(ask_to_drain).collect();
        let runs_ended = async || {
            while runs().contains(&root) {
                tokio::time::sleep(LOOK).await;
            }
        };
        runs_ended().await;
        let _ =
            tokio::time::timeout(CONFIRMATION, async { while confirmations.join_next().await.is_some() {} })
                .await;
        // A run may have begun just before the worker got the command.
        runs_ended().await;
    })
}

async fn ask_to_drain(handle: Handle<Cluster>) {
    let confirmed = async {
        // A command has less time than a `grace` may take.
        while !matches!(handle.command(Command::Drain).await, Ok(Reply::Cancelled)) {
            tokio::time::sleep(10 * LOOK).await;
        }
    };
    tokio::select! {
        () = confirmed => {}
        _ = handle.ended() => {}
    }
}

/// Lets the worker tell the hub if its last life has stopped in order.
pub(super) fn recall(parameters: &mut Parameters, root: &Path) {
    if root.join(STOPPED).exists() {
        parameters.note_orderly_stop();
    }
}

/// Kills what is left of earlier runs, and makes up for their cleanups. The hub takes a registration as proof that they are over.
pub(super) fn recover(root: &Path, listed_grace: seedbed_contract::Duration, log: &dyn Fn(&str)) {
    let _ = fs::remove_file(root.join(STOPPED));
    // The numbers of their process groups may belong to others by now.
    let _ = fs::remove_dir_all(root.join(PERMITS));
    let earlier: Vec<_> = fs::read_dir(root.join(WORK)).into_iter().flatten().flatten().collect();
    let grace = Cleanup::due(root).iter().map(|(_, cleanup)| cleanup.grace).max();
    if earlier.is_empty() && grace.is_none() {
        return;
    }
    log("the node starts after it has cleaned up after its earlier runs");
    let lock = match File::create(root.join(LOCK)) {
        Ok(lock) => lock,
        Err(error) => return note_background_error(format!("cannot clean up after earlier runs: {error}")),
    };
    // Guardians that have survived the node do the work themselves. Those of earlier releases have no records.
    let end = Instant::now() + GUARDIAN_SPARE + Duration::from(listed_grace.max(grace.unwrap_or_default()));
    while matches!(lock.try_lock(), Err(TryLockError::WouldBlock)) && Instant::now() < end {
        std::thread::sleep(LOOK);
    }
    let _ = lock.try_lock_shared();
    for run in earlier {
        let _ = GroupGuardian::start(&run.file_name().to_string_lossy(), &lock, None)
            .map(GroupGuardian::kill_all);
    }
    std::thread::scope(|scope| {
        for (record, cleanup) in Cleanup::due(root) {
            scope.spawn(|| cleanup.make_up(record, &lock));
        }
    });
}
