//! Keeps the recordings of a node within a size, and tells what they lack because of that.
//!
//! A life can be replayed only from its start. So a recording loses its end, and never its beginning, and earlier lives go whole.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use seedbed_contract::{Life, NodeId};
use seedbed_sort::ColdSort;

use super::entry::{About, Entry, append_entry, parse, path};
use super::recorder::Recorder;
use crate::background_errors::note_background_error;

/// As [`Recorder::create`], and the recordings of the node in this folder take at most `bytes_max`.
///
/// The new life gets one half, and the latest earlier ones share the other. So a restart keeps the life that has just crashed.
///
/// # Errors
/// Also if an earlier life cannot be removed.
pub fn bounded_recorder(
    dir: &Path,
    node: NodeId,
    life: Life,
    about: About,
    bytes_max: u64,
) -> io::Result<Recorder> {
    if dir.exists() {
        remove_oldest(dir, node, bytes_max / 2)?;
    }
    let mut recorder = Recorder::create(dir, node, life, about)?;
    recorder.bytes_max = bytes_max / 2;
    Ok(recorder)
}

/// Whether the recording of this life has reached its bound. A file that cannot be read is left to its reader to report.
#[must_use]
pub fn is_cut_short(dir: &Path, node: NodeId, life: Life) -> bool {
    let ends_with_mark = || -> io::Result<bool> {
        let mut mark = Vec::new();
        append_entry(&Entry::<()>::Full, &mut mark)?;
        let mut file = File::open(path(dir, node, life))?;
        file.seek(SeekFrom::End(-(mark.len() as i64)))?;
        let mut end = vec![0; mark.len()];
        file.read_exact(&mut end)?;
        Ok(end == mark)
    };
    ends_with_mark().unwrap_or(false)
}

/// Whether the bound has removed earlier lives of this node.
#[must_use]
pub fn has_removed_lives(dir: &Path, node: NodeId) -> bool {
    removal_mark(dir, node).exists()
}

fn removal_mark(dir: &Path, node: NodeId) -> PathBuf {
    dir.join(format!("node-{}.removed", node.0))
}

fn remove_oldest(dir: &Path, node: NodeId, bytes_max: u64) -> io::Result<()> {
    let mut lives = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if let Some((owner, life)) = entry.file_name().to_str().and_then(parse)
            && owner == node
        {
            lives.push((life, entry.metadata()?.len()));
        }
    }
    lives.cold_sort();
    let mut bytes: u64 = lives.iter().map(|(_, length)| length).sum();
    for (life, length) in lives {
        if bytes <= bytes_max {
            break;
        }
        // The mark comes first, so that a kill leaves no gap without it.
        File::create(removal_mark(dir, node))?;
        fs::remove_file(path(dir, node, life))?;
        if length > bytes_max {
            note_background_error(format!(
                "the recording of life {} is removed, because it alone exceeds its share of `record_max`",
                life.0
            ));
        }
        bytes -= length;
    }
    Ok(())
}
