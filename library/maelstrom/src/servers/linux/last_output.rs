//! The last lines of a program, and the one among them that seems to say why it has failed. This decides no verdict.

use std::collections::VecDeque;

use seedbed_contract::{Duration, Time};

/// A dump of all threads can follow the cause.
const LINES_MAX: usize = 2000;
const LINE_CHARACTERS_MAX: usize = 500;
/// The number of last lines that a message shows.
const TAIL_LINES: usize = 20;
/// The number of lines that a message shows from the cause on.
const CAUSE_LINES: usize = 4;
/// Maximum number of lines, such as "shutting down", that may follow the error that ends a program.
const FAREWELL_LINES: usize = 3;
/// A runtime may sleep a little between its last words and its exit.
const LAST_WORDS_WITHIN: Duration = Duration::from_millis(500);

const PYTHON_TRACEBACK: &str = "Traceback (most recent call last)";
const SIGNS_OF_FATALITY: [&str; 3] = ["fatal", "panic", "assertion"];
const SIGNS_OF_ERROR: [&str; 5] = ["error", "exception", "fail", "cannot", "can't"];
/// What Python, Node.js, Java, Ruby, Perl and the C library say of a file or a module that is missing.
const SIGNS_OF_MISSING_FILE: [&str; 9] = [
    "no such file",
    "filenotfound",
    "enoent",
    "no module named",
    "cannot find module",
    "could not find or load main class",
    "noclassdeffounderror",
    "cannot load such file",
    "can't locate",
];
/// What OpenSSL and Go, Java, Node.js, rustls and others say of a certificate from the future.
const SIGNS_OF_EARLY_DATE: [&str; 5] =
    ["is not yet valid", "CertificateNotYetValid", "CERT_NOT_YET_VALID", "NotValidYet", "not valid yet"];

pub(super) fn speaks_of_early_date(line: &str) -> bool {
    SIGNS_OF_EARLY_DATE.iter().any(|sign| line.contains(sign))
}

#[derive(Debug, Default)]
pub(super) struct LastOutput {
    lines: VecDeque<Line>,
}

#[derive(Debug)]
struct Line {
    at: Time,
    text: String,
}

impl Line {
    fn has(&self, signs: &[&str]) -> bool {
        let text = self.text.to_lowercase();
        signs.iter().any(|sign| text.contains(sign))
    }
}

impl LastOutput {
    pub(super) fn add(&mut self, at: Time, line: &str) {
        if self.lines.len() == LINES_MAX {
            self.lines.pop_front();
        }
        let mut letters = line.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
        let mut text: String = letters.by_ref().take(LINE_CHARACTERS_MAX).collect();
        if letters.next().is_some() {
            text += "...";
        }
        self.lines.push_back(Line { at, text });
    }

    pub(super) fn last_line(&self) -> Option<&str> {
        self.lines.back().map(|line| line.text.as_str())
    }

    /// The place of the first line that was printed shortly before this time.
    fn recent_from(&self, now: Time) -> usize {
        self.lines.partition_point(|line| line.at + LAST_WORDS_WITHIN < now)
    }

    pub(super) fn recent(&self, now: Time) -> Vec<String> {
        self.lines.range(self.recent_from(now)..).map(|line| line.text.clone()).collect()
    }

    fn place_of_cause(&self, now: Time) -> Option<usize> {
        // Runtimes indent the frames of a stack.
        let places =
            (self.recent_from(now)..self.lines.len()).filter(|at| !self.lines[*at].text.starts_with(' '));
        let has = |at: &usize, signs: &[&str]| self.lines[*at].has(signs);
        let traceback = places.clone().rfind(|at| self.lines[*at].text.contains(PYTHON_TRACEBACK));
        let exception = traceback.and_then(|traceback| places.clone().find(|at| *at > traceback));
        // A dump follows the first fatal line. Of mere errors, the last is the one that was not survived.
        exception
            .or_else(|| places.clone().find(|at| has(at, &SIGNS_OF_FATALITY)))
            .or_else(|| places.clone().rev().take(FAREWELL_LINES + 1).find(|at| has(at, &SIGNS_OF_ERROR)))
            .or_else(|| places.clone().next_back())
    }

    /// What seems to be the cause of a failure at this time.
    pub(super) fn cause(&self, now: Time) -> Option<String> {
        let place = self.place_of_cause(now)?;
        let text = &self.lines[place].text;
        // Rust names the place of a panic, and then its message.
        match self.lines.get(place + 1).filter(|_| text.ends_with(':')) {
            Some(next) => Some(format!("{text} {}", next.text.trim())),
            None => Some(text.clone()),
        }
    }

    pub(super) fn lacks_file(&self, now: Time) -> bool {
        self.lines.range(self.recent_from(now)..).any(|line| line.has(&SIGNS_OF_MISSING_FILE))
    }

    /// The last lines as a paragraph. If the cause came earlier, it stands before them.
    pub(super) fn excerpt(&self, now: Time) -> String {
        if self.lines.is_empty() {
            return "It has printed nothing.".into();
        }
        let tail_from = self.lines.len().saturating_sub(TAIL_LINES);
        let head_from = self.place_of_cause(now).map_or(tail_from, |cause| cause.min(tail_from));
        let head_to = tail_from.min(head_from + CAUSE_LINES);
        let text = |line: &Line| line.text.clone();
        let gap = (head_to < tail_from).then(|| format!("({} more lines)", tail_from - head_to));
        let head = self.lines.range(head_from..head_to).map(text);
        let lines = head.chain(gap).chain(self.lines.range(tail_from..).map(text));
        lines.fold("Its last output:".into(), |all, line| all + "\n  " + &line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(text: &str) -> Option<String> {
        let mut output = LastOutput::default();
        text.lines().for_each(|line| output.add(Time::ZERO, line));
        output.cause(Time::ZERO)
    }

    #[test]
    fn the_cause_is_found_in_the_reports_of_common_runtimes() {
        for (text, expected) in [
            (
                "Traceback (most recent call last):\n  File a.py\n    assert fatal\nKeyError: 3\nbye",
                "KeyError: 3",
            ),
            ("error: retry\npanic: index\ngoroutine 1:\nmain.fail()\n\tmain.go:3", "panic: index"),
            (
                "Exception in main: a\n\tat A.b\nCaused by: IOException: b\n\tat B.c",
                "Caused by: IOException: b",
            ),
            (
                "thread 'main' panicked at a.rs:1:\ntoo late\nnote: more",
                "thread 'main' panicked at a.rs:1: too late",
            ),
            ("failed to detect a route\na\nb\nc\nthe log is short", "the log is short"),
        ] {
            assert_eq!(cause(text).as_deref(), Some(expected));
        }
    }

    #[test]
    fn an_old_error_is_no_cause() {
        let mut output = LastOutput::default();
        output.add(Time::ZERO, "error: no peer yet");
        assert_eq!(output.cause(Time::ZERO + Duration::from_secs(5)), None);
    }
}
