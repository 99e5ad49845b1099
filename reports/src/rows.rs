//! The rows of a run folder, one struct per CSV file: the same types are written and read.
//!
//! `runs.csv` alone has columns that differ from experiment to experiment; its row is [`Run`].

use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// A row of a table whose columns are always the same.
pub trait Row: Serialize + DeserializeOwned {
    /// The file that holds these rows.
    const FILE: &'static str;
    /// Its header, in order.
    const COLUMNS: &'static [&'static str];
    /// The last columns, which files of earlier versions do not have.
    const ADDED: &'static [&'static str];
}

macro_rules! row {
    ($type:ty, $file:literal, $($column:literal),+ $(; later $($later:literal),+)?) => {
        impl Row for $type {
            const FILE: &'static str = $file;
            const COLUMNS: &'static [&'static str] = &[$($column,)+ $($($later),+)?];
            const ADDED: &'static [&'static str] = &[$($($later),+)?];
        }
    };
}
pub(crate) use row;

/// The part of the page in which an [`About`] line stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Section {
    /// `title`, `question`, `scenario`, `version`: who this is.
    Head,
    /// One line of the set-up table.
    Setup,
    /// Prose for the reader: assumptions, and what a protocol cannot keep.
    Note,
    /// A command that repeats the experiment or a part of it.
    Reproduce,
}

/// What the experiment is, in key and value (`about.csv`).
///
/// Known keys of [`Section::Head`] are `title` and `question`; others are listed with the set-up.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct About {
    /// Where it is shown.
    pub section: Section,
    /// What it is called; may be empty.
    pub key: String,
    /// What it says.
    pub value: String,
}
row!(About, "about.csv", "section", "key", "value");

/// The key of a note that is a warning.
const WARNING: &str = "warning";
/// The key of a note that qualifies the answer.
const CAVEAT: &str = "caveat";
/// The key of a note on an input file.
const INPUT: &str = "input";

impl About {
    /// A line that says how an input file was read, for the terminal and the notes of the page.
    pub fn input(text: String) -> About {
        About { section: Section::Note, key: INPUT.into(), value: text }
    }

    pub(crate) fn is_input(&self) -> bool {
        self.section == Section::Note && self.key == INPUT
    }

    /// A note that the terminal and the top of the page show as a warning.
    pub fn warning(text: String) -> About {
        About { section: Section::Note, key: WARNING.into(), value: text }
    }

    /// A note that qualifies the answer of the report, and stands below it.
    pub fn caveat(text: String) -> About {
        About { section: Section::Note, key: CAVEAT.into(), value: text }
    }

    pub(crate) fn is_caveat(&self) -> bool {
        self.section == Section::Note && self.key == CAVEAT
    }

    pub(crate) fn is_warning(&self) -> bool {
        self.section == Section::Note && self.key == WARNING
    }
}

/// A part of the answer to the experiment's question (`answers.csv`).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Answer {
    /// Prose with figures in braces, which the report computes: `Raft needs {failover_ms[protocol = raft]}.`
    pub text: String,
    /// A [`Relation`](crate::Relation) of two figures that must be true for the text to be shown; may be empty.
    pub when: String,
}
row!(Answer, "answers.csv", "text", "when");

/// A parameter of a protocol (`parameters.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Parameter {
    /// The protocol.
    pub protocol: String,
    /// Its name in a scenario.
    pub name: String,
    /// Its value; all of them, separated by ` / `, if it differs between points.
    pub value: String,
    /// Whether the scenario sets it; else this is its default.
    pub set: bool,
}
row!(Parameter, "parameters.csv", "protocol", "name", "value", "set");

/// How the key of an [`About`] line begins that has all parameters of a protocol in one.
pub const PARAMETERS_OF: &str = "parameters of ";

/// What a column of `runs.csv` holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// A swept parameter, as text.
    Key,
    /// A number, or nothing where it is undefined.
    Metric,
    /// An outcome in words.
    Text,
    /// Many values per run, in `samples.csv`; `runs.csv` holds what [`sample_columns`](crate::sample_columns) derives.
    Sample,
    /// A number that changes over time, in `series.csv`.
    Series,
    /// A column that every `runs.csv` has: point, seed, digest, verdict, violated.
    Meta,
}

impl Role {
    /// Its name in `columns.csv`.
    pub fn name(self) -> &'static str {
        match self {
            Role::Key => "key",
            Role::Metric => "metric",
            Role::Text => "text",
            Role::Sample => "sample",
            Role::Series => "series",
            Role::Meta => "meta",
        }
    }
}

/// A column of `runs.csv` (`columns.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Column {
    /// Its name in the header.
    pub name: String,
    /// What it holds.
    pub role: Role,
    /// The unit of its numbers, such as `ms`; empty for counts and words.
    pub unit: String,
    /// What it means, in a sentence.
    pub about: String,
}
row!(Column, "columns.csv", "name", "role", "unit", "about");

/// Whether every check that must hold did so in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// All of them.
    Holds,
    /// At least one did not.
    Violated,
    /// The run could not finish, or is invalid.
    #[serde(rename = "not-judged")]
    NotJudged,
}

/// What a run has in one of its own columns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Value {
    /// Undefined in this run.
    Empty,
    /// A finite number.
    Number(f64),
    /// An outcome in words.
    Text(String),
}

impl Value {
    /// A number, or [`Value::Empty`] if it is not finite.
    pub fn number(value: f64) -> Value {
        if value.is_finite() { Value::Number(value) } else { Value::Empty }
    }
}

impl std::fmt::Display for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Value::Empty => Ok(()),
            Value::Number(number) => write!(f, "{number}"),
            Value::Text(text) => f.write_str(text),
        }
    }
}

/// One run: a point of the sweep under one seed (`runs.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// The point's index in the sweep.
    pub point: u32,
    /// Its swept values, one for each [`Role::Key`] column, in their order.
    pub keys: Vec<String>,
    /// The seed.
    pub seed: u64,
    /// The digest of everything that happened, in hexadecimal.
    pub digest: String,
    /// Whether every check held.
    pub verdict: Verdict,
    /// The names of the checks that did not.
    pub violated: Vec<String>,
    /// One value for each [`Role::Metric`] and [`Role::Text`] column, in their order.
    pub values: Vec<Value>,
}

/// One of many values that a run gave for a metric (`samples.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Sample {
    pub point: u32,
    pub seed: u64,
    pub metric: String,
    #[serde(with = "finite")]
    pub value: f64,
    /// What the value measures timed out, or had not ended when the run did. So it is at least this large.
    #[serde(default)]
    pub censored: bool,
}
row!(Sample, "samples.csv", "point", "seed", "metric", "value"; later "censored");

/// What a lane of a timeline, such as a node, was from when to when (`spans.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Span {
    pub point: u32,
    pub seed: u64,
    pub lane: String,
    pub state: String,
    #[serde(with = "finite")]
    pub from_s: f64,
    #[serde(with = "finite")]
    pub to_s: f64,
}
row!(Span, "spans.csv", "point", "seed", "lane", "state", "from_s", "to_s");

/// How a bar came to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Ending {
    /// The work was done.
    Done,
    /// It failed.
    Failed,
    /// It was lost with its node or its lease.
    Lost,
    /// Somebody stopped it.
    Stopped,
    /// It had not ended when the run did.
    Running,
}

/// A bar of a Gantt chart: what a lane of a node, such as a core, did from when to when (`bars.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Bar {
    pub point: u32,
    pub seed: u64,
    pub node: String,
    pub lane: u32,
    #[serde(with = "finite")]
    pub from_s: f64,
    #[serde(with = "finite")]
    pub to_s: f64,
    pub label: String,
    /// What gives it its colour.
    pub group: String,
    pub end: Ending,
}
row!(Bar, "bars.csv", "point", "seed", "node", "lane", "from_s", "to_s", "label", "group", "end");

/// A node of a Gantt chart: how many lanes it has, and how many bars were counted on it, whether or not `bars.csv` has
/// them (`bar_nodes.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct BarNode {
    pub point: u32,
    pub seed: u64,
    pub node: String,
    pub lanes: u32,
    pub bars: u64,
}
row!(BarNode, "bar_nodes.csv", "point", "seed", "node", "lanes", "bars");

/// A fault and its period; a moment if it ends when it begins (`faults.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Fault {
    pub point: u32,
    pub seed: u64,
    pub kind: String,
    pub target: String,
    #[serde(with = "finite")]
    pub from_s: f64,
    #[serde(with = "finite")]
    pub to_s: f64,
}
row!(Fault, "faults.csv", "point", "seed", "kind", "target", "from_s", "to_s");

/// A link of a small overlay (`overlay_links.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Link {
    pub point: u32,
    pub seed: u64,
    pub node: String,
    /// Empty if the node has no link.
    pub neighbour: String,
}
row!(Link, "overlay_links.csv", "point", "seed", "node", "neighbour");

impl Link {
    /// The maximum number of nodes of an overlay that a report draws.
    pub const NODES_MAX: usize = 300;
    /// The maximum number of links of such an overlay.
    pub const LINKS_MAX: usize = 3_000;
}

/// The number of nodes of an overlay with one degree (`overlay_degrees.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Degree {
    pub point: u32,
    pub seed: u64,
    pub degree: u32,
    pub nodes: u32,
}
row!(Degree, "overlay_degrees.csv", "point", "seed", "degree", "nodes");

impl Degree {
    /// The maximum number of overlays of an experiment that a report draws.
    pub const OVERLAYS_MAX: usize = 8;
}

/// A value from a moment of a run on (`series.csv`); before its first row a series is zero.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Series {
    pub point: u32,
    pub seed: u64,
    pub name: String,
    #[serde(with = "finite")]
    pub t_s: f64,
    #[serde(with = "finite")]
    pub value: f64,
}
row!(Series, "series.csv", "point", "seed", "name", "t_s", "value");

/// A check and the number of runs in which it held and did not (`checks.csv`). A known flaw is meant to be violated:
/// see [`Check::is_unexpected`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Check {
    pub name: String,
    pub about: String,
    pub holds: u64,
    pub violated: u64,
}
row!(Check, "checks.csv", "name", "about", "holds", "violated");

/// A violation: what was seen, and the command that shows it again (`violations.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Violation {
    pub check: String,
    pub point: u32,
    pub seed: u64,
    /// When, in simulated seconds; `None` if it concerns the whole run.
    #[serde(with = "finite_option")]
    pub at_s: Option<f64>,
    pub message: String,
    pub command: String,
}
row!(Violation, "violations.csv", "check", "point", "seed", "at_s", "message", "command");

/// A run that showed a known flaw, which some run must show (`flaws.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct SeenFlaw {
    pub point: u32,
    pub seed: u64,
    pub check: String,
}
row!(SeenFlaw, "flaws.csv", "point", "seed", "check");

/// A key that the sweep sets at a point, and its value (`settings.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct PointSetting {
    pub point: u32,
    pub key: String,
    pub value: String,
}
row!(PointSetting, "settings.csv", "point", "key", "value");

/// How a chart shows its data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChartKind {
    /// Means with a confidence band over a key or a metric, or a series over time (`x = t_s`).
    #[default]
    Line,
    /// Box and whiskers per category.
    Box,
    /// The empirical distribution function of `y`.
    Cdf,
    /// The relative frequencies of `y`.
    Histogram,
    /// Means with error bars per category.
    Bars,
    /// What every lane was when, with faults shaded; one panel per group.
    Timeline,
    /// What ran on every node and lane when, by the colour of its group: one run.
    Gantt,
    /// A dot for each run.
    Scatter,
}

/// What a line or a bar shows of all values at its place.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs)]
pub enum Statistic {
    /// The mean of the runs' means.
    #[default]
    Mean,
    Median,
    P5,
    P25,
    P75,
    P90,
    P95,
    P99,
}

impl Statistic {
    /// The share of values that are at most as large; `None` for the mean.
    pub fn share(self) -> Option<f64> {
        match self {
            Statistic::Mean => None,
            Statistic::Median => Some(0.5),
            Statistic::P5 => Some(0.05),
            Statistic::P25 => Some(0.25),
            Statistic::P75 => Some(0.75),
            Statistic::P90 => Some(0.9),
            Statistic::P95 => Some(0.95),
            Statistic::P99 => Some(0.99),
        }
    }
}

/// A chart to draw (`charts.csv`). Empty fields take a sensible default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Chart {
    /// The stem of its files: letters, digits, `-` and `_`.
    pub name: String,
    /// How it shows its data.
    pub kind: ChartKind,
    /// Its heading.
    pub title: String,
    /// A key (line, box, bars), a metric or a formula (line, scatter), or `t_s` for a time series.
    pub x: String,
    /// A metric, sample metric or series, or a [`Formula`](crate::Formula) over metrics of one run.
    pub y: String,
    /// A key whose values become series; may be empty.
    pub group: String,
    /// Whether x is logarithmic.
    pub log_x: bool,
    /// Whether y is logarithmic.
    pub log_y: bool,
    /// The x axis's label, without its unit.
    pub x_label: String,
    /// The y axis's label, without its unit.
    pub y_label: String,
    /// What the reader should see; printed below the chart.
    pub caption: String,
    /// Metrics and formulas drawn as dashed curves without a band, separated by `;`. [`Reference`] has more.
    pub reference: String,
    /// `key=value` pairs that select the runs, separated by `;` (also `point` and `seed`).
    pub filter: String,
    /// What lines and bars show of all values at a place.
    #[serde(default)]
    pub statistic: Statistic,
    /// Where a chart over time begins, in simulated seconds.
    #[serde(default, with = "finite_option")]
    pub from_s: Option<f64>,
    /// Where it ends.
    #[serde(default, with = "finite_option")]
    pub to_s: Option<f64>,
    /// The width of the PDF; by default that of a column.
    #[serde(default)]
    pub width_mm: Option<u32>,
    /// The label in LaTeX; by default made from the experiment's name and the chart's.
    #[serde(default)]
    pub label: String,
    /// A key whose values become small panels with the same axes; may be empty.
    #[serde(default)]
    pub panels: String,
    /// Where x begins: a number with a unit, or in the unit of the axis. By default the data decide.
    #[serde(default)]
    pub x_min: String,
    /// Where x ends.
    #[serde(default)]
    pub x_max: String,
    /// Where y begins.
    #[serde(default)]
    pub y_min: String,
    /// Where y ends.
    #[serde(default)]
    pub y_max: String,
    /// Whether bars show their values; by default they do.
    #[serde(default)]
    pub values: Option<bool>,
}

impl Chart {
    /// Whether its name can be that of files.
    pub(crate) fn is_named_well(&self) -> bool {
        let is_legal = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        (1..=100).contains(&self.name.len()) && self.name.chars().all(is_legal)
    }
}
row!(
    Chart,
    "charts.csv",
    "name",
    "kind",
    "title",
    "x",
    "y",
    "group",
    "log_x",
    "log_y",
    "x_label",
    "y_label",
    "caption",
    "reference",
    "filter";
    later "statistic", "from_s", "to_s", "width_mm", "label", "panels", "x_min", "x_max", "y_min", "y_max", "values"
);

/// A curve to compare a chart with (`references.csv`): a formula, or one of several points.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Reference {
    /// The name of the chart.
    pub chart: String,
    /// The name of the curve; its points have the same.
    pub label: String,
    /// The series that it belongs to; empty for all.
    pub group: String,
    /// Where the value stands along x; empty for a formula, which holds everywhere.
    pub x: String,
    /// A value with its unit, such as `287 ms`, or a [`Formula`](crate::Formula).
    pub value: String,
}
row!(Reference, "references.csv", "chart", "label", "group", "x", "value");

/// A matrix of one metric over two keys (`tables.csv`).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Table {
    /// Its name, by which [`Expected`] refers to it.
    pub name: String,
    /// Its heading.
    pub title: String,
    /// The key down the side.
    pub rows: String,
    /// The key across the top; may be empty.
    pub columns: String,
    /// The metric or formula in the cells: a mean with its interval, or the commonest outcome with its count.
    pub cell: String,
    /// The label in LaTeX; by default made from the experiment's name and the table's.
    #[serde(default)]
    pub label: String,
    /// A value of the key across the top, or down the side if there is none: the other cells show how far they are from it.
    #[serde(default)]
    pub baseline: String,
    /// What the reader should know; printed below the table.
    #[serde(default)]
    pub caption: String,
}
row!(Table, "tables.csv", "name", "title", "rows", "columns", "cell"; later "label", "baseline", "caption");

/// What a cell of a table should say (`tables_expected.csv`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Expected {
    pub table: String,
    pub row: String,
    pub column: String,
    pub expected: String,
}
row!(Expected, "tables_expected.csv", "table", "row", "column", "expected");

/// Finite numbers in their shortest decimal form.
pub(crate) mod finite {
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(crate) fn serialize<S: Serializer>(value: &f64, to: S) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() { to.collect_str(value) } else { to.serialize_f64(*value) }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<f64, D::Error> {
        let value = f64::deserialize(from)?;
        value.is_finite().then_some(value).ok_or_else(|| D::Error::custom("expected a finite number"))
    }
}

/// As [`finite`], or an empty field.
pub(crate) mod finite_option {
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

    pub(crate) fn serialize<S: Serializer>(value: &Option<f64>, to: S) -> Result<S::Ok, S::Error> {
        match value {
            _ if !to.is_human_readable() => value.serialize(to),
            Some(value) => to.collect_str(value),
            None => to.serialize_str(""),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<f64>, D::Error> {
        match Option::<f64>::deserialize(from)? {
            Some(value) if !value.is_finite() => Err(D::Error::custom("expected a finite number")),
            value => Ok(value),
        }
    }
}
