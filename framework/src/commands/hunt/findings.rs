//! Saves and prints the findings of a search: each at once as it is, and later shrunk.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context;
use seedbed_runner::hunt::{Case, Failure, Finding, Shrunk, Tally, Target};
use seedbed_runner::signals::Signals;

use super::relative::for_file;
use super::shrinking::shrink;
use super::{record, save};
use crate::commands::{marked, print};

/// The files of the findings of one point.
pub(super) struct Folder<'a> {
    target: &'a Target<'a>,
    out: &'a Path,
    scenario: &'a str,
    labels: &'a [(String, String)],
    /// One for each finding so far.
    saved: Vec<Saved>,
}

/// How a search has ended. Of several points, the greatest counts.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Ending {
    NothingFound,
    /// No run has judged a named check.
    NeverJudged,
    Found,
}

/// The file of a finding.
struct Saved {
    path: PathBuf,
    /// The changed settings of the run in it, once it is written. A finding takes another run only to be rid of them.
    changes: Option<Vec<String>>,
}

/// Whether somebody has asked the command to stop. It then keeps the shortest runs so far.
#[derive(Clone, Default)]
pub(super) struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// A second signal ends the process at once.
    pub(super) fn listen() -> anyhow::Result<Self> {
        let (signals, interrupt) = (Signals::listen_except_hangup()?, Self::default());
        let Self(flag) = interrupt.clone();
        std::thread::Builder::new().name("interrupt".into()).spawn(move || {
            while let Some(signal) = signals.next() {
                if flag.swap(true, Ordering::Relaxed) {
                    std::process::exit(128 + signal);
                }
            }
        })?;
        Ok(interrupt)
    }

    pub(super) fn has_come(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    pub(super) fn flag(&self) -> &AtomicBool {
        &self.0
    }
}

/// A failure's message in one line, each setting that the hunt has changed, and whether most servers crash.
fn details(case: &Case, failure: &Failure, changes: &[String]) -> String {
    // The operations of a history make one long line, and its last ones matter most.
    let line = if failure.message.contains('\n') { failure.line() } else { failure.message.clone() };
    let mut text = format!("    {line}\n");
    for change in changes {
        let _ = writeln!(text, "    the hunt has changed {change}");
    }
    if let Some(note) = case.note_on_crashes() {
        let _ = writeln!(text, "    {note}");
    }
    text
}

/// Saves a shorter run that fails in another way beside the file at `path`. Returns the lines that tell of it.
pub(super) fn save_other_way(shrunk: &Shrunk, path: &Path) -> anyhow::Result<String> {
    let path =
        path.with_file_name(format!("{}-other-way.toml", path.file_stem().unwrap_or_default().display()));
    let Some(other) = &shrunk.other_way else {
        // The file of an earlier hunt would seem to belong to this finding.
        if path.is_file() {
            std::fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        }
        return Ok(String::new());
    };
    save(&path, for_file(&other.text, &path))?;
    Ok(format!(
        "  a shorter run fails in another way, and may show another bug: {} ({other})\n{}",
        path.display(),
        details(&other.case, &other.failure, &other.changes)
    ))
}

impl<'a> Folder<'a> {
    pub(super) const fn new(target: &'a Target<'a>, out: &'a Path, scenario: &'a str) -> Self {
        Self { target, out, scenario, labels: &[], saved: Vec::new() }
    }

    /// Names the point of the sweep.
    pub(super) fn at_point(self, labels: &'a [(String, String)]) -> Self {
        Self { labels, ..self }
    }

    fn create(&self) -> anyhow::Result<()> {
        std::fs::create_dir_all(self.out)
            .with_context(|| format!("cannot create the folder {}", self.out.display()))
    }

    /// Saves a run without a verdict, so that a person can judge it.
    pub(super) fn save_doubtful(&self, Finding { case, failure, run, .. }: &Finding) -> anyhow::Result<()> {
        self.create()?;
        let path = self.out.join(format!("{}-not-judged.toml", self.scenario));
        save(&path, for_file(&self.target.text(case, failure), &path))?;
        print(&format!("run {run} has no verdict: saved as {}\n", path.display()))
    }

    /// Saves and prints the findings that are new, or that have another run now.
    pub(super) fn save_news(&mut self, findings: &[Finding]) -> anyhow::Result<()> {
        for (place, Finding { case, failure, run, .. }) in findings.iter().enumerate() {
            if place == self.saved.len() {
                self.create()?;
                let mut name = failure.check.replace(|c: char| !c.is_alphanumeric(), "-");
                // Panics at different places are different findings.
                if findings[..place].iter().any(|earlier| earlier.failure.check == failure.check) {
                    name = format!("{name}-{run}");
                }
                self.saved.push(Saved {
                    path: self.out.join(format!("{}-{name}.toml", self.scenario)),
                    changes: None,
                });
            }
            let (Saved { path, changes: saved }, changes) =
                (&mut self.saved[place], self.target.changes(case));
            if saved.as_ref() != Some(&changes) {
                save(path, for_file(&self.target.text(case, failure), path))?;
                let details = details(case, failure, &changes);
                let which = if saved.replace(changes).is_some() {
                    "a later run".into()
                } else {
                    format!("run {run}")
                };
                print(&format!(
                    "{which} violates {}: saved as {}\n{details}",
                    failure.check,
                    path.display()
                ))?;
            }
        }
        Ok(())
    }

    /// Shrinks the findings, unless that is not wanted, and prints the summary.
    pub(super) fn conclude(
        mut self,
        findings: &[Finding],
        tally: &Tally,
        shrinks: bool,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Ending> {
        let runs = tally.runs();
        tally.warning_lines().iter().for_each(|line| eprintln!("{line}"));
        tally.warnings().try_for_each(|text| record::warning(text))?;
        let gaps = tally.gaps(self.target);
        gaps.iter().try_for_each(|gap| print(&format!("\u{2013} {gap}\n")))?;
        gaps.iter().try_for_each(|gap| record::gap(gap))?;
        if findings.is_empty() && interrupt.has_come() {
            print(&format!("interrupted after {runs} runs, none of which violates a check\n"))?;
            return Ok(Ending::NothingFound);
        }
        if findings.is_empty() {
            let without_cases = tally.checks_without_cases(self.target);
            without_cases.iter().try_for_each(|line| print(&format!("\u{2013} {line}\n")))?;
            let failures = tally.never_judged(self.target);
            failures.iter().try_for_each(|failure| print(&marked(&format!("\u{2717} {failure}\n"))))?;
            failures.iter().try_for_each(|failure| record::never_judged(failure))?;
            print(&marked(&match gaps.is_empty() {
                true if !without_cases.is_empty() => format!("\u{2713} no violation in {runs} runs\n"),
                true => format!("\u{2713} every check holds in {runs} runs\n"),
                false => format!("no violation in {runs} runs, as far as the checks were judged\n"),
            }))?;
            return Ok(if failures.is_empty() { Ending::NothingFound } else { Ending::NeverJudged });
        }
        self.save_news(findings)?;
        for (finding, Saved { path, .. }) in findings.iter().zip(&self.saved) {
            let Finding { case, failure, run, count } = finding;
            let found = format!(
                "\u{2717} {}: {count} of {runs} runs, first in run {run}: {}",
                failure.check,
                path.display()
            );
            let text = if shrinks && !interrupt.has_come() {
                let shrunk = shrink(self.target, case, failure, interrupt);
                save(path, for_file(&shrunk.text, path))?;
                record::finding(finding, self.labels, path, &shrunk.failure, &shrunk.changes)?;
                format!(
                    "{found} ({shrunk})\n{}{}",
                    details(&shrunk.case, &shrunk.failure, &shrunk.changes),
                    save_other_way(&shrunk, path)?
                )
            } else {
                let changes = self.target.changes(case);
                record::finding(finding, self.labels, path, failure, &changes)?;
                format!("{found} (not shrunk)\n{}", details(case, failure, &changes))
            };
            print(&marked(&text))?;
        }
        Ok(Ending::Found)
    }
}
