//! The initial files of a disk.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::view::{OWN_FOLDERS, View};

/// The modes of what Seedbed makes. A program can see them, so they must not depend on the umask of this process.
const FILE_MODE: u32 = 0o644;
const FOLDER_MODE: u32 = 0o755;
/// The copy of a file is the node's own, even if the original is protected.
const OWNER_WRITES: u32 = 0o200;

/// What the disk of a machine has at first, and how it keeps names. All paths are absolute, as the program sees them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// Further folders of its own, beside [`OWN_FOLDERS`].
    pub folders: Vec<PathBuf>,
    /// Real files and folders that the program needs. It can read them even if they lie within one of its own folders.
    pub visible: Vec<PathBuf>,
    /// Files, each with its content.
    pub texts: Vec<(PathBuf, String)>,
    /// Files and folders, each with the real one of which it is a copy. A copy has the mode of its original, but its owner can
    /// write to a file. That of a folder has only the content that is listed here, too.
    pub copies: Vec<(PathBuf, PathBuf)>,
    /// When a creation, rename, link or removal survives a power failure.
    pub names: NameDurability,
}

/// When the change of a name becomes durable.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum NameDurability {
    /// With the change itself.
    #[default]
    AtOnce,
    /// With a later sync of any file, or after 5 s. ext4 has one journal for all names, and commits it at these times.
    Ext4,
    /// With a sync of its directory, or when Linux writes that back. POSIX promises no more.
    Posix,
}

impl Layout {
    pub(super) fn view(&self, root: PathBuf) -> View {
        let own: Vec<PathBuf> =
            OWN_FOLDERS.iter().map(PathBuf::from).chain(self.folders.iter().cloned()).collect();
        let visible = self.visible.iter().filter_map(|path| entry_of_own_folder(path, &own)).collect();
        View { root, own, visible }
    }

    /// Makes the real files.
    pub(super) fn write(&self, view: &View) -> io::Result<()> {
        for folder in &view.own {
            create_folder(&view.real(folder))?;
        }
        let mut modes: BTreeMap<PathBuf, Permissions> = BTreeMap::new();
        for (path, original) in &self.copies {
            let real = view.real(path);
            let metadata = original.metadata()?;
            if metadata.is_dir() {
                create_folder(&real)?;
            } else {
                create_parent(&real)?;
                io::copy(&mut fs::File::open(original)?, &mut fs::File::create(&real)?)?;
            }
            let own = if metadata.is_dir() { 0 } else { OWNER_WRITES };
            modes.insert(real, Permissions::from_mode(metadata.permissions().mode() | own));
        }
        for (path, text) in &self.texts {
            write_text(&view.real(path), text)?;
        }
        // A mode may forbid all further changes. So the modes come last, and that of a folder after those of its content.
        modes.into_iter().rev().try_for_each(|(real, mode)| fs::set_permissions(real, mode))
    }
}

/// Also makes the folders of the file.
pub(crate) fn write_text(real: &Path, text: &str) -> io::Result<()> {
    create_parent(real)?;
    fs::write(real, text)?;
    fs::set_permissions(real, Permissions::from_mode(FILE_MODE))
}

/// Also makes the folders around it. One that exists stays as it is.
pub(crate) fn create_folder(real: &Path) -> io::Result<()> {
    if real.is_dir() {
        return Ok(());
    }
    create_parent(real)?;
    fs::create_dir(real)?;
    fs::set_permissions(real, Permissions::from_mode(FOLDER_MODE))
}

fn create_parent(real: &Path) -> io::Result<()> {
    real.parent().map_or(Ok(()), create_folder)
}

/// The file or folder directly within an own folder that contains this path.
fn entry_of_own_folder(path: &Path, own: &[PathBuf]) -> Option<PathBuf> {
    own.iter().find_map(|folder| Some(folder.join(path.strip_prefix(folder).ok()?.iter().next()?)))
}
