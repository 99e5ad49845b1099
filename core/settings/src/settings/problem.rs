//! Problems in the settings that a user wrote, with what the user needs to correct them.

use std::fmt;

use super::node::{Node, Span, shortened};
use super::shape::Shape;

/// The number of problems that are kept. Further ones are only counted.
pub const PROBLEMS_MAX: usize = 20;

/// A problem, and its place in the file or argument.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Problem {
    /// The place of the problem.
    pub span: Span,
    /// A description of the problem, such as ``unknown key `protocl` ``.
    pub message: String,
    /// A description of valid values, which follows the word "expected", such as
    /// `a duration such as "150ms"`.
    pub expected: Option<String>,
    /// The valid name that is most similar to the one that was written.
    pub nearest: Option<String>,
    /// Advice on how to correct it, if that is not obvious.
    pub help: Option<String>,
}

/// Comparing takes quadratic time, so longer names are similar to nothing.
const COMPARED_MAX: usize = 64;
/// If a table has more keys, a problem lists only the nearest.
const KEYS_LISTED_MAX: usize = 8;
/// The limit for protocols and other choices is higher, because a user picks among them.
const CHOICES_LISTED_MAX: usize = 24;

impl Problem {
    /// Makes a problem with a message only.
    pub fn new(span: Span, message: impl Into<String>) -> Self {
        Self { span, message: message.into(), ..Self::default() }
    }

    /// Makes the problem ``unknown <what> `<found>` ``, with the valid names and the closest one. Of many names, it
    /// lists only the nearest few.
    pub fn unknown<'a>(
        span: Span,
        what: &str,
        found: &str,
        valid: impl IntoIterator<Item = &'a str> + Clone,
    ) -> Self {
        Self::unknown_among(span, what, found, &Vec::from_iter(valid))
    }

    /// If this is inlined into the reader of a `choice!`, each variant doubles the time that LLVM takes at `opt-level = 3`:
    /// 22 variants take minutes.
    #[inline(never)]
    fn unknown_among(span: Span, what: &str, found: &str, valid: &[&str]) -> Self {
        let listed_max = if what == "key" { KEYS_LISTED_MAX } else { CHOICES_LISTED_MAX };
        Self {
            span,
            message: format!("unknown {what} `{}`", shortened(found)),
            expected: Some(suggestions(found, valid, listed_max)),
            nearest: nearest_among(found, valid).map(Into::into),
            help: None,
        }
    }

    /// Makes the problem of a value whose type does not fit the shape.
    #[must_use]
    pub fn wrong_type(node: &Node, shape: &Shape) -> Self {
        let message = format!("wrong type: found {}", node.value.describe());
        Self { span: node.span, message, expected: Some(shape.to_string()), ..Self::default() }
    }

    /// Adds a description of valid values, which follows the word "expected".
    #[must_use]
    pub fn expected(self, expected: impl Into<String>) -> Self {
        Self { expected: Some(expected.into()), ..self }
    }

    /// Adds advice on how to correct it.
    #[must_use]
    pub fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    /// The text to show beside the place of the problem: what was expected, and which name the user may have
    /// meant.
    #[must_use]
    pub fn label(&self) -> String {
        let expected = self.expected.iter().map(|expected| format!("expected {expected}"));
        let nearest = self.nearest.iter().map(|nearest| format!("did you mean `{nearest}`?"));
        expected.chain(nearest).collect::<Vec<_>>().join("; ")
    }
}

/// Prints the message, the label and the help on one line.
impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        let label = self.label();
        if !label.is_empty() {
            write!(f, ": {label}")?;
        }
        self.help.iter().try_for_each(|help| write!(f, " ({help})"))
    }
}

/// The problems of a value, in the order in which they were found. The first [`PROBLEMS_MAX`] are kept.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Problems {
    list: Vec<Problem>,
    omitted: usize,
}

impl Problems {
    /// Adds a problem, or only counts it if the list is full.
    pub fn push(&mut self, problem: Problem) {
        match self.is_full() {
            true => self.omitted += 1,
            false => self.list.push(problem),
        }
    }

    /// Returns true if there is no problem.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns true if the list is full, so that further problems are only counted.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.list.len() >= PROBLEMS_MAX
    }

    /// The problems that were kept.
    #[must_use]
    pub fn list(&self) -> &[Problem] {
        &self.list
    }

    /// The problems that were kept, to add details to them.
    pub fn list_mut(&mut self) -> &mut [Problem] {
        &mut self.list
    }

    /// The number of problems that were only counted.
    #[must_use]
    pub fn omitted(&self) -> usize {
        self.omitted
    }
}

impl From<Problem> for Problems {
    fn from(problem: Problem) -> Self {
        Self { list: vec![problem], omitted: 0 }
    }
}

impl Extend<Problem> for Problems {
    fn extend<I: IntoIterator<Item = Problem>>(&mut self, problems: I) {
        problems.into_iter().for_each(|problem| self.push(problem));
    }
}

/// Prints one problem per line.
impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.list.iter().try_for_each(|problem| writeln!(f, "{problem}"))?;
        match self.omitted {
            0 => Ok(()),
            omitted => writeln!(f, "and {omitted} more"),
        }
    }
}

impl std::error::Error for Problems {}

/// Lists valid names, such as ``one of `a`, `b` ``. Returns `nothing here` if there are none.
pub(super) fn one_of<'a>(valid: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<_> = valid.into_iter().map(|name| format!("`{name}`")).collect();
    match names.as_slice() {
        [] => "nothing here".into(),
        [only] => only.clone(),
        _ => format!("one of {}", names.join(", ")),
    }
}

/// Lists the valid names if there are at most `listed_max`, and otherwise those that are nearest to `found`.
fn suggestions(found: &str, valid: &[&str], listed_max: usize) -> String {
    const SUGGESTED: usize = 4;
    if valid.len() <= listed_max || found.is_empty() {
        return one_of(valid.iter().copied());
    }
    let written = found.chars().take(COMPARED_MAX).collect::<String>().to_lowercase();
    // `timeout` is nearer to `timeout_min` than to any short name.
    let distance = |name: &str| {
        let is_related =
            name.contains(&written) || written.split('_').any(|word| name.split('_').any(|own| own == word));
        (!is_related, strsim::osa_distance(&written, name))
    };
    let mut ranked: Vec<_> = valid.iter().map(|name| (distance(&name.to_lowercase()), *name)).collect();
    let mut nearest = Vec::from_iter(nearest_among(found, valid));
    while nearest.len() < SUGGESTED
        && let Some(&(_, name)) = ranked.iter().min_by_key(|(distance, _)| *distance)
    {
        ranked.retain(|(_, other)| *other != name);
        if !nearest.contains(&name) {
            nearest.push(name);
        }
    }
    format!("{}, or of {} others", one_of(nearest.iter().copied()), valid.len() - nearest.len())
}

/// Returns the valid name that is most similar to `found`. Returns `None` if more than a third of the letters
/// differ.
pub fn nearest<'a>(found: &str, valid: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_among(found, &Vec::from_iter(valid))
}

/// Not inlined, for the same reason as [`Problem::unknown_among`].
#[inline(never)]
fn nearest_among<'a>(found: &str, valid: &[&'a str]) -> Option<&'a str> {
    if found.len() > COMPARED_MAX {
        return None;
    }
    let written = found.to_lowercase();
    let distance = |name: &str| strsim::osa_distance(&written, &name.to_lowercase());
    let length = written.chars().count();
    let close = |&(far, _): &(usize, &str)| far < length && far <= (length / 3).max(1);
    let close = valid.iter().map(|&name| (distance(name), name)).filter(close);
    close.min_by_key(|&(far, _)| far).map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_close_or_none() {
        let valid = ["protocol", "network", "seeds", "x"];
        assert_eq!(nearest("protocl", valid), Some("protocol"));
        assert_eq!(nearest("Network", valid), Some("network"));
        assert_eq!(nearest("seesd", valid), Some("seeds"));
        assert_eq!(nearest("cluster", valid), None);
        assert_eq!(nearest("", valid), None);
        assert_eq!(nearest(&"x".repeat(1 << 20), valid), None);
    }

    #[test]
    fn of_many_keys_only_the_nearest_are_listed() {
        let valid = [
            "heartbeat",
            "lease",
            "timeout_min",
            "timeout_max",
            "time",
            "pre_vote",
            "drift",
            "linger",
            "timer",
        ];
        assert_eq!(
            Problem::unknown(Span::default(), "key", "timeout", valid).label(),
            "expected one of `timeout_min`, `timeout_max`, `time`, `timer`, or of 5 others"
        );
    }

    #[test]
    fn problems_beyond_the_limit_are_counted() {
        let mut problems = Problems::default();
        problems.extend((0..PROBLEMS_MAX + 5).map(|_| Problem::new(Span::default(), "wrong")));
        assert_eq!((problems.list().len(), problems.omitted()), (PROBLEMS_MAX, 5));
    }

    #[test]
    fn a_problem_reads_well_on_one_line() {
        let problem = Problem::unknown(Span::default(), "key", "protocl", ["protocol", "nodes"]);
        assert_eq!(
            problem.help("see `seedbed list`").to_string(),
            "unknown key `protocl`: expected one of `protocol`, `nodes`; did you mean `protocol`? (see `seedbed list`)"
        );
    }
}
