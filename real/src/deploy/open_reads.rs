//! How `private_reads` gets from the voters to the nodes that join.

use std::fs;
use std::path::Path;

use super::HomeError;
use super::private_files::{failed, replace};

/// The first line of the settings that a node hands to joined ones, if its reads are open. As a comment, it leaves the settings of
/// all voters equal, whatever each has chosen.
pub(super) const OPEN_READS_MARK: &str = "# private_reads = false\n";
/// The same line if they are private. Only nodes of release 0.2.5 need it, because their reads are open without it.
pub(super) const PRIVATE_READS_MARK: &str = "# private_reads = true\n";
pub(super) const OPEN_READS: &str = "private_reads = false\n";

/// Closes the reads in the file of a node that has just joined a cluster with open reads.
///
/// # Errors
/// If the file cannot be read or replaced.
pub fn set_private_reads(file: &Path) -> Result<(), HomeError> {
    let text = fs::read_to_string(file).map_err(|error| failed(file, error))?;
    replace(file, text.replacen(&format!("\n{OPEN_READS}"), "\n", 1).as_bytes())
}
