//! Streams the rows of raw tables into CSV files.

use std::fmt::Write as _;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_contract::Time;
use seedbed_contract::raw::{Cell, RawTable, Rows};
use seedbed_contract::table::guarded;

use crate::common::run_context::RunContext;
use crate::common::run_outcome::RunOutcome;

const RUN: RawTable =
    RawTable::new("run", &["seed", "digest", "warmup_ns", "healed_ns", "end_ns", "is_complete"]);

/// The folder with the raw tables of one run. Its clones write to the same files.
#[derive(Clone)]
pub struct RawFolder(Arc<Mutex<State>>);

struct State {
    path: PathBuf,
    /// The tables to write. Empty for all.
    chosen: Vec<String>,
    tables: Vec<Table>,
    /// The first error. An observer cannot return it.
    error: Option<io::Error>,
    /// The text of one cell, kept for its allocation.
    text: String,
    measured_from: Time,
    /// Known once the writers have seen the end, and so have written their unfinished rows.
    end: Option<Time>,
}

struct Table {
    declared: RawTable,
    file: Option<csv::Writer<File>>,
}

/// What a run has written.
pub struct Written {
    /// The names of the tables.
    pub tables: Vec<&'static str>,
    /// False if the run broke off, so that unfinished rows are missing.
    pub is_complete: bool,
}

impl RawFolder {
    /// Makes the folder. If `chosen` names tables, only these and `run` are written.
    ///
    /// # Errors
    /// If it cannot be made, or holds anything: the tables of two runs must not mix.
    pub fn create(path: &Path, chosen: Vec<String>) -> io::Result<Self> {
        std::fs::create_dir_all(path)?;
        if path.read_dir()?.next().is_some() {
            return Err(io::Error::other("the folder is not empty: remove it, or choose another one"));
        }
        Ok(Self(Arc::new(Mutex::new(State {
            path: path.into(),
            chosen,
            tables: Vec::new(),
            error: None,
            text: String::new(),
            measured_from: Time::ZERO,
            end: None,
        }))))
    }

    /// Does a run on this thread, which writes to this folder.
    pub fn fill(&self, run: impl FnOnce() -> RunOutcome) -> RunOutcome {
        let _context = RunContext { raw: Some(self.clone()), ..RunContext::inherited() }.enter();
        run()
    }

    /// Writes the table `run`, and flushes all files.
    ///
    /// # Errors
    /// If a row could not be written, or the run has no table of a chosen name.
    pub fn finish(mut self, seed: u64, outcome: &RunOutcome) -> io::Result<Written> {
        let measured_from = self.state().measured_from;
        let end = self.state().end;
        let digest = outcome.digest.map(|digest| format!("{digest:016x}"));
        let is_complete = end.is_some();
        let row = [
            seed.into(),
            digest.as_deref().into(),
            measured_from.into(),
            outcome.healed.into(),
            end.unwrap_or(outcome.end).into(),
            is_complete.into(),
        ];
        self.declare(&RUN);
        self.write(&RUN, &row);

        let state = &mut *self.state();
        if let Some(error) = state.error.take() {
            return Err(error);
        }
        let mut tables = Vec::new();
        for table in &mut state.tables {
            if let Some(mut file) = table.file.take() {
                file.flush()?;
                tables.push(table.declared.name);
            }
        }
        if let Some(unknown) = state.chosen.iter().find(|name| !tables.contains(&name.as_str())) {
            let known: Vec<&str> = state.tables.iter().map(|table| table.declared.name).collect();
            return Err(io::Error::other(format!(
                "this run has no table `{unknown}`, but {}",
                known.join(", ")
            )));
        }
        Ok(Written { tables, is_complete })
    }

    pub(crate) fn note_warm_up(&self, measured_from: Time) {
        self.state().measured_from = measured_from;
    }

    pub(crate) fn note_end(&self, end: Time) {
        self.state().end = Some(end);
    }

    /// Begins the file of a table with its header.
    pub(crate) fn declare(&self, table: &RawTable) {
        let state = &mut *self.state();
        let name = table.name;
        let is_plain =
            !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        assert!(is_plain, "the name of the raw table `{name}` must consist of letters, digits and `_`");
        let is_taken = state.tables.iter().any(|other| other.declared.name == name)
            || (name == RUN.name && *table != RUN);
        assert!(!is_taken, "there is another raw table of the name `{name}`");

        let mut file = None;
        if *table == RUN || state.chosen.is_empty() || state.chosen.iter().any(|chosen| chosen == name) {
            match begin_file(&state.path, table) {
                Ok(begun) => file = Some(begun),
                Err(error) => _ = state.error.get_or_insert(error.into()),
            }
        }
        state.tables.push(Table { declared: *table, file });
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // A writer's wrong row panics before anything has changed.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Rows for RawFolder {
    fn write(&mut self, table: &RawTable, row: &[Cell<'_>]) {
        let state = &mut *self.state();
        let name = table.name;
        let Some(table) = state.tables.iter_mut().find(|other| other.declared.name == name) else {
            panic!("the raw table `{name}` is not among `RawWriter::tables`");
        };
        assert_eq!(
            row.len(),
            table.declared.columns.len(),
            "a row of `{name}` needs one cell for each column"
        );
        if let Some(file) = &mut table.file
            && let Err(error) = write_row(file, row, &mut state.text)
        {
            table.file = None;
            state.error.get_or_insert(error.into());
        }
    }
}

fn begin_file(folder: &Path, table: &RawTable) -> csv::Result<csv::Writer<File>> {
    let mut file = csv::Writer::from_path(folder.join(format!("{}.csv", table.name)))?;
    file.write_record(table.columns.iter().map(|name| guarded(name).into_owned()))?;
    Ok(file)
}

fn write_row(file: &mut csv::Writer<File>, row: &[Cell<'_>], text: &mut String) -> csv::Result<()> {
    for cell in row {
        text.clear();
        let formatted = match cell {
            Cell::Integer(number) => write!(text, "{number}"),
            Cell::Number(number) => write!(text, "{number}"),
            Cell::Boolean(value) => write!(text, "{value}"),
            Cell::Text(value) => text.write_str(&guarded(value)),
            _ => Ok(()),
        };
        formatted.expect("a string takes any text");
        file.write_field(&*text)?;
    }
    // A record without fields ends the row.
    file.write_record(None::<&[u8]>)
}
