//! How far a long run is: a bar on a terminal, a line now and then elsewhere.

use std::io::{IsTerminal, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};
use seedbed_runner::registry::streams::StreamProgress;

use crate::embedding::Embedding;

const SECOND: Duration = Duration::from_secs(1);
/// Without a terminal, a line is written this often.
const LINES_APART: Duration = Duration::from_secs(10);

/// A time as people say it: `50 s`, `12 min`, `3.5 h`.
pub(super) fn rounded(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    match seconds {
        ..100.0 => format!("{seconds:.0} s"),
        ..6000.0 => format!("{:.0} min", seconds / 60.0),
        _ => format!("{:.1} h", seconds / 3600.0),
    }
}

/// The progress of something long, on standard error.
#[derive(Debug)]
pub struct Progress {
    name: String,
    unit: &'static str,
    total: usize,
    bar: Option<ProgressBar>,
    began: Instant,
    /// Lines written so far, where there is no bar.
    lines: AtomicU64,
}

impl Progress {
    /// Of this many units, such as runs; `bytes` are shown as such. Without an expected time the bar tells from
    /// the first unit on how much is left.
    pub fn new(name: &str, total: usize, unit: &'static str, expected: Option<Duration>) -> Self {
        let bar = std::io::stderr().is_terminal().then(|| {
            let bar =
                ProgressBar::with_draw_target(Some(total as u64), ProgressDrawTarget::stderr_with_hz(10));
            let count = match unit {
                "bytes" => "{bytes}/{total_bytes}".to_owned(),
                unit => format!("{{pos}}/{{len}} {unit}"),
            };
            let style = ProgressStyle::with_template(&format!("{{prefix}} {{wide_bar}} {count}{{left}}"));
            let left = move |state: &ProgressState, text: &mut dyn std::fmt::Write| {
                let left = match expected {
                    Some(expected) => Some(expected.saturating_sub(state.elapsed())),
                    None => (state.pos() > 0).then(|| state.eta()),
                };
                // A bar that cannot be drawn is none.
                let _ = left.map_or(Ok(()), |left| write!(text, ", {} left", rounded(left)));
            };
            let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
            bar.set_style(style.with_key("left", left));
            bar.set_prefix(name.to_owned());
            if expected.is_some() {
                bar.enable_steady_tick(SECOND);
            }
            bar
        });
        Self { name: name.into(), unit, total, bar, began: Instant::now(), lines: AtomicU64::new(0) }
    }

    /// This many are done.
    pub fn at(&self, done: usize) {
        match &self.bar {
            Some(bar) => bar.set_position(done as u64),
            None => {
                let interval =
                    Embedding::installed().and_then(|it| it.progress_interval).unwrap_or(LINES_APART);
                let due = self.began.elapsed().div_duration_f64(interval) as u64;
                if self.lines.fetch_max(due, Ordering::Relaxed) < due {
                    // Nobody may be listening.
                    let _ =
                        writeln!(std::io::stderr(), "{}: {done} of {} {}", self.name, self.total, self.unit);
                }
            }
        }
    }

    /// Removes the bar.
    pub fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// Shows how much of a scenario's file or folder is read.
pub(crate) fn of_stream(path: &str, bytes: u64) -> StreamProgress {
    const FIRST_SHOWN: u64 = 4 << 20;

    /// Also removes the bar before an error is shown.
    struct UntilDropped(Progress);

    impl UntilDropped {
        fn at(&self, done: u64) {
            // The first few bytes would predict a wait of days.
            if done >= FIRST_SHOWN {
                self.0.at(done as usize);
            }
        }
    }

    impl Drop for UntilDropped {
        fn drop(&mut self) {
            self.0.finish();
        }
    }

    let progress = UntilDropped(Progress::new(&format!("reading {path}"), bytes as usize, "bytes", None));
    Box::new(move |done| progress.at(done))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_told_in_one_unit() {
        let told = [0.4, 50.2, 330.0, 12_600.0].map(|seconds| rounded(Duration::from_secs_f64(seconds)));
        assert_eq!(told, ["0 s", "50 s", "6 min", "3.5 h"]);
    }
}
