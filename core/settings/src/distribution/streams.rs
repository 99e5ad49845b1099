//! Files that are too large to keep, or too private to copy into results.
//!
//! Call `files.summary(name, make)` in the `prepare` of a `CommandGenerator`. The text that `make` returns may have 64 MiB.
//! In the name of a file, `%`, control characters and bytes that are not UTF-8 are written as in a URL.

use std::io::Read;

/// Gets the name of a file and its content. An error ends the walk.
pub type StreamVisitor<'a> = dyn FnMut(&str, &mut dyn Read) -> Result<(), String> + 'a;

/// Reads files and folders beside a scenario as streams: see [`Files::summary`](super::Files::summary).
pub trait Streams {
    /// Shows `visit` the file at `path`, or each regular file below that folder, in the order of their names' bytes. Names are
    /// relative to the folder, with slashes; a single file has its own name. Returns the number of entries that were skipped,
    /// because they are links or special files.
    ///
    /// # Errors
    /// The file that is missing or cannot be read, with the reason; or the error of `visit`, with the file.
    fn walk(&self, path: &str, visit: &mut StreamVisitor<'_>) -> Result<u64, String>;
}
