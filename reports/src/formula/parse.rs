//! The parser of all formulas: those of sweeps, checks, charts, tables and answers.
//!
//! ```text
//! sum     = product { ("+" | "-") product }
//! product = signed { ("*" | "/" | "%") signed }
//! signed  = "-" signed | atom [ "^" signed ]
//! atom    = "(" sum ")" | number [ unit ] | name [ "[" places "]" ] | function "(" sum { "," sum } ")"
//! ```
//!
//! A name with other characters than letters, digits, `_` and `.` needs backticks, unless the [`Vocabulary`] lists it.

use super::Place;
use super::term::{Function, Operator, Term};

const DEPTH_MAX: usize = 50;

/// The names, units and numbers of the place where a formula is used.
pub(super) trait Vocabulary {
    type Number;

    /// The maximum number of numbers and names in a formula.
    const TERMS_MAX: usize;
    /// Whether `7 % -2` is refused. Otherwise it is seven percent minus two.
    const REFUSES_AMBIGUOUS_PERCENT: bool;

    /// Names that need no backticks, such as `time-out`. They win over any other reading.
    fn names(&self) -> &[&str];

    fn is_unit(&self, name: &str) -> bool;

    /// Reads `text`, which consists of `digits` and a `unit` that may be empty.
    fn number(&self, text: &str, digits: &str, unit: &str) -> Option<Self::Number>;
}

type Parsed<V> = Result<Term<<V as Vocabulary>::Number>, String>;

pub(super) fn parse<V: Vocabulary>(text: &str, vocabulary: &V) -> Parsed<V> {
    let mut parser = Parser { vocabulary, rest: text, depth: 0, terms: 0 };
    let term = parser.sum()?;
    parser.skip();
    match parser.rest {
        "" => Ok(term),
        _ => Err(parser.expected("an operator such as `+`")),
    }
}

struct Parser<'t, V> {
    vocabulary: &'t V,
    rest: &'t str,
    depth: usize,
    terms: usize,
}

impl<'t, V: Vocabulary> Parser<'t, V> {
    fn skip(&mut self) {
        self.rest = self.rest.trim_start();
    }

    /// Takes this character if it is next.
    fn take(&mut self, wanted: char) -> bool {
        self.skip();
        let found = self.rest.strip_prefix(wanted);
        self.rest = found.unwrap_or(self.rest);
        found.is_some()
    }

    fn expected(&self, what: &str) -> String {
        match self.rest.trim() {
            "" => format!("expected {what} at the end"),
            rest => format!("expected {what} before `{}`", rest.chars().take(30).collect::<String>()),
        }
    }

    /// One level deeper, as far as that goes.
    fn nested(&mut self, inner: fn(&mut Self) -> Parsed<V>) -> Parsed<V> {
        if self.depth == DEPTH_MAX {
            return Err(format!("the formula is nested more than {DEPTH_MAX} times"));
        }
        self.depth += 1;
        let term = inner(self);
        self.depth -= 1;
        term
    }

    /// The longest name of the vocabulary that a text begins with.
    fn listed_name(&self, text: &str) -> Option<&'t str> {
        let names = self.vocabulary.names().iter().copied();
        names.filter(|name| starts_with_word(text, name)).max_by_key(|name| name.len())
    }

    fn sum(&mut self) -> Parsed<V> {
        self.chain(&[Operator::Plus, Operator::Minus], Self::product)
    }

    fn product(&mut self) -> Parsed<V> {
        self.chain(&[Operator::Times, Operator::Over, Operator::Remainder], Self::signed)
    }

    fn chain(&mut self, operators: &[Operator], operand: fn(&mut Self) -> Parsed<V>) -> Parsed<V> {
        let first = operand(self)?;
        let mut rest = Vec::new();
        while let Some(operator) = operators.iter().find(|operator| self.take(operator.symbol())) {
            rest.push((*operator, operand(self)?));
        }
        Ok(if rest.is_empty() { first } else { Term::Chain(first.into(), rest) })
    }

    fn signed(&mut self) -> Parsed<V> {
        self.skip();
        match self.listed_name(self.rest).is_none() && self.take('-') {
            true => Ok(Term::Negative(self.nested(Self::signed)?.into())),
            false => self.power(),
        }
    }

    fn power(&mut self) -> Parsed<V> {
        let base = self.atom()?;
        match self.take('^') {
            true => Ok(Term::Power(base.into(), self.nested(Self::signed)?.into())),
            false => Ok(base),
        }
    }

    fn atom(&mut self) -> Parsed<V> {
        self.terms += 1;
        if self.terms > V::TERMS_MAX {
            return Err(format!("the formula has more than {} numbers and names", V::TERMS_MAX));
        }
        if self.take('(') {
            let inner = self.nested(Self::sum)?;
            return if self.take(')') { Ok(inner) } else { Err(self.expected("`)`")) };
        }
        if let Some(name) = self.listed_name(self.rest) {
            return self.name_or_call(name.len());
        }
        if self.take('`') {
            let (name, rest) = self.rest.split_once('`').ok_or("expected a second \"`\" after a name")?;
            self.rest = rest;
            return Ok(Term::Name(name.into(), self.places()?));
        }
        match self.rest.chars().next() {
            Some(c) if c.is_ascii_digit() || c == '.' => self.number(),
            Some(c) if c.is_alphabetic() || c == '_' => {
                let end = self.rest.find(|c| !is_word(c) && c != '.').unwrap_or(self.rest.len());
                self.name_or_call(end)
            }
            _ => Err(self.expected("a number, a name or `(`")),
        }
    }

    fn number(&mut self) -> Parsed<V> {
        let start = self.rest;
        let (digits, rest) = start.split_at(number_end(start));
        if digits.parse::<f64>().is_err() {
            return Err(self.expected("a number"));
        }
        self.rest = rest;
        let unit = self.unit()?;
        if !unit.is_empty() {
            self.rest = &self.rest.trim_start()[unit.len()..];
        }
        let text = &start[..start.len() - self.rest.len()];
        let number = self.vocabulary.number(text, digits, unit);
        number.map(Term::Number).ok_or_else(|| format!("`{text}` is not a valid number or quantity"))
    }

    /// The unit that follows a number, or an empty text. Any other word is an error.
    fn unit(&self) -> Result<&'t str, String> {
        let rest = self.rest.trim_start();
        if let Some(after) = rest.strip_prefix('%') {
            return Ok(if self.is_divisor(after.trim_start())? { "" } else { "%" });
        }
        if !rest.starts_with(char::is_alphabetic) {
            return Ok("");
        }
        let (word, after) = rest.split_at(rest.find(|c| !is_word(c)).unwrap_or(rest.len()));
        let is_unit = self.vocabulary.is_unit(word);
        if starts_with_word(after, "/s") {
            // With an axis named `s`, `10MB/s` is a quotient.
            let is_quotient = is_unit && self.listed_name(&after[1..]).is_some();
            let rate = &rest[..word.len() + "/s".len()];
            if !is_quotient && self.vocabulary.is_unit(rate) {
                return Ok(rate);
            }
        }
        match is_unit {
            true => Ok(word),
            false => Err(format!("unknown unit `{word}`: expected one such as `ms`, `s`, `MiB` or `%`")),
        }
    }

    /// Whether the text after a number and `%` is an operand. That makes `10 % 3` a remainder, and `10 % * 3` a percentage.
    fn is_divisor(&self, text: &str) -> Result<bool, String> {
        if text.starts_with(is_word) || text.starts_with(['.', '(', '`']) || self.listed_name(text).is_some()
        {
            return Ok(true);
        }
        let looks_negative =
            text.strip_prefix('-').is_some_and(|rest| !rest.starts_with(char::is_whitespace));
        if looks_negative && V::REFUSES_AMBIGUOUS_PERCENT {
            return Err("`%` before `-` is ambiguous: write `7 % (-2)` or `(7 %) - 2`".into());
        }
        Ok(false)
    }

    /// Where the run stands that a name belongs to, if not at the point itself.
    fn places(&mut self) -> Result<Vec<Place>, String> {
        if !self.take('[') {
            return Ok(Vec::new());
        }
        let (inner, rest) = self.rest.split_once(']').ok_or_else(|| self.expected("`]`"))?;
        self.rest = rest;
        let places: Option<Vec<Place>> = between_commas(inner).map(place).collect();
        places.ok_or_else(|| format!("expected `[AXIS = VALUE]`, found `[{inner}]`"))
    }

    /// Takes the word up to `end`. Only a parenthesis makes it a function, so an axis may be called `max`.
    fn name_or_call(&mut self, end: usize) -> Parsed<V> {
        let (name, rest) = self.rest.split_at(end);
        self.rest = rest;
        if !self.take('(') {
            return Ok(Term::Name(name.into(), self.places()?));
        }
        let function =
            Function::ALL.into_iter().find(|function| function.name() == name).ok_or_else(|| {
                let known = Function::ALL.map(Function::name);
                format!("unknown function `{name}`: expected one of {}", known.join(", "))
            })?;
        let mut terms = vec![self.nested(Self::sum)?];
        while self.take(',') {
            terms.push(self.nested(Self::sum)?);
        }
        if !self.take(')') {
            return Err(self.expected("`)`"));
        }
        if terms.len() != function.arguments() {
            let plural = if function.arguments() == 1 { "" } else { "s" };
            return Err(format!(
                "`{name}` takes {} value{plural}, found {}",
                function.arguments(),
                terms.len()
            ));
        }
        Ok(Term::Call(function, terms))
    }
}

fn is_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Whether a text begins with `word`, and not with a longer word.
fn starts_with_word(text: &str, word: &str) -> bool {
    text.strip_prefix(word).is_some_and(|rest| !rest.starts_with(is_word))
}

/// The parts of a text between those commas that are neither in quotes nor in backticks.
fn between_commas(text: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    text.split(move |letter: char| {
        is_quoted ^= letter == '"' || letter == '`';
        letter == ',' && !is_quoted
    })
}

/// `key = value`, of which both can have spaces. With a comma, the key stands in backticks and the value in quotes.
fn place(part: &str) -> Option<Place> {
    let (key, value) = part.split_once('=')?;
    let (key, value) = (key.trim().trim_matches('`'), value.trim().trim_matches('"'));
    (!key.is_empty() && !value.is_empty()).then(|| Place { key: key.into(), value: value.into() })
}

/// Where a number ends: digits, a fraction, an exponent.
fn number_end(text: &str) -> usize {
    let digits = |from: usize| from + text[from..].bytes().take_while(u8::is_ascii_digit).count();
    let mut end = digits(0);
    if text[end..].starts_with('.') {
        end = digits(end + 1);
    }
    if let Some(exponent) = text[end..].strip_prefix(['e', 'E']) {
        let sign = usize::from(exponent.starts_with(['+', '-']));
        let last = digits(end + 1 + sign);
        if last > end + 1 + sign {
            end = last;
        }
    }
    end
}
