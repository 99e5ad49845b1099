//! A task graph with its costs: the problem that a policy solves.

use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;
use thiserror::Error;

use super::agenda::Agenda;
use super::costs::{Costs, Execution, Network, PROCESSORS_MAX, Sums};
use super::graph::TaskGraph;
use super::occupancy::Resources;
use super::platform::Platform;

/// The maximum total time of all tasks and edges, one after the other, at their slowest. No schedule of a
/// policy is longer, and twice this time still fits.
pub const HORIZON_MAX: Duration = Duration::from_nanos(u64::MAX / 2);

/// A task graph, with costs of matching dimensions.
#[derive(Clone, Copy, Debug)]
pub struct Instance<'a> {
    graph: &'a TaskGraph,
    costs: &'a Costs,
    processors: usize,
    sums: Sums,
    /// If the processors are workers with several cores. Means are then those over all cores.
    platform: Option<&'a Platform>,
}

/// The reason why costs do not fit a graph.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum InstanceError {
    /// There is no processor, or there are more than [`PROCESSORS_MAX`].
    #[error("{0} processors, expected 1 to {PROCESSORS_MAX}")]
    Processors(usize),
    /// The matrix of costs does not have one row per task.
    #[error("the matrix of costs has {rows} rows for {tasks} tasks")]
    Rows {
        /// The number of rows.
        rows: usize,
        /// The number of tasks.
        tasks: usize,
    },
    /// A row of a matrix does not have one column per processor.
    #[error("row {row} of the matrix of {matrix} has {columns} columns for {processors} processors")]
    Columns {
        /// The name of the matrix: `costs` or `links`.
        matrix: &'static str,
        /// The index of the row, from 0.
        row: usize,
        /// The number of columns.
        columns: usize,
        /// The number of processors.
        processors: usize,
    },
    /// The matrix of links does not have one row per processor.
    #[error("the matrix of links has {rows} rows for {processors} processors")]
    Links {
        /// The number of rows.
        rows: usize,
        /// The number of processors.
        processors: usize,
    },
    /// The total time exceeds [`HORIZON_MAX`], or is infinite because a speed or a bandwidth is zero.
    #[error("all tasks and transfers one after the other take longer than 292 years")]
    Horizon,
    /// The table of a policy would be too large.
    #[error(
        "{tasks} tasks on {processors} processors are more than the {limit} cells that the table of `peft` may have"
    )]
    Table {
        /// The number of tasks.
        tasks: usize,
        /// The number of processors.
        processors: usize,
        /// The maximum number of cells.
        limit: usize,
    },
}

impl<'a> Instance<'a> {
    /// Combines a graph with its costs.
    ///
    /// # Errors
    /// See [`InstanceError`].
    pub fn new(graph: &'a TaskGraph, costs: &'a Costs) -> Result<Self, InstanceError> {
        let processors = costs.processors();
        if !(1..=PROCESSORS_MAX).contains(&processors) {
            return Err(InstanceError::Processors(processors));
        }
        check_dimensions(graph.len(), processors, costs)?;
        let horizon = horizon(graph, costs).filter(|longest| *longest <= HORIZON_MAX.as_nanos());
        horizon.ok_or(InstanceError::Horizon)?;
        Ok(Self { graph, costs, processors, sums: costs.network.sums(processors), platform: None })
    }

    /// The instance of a platform, which has checked its costs.
    pub(super) fn on(platform: &'a Platform, graph: &'a TaskGraph, costs: &'a Costs, sums: Sums) -> Self {
        Self { graph, costs, processors: costs.processors(), sums, platform: Some(platform) }
    }

    /// The number of cores of a processor.
    pub(super) fn cores_of(&self, processor: usize) -> u128 {
        self.platform.map_or(1, |platform| platform.hosts()[processor].agenda.cores() as u128)
    }

    const fn cores(&self) -> u128 {
        match self.platform {
            Some(platform) => platform.cores() as u128,
            None => self.processors as u128,
        }
    }

    /// Whether a processor could run a task if it were idle.
    pub(super) fn fits(&self, task: usize, processor: usize) -> bool {
        self.platform.is_none_or(|platform| platform.demands().fits(task, processor))
    }

    pub(super) fn demand(&self, task: usize) -> Resources {
        self.platform.map_or_else(Resources::default, |platform| platform.demands().of(task))
    }

    /// The plans of the processors before the first task.
    pub(super) fn agendas(&self) -> Vec<Agenda> {
        self.platform.map_or_else(|| vec![Agenda::new(1, None); self.processors], Platform::agendas)
    }

    /// The task graph.
    #[must_use]
    pub const fn graph(&self) -> &'a TaskGraph {
        self.graph
    }

    /// The number of processors.
    #[must_use]
    pub const fn processors(&self) -> usize {
        self.processors
    }

    /// The time that a task takes on a processor.
    ///
    /// # Panics
    /// If there is no such task or processor.
    #[must_use]
    pub fn cost(&self, task: usize, processor: usize) -> Duration {
        match &self.costs.execution {
            Execution::Matrix(rows) => rows[task][processor],
            // `new` refuses instances whose times do not fit.
            Execution::Speeds(speeds) => {
                speeds[processor].time(self.graph.task(task).work).unwrap_or(HORIZON_MAX)
            }
        }
    }

    /// The time that data takes from one processor to another; zero within one processor.
    ///
    /// # Panics
    /// If there is no such processor.
    #[must_use]
    pub(crate) fn communication(&self, data: Bytes, from: usize, to: usize) -> Duration {
        if from == to {
            return Duration::ZERO;
        }
        let link = self.platform.map_or_else(|| self.costs.network.link(from, to), |it| it.hosts()[to].link);
        link.time(data).unwrap_or(HORIZON_MAX)
    }

    /// For each processor, raises `moments` to the time at which data arrives that processor `from` has at
    /// `since`.
    pub(super) fn deliver(&self, data: Bytes, from: usize, since: u64, moments: &mut [u64]) {
        let uniform = match &self.costs.network {
            Network::Uniform(link) if self.platform.is_none_or(Platform::has_equal_links) => link.time(data),
            Network::Uniform(_) | Network::Pairs(_) => None,
        };
        for (to, moment) in moments.iter_mut().enumerate() {
            let takes = match uniform {
                Some(time) if to != from => time,
                _ => self.communication(data, from, to),
            };
            *moment = (*moment).max(since + takes.as_nanos());
        }
    }

    /// The factor between scaled numbers and nanoseconds. It makes means over processors, and over ordered
    /// pairs of them, whole numbers.
    #[must_use]
    pub const fn scale(&self) -> u128 {
        match self.cores() {
            1 => 1,
            cores => cores * (cores - 1),
        }
    }

    /// The mean cost of a task over all processors, scaled.
    #[must_use]
    pub fn mean_cost(&self, task: usize) -> u128 {
        self.total_cost(task) * (self.scale() / self.cores())
    }

    /// The cost of a task summed over all cores, in nanoseconds.
    pub(super) fn total_cost(&self, task: usize) -> u128 {
        let total = |processor| u128::from(self.cost(task, processor).as_nanos()) * self.cores_of(processor);
        (0..self.processors).map(total).sum()
    }

    /// The mean time that data takes, over all ordered pairs of different processors, scaled.
    #[must_use]
    pub(crate) fn mean_communication(&self, data: Bytes) -> u128 {
        self.sums.time(data)
    }

    /// The shortest time that a task takes on any processor.
    #[must_use]
    pub(crate) fn least_cost(&self, task: usize) -> Duration {
        (0..self.processors).map(|processor| self.cost(task, processor)).min().unwrap_or_default()
    }

    /// The longest path, if each task runs on its fastest processor and communication takes no time. The
    /// literature calls it CP_min; [`slr`](super::Schedule::slr) divides by it.
    #[must_use]
    pub fn critical_path(&self) -> Duration {
        let mut below = vec![Duration::ZERO; self.graph.len()];
        for task in self.graph.order().rev() {
            let rest = self.graph.successors(task).map(|(next, _)| below[next]).max();
            below[task] = self.least_cost(task) + rest.unwrap_or_default();
        }
        below.into_iter().max().unwrap_or_default()
    }

    /// The shortest time that all tasks take on a single processor.
    #[must_use]
    pub fn sequential(&self) -> Duration {
        let alone = |processor| {
            let costs = (0..self.graph.len()).map(|task| self.cost(task, processor));
            costs.fold(Duration::ZERO, |sum, cost| sum + cost)
        };
        (0..self.processors).map(alone).min().unwrap_or_default()
    }

    /// A lower bound of every makespan: the critical path at the best speeds, or the total work divided
    /// evenly over all processors, whichever is longer. With a matrix of costs, the work of a task is its
    /// shortest time.
    #[must_use]
    pub fn lower_bound(&self) -> Duration {
        let tasks = 0..self.graph.len();
        let (work, capacity) = match &self.costs.execution {
            Execution::Matrix(_) => {
                let work = tasks.map(|task| u128::from(self.least_cost(task).as_nanos())).sum::<u128>();
                (work, self.processors as u128)
            }
            Execution::Speeds(speeds) => {
                let work = self.graph.tasks().map(|task| u128::from(task.work.as_nanos())).sum::<u128>();
                let capacity = speeds.iter().map(|speed| u128::from(speed.0)).sum();
                (work * u128::from(super::Speed::ONE.0), capacity)
            }
        };
        let shared = u64::try_from(work.div_ceil(capacity)).unwrap_or(u64::MAX);
        self.critical_path().max(Duration::from_nanos(shared))
    }
}

fn check_dimensions(tasks: usize, processors: usize, costs: &Costs) -> Result<(), InstanceError> {
    let columns = |matrix, lengths: &mut dyn Iterator<Item = usize>| match lengths
        .enumerate()
        .find(|(_, columns)| *columns != processors)
    {
        None => Ok(()),
        Some((row, columns)) => Err(InstanceError::Columns { matrix, row, columns, processors }),
    };
    if let Execution::Matrix(rows) = &costs.execution {
        if rows.len() != tasks {
            return Err(InstanceError::Rows { rows: rows.len(), tasks });
        }
        columns("costs", &mut rows.iter().map(Vec::len))?;
    }
    if let Network::Pairs(rows) = &costs.network {
        if rows.len() != processors {
            return Err(InstanceError::Links { rows: rows.len(), processors });
        }
        columns("links", &mut rows.iter().map(Vec::len))?;
    }
    Ok(())
}

/// The total time of all tasks and edges, one after the other, at their slowest, in nanoseconds; none if it
/// does not fit.
fn horizon(graph: &TaskGraph, costs: &Costs) -> Option<u64> {
    let mut longest = 0_u64;
    let mut add = |time: Duration| {
        longest = longest.checked_add(time.as_nanos())?;
        Some(())
    };
    match &costs.execution {
        Execution::Matrix(rows) => rows.iter().try_for_each(|row| add(row.iter().max().copied()?))?,
        Execution::Speeds(speeds) => {
            let slowest = speeds.iter().min()?;
            if slowest.0 == 0 {
                return None;
            }
            graph.tasks().try_for_each(|task| add(slowest.time(task.work)?))?;
        }
    }
    let worst = costs.network.worst();
    graph.edges().try_for_each(|edge| add(worst.time(edge.data)?))?;
    Some(longest)
}
