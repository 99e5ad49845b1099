//! Whether this machine can start a program, as far as its files tell.

use std::fs::{self, File};
use std::io::{self, Read};

use rustix::fs::{Access, access};
use seedbed_real::__private::{Program, ValueKind};

use super::guardian::PATH;

/// Linux reads no more of the first line of a script.
const SHEBANG_MAX: u64 = 256;

/// Checks the executable, its interpreter and the folders of its paths. The error names the file.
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
    for kind in program.values.values() {
        if let ValueKind::Path { below } = &kind.value
            && !fs::metadata(below).is_ok_and(|found| found.is_dir())
        {
            return Err(format!("there is no folder {below}"));
        }
    }
    Ok(())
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
