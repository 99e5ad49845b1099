//! A run folder: an experiment as CSV files, written once and read again by whoever draws or doubts it.
//!
//! The files follow RFC 4180 with LF line ends and hold nothing that changes when a run is repeated. Reading
//! trusts nothing: sizes are bounded, and damage is reported with the file, the line and what was expected.
//! Each cell, also of a header, is [`guarded`] on its way into a file, so no text becomes a spreadsheet's formula.

use seedbed_settings::table::{guarded, unguarded};
use seedbed_sort::ordered::OrderedSet;

use crate::data::Data;
use crate::requests::{RequestCount, RequestMark, RequestStep, RequestTables};
use crate::rows::*;
use crate::scale::{shown_unit, split_unit};
use crate::terms::Terms;
use crate::thinning::Thinned;
use crate::{Error, Result, chart, opening, overlay, stats, version};
use std::fs::File;
use std::path::Path;

/// The largest file of data, and of anything that describes them.
const DATA_BYTES_MAX: u64 = 2 << 30;
const DESCRIPTION_BYTES_MAX: u64 = 64 << 20;
const DRAWN_MAX: usize = 1_000;
/// Even in the largest experiment, a run keeps up to six values of each metric.
const RECORDS_MAX: usize = 50_000_000;
const COLUMNS_MAX: usize = 2_000;
const FIELD_BYTES_MAX: usize = 1 << 20;
/// The number of rows that are held in memory as text while a table is written.
const BATCH_ROWS: usize = 4_096;

/// The tables that an experiment may write into its folder before its report is drawn.
pub const RESULT_TABLES: &[&str] = &[
    "runs.csv",
    About::FILE,
    Parameter::FILE,
    Column::FILE,
    Sample::FILE,
    Thinned::FILE,
    Span::FILE,
    Bar::FILE,
    BarNode::FILE,
    Fault::FILE,
    Series::FILE,
    Check::FILE,
    Violation::FILE,
    SeenFlaw::FILE,
    PointSetting::FILE,
    Chart::FILE,
    Reference::FILE,
    Table::FILE,
    Answer::FILE,
    Link::FILE,
    Degree::FILE,
    Expected::FILE,
    crate::CheckVerdict::FILE,
    crate::RunVerdict::FILE,
    crate::RunWarning::FILE,
    crate::PairedComparison::FILE,
    RequestCount::FILE,
    RequestMark::FILE,
    RequestStep::FILE,
];

/// What a report may add to them, besides its charts.
pub const REPORT_FILES: &[&str] =
    &["summary.csv", "differences.csv", "tables.tex", "figures.tex", "tables.md", "report.md", "report.html"];

/// The columns that every `runs.csv` has, besides the experiment's own.
const META: [(&str, &str); 5] = [
    ("point", "index of the point in the sweep"),
    ("seed", "seed of the run; point and seed determine the run"),
    ("digest", "digest of every event, notice and final state of the run"),
    (
        "verdict",
        "`violated` if a named check broke that must hold, else `holds`, also if checks were not judged; flaws.csv has the checks that broke as expected",
    ),
    ("violated", "names of the checks that must hold and did not, separated by `;`"),
];

/// Everything that came out of an experiment: what a run folder holds.
#[derive(Clone, Debug, Default, PartialEq)]
#[allow(missing_docs)]
pub struct Experiment {
    pub about: Vec<About>,
    pub parameters: Vec<Parameter>,
    /// The columns of `runs.csv` other than [`Role::Meta`].
    pub columns: Vec<Column>,
    pub runs: Vec<Run>,
    pub samples: Vec<Sample>,
    pub thinned: Vec<Thinned>,
    pub requests: RequestTables,
    pub spans: Vec<Span>,
    pub bars: Vec<Bar>,
    pub bar_nodes: Vec<BarNode>,
    pub faults: Vec<Fault>,
    pub series: Vec<Series>,
    pub checks: Vec<Check>,
    pub violations: Vec<Violation>,
    pub flaws: Vec<SeenFlaw>,
    pub settings: Vec<PointSetting>,
    pub charts: Vec<Chart>,
    pub references: Vec<Reference>,
    pub tables: Vec<Table>,
    pub expected: Vec<Expected>,
    pub answers: Vec<Answer>,
    pub links: Vec<Link>,
    pub degrees: Vec<Degree>,
}

/// The columns that describe a sample metric in `runs.csv`: `x.n`, `x.mean`, `x.p50`, `x.p95`, `x.p99`,
/// `x.max`.
pub fn sample_columns(metric: &Column) -> [Column; 6] {
    let column = |stem: &str, unit: &str, what: &str| Column {
        name: format!("{}.{stem}", metric.name),
        role: Role::Metric,
        unit: unit.into(),
        about: format!("{what} {} within one run", metric.name),
    };
    [
        column("n", "", "number of values of"),
        column("mean", &metric.unit, "mean of"),
        column("p50", &metric.unit, "median of"),
        column("p95", &metric.unit, "95th percentile of"),
        column("p99", &metric.unit, "99th percentile of"),
        column("max", &metric.unit, "largest"),
    ]
}

/// The values of [`sample_columns`] for the values that one run gave, in any order: those that are finished, and those
/// that are at least as large as given. A figure that the latter leave open is empty.
pub fn sample_values(finished: &[f64], unfinished: &[f64]) -> [Value; 6] {
    let pool = stats::Pool::censored([(finished, unfinished)]);
    let value = |number: Option<f64>| number.map_or(Value::Empty, Value::number);
    let quantile = |p| value(pool.quantile(p));
    let longest = pool.ascending().last().copied();
    let is_open = pool.unfinished().last().is_some_and(|open| longest.is_none_or(|longest| *open > longest));
    let count = Value::Number(pool.len() as f64);
    let max = value(longest.filter(|_| !is_open));
    [count, value(pool.mean()), quantile(0.5), quantile(0.95), quantile(0.99), max]
}

impl Experiment {
    /// The columns of the given roles, in order.
    pub fn columns_of(&self, roles: &[Role]) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(move |column| roles.contains(&column.role))
    }

    /// What the reader must know before trusting the figures, such as a fault that found no target.
    pub fn warnings(&self) -> impl Iterator<Item = &str> {
        self.about.iter().filter(|row| row.is_warning()).map(|row| row.value.as_str())
    }

    /// How each input file was read.
    pub fn inputs(&self) -> impl Iterator<Item = &str> {
        self.about.iter().filter(|row| row.is_input()).map(|row| row.value.as_str())
    }

    /// Whether a check did not come out as expected.
    pub(crate) fn has_failed(&self) -> bool {
        self.runs.iter().any(|run| run.verdict == Verdict::Violated)
            || self.checks.iter().any(Check::is_unexpected)
    }

    /// What a [`Formula`](crate::Formula) gives for each run, in its own unit; `None` where it has no value.
    ///
    /// Fails if the formula cannot be read, or names what is not there.
    pub fn computed(&self, formula: &str) -> std::result::Result<Vec<Option<f64>>, String> {
        let data = Data::new(self);
        let terms = Terms::new(&data);
        let (text, wanted) = split_unit(formula);
        let (formula, own) = terms.read(text)?;
        let unit = shown_unit(text, &own, wanted.as_ref())?;
        Ok(self.runs.iter().map(|run| terms.of_run(&formula, &unit, run)).collect())
    }

    /// Writes every table into `dir`, which is created if it does not exist.
    ///
    /// Fails if the tables contradict each other (see [`Experiment::check`]) or a file cannot be written.
    pub fn write(&self, dir: &Path) -> Result<()> {
        self.check()?;
        std::fs::create_dir_all(dir).map_err(Error::io(dir))?;
        self.remove_drawings_of_others(dir)?;
        write_rows(dir, &self.about)?;
        write_rows(dir, &self.parameters)?;
        write_rows(dir, &self.described())?;
        write_records(dir, "runs.csv", &self.runs_header(), self.runs.iter().map(run_record))?;
        write_rows(dir, &self.samples)?;
        write_rows(dir, &self.thinned)?;
        self.requests.write(dir)?;
        write_rows(dir, &self.spans)?;
        write_rows(dir, &self.bars)?;
        write_rows(dir, &self.bar_nodes)?;
        write_rows(dir, &self.faults)?;
        write_rows(dir, &self.series)?;
        write_rows(dir, &self.checks)?;
        write_rows(dir, &self.violations)?;
        write_rows(dir, &self.flaws)?;
        write_rows(dir, &self.settings)?;
        write_rows(dir, &self.charts)?;
        write_rows(dir, &self.references)?;
        write_rows(dir, &self.tables)?;
        write_rows(dir, &self.answers)?;
        write_rows(dir, &self.links)?;
        write_rows(dir, &self.degrees)?;
        write_rows(dir, &self.expected)
    }

    /// Removes what an earlier experiment in the same folder has drawn and this one will not draw over.
    fn remove_drawings_of_others(&self, dir: &Path) -> Result<()> {
        let earlier: Vec<Chart> = read_rows(dir).unwrap_or_default();
        let is_ours = |name: &str| self.charts.iter().any(|chart| chart.name == name);
        let earlier = earlier.into_iter().filter(Chart::is_named_well).map(|chart| chart.name);
        let unasked =
            overlay::chart_names().chain([opening::OVERVIEW, chart::requests::UNASKED].map(str::to_owned));
        for name in earlier.chain(unasked).filter(|name| !is_ours(name)) {
            for ending in ["svg", "png", "pdf"] {
                let path = dir.join("charts").join(format!("{name}.{ending}"));
                match std::fs::remove_file(&path) {
                    Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                        return Err(Error::io(&path)(error));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Reads a folder that [`Experiment::write`] wrote, or somebody edited.
    ///
    /// `about.csv`, `columns.csv` and `runs.csv` must exist; a table that does not is empty.
    pub fn read(dir: &Path) -> Result<Experiment> {
        for file in [About::FILE, Column::FILE, "runs.csv"] {
            std::fs::metadata(dir.join(file)).map_err(Error::io(&dir.join(file)))?;
        }
        let mut experiment = Experiment {
            about: read_rows(dir)?,
            parameters: read_rows(dir)?,
            columns: read_rows(dir)?,
            samples: read_rows(dir)?,
            thinned: read_rows(dir)?,
            requests: RequestTables::read(dir)?,
            spans: read_rows(dir)?,
            bars: read_rows(dir)?,
            bar_nodes: read_rows(dir)?,
            faults: read_rows(dir)?,
            series: read_rows(dir)?,
            checks: read_rows(dir)?,
            violations: read_rows(dir)?,
            flaws: read_rows(dir)?,
            settings: read_rows(dir)?,
            charts: read_rows(dir)?,
            references: read_rows(dir)?,
            tables: read_rows(dir)?,
            expected: read_rows(dir)?,
            answers: read_rows(dir)?,
            links: read_rows(dir)?,
            degrees: read_rows(dir)?,
            runs: Vec::new(),
        };
        experiment.columns.retain(|column| column.role != Role::Meta);
        experiment.checks.iter_mut().for_each(Check::upgrade);
        experiment.check_columns()?;
        experiment.runs = experiment.runs_in(dir)?;
        experiment.check()?;
        Ok(experiment)
    }

    /// Reads the runs of a folder, and nothing else.
    pub fn read_runs(dir: &Path) -> Result<Vec<Run>> {
        let mut experiment = Experiment { columns: read_rows(dir)?, ..Experiment::default() };
        experiment.columns.retain(|column| column.role != Role::Meta);
        experiment.runs_in(dir)
    }

    /// Whether the tables fit together: unique columns, charts and tables, one row per point and seed, equal
    /// keys within a point, and nothing that refers to a run that does not exist.
    pub fn check(&self) -> Result<()> {
        self.check_columns()?;
        check_names(Chart::FILE, self.charts.iter().map(|chart| chart.name.as_str()))?;
        for (index, row) in self.references.iter().enumerate() {
            if !self.charts.iter().any(|chart| chart.name == row.chart) {
                return Err(Error::record(
                    Reference::FILE,
                    index,
                    format!("there is no chart `{}`", row.chart),
                ));
            }
        }
        check_names(Table::FILE, self.tables.iter().map(|table| table.name.as_str()))?;
        let mut seen = OrderedSet::new();
        let mut keys = std::collections::BTreeMap::new();
        let key_count = self.columns_of(&[Role::Key]).count();
        let value_count = self.columns_of(&[Role::Metric, Role::Text]).count();
        for (index, run) in self.runs.iter().enumerate() {
            let wrong = |problem: String| Err(Error::record("runs.csv", index, problem));
            if run.keys.len() != key_count || run.values.len() != value_count {
                return wrong(format!("expected {key_count} keys and {value_count} values"));
            }
            if !seen.insert((run.point, run.seed)) {
                return wrong(format!("point {} with seed {} occurs twice", run.point, run.seed));
            }
            if *keys.entry(run.point).or_insert(&run.keys) != &run.keys {
                return wrong(format!("point {} has other keys in an earlier record", run.point));
            }
        }
        check_refers(Sample::FILE, &seen, self.samples.iter().map(|row| (row.point, row.seed)))?;
        check_refers(Span::FILE, &seen, self.spans.iter().map(|row| (row.point, row.seed)))?;
        check_refers(Bar::FILE, &seen, self.bars.iter().map(|row| (row.point, row.seed)))?;
        check_refers(BarNode::FILE, &seen, self.bar_nodes.iter().map(|row| (row.point, row.seed)))?;
        check_refers(Fault::FILE, &seen, self.faults.iter().map(|row| (row.point, row.seed)))?;
        check_refers(Series::FILE, &seen, self.series.iter().map(|row| (row.point, row.seed)))?;
        check_refers(Link::FILE, &seen, self.links.iter().map(|row| (row.point, row.seed)))?;
        check_refers(Degree::FILE, &seen, self.degrees.iter().map(|row| (row.point, row.seed)))?;
        if self.answers.len() > DRAWN_MAX {
            return Err(Error::record(
                Answer::FILE,
                DRAWN_MAX,
                format!("expected at most {DRAWN_MAX} parts"),
            ));
        }
        check_periods(Span::FILE, self.spans.iter().map(|row| (row.from_s, row.to_s)))?;
        check_periods(Bar::FILE, self.bars.iter().map(|row| (row.from_s, row.to_s)))?;
        check_periods(Fault::FILE, self.faults.iter().map(|row| (row.from_s, row.to_s)))
    }

    fn check_columns(&self) -> Result<()> {
        let mut names: OrderedSet<&str> = META.iter().map(|(name, _)| *name).collect();
        for (index, column) in self.columns.iter().enumerate() {
            if column.role == Role::Meta || column.name.is_empty() || !names.insert(&column.name) {
                let problem = format!("the column name `{}` is empty, reserved or used twice", column.name);
                return Err(Error::record(Column::FILE, index, problem));
            }
        }
        Ok(())
    }

    /// The rows of `columns.csv`: in the order of the header, the meta columns among them.
    fn described(&self) -> Vec<Column> {
        let meta = META.iter().map(|(name, about)| Column {
            name: (*name).into(),
            role: Role::Meta,
            unit: String::new(),
            about: (*about).into(),
        });
        let keys = self.columns_of(&[Role::Key]).cloned();
        let values = self.columns_of(&[Role::Metric, Role::Text, Role::Sample, Role::Series]).cloned();
        meta.clone().take(1).chain(keys).chain(meta.skip(1)).chain(values).collect()
    }

    fn runs_header(&self) -> Vec<String> {
        let described = self.described().into_iter();
        described
            .filter(|column| ![Role::Sample, Role::Series].contains(&column.role))
            .map(|column| column.name)
            .collect()
    }

    fn runs_in(&self, dir: &Path) -> Result<Vec<Run>> {
        let roles: Vec<Role> =
            self.columns_of(&[Role::Metric, Role::Text]).map(|column| column.role).collect();
        let key_count = self.columns_of(&[Role::Key]).count();
        let header = self.runs_header();
        let mut runs = Vec::new();
        read_records(dir, "runs.csv", (&header, 0), &mut |record| {
            runs.push(parse_run(record, key_count, &roles, &header)?);
            Ok(())
        })?;
        Ok(runs)
    }
}

fn run_record(run: &Run) -> Vec<String> {
    let verdict = match run.verdict {
        Verdict::Holds => "holds",
        Verdict::Violated => "violated",
        Verdict::NotJudged => "not-judged",
    };
    let meta = [run.seed.to_string(), run.digest.clone(), verdict.into(), run.violated.join(";")];
    let start = [run.point.to_string()].into_iter().chain(run.keys.iter().cloned());
    start.chain(meta).chain(run.values.iter().map(Value::to_string)).collect()
}

fn parse_run(
    record: &csv::StringRecord,
    key_count: usize,
    roles: &[Role],
    header: &[String],
) -> std::result::Result<Run, String> {
    let field = |at: usize| record.get(at).unwrap_or_default();
    let expected =
        |at: usize, what: &str| format!("expected {what} in `{}`, found `{}`", header[at], field(at));
    let seed = key_count + 1;
    let verdict = match field(seed + 2) {
        "holds" => Verdict::Holds,
        "violated" => Verdict::Violated,
        "not-judged" => Verdict::NotJudged,
        _ => return Err(expected(seed + 2, "`holds`, `violated` or `not-judged`")),
    };
    let value = |(role, at): (&Role, usize)| match (role, field(at)) {
        (_, "") => Ok(Value::Empty),
        (Role::Text, text) => Ok(Value::Text(text.into())),
        (_, text) => match text.parse::<f64>() {
            Ok(number) if number.is_finite() => Ok(Value::Number(number)),
            _ => Err(expected(at, "a finite number or nothing")),
        },
    };
    Ok(Run {
        point: field(0).parse().map_err(|_| expected(0, "a whole number"))?,
        keys: (1..seed).map(|at| field(at).to_owned()).collect(),
        seed: field(seed).parse().map_err(|_| expected(seed, "a whole number"))?,
        digest: field(seed + 1).into(),
        verdict,
        violated: field(seed + 3).split(';').filter(|name| !name.is_empty()).map(str::to_owned).collect(),
        values: roles.iter().zip(seed + 4..).map(value).collect::<std::result::Result<_, _>>()?,
    })
}

fn check_names<'n>(file: &str, names: impl Iterator<Item = &'n str>) -> Result<()> {
    let mut seen = OrderedSet::new();
    for (index, name) in names.enumerate() {
        if !seen.insert(name) || index >= DRAWN_MAX {
            let problem =
                format!("expected at most {DRAWN_MAX} names, each only once: `{name}` is one too many");
            return Err(Error::record(file, index, problem));
        }
    }
    Ok(())
}

fn check_refers(
    file: &str,
    runs: &OrderedSet<(u32, u64)>,
    referring: impl Iterator<Item = (u32, u64)>,
) -> Result<()> {
    let mut known = None;
    for (index, run) in referring.enumerate() {
        if known != Some(run) && !runs.contains(&run) {
            let problem = format!("point {} with seed {} is not in runs.csv", run.0, run.1);
            return Err(Error::record(file, index, problem));
        }
        known = Some(run);
    }
    Ok(())
}

fn check_periods(file: &str, periods: impl Iterator<Item = (f64, f64)>) -> Result<()> {
    for (index, (from, to)) in periods.enumerate() {
        if from < 0.0 || to < from {
            return Err(Error::record(
                file,
                index,
                format!("expected 0 <= from_s <= to_s, found {from}, {to}"),
            ));
        }
    }
    Ok(())
}

pub(crate) fn write_rows<R: Row>(dir: &Path, rows: &[R]) -> Result<()> {
    let path = dir.join(R::FILE);
    debug_assert!(RESULT_TABLES.contains(&R::FILE), "nothing would sync {}", R::FILE);
    let mut writer = writer(&path)?;
    let header = write_cells(&mut writer, R::COLUMNS);
    let written =
        header.and_then(|()| rows.chunks(BATCH_ROWS).try_for_each(|batch| write_batch(&mut writer, batch)));
    written.and_then(|()| Ok(writer.flush()?)).map_err(|error| csv_error(R::FILE, &path, error))
}

/// The crate `csv` shows the cells of a struct to nobody, so they are written to memory and read again. That way, no field
/// of any row can be left without its guard.
fn write_batch<R: Row>(writer: &mut csv::Writer<File>, rows: &[R]) -> csv::Result<()> {
    let mut memory = csv::WriterBuilder::new().has_headers(false).from_writer(Vec::new());
    // The reader skips this line. It would otherwise drop a byte order mark with which the first text begins.
    memory.write_record(R::COLUMNS)?;
    rows.iter().try_for_each(|row| memory.serialize(row))?;
    memory.flush()?;
    let mut reader = csv::Reader::from_reader(memory.get_ref().as_slice());
    let mut record = csv::StringRecord::new();
    while reader.read_record(&mut record)? {
        write_cells(writer, &record)?;
    }
    Ok(())
}

fn write_cells(
    writer: &mut csv::Writer<File>,
    texts: impl IntoIterator<Item: AsRef<str>>,
) -> csv::Result<()> {
    for text in texts {
        writer.write_field(guarded(text.as_ref()).as_bytes())?;
    }
    // A record without fields ends the row.
    writer.write_record(None::<&[u8]>)
}

/// Without rows, it removes the table of an earlier experiment.
pub(crate) fn write_rows_if_any<R: Row>(dir: &Path, rows: &[R]) -> Result<()> {
    if rows.is_empty() { remove(&dir.join(R::FILE)) } else { write_rows(dir, rows) }
}

/// Removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(Error::io(path)(error)),
        _ => Ok(()),
    }
}

/// Writes a table of text with the given header.
pub(crate) fn write_records(
    dir: &Path,
    file: &str,
    header: &[String],
    records: impl Iterator<Item = Vec<String>>,
) -> Result<()> {
    let path = dir.join(file);
    let mut writer = writer(&path)?;
    let mut written = write_cells(&mut writer, header);
    for record in records {
        written = written.and_then(|()| write_cells(&mut writer, &record));
    }
    written.and_then(|()| Ok(writer.flush()?)).map_err(|error| csv_error(file, &path, error))
}

fn writer(path: &Path) -> Result<csv::Writer<File>> {
    let file = File::create(path).map_err(Error::io(path))?;
    Ok(csv::WriterBuilder::new().has_headers(false).from_writer(file))
}

pub(crate) fn read_rows<R: Row>(dir: &Path) -> Result<Vec<R>> {
    let path = dir.join(R::FILE);
    if !path.exists() {
        return Ok(Vec::new());
    }
    let header: Vec<String> = R::COLUMNS.iter().map(|column| (*column).into()).collect();
    let mut rows = Vec::new();
    let mut names = None;
    read_records(dir, R::FILE, (&header, R::ADDED.len()), &mut |record| {
        // All records have as many fields as the header.
        let names = names.get_or_insert_with(|| csv::StringRecord::from(&R::COLUMNS[..record.len()]));
        rows.push(record.deserialize(Some(names)).map_err(|error| explain(record, R::COLUMNS, error))?);
        Ok(())
    })?;
    Ok(rows)
}

/// Reads records of text under the given header, whose last columns may be missing; `take` says what is wrong with one.
fn read_records(
    dir: &Path,
    file: &str,
    (header, added): (&[String], usize),
    take: &mut dyn FnMut(&csv::StringRecord) -> std::result::Result<(), String>,
) -> Result<()> {
    let path = dir.join(file);
    let at = |line: u64, problem: String| Error::Table {
        file: file.into(),
        place: format!("line {line}"),
        problem,
    };
    let opened = File::open(&path).map_err(Error::io(&path))?;
    let size = opened.metadata().map_err(Error::io(&path))?.len();
    let is_data = [
        "runs.csv",
        Sample::FILE,
        Thinned::FILE,
        Series::FILE,
        Span::FILE,
        Bar::FILE,
        crate::RunVerdict::FILE,
        RequestCount::FILE,
        RequestMark::FILE,
        RequestStep::FILE,
    ]
    .contains(&file);
    let size_max = if is_data { DATA_BYTES_MAX } else { DESCRIPTION_BYTES_MAX };
    if size > size_max || header.len() > COLUMNS_MAX {
        return Err(at(1, format!("expected at most {size_max} bytes and {COLUMNS_MAX} columns")));
    }
    let mut reader = csv::ReaderBuilder::new().has_headers(false).flexible(true).from_reader(opened);
    let mut record = csv::StringRecord::new();
    let (mut count, mut fields) = (0usize, header.len());
    let has_guards = version::has_guards(dir);
    while reader.read_record(&mut record).map_err(|error| csv_error(file, &path, error))? {
        let line = record.position().map_or(0, csv::Position::line);
        if has_guards && record.iter().any(|cell| unguarded(cell) != cell) {
            record = record.iter().map(unguarded).collect();
        }
        if count == 0 {
            fields = record.len();
            if fields + added < header.len() || record.iter().ne(header.iter().take(fields)) {
                return Err(at(line, format!("expected the header `{}`", header.join(","))));
            }
        } else if record.len() != fields {
            return Err(at(line, format!("expected {fields} fields, found {}", record.len())));
        } else if count > RECORDS_MAX || record.iter().any(|field| field.len() > FIELD_BYTES_MAX) {
            let limits = format!("{RECORDS_MAX} records with fields of {FIELD_BYTES_MAX} bytes");
            return Err(at(line, format!("expected at most {limits}")));
        } else {
            take(&record).map_err(|problem| at(line, problem))?;
        }
        count += 1;
    }
    if count == 0 {
        return Err(at(1, format!("expected the header `{}`, found an empty file", header.join(","))));
    }
    Ok(())
}

fn explain(record: &csv::StringRecord, columns: &[&str], error: csv::Error) -> String {
    use csv::DeserializeErrorKind as Kind;
    let csv::ErrorKind::Deserialize { err, .. } = error.kind() else { return error.to_string() };
    let what = match err.kind() {
        Kind::ParseInt(_) => "expected a whole number".into(),
        Kind::ParseFloat(_) => "expected a number".into(),
        Kind::ParseBool(_) => "expected `true` or `false`".into(),
        Kind::Message(message) => message.clone(),
        other => other.to_string(),
    };
    match err.field().map(|at| at as usize) {
        Some(at) => format!(
            "{what} in `{}`, found `{}`",
            columns.get(at).unwrap_or(&"?"),
            record.get(at).unwrap_or_default()
        ),
        None => what,
    }
}

fn csv_error(file: &str, path: &Path, error: csv::Error) -> Error {
    let place = error.position().map_or_else(|| "record ?".into(), |at| format!("line {}", at.line()));
    let problem = match error.kind() {
        csv::ErrorKind::Utf8 { .. } => "expected UTF-8 text".into(),
        _ => error.to_string(),
    };
    match error.into_kind() {
        csv::ErrorKind::Io(source) => Error::Io { path: path.to_owned(), source },
        _ => Error::Table { file: file.into(), place, problem },
    }
}
