//! The command as a library in another program, such as a Python interpreter. The executable file and the arguments of the
//! process are then those of the other program.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use seedbed_runner::batch::workers::executor::Executor;

/// What the command would otherwise learn from its process.
#[derive(Debug)]
pub struct Embedding {
    /// The words with which a user runs the command.
    pub name: String,
    /// The program that starts the command again.
    pub program: OsString,
    /// The arguments that come before those of the command.
    pub arguments: Vec<OsString>,
    /// The file with the machine code of the command.
    pub library: PathBuf,
    /// The interpreter with its version, such as `CPython 3.11`. Runs repeat only with the same one.
    pub interpreter: String,
    /// The time between two lines of progress, if a program reads them.
    pub progress_interval: Option<Duration>,
}

static EMBEDDING: OnceLock<Embedding> = OnceLock::new();

impl Embedding {
    /// Makes it hold for this process. Only the first call counts.
    pub fn install(self) {
        let _ = EMBEDDING.set(self);
    }

    pub(crate) fn installed() -> Option<&'static Self> {
        EMBEDDING.get()
    }
}

/// Starts this command in a new process. The caller adds the subcommand.
///
/// # Errors
/// If the system does not tell the executable file.
pub fn this_command() -> io::Result<Command> {
    let Some(embedding) = Embedding::installed() else { return std::env::current_exe().map(Command::new) };
    let mut command = Command::new(&embedding.program);
    command.args(&embedding.arguments);
    Ok(command)
}

/// Returns the executor of a command, or `None` if this machine does its runs. It gets the values of `--dask` and `--jobs`.
pub type FindExecutor = fn(Option<&str>, Option<u16>) -> Result<Option<Box<dyn Executor>>, String>;

static FIND_EXECUTOR: OnceLock<FindExecutor> = OnceLock::new();

/// Lets `run` and `hunt` use other machines. Only the first call counts.
pub fn find_executors_with(find: FindExecutor) {
    let _ = FIND_EXECUTOR.set(find);
}

pub(crate) fn executor(dask: Option<&str>, jobs: Option<u16>) -> anyhow::Result<Option<Box<dyn Executor>>> {
    match FIND_EXECUTOR.get() {
        Some(find) => find(dask, jobs).map_err(anyhow::Error::msg),
        None if dask.is_none() => Ok(None),
        None => anyhow::bail!(
            "only the command `seedbed` from the Python wheel can use Dask: see docs/simulate/executors.md, or use `run --shard`"
        ),
    }
}

/// Identifies the build of a program or a library, wherever it is copied.
///
/// # Errors
/// If the file cannot be read.
pub fn build_of(file: &Path) -> io::Result<String> {
    crate::commands::hash_program(file).map(|hash| hash.to_hex().to_string())
}
