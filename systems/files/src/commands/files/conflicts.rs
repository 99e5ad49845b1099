//! Names that are both a file and a folder.
//!
//! The store can hold `a` beside `a/b`, as S3 demands, but no file system can. So the commands write no such pair. Nor do they
//! delete the older side: they name it, and leave the choice to the user.

use anyhow::{Result, bail};
use seedbed_real::commands::client::{plain, status_of};

use super::remote::{Remote, StoredFile, folder};

/// The stored files that can be in the way of a file or folder: those above it, and those in it.
pub(super) struct Obstacles {
    /// In ascending order.
    names: Vec<String>,
}

impl Obstacles {
    /// Asks the store for the obstacles of this name.
    pub(super) fn of(remote: &mut Remote, name: &str) -> Result<Self> {
        let inside = unless_forbidden(remote.list(&folder(name), false))?.files;
        Self::with_listing(remote, name, &inside)
    }

    /// The same, if the files in the folder of this name are known.
    pub(super) fn with_listing(remote: &mut Remote, name: &str, inside: &[StoredFile]) -> Result<Self> {
        let mut names = Vec::new();
        for above in folders_above(&folder(name)) {
            names.extend(unless_forbidden(remote.stat(above))?.map(|file| file.name));
        }
        names.extend(inside.iter().map(|file| file.name.clone()));
        Ok(Self { names })
    }

    /// Leaves out the files that are about to move away. They must be in ascending order.
    pub(super) fn without(mut self, leaving: &[String]) -> Self {
        self.names.retain(|name| leaving.binary_search(name).is_err());
        self
    }

    /// Refuses a file that would have the name of a folder, or be below a file.
    pub(super) fn check(&self, name: &str) -> Result<()> {
        let first_from = |start: &str| self.names.get(self.names.partition_point(|it| it.as_str() < start));
        if let Some(file) = folders_above(name).find(|above| first_from(above).is_some_and(|it| it == above))
        {
            bail!(
                "{} is a file in the store, and cannot also be a folder: move it away, or delete it with `seedbed files rm`",
                plain(file)
            );
        }
        let as_folder = format!("{name}/");
        if first_from(&as_folder).is_some_and(|it| it.starts_with(&as_folder)) {
            bail!(
                "{} is a folder in the store, and cannot also be a file: move it away, or delete it with `seedbed files rm -r`",
                plain(&as_folder)
            );
        }
        Ok(())
    }
}

/// For `a/b/c`, these are `a` and `a/b`.
fn folders_above(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('/').map(|(at, _)| &name[..at])
}

/// A grant for `team/` does not cover the name `team`. What a user may not see must not stop a permitted write.
fn unless_forbidden<T: Default>(answer: Result<T>) -> Result<T> {
    answer.or_else(|error| if status_of(&error) == Some(403) { Ok(T::default()) } else { Err(error) })
}
