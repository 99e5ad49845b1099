//! What stands for files that are streamed: see [`Files::summary`].
//!
//! An experiment keeps a summary like the text of a file, so workers, hunts, journals and the copy in the results need nothing
//! else. The first line of that text says what was streamed for it.

use std::cell::RefCell;
use std::path::Path;

use seedbed_sim::distribution::{Files, StreamVisitor, Streams};

use super::scenario_files::FILE_MAX;
use super::streams::{self, Walk};

/// Turns the name of a summary into that of its stored text.
const PREFIX: &str = "summary:";

/// Makes the text of a summary.
pub(crate) type Make<'a> = dyn FnMut(&dyn Streams) -> Result<String, String> + 'a;

/// A summary with its origin.
pub(crate) struct Summary<'a> {
    /// What the protocol calls it.
    pub(crate) name: &'a str,
    pub(crate) walks: Vec<Walk>,
}

impl<'a> Summary<'a> {
    /// None if this file of an experiment is not a summary.
    pub(crate) fn of(stored_name: &'a str, stored: &str) -> Option<Self> {
        let name = stored_name.strip_prefix(PREFIX)?;
        Some(Self { name, walks: serde_json::from_str(stored.lines().next()?).ok()? })
    }
}

pub(crate) fn stored_name(name: &str) -> String {
    format!("{PREFIX}{name}")
}

/// The text of a summary that `files` has already.
pub(crate) fn read(files: &dyn Files, name: &str) -> Result<String, String> {
    let mut stored = files.read(&stored_name(name))?;
    stored.drain(..stored.find('\n').map_or(0, |end| end + 1));
    Ok(stored)
}

/// Streams files of this folder through `make`, and returns the text to store.
pub(crate) fn make(folder: &Path, make: &mut Make<'_>) -> Result<String, String> {
    let streams = Recorded { folder, walks: RefCell::default() };
    let mut text = make(&streams)?;
    let walks = streams.walks.into_inner();
    let origin = serde_json::to_string(&walks).expect("texts and numbers can be written as JSON");
    text.insert_str(0, &format!("{origin}\n"));
    // The copy in the results is read like any other file, so a longer text would make results that cannot be repeated.
    if text.len() as u64 > FILE_MAX {
        let paths: Vec<&str> = walks.iter().map(|walk| walk.path.as_str()).collect();
        return Err(format!(
            "the summary of {} has {} MiB, but results can keep at most {} MiB for one input: name less data, or choose \
             settings that describe it more coarsely",
            paths.join(" and "),
            text.len().div_ceil(1 << 20),
            FILE_MAX >> 20
        ));
    }
    Ok(text)
}

/// Notes what it has streamed.
struct Recorded<'a> {
    folder: &'a Path,
    walks: RefCell<Vec<Walk>>,
}

impl Streams for Recorded<'_> {
    fn walk(&self, path: &str, visit: &mut StreamVisitor<'_>) -> Result<u64, String> {
        let walk = streams::walk(self.folder, path, visit)?;
        let skipped = walk.skipped;
        self.walks.borrow_mut().push(walk);
        Ok(skipped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::scratch::Scratch;
    use crate::experiment::copy::Remembered;
    use crate::registry::scenario_files::Beside;

    #[test]
    fn a_summary_is_made_once_for_each_name() {
        let scratch = Scratch::new().unwrap();
        std::fs::write(scratch.path().join("data"), "secret").unwrap();
        let beside = Beside::new(scratch.path(), false);
        let mut made = 0;
        for name in ["small", "large", "small"] {
            let files = Remembered::new(&beside, Vec::new());
            let text = files.summary(name, &mut |streams| {
                made += 1;
                streams.walk("data", &mut |_, _| Ok(()))?;
                Ok(format!("{name}\nchunks\n"))
            });
            assert_eq!(text, Ok(format!("{name}\nchunks\n")));
        }
        assert_eq!(made, 2);
    }

    #[test]
    fn a_summary_that_results_cannot_keep_is_refused() {
        let scratch = Scratch::new().unwrap();
        let refusal = make(scratch.path(), &mut |streams| {
            streams.walk(".", &mut |_, _| Ok(()))?;
            Ok("x".repeat(FILE_MAX as usize))
        });
        assert!(
            refusal.unwrap_err().starts_with("the summary of . has 65 MiB, but results can keep at most 64")
        );
    }
}
