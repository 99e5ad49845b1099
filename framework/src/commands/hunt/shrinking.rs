//! Shrinks a run, and shows how far that is. Nobody knows the number of runs in advance, so there is no bar.

use std::io::{IsTerminal, Write};
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use seedbed_runner::hunt::{self, BestSoFar, Case, Failure, Shrunk, Target};

use super::findings::Interrupt;

/// Without a terminal, a line is written this often.
const LINES_APART: Duration = Duration::from_secs(3);
/// The best case is printed this often at most, and only once it is short.
const CASES_APART: Duration = Duration::from_secs(10);
const PRINTED_LINES_MAX: usize = 20;

struct Shown {
    runs: u64,
    last_line: Instant,
    last_case: Instant,
    /// The size of the last case that was printed.
    lines: usize,
}

pub(super) fn shrink(target: &Target<'_>, case: &Case, failure: &Failure, interrupt: &Interrupt) -> Shrunk {
    eprintln!("shrinking {}; Ctrl-C keeps the shortest run so far", failure.check);
    let spinner = std::io::stderr().is_terminal().then(ProgressBar::new_spinner);
    let shrunk = shrink_aloud(target, case, failure, interrupt.flag(), spinner.as_ref());
    spinner.inspect(ProgressBar::finish_and_clear);
    shrunk
}

/// The same in a test. The progress passes by cargo's capture of the output.
pub(crate) fn shrink_in_test(target: &Target<'_>, case: &Case, failure: &Failure) -> Shrunk {
    eprintln!("shrinking {}", failure.check);
    shrink_aloud(target, case, failure, &AtomicBool::new(false), None)
}

fn shrink_aloud(
    target: &Target<'_>,
    case: &Case,
    failure: &Failure,
    stop: &AtomicBool,
    spinner: Option<&ProgressBar>,
) -> Shrunk {
    let began = Instant::now();
    let shown =
        Mutex::new(Shown { runs: 0, last_line: began, last_case: began, lines: PRINTED_LINES_MAX + 1 });
    // Nobody may be listening.
    let say = |text: &str| _ = writeln!(std::io::stderr(), "{text}");
    hunt::shrink(target, case, failure, stop, &|best: &BestSoFar<'_>| {
        let mut shown = shown.lock().unwrap_or_else(PoisonError::into_inner);
        shown.runs += 1;
        let status = format!("shrinking: run {}, best so far: {best}", shown.runs);
        if let Some(spinner) = spinner {
            spinner.set_message(status);
        } else if shown.last_line.elapsed() >= LINES_APART {
            shown.last_line = Instant::now();
            say(&status);
        }
        if best.lines() < shown.lines && shown.last_case.elapsed() >= CASES_APART {
            (shown.last_case, shown.lines) = (Instant::now(), best.lines());
            let text =
                Vec::from_iter(best.text().lines().map(|line| format!("shrinking: | {line}"))).join("\n");
            spinner.map_or_else(|| say(&text), |spinner| spinner.println(&text));
        }
    })
}
