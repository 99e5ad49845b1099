//! `answer`, `[[chart]]` and `[[table]]`: what the report shows.

use std::collections::BTreeMap;

use seedbed_contract::Duration;
use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Problems, Setting, Shape, Spanned, Value};
use seedbed_reports as reports;
use seedbed_reports::chart::METRIC_SEPARATOR;

use super::reference::{ReferenceSpec, Several};

settings! {
    /// A part of the answer to the question of a scenario.
    #[non_exhaustive]
    pub struct AnswerSpec or String as AnswerSpec::plain {
        /// Prose with figures in braces: `{failover_ms[protocol = raft]}`.
        pub text: String = String::new();
        /// A comparison of two figures. The report leaves the text out unless it is true.
        pub when: String = String::new();
    }
}

impl AnswerSpec {
    pub(crate) fn plain(text: String) -> Self {
        Self { text, when: String::new() }
    }

    /// As the reports crate fills it in.
    pub(crate) fn answer(&self) -> reports::Answer {
        reports::Answer { text: self.text.clone(), when: self.when.clone() }
    }
}

/// Where an axis begins or ends: a number in the unit of the axis, or a text with a unit of its own.
#[derive(Clone, Debug, PartialEq)]
pub struct AxisEnd(pub String);

impl Setting for AxisEnd {
    fn shape() -> Shape {
        Shape::Either(vec![f64::shape(), String::shape()])
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        match node.value {
            Value::Text(_) => String::read(node, problems).map(Self),
            _ => f64::read(node, problems).map(|number| Self(number.to_string())),
        }
    }

    fn write(&self) -> Option<Value> {
        self.0.write()
    }
}

settings! {
    /// A chart.
    pub struct ChartSpec {
        /// The name of the chart's files.
        pub name: Spanned<String>, in 1..=60;
        /// The kind of chart.
        pub kind: Kind;
        /// The heading. Default: what it shows.
        pub title: String = String::new();
        /// An axis of the sweep. A line or a scatter chart also takes a metric, a formula such as the rate `1 / every`, or `t_s`: the
        /// time within a run.
        pub x: Option<Spanned<String>> = None;
        /// The metric, one of its figures (`unavailable_ms.p95`), or a formula for each run (`answered / commands`). A list shows
        /// several of one unit.
        pub y: Several<Spanned<String>> = Several::default();
        /// What a point or bar shows of all values at its place (line, bars).
        pub statistic: Statistic = Statistic::Mean;
        /// The axis of the sweep whose values become series, or panels of a timeline.
        pub group: Option<Spanned<String>> = None;
        /// The axis of the sweep whose values become small panels with the same ranges. Many bars get panels anyway.
        pub panels: Option<Spanned<String>> = None;
        /// Where x begins, such as `0` or `"1.5 s"`. Default: the data decide.
        pub x_min: Option<Spanned<AxisEnd>> = None;
        /// Where x ends.
        pub x_max: Option<Spanned<AxisEnd>> = None;
        /// Where y begins.
        pub y_min: Option<Spanned<AxisEnd>> = None;
        /// Where y ends.
        pub y_max: Option<Spanned<AxisEnd>> = None;
        /// Whether bars show their values. Default: they do.
        pub values: Option<bool> = None;
        /// Whether x is logarithmic.
        pub log_x: bool = false;
        /// Whether y is logarithmic.
        pub log_y: bool = false;
        /// The x axis's label, without its unit.
        pub x_label: String = String::new();
        /// The y axis's label, without its unit.
        pub y_label: String = String::new();
        /// The text below the chart.
        pub caption: String = String::new();
        /// What to compare with, as dashed curves: published values, formulas, other metrics.
        pub reference: Several<ReferenceSpec> = Several::default();
        /// The runs to show, by the labels of their point. Default: all.
        pub only: BTreeMap<String, Spanned<String>> = BTreeMap::new();
        /// The simulated time at which a chart over time begins.
        pub from: Duration = Duration::ZERO;
        /// The simulated time at which it ends. Default: the end of the run.
        pub to: Option<Duration> = None;
        /// The width of the PDF in millimetres: about 85 for a column, 170 for a page.
        pub width_mm: u32 = 85, in 40..=400;
        /// The label in LaTeX. Default: `fig:SCENARIO-NAME`.
        pub label: String = String::new();
    }
    verify = ChartSpec::consistent;
}

choice! {
    /// One number for many values.
    pub enum Statistic {
        /// The mean of the runs' means.
        Mean,
        /// The value that half of all values do not exceed.
        Median,
        /// The same for 5 % of all values.
        P5,
        /// 25 %.
        P25,
        /// 75 %.
        P75,
        /// 90 %.
        P90,
        /// 95 %.
        P95,
        /// 99 %.
        P99,
    }
}

choice! {
    /// How a chart shows its data.
    pub enum Kind {
        /// Means with a confidence band over an axis of the sweep, or over a metric.
        Line,
        /// Box and whiskers.
        Box,
        /// The empirical distribution function.
        Cdf,
        /// Relative frequencies.
        Histogram,
        /// Means with error bars.
        Bars,
        /// The role of every node over time, with faults shaded.
        Timeline,
        /// The jobs on every core of every node over time, for one run.
        Gantt,
        /// A dot for each run.
        Scatter,
    }
}

settings! {
    /// A table of one metric over two axes of the sweep.
    pub struct TableSpec {
        /// The name of the table.
        pub name: Spanned<String>, in 1..=60;
        /// The heading.
        pub title: String = String::new();
        /// The axis of the sweep whose values are the rows.
        pub rows: Spanned<String>;
        /// The axis of the sweep whose values are the columns.
        pub columns: Option<Spanned<String>> = None;
        /// The metric in the cells, or a formula for each run (`sent / commands`).
        pub cell: Spanned<String>;
        /// The expected cells: row, then column. A cell that differs violates the check `NAME as expected`.
        pub expected: BTreeMap<String, BTreeMap<String, Spanned<String>>> = BTreeMap::new();
        /// The label in LaTeX. Default: `tab:SCENARIO-NAME`.
        pub label: String = String::new();
        /// A value of `columns`, or of `rows` if there are none: the other cells show their difference from it, with a test.
        pub baseline: Option<Spanned<String>> = None;
        /// The text below the table.
        pub caption: String = String::new();
    }
}

/// The maximum number of metrics in one chart.
const METRICS_MAX: usize = 8;

impl ChartSpec {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match self.y.0.len() {
            2.. if self.x.as_ref().is_some_and(|x| x.as_str() == "t_s") => {
                return Err(("y", "cannot be a list in a chart over time".into()));
            }
            ..=METRICS_MAX => {}
            _ => return Err(("y", format!("can have at most {METRICS_MAX} metrics"))),
        }
        if !self.name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter)) {
            return Err(("name", "is also a file name: use only letters, digits, `-` and `_`".into()));
        }
        // Several metrics can stand side by side without a sweep.
        let needs_x =
            self.kind == Kind::Line || matches!(self.kind, Kind::Bars | Kind::Box) && self.y.0.len() < 2;
        if self.statistic != Statistic::Mean && !matches!(self.kind, Kind::Line | Kind::Bars) {
            return Err(("statistic", "needs a chart of the kind `line` or `bars`".into()));
        }
        let is_zoomed = !self.from.is_zero() || self.to.is_some();
        if is_zoomed && !self.is_over_time() && !matches!(self.kind, Kind::Timeline | Kind::Gantt) {
            let key = if self.to.is_some() { "to" } else { "from" };
            return Err((key, "needs a chart over time: a timeline, a Gantt chart, or `x = \"t_s\"`".into()));
        }
        if self.kind == Kind::Histogram && self.reference.0.iter().any(|it| !it.points.is_empty()) {
            return Err(("reference", "cannot have `points` in a histogram".into()));
        }
        if self.to.is_some_and(|to| to <= self.from) {
            return Err(("to", "must be later than `from`".into()));
        }
        self.has_what_its_keys_need()?;
        match (self.kind, &self.x, self.y.0.first()) {
            (Kind::Scatter, None, _) => {
                Err(("kind", "needs `x`: a metric, a formula or an axis of the sweep".into()))
            }
            (Kind::Timeline, ..) => Ok(()),
            (Kind::Gantt, ..) if self.group.is_some() => Err((
                "group",
                "cannot be used with a Gantt chart, which shows one run: select it with `only`".into(),
            )),
            (Kind::Gantt, None, None) => Ok(()),
            (Kind::Gantt, ..) => Err(("kind", "cannot be combined with `x` or `y` in a Gantt chart".into())),
            (.., None) => Err(("kind", "needs `y`: the metric to show".into())),
            (_, None, _) if needs_x => Err(("kind", "needs `x`: an axis of the sweep".into())),
            _ => Ok(()),
        }
    }

    /// Refuses the keys of panels, ranges and values in a chart that has no such thing.
    fn has_what_its_keys_need(&self) -> Result<(), (&'static str, String)> {
        let is_of_one_run = matches!(self.kind, Kind::Timeline | Kind::Gantt);
        let x_end =
            [("x_min", &self.x_min), ("x_max", &self.x_max)].into_iter().find(|(_, end)| end.is_some());
        let y_end =
            [("y_min", &self.y_min), ("y_max", &self.y_max)].into_iter().find(|(_, end)| end.is_some());
        let is_panels = |other: &Option<Spanned<String>>| {
            self.panels
                .as_ref()
                .zip(other.as_ref())
                .is_some_and(|(panels, other)| panels.value == other.value)
        };
        match (x_end, y_end) {
            (Some((key, _)), _) if is_of_one_run || self.is_over_time() => {
                Err((key, "cannot be used in a chart over time: write `from` and `to`".into()))
            }
            (Some((key, _)), _) if matches!(self.kind, Kind::Bars | Kind::Box) => {
                Err((key, "cannot be used with bars or boxes: `y_min` and `y_max` limit their values".into()))
            }
            (_, Some((key, _))) if is_of_one_run => Err((key, "needs a chart with a metric".into())),
            _ if is_of_one_run && self.panels.is_some() => Err((
                "panels",
                "needs a chart with a metric: a timeline has a panel for each value of `group`".into(),
            )),
            _ if is_panels(&self.x) => Err(("panels", "must be another axis than `x`".into())),
            _ if self.values.is_some() && self.kind != Kind::Bars => {
                Err(("values", "needs a chart of the kind `bars`".into()))
            }
            _ => Ok(()),
        }
    }

    /// Whether simulated time is along x of a line, or of a scatter chart of requests.
    pub(crate) fn is_over_time(&self) -> bool {
        let has_time = self.x.as_ref().is_some_and(|x| x.as_str() == "t_s");
        has_time && (self.kind == Kind::Line || reports::requests::shows_requests(&self.chart()))
    }

    /// Whether it shows the runs of a point with these labels.
    #[must_use]
    pub(crate) fn selects(&self, labels: &[(String, String)]) -> bool {
        let is_there = |(axis, wanted): (&String, &Spanned<String>)| {
            labels.iter().any(|(name, label)| name == axis && *label == wanted.value)
        };
        self.only.iter().all(is_there)
    }

    /// As the reports crate draws it.
    #[must_use]
    pub fn chart(&self) -> reports::Chart {
        let text = |text: &Option<Spanned<String>>| {
            text.as_ref().map_or_else(String::new, |text| text.value.clone())
        };
        let end =
            |end: &Option<Spanned<AxisEnd>>| end.as_ref().map_or_else(String::new, |end| end.value.0.clone());
        let list = |items: Vec<String>| items.join(";");
        reports::Chart {
            name: self.name.value.clone(),
            kind: match self.kind {
                Kind::Line => reports::ChartKind::Line,
                Kind::Box => reports::ChartKind::Box,
                Kind::Cdf => reports::ChartKind::Cdf,
                Kind::Histogram => reports::ChartKind::Histogram,
                Kind::Bars => reports::ChartKind::Bars,
                Kind::Timeline => reports::ChartKind::Timeline,
                Kind::Gantt => reports::ChartKind::Gantt,
                Kind::Scatter => reports::ChartKind::Scatter,
            },
            title: self.title.clone(),
            x: text(&self.x),
            y: self.y.0.iter().map(|metric| metric.as_str()).collect::<Vec<_>>().join(METRIC_SEPARATOR),
            group: text(&self.group),
            log_x: self.log_x,
            log_y: self.log_y,
            x_label: self.x_label.clone(),
            y_label: self.y_label.clone(),
            caption: self.caption.clone(),
            reference: list(
                self.reference.0.iter().filter_map(|it| Some(it.short()?.value.clone())).collect(),
            ),
            filter: list(self.only.iter().map(|(key, value)| format!("{key}={}", value.value)).collect()),
            statistic: match self.statistic {
                Statistic::Mean => reports::Statistic::Mean,
                Statistic::Median => reports::Statistic::Median,
                Statistic::P5 => reports::Statistic::P5,
                Statistic::P25 => reports::Statistic::P25,
                Statistic::P75 => reports::Statistic::P75,
                Statistic::P90 => reports::Statistic::P90,
                Statistic::P95 => reports::Statistic::P95,
                Statistic::P99 => reports::Statistic::P99,
            },
            from_s: (!self.from.is_zero()).then(|| self.from.as_secs_f64()),
            to_s: self.to.map(|to| to.as_secs_f64()),
            width_mm: (self.width_mm != 85).then_some(self.width_mm),
            label: self.label.clone(),
            panels: text(&self.panels),
            x_min: end(&self.x_min),
            x_max: end(&self.x_max),
            y_min: end(&self.y_min),
            y_max: end(&self.y_max),
            values: self.values,
        }
    }

    /// The references that have more to say than `charts.csv` can hold.
    pub(crate) fn references(&self) -> Vec<reports::Reference> {
        let row = |reference: &ReferenceSpec, x: &str, value: &str| reports::Reference {
            chart: self.name.value.clone(),
            label: reference.label.clone(),
            group: reference.group.as_ref().map_or_else(String::new, |group| group.value.clone()),
            x: x.into(),
            value: value.into(),
        };
        let rows = |reference: &ReferenceSpec| -> Vec<reports::Reference> {
            let points = reference.points.iter().map(|(x, value)| row(reference, x, value));
            reference.value.iter().map(|value| row(reference, "", value)).chain(points).collect()
        };
        self.reference.0.iter().filter(|reference| reference.short().is_none()).flat_map(rows).collect()
    }
}
