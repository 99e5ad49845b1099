//! What a node tells whoever runs it: lines on standard error, or calls of an application's function.

use std::fmt::{self, Display};
use std::fs::File;
use std::io::Write;
use std::os::fd::AsFd;
use std::panic::{AssertUnwindSafe, RefUnwindSafe, catch_unwind};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::spool::Spool;

use super::log_file::{LOG_FILE, LogFile};
use super::node::DEFAULT_LOG_MAX;
use super::{LogLevel, NodePlan};

/// Standard error, if it is the log file of this process's node.
static BOUNDED_FILE: Mutex<Option<LogFile>> = Mutex::new(None);

/// Writes lines, with their time and how much they matter. Clones write to the same place.
#[derive(Clone, Debug)]
pub(super) struct Log {
    level: LogLevel,
    /// Stands before each text.
    prefix: Arc<str>,
    flood: Arc<Mutex<Flood>>,
    sink: LogSink,
}

/// Where the lines of a log go. Clones are the same.
#[derive(Clone)]
pub struct LogSink(Arc<WriteLine>);

type WriteLine = dyn Fn(LogLevel, &str) + RefUnwindSafe + Send + Sync;

impl LogSink {
    /// Passes each line to a function.
    pub fn new(write: impl Fn(LogLevel, &str) + Send + Sync + 'static) -> Self {
        let write = AssertUnwindSafe(write);
        // A panic, such as that of `println!` on a closed pipe, must not end the task that logs.
        Self(Arc::new(move |level, text| drop(catch_unwind(AssertUnwindSafe(|| (*write)(level, text))))))
    }

    /// Writes the lines up to this level to standard error, each with its time.
    #[must_use]
    pub fn standard_error(level_max: LogLevel) -> Self {
        Self::new(move |level, text| {
            if level <= level_max {
                write_to_standard_error(line(level, text));
            }
        })
    }
}

impl fmt::Debug for LogSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogSink").finish_non_exhaustive()
    }
}

/// Bounds the lines: a client that connects a thousand times a second must not fill the disk.
#[derive(Debug)]
struct Flood {
    since: Instant,
    lines: u32,
    left_out: u64,
}

/// In [`PERIOD`], at most this many lines are written, and then one that counts the others.
const LINES_MAX: u32 = 200;
const PERIOD: Duration = Duration::from_secs(1);

impl Log {
    /// The log of a node that has this process to itself.
    pub(super) fn of_process(plan: &NodePlan) -> Self {
        let log = Self::with_sink(plan.file.log, LogSink::standard_error(LogLevel::Debug));
        let log_max = plan.file.log_max;
        let standard_error = std::io::stderr().as_fd().try_clone_to_owned().map(File::from).ok();
        let mut file = standard_error.and_then(|file| LogFile::new(file, plan.path(LOG_FILE), log_max.0));
        match &mut file {
            // A node that fails at each start writes only its error, which does not pass through this log.
            Some(file) => make_room(file, 0),
            None if log_max == DEFAULT_LOG_MAX => {}
            None => log.warn(
                "`log_max` has no effect, because standard error is not the file `log` in the node's folder",
            ),
        }
        *BOUNDED_FILE.lock().unwrap_or_else(PoisonError::into_inner) = file;
        log
    }

    pub(super) fn with_sink(level: LogLevel, sink: LogSink) -> Self {
        let flood = Flood { since: Instant::now(), lines: 0, left_out: 0 };
        Self { level, prefix: "".into(), flood: Arc::new(Mutex::new(flood)), sink }
    }

    /// The same log, for the lines of a service.
    pub(super) fn of(&self, service: &str) -> Self {
        Self { prefix: format!("{service}: ").into(), ..self.clone() }
    }

    pub(super) fn error(&self, what: impl Display) {
        self.write(LogLevel::Error, &what);
    }

    pub(super) fn warn(&self, what: impl Display) {
        self.write(LogLevel::Warn, &what);
    }

    pub(super) fn info(&self, what: impl Display) {
        self.write(LogLevel::Info, &what);
    }

    pub(super) fn debug(&self, what: impl Display) {
        self.write(LogLevel::Debug, &what);
    }

    fn write(&self, level: LogLevel, what: &dyn Display) {
        if level > self.level {
            return;
        }
        let mut flood = self.flood.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(left_out) = flood.admit(Instant::now()) else { return };
        let LogSink(write) = &self.sink;
        if left_out > 0 {
            write(LogLevel::Warn, &format!("{left_out} log lines omitted"));
        }
        write(level, &format!("{}{what}", self.prefix));
    }
}

impl Flood {
    /// Whether a line may be written, and how many were not since the last one.
    fn admit(&mut self, now: Instant) -> Option<u64> {
        if now.saturating_duration_since(self.since) >= PERIOD {
            (self.since, self.lines) = (now, 0);
        }
        if self.lines == LINES_MAX {
            self.left_out += 1;
            return None;
        }
        self.lines += 1;
        Some(std::mem::take(&mut self.left_out))
    }
}

/// Standard error may be a file on a disk that hangs, or a pipe that nobody reads. So a thread writes to it.
fn write_to_standard_error(line: String) {
    static SPOOL: LazyLock<Option<Spool<String>>> = LazyLock::new(|| Spool::start("log", write).ok());
    fn write(lines: Vec<String>) {
        for line in lines {
            if let Some(file) = &mut *BOUNDED_FILE.lock().unwrap_or_else(PoisonError::into_inner) {
                make_room(file, line.len());
            }
            // Nobody may be listening.
            let _ = std::io::stderr().write_all(line.as_bytes());
        }
    }
    let Some(spool) = &*SPOOL else { return write(vec![line]) };
    let bytes = line.len();
    if spool.push(line, bytes).is_ok() {
        // The process may end after this line.
        spool.flush();
    }
}

fn make_room(file: &mut LogFile, bytes: usize) {
    match file.make_room(bytes) {
        Ok(None) => {}
        Ok(Some(text)) => drop(std::io::stderr().write_all(line(LogLevel::Info, &text).as_bytes())),
        Err(error) => note_background_error(format!("cannot keep the log within `log_max`: {error}")),
    }
}

/// One line, whatever is in it.
fn line(level: LogLevel, what: &str) -> String {
    let time = humantime::format_rfc3339_millis(SystemTime::now());
    let what = what.replace(|c: char| c.is_control(), " ");
    format!("{time} {level:<5} {what}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_counted_and_not_written() {
        let start = Instant::now();
        let mut flood = Flood { since: start, lines: 0, left_out: 0 };
        let admitted = (0..500).filter_map(|_| flood.admit(start)).count();
        assert_eq!(admitted, LINES_MAX as usize);
        assert_eq!(flood.admit(start + PERIOD), Some(500 - u64::from(LINES_MAX)));
        assert_eq!(flood.admit(start + PERIOD), Some(0));
    }

    #[test]
    fn a_line_is_one_line() {
        let text = line(LogLevel::Warn, "refused a\nb\x1b[0m");
        assert!(text.ends_with(" warn  refused a b [0m\n"), "{text}");
    }
}
