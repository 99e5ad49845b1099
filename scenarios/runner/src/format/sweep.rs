//! What varies from run to run: axes of a sweep, and the points that they span.

use std::ops::RangeInclusive;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Problem, Problems, Span, Spanned, Table, Value};

use super::expression::{Braces, Names, is_computed, uses};
use super::{Assignments, Range, overlay};

/// Maximum number of points in a sweep.
pub(crate) const POINTS_MAX: usize = 10_000;

const NAME_LEN: RangeInclusive<usize> = 1..=100;

settings! {
    /// One axis of a sweep: a key or a variable with its values, or cases that each set several keys.
    pub struct Axis {
        /// The key that varies, with dots: `params.timeout_min`, `fault.leader-crash.every`. Without it, the axis is a variable.
        pub key: Option<Spanned<String>> = None;
        /// The name of the axis in tables and charts. Default: the key.
        pub name: Option<Spanned<String>> = None, in NAME_LEN;
        /// The values, one by one.
        pub values: Option<Spanned<Vec<Node>>> = None;
        /// The values, by their bounds and number.
        pub range: Option<Spanned<Range>> = None;
        /// Cases, each with a label and the keys that it sets.
        pub cases: Option<Spanned<Vec<Case>>> = None;
        /// Further keys that are set at each value. They can follow from it: `{ params.heartbeat = "{timeout / 2}" }`.
        pub set: Assignments = Assignments::default();
    }
    verify = Axis::consistent;
}

settings! {
    /// One case of an axis.
    pub struct Case {
        /// The name of the case in tables and charts.
        pub label: String, in NAME_LEN;
        /// The keys that it sets: `{ params.pre_vote = false, "network.loss" = 0.1 }`.
        pub set: Assignments;
    }
}

/// One combination of the values of all axes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Point {
    /// Its place in the order: the last axis varies fastest.
    pub index: usize,
    /// For each axis its name and the value's text.
    pub labels: Vec<(String, String)>,
    /// The same as `--set` takes it.
    pub arguments: Vec<(String, String)>,
    /// The keys to set, and to what.
    pub overlay: Vec<(Spanned<String>, Node)>,
}

/// What an axis does at one of its values.
struct AxisValue {
    label: String,
    argument: String,
    sets: Vec<(Spanned<String>, Node)>,
}

/// All points, in order; without axes, the one point that sets nothing.
///
/// # Errors
/// If an axis repeats itself or another's key, if there are more than `POINTS_MAX` points, or if an expression
/// cannot be computed.
pub fn expand(axes: &[Axis]) -> Result<Vec<Point>, Problems> {
    expand_beside(axes, &[], |_| Braces::Formulas)
}

/// The same if arguments set some keys at every point: expressions then follow the arguments. `braces_of` tells whose the
/// braces in the value of a key are.
pub(crate) fn expand_beside(
    axes: &[Axis],
    arguments: &[(String, Node)],
    braces_of: impl Fn(&str) -> Braces,
) -> Result<Vec<Point>, Problems> {
    let (mut problems, mut names, mut keys) = (Problems::default(), OrderedSet::new(), OrderedSet::new());
    let mut points = vec![Point::default()];
    for axis in axes {
        let steps = axis.steps();
        if !names.insert(axis.name()) {
            problems.push(Problem::new(axis.span(), format!("two axes are called `{}`", axis.name())));
        }
        let own: OrderedSet<_> =
            steps.iter().flat_map(|step| &step.sets).map(|(key, _)| key.value.clone()).collect();
        if let Some(key) = own.iter().find(|key| keys.contains(*key)) {
            problems.push(Problem::new(axis.span(), format!("two axes set `{key}`")));
        }
        keys.extend(own);
        let mut labels = OrderedSet::new();
        if let Some(step) = steps.iter().find(|step| !labels.insert(&step.label)) {
            problems.push(Problem::new(axis.span(), format!("`{}` appears twice", step.label)));
        }
        if points.len().saturating_mul(steps.len()) > POINTS_MAX {
            let problem = Problem::new(axis.span(), "the sweep has too many points");
            problems.push(problem.expected(format!("at most {POINTS_MAX}")));
            break;
        }
        points =
            points.iter().flat_map(|point| steps.iter().map(|step| point.with(axis.name(), step))).collect();
    }
    if problems.is_empty() {
        for (index, point) in points.iter_mut().enumerate() {
            point.index = index;
            point.compute(axes, arguments, &braces_of)?;
        }
        return Ok(points);
    }
    Err(problems)
}

impl Point {
    fn with(&self, axis: &str, step: &AxisValue) -> Self {
        let mut point = self.clone();
        point.labels.push((axis.into(), step.label.clone()));
        point.arguments.push((axis.into(), step.argument.clone()));
        point.overlay.extend(step.sets.iter().cloned());
        point
    }

    /// Puts results in place of expressions such as `{N - 2}`.
    fn compute(
        &mut self,
        axes: &[Axis],
        arguments: &[(String, Node)],
        braces_of: &dyn Fn(&str) -> Braces,
    ) -> Result<(), Problem> {
        if !self.overlay.iter().any(|(_, node)| is_computed(&node.value)) {
            return Ok(());
        }
        let mut names = Names::default();
        let mut sets = Vec::new();
        for (key, node) in &self.overlay {
            let argument = arguments.iter().rfind(|(set, _)| *set == key.value);
            let in_force = argument.map_or(node, |(_, node)| node);
            sets.push((key, names.add(key, &in_force.value)));
        }
        // The name of an axis stands for the value of its key.
        let labels = self.own_values(axes);
        for (axis, label) in axes.iter().zip(&labels) {
            match sets.iter().find(|(key, _)| axis.key.as_ref().is_some_and(|own| own.value == key.value)) {
                Some((_, value)) => names.call(axis.name(), *value),
                None => _ = names.add(axis.name(), label),
            }
        }
        let compute = |(key, node): &(Spanned<String>, Node)| {
            names.braces = braces_of(key);
            match names.compute(&node.value) {
                Ok(value) => Ok((key.clone(), Node { span: node.span, value })),
                Err(problem) => Err(Problem::new(node.span, format!("`{}`: {problem}", key.value))),
            }
        };
        self.overlay = self.overlay.iter().map(compute).collect::<Result<_, _>>()?;
        Ok(())
    }

    /// For each axis, its value here if it is a variable. Cases have no value but their label.
    fn own_values(&self, axes: &[Axis]) -> Vec<Value> {
        let value = |(nth, axis): (usize, &Axis)| {
            let ((_, label), (_, argument)) = (&self.labels[nth], &self.arguments[nth]);
            match overlay::loose(argument, Span::default()) {
                Ok(node) if axis.is_variable() => node.value,
                _ => Value::Text(label.clone()),
            }
        };
        axes.iter().enumerate().map(value).collect()
    }

    /// Puts the values of the variables into all texts of a node that is no part of the sweep.
    pub(crate) fn fill_variables(&self, axes: &[Axis], node: &mut Node) -> Result<(), Problem> {
        let values = self.own_values(axes);
        let mut names = Names::default();
        for (axis, value) in axes.iter().zip(&values).filter(|(axis, _)| axis.is_variable()) {
            names.add(axis.name(), value);
        }
        fill_texts(node, &mut names)
    }
}

fn fill_texts(node: &mut Node, names: &mut Names<'_>) -> Result<(), Problem> {
    match &mut node.value {
        Value::Text(text) => node.value = names.fill(text).map_err(|why| Problem::new(node.span, why))?,
        Value::List(nodes) => nodes.iter_mut().try_for_each(|node| fill_texts(node, names))?,
        Value::Table(table) => {
            let mut entries = table.entries().to_vec();
            entries.iter_mut().try_for_each(|entry| fill_texts(&mut entry.node, names))?;
            *table = Table::from_entries(entries);
        }
        Value::Bool(_) | Value::Integer(_) | Value::Number(_) => {}
    }
    Ok(())
}

/// Refuses a variable that neither the sweep nor one of the other nodes uses, because all its points would be equal.
pub(crate) fn refuse_unused_variables(axes: &[Axis], others: &[&Node]) -> Result<(), Problem> {
    for variable in axes.iter().filter(|axis| axis.is_variable()) {
        let name = variable.name();
        let mut swept = axes.iter().flat_map(Axis::steps).flat_map(|step| step.sets);
        if !others.iter().any(|node| uses(&node.value, name))
            && !swept.any(|(_, node)| uses(&node.value, name))
        {
            let problem = Problem::new(
                variable.span(),
                format!("this axis has no `key`, and nothing uses `{{{name}}}`"),
            );
            return Err(problem.help("write the `key` that varies, or use the name in a value of `set`"));
        }
    }
    Ok(())
}

impl Axis {
    /// The name of the axis in tables and charts.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_ref().or(self.key.as_ref()).map_or("", |name| name)
    }

    /// Where it is written: its key, or its name.
    #[must_use]
    pub fn span(&self) -> Span {
        self.key.as_ref().or(self.name.as_ref()).map_or(Span::default(), |name| name.span)
    }

    /// Whether it sets no key by itself: its values are for formulas.
    pub(crate) const fn is_variable(&self) -> bool {
        self.key.is_none() && self.cases.is_none()
    }

    /// Whether `--set` means it by this key.
    #[must_use]
    pub(crate) fn is_meant(&self, key: &str) -> bool {
        self.name() == key || self.key.as_ref().is_some_and(|own| own.value == key)
    }

    /// What its values are called.
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        self.steps().into_iter().map(|step| step.label).collect()
    }

    /// The values that it gives to this key.
    pub(crate) fn values_of(&self, key: &str) -> impl Iterator<Item = Node> {
        let sets = self.steps().into_iter().flat_map(|step| step.sets);
        sets.filter(move |(name, _)| name.value == key).map(|(_, value)| value)
    }

    /// Leaves one value only: the case of this label, as it was said or as it was read, or any value of its
    /// key.
    ///
    /// # Errors
    /// If there is no such case.
    pub fn narrow(&mut self, said: &str, value: Node) -> Result<(), Problem> {
        let wanted = label(&value.value);
        let Some(cases) = &mut self.cases else {
            self.range = None;
            self.values = Some(Spanned { span: value.span, value: vec![value] });
            return Ok(());
        };
        let is_wanted = |case: &Case| case.label == said.trim() || case.label == wanted;
        match cases.iter().position(is_wanted) {
            Some(place) => cases.value = vec![cases.value.swap_remove(place)],
            None => {
                let labels = cases.iter().map(|case| case.label.as_str());
                return Err(Problem::unknown(value.span, "case", said.trim(), labels));
            }
        }
        Ok(())
    }

    fn steps(&self) -> Vec<AxisValue> {
        if let Some(cases) = &self.cases {
            let step = |case: &Case| AxisValue {
                label: case.label.clone(),
                argument: argument(&Value::Text(case.label.clone())),
                sets: self.set.0.iter().chain(&case.set.0).cloned().collect(),
            };
            return cases.iter().map(step).collect();
        }
        let step = |node: Node| AxisValue {
            label: label(&node.value),
            argument: argument(&node.value),
            sets: self
                .key
                .clone()
                .map(|key| (key, node))
                .into_iter()
                .chain(self.set.0.iter().cloned())
                .collect(),
        };
        let listed = self.values.iter().flat_map(|values| values.iter().cloned());
        let ranged = self.range.iter().flat_map(|range| range.nodes(range.span));
        listed.chain(ranged).map(step).collect()
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        let given = [
            ("values", self.values.as_ref().map(|values| values.is_empty())),
            ("range", self.range.as_ref().map(|_| false)),
            ("cases", self.cases.as_ref().map(|cases| cases.is_empty())),
        ];
        let given: Vec<_> = given.into_iter().filter_map(|(name, empty)| Some((name, empty?))).collect();
        match (given.as_slice(), &self.key, &self.name) {
            ([], ..) => Err(("key", "has no values: write `values`, `range` or `cases`".into())),
            ([_, (second, _), ..], ..) => Err((second, "cannot be combined with other values".into())),
            ([(only, true)], ..) => Err((only, "is empty, so the sweep has no points".into())),
            ([("cases", _)], Some(_), _) => {
                Err(("key", "cannot be combined with `cases`, which set their own keys".into()))
            }
            ([("cases", _)], None, None) => Err(("cases", "needs a `name` beside it".into())),
            ([(only @ ("values" | "range"), _)], None, None) => {
                Err((only, "needs a `key` beside it, or a `name` for formulas".into()))
            }
            _ => Ok(()),
        }
    }
}

/// A value in a table of results: a text without its quotes.
fn label(value: &Value) -> String {
    match value {
        Value::Text(text) => text.clone(),
        other => other.to_string(),
    }
}

/// A value as an argument that is read as the same again: a text without its quotes, where they are not
/// needed.
fn argument(value: &Value) -> String {
    match value {
        Value::Text(text) if overlay::is_read_as_text(text) => text.clone(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::Document;

    settings! {
        /// A sweep, and nothing else that is read.
        struct Swept {
            /// The axes.
            sweep: Vec<Axis>;
            /// What varies.
            params: Option<Node> = None;
        }
    }

    fn axes(text: &str) -> Vec<Axis> {
        let document = Document::parse("file.toml", text).expect("it is TOML");
        document.read::<Swept>().map_err(|report| report.to_string()).expect("it is a sweep").sweep
    }

    #[test]
    fn points_are_the_product_in_the_order_of_the_file() {
        let axes = axes(
            "
            [[sweep]]
            name = \"variant\"
            cases = [
                { label = \"bare\", set = { params.pre_vote = false, \"params.lease\" = false } },
                { label = \"full\", set = { params = { pre_vote = true } } },
            ]
            [[sweep]]
            key = \"nodes\"
            values = [3, 5]
        ",
        );
        let points = expand(&axes).unwrap();
        let text = |point: &Point| {
            let labels: Vec<_> = point.labels.iter().map(|(axis, label)| format!("{axis} {label}")).collect();
            let sets: Vec<_> =
                point.overlay.iter().map(|(key, node)| format!("{}={}", key.value, node.value)).collect();
            format!("{} {} | {}", point.index, labels.join(", "), sets.join(", "))
        };
        assert_eq!(
            points.iter().map(text).collect::<Vec<_>>(),
            [
                "0 variant bare, nodes 3 | params.pre_vote=false, params.lease=false, nodes=3",
                "1 variant bare, nodes 5 | params.pre_vote=false, params.lease=false, nodes=5",
                "2 variant full, nodes 3 | params={ pre_vote = true }, nodes=3",
                "3 variant full, nodes 5 | params={ pre_vote = true }, nodes=5",
            ]
        );
        assert_eq!(expand(&[]).unwrap().len(), 1);
    }

    #[test]
    fn a_point_is_laid_over_the_document() {
        let text = "params = { a = 1, b = 2 }\nsweep = [{ key = \"params.b\", values = [3, \"x\"] }]";
        let document = Document::parse("file.toml", text).unwrap();
        let points = expand(&document.read::<Swept>().unwrap().sweep).unwrap();
        let params = |point: &Point| {
            let swept: Swept = document.with(&point.overlay).unwrap().read().unwrap();
            swept.params.unwrap().value.to_string()
        };
        assert_eq!(params(&points[0]), "{ a = 1, b = 3 }");
        assert_eq!(params(&points[1]), "{ a = 1, b = \"x\" }");
        let (key, value) = points[1].overlay[0].clone();
        let lost = [(Spanned { value: "params.a.c".into(), ..key }, value)];
        let shown = document.with(&lost).unwrap_err().to_string();
        assert!(
            shown.contains("`c` cannot be set in integer 1") && shown.contains("file.toml:2:18"),
            "{shown}"
        );
    }

    #[test]
    fn an_axis_is_narrowed_to_one_value_that_can_be_said_again() {
        let text = "sweep = [{ key = \"x\", values = [1, \"1\", 2.50, \"a b\", \"[\"] },
            { name = \"c\", cases = [{ label = \"1e3\", set.y = 1 }, { label = \"d\", set.y = 2 }] }]";
        let axes = axes(&text.replace('\n', ""));
        for axis in &axes {
            let whole = expand(std::slice::from_ref(axis));
            for point in whole.iter().flatten() {
                let mut document = Document::parse("file.toml", "").unwrap();
                let value = document.argument(axis.name(), &point.arguments[0].1).unwrap();
                let mut narrowed = axis.clone();
                narrowed.narrow(&point.arguments[0].1, value).unwrap();
                let again = expand(&[narrowed]).unwrap();
                let values =
                    |point: &Point| point.overlay.iter().map(|(_, n)| n.value.clone()).collect::<Vec<_>>();
                assert_eq!((again.len(), values(&again[0])), (1, values(point)), "{:?}", point.arguments);
                assert_eq!(again[0].labels, point.labels);
            }
        }
        let said = |text: &str| axes[1].clone().narrow(text, Node::unwritten(Value::Text(text.into())));
        let problem = said("dd").unwrap_err();
        assert_eq!(problem.to_string(), "unknown case `dd`: expected one of `1e3`, `d`; did you mean `d`?");
    }

    const DEPENDENT: &str = "
        [[sweep]]
        key = \"cluster.nodes\"
        name = \"N\"
        values = [5, 10]
        set = { params.least = \"{N / 2 + 1}\" }
        [[sweep]]
        name = \"crashes\"
        cases = [
            { label = \"the lowest\", set = { fault.crash.target = \"0\" } },
            { label = \"second highest\", set = { fault.crash.target = \"n{cluster.nodes - 2}\" } },
        ]
    ";

    #[test]
    fn values_follow_from_those_of_other_axes() {
        let sets = |point: &Point| {
            let sets = point.overlay.iter().map(|(key, node)| format!("{}={}", key.value, node.value));
            sets.collect::<Vec<_>>().join(" ")
        };
        let mut axes = axes(DEPENDENT);
        let points = expand(&axes).unwrap();
        assert_eq!(
            points.iter().map(sets).collect::<Vec<_>>(),
            [
                "cluster.nodes=5 params.least=3 fault.crash.target=\"0\"",
                "cluster.nodes=5 params.least=3 fault.crash.target=\"n3\"",
                "cluster.nodes=10 params.least=6 fault.crash.target=\"0\"",
                "cluster.nodes=10 params.least=6 fault.crash.target=\"n8\"",
            ]
        );
        assert_eq!(points[1].labels[1].1, "second highest");
        // A value from the command line counts as well.
        axes[0].narrow("7", Node::unwritten(Value::Integer(7))).unwrap();
        assert_eq!(
            sets(&expand(&axes).unwrap()[1]),
            "cluster.nodes=7 params.least=4 fault.crash.target=\"n5\""
        );
    }

    #[test]
    fn an_expression_that_cannot_be_computed_is_shown_with_its_key_and_line() {
        let text = DEPENDENT.replace("cluster.nodes - 2", "M - 2");
        let problems = expand(&axes(&text)).unwrap_err();
        let shown = Document::parse("file.toml", &text).unwrap().report(problems).to_string();
        assert!(
            shown.contains("`fault.crash.target`: `{M - 2}` cannot be computed: unknown name `M`"),
            "{shown}"
        );
        assert!(shown.contains("file.toml:11:"), "{shown}");
    }

    #[test]
    fn sweeps_that_repeat_themselves_or_never_end_are_refused() {
        let cases = [
            ("sweep = [{ key = \"x\", values = [1, 2, 1] }]", "`1` appears twice"),
            ("sweep = [{ key = \"x\", values = [1] }, { key = \"x\", values = [2] }]", "two axes set `x`"),
            (
                "sweep = [{ key = \"x\", values = [1] }, { key = \"y\", name = \"x\", values = [2] }]",
                "two axes are called `x`",
            ),
            (
                "[[sweep]]\nkey = \"x\"\nrange = { from = 1, to = 1000, step = 1 }\n\
                 [[sweep]]\nkey = \"y\"\nrange = { from = 1, to = 1000, step = 1 }",
                "the sweep has too many points",
            ),
        ];
        for (text, message) in cases {
            let problems = expand(&axes(text)).unwrap_err().to_string();
            assert!(problems.contains(message), "{problems}");
        }
    }
}
