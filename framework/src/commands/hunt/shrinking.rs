//! Shrinks a run, and shows how far that is. Nobody knows the number of runs in advance, so there is no bar.

use std::io::{IsTerminal, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use seedbed_runner::hunt::{Case, Failure, Shrunk, Target, shrink_watched};

use super::findings::Interrupt;

/// Without a terminal, a line is written this often.
const LINES_APART: Duration = Duration::from_secs(3);

pub(super) fn shrink(target: &Target<'_>, case: &Case, failure: &Failure, interrupt: &Interrupt) -> Shrunk {
    eprintln!("shrinking {}; Ctrl-C keeps the shortest run so far", failure.check);
    let spinner = std::io::stderr().is_terminal().then(ProgressBar::new_spinner);
    let began = Instant::now();
    let runs = AtomicU64::new(0);
    let written = AtomicU64::new(0);
    let shrunk = shrink_watched(target, case, failure, interrupt.flag(), &|lines| {
        let run = runs.fetch_add(1, Ordering::Relaxed) + 1;
        let text = format!("shrinking: run {run}, faults and commands left: {lines}");
        let due = began.elapsed().div_duration_f64(LINES_APART) as u64;
        if let Some(spinner) = &spinner {
            spinner.set_message(text);
        } else if written.fetch_max(due, Ordering::Relaxed) < due {
            // Nobody may be listening.
            let _ = writeln!(std::io::stderr(), "{text}");
        }
    });
    spinner.inspect(ProgressBar::finish_and_clear);
    shrunk
}
