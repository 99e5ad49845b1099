//! What a history comes to.

use std::fmt;

use seedbed_settings::{Duration, Time};

/// Whether a history is linearizable. For transactions and other [objects](super::Object), whether it satisfies their safety property.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Verdict {
    /// There is an order of the operations that explains all answers, and agrees with real time.
    Linearizable,
    /// There is none.
    Violation(Violation),
    /// The search ended before it found the answer, or the operations tell too little.
    Undecided {
        /// Why, in a sentence without its full stop.
        why: String,
    },
}

/// A verdict, and what else the check has found.
#[derive(Clone, Debug)]
pub(super) struct Assessment {
    pub(super) verdict: Verdict,
    /// See [`Judged::is_proven`](super::Judged::is_proven).
    pub(super) is_proven: bool,
    /// See [`Judged::stable_latencies`](super::Judged::stable_latencies).
    pub(super) stable_latencies: Vec<Duration>,
    /// See [`Judged::censored_latencies`](super::Judged::censored_latencies).
    pub(super) censored_latencies: Vec<Duration>,
}

impl From<Verdict> for Assessment {
    fn from(verdict: Verdict) -> Self {
        Self { verdict, is_proven: true, stable_latencies: Vec::new(), censored_latencies: Vec::new() }
    }
}

/// Operations that contradict each other.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Violation {
    /// What is wrong, in a sentence without its full stop.
    pub why: String,
    /// The operations, in the order of their calls; for a cycle, in its order.
    pub operations: Vec<Shown>,
    /// For a cycle, why each operation comes before the next one, and the last before the first.
    pub reasons: Vec<String>,
    /// When the last of the operations was answered, by the clock of the history.
    pub at: Time,
}

impl Violation {
    /// The name of the anomaly, such as `G1c`, if [`why`](Self::why) begins with one.
    #[must_use]
    pub fn anomaly(&self) -> Option<&str> {
        self.why.split_once(": ").map(|(name, _)| name).filter(|name| !name.contains(' '))
    }

    /// All of it in one line.
    #[must_use]
    pub fn line(&self) -> String {
        let told = |shown: &Shown| {
            let end = if shown.end.is_empty() { String::new() } else { format!(" to {}", shown.end) };
            format!("client {}, {}{end}: {}", shown.client, shown.call, shown.text)
        };
        let operations: Vec<String> = self.operations.iter().map(told).collect();
        let reasons =
            if self.reasons.is_empty() { String::new() } else { format!(" ({})", self.reasons.join("; ")) };
        format!("{}{reasons}: {}", self.why, operations.join("; "))
    }
}

/// An operation as people read it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Shown {
    /// The client.
    pub client: String,
    /// When the client sent the request.
    pub call: String,
    /// When it got the answer. Empty if it got none.
    pub end: String,
    /// What it asked for, and what it was told.
    pub text: String,
}

const TITLES: [&str; 4] = ["client", "call", "return", "operation"];

/// A table of the operations, and the reasons below it.
impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbered =
            |index: usize| if self.reasons.is_empty() { String::new() } else { format!("T{} ", index + 1) };
        let row = |(index, shown): (usize, &Shown)| {
            let end = if shown.end.is_empty() { "never".into() } else { shown.end.clone() };
            [numbered(index) + &shown.client, shown.call.clone(), end, shown.text.clone()]
        };
        let rows: Vec<_> = self.operations.iter().enumerate().map(row).collect();
        let longest = |column: usize| {
            let all = rows.iter().map(|row| row[column].chars().count());
            all.max().unwrap_or(0).max(TITLES[column].len())
        };
        let widths = [0, 1, 2, 3].map(longest);
        let mut line = |cells: [&str; 4]| {
            let [client, call, end, text] = cells;
            let [a, b, c, _] = widths;
            writeln!(f, "  {}", format!("{client:<a$}  {call:>b$}  {end:>c$}  {text}").trim_end())
        };
        line(TITLES)?;
        let rules = widths.map(|width| "\u{2500}".repeat(width));
        line([&rules[0], &rules[1], &rules[2], &rules[3]])?;
        for row in &rows {
            line([&row[0], &row[1], &row[2], &row[3]])?;
        }
        self.reasons.iter().try_for_each(|reason| writeln!(f, "  {reason}"))
    }
}
