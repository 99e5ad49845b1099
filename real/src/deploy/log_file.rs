//! Bounds the file `log` of a node, if that is its standard error.
//!
//! A full file is copied and emptied, and not renamed. So panics and the last error of the process still reach `log`.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::PathBuf;

/// The name of that file, in the folder of the node.
pub(super) const LOG_FILE: &str = "log";

/// An open log, and its predecessor `log.old`.
pub(super) struct LogFile {
    file: File,
    path: PathBuf,
    /// For each of the two.
    length_max: u64,
}

impl LogFile {
    /// None unless `file` is the one at this path. Any other belongs to whoever has started the node.
    pub(super) fn new(file: File, path: PathBuf, bytes_max: u64) -> Option<Self> {
        let log = Self { file, path, length_max: bytes_max / 2 };
        log.is_at_its_path().then_some(log)
    }

    /// Makes room for `bytes` more bytes. Returns a text for the log if it has emptied the file.
    pub(super) fn make_room(&mut self, bytes: usize) -> io::Result<Option<String>> {
        let length = self.file.metadata()?.len();
        // An operator who has moved the file wants to keep it.
        if length + bytes as u64 <= self.length_max || !self.is_at_its_path() {
            return Ok(None);
        }
        let text = match self.copy_from(length.saturating_sub(self.length_max)) {
            Ok(()) => "the lines before this one are in log.old, as far as `log_max` allows".into(),
            // The disk may be full, so the bound matters all the more.
            Err(error) => format!("the lines before this one are lost: cannot write log.old: {error}"),
        };
        self.file.set_len(0)?;
        // A shell's `2>log` does not open the file for appending.
        self.file.rewind()?;
        Ok(Some(text))
    }

    fn is_at_its_path(&self) -> bool {
        let Ok(open) = self.file.metadata() else { return false };
        let is_same = |named: fs::Metadata| named.dev() == open.dev() && named.ino() == open.ino();
        open.is_file() && fs::metadata(&self.path).is_ok_and(is_same)
    }

    fn copy_from(&self, start: u64) -> io::Result<()> {
        let mut source = File::open(&self.path)?;
        source.seek(SeekFrom::Start(start))?;
        let path = self.path.with_extension("old");
        let mut old = File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
        io::copy(&mut source.take(self.length_max), &mut old).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn both_files_stay_within_the_bound_and_hold_the_latest_lines() {
        let folder = std::env::temp_dir().join(format!("seedbed-log-file-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let path = folder.join(LOG_FILE);
        let mut file = File::create(&path).unwrap();
        assert!(LogFile::new(File::create(folder.join("other")).unwrap(), path.clone(), 200).is_none());
        let mut all = "from a time without a bound\n".repeat(20);
        file.write_all(all.as_bytes()).unwrap();
        let mut log = LogFile::new(file.try_clone().unwrap(), path.clone(), 200).unwrap();
        for number in 0..100 {
            let line = format!("line {number}\n");
            log.make_room(line.len()).unwrap();
            file.write_all(line.as_bytes()).unwrap();
            all += &line;
            let kept =
                fs::read_to_string(folder.join("log.old")).unwrap() + &fs::read_to_string(&path).unwrap();
            assert!(all.ends_with(&kept) && (100..=200).contains(&kept.len()), "{kept}");
        }
        fs::remove_dir_all(folder).unwrap();
    }
}
