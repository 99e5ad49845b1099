//! One worker process, as its parent sees it.

use std::io::BufReader;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use super::{WorkerAnswer, decode_answer, pipe};

/// A handle to a child process that calls [`serve`](super::serve()). It is killed when this is dropped.
#[derive(Debug)]
pub struct WorkerProcess {
    process: Child,
    orders: ChildStdin,
    answers: BufReader<ChildStdout>,
    is_usable: bool,
}

impl WorkerProcess {
    /// Spawns the command as a worker, with pipes for its standard input and output.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn start(mut command: Command) -> Result<Self, String> {
        // Ctrl-C is for the parent, which may still need its workers to save what it has found.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process = started.map_err(|error| format!("cannot start a process for this run: {error}"))?;
        let (orders, answers) = process.stdin.take().zip(process.stdout.take()).expect("both are pipes");
        Ok(Self { process, orders, answers: BufReader::new(answers), is_usable: true })
    }

    /// Makes the worker load an experiment, to which all later orders refer.
    ///
    /// # Errors
    /// If the worker could not load the experiment, or has ended.
    pub fn greet(&mut self, greeting: &[u8]) -> Result<(), String> {
        decode_answer::<WorkerAnswer<()>>(&self.ask(greeting)?)?.result
    }

    /// Sends an encoded order, and waits for its encoded answer.
    ///
    /// # Errors
    /// If the process ends before it answers, or its answer cannot be read.
    pub fn ask(&mut self, order: &[u8]) -> Result<Vec<u8>, String> {
        self.is_usable = false;
        let answer = pipe::send_encoded(&mut self.orders, order)
            .and_then(|()| pipe::receive_encoded(&mut self.answers))
            .map_err(|_| format!("the process of this run has ended before the run ({})", self.end()))?;
        let is_worker_unusable: bool = decode_answer(&answer)?;
        self.is_usable = !is_worker_unusable;
        Ok(answer)
    }

    /// Whether the worker can take another order.
    #[must_use]
    pub const fn is_usable(&self) -> bool {
        self.is_usable
    }

    /// Kills the process, and returns its exit status as text.
    pub fn end(&mut self) -> String {
        self.is_usable = false;
        // The process may have ended by itself, and then keeps its own status.
        let _ = self.process.kill();
        self.process.wait().map_or_else(|error| error.to_string(), |status| status.to_string())
    }
}

impl Drop for WorkerProcess {
    fn drop(&mut self) {
        self.end();
    }
}
