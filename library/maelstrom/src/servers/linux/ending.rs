//! Decides who is to blame when a program ends: the program, or the model.

mod refusals;

use std::process::ExitStatus;

use seedbed_contract::{Duration, Time};
use seedbed_runner::common::panics::Panic;
use seedbed_runner::common::run_context::leave_last_output;
use seedbed_runner::common::run_failure::RunGuarantee;
use seedbed_tracer::{Failure, Refusal};

use self::refusals::{is_probe, lasting_part};
use super::last_output::LastOutput;
use super::server::Server;
use crate::process::advice;

const REFUSALS_MAX: usize = 256;
/// A shell exits with these if it cannot execute a command, or cannot find it. The loader does so if a library is missing.
const CANNOT_EXECUTE: [i32; 2] = [126, 127];
/// The place of a failure that a refusal of the model may have caused.
const AFTER_REFUSAL: &str = "a call that Seedbed has refused";
const HINT_TO_COPY: &str = "Its working folder has only what `copy` and `files` name";
/// Maximum number of refusals that a message lists.
const LISTED_MAX: usize = 5;
/// The machine itself ends a step between two changes of files. Steps that are so close count as one.
const SAME_STEP: Duration = Duration::from_micros(100);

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
        self.of_earlier_lives.contains(&lasting_part(refusal))
    }

    pub(super) fn note(&mut self, refusal: &Refusal) {
        remember(&mut self.of_running_program, lasting_part(refusal));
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
    now: Time,
    output: LastOutput,
    refusals: Vec<Refusal>,
    /// The refusals of the present step that no earlier life has survived, and the time of the last one.
    of_step: Vec<Refusal>,
    refused_at: Time,
    /// The last refusal, if it is of the present step and a probe of runtimes, and its time.
    last_probe: Option<Refusal>,
    probed_at: Time,
    /// Sentences on where its connections have led, once it has ended.
    pub(super) detours: Vec<String>,
}

impl Witness {
    pub(super) fn begin_step(&mut self, now: Time) {
        self.now = now;
        if self.refused_at + SAME_STEP < now {
            self.of_step.clear();
        }
        if self.probed_at + SAME_STEP < now {
            self.last_probe = None;
        }
    }

    pub(super) fn hear(&mut self, line: &str) {
        self.output.add(self.now, line);
    }

    pub(super) fn note(&mut self, refusal: Refusal, is_outlived: bool) {
        if is_probe(&refusal) {
            self.last_probe = Some(refusal);
            self.probed_at = self.now;
            return;
        }
        self.last_probe = None;
        if !is_outlived {
            self.refused_at = self.now;
            remember(&mut self.of_step, refusal.clone());
        }
        remember(&mut self.refusals, refusal);
    }

    pub(super) fn last_line(&self) -> &str {
        self.output.last_line().unwrap_or("it has printed nothing")
    }

    /// For the violation of a check, in one line.
    pub(super) fn cause_with_hints(&self) -> String {
        let cause = self.output.cause(self.now).unwrap_or_else(|| self.last_line().into());
        let hint = if self.lacks_own_file() { format!(". {HINT_TO_COPY}") } else { String::new() };
        let detours: String = self.detours.iter().map(|detour| format!(". {detour}")).collect();
        format!("{cause}{hint}{detours}{}", self.refusals_beside())
    }

    /// Whether it complains of a missing file that `copy` could give it.
    fn lacks_own_file(&self) -> bool {
        let is_named = |probe: &Refusal| probe.is_named_in(&self.output.excerpt(self.now));
        self.output.lacks_file(self.now) && !self.last_probe.as_ref().is_some_and(is_named)
    }

    /// A remark that follows a violation, or nothing.
    pub(super) fn refusals_beside(&self) -> String {
        self.listed_refusals().map(|listed| format!(" ({listed})")).unwrap_or_default()
    }

    /// The latest first, because they are the likeliest to matter.
    fn listed_refusals(&self) -> Option<String> {
        let mut refusals = self.last_probe.iter().chain(self.refusals.iter().rev());
        let mut listed: Vec<String> = refusals.by_ref().take(LISTED_MAX).map(Refusal::to_string).collect();
        let further = refusals.count();
        if further > 0 {
            listed.push(format!("and {further} more"));
        }
        (!listed.is_empty()).then(|| format!("Seedbed had refused it {}", listed.join("; ")))
    }

    /// Ends the run, and hands all last output to the incident page.
    fn raise(&self, panic: Panic) -> ! {
        leave_last_output(self.output.recent(self.now));
        panic.raise()
    }

    /// Ends the run with exit code 2. `what` completes a sentence that begins with the name of the node.
    pub(super) fn give_up(&self, server: &Server, what: &str) -> ! {
        let what = what.trim_end_matches('.');
        cannot_follow(&format!("{} {what}.\n{}", server.name, self.output.excerpt(self.now)))
    }

    /// The same, if a refusal of this step may have caused what the program has done. Its output has no say in that.
    pub(super) fn give_up_if_refused(&self, server: &Server, what: &str) {
        // Those with a remedy come first, and of the others the last one.
        let Some(refusal) = self.of_step.iter().find(|it| !it.is_routine()).or(self.of_step.last()) else {
            return;
        };
        let message = format!(
            "{} {what} after Seedbed refused it {refusal}{}\n{}",
            server.name,
            remedy(refusal),
            self.output.excerpt(self.now)
        );
        self.raise(Panic::new(&message).at(AFTER_REFUSAL).violating(RunGuarantee::Machine));
    }

    /// A feature that was refused in this step, and of which the program has complained.
    pub(super) fn lamented_refusal(&self) -> Option<&Refusal> {
        let mut features = self.of_step.iter().filter(|refusal| matches!(refusal, Refusal::Feature { .. }));
        features.find(|refusal| refusal.is_named_in(&self.output.excerpt(self.now)))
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

    /// Ends the run with a violation of `no-panic`. `loss` tells of an earlier power failure.
    pub(super) fn blame(&self, server: &Server, status: ExitStatus, loss: Option<String>) -> ! {
        let cause = self.output.cause(self.now).map(|cause| format!(": {cause}")).unwrap_or_default();
        let mut lines =
            vec![format!("{} has ended ({status}){cause}", server.name), self.output.excerpt(self.now)];
        if let Some(loss) = loss {
            lines.push(loss);
        } else if self.lacks_own_file() {
            lines.push(format!("{HINT_TO_COPY}."));
        }
        lines.extend(self.detours.iter().map(|detour| format!("{detour}.")));
        lines.extend(self.listed_refusals().map(|listed| listed + "."));
        // Failures of different classes are different bugs.
        let place = format!("the exit of {}", server.subject());
        lines.push(format!("The run ends here, at {place}"));
        self.raise(Panic::new(lines.join("\n")).at(&place).violating(RunGuarantee::NoPanic))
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
