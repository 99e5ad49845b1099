//! Patterns for lines of output: plain text, in which `*` stands for any text and `{term}` for a number.

const TERM: &str = "{term}";

#[derive(Clone, Debug)]
pub(super) struct Pattern {
    text: String,
}

/// A line has matched.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Match {
    pub(super) term: Option<u64>,
}

impl Pattern {
    /// # Errors
    /// If it would match every line or none, or if it has two terms.
    pub(super) fn new(text: String) -> Result<Self, &'static str> {
        if text.chars().all(|letter| letter == '*') {
            return Err("this pattern matches every line");
        }
        if text.contains('\n') {
            return Err("a pattern matches within one line");
        }
        if text.matches(TERM).count() > 1 {
            return Err("a pattern has at most one `{term}`");
        }
        if text.split('*').any(|part| part.trim() == TERM) {
            return Err("`{term}` would take any number of a line: write the word that stands beside it");
        }
        // It would match nothing, and a check of it would hold.
        if seems_a_regular_expression(&text) {
            return Err(
                "a pattern is plain text with `*`, and not a regular expression: write a list of patterns for alternatives",
            );
        }
        Ok(Self { text })
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn has_term(&self) -> bool {
        self.text.contains(TERM)
    }

    /// Each part between stars takes its earliest place, which leaves most room for the others.
    pub(super) fn find(&self, line: &str) -> Option<Match> {
        let mut rest = line;
        let mut term = None;
        for part in self.text.split('*') {
            rest = match part.split_once(TERM) {
                None => rest.split_once(part)?.1,
                Some((before, after)) => {
                    let (number, behind) = number_between(rest, before, after)?;
                    term = Some(number);
                    behind
                }
            };
        }
        Some(Match { term })
    }
}

/// The first whole number with these texts around it, and what follows them.
fn number_between<'a>(line: &'a str, before: &str, after: &str) -> Option<(u64, &'a str)> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut starts =
        line.match_indices(is_digit).map(|(at, _)| at).filter(|at| !line[..*at].ends_with(is_digit));
    starts.find_map(|start| {
        let (head, tail) = line.split_at(start);
        let (digits, behind) = tail.split_at(tail.find(|letter| !is_digit(letter)).unwrap_or(tail.len()));
        let behind = behind.strip_prefix(after).filter(|_| head.ends_with(before))?;
        Some((digits.parse().ok()?, behind))
    })
}

/// Logs also have `|` between their fields, and dots in addresses and after "Starting", so those are no signs.
fn seems_a_regular_expression(text: &str) -> bool {
    let has_fields =
        text.starts_with('|') || text.ends_with('|') || text.contains(" |") || text.contains("| ");
    let has_any_letter = [".*", ".+"]
        .iter()
        .flat_map(|sign| text.match_indices(sign))
        .any(|(at, _)| !text[..at].ends_with(|before: char| before.is_ascii_digit() || before == '.'));
    text.contains('|') && !has_fields
        || has_any_letter
        || text.starts_with('^')
        || text.ends_with('$')
        || ["\\d", "\\s", "\\w", "\\.", "\\[", "\\(", "[0-9]"].iter().any(|sign| text.contains(sign))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn term(pattern: &str, line: &str) -> Option<Option<u64>> {
        Pattern::new(pattern.into()).unwrap().find(line).map(|found| found.term)
    }

    #[test]
    fn a_pattern_matches_anywhere_in_a_line() {
        assert_eq!(term("became leader", "12:00 a became leader."), Some(None));
        assert_eq!(term("leader at term {term}", "12:00 7 became leader at term 31."), Some(Some(31)));
        assert_eq!(term("state*{term} LEADER", "1 state of 2: 45 LEADER"), Some(Some(45)));
        assert_eq!(term("a*b*c", "c b a"), None);
        assert_eq!(term("term {term}", "term none"), None);
        assert_eq!(term("(1)", "1"), None);
    }

    #[test]
    fn doubtful_patterns_are_noticed() {
        assert!(Pattern::new("leader*{term}".into()).is_err());
        let is_regular = |text: &str| Pattern::new(text.into()).is_err();
        assert!(["ERROR|FATAL", "^PANIC", "ERROR.*5", r"term (\d+)"].into_iter().all(is_regular));
        assert!(
            !["INFO | leader", "|ERROR|", "state*leader", "[leader]", "10.0.0.* lost", "Starting...*failed"]
                .into_iter()
                .any(is_regular)
        );
    }
}
