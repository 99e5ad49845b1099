//! Which real file a program means by a path.
//!
//! A machine keeps its own folders below one real folder, its *root*, under the paths by which its program knows them.

use std::io;
use std::path::{Component, Path, PathBuf};

use super::stand_ins;

/// The working folder of each program, and its `HOME`.
pub const HOME: &str = "/node";
/// The folders that each machine has for itself.
pub const OWN_FOLDERS: [&str; 4] = [HOME, "/tmp", "/var/tmp", MEMORY_FOLDER];
/// A power failure empties it.
pub(super) const MEMORY_FOLDER: &str = "/dev/shm";

/// Whose file a path names.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Realm {
    Own,
    /// The machine has a file of its own in the place of the real one, such as `/etc/hosts`. It cannot be written.
    StandIn,
    /// The program may only read it.
    Outside,
}

#[derive(Debug)]
pub(crate) struct View {
    /// Without links, as the kernel shows it.
    pub(super) root: PathBuf,
    pub(super) own: Vec<PathBuf>,
    /// What lies within own folders on the real machine, and stays visible. A program itself may lie in `/tmp`.
    pub(super) visible: Vec<PathBuf>,
}

impl View {
    /// The path by which the program knows a real one.
    pub(crate) fn seen(&self, real: &Path) -> PathBuf {
        real.strip_prefix(&self.root).map_or_else(|_| real.into(), |below| Path::new("/").join(below))
    }

    /// The real path of an own file or a stand-in.
    pub(crate) fn real(&self, seen: &Path) -> PathBuf {
        self.root.join(seen.strip_prefix("/").unwrap_or(seen))
    }

    pub(crate) fn has(&self, real: &Path) -> bool {
        real.starts_with(&self.root)
    }

    /// Whether a program may make, remove or replace this name. The folders of `real` are no links.
    pub(crate) fn is_changeable(&self, real: &Path) -> bool {
        let seen = self.seen(real);
        // The machine itself writes and removes files there, and must not follow a link out of its root.
        let is_fixed = Path::new(MEMORY_FOLDER).starts_with(&seen) || seen.starts_with("/proc");
        self.has(real) && self.realm(&seen) == Realm::Own && !is_fixed
    }

    /// An absolute path without `.` and `..`. As for the kernel, `..` needs a folder before it, and leaves the target of a link.
    pub(crate) fn without_dots(&self, seen: &Path) -> io::Result<PathBuf> {
        let mut plain = PathBuf::from("/");
        for component in seen.components() {
            if component == Component::ParentDir && self.realm(&plain) == Realm::Own {
                plain = self.seen(&self.real(&plain).join("").canonicalize()?);
            }
            plain = normalised(&plain.join(component));
        }
        Ok(plain)
    }

    /// `seen` is absolute, and has no `..`.
    pub(crate) fn realm(&self, seen: &Path) -> Realm {
        let depth_within = |folders: &[PathBuf]| {
            folders.iter().filter(|folder| seen.starts_with(folder)).map(|folder| folder.iter().count()).max()
        };
        let own_depth = depth_within(&self.own);
        let leads_to_own = || self.own.iter().any(|folder| folder.starts_with(seen)) && !seen.exists();
        if depth_within(&self.visible) > own_depth {
            Realm::Outside
        } else if own_depth.is_some() {
            Realm::Own
        } else if stand_ins::replaces(seen) || leads_to_own() {
            Realm::StandIn
        } else {
            Realm::Outside
        }
    }
}

/// An absolute path without `.` and `..`.
pub(crate) fn normalised(path: &Path) -> PathBuf {
    let mut normal = PathBuf::from("/");
    for component in path.components() {
        match component {
            Component::Normal(name) => normal.push(name),
            Component::ParentDir => _ = normal.pop(),
            _ => {}
        }
    }
    normal
}

/// The relative path from a folder to a file. Both are absolute.
pub(crate) fn way(folder: &Path, file: &Path) -> PathBuf {
    let shared = folder.iter().zip(file).take_while(|(one, other)| one == other).count();
    let up = folder.iter().skip(shared).map(|_| "..".as_ref());
    std::iter::once(".".as_ref()).chain(up).chain(file.iter().skip(shared)).collect()
}
