//! A thread that uses the disks of a node now and then, so that an idle node also notices one that hangs.
//!
//! It also measures their room, because that call may hang, too.

use std::convert::Infallible;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::http::health::Room;
use seedbed_transport::http::process::room;
use seedbed_transport::store::activity::DiskActivity;
use seedbed_transport::store::pack;

use super::TICK;
use super::disk::DiskWatch;

/// The time between two writes to each store.
const WRITE_EVERY: Duration = Duration::from_secs(5);

/// The thread ends when this is dropped.
pub(super) struct Probe {
    targets: Arc<[Target]>,
    _alive: mpsc::Sender<Infallible>,
}

/// The folder of a service. Each may be on a disk of its own.
struct Target {
    folder: PathBuf,
    activity: DiskActivity,
    room: Mutex<Option<Room>>,
}

impl Probe {
    /// Begins to probe these folders, and lets `watch` follow that.
    pub(super) fn start(folders: Vec<PathBuf>, watch: &mut DiskWatch) -> io::Result<Self> {
        let target = |folder: PathBuf| {
            let activity = DiskActivity::default();
            watch.add(activity.clone(), folder.clone());
            Target { room: Mutex::new(room(&folder)), folder, activity }
        };
        let targets: Arc<[Target]> = folders.into_iter().map(target).collect();
        let (alive, is_alive) = mpsc::channel();
        let theirs = Arc::clone(&targets);
        thread::Builder::new().name("disk-probe".into()).spawn(move || run(&theirs, &is_alive))?;
        Ok(Self { targets, _alive: alive })
    }

    /// The room that it has last measured for the folder at this place.
    pub(super) fn room(&self, index: usize) -> Option<Room> {
        *self.targets[index].room.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn run(targets: &[Target], is_alive: &mpsc::Receiver<Infallible>) {
    let mut written = Instant::now();
    while is_alive.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
        for target in targets {
            let measured = target.activity.track(|| room(&target.folder));
            *target.room.lock().unwrap_or_else(PoisonError::into_inner) = measured;
        }
        if written.elapsed() >= WRITE_EVERY {
            for Target { folder, activity, .. } in targets {
                let of_store = activity.track(|| write_to_store(folder));
                let of_pack = activity.track(|| File::open(folder.join(pack::FOLDER))?.sync_all());
                // Most services have no pack. The store meets any other error at its next write, and decides whether to stop.
                if let Err(error) = of_store.and(of_pack)
                    && error.kind() != io::ErrorKind::NotFound
                {
                    note_background_error(format!(
                        "a trial write in {} has failed: {error}",
                        folder.display()
                    ));
                }
            }
            written = Instant::now();
        }
    }
}

/// A sync alone need not reach the disk. The lock is the one file of a store whose content means nothing.
fn write_to_store(folder: &Path) -> io::Result<()> {
    let lock = File::options().write(true).open(folder.join("store/lock"))?;
    lock.write_all_at(b"\n", 0)?;
    lock.sync_data()
}
