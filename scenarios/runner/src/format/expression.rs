//! Values of a sweep that follow from others: in a text, `{N - 2}` stands for a result.
//!
//! The braces hold an [`ExactFormula`]. A name stands for the value of an axis at the same point of the sweep, or for a key
//! that the sweep sets.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Entry, Node, Problem, Span, TEXT_MAX, Table, Value};
use seedbed_reports::{Dimension, ExactFormula, ExactValue};

use super::range::{Amount, Unit};

/// The values that expressions can use at one point of a sweep.
#[derive(Default)]
pub(super) struct Names<'a> {
    /// Each name with the index of its value.
    names: Vec<(&'a str, usize)>,
    values: Vec<Known<'a>>,
    pub(super) braces: Braces,
}

/// Whose the braces in a text are.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) enum Braces {
    /// Each pair holds a formula.
    #[default]
    Formulas,
    /// The protocol has placeholders of its own, such as `{index}`. They stay for it to fill.
    Shared,
}

/// A value that an expression can use. Each is computed once.
enum Known<'a> {
    Written(&'a Value),
    /// It is being computed: whoever needs it now refers to itself.
    Open,
    Computed(Value),
}

/// The longest chain of values that follow from each other.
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

/// Whether some braces in a value use this name.
pub(super) fn uses(value: &Value, name: &str) -> bool {
    match value {
        Value::Text(text) => innermost_braces(text).any(|inner| has_word(&text[inner], name)),
        Value::List(nodes) => nodes.iter().any(|node| uses(&node.value, name)),
        Value::Table(table) => table.entries().iter().any(|entry| uses(&entry.node.value, name)),
        Value::Bool(_) | Value::Integer(_) | Value::Number(_) => false,
    }
}

/// The places of what stands between braces without further ones. `${NAME}` belongs to a shell.
fn innermost_braces(text: &str) -> impl Iterator<Item = std::ops::Range<usize>> {
    text.match_indices('{').filter(|(at, _)| !text[..*at].ends_with('$')).filter_map(|(at, _)| {
        let end = at + 1 + text[at + 1..].find(['{', '}'])?;
        text[end..].starts_with('}').then_some(at + 1..end)
    })
}

fn has_word(text: &str, word: &str) -> bool {
    let is_of_word = |letter: char| letter.is_alphanumeric() || letter == '_' || letter == '"';
    text.match_indices(word)
        .any(|(at, _)| !text[..at].ends_with(is_of_word) && !text[at + word.len()..].starts_with(is_of_word))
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
        // `}}` also ends two objects of JSON. So it stands for one brace only as long as the text has too many.
        let opening = text.matches('{').count() - text.matches("{{").count();
        let mut surplus = text.matches('}').count().saturating_sub(opening).min(text.matches("{{").count());
        let mut undoubled = |literal: &str| {
            let pairs = literal.matches("}}").count().min(surplus);
            surplus -= pairs;
            literal.replacen("}}", "}", pairs)
        };
        while let Some((before, after)) = rest.split_once('{') {
            written.push_str(&undoubled(before));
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
            let value = match self.formula(expression, depth) {
                Ok(value) => value,
                Err(_) if self.braces == Braces::Shared && self.has_foreign_name(expression) => {
                    // It may also be a block of a script, with formulas inside.
                    let (head, _) = expression.split_once('{').unwrap_or((expression, ""));
                    written.push('{');
                    written.push_str(&self.with_numbers(head, depth));
                    rest = &rest[head.len()..];
                    continue;
                }
                Err(problem) => return Err(format!("`{{{expression}}}` cannot be computed: {problem}")),
            };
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
        Ok(Value::Text(written + &undoubled(rest)))
    }

    fn knows(&self, name: &str) -> bool {
        self.names.iter().any(|(known, _)| *known == name)
    }

    /// Whether what stands between two braces is no formula over the names of the sweep.
    fn has_foreign_name(&self, text: &str) -> bool {
        let names: Vec<&str> = self.names.iter().map(|(name, _)| *name).collect();
        ExactFormula::parse(text, &names, |text| operand(&Value::Text(text.into())))
            .map_or(true, |formula| formula.names().into_iter().any(|name| !self.knows(name)))
    }

    /// Puts whole numbers of the sweep into the sum of a placeholder: `port+index` becomes `8000+index`.
    fn with_numbers(&mut self, sum: &str, depth: usize) -> String {
        const OPERATORS: [char; 3] = ['+', '-', '*'];
        let term = |term: &str| {
            let name = term.trim_end_matches(OPERATORS).trim();
            match self.knows(name).then(|| self.named(name, depth)) {
                Some(Ok(Value::Integer(number))) => term.replacen(name, &number.to_string(), 1),
                _ => term.to_owned(),
            }
        };
        sum.split_inclusive(OPERATORS).map(term).collect()
    }

    /// Computes only the braces that use one of the names, and leaves all others as they are written.
    ///
    /// # Errors
    /// What cannot be computed, and why.
    pub(super) fn fill(&mut self, text: &str) -> Result<Value, String> {
        let (mut written, mut copied) = (String::new(), 0);
        for inner in innermost_braces(text) {
            let expression = &text[inner.clone()];
            if !self.names.iter().any(|(name, _)| has_word(expression, name)) {
                continue;
            }
            written.push_str(&text[copied..inner.start - 1]);
            copied = inner.end + 1;
            if self.has_foreign_name(expression) {
                written.extend(["{", &self.with_numbers(expression, 0), "}"]);
                continue;
            }
            let value = self
                .formula(expression, 0)
                .map_err(|problem| format!("`{{{expression}}}` cannot be computed: {problem}"))?;
            match value {
                Value::Text(text) => written.push_str(&text),
                whole if text.len() == expression.len() + 2 => return Ok(whole),
                other => written.push_str(&other.to_string()),
            }
        }
        Ok(Value::Text(written + &text[copied..]))
    }

    /// The result of the formula between two braces.
    fn formula(&mut self, text: &str, depth: usize) -> Result<Value, String> {
        let names: Vec<&str> = self.names.iter().map(|(name, _)| *name).collect();
        let formula = ExactFormula::parse(text, &names, |text| operand(&Value::Text(text.into())))?;
        // A single value is passed on as it is written, and need not be a number.
        if let Some(name) = formula.only_name() {
            return self.named(name, depth);
        }
        if let Some(quantity) = formula.only_quantity() {
            return Ok(Value::Text(quantity.into()));
        }
        // Names are resolved first, so that the stack never holds the terms of several formulas.
        let mut values = OrderedMap::new();
        for name in formula.names() {
            values.insert(name, self.named(name, depth)?);
        }
        let result = formula.value(&|name| {
            let value = &values[name];
            operand(value).ok_or_else(|| format!("{} is not a number", value.describe()))
        })?;
        setting(result).ok_or_else(|| format!("`{result}` is out of range"))
    }

    /// A value by its name. Axes are added last, and win over keys of the same name.
    fn named(&mut self, name: &str, depth: usize) -> Result<Value, String> {
        let Some(&(_, index)) = self.names.iter().rfind(|(known, _)| *known == name) else {
            let names = self.names.iter().map(|(name, _)| *name);
            return Err(Problem::unknown(Span::default(), "name", name, names).to_string());
        };
        self.value(index, depth)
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
            Value::List(_) | Value::Table(_) => Err(format!("{} is not a single value", written.describe())),
            _ if depth >= DEPTH_MAX => Err("too many values follow from each other".into()),
            written => self.nested(written, depth + 1),
        }?;
        self.values[index] = Known::Computed(value.clone());
        Ok(value)
    }
}

/// A setting as an operand, if it is a number or a quantity.
fn operand(value: &Value) -> Option<ExactValue> {
    match Amount::read(value)? {
        Amount::Real(value) => ExactValue::decimal(value),
        Amount::Whole(value, Unit::One) => Some(ExactValue::whole(value, Dimension::Number)),
        Amount::Whole(value, Unit::Nanosecond) => Some(ExactValue::whole(value, Dimension::Time)),
        Amount::Whole(value, Unit::Byte) => Some(ExactValue::whole(value, Dimension::Size)),
        Amount::Whole(value, Unit::BitPerSecond) => Some(ExactValue::whole(value, Dimension::Rate)),
    }
}

/// A result as it would be written, unless no setting can be so small or so large.
fn setting(result: ExactValue) -> Option<Value> {
    let unit = match result.dimension() {
        Dimension::Number => Unit::One,
        Dimension::Time => Unit::Nanosecond,
        Dimension::Size => Unit::Byte,
        Dimension::Rate => Unit::BitPerSecond,
    };
    result.to_whole().map_or(Amount::Real(result.to_f64()), |value| Amount::Whole(value, unit)).checked()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use seedbed_reports::Formula;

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
            ("max", Value::Integer(3)),
            ("s", Value::Integer(2)),
            ("2f", Value::Integer(4)),
            ("-x", Value::Integer(5)),
            ("params.k", Value::Integer(6)),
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
            ("{{N}}", "\"{N}\""),
            ("{{{N}}}", "\"{7}\""),
        ] {
            assert_eq!(compute(text).as_deref(), Ok(result), "{text}");
        }
        let json = r#"{"a": {"N": []}, "b": {}}"#;
        assert_eq!(compute(json), Ok(Value::Text(json.into()).to_string()));
        for written in [r#"{"a": {{N}}"#, r#"{"a": {{N}}}"#] {
            assert_eq!(compute(written), Ok(Value::Text(r#"{"a": {N}}"#.into()).to_string()));
        }
    }

    #[test]
    fn released_formulas_keep_their_values() {
        for (text, result) in [
            ("{9007199254740993 + 2}", "9007199254740995"),
            ("{N / 2 * 2}", "6"),
            ("{(0 - N) / 2}", "-4"),
            ("{(0 - N) % 3}", "2"),
            ("{10%N}", "3"),
            ("{2.0 * 2}", "4.0"),
            ("{1e3}", "1000.0"),
            ("{1.0 / 3 * 3}", "0.999999999999"),
            ("{1000ms}", "\"1000ms\""),
            ("{1PiB / 1TiB}", "1024"),
            ("{10MB/s}", "\"5MB\""),
            ("{max + 2f + params.k}", "13"),
            ("{12 % -x}", "2"),
        ] {
            assert_eq!(compute(text).as_deref(), Ok(result), "{text}");
        }
    }

    #[test]
    fn functions_and_powers_are_exact() {
        for (text, result) in [
            ("{ceil(log2(N))}", "3"),
            ("{log2(8)}", "3"),
            ("{log10(1000)}", "3"),
            ("{log10(0.001)}", "-3"),
            ("{sqrt(49)}", "7"),
            ("{sqrt(49) / 2}", "3.5"),
            ("{2^62}", "4611686018427387904"),
            ("{2^63 - 1}", "9223372036854775807"),
            ("{3^39}", "4052555153018976267"),
            ("{-2^2}", "-4"),
            ("{2^-2}", "0.25"),
            ("{1000^(1/3)}", "10"),
            ("{ceil(N / 2)}", "4"),
            ("{round(-N / 2)}", "-4"),
            ("{ceil(5 / 3 * 3)}", "5"),
            ("{ceil(0.07 * 100)}", "7"),
            ("{ceil(0 * ln(N))}", "0"),
            ("{ceil((2^62 + 1) / 2)}", "2305843009213693953"),
            ("{ceil(log2(2^62 + 1))}", "63"),
            ("{floor(log10(10^18 - 1))}", "17"),
            ("{floor(sqrt(2^62 - 1))}", "2147483647"),
            ("{ceil(log(125) / log(5))}", "3"),
            ("{max(1, N / 2)}", "3"),
            ("{max(max, 2)}", "3"),
            ("{min(2^62 + 1, 2^62)}", "4611686018427387904"),
            ("{ceil(time-out / 40 ms)}", "4"),
            ("{abs(`time-out` - 1s)}", "\"850ms\""),
            ("{time-out * 10 %}", "\"15ms\""),
            ("{2 * 5Mbit/s}", "\"10Mbit/s\""),
            ("{0.3 % loss}", "0"),
            ("{1e-3 * N}", "0.007"),
        ] {
            assert_eq!(compute(text).as_deref(), Ok(result), "{text}");
        }
    }

    #[test]
    fn a_long_sum_needs_no_deep_stack() {
        assert_eq!(compute(&format!("{{0{}}}", "+1".repeat(20_000))).as_deref(), Ok("20000"));
    }

    /// Formulas over integers that are small enough for floating point to be exact.
    fn small_formulas() -> impl Strategy<Value = String> {
        let leaf = prop_oneof![Just("N".to_owned()), (0..10u8).prop_map(|number| number.to_string())];
        leaf.prop_recursive(3, 16, 2, |inner| {
            let forms = vec![
                "A + B",
                "A - B",
                "A * B",
                "(-A)",
                "(A)^2",
                "A % (abs(B) + 1)",
                "min(A, B)",
                "max(A, B)",
                "ceil((A) / (abs(B) + 1))",
                "round((A) / 4)",
                "floor(sqrt(abs(A)))",
                "ceil(log2(abs(A) + 1))",
            ];
            (proptest::sample::select(forms), inner.clone(), inner)
                .prop_map(|(form, first, second)| form.replace('A', &first).replace('B', &second))
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_sweep_and_a_check_agree(text in small_formulas()) {
            let in_check = Formula::parse(&text).unwrap().value(&|_, _| Some(7.0)).unwrap();
            let in_sweep: i64 = compute(&format!("{{{text}}}")).unwrap().parse().unwrap();
            prop_assert_eq!(in_sweep as f64, in_check);
        }
    }

    #[test]
    fn what_cannot_be_computed_is_explained() {
        for (text, reason) in [
            ("{M - 2}", "unknown name `M`: expected one of `N`, `N max`,"),
            ("{tme-out}", "unknown name `tme`"),
            ("{list}", "a list of length 0 is not a single value"),
            ("{N / 0}", "a division by zero"),
            ("{N % 0}", "a division by zero"),
            ("{N + time-out}", "units that do not fit"),
            ("{time-out - 1s}", "out of range"),
            ("{time-out * time-out}", "units that do not fit"),
            ("{N * 9223372036854775807}", "out of range"),
            ("{protocol + 1}", "text \"raft\" is not a number"),
            ("{loop}", "refers to itself"),
            ("{N - }", "expected a number, a name or `(` at the end"),
            ("{N 2}", "expected an operator such as `+` before `2`"),
            ("{(N}", "expected `)` at the end"),
            ("{N", "the brace of `{N` is not closed"),
            ("{3x}", "unknown unit `x`"),
            ("{2^63}", "`9223372036854775808` is out of range"),
            ("{2^200}", "2 to the power of 200 is out of range"),
            ("{exp(1000)}", "`exp(1000)` is out of range"),
            ("{min(1, sqrt(-1))}", "`sqrt(-1)` is undefined"),
            ("{log2(N - 7)}", "`log2(0)` is undefined"),
            ("{min(1, N / 0)}", "`7 / 0` is a division by zero"),
            ("{0^-1}", "a division by zero"),
            ("{floor(exp(40))}", "needs more digits than are known"),
            ("{9223372036854775809 % 2}", "needs more digits than are known"),
            ("{ceil(time-out)}", "`ceil(150ms)` needs plain numbers"),
            ("{max(time-out, 1)}", "units that do not fit"),
            ("{7 % -2}", "ambiguous"),
            ("{N[loss = 0]}", "cannot refer to another point"),
        ] {
            let problem = compute(text).unwrap_err();
            assert!(problem.contains(reason), "{text}: {problem}");
        }
        let deep = format!("{{{}1{}}}", "(".repeat(100), ")".repeat(100));
        assert!(compute(&deep).unwrap_err().contains("nested more than 50 times"));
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
