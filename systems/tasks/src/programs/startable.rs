//! Whether this machine can start a program, as far as its files tell.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use rustix::fs::{Access, access};
use seedbed_real::deploy::{Program, ValueKind};

use super::guardian::PATH;
use super::scripts::has_name;

/// Linux reads no more of the first line of a script.
const SHEBANG_MAX: u64 = 256;

/// These start a program of this machine, which follows their options, numbers and variables.
const LAUNCHERS: &[&str] =
    &["env", "nice", "ionice", "chrt", "nohup", "timeout", "taskset", "setsid", "stdbuf"];
/// These run the file that follows them, or one of [`PLAIN_OPTIONS`]. After other options, a path may be an output.
const INTERPRETERS: &[&str] = &[
    "sh", "bash", "dash", "zsh", "python", "pypy", "perl", "ruby", "node", "php", "Rscript", "julia", "java",
];
const PLAIN_OPTIONS: &[&str] = &["-u", "-jar"];

/// Checks the executable, its interpreter, the files that it starts and the folders of its paths. The error names the file.
pub(super) fn check(program: &Program) -> Result<(), String> {
    let executable = &program.command[0].value;
    check_file(executable).map_err(|error| format!("{executable}: {error}"))?;
    let line = shebang(executable).unwrap_or_default();
    // A carriage return belongs to the word, as it does for the kernel.
    let mut words: Vec<&str> = line.split([' ', '\t']).filter(|word| !word.is_empty()).collect();
    match words.first() {
        Some(interpreter) => {
            check_file(interpreter).map_err(|error| format!("its interpreter {interpreter:?}: {error}"))?
        }
        None => words.extend(program.command.iter().map(|word| word.as_str())),
    }
    // `env` itself would start, so its failure would count as that of the program.
    if let ["/usr/bin/env" | "/bin/env", name, ..] = words[..]
        && !name.starts_with('-')
        && !name.contains(['=', '/', '{'])
    {
        let path = program.env.get("PATH").map_or(PATH, String::as_str);
        if path.split(':').all(|folder| check_file(&format!("{folder}/{name}")).is_err()) {
            return Err(format!("{name:?} is not in {path}"));
        }
    }
    check_started_files(&program.command.iter().map(|word| word.as_str()).collect::<Vec<_>>())?;
    for kind in program.values.values() {
        if let ValueKind::Path { below } = &kind.value
            && !fs::metadata(below).is_ok_and(|found| found.is_dir())
        {
            return Err(format!("there is no folder {below}"));
        }
    }
    Ok(())
}

/// A launcher or an interpreter starts without its file, and then fails like the program itself.
fn check_started_files(command: &[&str]) -> Result<(), String> {
    let [first, rest @ ..] = command else { return Ok(()) };
    let is_launcher = has_name(Path::new(first), LAUNCHERS);
    let started = if is_launcher {
        let is_own = |word: &str| {
            word.starts_with(|letter: char| letter == '-' || letter.is_ascii_digit()) || word.contains('=')
        };
        rest.iter().position(|word| !is_own(word))
    } else if has_name(Path::new(first), INTERPRETERS) {
        rest.iter().position(|word| !PLAIN_OPTIONS.contains(word))
    } else {
        None
    };
    let Some(at) = started else { return Ok(()) };
    // `env -S` takes a whole command in one word.
    if rest[at].starts_with('/') && !rest[at].contains('{') && !(is_launcher && rest[at].contains(' ')) {
        fs::metadata(rest[at]).map_err(|error| format!("{}: {error}", rest[at]))?;
    }
    if is_launcher { check_started_files(&rest[at..]) } else { Ok(()) }
}

fn check_file(path: &str) -> io::Result<()> {
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    Ok(access(path, Access::EXEC_OK)?)
}

/// The first line of a script, after `#!`. An executable need not be readable.
fn shebang(executable: &str) -> Option<String> {
    let mut start = Vec::new();
    File::open(executable).ok()?.take(SHEBANG_MAX).read_to_end(&mut start).ok()?;
    let line = start.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    String::from_utf8(line.to_vec()).ok()
}
