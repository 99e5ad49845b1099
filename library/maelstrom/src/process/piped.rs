//! A program in real time, behind plain pipes. Its node looks at them every millisecond, and makes the simulator wait for the clock.

use std::io::{self, Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use seedbed_contract::{Duration, Time};

use super::pacing::Pacing;
use super::{Fault, FaultKind, Guardian, Process, Ran, advice};

const POLL: Duration = Duration::from_millis(1);
/// Maximum number of bytes that may wait in each stream.
const WAITING_MAX: usize = 16 << 20;
/// The number of polls between the exit of a program and its report, unless its streams end before.
const POLLS_AFTER_EXIT: u32 = 200;

pub(super) struct Piped {
    child: Child,
    input: Sender<Vec<u8>>,
    standard: Stream,
    errors: Stream,
    /// `None` before its first step.
    pacing: Option<Pacing>,
    _guardian: Guardian,
}

/// What a thread has read from a pipe.
struct Stream {
    waiting: Arc<Mutex<Vec<u8>>>,
    reader: JoinHandle<()>,
}

impl Stream {
    fn of(mut pipe: impl Read + Send + 'static) -> io::Result<Self> {
        let waiting = Arc::<Mutex<Vec<u8>>>::default();
        let shared = waiting.clone();
        let read = move || {
            let mut piece = [0; 1 << 14];
            while let Ok(length @ 1..) = pipe.read(&mut piece) {
                let mut waiting = shared.lock().unwrap_or_else(PoisonError::into_inner);
                if waiting.len() <= WAITING_MAX {
                    waiting.extend_from_slice(&piece[..length]);
                }
            }
        };
        Ok(Self { waiting, reader: thread::Builder::new().spawn(read)? })
    }

    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.waiting.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Piped {
    pub(super) fn start(command: Command) -> Result<Self, Fault> {
        Self::spawn(command).map_err(|error| {
            FaultKind::CannotRun.with(format!("cannot be started: {error}{}", advice(&error)))
        })
    }

    fn spawn(mut command: Command) -> io::Result<Self> {
        let guardian = Guardian::of_processes()?;
        guardian.adopt(&mut command);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (Some(mut stdin), Some(stdout), Some(stderr)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            unreachable!("the command has asked for three pipes")
        };
        // A program that reads nothing must not stop the simulator.
        let (input, lines) = channel::<Vec<u8>>();
        thread::Builder::new()
            .spawn(move || lines.into_iter().try_for_each(|line| stdin.write_all(&line)))?;
        Ok(Self {
            child,
            input,
            standard: Stream::of(stdout)?,
            errors: Stream::of(stderr)?,
            pacing: None,
            _guardian: guardian,
        })
    }

    /// Its last words may still be in the pipes.
    fn wait_for_streams(&self) {
        for _ in (0..POLLS_AFTER_EXIT)
            .take_while(|_| !(self.standard.reader.is_finished() && self.errors.reader.is_finished()))
        {
            thread::sleep(POLL.into());
        }
    }
}

impl Process for Piped {
    fn give(&mut self, line: &[u8]) {
        // If it has closed its input, it gets no more.
        let _ = self.input.send(line.into());
    }

    fn run(&mut self, steady: Time, _: Time) -> Ran {
        let pacing = self.pacing.get_or_insert_with(|| Pacing::new(self.child.id(), steady));
        if let Err(fault) = pacing.wait_until(steady) {
            return Ran { fault: Some(fault), ..Ran::default() };
        }
        let exit = self.child.try_wait().ok().flatten().inspect(|_| self.wait_for_streams());
        let (standard, errors) = (self.standard.take(), self.errors.take());
        let floods = standard.len().max(errors.len()) > WAITING_MAX;
        let flood = floods
            .then(|| FaultKind::Limit.with(format!("has written more than {WAITING_MAX} bytes at once")));
        let fault = flood.or_else(|| Some(FaultKind::Exit.with(format!("has ended ({})", exit?))));
        Ran { standard, errors, wakes_after: Some(POLL), fault }
    }
}

impl Drop for Piped {
    fn drop(&mut self) {
        // It may have ended already. The guardian then kills its children.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
