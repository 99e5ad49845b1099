//! Reads a table key by key, and reports the keys that nobody asked for as unknown.

use std::ops::RangeInclusive;

use super::node::{Node, Span, Table};
use super::problem::{Problem, Problems};
use super::shape::Shape;
use super::{Limits, Setting};

/// A table that is being read. It remembers which keys are valid.
#[derive(Debug)]
pub struct Keys<'a> {
    span: Span,
    table: &'a Table,
    problems: &'a mut Problems,
    known: Vec<&'static str>,
    /// False if the valid keys are not known, because the tag that decides them is wrong.
    strict: bool,
}

impl<'a> Keys<'a> {
    /// Begins to read a table. If the node is not a table, adds a problem and returns `None`.
    pub fn of(node: &'a Node, shape: &Shape, problems: &'a mut Problems) -> Option<Self> {
        match node.table() {
            Some(table) => Some(Self { span: node.span, table, problems, known: Vec::new(), strict: true }),
            None => {
                problems.push(Problem::wrong_type(node, shape));
                None
            }
        }
    }

    /// The place of the table.
    #[must_use]
    pub fn span(&self) -> Span {
        self.span
    }

    /// The problems found so far, to add further ones.
    pub fn problems(&mut self) -> &mut Problems {
        self.problems
    }

    /// Returns the value of a key without reading it, and marks the key as valid.
    pub fn node(&mut self, name: &'static str) -> Option<&'a Node> {
        self.known.push(name);
        self.table.find(name)
    }

    /// Reads the value of a key. If the key is missing, returns `default`, or adds a problem if there is
    /// none.
    #[inline(never)]
    pub fn field<T: Setting>(&mut self, name: &'static str, default: Option<T>) -> Option<T> {
        match self.node(name) {
            Some(node) => T::read(node, self.problems),
            None => self.or_missing(name, default, &T::shape),
        }
    }

    /// Like [`field`](Self::field), but the value must lie in `range`.
    #[inline(never)]
    pub fn limited<T: Limits>(
        &mut self,
        name: &'static str,
        default: Option<T>,
        range: &RangeInclusive<T::Bound>,
    ) -> Option<T> {
        let Some(node) = self.node(name) else {
            return self.or_missing(name, default, &|| T::limited(range));
        };
        let found = self.problems.list().len();
        let value = T::read(node, self.problems);
        if value.as_ref().is_some_and(|value| !value.within(range)) {
            self.out_of_range(node, &T::limited(range));
            return None;
        }
        self.name_range(found, &T::shape(), &T::limited(range));
        value
    }

    #[inline(never)]
    fn out_of_range(&mut self, node: &Node, limited: &Shape) {
        let message = format!("{} is out of range", node.value.describe());
        self.problems.push(Problem::new(node.span, message).expected(limited.to_string()));
    }

    /// Adds the range to what the problems from `first` on expect.
    #[inline(never)]
    fn name_range(&mut self, first: usize, shape: &Shape, limited: &Shape) {
        for problem in &mut self.problems.list_mut()[first..] {
            if problem.expected == Some(shape.to_string()) {
                problem.expected = Some(limited.to_string());
            }
        }
    }

    fn or_missing<T>(
        &mut self,
        name: &'static str,
        default: Option<T>,
        shape: &dyn Fn() -> Shape,
    ) -> Option<T> {
        if default.is_none() {
            self.missing(name, &shape());
        }
        default
    }

    #[inline(never)]
    fn missing(&mut self, name: &str, shape: &Shape) {
        let problem = Problem::new(self.span, format!("missing key `{name}`"));
        self.problems.push(problem.expected(shape.to_string()));
    }

    /// The manual offers `law` for the tag `distribution`. If a table has both, as after a `--set`, the later one counts.
    fn node_of_tag(&mut self, tag: &'static str) -> Option<&'a Node> {
        let node = self.node(tag);
        if tag != "distribution" || self.table.find("law").is_none() {
            return node;
        }
        self.known.push("law");
        self.table
            .entries()
            .iter()
            .rfind(|entry| entry.key == tag || entry.key == "law")
            .map(|entry| &entry.node)
    }

    /// Reads the key `tag`, and returns the index of its value in `variants`.
    pub fn tag(&mut self, tag: &'static str, variants: &[&'static str]) -> Option<usize> {
        let chosen = match self.node_of_tag(tag) {
            None => {
                let problem = Problem::unknown(self.span, "", "", variants.iter().copied());
                let message = format!("missing key `{tag}`");
                self.problems.push(Problem { message, nearest: None, ..problem });
                None
            }
            Some(node) => match node.text() {
                Some(text) => {
                    let chosen = variants.iter().position(|name| *name == text);
                    if chosen.is_none() {
                        let valid = variants.iter().copied();
                        self.problems.push(Problem::unknown(node.span, tag, text, valid));
                    }
                    chosen
                }
                None => {
                    let message = format!("wrong type: found {}", node.value.describe());
                    let valid = Problem::unknown(node.span, "", "", variants.iter().copied());
                    self.problems.push(Problem { message, nearest: None, ..valid });
                    None
                }
            },
        };
        self.strict &= chosen.is_some();
        chosen
    }

    /// Adds the problem that the value of the key `name` does not fit the other values. `message` continues
    /// the name, as in "`name` must be odd".
    pub fn inconsistent(&mut self, name: &str, message: &str) {
        let span = self.table.find(name).map_or(self.span, |node| node.span);
        self.problems.push(Problem::new(span, format!("`{name}` {message}")));
    }

    /// Ends the reading, and adds a problem for each key that nobody asked for.
    pub fn finish(self) {
        if !self.strict {
            return;
        }
        for entry in self.table.entries() {
            if self.problems.is_full() {
                break;
            }
            if !self.known.contains(&entry.key.as_str()) {
                let valid = self.known.iter().copied();
                self.problems.push(Problem::unknown(entry.span, "key", &entry.key, valid));
            }
        }
    }
}
