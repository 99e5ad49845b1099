//! Values of a sweep that follow from others: in a text, `{N - 2}` stands for a result.
//!
//! An expression has whole numbers, numbers and quantities, the operators `+ - * / %` and parentheses. A name
//! stands for the value of an axis at the same point of the sweep, or for a key that the sweep sets.

use seedbed_contract::settings::{Entry, Node, Problem, Span, TEXT_MAX, Table, Value};

use super::range::{Amount, Unit, rounded};

/// The values that expressions can use at one point of a sweep.
#[derive(Default)]
pub(super) struct Names<'a> {
    /// Each name with the index of its value.
    names: Vec<(&'a str, usize)>,
    values: Vec<Known<'a>>,
}

/// A value that an expression can use. Each is computed once.
enum Known<'a> {
    Written(&'a Value),
    /// It is being computed: whoever needs it now refers to itself.
    Open,
    Computed(Value),
}

/// More values that follow from each other, or parentheses in each other, are not written by a person.
const DEPTH_MAX: usize = 32;

/// Whether a value holds an expression.
pub(super) fn is_computed(value: &Value) -> bool {
    match value {
        Value::Text(text) => text.match_indices('{').any(|(at, _)| !is_plain(&text[at + 1..])),
        Value::List(nodes) => nodes.iter().any(|node| is_computed(&node.value)),
        Value::Table(table) => table.entries().iter().any(|entry| is_computed(&entry.node.value)),
        Value::Bool(_) | Value::Integer(_) | Value::Number(_) => false,
    }
}

/// Whether a brace before this text is just a brace, as in JSON.
fn is_plain(rest: &str) -> bool {
    rest.trim_start().starts_with(['"', '}']) || rest.trim_start().is_empty()
}

impl<'a> Names<'a> {
    /// Adds a value, and returns its index.
    pub(super) fn add(&mut self, name: &'a str, value: &'a Value) -> usize {
        self.values.push(Known::Written(value));
        self.call(name, self.values.len() - 1);
        self.values.len() - 1
    }

    /// Gives a value one more name.
    pub(super) fn call(&mut self, name: &'a str, value: usize) {
        self.names.push((name, value));
    }

    /// A value with the results of its expressions.
    ///
    /// # Errors
    /// What cannot be computed, and why.
    pub(super) fn compute(&mut self, value: &Value) -> Result<Value, String> {
        self.nested(value, 0)
    }

    fn nested(&mut self, value: &Value, depth: usize) -> Result<Value, String> {
        match value {
            value if !is_computed(value) => Ok(value.clone()),
            Value::Text(text) => self.text(text, depth),
            Value::List(nodes) => {
                let mut node =
                    |node: &Node| Ok(Node { span: node.span, value: self.nested(&node.value, depth)? });
                Ok(Value::List(nodes.iter().map(&mut node).collect::<Result<_, String>>()?))
            }
            Value::Table(table) => {
                let mut entry = |entry: &Entry| {
                    let node = Node { span: entry.node.span, value: self.nested(&entry.node.value, depth)? };
                    Ok(Entry { node, ..entry.clone() })
                };
                let entries = table.entries().iter().map(&mut entry).collect::<Result<_, String>>()?;
                Ok(Value::Table(Table::from_entries(entries)))
            }
            other => Ok(other.clone()),
        }
    }

    /// A text with results in place of its expressions. The result of a single expression keeps its type.
    fn text(&mut self, text: &str, depth: usize) -> Result<Value, String> {
        let (mut written, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once('{') {
            written.push_str(before);
            rest = after;
            if let Some(after) = after.strip_prefix('{') {
                written.push('{');
                rest = after;
                continue;
            }
            if is_plain(after) {
                written.push('{');
                continue;
            }
            let Some((expression, after)) = after.split_once('}') else {
                return Err(format!("the brace of `{{{after}` is not closed"));
            };
            let value = Reader { names: self, rest: expression, depth }
                .whole()
                .map_err(|problem| format!("`{{{expression}}}` cannot be computed: {problem}"))?;
            if after.is_empty() && text.len() == expression.len() + 2 {
                return Ok(value);
            }
            match &value {
                Value::Text(text) => written.push_str(text),
                other => written.push_str(&other.to_string()),
            }
            if written.len() > TEXT_MAX {
                return Err(format!("the text has more than {TEXT_MAX} bytes"));
            }
            rest = after;
        }
        Ok(Value::Text(written + rest))
    }

    /// The name that a text begins with, the longest if there are several, and the index of its value.
    fn at_start_of(&self, text: &str) -> Option<(&'a str, usize)> {
        let is_whole = |name: &str| {
            let next = text[name.len()..].chars().next();
            !next.is_some_and(|next| next.is_alphanumeric() || next == '_')
        };
        let known = self.names.iter().filter(|(name, _)| text.starts_with(name) && is_whole(name));
        known.max_by_key(|(name, _)| name.len()).copied()
    }

    /// A value by its index. It may be an expression itself.
    fn value(&mut self, index: usize, depth: usize) -> Result<Value, String> {
        let written = match std::mem::replace(&mut self.values[index], Known::Open) {
            Known::Open => return Err("it refers to itself".into()),
            Known::Computed(value) => {
                self.values[index] = Known::Computed(value.clone());
                return Ok(value);
            }
            Known::Written(value) => value,
        };
        let value = match written {
            Value::List(_) | Value::Table(_) => Err(format!("{} is no single value", written.describe())),
            _ if depth >= DEPTH_MAX => Err("too many values follow from each other".into()),
            written => self.nested(written, depth + 1),
        }?;
        self.values[index] = Known::Computed(value.clone());
        Ok(value)
    }
}

/// Reads an expression from left to right.
struct Reader<'n, 'a, 't> {
    names: &'n mut Names<'a>,
    rest: &'t str,
    /// The number of values and parentheses around it.
    depth: usize,
}

impl Reader<'_, '_, '_> {
    fn whole(mut self) -> Result<Value, String> {
        let value = self.sum()?;
        match self.rest.trim() {
            "" => Ok(value),
            rest => Err(format!("`{rest}` is left over")),
        }
    }

    /// Skips one of these characters.
    fn skip(&mut self, wanted: &[char]) -> Option<char> {
        self.rest = self.rest.trim_start();
        let found = self.rest.chars().next().filter(|next| wanted.contains(next))?;
        self.rest = &self.rest[found.len_utf8()..];
        Some(found)
    }

    fn sum(&mut self) -> Result<Value, String> {
        let mut left = self.product()?;
        while let Some(operator) = self.skip(&['+', '-']) {
            left = combined(operator, &left, &self.product()?)?;
        }
        Ok(left)
    }

    fn product(&mut self) -> Result<Value, String> {
        let mut left = self.operand()?;
        while let Some(operator) = self.skip(&['*', '/', '%']) {
            left = combined(operator, &left, &self.operand()?)?;
        }
        Ok(left)
    }

    fn operand(&mut self) -> Result<Value, String> {
        if self.skip(&['(']).is_some() {
            self.depth += 1;
            if self.depth > DEPTH_MAX {
                return Err("it has too many parentheses".into());
            }
            let value = self.sum()?;
            self.depth -= 1;
            return self.skip(&[')']).map(|_| value).ok_or_else(|| "a parenthesis is not closed".into());
        }
        if let Some((name, value)) = self.names.at_start_of(self.rest) {
            self.rest = &self.rest[name.len()..];
            return self.names.value(value, self.depth);
        }
        let end = self.rest.find(|next: char| " +-*/%()".contains(next)).unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        if word.starts_with(|first: char| first.is_ascii_digit()) {
            let number = word.parse().map(Value::Integer).or_else(|_| word.parse().map(Value::Number));
            let value = number.unwrap_or_else(|_| Value::Text(word.into()));
            return Amount::read(&value).map(|_| value).ok_or_else(|| format!("`{word}` is not a number"));
        }
        if word.is_empty() {
            return Err("a name or a number is missing".into());
        }
        let names = self.names.names.iter().map(|(name, _)| *name);
        Err(Problem::unknown(Span::default(), "name", word, names).to_string())
    }
}

fn combined(operator: char, left: &Value, right: &Value) -> Result<Value, String> {
    let amount =
        |value: &Value| Amount::read(value).ok_or_else(|| format!("{} is not a number", value.describe()));
    let result = match (amount(left)?, amount(right)?) {
        (Amount::Whole(a, one), Amount::Whole(b, other)) => whole(operator, (a, one), (b, other)),
        (a, b) => real(operator, a, b),
    };
    result.and_then(Amount::checked).ok_or_else(|| {
        let is_zero = matches!(operator, '/' | '%') && amount(right).is_ok_and(|right| right.value() == 0.0);
        let why = if is_zero { "a division by zero" } else { "out of range, or units that do not fit" };
        format!("`{left} {operator} {right}` is {why}")
    })
}

/// Whole numbers of units; a quotient is rounded down.
fn whole(operator: char, (a, one): (i128, Unit), (b, other): (i128, Unit)) -> Option<Amount> {
    let (value, unit) = match operator {
        '+' if one == other => (a.checked_add(b)?, one),
        '-' if one == other => (a.checked_sub(b)?, one),
        '*' if other == Unit::One => (a.checked_mul(b)?, one),
        '*' if one == Unit::One => (a.checked_mul(b)?, other),
        '/' if one == other => (a.checked_div_euclid(b)?, Unit::One),
        '/' if other == Unit::One => (a.checked_div_euclid(b)?, one),
        '%' if one == other => (a.checked_rem_euclid(b)?, one),
        _ => return None,
    };
    Some(Amount::Whole(value, unit))
}

/// Numbers with fractions, or a quantity and a factor.
fn real(operator: char, a: Amount, b: Amount) -> Option<Amount> {
    let (x, y) = (a.value(), b.value());
    let value = match operator {
        '+' => x + y,
        '-' => x - y,
        '*' => x * y,
        '/' if y != 0.0 => x / y,
        _ => return None,
    };
    let unit = |amount| match amount {
        Amount::Whole(_, unit) => unit,
        Amount::Real(_) => Unit::One,
    };
    match (operator, unit(a), unit(b)) {
        (_, Unit::One, Unit::One) => Some(Amount::Real(rounded(value, 12))),
        ('*' | '/', _, Unit::One) => Some(a.nearest(value)),
        ('*', Unit::One, _) => Some(b.nearest(value)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compute(text: &str) -> Result<String, String> {
        let value = |text: &str| Value::Text(text.into());
        let values = [
            ("N", Value::Integer(7)),
            ("N max", Value::Integer(9)),
            ("time-out", value("150ms")),
            ("loss", Value::Number(0.1)),
            ("protocol", value("raft")),
            ("half", value("{time-out / 2}")),
            ("loop", value("{loop + 1}")),
            ("list", Value::List(Vec::new())),
        ];
        let mut names = Names::default();
        values.iter().for_each(|(name, value)| _ = names.add(name, value));
        names.compute(&value(text)).map(|value| value.to_string())
    }

    #[test]
    fn expressions_follow_the_rules_of_arithmetic() {
        for (text, result) in [
            ("{N - 2}", "5"),
            ("n{N-2}", "\"n5\""),
            ("{N max}", "9"),
            ("{ (N + 1) * 2 - 20 / 3 % 4 }", "14"),
            ("{N - 1 - 1}+{N - 1}", "\"5+6\""),
            ("{time-out}", "\"150ms\""),
            ("{time-out * 2 - 5ms}", "\"295ms\""),
            ("{time-out * 1.5}", "\"225ms\""),
            ("{time-out / 40ms}", "3"),
            ("{half + half}", "\"150ms\""),
            ("{loss * 3}", "0.3"),
            ("{loss + N}", "7.1"),
            ("{protocol}", "\"raft\""),
            ("to {protocol}s", "\"to rafts\""),
            ("{{N}", "\"{N}\""),
        ] {
            assert_eq!(compute(text).as_deref(), Ok(result), "{text}");
        }
        let json = r#"{"a": {"N": []}, "b": {}}"#;
        assert_eq!(compute(json), Ok(Value::Text(json.into()).to_string()));
    }

    #[test]
    fn what_cannot_be_computed_is_explained() {
        for (text, reason) in [
            ("{M - 2}", "unknown name `M`: expected one of `N`, `N max`,"),
            ("{tme-out}", "unknown name `tme`"),
            ("{list}", "a list of length 0 is no single value"),
            ("{N / 0}", "a division by zero"),
            ("{N % 0}", "a division by zero"),
            ("{N + time-out}", "units that do not fit"),
            ("{time-out - 1s}", "out of range"),
            ("{time-out * time-out}", "units that do not fit"),
            ("{N * 9223372036854775807}", "out of range"),
            ("{protocol + 1}", "text \"raft\" is not a number"),
            ("{loop}", "refers to itself"),
            ("{N - }", "a name or a number is missing"),
            ("{N 2}", "`2` is left over"),
            ("{(N}", "a parenthesis is not closed"),
            ("{N", "the brace of `{N` is not closed"),
            ("{3x}", "`3x` is not a number"),
        ] {
            let problem = compute(text).unwrap_err();
            assert!(problem.contains(reason), "{text}: {problem}");
        }
        let deep = format!("{{{}1{}}}", "(".repeat(100), ")".repeat(100));
        assert!(compute(&deep).unwrap_err().contains("too many parentheses"));
    }

    /// Each value doubles the one before: computed anew for each use, the last would take for ever.
    #[test]
    fn long_chains_end_soon() {
        let texts = |link: fn(usize) -> String| (0..100).map(|at| Value::Text(link(at))).collect::<Vec<_>>();
        let links: Vec<String> = (0..100).map(|at| format!("v{at}")).collect();
        let last = |values: Vec<Value>, at: usize| {
            let mut names = Names::default();
            links.iter().zip(&values).for_each(|(name, value)| _ = names.add(name, value));
            names.compute(&Value::Text(format!("{{v{at}}}")))
        };
        let sums = |at: usize| match at {
            0 => "{1}".into(),
            _ => format!("{{v{0} + v{0}}}", at - 1),
        };
        assert_eq!(last(texts(sums), 30), Ok(Value::Integer(1 << 30)));
        assert!(last(texts(sums), 99).unwrap_err().contains("too many values follow from each other"));
        let copies = |at: usize| match at {
            0 => "x".into(),
            _ => format!("{{v{0}}}{{v{0}}}", at - 1),
        };
        assert!(last(texts(copies), 30).unwrap_err().contains("the text has more than 4096 bytes"));
    }
}
