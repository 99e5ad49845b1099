//! Cleans up after this process, however it ends.
//!
//! A guardian is a shell that waits for the end of its standard input. Only this process has the other end of that pipe, and the
//! system closes it even after `kill -9`. Where there is no such shell, a guardian does nothing.

use std::io;
use std::path::Path;
use std::process::{Child, Command, Stdio};

pub(crate) struct Guardian(Option<Child>);

impl Guardian {
    /// It removes a folder, also if a program has protected a part of it.
    pub(crate) fn of_folder(folder: &Path) -> io::Result<Self> {
        Self::start(r#"read _; rm -rf -- "$0" || { chmod -R u+rwX "$0"; rm -rf -- "$0"; }"#, folder)
    }

    /// It kills all processes that it has [adopted](Self::adopt), with their children.
    pub(super) fn of_processes() -> io::Result<Self> {
        Self::start("read _; kill -9 0", Path::new("guardian"))
    }

    /// Lets a command start in the guardian's process group.
    pub(super) fn adopt(&self, command: &mut Command) {
        self.0.iter().for_each(|guardian| set_group(command, guardian.id()));
    }

    fn start(script: &str, argument: &Path) -> io::Result<Self> {
        if !cfg!(unix) {
            return Ok(Self(None));
        }
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", script])
            .arg(argument)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        // In a group of its own, it gets no Ctrl-C from the terminal.
        set_group(&mut command, 0);
        command.spawn().map(|child| Self(Some(child)))
    }
}

#[cfg(unix)]
fn set_group(command: &mut Command, group: u32) {
    std::os::unix::process::CommandExt::process_group(command, group.cast_signed());
}

#[cfg(not(unix))]
fn set_group(_: &mut Command, _: u32) {}

/// Waiting closes its standard input first.
impl Drop for Guardian {
    fn drop(&mut self) {
        let _ = self.0.as_mut().map(Child::wait);
    }
}
