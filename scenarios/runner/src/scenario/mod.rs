//! A scenario file: what runs, where, what clients do, what goes wrong, what must hold, what varies, what to
//! plot.
//!
//! Each section is a struct whose fields are its keys; messages, schema and listings come from the same
//! declarations.

mod byzantine;
mod check;
pub(crate) mod class;
mod comparison;
mod cpu;
mod fault;
mod maelstrom;
mod network;
mod overlay;
mod policy;
mod reference;
mod report;
mod script;
mod workload;

use std::collections::BTreeMap;

use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Node, Probability, Problem, Rate, Spanned};
use seedbed_contract::{Duration, NodeId};
use seedbed_sim::distribution::{Distribution, DistributionSpec, DistributionSpecError, Files};
use seedbed_sim::fault::Selector;
use seedbed_sort::ColdSort;

pub use byzantine::{Behaviour, ConductSpec};
pub(crate) use check::Unchecked;
pub use check::{Check, Comparison, Expect, Rule, Threshold};
pub(crate) use class::members;
pub use class::{ChurnSpec, ClassSpec};
pub(crate) use comparison::ComparisonSpec;
pub(crate) use cpu::speed_of;
pub use cpu::{CpuOf, CpuSpec};
pub use fault::{DiskLoss, Fault, What};
pub use maelstrom::{MaelstromSpec, MaelstromWorkload, Nemesis, Topology};
pub use network::{BurstSpec, Exception, NetworkSpec, ReorderSpec};
pub use overlay::OverlaySpec;
pub(crate) use overlay::{Graph, OverlayPlan};
pub(crate) use policy::PolicyChoice;
pub use policy::PolicySpec;
pub use reference::{ReferenceSpec, Several};
pub use report::{AnswerSpec, AxisEnd, ChartSpec, Kind, Statistic, TableSpec};
pub use script::{
    CommandSpec, CrashSpec, DrawSpec, ExploreSpec, HuntSpec, Json, MessageFate, MessageSpec, PastSpec, Script,
};
pub use workload::{Arrivals, Workload, Workloads};

use crate::format::{Assignments, Axis};

/// The maximum number of nodes a scenario may have.
pub const NODES_MAX: u32 = 10_000_000;
/// The maximum number of seeds a run may have.
pub(crate) const SEEDS_MAX: u64 = 1_000_000;

settings! {
    /// A scenario: one file, one experiment.
    pub struct Scenario {
        /// The heading of the report.
        pub title: String = String::new(), in 0..=200;
        /// The question that the experiment answers.
        pub question: String = String::new(), in 0..=4000;
        /// The answer, with figures in braces that the report computes. Default: a sentence about the first chart.
        pub answer: Several<Spanned<AnswerSpec>> = Several::default();
        /// Short names for numbers in `pieces/`, each with a figure as in `answer`, but without braces.
        pub numbers: BTreeMap<String, Spanned<String>> = BTreeMap::new();
        /// Paragraphs below the main chart, such as assumptions and explanations.
        pub notes: Vec<String> = Vec::new(), in 0..=50;
        /// The protocol that runs: see `seedbed list`.
        pub protocol: Spanned<String>;
        /// The parameters of the protocol. A table with a protocol's name is for that protocol alone:
        /// `[params.raft]`.
        pub params: Option<Node> = None;
        /// The length of a run, and the number of seeds.
        pub run: RunSpec = RunSpec::default();
        /// The nodes of the system.
        pub cluster: Cluster = Cluster::default();
        /// Classes of nodes, each with its own parameters, region, bandwidth, CPU and churn.
        pub class: Vec<ClassSpec> = Vec::new(), in 0..=seedbed_sim::CLASSES_MAX;
        /// The network between the nodes.
        pub network: NetworkSpec = NetworkSpec::default();
        /// The graph that gives each node its neighbours.
        pub overlay: Option<Spanned<OverlaySpec>> = None;
        /// The disks of the nodes.
        pub disk: DiskSpec = DiskSpec::default();
        /// The clocks of the nodes.
        pub clocks: ClockSpec = ClockSpec::default();
        /// The CPUs of the nodes.
        pub cpu: CpuSpec = CpuSpec::default();
        /// The clients and their commands. `[[workload]]` makes several groups of clients, such as one that writes first
        /// and one that reads later.
        pub workload: Workloads = Workloads::default();
        /// A workload of Maelstrom with its checks, instead of `[workload]`.
        pub maelstrom: Option<MaelstromSpec> = None;
        /// The faults.
        pub fault: Vec<Fault> = Vec::new(), in 0..=1000;
        /// What is written out one by one.
        pub script: Script, flat;
        /// The recorded past, as `seedbed whatif` sets it.
        pub past: Option<PastSpec> = None;
        /// What `seedbed hunt` may vary.
        pub hunt: HuntSpec = HuntSpec::default();
        /// The bounds of `seedbed explore`.
        pub explore: ExploreSpec = ExploreSpec::default();
        /// What must hold besides the protocol's safety checks. Some run must judge each of these.
        pub check: Vec<Check> = Vec::new(), in 0..=100;
        /// The keys that vary.
        pub sweep: Vec<Axis> = Vec::new(), in 0..=16;
        /// The charts of the report. The first one is its main chart.
        pub chart: Vec<ChartSpec> = Vec::new(), in 0..=100;
        /// Tables of the report: one metric over one or two axes of the sweep.
        pub table: Vec<TableSpec> = Vec::new(), in 0..=50;
        /// The keys and values that `--quick` sets: small sizes for a quick look or for continuous
        /// integration.
        pub quick: Assignments = Assignments::default();
        /// The policy for each decision of the protocol, such as `node = "mine.py:Mine"`, and its parameters in `params.KIND`.
        pub policy: PolicySpec = PolicySpec::default();
        /// Whether the experiment also fails if no check is exercised. Without `check`, it then also fails if no run could judge
        /// one of the protocol's checks.
        pub strict: bool = false;
        /// The safety checks that are left out. Runs judge all others, also those that `check` does not name.
        pub(crate) unchecked: Vec<Unchecked> = Vec::new(), in 0..=100;
        /// The paired differences in the report.
        pub(crate) comparison: Vec<ComparisonSpec> = Vec::new(), in 0..=100;
        /// Replaces the file's name in the labels for LaTeX.
        pub label_prefix: String = String::new(), in 0..=60;
    }
}

impl Scenario {
    /// The time before healing. An [open-ended](Self::is_open_ended) run may last longer.
    #[must_use]
    pub fn duration(&self) -> Duration {
        let least = if self.is_open_ended() { self.run.warmup } else { Duration::ZERO };
        self.run.duration.unwrap_or(USUAL_DURATION.max(least))
    }

    /// Whether its runs last until a finite workload is done.
    #[must_use]
    pub fn is_open_ended(&self) -> bool {
        self.run.duration.is_none() && self.past.is_none() && self.workload.iter().any(Workload::is_finite)
    }

    /// The latest time at which a run may heal.
    pub(crate) fn duration_max(&self) -> Duration {
        if self.is_open_ended() { DURATION_MAX.saturating_sub(self.run.heal) } else { self.duration() }
    }

    /// Whether some link may lose messages by chance.
    pub(crate) fn has_loss(&self) -> bool {
        let NetworkSpec { loss, burst, link, .. } = &self.network;
        let is_lossy = |it: &Exception| it.burst.is_some() || it.loss.is_some_and(|loss| loss.parts() > 0);
        loss.parts() > 0
            || burst.is_some()
            || link.iter().any(is_lossy)
            || self.fault.iter().any(|fault| matches!(fault.what, What::Lossy { .. }))
    }

    /// Whether any node has an uplink or a downlink.
    pub(crate) fn limits_bandwidth(&self) -> bool {
        self.network.access().is_some()
            || self.class.iter().any(|class| class.uplink.or(class.downlink).is_some())
    }

    /// Whether any link has a bandwidth of its own.
    pub(crate) fn limits_links(&self) -> bool {
        self.network.bandwidth.is_some() || self.network.link.iter().any(|link| link.bandwidth.is_some())
    }

    /// Whether runs count messages and bytes by node and by kind.
    pub(crate) fn counts_traffic(&self) -> bool {
        self.network.traffic || self.limits_bandwidth()
    }

    /// Whether a rule asks for a check that `unchecked` leaves out.
    pub(crate) fn leaves_out(&self, rule: &Rule) -> bool {
        rule.is_of_safety() && self.unchecked.iter().any(|it| rule.name() == Some(it.check.as_str()))
    }

    /// Whether nodes join or leave.
    pub(crate) fn has_turnover(&self) -> bool {
        self.fault.iter().any(|fault| matches!(fault.what, What::Join { .. } | What::Leave { .. }))
    }

    /// Whether it has Byzantine faults, or allows a hunt to add some.
    pub(crate) fn has_liars(&self) -> bool {
        self.hunt.liars > 0 || self.fault.iter().any(|fault| matches!(fault.what, What::Byzantine { .. }))
    }

    /// Whether a fault says what nodes are, so that shrinking must keep it. A node may lie through its parameters or its class, and
    /// without its mark, checks would judge it.
    pub(crate) fn defines_liars(&self, fault: &Fault) -> bool {
        let has_own_code = self.class.iter().any(|class| class.params.is_some() || class.protocol.is_some());
        matches!(&fault.what, What::Byzantine { conduct, .. } if conduct.behaviour.is_none() || has_own_code)
    }

    /// Whether it has an overlay, classes or newcomers.
    pub(crate) fn has_population(&self) -> bool {
        let has_newcomers = self.fault.iter().any(|fault| matches!(fault.what, What::Join { .. }));
        self.overlay.is_some() || !self.class.is_empty() || has_newcomers
    }
}

settings! {
    /// How long a run lasts, and how often it is repeated.
    pub struct RunSpec {
        /// The simulated time before all faults are healed. Default: 60 s, and longer until a finite workload is done.
        pub duration: Option<Duration> = None, in Duration::from_nanos(1)..=DURATION_MAX;
        /// The simulated time after all faults are healed, in which `eventually` checks apply.
        pub heal: Duration = Duration::ZERO, in Duration::ZERO..=DURATION_MAX;
        /// The nodes that stay down when the run heals, such as `minority`. They crash if they are up.
        pub leave_down: Option<Spanned<Selector>> = None;
        /// The time at the beginning that metrics leave out, so that they describe the steady state. Checks apply to it.
        pub warmup: Duration = Duration::ZERO, in Duration::ZERO..=DURATION_MAX;
        /// The number of seeds for each point of the sweep: 0, 1, 2, ...
        pub seeds: u64 = 10, in 1..=SEEDS_MAX;
        /// Whether messages are encoded and decoded, as over a socket.
        pub wire: bool = false;
        /// The order of simultaneous events.
        pub ties: Ties = Ties::Insertion;
        /// Whether the draws of nodes follow the seed.
        pub dice: NodeDice = NodeDice::Seeded;
        /// The maximum number of events and faults in a run. A run with more ends, and violates
        /// `bounded-run`.
        pub events_max: u64 = 1_000_000_000, in 1..=u64::MAX >> 1;
        /// A condition of the protocol, such as `all-done`. The run ends, or begins to heal, as soon as it holds and all commands are
        /// sent and answered. A run that reaches `duration` first gives a warning.
        pub end_when: Option<Spanned<String>> = None;
        /// The real time for which one step in Rust or Python may compute or be blocked. A longer one violates `no-hang`. Default: 10 s,
        /// and 8 s for a call of Python code.
        pub step_limit: Option<Duration> = None, in STEP_LIMIT_MIN..=STEP_LIMIT_MAX;
        /// With `tasks` or `documents`: lets all nodes behave as in an earlier version for a while, as deployed ones do during a rolling upgrade.
        pub upgrade: Option<Spanned<Upgrade>> = None;
    }
    verify = RunSpec::consistent;
}

settings! {
    /// The end of a rolling upgrade.
    pub struct Upgrade {
        /// The earlier version of the protocol.
        pub from: u16, in 1..=65_535;
        /// The time at which the last member has the present one.
        pub at: Duration;
    }
}

/// The watchdog looks four times a second, so it cannot keep a shorter limit.
const STEP_LIMIT_MIN: Duration = Duration::from_secs(1);
const STEP_LIMIT_MAX: Duration = Duration::from_secs(86_400);
/// Keyed ties leave 56 bits for the time, which last for 2.28 years.
pub(crate) const DURATION_MAX: Duration = Duration::from_secs(2 * 365 * 86_400);
const USUAL_DURATION: Duration = Duration::from_secs(60);

choice! {
    /// Where the draws of nodes come from.
    pub enum NodeDice {
        /// From the seed.
        Seeded,
        /// Node k of n takes (2k + 1) / 2n of each range of time. Its other draws are the same with every seed.
        Staggered,
    }
}

impl RunSpec {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.duration.unwrap_or(USUAL_DURATION.max(self.warmup)) + self.heal > DURATION_MAX {
            let message = format!("and `duration` must not be longer than {DURATION_MAX} together");
            return Err(("heal", message));
        }
        if self.leave_down.is_some() && self.heal.is_zero() {
            return Err(("leave_down", "works only if the run heals: set `run.heal`".into()));
        }
        match self.duration {
            Some(duration) if self.warmup >= duration => {
                Err(("warmup", format!("must be shorter than `duration` = {duration}")))
            }
            _ => Ok(()),
        }
    }
}

choice! {
    /// The order of simultaneous events.
    pub enum Ties {
        /// The order in which they were caused.
        Insertion,
        /// A random order, to explore other histories.
        Keyed,
    }
}

settings! {
    /// The nodes of the system.
    pub struct Cluster {
        /// The number of nodes, including those of classes and those that join later.
        pub nodes: u32 = 5, in 1..=NODES_MAX;
        /// The names of the nodes, from the first on. Faults and commands can select nodes by name.
        pub names: Vec<String> = Vec::new();
        /// The regions of the nodes: the entries apply to the nodes in turn. Default: the regions of the map
        /// in turn.
        pub place: Vec<Spanned<String>> = Vec::new();
        /// How long after the beginning of the run each node starts.
        pub start: Option<Spanned<DistributionSpec>> = None;
    }
    verify = Cluster::consistent;
}

/// Whether a selector can name a node or a class by this text.
fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_alphabetic())
        && matches!(name.parse(), Ok(Selector::One(read)) if read == name)
}

impl Cluster {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        let mut names: Vec<&String> = self.names.iter().collect();
        names.cold_sort();
        match names.windows(2).find(|pair| pair[0] == pair[1]) {
            _ if names.len() > self.nodes as usize => Err((
                "names",
                format!("has more names than there are nodes: {} for {}", names.len(), self.nodes),
            )),
            Some(pair) => Err(("names", format!("gives two nodes the name `{}`", pair[0]))),
            None => match names.into_iter().find(|name| !is_name(name)) {
                Some(name) => Err((
                    "names",
                    format!(
                        "contains `{name}`, which is not a valid name: begin with a letter, use letters, digits, `-` and \
                         `_`, and avoid selectors such as `all`"
                    ),
                )),
                None => Ok(()),
            },
        }
    }

    /// What a node is called in reports. The second twin of `n0` is `n0'`.
    #[must_use]
    pub fn name(&self, node: NodeId) -> String {
        if let Some(first) = node.0.checked_sub(self.nodes).filter(|first| *first < self.nodes) {
            return self.name(NodeId(first)) + "'";
        }
        self.names.get(node.0 as usize).cloned().unwrap_or_else(|| node.to_string())
    }
}

settings! {
    /// The disks of the nodes. By default, only a sync takes time.
    pub struct DiskSpec {
        /// How long it takes to write a record or blob, or to read a blob.
        pub write: Option<Spanned<DistributionSpec>> = None;
        /// How long a sync takes, which makes the written records durable. Default: 1 ms.
        pub sync: Option<Spanned<DistributionSpec>> = None;
        /// The bits that the disk reads or writes per second.
        pub throughput: Option<Rate> = None, in Rate(8)..=Rate::MAX;
        /// The size of the disk.
        pub capacity: Option<Bytes> = None;
        /// Whether the node takes no input while a sync runs.
        pub blocking: bool = false;
        /// The probability that a sync fails, which stops the node.
        pub sync_error: Probability = Probability::NEVER;
    }
}

impl DiskSpec {
    /// The default of `sync`. Without any time between a write and its sync, no crash could show a reply that comes too early.
    pub(crate) const SYNC: Duration = Duration::from_millis(1);

    /// `sync`, or its default.
    pub(crate) fn sync_or_default(&self) -> Spanned<DistributionSpec> {
        self.sync.clone().unwrap_or_else(|| DistributionSpec::constant(Self::SYNC).into())
    }
}

settings! {
    /// The clocks of the nodes. By default, they are exact.
    pub struct ClockSpec {
        /// The error of the wall clocks, ahead or behind at random.
        pub skew: Option<Spanned<DistributionSpec>> = None;
        /// The maximum deviation of a clock's rate, faster or slower, in parts per million.
        pub drift_ppm: u32 = 0, in 0..=100_000;
        /// How late timers fire. `seedbed calibrate` measures it.
        pub slack: Option<Spanned<DistributionSpec>> = None;
    }
}

/// The distribution that was written.
///
/// # Errors
/// If its file cannot be read or holds no samples, at the place where the distribution was written.
pub fn distribution(spec: &Spanned<DistributionSpec>, files: &dyn Files) -> Result<Distribution, Problem> {
    spec.build(files).map_err(|error| problem_of_distribution(spec, &error))
}

/// The same for the time that a message takes in one direction.
pub(crate) fn latency(spec: &Spanned<DistributionSpec>, files: &dyn Files) -> Result<Distribution, Problem> {
    spec.build_one_way(files).map_err(|error| problem_of_distribution(spec, &error))
}

fn problem_of_distribution(spec: &Spanned<DistributionSpec>, error: &DistributionSpecError) -> Problem {
    let problem = Problem::new(spec.span, error.to_string());
    match error {
        DistributionSpecError::Unreadable { .. } => {
            problem.expected("a text file, relative to the scenario's folder")
        }
        DistributionSpecError::Malformed { .. } => problem.expected("a file with one number per line"),
        DistributionSpecError::Distribution(_) | DistributionSpecError::RoundTrips { .. } => problem,
    }
}
