//! Decides who is to blame when a program ends: the program, or the model.

use std::collections::VecDeque;
use std::process::ExitStatus;

use seedbed_runner::__private::AFTER_REFUSAL;
use seedbed_runner::run::RunGuarantee;
use seedbed_runner::run::panics::Panic;
use seedbed_tracer::{Failure, Refusal};

use super::server::Server;
use crate::node::shown;
use crate::process::advice;

const TAIL_LINES_MAX: usize = 20;
const REFUSALS_MAX: usize = 256;
/// A shell exits with these if it cannot execute a command, or cannot find it. The loader does so if a library is missing.
const CANNOT_EXECUTE: [i32; 2] = [126, 127];
/// Words of the output of programs that lack a file.
const SIGNS_OF_MISSING_FILE: [&str; 3] = ["no such file", "filenotfound", "enoent"];

/// Ends the run with exit code 2, which says nothing of the programs.
pub(super) fn cannot_follow(message: &str) -> ! {
    Panic::new(message).at("a program that Seedbed cannot run").violating(RunGuarantee::Machine).raise()
}

/// The refusals with which a node's program has run on until a fault ended its life. They explain no failure of a later life.
#[derive(Debug)]
pub(super) struct Outlived {
    of_earlier_lives: Vec<Refusal>,
    of_running_program: Vec<Refusal>,
}

impl Outlived {
    pub(super) const NONE: Self = Self { of_earlier_lives: Vec::new(), of_running_program: Vec::new() };

    pub(super) fn begin_life(&mut self) {
        self.of_earlier_lives.append(&mut self.of_running_program);
        self.of_earlier_lives.truncate(REFUSALS_MAX);
    }

    /// The program has ended by itself, perhaps because of its refusals.
    pub(super) fn end_program(&mut self) {
        self.of_running_program.clear();
    }

    pub(super) fn has(&self, refusal: &Refusal) -> bool {
        self.of_earlier_lives.contains(refusal)
    }

    pub(super) fn note(&mut self, refusal: Refusal) {
        remember(&mut self.of_running_program, refusal);
    }
}

fn remember(refusals: &mut Vec<Refusal>, refusal: Refusal) {
    if refusals.len() < REFUSALS_MAX && !refusals.contains(&refusal) {
        refusals.push(refusal);
    }
}

/// What one start of a program has printed last, and what the model has refused it.
#[derive(Debug, Default)]
pub(super) struct Witness {
    tail: VecDeque<String>,
    refusals: Vec<Refusal>,
    /// The refusals of the present step.
    of_step: Vec<Refusal>,
}

impl Witness {
    pub(super) fn begin_step(&mut self) {
        self.of_step.clear();
    }

    pub(super) fn hear(&mut self, line: &str) {
        if self.tail.len() == TAIL_LINES_MAX {
            self.tail.pop_front();
        }
        self.tail.push_back(shown(line.as_bytes()));
    }

    pub(super) fn note(&mut self, refusal: Refusal) {
        self.of_step.push(refusal.clone());
        remember(&mut self.refusals, refusal);
    }

    pub(super) fn last_line(&self) -> &str {
        self.tail.back().map_or("it has printed nothing", String::as_str)
    }

    fn tail(&self) -> String {
        match self.tail.is_empty() {
            true => "It has printed nothing.".into(),
            false => self.tail.iter().fold("Its last output:".into(), |all, line| all + "\n  " + line),
        }
    }

    /// Ends the run with exit code 2. `what` completes a sentence that begins with the name of the node.
    pub(super) fn give_up(&self, server: &Server, what: &str) -> ! {
        cannot_follow(&format!("{} {what}\n{}", server.name, self.tail()))
    }

    /// The same, if a refusal may have caused what the program has done.
    pub(super) fn give_up_if_refused(&self, server: &Server, what: &str) {
        let tail = self.tail();
        let named = self.refusals.iter().rev().find(|refusal| refusal.is_named_in(&tail));
        if let Some(refusal) = named.or_else(|| self.of_step.iter().find(|refusal| !refusal.is_routine())) {
            let message = format!(
                "{} {what} after Seedbed refused it {refusal}{}\n{tail}",
                server.name,
                remedy(refusal)
            );
            Panic::new(&message).at(AFTER_REFUSAL).violating(RunGuarantee::Machine).raise();
        }
    }

    /// A feature that was refused in this step, and of which the program has complained.
    pub(super) fn lamented_refusal(&self) -> Option<&Refusal> {
        let mut features = self.of_step.iter().filter(|refusal| matches!(refusal, Refusal::Feature { .. }));
        features.find(|refusal| refusal.is_named_in(&self.tail()))
    }

    /// Returns the status of an exit for which the program itself is responsible. After any other failure, it ends the run.
    pub(super) fn own_exit(&self, server: &Server, failure: &Failure) -> ExitStatus {
        let status = match failure {
            Failure::Exited(status) => *status,
            Failure::Hangs(_) => self.give_up(
                server,
                &format!("{failure}. Virtual time passes only while all threads wait, so a loop that spins needs a `sleep`"),
            ),
            Failure::NotStarted(error) | Failure::System(error) => self.give_up(server, &format!("{failure}{}", advice(error))),
            Failure::Starved(_) => self.give_up(server, &format!("{failure}. Repeat the command when the machine is idle")),
            _ => self.give_up(server, &failure.to_string()),
        };
        if status.success() {
            return status;
        }
        self.give_up_if_refused(server, &failure.to_string());
        if status.code().is_some_and(|code| CANNOT_EXECUTE.contains(&code)) {
            self.give_up(server, &format!("{failure}: a command or a library is missing"));
        }
        status
    }

    /// Ends the run with a violation of `no-panic`.
    pub(super) fn blame(&self, server: &Server, status: ExitStatus, has_lost_power: bool) -> ! {
        let tail = self.tail();
        let lacks_file = SIGNS_OF_MISSING_FILE.iter().any(|sign| tail.to_lowercase().contains(sign));
        let hint = match (has_lost_power, lacks_file) {
            (true, _) => "\nAn earlier power failure has taken what it had not synced.",
            (false, true) => "\nIts working folder has only what `copy` and `files` name.",
            (false, false) => "",
        };
        // Failures of different classes are different bugs.
        let place = format!("the exit of {}", server.subject());
        let message =
            format!("{} has ended ({status})\n{tail}{hint}\nThe run ends here, at {place}", server.name);
        Panic::new(&message).at(&place).violating(RunGuarantee::NoPanic).raise()
    }
}

/// The rest of a sentence about a refusal.
pub(super) const fn remedy(refusal: &Refusal) -> &'static str {
    match refusal {
        Refusal::Write(_) => ". Add that folder to `folders`, or the program's files to `copy`",
        Refusal::Address(_) => ". `address` gives it to a node",
        _ => "",
    }
}
