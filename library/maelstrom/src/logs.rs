//! What `seedbed maelstrom test` keeps and shows of its nodes: their standard error, their lines, and how far they are.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use seedbed_contract::{NodeId, Time};
use seedbed_framework::commands::progress::Progress;

/// Maximum size of the file of one node, in bytes.
const FILE_MAX: usize = 64 << 20;

/// What goes to the terminal, too.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shown {
    pub(crate) errors: bool,
    pub(crate) sent: bool,
    pub(crate) received: bool,
}

#[derive(Debug)]
pub(crate) struct Logs {
    folder: PathBuf,
    shown: Shown,
    /// `None` between runs, and in a run that is only a repeat.
    open: Mutex<Option<Open>>,
    /// That of the last run.
    history: Mutex<String>,
}

#[derive(Debug)]
struct Open {
    files: BTreeMap<NodeId, Log>,
    error: Option<io::Error>,
    /// `None` if the lines of the nodes go to the terminal.
    progress: Option<Progress>,
    /// The last whole second that some node has reached, and the last one with requests.
    second: usize,
    seconds: usize,
}

#[derive(Debug)]
struct Log {
    file: BufWriter<File>,
    written: usize,
}

impl Logs {
    pub(crate) const fn new(folder: PathBuf, shown: Shown) -> Self {
        Self { folder, shown, open: Mutex::new(None), history: Mutex::new(String::new()) }
    }

    fn open(&self) -> MutexGuard<'_, Option<Open>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_history(&self, history: String) {
        *self.history.lock().unwrap_or_else(PoisonError::into_inner) = history;
    }

    pub(crate) fn take_history(&self) -> String {
        std::mem::take(&mut self.history.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Does a run whose logs take the place of earlier ones.
    pub(crate) fn keep<T>(&self, nodes: u32, seconds: usize, run: impl FnOnce() -> T) -> io::Result<T> {
        crate::process::raise_open_files_limit();
        std::fs::create_dir_all(&self.folder)?;
        let create = |node| {
            let file = BufWriter::new(File::create(self.folder.join(format!("n{node}.log")))?);
            Ok((NodeId(node), Log { file, written: 0 }))
        };
        let files = (0..nodes).map(create).collect::<io::Result<_>>()?;
        let Shown { errors, sent, received } = self.shown;
        let progress =
            (!(errors || sent || received)).then(|| Progress::new("test", seconds, "seconds", None));
        *self.open() = Some(Open { files, error: None, progress, second: 0, seconds });
        let outcome = run();
        let Some(Open { files, error, progress, .. }) = self.open().take() else { return Ok(outcome) };
        progress.iter().for_each(Progress::finish);
        files.into_values().try_for_each(|mut log| log.file.flush())?;
        error.map_or(Ok(outcome), Err)
    }

    /// A node takes a step at this time.
    pub(crate) fn reach(&self, now: Time) {
        let second = now.since(Time::ZERO).as_secs_f64() as usize;
        if let Some(open) = self.open().as_mut().filter(|open| open.second < second && second <= open.seconds)
        {
            open.second = second;
            open.progress.iter().for_each(|progress| progress.at(second));
        }
    }

    /// A node has written to its standard error.
    pub(crate) fn errors(&self, node: NodeId, bytes: &[u8]) {
        let mut open = self.open();
        let Some(Open { files, error, .. }) = open.as_mut() else { return };
        let Some(log) = files.get_mut(&node).filter(|log| log.written <= FILE_MAX) else { return };
        log.written += bytes.len();
        let end = if log.written > FILE_MAX {
            format!("\n(Seedbed keeps only {} MiB.)\n", FILE_MAX >> 20)
        } else {
            String::new()
        };
        if let Err(new) = log.file.write_all(bytes).and_then(|()| log.file.write_all(end.as_bytes())) {
            error.get_or_insert(new);
        }
        if self.shown.errors {
            show(node, "logs", bytes);
        }
    }

    pub(crate) fn sent(&self, node: NodeId, line: &[u8]) {
        if self.shown.sent && self.open().is_some() {
            show(node, "sends", line);
        }
    }

    pub(crate) fn received(&self, node: NodeId, line: &[u8]) {
        if self.shown.received && self.open().is_some() {
            show(node, "receives", line);
        }
    }
}

fn show(node: NodeId, verb: &str, bytes: &[u8]) {
    for line in String::from_utf8_lossy(bytes).lines() {
        // Nobody may be listening.
        let _ = writeln!(io::stderr(), "{node} {verb}: {}", line.replace(char::is_control, " "));
    }
}
