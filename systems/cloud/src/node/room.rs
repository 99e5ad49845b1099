//! What a node is short of: room or inodes on its disks, or room within the size of a service.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::fs::Access;
use seedbed_transport::http::verdict::is_disk_low;

use super::CloudNode;
use super::peers::GLANCE;
use crate::files::AUDIT;

const MIB: u64 = 1 << 20;
/// Checkpoints and segments of chunks are new files.
const FREE_INODES_MIN: u64 = 32;

impl CloudNode {
    /// The first shortage of this node, as sentences that follow its name.
    pub(super) async fn shortage(&self) -> Option<String> {
        // Each look at a disk that hangs would keep a thread.
        if self.inside.node().health().disk_hangs {
            return None;
        }
        let folders = self.written_folders();
        let look =
            tokio::task::spawn_blocking(move || folders.iter().find_map(|folder| folder_shortage(folder)));
        if let Ok(Ok(Some(shortage))) = tokio::time::timeout(GLANCE / 2, look).await {
            return Some(shortage);
        }
        for (name, service) in self.site.services() {
            // The files report their limits with their condition, and the documents with their readiness.
            let of_keys = seedbed_system_kv::health::shortage(name, service);
            if let Ok(Some(shortage)) = tokio::time::timeout(GLANCE / 2, of_keys).await {
                return Some(shortage);
            }
        }
        None
    }

    /// Each of these may be a mount point, or a link to another disk.
    fn written_folders(&self) -> Vec<PathBuf> {
        let mut folders = vec![self.data(), self.data().join(AUDIT)];
        for (name, _) in self.site.services() {
            let service = self.site.plan.service_folder(name);
            folders.push(service.clone());
            folders.extend(["chunks", "store", "store/log", "store/blobs"].map(|part| service.join(part)));
        }
        folders
    }
}

fn folder_shortage(folder: &Path) -> Option<String> {
    let place = || fs::canonicalize(folder).unwrap_or_else(|_| folder.into()).display().to_string();
    let disk = match rustix::fs::access(folder, Access::WRITE_OK).and_then(|()| rustix::fs::statvfs(folder)) {
        Ok(disk) => disk,
        // Not every service has every folder.
        Err(rustix::io::Errno::NOENT) => return None,
        Err(error) => {
            return Some(format!(
                "cannot write to {}: {error}. Check the disk and the permissions.",
                place()
            ));
        }
    };
    let available = disk.f_bavail.saturating_mul(disk.f_frsize);
    if is_disk_low(disk.f_blocks.saturating_mul(disk.f_frsize), available) {
        return Some(format!(
            "has a full disk, with {} MiB free at {}. Make room on it.",
            available / MIB,
            place()
        ));
    }
    // A file system without a limit of inodes reports none at all.
    (disk.f_files > 0 && disk.f_favail < FREE_INODES_MIN).then(|| {
        format!("has a full disk, with {} inodes free at {}. Make room on it.", disk.f_favail, place())
    })
}
