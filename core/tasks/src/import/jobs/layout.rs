//! Finds the column and the unit of each quantity in a table of jobs.

use seedbed_contract::settings::Bytes;
use seedbed_contract::table::columns::{EPOCH, has_extra_bars, unit_below_title};
use seedbed_contract::table::date::is_moment;
use seedbed_contract::table::notes::Notes;
use seedbed_contract::table::numeric_dates::{MomentColumns, bare_numbers, spell_dates};
use seedbed_contract::table::{Body, Cell, ColumnName, Dates, Table, TableError, Unit, excerpt, unclear};

use super::cells::Row;
use super::keys::{Column, CoreShare, CoreUnit, JobColumns, SizeUnit, Source};
use super::sacct::Sacct;
use super::titles::{self, Role};

/// The fields of the Grid Workloads Format (Iosup et al., 2008), as far as they count. Its memory is left out, as that of SWF.
const GWF_TITLES: [&str; 12] =
    ["", "SubmitTime", "", "RunTime", "NProcs", "", "", "ReqNProcs", "ReqTime", "", "", "UserID"];
const GWF_FIELDS: usize = 29;
/// The maximum number of titles that a message lists.
const LISTED_MAX: usize = 30;

/// The columns of a table of jobs.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) is_gwf: bool,
    pub(super) sacct: Option<Sacct>,
    /// Whether the points in time were the day numbers of a spreadsheet.
    pub(super) has_day_numbers: bool,
    /// Whether the column of durations has no value at all.
    pub(super) lacks_run_times: bool,
    pub(super) arrival: Option<Moments>,
    pub(super) start: Option<Moments>,
    pub(super) end: Option<Moments>,
    pub(super) duration: Option<Measure<Unit>>,
    pub(super) estimate: Option<Measure<Unit>>,
    pub(super) deadline: Option<Measure<Unit>>,
    pub(super) due: Option<Moments>,
    /// The first of them with a value counts: the cores that a job held, or else those that it requested.
    pub(super) cores: Vec<Measure<CoreUnit>>,
    pub(super) ram: Option<Measure<Bytes>>,
    pub(super) input: Option<Measure<Bytes>>,
    pub(super) output: Option<Measure<Bytes>>,
    pub(super) user: Option<usize>,
    pub(super) priority: Option<usize>,
    pub(super) tasks: Option<usize>,
    pub(super) status: Option<usize>,
}

/// A column with amounts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Measure<U> {
    pub(super) column: usize,
    pub(super) unit: U,
    /// Whether neither a key nor the file names the unit.
    pub(super) is_assumed: bool,
}

/// A column with points in time.
pub(super) type Moments = Measure<Clock>;

/// How a column writes points in time.
#[derive(Clone, Copy, Debug)]
pub(super) enum Clock {
    Numbers(Unit),
    Dates(Dates),
}

impl Layout {
    /// Also rewrites dates that are numbers as ordinary ones.
    ///
    /// # Errors
    /// If a key names a column that the table lacks, or if no columns tell how long the jobs ran.
    pub(super) fn find(
        table: &mut Table<'_>,
        body: &Body,
        keys: &JobColumns,
    ) -> Result<(Self, Notes), TableError> {
        let mut layout = Self::of(table, body, keys)?;
        let notes = layout.spell_dates(table, body);
        if !notes.remarks.is_empty() {
            layout = Self::of(table, body, keys)?;
        }
        layout.has_day_numbers = notes.has_day_numbers;
        layout.check(&Finder::new(table, body, keys)?)?;
        Ok((layout, notes))
    }

    fn spell_dates(&self, table: &mut Table<'_>, body: &Body) -> Notes {
        let columns: Vec<usize> = self.moments().map(|(_, moments)| moments.column).collect();
        let besides: Vec<usize> = self.spans().map(|(_, times)| times.column).collect();
        let unit = self.moments().find_map(|(_, moments)| match moments.unit {
            Clock::Numbers(unit) if !moments.is_assumed => Some(unit),
            _ => None,
        });
        let advice = "say `columns.unit = \"s\"`";
        let mut notes =
            spell_dates(table, body, MomentColumns { columns: &columns, besides: &besides, unit, advice });
        // Where the other times are such dates, a deadline may be one, too.
        if !notes.remarks.is_empty()
            && let Some(Measure { column, is_assumed: true, .. }) = self.deadline
        {
            let besides = [columns, besides].concat();
            let deadlines = MomentColumns { columns: &[column], besides: &besides, unit: None, advice };
            notes.doubts.extend(spell_dates(table, body, deadlines).doubts);
        }
        notes
    }

    fn of(table: &Table<'_>, body: &Body, keys: &JobColumns) -> Result<Self, TableError> {
        let mut finder = Finder::new(table, body, keys)?;
        let mut arrival = finder.column(titles::ARRIVAL, source(&keys.arrival))?;
        let start = finder.column(titles::START, source(&keys.start))?;
        let end = finder.column(titles::END, source(&keys.end))?;
        // Who names the end means it to count, whatever other columns there are.
        let is_end_named = keys.end.is_some() && end.is_some();
        let mut duration = match source(&keys.duration) {
            None if is_end_named && arrival.or(start).is_some() => None,
            key => finder.column(titles::DURATION, key)?,
        };
        if keys.duration.is_none() && duration.or(end).is_none() {
            duration = finder.column(titles::WALL_TIME, None)?;
        }
        if keys.arrival.is_none() && arrival.or(start).is_none() {
            arrival = finder.column(titles::BARE_TIME, None)?;
        }
        if duration.is_none() && (end.is_none() || arrival.or(start).is_none()) {
            return Err(finder.no_durations());
        }
        let estimate = match finder.column(titles::ESTIMATE, source(&keys.estimate))? {
            None => finder.column(titles::LIMIT_IN_MINUTES, source(&keys.estimate))?,
            found => found,
        };
        let (deadline, due) = finder.deadline_or_due()?;
        let [arrival, start, end, due] = finder.moments([
            (arrival, &keys.arrival),
            (start, &keys.start),
            (end, &keys.end),
            (due, &keys.due),
        ])?;
        Ok(Self {
            is_gwf: finder.is_gwf,
            sacct: Sacct::find(table, body, keys),
            has_day_numbers: false,
            lacks_run_times: duration.is_some_and(|column| finder.values(column).next().is_none()),
            arrival,
            start,
            end,
            due,
            duration: duration.map(|column| finder.times(column, &keys.duration)),
            estimate: estimate.map(|column| finder.times(column, &keys.estimate)),
            deadline: deadline.map(|column| finder.times(column, &keys.deadline)),
            cores: finder.cores()?,
            ram: finder.sizes(titles::RAM, &keys.ram)?,
            input: finder.sizes(titles::INPUT, &keys.input)?,
            output: finder.sizes(titles::OUTPUT, &keys.output)?,
            user: finder.column(titles::USER, keys.user.as_ref())?,
            priority: finder.column(titles::PRIORITY, keys.priority.as_ref())?,
            tasks: finder.column(titles::TASKS, keys.tasks.as_ref())?,
            status: finder.column(titles::STATUS, keys.status.as_ref())?,
        })
    }

    /// Whether the table tells when its jobs arrive.
    pub(super) fn has_arrivals(&self) -> bool {
        self.arrival.or(self.start).or(self.end).is_some()
    }

    /// The column from which the run time counts, if no column has the run time itself.
    pub(super) fn beginning(&self) -> Option<Moments> {
        self.start.or(self.arrival).filter(|_| self.duration.is_none())
    }

    fn check(&self, finder: &Finder<'_>) -> Result<(), TableError> {
        if self.status.is_none() && !finder.keys.finished.is_empty() {
            return Err(
                finder.wrong(0, "`columns.finished` needs a column with states: name it by `columns.status`")
            );
        }
        if self.due.is_some() && !self.has_arrivals() {
            return Err(finder.wrong(
                0,
                "points in time as deadlines need a column of arrivals: name it by `columns.arrival`",
            ));
        }
        let arrival = self.arrival.or(self.start).or(self.end);
        for (first, second) in [self.beginning().zip(self.end), arrival.zip(self.due)].into_iter().flatten() {
            if matches!(first.unit, Clock::Dates(_)) != matches!(second.unit, Clock::Dates(_)) {
                let [first_name, second_name] =
                    [first, second].map(|moments| finder.body.name(moments.column));
                let problem = format!("of the columns {first_name} and {second_name}, only one has dates");
                return Err(finder.wrong(second.column, problem));
            }
        }
        Ok(())
    }

    /// The columns that count.
    pub(super) fn uses(&self, keys: &JobColumns) -> Vec<ColumnUse> {
        let mut uses = Vec::new();
        let mut add = |key, column, unit| uses.push(ColumnUse { key, column, unit });
        for (key, moments) in self.moments() {
            match moments.unit {
                Clock::Numbers(unit) => add(key, moments.column, format!(" in {unit}")),
                Clock::Dates(_) => add(key, moments.column, " as dates".into()),
            }
        }
        for (key, times) in self.spans() {
            add(key, times.column, format!(" in {}", times.unit));
        }
        for (key, cores) in ["cores", "or else cores"].into_iter().zip(&self.cores) {
            match cores.unit {
                CoreUnit::Named(CoreShare::Cores) => add(key, cores.column, String::new()),
                CoreUnit::Named(share) => add(key, cores.column, format!(" in {share}")),
                CoreUnit::Factor(factor) => add(key, cores.column, format!(" times {factor}")),
            }
        }
        for (key, sizes) in [("ram", self.ram), ("input", self.input), ("output", self.output)] {
            if let Some(Measure { column, unit, .. }) = sizes {
                add(
                    key,
                    column,
                    if unit == Bytes(1) { " in bytes".into() } else { format!(" times {unit}") },
                );
            }
        }
        if let Some(column) = self.priority {
            add("priority", column, format!(" ({})", keys.priority_order));
        }
        let nodes = self.ram.and(self.sacct).and_then(|sacct| sacct.nodes);
        let id = self.sacct.and_then(|sacct| sacct.id);
        let plain = [
            ("nodes", nodes),
            ("user", self.user),
            ("tasks", self.tasks),
            ("status", self.status),
            ("id", id),
        ];
        for (key, column) in present(plain) {
            add(key, column, String::new());
        }
        uses
    }

    /// The columns with durations, by their keys.
    pub(super) fn spans(&self) -> impl Iterator<Item = (&'static str, Measure<Unit>)> {
        present([("duration", self.duration), ("estimate", self.estimate), ("deadline", self.deadline)])
    }

    /// The columns with points in time, by their keys.
    fn moments(&self) -> impl Iterator<Item = (&'static str, Moments)> {
        present([("arrival", self.arrival), ("start", self.start), ("end", self.end), ("due", self.due)])
    }
}

/// Whether only titles can tell how long the jobs ran.
pub(super) fn needs_titles(keys: &JobColumns) -> bool {
    let is_position = |key| matches!(source(key), Some(Source::Column(ColumnName::Position(_))));
    !is_position(&keys.duration) && !is_position(&keys.end)
}

/// The number of columns up to the last title, or of all if there are no titles.
pub(super) fn titled_width(table: &Table<'_>, body: &Body) -> usize {
    (0..table.width()).rfind(|column| !body.title(*column).is_empty()).map_or(table.width(), |last| last + 1)
}

/// The keys for which the table has a column.
fn present<K, C>(all: impl IntoIterator<Item = (K, Option<C>)>) -> impl Iterator<Item = (K, C)> {
    all.into_iter().filter_map(|(key, column)| Some((key, column?)))
}

/// What a column means.
pub(super) struct ColumnUse {
    pub(super) key: &'static str,
    pub(super) column: usize,
    /// What follows its title in a description, such as ` in ms`.
    pub(super) unit: String,
}

fn source<U>(key: &Option<Column<U>>) -> Option<&Source> {
    key.as_ref().map(|key| &key.source)
}

fn unit<U: Copy>(key: &Option<Column<U>>) -> Option<U> {
    key.as_ref()?.unit
}

/// Hands out the columns of a table.
struct Finder<'t> {
    table: &'t Table<'t>,
    body: &'t Body,
    keys: &'t JobColumns,
    is_gwf: bool,
    /// The columns that have a meaning already, so that their titles give them no other.
    taken: Vec<usize>,
}

impl<'t> Finder<'t> {
    fn new(table: &'t Table<'t>, body: &'t Body, keys: &'t JobColumns) -> Result<Self, TableError> {
        let is_number = |column: usize| matches!(table.cell(body.first, column), Cell::Number(_, None));
        // Titles in a comment do not count as a row, and a table of this form begins with the numbers of SWF.
        let is_gwf = body.first == 0 && table.len(0) == GWF_FIELDS && (1..=10).all(is_number);
        let is_unnamed = keys.duration.is_none() && keys.end.is_none();
        let has_other_titles = body.has_titles() && body.position(&GWF_TITLES[1..2]) != Some(1);
        let is_gwf = is_gwf && is_unnamed && !has_other_titles;
        let mut finder = Self { table, body, keys, is_gwf, taken: Vec::new() };
        let times = [
            &keys.arrival,
            &keys.start,
            &keys.end,
            &keys.duration,
            &keys.estimate,
            &keys.deadline,
            &keys.due,
        ];
        let plain = [&keys.user, &keys.priority, &keys.tasks, &keys.status].map(Option::as_ref);
        let sizes = [&keys.ram, &keys.input, &keys.output].map(source);
        for key in times.map(source).into_iter().chain(plain).chain([source(&keys.cores)]).chain(sizes) {
            if let Some(Source::Column(name)) = key {
                finder.taken.push(finder.named(name)?);
            }
        }
        Ok(finder)
    }

    /// The column that the key names, or else the one whose title fits best.
    fn column(&mut self, role: Role, key: Option<&Source>) -> Result<Option<usize>, TableError> {
        match key {
            Some(Source::Unused) => return Ok(None),
            Some(Source::Column(name)) => return self.named(name).map(Some),
            None => {}
        }
        let free = (0..self.table.width()).filter(|column| !self.taken.contains(column));
        let ranked: Vec<(usize, usize)> = free
            .filter_map(|column| Some((role.rank(self.title(column))?, column)))
            .filter(|(_, column)| self.values(*column).next().is_some())
            .collect();
        let Some(&(best, column)) = ranked.iter().min() else { return Ok(None) };
        if let Some((_, rival)) = ranked.iter().find(|(rank, other)| *rank == best && *other != column) {
            let problem = format!(
                "the columns {} and {} may both be meant: say which, as in `columns.{} = {}`",
                self.body.name(column),
                self.body.name(*rival),
                role.key,
                column + 1
            );
            return Err(self.wrong(*rival, problem));
        }
        self.taken.push(column);
        Ok(Some(column))
    }

    fn title(&self, column: usize) -> &str {
        if self.is_gwf { GWF_TITLES.get(column).unwrap_or(&"") } else { self.body.title(column) }
    }

    /// What may name the unit of a column.
    fn headings(&self, column: usize) -> impl Iterator<Item = &str> {
        [self.title(column), unit_below_title(self.table, self.body, column)].into_iter()
    }

    fn named(&self, name: &ColumnName) -> Result<usize, TableError> {
        let mut columns = 0..self.table.width();
        let (found, written) = match name {
            ColumnName::Position(position) => (columns.nth(*position as usize - 1), position.to_string()),
            ColumnName::Title(title) => {
                let exact = columns.find(|column| self.body.title(*column) == title.trim());
                (exact.or_else(|| self.body.position(&[title.trim()])), format!("{:?}", excerpt(title)))
            }
        };
        found.ok_or_else(|| self.wrong(0, format!("there is no column {written}: {}", self.contents())))
    }

    /// The rows that have a value in a column.
    fn values(&self, column: usize) -> impl Iterator<Item = Row<'t>> + use<'t> {
        let table = self.table;
        let rows = (self.body.first..table.rows()).map(move |index| Row { table, index });
        rows.filter(move |row| row.cell(column) != Cell::Missing)
    }

    /// The row that shows the form of a column's values. In one with too many cells, they may belong to other columns.
    fn example(&self, column: usize) -> Option<Row<'t>> {
        let width = titled_width(self.table, self.body);
        let rows = || self.values(column).filter(|row| self.table.len(row.index) <= width);
        rows().find(|row| !has_extra_bars(self.table, self.body, row.index)).or_else(|| rows().next())
    }

    /// The unit of a column's times, if a key or the file names it.
    fn time_unit(&self, column: usize, key: &Option<Column<Unit>>) -> Option<Unit> {
        let of_slurm = titles::LIMIT_IN_MINUTES.rank(self.title(column)).map(|_| Unit::Min);
        unit(key).or_else(|| self.body.moment_unit(column)).or(of_slurm).or(self.keys.unit)
    }

    fn times(&self, column: usize, key: &Option<Column<Unit>>) -> Measure<Unit> {
        let unit = self.time_unit(column, key);
        let has_own_unit =
            self.example(column).is_some_and(|row| !matches!(row.cell(column), Cell::Number(_, None)));
        Measure { column, unit: unit.unwrap_or(Unit::S), is_assumed: unit.is_none() && !has_own_unit }
    }

    /// The columns with points in time. They are those of one clock, so they share the order of day and month, and a unit
    /// that only some of them name.
    fn moments(
        &self,
        columns: [(Option<usize>, &Option<Column<Unit>>); 4],
    ) -> Result<[Option<Moments>; 4], TableError> {
        let present = || columns.iter().filter_map(|(column, key)| Some(((*column)?, *key)));
        let dated = || {
            let dated = present().filter(|(column, _)| self.has_dates(*column));
            dated.flat_map(|(column, _)| self.values(column).map(move |row| (row, column)))
        };
        let form = Dates::of(dated().map(|(row, column)| row.text(column))).map_err(|at| {
            let (row, column) = dated().nth(at).expect("the position is that of one of these dates");
            self.table.wrong(row.index, column, unclear(row.text(column)))
        })?;
        let said = present().find_map(|(column, key)| self.time_unit(column, key));
        let by_size = || present().find_map(|(column, _)| self.least(column)).map_or(Unit::S, Unit::of_size);
        let common = said.unwrap_or_else(by_size);
        Ok(columns.map(|(column, key)| {
            let column = column?;
            let unit = self.time_unit(column, key).unwrap_or(common);
            let clock = if self.has_dates(column) { Clock::Dates(form) } else { Clock::Numbers(unit) };
            Some(Moments { column, unit: clock, is_assumed: said.is_none() })
        }))
    }

    fn has_dates(&self, column: usize) -> bool {
        self.example(column).is_some_and(|row| is_moment(row.text(column)))
    }

    /// The smallest number in a column.
    fn least(&self, column: usize) -> Option<f64> {
        bare_numbers(self.table, self.body, column).reduce(f64::min)
    }

    /// The column with deadlines, as times after the arrival or as points in time.
    fn deadline_or_due(&mut self) -> Result<(Option<usize>, Option<usize>), TableError> {
        let keys = self.keys;
        if let Some(Source::Column(name)) = source(&keys.due) {
            return Ok((None, Some(self.named(name)?)));
        }
        let Some(column) = self.column(titles::DEADLINE, source(&keys.deadline))? else {
            return Ok((None, self.column(titles::DUE, source(&keys.due))?));
        };
        let has_days = self.has_dates(column)
            && self.values(column).any(|row| row.text(column).contains(['-', '/', ' ', 'T']));
        let is_since_1970 = self.time_unit(column, &keys.deadline).is_none_or(|unit| unit >= Unit::S)
            && self.least(column).is_some_and(|least| least >= EPOCH);
        Ok(if has_days || is_since_1970 { (None, Some(column)) } else { (Some(column), None) })
    }

    fn cores(&mut self) -> Result<Vec<Measure<CoreUnit>>, TableError> {
        let key = &self.keys.cores;
        let requested = if key.is_none() { self.column(titles::REQUESTED_CORES, None)? } else { None };
        let columns = self.column(titles::CORES, source(key))?.into_iter().chain(requested);
        let measure = |column| {
            let unit =
                unit(key).or_else(|| self.headings(column).find_map(titles::core_share).map(CoreUnit::Named));
            Measure {
                column,
                unit: unit.unwrap_or(CoreUnit::Named(CoreShare::Cores)),
                is_assumed: unit.is_none(),
            }
        };
        Ok(columns.map(measure).collect())
    }

    fn sizes(
        &mut self,
        role: Role,
        key: &Option<Column<SizeUnit>>,
    ) -> Result<Option<Measure<Bytes>>, TableError> {
        Ok(self.column(role, source(key))?.map(|column| {
            let unit = unit(key).map(|unit| unit.0).or_else(|| self.headings(column).find_map(titles::size));
            Measure { column, unit: unit.unwrap_or(Bytes(1)), is_assumed: unit.is_none() }
        }))
    }

    fn no_durations(&self) -> TableError {
        let example = if self.body.has_titles() { "\"TITLE\"" } else { "POSITION" };
        let problem = format!(
            "no column tells how long the jobs ran: {}. Write `columns = {{ arrival = {example}, duration = {example} }}`, or \
             name `start` and `end`. If each row is an event, join the rows of each job first. A log in the Standard Workload \
             Format has 18 numbers in each line",
            self.contents()
        );
        self.wrong(0, problem)
    }

    fn contents(&self) -> String {
        if !self.body.has_titles() {
            return format!("the table has no titles, and its columns are 1 to {}", self.table.width());
        }
        let names: Vec<String> =
            (0..self.table.width().min(LISTED_MAX)).map(|column| self.body.name(column)).collect();
        format!("the table has {}", names.join(", "))
    }

    /// A problem at the title of a column.
    fn wrong(&self, column: usize, problem: impl Into<String>) -> TableError {
        self.table.wrong(self.body.first.saturating_sub(1), column, problem)
    }
}
