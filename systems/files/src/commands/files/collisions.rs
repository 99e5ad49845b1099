//! Names that differ in the store, but not on a file system that ignores case or the form of accents, as that of macOS does.
//!
//! Each file system has its own rules for that. So this module compares the files that the names lead to.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;

use rustix::fs::{AtFlags, Dir, fstat, statat};
use rustix::io::Errno;

/// The local files that one download has used so far.
#[derive(Default)]
pub(super) struct Targets(BTreeMap<Identity, Target>);

/// A file in a folder. The numbers have other widths and signs on each system.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct Identity {
    device: i128,
    folder_inode: i128,
    file_inode: i128,
}

struct Target {
    local_name: String,
    stored_name: String,
}

impl Targets {
    /// Notes that the file with this local name, if there is one, belongs to this name of the store.
    pub(super) fn note(&mut self, folder: &File, local_name: &str, stored_name: &str) -> io::Result<()> {
        if let Some(identity) = identity(folder, local_name)? {
            self.0
                .insert(identity, Target { local_name: local_name.into(), stored_name: stored_name.into() });
        }
        Ok(())
    }

    /// The name in the store of the earlier file that a download to this local name would replace.
    pub(super) fn collision(&self, folder: &File, local_name: &str) -> io::Result<Option<&str>> {
        let Some(earlier) = identity(folder, local_name)?.and_then(|identity| self.0.get(&identity)) else {
            return Ok(None);
        };
        // Hard links also lead to one file, but each has an entry of its own.
        let names = [local_name.as_bytes(), earlier.local_name.as_bytes()];
        let mut entries = 0;
        for entry in Dir::read_from(folder)? {
            entries += usize::from(names.contains(&entry?.file_name().to_bytes()));
        }
        Ok((entries < names.len()).then_some(earlier.stored_name.as_str()))
    }
}

fn identity(folder: &File, name: &str) -> io::Result<Option<Identity>> {
    let file = match statat(folder, name, AtFlags::SYMLINK_NOFOLLOW) {
        Err(Errno::NOENT) => return Ok(None),
        found => found?,
    };
    let folder_inode = fstat(folder)?.st_ino.into();
    Ok(Some(Identity { device: file.st_dev.into(), folder_inode, file_inode: file.st_ino.into() }))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn two_names_collide_if_they_share_one_entry() {
        let path = std::env::temp_dir().join(format!("seedbed-collisions-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        fs::write(path.join("A"), "").unwrap();
        fs::write(path.join("other"), "").unwrap();
        fs::hard_link(path.join("A"), path.join("link")).unwrap();
        let folder = File::open(&path).unwrap();
        let mut targets = Targets::default();
        targets.note(&folder, "A", "d/A").unwrap();
        for name in ["other", "link", "new"] {
            assert_eq!(targets.collision(&folder, name).unwrap(), None, "{name}");
        }
        // As for `D/A`, if the folders `d` and `D` are one.
        assert_eq!(targets.collision(&folder, "A").unwrap(), Some("d/A"));
        // On any file system, this gives the noted entry a second spelling.
        fs::rename(path.join("A"), path.join("a")).unwrap();
        assert_eq!(targets.collision(&folder, "a").unwrap(), Some("d/A"));
        fs::remove_dir_all(path).unwrap();
    }
}
