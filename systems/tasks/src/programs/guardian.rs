//! Ends the processes of a run and cleans up after it, however the node ends.
//!
//! A guardian is a shell that waits for the end of its standard input. The node has the other end of that pipe, and the system
//! closes it even after `kill -9`. Its standard output is the run's lock, for which the node's next life waits.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use super::template::CommandLine;

/// The `PATH` of guardians, and of programs that set none.
pub(super) const PATH: &str = "/usr/local/bin:/usr/bin:/bin";
/// The environment variable that holds the name of the run.
pub(super) const RUN_VARIABLE: &str = "SEEDBED_RUN";
/// Between two looks at a cleanup command.
const LOOK: Duration = Duration::from_millis(2);

/// `signal_run SIGNAL RUN GROUP` signals the processes of a run. On Linux, it finds those that have left the group, as `setsid` and
/// `timeout` do. They may fork meanwhile, so the search is repeated.
const SIGNAL_FUNCTION: &str = r#"signal_run() {
    for _ in 1 2 3 4 5; do
        found=$(grep -lsxzF -e "SEEDBED_RUN=$2" /proc/[0-9]*/environ)
        [ -n "$found" ] || break
        for file in $found; do
            file=${file#/proc/}
            kill "-$1" "${file%/environ}"
        done
    done
    kill "-$1" "-$3"
}"#;

/// `$0` is the name of the run. If the node dies, the system sends SIGHUP to a group with suspended processes. Standard
/// error may be the input of the other guardian, and is only kept open.
const KILL_SCRIPT: &str = r#"trap '' HUP TERM
exec 9>&2 2>/dev/null
read _
signal_run KILL "$0" $$"#;

/// If the node has died without a word, the input ends once the other guardian has killed the run. The killed processes get a second to
/// finish their system calls, and this guardian must limit the command's time itself: `$0` has the seconds.
///
/// A service manager may send SIGTERM to all processes of the node. `$1` is the record of the cleanup, which is emptied unless SIGHUP,
/// SIGINT, SIGKILL or SIGTERM has ended the command.
const CLEANUP_SCRIPT: &str = r#"trap '' TERM
exec 9>&1 >/dev/null
read _ || { sleep 1; { sleep "$0"; kill -9 0; } & }
(trap - TERM; shift; exec "$@")
code=$?
case $code in 129 | 130 | 137 | 143) ;; *) true >"$1" ;; esac
[ -z "$!" ] || kill -9 0
exit $code"#;

/// Leads the process group of a run. Until it is dropped, the number of the group cannot pass to other processes.
pub(super) struct GroupGuardian(Child);

impl GroupGuardian {
    /// It keeps the input of `cleanup` open, so that the node's death starts no cleanup while the run still acts.
    pub(super) fn start(run: &str, lock: &File, cleanup: Option<&CleanupGuardian>) -> io::Result<Self> {
        let mut command = shell(KILL_SCRIPT);
        if let Some(input) = cleanup.and_then(|cleanup| cleanup.0.stdin.as_ref()) {
            command.stderr(input.as_fd().try_clone_to_owned()?);
        }
        command.stdout(lock.try_clone()?).arg(run).spawn().map(Self)
    }

    /// Lets a command start in the group.
    pub(super) fn adopt(&self, command: &mut Command) {
        command.process_group(self.0.id().cast_signed());
    }

    pub(super) fn group(&self) -> Pid {
        Pid::from_child(&self.0)
    }

    /// Kills the group, and all processes that have left it.
    pub(super) fn kill_all(mut self) {
        // A program may have stopped its whole group.
        let _ = kill_process_group(self.group(), Signal::CONT);
        drop(self.0.stdin.take());
        super::process::wait_for_exit(self.group());
    }
}

/// Kills the group alone, which takes no search.
impl Drop for GroupGuardian {
    fn drop(&mut self) {
        let _ = kill_process_group(self.group(), Signal::KILL);
        let _ = self.0.wait();
    }
}

/// Runs the cleanup command of a run.
pub(super) struct CleanupGuardian(Child);

impl CleanupGuardian {
    /// `prepare` gives the command its environment.
    pub(super) fn start(
        cleanup: &CommandLine,
        time: Duration,
        record: &Path,
        lock: &File,
        prepare: impl FnOnce(&mut Command),
    ) -> io::Result<Self> {
        let mut command = shell(CLEANUP_SCRIPT);
        prepare(
            command
                .stdout(lock.try_clone()?)
                .arg(time.as_millis().div_ceil(1_000).to_string())
                .arg(record)
                .arg(&cleanup.executable)
                .args(&cleanup.arguments),
        );
        super::process::start_with_huge_pages(&mut command).map(Self)
    }

    /// Runs the command. Returns none if it had to be killed after this time.
    pub(super) fn run(mut self, time: Duration) -> Option<ExitStatus> {
        if let Some(mut input) = self.0.stdin.take() {
            let _ = input.write_all(b"\n");
        }
        let (end, group) = (Instant::now() + time, Pid::from_child(&self.0));
        while !super::process::has_exited(group) && Instant::now() < end {
            std::thread::sleep(LOOK);
        }
        let is_in_time = super::process::has_exited(group);
        let _ = kill_process_group(group, Signal::KILL);
        self.0.wait().ok().filter(|_| is_in_time)
    }
}

/// A shell that knows `signal_run`, and whose standard input is a pipe from the node.
pub(super) fn shell(script: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", &format!("{SIGNAL_FUNCTION}\n{script}")]).env_clear().env("PATH", PATH);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    // In a group of its own, it gets no Ctrl-C from the node's terminal.
    command.process_group(0);
    command
}

#[cfg(test)]
mod tests {
    use seedbed_runner::common::scratch::Scratch;

    use super::*;

    #[test]
    fn the_cleanup_after_a_dead_node_waits_for_a_slow_end_of_the_run() {
        let scratch = Scratch::new().unwrap();
        let [lock, record, cleaned] = ["lock", "record", "cleaned"].map(|name| scratch.path().join(name));
        let lock = File::create(lock).unwrap();
        let command = CommandLine { executable: "touch".into(), arguments: vec![cleaned.clone().into()] };
        let mut cleanup =
            CleanupGuardian::start(&command, Duration::from_secs(60), &record, &lock, |_| {}).unwrap();
        let run = GroupGuardian::start("slow-end", &lock, Some(&cleanup)).unwrap();
        // As for the node's death, but the guardian of the run notices it late.
        drop(cleanup.0.stdin.take());
        std::thread::sleep(Duration::from_secs(3));
        let is_early = cleaned.exists();
        run.kill_all();
        cleanup.0.wait().unwrap();
        assert_eq!((is_early, cleaned.exists()), (false, true));
    }
}
