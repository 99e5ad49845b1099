//! Suspends the runs whose permits have ended, even if the node is frozen, and lets them continue when they get new ones.
//!
//! The watchdog is a shell of its own. The node keeps a file for each run that needs a permit, and the shell reads them every second. A file
//! holds the permit's end as a time of day, and not its length, so that no delay of the node can extend it.

use std::cell::Cell;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::process::{Pid, Signal, kill_process_group};
use seedbed_contract::Store;
use seedbed_transport::clock::since_boot;

use super::folders::make_private;
use super::guardian::shell;

/// The folder of the permits, in that of the runs.
pub(super) const PERMITS: &str = "permits";

/// `$0` is the folder of the permits.
///
/// - `signals` has the state of each run. An earlier watchdog may have suspended runs, so the first round signals all.
/// - If the clock is set back, all permits are `void` until their next renewal.
/// - The guardian must stay awake, to end its run with the node.
/// - If the loop ends, as after a failed fork, the whole shell does, so that the node starts another.
/// - When the node dies, the system wakes suspended runs, so those are killed at once.
const WATCH_SCRIPT: &str = r#"trap '' HUP TERM
{
    trap 'kill -9 0' EXIT
    while sleep 1; do
        before=${signals-unknown} signals= last=${now:-0} now=
        for file in "$0"/*; do
            read -r end group <"$file" || continue
            run=${file##*/} now=${now:-$(date +%s)} signal=CONT
            [ "$now" -ge "$last" ] || void="$void $run:$end"
            case $void in *" $run:$end"*) end=0 ;; esac
            [ "$now" -lt "$end" ] || signal=STOP
            signals="$signals $run:$signal"
            case $signal:$before in
            STOP:*" $run:STOP"*) ;;
            STOP:*) { kill -STOP "-$group"; signal_run STOP "$run" "$group"; kill -CONT "$group"; } & ;;
            CONT:*" $run:STOP"* | CONT:unknown) signal_run CONT "$run" "$group" & ;;
            esac
        done
        wait
    done
} &
read _
kill -9 $!
now=$(date +%s)
for file in "$0"/*; do
    read -r end group <"$file" && [ "$now" -ge "$end" ] && { kill -9 "-$group"; signal_run KILL "${file##*/}" "$group"; } &
done
wait
kill -9 0"#;

/// The watchdog of one worker. Its shell starts with the first run that needs it.
pub(super) struct Watchdog {
    folder: PathBuf,
    shell: Mutex<Option<Child>>,
}

impl Watchdog {
    pub(super) fn of_runs_in(root: &Path) -> Self {
        Self { folder: root.join(PERMITS), shell: Mutex::default() }
    }

    /// Begins to watch a run, unless its job needs no permit.
    pub(super) fn watch<'a>(
        &'a self,
        run: &'a str,
        group: Pid,
        job: &'a dyn Store,
    ) -> io::Result<Option<Permit<'a>>> {
        let Some(until) = job.permitted_until() else { return Ok(None) };
        make_private(&self.folder)?;
        let file = File::create(self.folder.join(run))?;
        let permit = Permit { watchdog: self, job, run, group, file, until: Cell::new(0) };
        permit.write(until)?;
        Ok(Some(permit))
    }

    fn ensure_running(&self) -> io::Result<()> {
        let mut current = self.shell.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(child) = current.as_mut() {
            if !super::process::has_exited(Pid::from_child(child)) {
                return Ok(());
            }
            end_shell(child);
            *current = None;
        }
        *current = Some(shell(WATCH_SCRIPT).arg(&self.folder).spawn()?);
        Ok(())
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        self.shell.get_mut().unwrap_or_else(PoisonError::into_inner).iter_mut().for_each(end_shell);
    }
}

fn end_shell(shell: &mut Child) {
    let _ = kill_process_group(Pid::from_child(shell), Signal::KILL);
    let _ = shell.wait();
}

/// The permit of one run, as the watchdog knows it.
pub(super) struct Permit<'a> {
    watchdog: &'a Watchdog,
    job: &'a dyn Store,
    run: &'a str,
    group: Pid,
    file: File,
    /// The end that the file has, in nanoseconds since the machine's start.
    until: Cell<u64>,
}

impl Permit<'_> {
    /// The end of the permit, in nanoseconds since the machine's start.
    pub(super) const fn until(&self) -> u64 {
        self.until.get()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.until() <= since_boot()
    }

    /// Passes on a renewal. If that fails, the run is suspended until a later call succeeds.
    pub(super) fn renew(&self) {
        let _ = match self.job.permitted_until().filter(|until| *until > self.until()) {
            Some(until) => self.write(until),
            None => self.watchdog.ensure_running(),
        };
    }

    fn write(&self, until: u64) -> io::Result<()> {
        self.watchdog.ensure_running()?;
        // In this order, a pause between the two readings can only make the end earlier.
        let time_of_day = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let left = Duration::from_nanos(until.saturating_sub(since_boot()));
        let end = if left.is_zero() { 0 } else { (time_of_day + left).as_secs() + 1 };
        // With a fixed length, a renewal needs no room on the disk.
        self.file.write_all_at(format!("{end:<20} {}\n", self.group.as_raw_nonzero()).as_bytes(), 0)?;
        self.until.set(until);
        Ok(())
    }

    /// Kills the processes of the run without waking them.
    pub(super) fn kill_run(&self) {
        let group = self.group.as_raw_nonzero().to_string();
        let _ = shell(r#"signal_run KILL "$0" "$1""#).args([self.run, &group]).status();
        let _ = kill_process_group(self.group, Signal::KILL);
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let _ = fs::remove_file(self.watchdog.folder.join(self.run));
    }
}
