//! The audit log on the disk of a node.
//!
//! It is a folder of files with one record of JSON on each line. Each file has one writer: one life of one node, on one day. So
//! every copy of a file is a prefix of the original, and a node catches up by appending what another one has beyond its own end.
//! A name such as `2026-12-28-n0-1798449600000000.jsonl` has the day, the writer, and the microsecond of the first record.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use seedbed_contract::NodeId;
use seedbed_transport::http::AuditRecord;
use serde::{Deserialize, Serialize};

/// How long the log keeps files. It keeps at most `KEPT_BYTES` of them, and the oldest go first.
const KEPT_TIME: Duration = Duration::from_hours(400 * 24);
const KEPT_BYTES: u64 = 1 << 30;
/// A writer begins another file after this many bytes.
const FILE_MAX: u64 = 16 << 20;
/// Maximum number of bytes of a file in one answer to another node.
const PIECE: u64 = 1 << 20;
/// A change that is resumed within this time needs no second record.
const RECENT: Duration = Duration::from_hours(1);
/// The length of a day such as `2026-12-28`.
const DAY: usize = 10;

/// The bytes of each file, by its name.
pub(crate) type Lengths = BTreeMap<String, u64>;

/// A record as the log has it. The earliest comes first in this order.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Line {
    pub(crate) time: String,
    pub(crate) node: String,
    /// None for the API token, and for the nodes themselves.
    pub(crate) user: Option<String>,
    pub(crate) action: String,
    pub(crate) detail: String,
    pub(crate) status: u16,
}

impl Line {
    pub(super) fn of(
        AuditRecord { user, action, detail, status }: AuditRecord,
        node: String,
        time: SystemTime,
    ) -> Self {
        let time = humantime::format_rfc3339_micros(time).to_string();
        Self { time, node, user, action, detail, status: status.as_u16() }
    }

    /// `search` is in lower case.
    fn mentions(&self, search: &str) -> bool {
        let fields = [&self.time, &self.node, &self.action, &self.detail].into_iter().chain(&self.user);
        search.is_empty() || fields.into_iter().any(|field| field.to_lowercase().contains(search))
    }
}

pub(crate) struct AuditLog {
    pub(crate) folder: PathBuf,
    me: NodeId,
    own: Mutex<Option<OwnFile>>,
    /// Held by whoever appends to the files of other writers.
    pub(super) copying: Arc<tokio::sync::Mutex<()>>,
}

/// The file that this node writes.
struct OwnFile {
    name: String,
    file: File,
    length: u64,
    is_synced: bool,
}

/// Whether a text is the name of a file of the log, and so cannot lead out of its folder.
pub(crate) fn is_file_name(name: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'-' | b'n');
    name.strip_suffix(".jsonl").is_some_and(|stem| stem.len() > DAY && stem.bytes().all(is_plain))
}

impl AuditLog {
    pub(super) fn open(folder: PathBuf, me: NodeId) -> io::Result<Self> {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
        Ok(Self { folder, me, own: Mutex::default(), copying: Arc::default() })
    }

    fn appending(&self, name: &str) -> io::Result<File> {
        File::options().create(true).append(true).mode(0o600).open(self.folder.join(name))
    }

    pub(super) fn append(&self, line: &Line) -> io::Result<()> {
        let mut own = self.own.lock().unwrap_or_else(PoisonError::into_inner);
        let day = &line.time[..DAY];
        // After a failure, the file may end within a line, so the next record begins another one.
        let mut current = match own.take() {
            Some(current) if current.name.starts_with(day) && current.length < FILE_MAX => current,
            _ => {
                let name = format!(
                    "{day}-{}-{}.jsonl",
                    self.me,
                    UNIX_EPOCH.elapsed().unwrap_or_default().as_micros()
                );
                OwnFile { file: self.appending(&name)?, name, length: 0, is_synced: false }
            }
        };
        let text = serde_json::to_string(line)? + "\n";
        current.file.write_all(text.as_bytes())?;
        *own = Some(OwnFile { length: current.length + text.len() as u64, is_synced: false, ..current });
        Ok(())
    }

    pub(crate) fn lengths(&self) -> io::Result<Lengths> {
        let mut lengths = Lengths::new();
        for entry in fs::read_dir(&self.folder)? {
            let entry = entry?;
            if let (Some(name), Ok(found)) =
                (entry.file_name().to_str().filter(|name| is_file_name(name)), entry.metadata())
            {
                lengths.insert(name.into(), found.len());
            }
        }
        Ok(lengths)
    }

    /// The bytes of each file that another node has, and that this one lacks and would keep.
    pub(super) fn lacking(&self, mut theirs: Lengths) -> io::Result<Vec<(String, Range<u64>)>> {
        let own = self.lengths()?;
        theirs.retain(|name, _| is_file_name(name));
        for (name, length) in &own {
            theirs
                .entry(name.clone())
                .and_modify(|longest| *longest = (*longest).max(*length))
                .or_insert(*length);
        }
        let lacking = kept(theirs)
            .into_iter()
            .map(|(name, end)| (own.get(&name).copied().unwrap_or_default()..end, name));
        Ok(lacking.filter(|(range, _)| !range.is_empty()).map(|(range, name)| (name, range)).collect())
    }

    pub(super) fn piece(&self, name: &str, from: u64) -> io::Result<Vec<u8>> {
        let (mut file, mut bytes) = (File::open(self.folder.join(name))?, Vec::new());
        file.seek(SeekFrom::Start(from))?;
        file.take(PIECE).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    pub(super) fn extend(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.appending(name)?.write_all(bytes)
    }

    /// Makes this node's records durable, and removes the files that are no longer kept.
    pub(super) fn tidy(&self) -> io::Result<()> {
        let mut own = self.own.lock().unwrap_or_else(PoisonError::into_inner);
        let unsynced = own.as_mut().filter(|own| !own.is_synced).map(|own| {
            own.is_synced = true;
            own.file.try_clone()
        });
        drop(own);
        unsynced.map_or(Ok(()), |file| file?.sync_data())?;
        let lengths = self.lengths()?;
        let kept = kept(lengths.clone());
        lengths
            .keys()
            .filter(|name| !kept.contains_key(*name))
            .try_for_each(|name| fs::remove_file(self.folder.join(name)))
    }

    /// The files that may have recent records.
    pub(super) fn recent_files(&self) -> Vec<PathBuf> {
        let since =
            humantime::format_rfc3339_seconds((SystemTime::now() - RECENT).max(UNIX_EPOCH)).to_string();
        let names = self.lengths().unwrap_or_default().into_keys();
        names.filter(|name| name[..DAY] >= since[..DAY]).map(|name| self.folder.join(name)).collect()
    }

    /// The latest records that have this text in any case, and are older than `before` unless that is empty. The newest is first.
    pub(super) fn latest(&self, search: &str, before: &str, limit: usize) -> io::Result<Vec<Line>> {
        let (search, mut found) = (search.to_lowercase(), std::collections::BTreeSet::new());
        for name in self.lengths()?.keys().rev() {
            if found.len() >= limit
                && found.first().is_some_and(|oldest: &Line| oldest.time.get(..DAY) > name.get(..DAY))
            {
                break;
            }
            for text in BufReader::new(File::open(self.folder.join(name))?).split(b'\n') {
                // The last line of a copy may not have arrived whole yet.
                let Ok(line) = serde_json::from_slice::<Line>(&text?) else { continue };
                if (before.is_empty() || line.time.as_str() < before) && line.mentions(&search) {
                    found.insert(line);
                }
                if found.len() > limit {
                    found.pop_first();
                }
            }
        }
        Ok(found.into_iter().rev().collect())
    }
}

/// The latest record in these files that passes a test. It skips what cannot be read.
pub(super) fn last_in(files: &[PathBuf], test: impl Fn(&Line) -> bool) -> Option<Line> {
    let files = files.iter().filter_map(|path| File::open(path).ok());
    let texts = files.flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    texts.filter_map(|text| serde_json::from_slice::<Line>(&text).ok()).filter(test).max()
}

/// Those of these files that the log keeps. Their time counts back from the newest record, but from no later day than today, so
/// that one wrong clock removes nothing.
fn kept(mut lengths: Lengths) -> Lengths {
    let start_of = |name: &String| humantime::parse_rfc3339(&format!("{}T00:00:00Z", &name[..DAY])).ok();
    let newest = lengths.keys().next_back().and_then(start_of).unwrap_or(UNIX_EPOCH).min(SystemTime::now());
    let mut bytes: u64 = lengths.values().sum();
    lengths.retain(|name, length| {
        let is_kept = bytes <= KEPT_BYTES && start_of(name).is_some_and(|start| start + KEPT_TIME >= newest);
        bytes -= if is_kept { 0 } else { *length };
        is_kept
    });
    lengths
}
