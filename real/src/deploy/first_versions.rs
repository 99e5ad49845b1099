//! The versions with which a cluster was founded, in the file `first-versions` of each of its first nodes:
//!
//! ```text
//! access 2
//! documents 6
//! ```
//! A node takes a member that it has not met for one of the previous release. In a new cluster, there is no such member, so a node
//! without data begins with these versions, even if another one never starts.

use std::path::Path;
use std::{fs, io};

use seedbed_runner::registry::Registry;

use super::private_files::replace;
use super::{FormatError, HomeError, NodeFile};

const NAME: &str = "first-versions";

/// Notes the present versions of the protocols in `file`, for the node of a new cluster in this folder.
///
/// # Errors
/// If the file cannot be written.
pub fn record_first_versions(folder: &Path, file: &NodeFile, registry: &Registry) -> Result<(), HomeError> {
    // The class of a guest is not registered here. It has only one version.
    let line = |protocol| Some(format!("{protocol} {}\n", crate::find(registry, protocol)?.version()));
    let text: String = file.protocols().filter_map(|run| line(run.protocol)).collect();
    replace(&folder.join(NAME), text.as_bytes())
}

/// The first version of this protocol, if the node in this folder has a note of it.
pub(super) fn first_version(folder: &Path, protocol: &str) -> Result<Option<u16>, FormatError> {
    let path = folder.join(NAME);
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        text => text.map_err(|error| FormatError::Failed { path: path.clone(), error })?,
    };
    let version = text.lines().find_map(|line| line.strip_prefix(protocol)?.strip_prefix(' '));
    let invalid = |error| FormatError::Failed { path, error: io::Error::other(error) };
    version.map(str::parse).transpose().map_err(invalid)
}
