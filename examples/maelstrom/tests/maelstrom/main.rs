//! `seedbed maelstrom` and the protocols `program` and `servers`, as a user meets them.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod blame;
mod conformance;
mod disks;
mod failures;
mod figures;
mod http_load;
mod hunts;
mod machines;
mod routing;
mod server_clients;
mod servers;
mod syscalls;
mod tools;
mod tracer;
mod verdicts;
mod workloads;

use std::path::PathBuf;
use std::process::{Command, Output};

const SEEDBED: &str = env!("CARGO_BIN_EXE_maelstrom-seedbed");
const NODE: &str = env!("CARGO_BIN_EXE_maelstrom-node");

/// A working folder, which has the test nodes as `./node`.
struct Folder(PathBuf);

/// The exit code of a command, and all that it has printed.
struct Ran {
    code: i32,
    text: String,
}

impl Folder {
    fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("seedbed-maelstrom-{}-{name}", std::process::id()));
        std::fs::create_dir_all(path.join("tmp")).unwrap();
        std::os::unix::fs::symlink(NODE, path.join("node")).unwrap();
        Self(path)
    }

    /// The words of the line, and then the last arguments as they are.
    fn command(&self, line: &str, last: &[&str]) -> Command {
        let mut command = Command::new(SEEDBED);
        command.args(line.split(' ')).args(last).current_dir(&self.0).env("TMPDIR", self.0.join("tmp"));
        command
    }

    fn run_with(&self, line: &str, last: &[&str]) -> Ran {
        Ran::of(&mut self.command(line, last))
    }

    fn run(&self, line: &str) -> Ran {
        self.run_with(line, &[])
    }

    fn test(&self, flags: &str) -> Ran {
        self.run(&format!("maelstrom test --bin ./node {flags}"))
    }

    /// Tests `node.py` with this code.
    fn python(&self, flags: &str, code: &str) -> Ran {
        self.write("node.py", include_str!("node.py"));
        self.run_with(&format!("maelstrom test {flags} --bin python3 node.py"), &[code])
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.join(file)).unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.0.join(file), text).unwrap();
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl Ran {
    fn of(command: &mut Command) -> Self {
        let Output { status, stdout, stderr } = command.output().unwrap();
        Self { code: status.code().unwrap(), text: String::from_utf8([stderr, stdout].concat()).unwrap() }
    }

    #[track_caller]
    fn expect(&self, code: i32, parts: &[&str]) -> &Self {
        assert!(
            self.code == code && parts.iter().all(|part| self.text.contains(part)),
            "{parts:?}, {}:\n{}",
            self.code,
            self.text
        );
        self
    }

    /// The word after these words.
    fn word_after(&self, words: &str) -> &str {
        self.text.split_once(words).unwrap().1.split_whitespace().next().unwrap()
    }
}
