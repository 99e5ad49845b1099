//! How a program is started: its file, its arguments, and an environment that is the same in each run.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::Duration;
use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{Problem, Span, Spanned};
use seedbed_runner::registry::programs::locate;

use crate::definition::{Pace, Params};

/// The variables by which programs find their runtimes and libraries. No other variable of the user reaches a program.
pub(crate) const INHERITED: [&str; 20] = [
    "BUNDLE_GEMFILE",
    "CLASSPATH",
    "CONDA_PREFIX",
    "DOTNET_ROOT",
    "DYLD_LIBRARY_PATH",
    "GEM_HOME",
    "GEM_PATH",
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PYENV_ROOT",
    "PYENV_VERSION",
    "PYTHONHOME",
    "PYTHONPATH",
    "RBENV_VERSION",
    "RUBYLIB",
    "SYSTEMROOT",
    "VIRTUAL_ENV",
];
/// If Python wrote its cache in one run and read it in the next, its objects would have other addresses.
pub(crate) const FIXED: [(&str, &str); 3] =
    [("LANG", "C.UTF-8"), ("TZ", "UTC"), ("PYTHONDONTWRITEBYTECODE", "1")];

#[derive(Debug)]
pub(crate) struct Launch {
    bin: PathBuf,
    args: Vec<OsString>,
    env: Vec<(String, String)>,
    pub(crate) pace: Pace,
    pub(crate) start_gap: Duration,
}

impl Launch {
    /// Finds the files of a program, and executes nothing.
    pub(crate) fn of(params: &Params, files: &dyn Files) -> Result<Self, Problem> {
        let wrong = |message| Problem::new(params.bin.span, message);
        let missing = |why| match params.bin.contains(' ') {
            true => wrong(why)
                .help("name only the program here, and its arguments after it, without quotes around all"),
            false => wrong(why),
        };
        let bin =
            locate(&params.bin, files).or_else(|why| in_path(&params.bin).ok_or(why)).map_err(missing)?;
        check_executable(&bin, params.bin.span)?;
        // The program runs in an empty folder, where a relative path would lead nowhere.
        let args = params
            .args
            .iter()
            .map(|arg| locate(arg, files).map_or_else(|_| arg.into(), Into::into))
            .collect();
        let mut env = Vec::new();
        for variable in &params.env {
            let (name, value) = split_variable(variable)?;
            env.push((name.into(), value.into()));
        }
        Ok(Self { bin, args, env, pace: params.pace, start_gap: params.start_gap.unwrap_or(Duration::ZERO) })
    }

    /// The command for a node with this folder. The first one for a program says what will run.
    pub(crate) fn command(&self, folder: &Path) -> Command {
        announce(&self.bin, &self.args);
        let inherited = INHERITED.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?)));
        let mut command = Command::new(&self.bin);
        command.args(&self.args).current_dir(folder).env_clear();
        command.envs(inherited).envs(FIXED).env("TMPDIR", folder).envs(self.env.iter().cloned());
        command
    }
}

pub(crate) fn check_executable(program: &Path, span: Span) -> Result<(), Problem> {
    if is_executable(program) {
        return Ok(());
    }
    let help = "run `chmod +x` on it. A script also needs a first line such as `#!/usr/bin/env python3`";
    Err(Problem::new(span, format!("{} is not executable", program.display())).help(help))
}

/// The name and the value.
pub(crate) fn split_variable(variable: &Spanned<String>) -> Result<(&str, &str), Problem> {
    let pair = variable.split_once('=').filter(|(name, _)| !name.is_empty());
    pair.ok_or_else(|| Problem::new(variable.span, "this is not a variable").expected("NAME=VALUE"))
}

/// Says what will run, once for each command.
pub(crate) fn announce(program: &Path, args: &[OsString]) {
    static ANNOUNCED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let words = std::iter::once(program.as_os_str()).chain(args.iter().map(OsString::as_os_str));
    let line =
        words.map(|word| shown(Path::new(word))).collect::<Vec<_>>().join(" ").replace(char::is_control, " ");
    let mut announced = ANNOUNCED.lock().unwrap_or_else(PoisonError::into_inner);
    if !announced.contains(&line) {
        // Nobody may be listening.
        let _ = writeln!(std::io::stderr(), "running {line}");
        announced.insert(line);
    }
}

/// A path below the working folder is shown from there.
fn shown(path: &Path) -> String {
    let below = std::env::current_dir()
        .ok()
        .and_then(|here| Some(Path::new(".").join(path.strip_prefix(here).ok()?)));
    seedbed_runner::common::shell::quoted(&below.as_deref().unwrap_or(path).to_string_lossy())
}

/// The file that a shell would run for a name without a slash.
pub(crate) fn in_path(name: &str) -> Option<PathBuf> {
    let folders = std::env::var_os("PATH").filter(|_| !name.contains(std::path::is_separator))?;
    let file = format!("{name}{}", std::env::consts::EXE_SUFFIX);
    let mut files = std::env::split_paths(&folders)
        .filter(|folder| folder.is_absolute())
        .map(|folder| folder.join(&file));
    files.find(|file| file.is_file() && is_executable(file))
}

#[cfg(unix)]
fn is_executable(file: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    // A file that has gone is reported when it is started.
    !file.metadata().is_ok_and(|metadata| metadata.permissions().mode() & 0o111 == 0)
}

#[cfg(not(unix))]
const fn is_executable(_: &Path) -> bool {
    true
}
