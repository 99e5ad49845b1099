//! `command.columns`: where a table of jobs has each quantity, and in which unit.

use seedbed_contract::settings::{
    Bytes, Field, Fields, Keys, Node, Problem, Problems, Setting, Shape, Value,
};
use seedbed_contract::table::unit::size_unit;
use seedbed_contract::table::{ColumnName, Decimal, Unit};
use seedbed_contract::{choice, settings};

settings! {
    /// The columns of a table of jobs. Each is a title, a position from 1, or `false` to leave it out. Common titles are found
    /// without their keys.
    pub(crate) struct JobColumns {
        /// The format of the table. Default: `sacct` if the titles are those of Slurm.
        pub(super) format: Option<JobFormat> = None;
        /// The time of the submission. Default: `start`, or else `end` minus `duration`.
        pub(super) arrival: Option<Column<Unit>> = None;
        /// The run time on cores of speed 1. Default: `end` minus `start`, or else `end` minus `arrival`.
        pub(super) duration: Option<Column<Unit>> = None;
        /// The time at which the job started.
        pub(super) start: Option<Column<Unit>> = None;
        /// The time at which the job ended. Jobs without one are skipped.
        pub(super) end: Option<Column<Unit>> = None;
        /// The cores of the job, which are rounded up. A number as the unit is the cores that 1 stands for.
        pub(super) cores: Option<Column<CoreUnit>> = None;
        /// The memory of the job. The unit is the size that 1 stands for, such as `"MiB"` or `"64GiB"`. Default: bytes.
        pub(super) ram: Option<Column<SizeUnit>> = None;
        /// The `input` of each task of the job, with a unit like that of `ram`. Only this key names its column.
        pub(super) input: Option<Column<SizeUnit>> = None;
        /// The `output` of each task of the job, likewise.
        pub(super) output: Option<Column<SizeUnit>> = None;
        /// The run time that the user requested.
        pub(super) estimate: Option<Column<Unit>> = None;
        /// The name or number of the user.
        pub(super) user: Option<Source> = None;
        /// The priority: a whole number.
        pub(super) priority: Option<Source> = None;
        /// Which end of `priority` is the urgent one.
        pub(super) priority_order: PriorityOrder = PriorityOrder::HighestFirst;
        /// The time after its arrival at which the job should be done.
        pub(super) deadline: Option<Column<Unit>> = None;
        /// The point in time at which the job should be done, on the clock of `arrival`.
        pub(super) due: Option<Column<Unit>> = None;
        /// The number of equal tasks that the job consists of. Default: one.
        pub(super) tasks: Option<Source> = None;
        /// The state of the job. Jobs in states such as `running` and `pending` are skipped.
        pub(super) status: Option<Source> = None;
        /// The only states in `status` whose jobs count.
        pub(super) finished: Vec<String> = Vec::new(), in 0..=100;
        /// The unit of all times for which neither the file nor their own key names one. Default: seconds.
        pub(super) unit: Option<Unit> = None;
        /// The decimal sign of the numbers, if the file leaves it open.
        pub(super) decimal: Option<Decimal> = None;
        /// If true, a row that cannot be read is skipped with a warning. If false, it is an error.
        pub(super) skip_bad_rows: bool = false;
    }
    verify = JobColumns::consistent;
}

choice! {
    /// The format of a table of jobs.
    pub(crate) enum JobFormat {
        /// Each row is a job, which needs its memory on each of its workers.
        Table,
        /// Slurm's accounting: steps are no jobs, and the nodes of a job share its memory.
        Sacct,
    }
}

choice! {
    /// The order of the priorities in a table.
    pub(crate) enum PriorityOrder {
        /// 3 comes before 1.
        HighestFirst,
        /// 1 comes before 3.
        LowestFirst,
    }
}

impl JobColumns {
    pub(crate) fn has_inputs(&self) -> bool {
        self.input.as_ref().is_some_and(|key| key.source != Source::Unused)
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        let is_named =
            |key: &Option<Column<Unit>>| key.as_ref().is_some_and(|key| key.source != Source::Unused);
        if is_named(&self.deadline) && is_named(&self.due) {
            return Err(("due", "and `deadline` say the same in two ways: keep one of them".into()));
        }
        Ok(())
    }
}

/// Where a quantity comes from.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Source {
    Column(ColumnName),
    /// From no column, whatever the titles are.
    Unused,
}

impl Setting for Source {
    fn shape() -> Shape {
        Shape::Either(Self::forms())
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        match node.value {
            Value::Bool(false) => Some(Self::Unused),
            _ => ColumnName::read(node, problems).map(Self::Column),
        }
    }
    fn write(&self) -> Option<Value> {
        match self {
            Self::Column(name) => name.write(),
            Self::Unused => Some(Value::Bool(false)),
        }
    }
}

impl Source {
    fn forms() -> Vec<Shape> {
        let mut forms = match ColumnName::shape() {
            Shape::Either(forms) => forms,
            only => vec![only],
        };
        forms.push(Shape::Bool);
        forms
    }
}

/// A column whose numbers have a unit: `"run"`, or `{ column = "run", unit = "ms" }`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Column<U> {
    pub(super) source: Source,
    pub(super) unit: Option<U>,
}

impl<U: Setting> Setting for Column<U> {
    fn shape() -> Shape {
        let field = |name: &str, about: &str, shape, required| Field {
            name: name.into(),
            about: about.into(),
            shape,
            required,
            default: None,
        };
        let plain = vec![
            field("column", "Its title, or its position from 1.", ColumnName::shape(), true),
            field("unit", "The unit of its numbers.", U::shape(), false),
        ];
        let mut forms = Source::forms();
        forms.push(Shape::Table(Fields { plain, tagged: Vec::new() }));
        Shape::Either(forms)
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        if node.table().is_none() {
            return Source::read(node, problems).map(|source| Self { source, unit: None });
        }
        let mut keys = Keys::of(node, &Self::shape(), problems)?;
        let name = keys.field("column", None);
        let unit = keys.field("unit", Some(None));
        keys.finish();
        Some(Self { source: Source::Column(name?), unit: unit? })
    }
    fn write(&self) -> Option<Value> {
        let Some(unit) = &self.unit else { return self.source.write() };
        let mut table = settings::Table::default();
        for (key, value) in [("column", self.source.write()?), ("unit", unit.write()?)] {
            table.insert(key, settings::Span::default(), Node::unwritten(value));
        }
        Some(Value::Table(table))
    }
}

choice! {
    /// A unit of cores.
    pub(crate) enum CoreShare {
        /// 1 is one core.
        Cores,
        /// 100 is one core.
        Percent,
        /// 1000 is one core.
        Milli,
    }
}

/// What 1 stands for in a column of cores.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum CoreUnit {
    Named(CoreShare),
    /// This many cores, as in traces that are normalised to their largest machine.
    Factor(f64),
}

impl CoreUnit {
    const FACTOR_MIN: f64 = 1e-9;
    const FACTOR_MAX: f64 = 1e6;

    pub(super) const fn cores(self) -> f64 {
        match self {
            Self::Named(CoreShare::Cores) => 1.0,
            Self::Named(CoreShare::Percent) => 0.01,
            Self::Named(CoreShare::Milli) => 0.001,
            Self::Factor(cores) => cores,
        }
    }
}

impl Setting for CoreUnit {
    fn shape() -> Shape {
        Shape::Either(vec![
            CoreShare::shape(),
            Shape::Number { min: Self::FACTOR_MIN, max: Self::FACTOR_MAX },
        ])
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        if node.text().is_some() {
            return CoreShare::read(node, problems).map(Self::Named);
        }
        let factor = f64::read(node, problems)?;
        if !(Self::FACTOR_MIN..=Self::FACTOR_MAX).contains(&factor) {
            let problem = Problem::new(node.span, format!("{factor} is out of range"));
            problems.push(problem.expected(Self::shape().to_string()));
            return None;
        }
        Some(Self::Factor(factor))
    }
    fn write(&self) -> Option<Value> {
        match self {
            Self::Named(share) => share.write(),
            Self::Factor(factor) => factor.write(),
        }
    }
}

/// What 1 stands for in a column of sizes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct SizeUnit(pub(super) Bytes);

impl Setting for SizeUnit {
    fn shape() -> Shape {
        Shape::Text {
            form: "a unit such as `MiB`, or a size such as `64GiB`".into(),
            min_len: 1,
            max_len: 100,
        }
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let size = node.text().and_then(|text| size_unit(text).or_else(|| text.parse().ok()));
        let unit = size.filter(|size| size.0 > 0).map(Self);
        if unit.is_none() {
            let problem = Problem::new(node.span, format!("{} is not a unit of size", node.value.describe()));
            problems.push(problem.expected(Self::shape().to_string()));
        }
        unit
    }
    fn write(&self) -> Option<Value> {
        Some(Value::Text(self.0.to_string()))
    }
}
