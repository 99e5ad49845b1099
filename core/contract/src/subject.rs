//! The description of a protocol that Seedbed needs to run experiments and real nodes with it.

use std::sync::Arc;

use super::policy::{Decision, EndHooks, Meter, Policies, Scope};
use super::raw::RawWriter;
use super::ready::Claim;
use super::{
    Blob, BlobId, Client, Declarations, Dice, Duration, FaultKind, NodeId, NodeTariff, Probe, Protocol, Time,
    UnusedKey, View, WorkloadKeys,
};
use crate::distribution::Files;
use crate::history::Operation;
use crate::settings::{Problem, Setting};

/// Describes a protocol to Seedbed: its parameters, what clients ask, what to measure, and what must hold. A
/// scenario or cluster file can then name the protocol.
///
/// Required are the parameters ([`Settings`](Self::Settings) and [`config`](Self::config)), a line about the
/// protocol, and the types `Load` and `Probe`, which may both be `()`. Everything else has a default.
///
/// # Example
/// Clients send random numbers to a protocol without parameters:
///
/// ```
/// use seedbed_contract::{Context, Dice, InputOf, Never, NodeId, Protocol, Subject, Turn};
///
/// # #[derive(Clone, serde::Serialize)]
/// # struct Echo;
/// # impl Protocol for Echo {
/// #     const VERSION: u16 = 1;
/// #     type Config = ();
/// #     type Message = Never;
/// #     type Timer = ();
/// #     type Command = u64;
/// #     type Reply = u64;
/// #     type Record = u64;
/// #     type Notice = Never;
/// #     type Job = Never;
/// #     type Outcome = Never;
/// #     fn boot(_: &std::sync::Arc<()>, _: NodeId) -> Self {
/// #         Self
/// #     }
/// #     fn step(&mut self, _: InputOf<Self>, _: &mut Context<'_, Self>) {}
/// # }
/// impl Subject for Echo {
///     type Settings = ();
///     type Load = ();
///     type Probe = ();
///     const ABOUT: &'static str = "answers each number with itself";
///
///     fn config(_: &(), nodes: u32) -> Result<(), String> {
///         if nodes < 2 { Err("`cluster.nodes` must be at least 2".into()) } else { Ok(()) }
///     }
///
///     fn command(_: &(), _: Turn, dice: &mut Dice<'_>) -> Option<u64> {
///         Some(dice.below(100))
///     }
/// }
///
/// assert!(Echo::config(&(), 1).is_err());
/// ```
pub trait Subject: Protocol {
    /// The parameters that a scenario or cluster file sets in `[params]`. Declare them with
    /// [`settings!`](crate::settings!), or use `()` if there are none.
    type Settings: Setting + Default + Clone + Send + Sync + 'static;
    /// The kind of commands that clients send, as a scenario sets it in `[workload.command]`, such as the
    /// share of reads. Declare it with [`settings!`](crate::settings!), or use `()` if there is nothing to
    /// choose.
    type Load: Setting + Default + Clone + Send + Sync + 'static;
    /// Observes each run, fills in the [`metrics`](Self::metrics) and reports violations of the
    /// [`checks`](Self::checks). Use `()` to measure nothing.
    type Probe: Probe<Self>;
    /// One line about the protocol, for `seedbed list`.
    const ABOUT: &'static str;
    /// If true, the event stream of a real node shows the content of the records that the node writes. Set it
    /// to false if records are large or frequent, so that they do not hide other events: the stream then
    /// leaves them out, and shows of a checkpoint only how many records it has.
    const TELLS_RECORDS: bool = true;
    /// Whether no step takes more than a few milliseconds, however large the state is. On a small machine, such a node shares
    /// one thread with its connections, which saves the time to wake another thread for each request.
    const HAS_SHORT_STEPS: bool = false;

    /// Whether a deployed node packs its blobs into segments, on threads of their own. Otherwise, each blob is a file. Blobs
    /// that were stored in one way are not found in the other. If a segment is removed or truncated, the protocol gets
    /// `BlobInput::Damaged` for its blobs, without a load.
    const PACKS_BLOBS: bool = false;
    /// The name of the parameter that holds a secret of the cluster's members, if there is one. If a cluster
    /// file does not set it, Seedbed draws a random text and gives it to every member.
    const SECRET: Option<&'static str> = None;

    /// Makes the configuration that all nodes share, from the parameters and the number of nodes. Check here
    /// what the bounds of single parameters cannot express, such as a minimum number of nodes.
    ///
    /// # Errors
    /// A message for the user that names the wrong parameter, such as "`copies` must not exceed the number of
    /// nodes".
    fn config(settings: &Self::Settings, nodes: u32) -> Result<Self::Config, String>;

    /// The keys that have no effect with these parameters. A scenario that sets one of them gets a warning.
    fn unused_keys(settings: &Self::Settings, nodes: u32) -> Vec<UnusedKey> {
        let _ = (settings, nodes);
        Vec::new()
    }

    /// Declares the decisions for which `[policy]` can name a [policy](super::policy). By default, there are none.
    fn decisions() -> Vec<Decision> {
        Vec::new()
    }

    /// Puts custom policies for the [`decisions`](Self::decisions) into the configuration. If there are any, Seedbed calls this
    /// right after [`config`](Self::config).
    ///
    /// # Errors
    /// A message for the user, for example if a policy would have no effect with these parameters.
    fn set_policies(config: &mut Self::Config, policies: &Policies) -> Result<(), String> {
        let _ = (config, policies);
        Err("the protocol does not implement `Subject::set_policies`".into())
    }

    /// Shows the meter of each custom policy in this node's state. In a run with such policies, Seedbed asks after each step.
    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        let _ = visit;
    }

    /// Passes the custom policies to `hooks` at the end of a run: see [`Policy::on_end`](super::policy::Policy::on_end). Of a
    /// replicated policy, pass only the replica that is furthest ahead. By default, no hook is called.
    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        let _ = (view, hooks);
    }

    /// Puts the watts and prices of all nodes, in their order, into the configuration. If a `[[class]]` sets any, Seedbed calls this
    /// after [`set_policies`](Self::set_policies). Deployed nodes have none.
    ///
    /// # Errors
    /// A message for the user. By default, that the protocol has no use for them.
    fn set_tariffs(config: &mut Self::Config, tariffs: &[NodeTariff]) -> Result<(), String> {
        let _ = (config, tariffs);
        Err("this protocol measures neither energy nor cost".into())
    }

    /// Makes the configuration of the run with this seed, if it differs from run to run: for example, if the seed
    /// decides about the keys of each node. By default, all runs have the same configuration.
    fn config_of_run(config: &Self::Config, seed: u64) -> Option<Self::Config> {
        let _ = (config, seed);
        None
    }

    /// Makes the configuration for a world that will be copied, if nodes must keep more in such a world. The adapter for
    /// libraries uses it to keep the inputs of its nodes only when a copy needs them.
    fn config_for_copies(config: &Self::Config) -> Option<Self::Config> {
        let _ = config;
        None
    }

    /// Makes the configuration for `--engine real`, if it differs: for example, if simulated data has no bytes.
    fn config_for_real_engine(config: &Self::Config) -> Option<Self::Config> {
        let _ = config;
        None
    }

    /// For `whatif`: the numbers that a reply hands out, and by which later commands name something, such as an upload.
    fn issued_numbers(reply: &Self::Reply) -> Vec<u64> {
        let _ = reply;
        Vec::new()
    }

    /// For `whatif`: shows each of the [`issued_numbers`](Self::issued_numbers) in a command to `visit`. A future may hand out
    /// other numbers than the recorded cluster did, so `visit` may change them.
    fn visit_numbers(command: &mut Self::Command, visit: &mut dyn FnMut(&mut u64)) {
        let _ = (command, visit);
    }

    /// For `whatif`: whether a reply has the result of the recorded one, apart from times and issued numbers. Seedbed itself
    /// compares their [`answer`](Self::answer) and their [`operation`](Self::operation). By default, that is enough.
    fn is_same_result(recorded: &Self::Reply, reply: &Self::Reply) -> bool {
        let _ = (recorded, reply);
        true
    }

    /// For `whatif`: a recorded node has done this job in this time. If the simulator cannot do such jobs, keep the outcome in
    /// the configuration, for [`cost`](Self::cost) and [`perform`](Self::perform).
    fn recall_job(config: &mut Self::Config, job: &Self::Job, outcome: &Self::Outcome, took: Duration) {
        let _ = (config, job, outcome, took);
    }

    /// Adapts the parameters to the place where a real node runs, for example a limit to the memory of its machine.
    fn adapt(settings: &mut Self::Settings, place: &Place) {
        let _ = (settings, place);
    }

    /// Declares the metrics that the probe fills in, for example
    /// `Metric::samples("election_ms", "ms", "from the crash of a leader until the next one leads")`.
    fn metrics() -> Vec<Metric> {
        Vec::new()
    }

    /// Declares all that has no method of its own, such as which values of a metric win:
    /// `Declarations::default().with_directions(Directions::new().lower(&["election_ms"]))`.
    fn declarations() -> Declarations<Self> {
        Declarations::default()
    }

    /// The [`metrics`](Self::metrics) that give way to a custom policy's metric of the same name. Name those that you add after
    /// policies have been written. A policy that declares any other metric of the protocol is refused.
    fn replaceable_metrics() -> Vec<&'static str> {
        Vec::new()
    }

    /// Makes the writer of the protocol's own [raw tables](super::raw), for one run of `seedbed replay --raw`.
    fn raw_writer(config: &Self::Config, nodes: u32) -> Option<Box<dyn RawWriter<Self>>> {
        let _ = (config, nodes);
        None
    }

    /// Declares the safety properties that no run may violate, for example
    /// `Check { name: "one-leader", about: "no term has two leaders" }`. The probe looks for violations and
    /// reports them with [`Findings::violation`](super::Findings::violation).
    fn checks() -> Vec<Check> {
        Vec::new()
    }

    /// Declares conditions, which are statements about the present state such as "exactly one node leads". A
    /// scenario can demand that a condition holds `always` or `eventually`, and then Seedbed asks
    /// [`Probe::holds`].
    fn conditions() -> Vec<Check> {
        Vec::new()
    }

    /// What a notice states for the [built-in checks](super::ready), such as `Claim::Leader { term }` for `Elected { term }`.
    /// By default, notices state nothing.
    fn claim(notice: &Self::Notice) -> Option<Claim> {
        let _ = notice;
        None
    }

    /// The fault kinds that the protocol tolerates in this configuration. `seedbed hunt` adds these to its runs. By default,
    /// [`FaultKind::USUAL`].
    fn bears(config: &Self::Config) -> Vec<FaultKind> {
        let _ = config;
        FaultKind::USUAL.into()
    }

    /// Names the fault model *crash-stop* for `seedbed hunt`: at most the returned number of nodes crash, and none restarts. By default,
    /// any node may crash and restart.
    fn crash_stop(config: &Self::Config, nodes: u32) -> Option<u32> {
        let _ = (config, nodes);
        None
    }

    /// All roles that [`Protocol::role`] can return, such as `["leader", "follower"]`. Faults and
    /// clients can select nodes only by these.
    fn roles() -> &'static [&'static str] {
        &[]
    }

    /// Names and values that the status of a real node shows with its role, such as the leader and the
    /// term. Always return them in the same order.
    fn facts(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// Why a real node should get no requests at the moment, in a sentence such as "the disk is full". `/readyz`
    /// then answers 503 with it. `None` means that the node is ready. Seedbed asks after every step.
    fn unready(&self) -> Option<String> {
        None
    }

    /// Numbers that a real node shows as metrics, such as the open tasks of a hub. Seedbed asks about once a second.
    fn gauges(&self) -> Vec<Gauge> {
        Vec::new()
    }

    /// Whether a notice tells of routine work, such as a sync that found no difference. A real node counts such notices,
    /// and does not keep them among its events.
    fn is_routine(notice: &Self::Notice) -> bool {
        let _ = notice;
        false
    }

    /// Known limits of the protocol, in whole sentences, such as "The gateway is a single point of failure."
    /// `seedbed list` and the reports show them.
    fn caveats() -> &'static [&'static str] {
        &[]
    }

    /// Makes the next command of a client. `turn` counts the commands so far, and `dice` gives random draws.
    /// `None` means that this client sends no more commands; by default, clients send none.
    fn command(load: &Self::Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Self::Command> {
        let _ = (load, turn, dice);
        None
    }

    /// Names a type that reads `[workload.command]` and makes the commands, if there are more keys than [`Load`](Self::Load)
    /// has. See [`CommandGenerator`](super::CommandGenerator).
    fn workload_keys() -> Option<WorkloadKeys<Self>> {
        None
    }

    /// The nodes that can serve these commands, if not all can. A workload without `to` sends each command to one of them.
    fn serving_nodes(config: &Self::Config, load: &Self::Load, nodes: u32) -> Option<Vec<NodeId>> {
        let _ = (config, load, nodes);
        None
    }

    /// The kind of a command in charts and raw tables, such as `read`. By default, the name of its variant.
    fn command_kind(command: &Self::Command) -> Option<&'static str> {
        let _ = command;
        None
    }

    /// Makes a stateful client, which decides where commands go and what their replies mean. By default, clients do what
    /// the keys of `[workload]` say.
    fn client(load: &Self::Load) -> Option<Box<dyn Client<Self>>> {
        let _ = load;
        None
    }

    /// Adapts a new command that names nodes to those that have joined the cluster, and have not left it.
    #[doc(hidden)]
    fn fit_to_members(
        load: &Self::Load,
        command: &mut Self::Command,
        is_member: &dyn Fn(NodeId) -> bool,
        dice: &mut Dice<'_>,
    ) {
        let _ = (load, command, is_member, dice);
    }

    /// Whether a client may send this command again while it does not know what has become of an earlier attempt. If not, it
    /// tries again only after a reply whose [`operation`](Self::operation) has failed for certain. By default, it may.
    fn may_repeat(command: &Self::Command) -> bool {
        let _ = command;
        true
    }

    /// Whether the success of this command shows that the system works, for the built-in condition `progress`. A command that each
    /// node can carry out alone does not. By default, all commands do.
    fn shows_progress(command: &Self::Command) -> bool {
        let _ = command;
        true
    }

    /// The node to which a reply sends its client, such as the leader. A client follows it if `workload.attempts` allows.
    /// [`answer`](Self::answer) should call such a reply a failure.
    fn redirect(reply: &Self::Reply) -> Option<NodeId> {
        let _ = reply;
        None
    }

    /// Reads the files that `[workload.command]` names, such as a log of jobs, and keeps their content in
    /// `load`. Paths are relative to the scenario's folder. With `files.shared`, all points of a sweep have one copy of the content.
    /// Seedbed calls this before the runs.
    ///
    /// # Errors
    /// The key that names the file, and a message for the user about what is wrong with the file.
    fn supply_shared(load: &mut Self::Load, files: &dyn Files) -> Result<(), (&'static str, String)> {
        let _ = (load, files);
        Ok(())
    }

    /// Adapts the commands to the configuration, such as the size of tasks to that of machines. Seedbed calls this
    /// before the runs, after [`supply_shared`](Self::supply_shared).
    fn fit(load: &mut Self::Load, config: &Self::Config) {
        let _ = (load, config);
    }

    /// Like [`fit`](Self::fit), with the configuration of each node, which a `[[class]]` may change. It can [note](Files::note)
    /// what in the files of the commands does not suit the nodes. Seedbed calls this after [`fit`](Self::fit).
    fn fit_to_nodes(load: &mut Self::Load, configs: &[&Self::Config], files: &dyn Files) {
        let _ = (load, configs, files);
    }

    /// The load that [`command`](Self::command) gets in one run, if something must be drawn for all commands before the first.
    /// `dice` have the seed of the run's clients. By default, all runs share `load`.
    fn load_of_run(load: &Self::Load, dice: &Dice<'_>) -> Option<Self::Load> {
        let _ = (load, dice);
        None
    }

    /// If the commands are the rows of this file: the time of each, in ascending order, or why the file does not tell it. A
    /// workload of the kind `trace` with the same file then takes these times, and its [`Turn::number`] counts only its own
    /// commands. By default, the workload reads the times itself.
    fn arrivals(load: &Self::Load, file: &str) -> Option<Result<Arc<[Duration]>, String>> {
        let _ = (load, file);
        None
    }

    /// The number of cores of a simulated node, and their speed relative to a core of speed 1. Seedbed uses
    /// them if the scenario sets no cores or speeds in `[cpu]`. `None` stands for one core of speed 1. If the
    /// last node has `None`, Seedbed does not ask for the others.
    fn cores(config: &Self::Config, node: NodeId) -> Option<(u32, f64)> {
        let _ = (config, node);
        None
    }

    /// The maximum number of jobs that a node waits for at a time, if it keeps such a limit itself, and may give up jobs that have begun.
    ///
    /// A simulated job always runs to its end. So on a CPU with at least that many cores, each job gets a core at once, and one that
    /// the node has given up delays no other.
    fn jobs_max(config: &Self::Config, node: NodeId) -> Option<u32> {
        let _ = (config, node);
        None
    }

    /// Compares the commands with the parameters. If they do not fit together, returns the key of
    /// `[workload.command]` that is wrong, and the problem. For example, the commands may name a collection
    /// that `[params]` does not have. Seedbed sets the problem's place in the file.
    fn mismatch(settings: &Self::Settings, load: &Self::Load) -> Option<(&'static str, Problem)> {
        let _ = (settings, load);
        None
    }

    /// If only the simulator can carry out these commands, returns the key of `[workload.command]` that
    /// causes it, and the reason. For example, simulated files can be larger than any real disk.
    fn unreal(load: &Self::Load) -> Option<(&'static str, String)> {
        let _ = load;
        None
    }

    /// Tells whether a reply means success or failure to the client. By default, every reply is a success.
    fn answer(reply: &Self::Reply) -> Answer {
        let _ = reply;
        Answer::Done
    }

    /// Why a reply is a failure, in a few words such as "the disk is full". Reports count equal reasons, so leave out names and
    /// numbers. By default, the name of the reply's variant.
    fn failure_reason(reply: &Self::Reply) -> Option<String> {
        let _ = reply;
        None
    }

    /// Names the operation that a command is, such as a write to a key, and with a reply what came of it. A scenario can
    /// then ask for the check `linearizable`. `None` stands for a command that is not such an operation; by default, no
    /// command is one.
    ///
    /// Without a reply, the outcome is [`Outcome::Unknown`](crate::history::Outcome::Unknown).
    fn operation(command: &Self::Command, reply: Option<&Self::Reply>) -> Option<Operation> {
        let _ = (command, reply);
        None
    }

    /// Whether the protocol guarantees that these commands are linearizable in this configuration. Each run then judges the
    /// check `linearizable`. A protocol that always guarantees it can list it in [`checks`](Self::checks) instead.
    fn promises_linearizability(config: &Self::Config, load: &Self::Load) -> bool {
        let _ = (config, load);
        false
    }

    /// The CPU time that a job takes on a simulated core of speed 1. By default, no time.
    fn cost(config: &Self::Config, job: &Self::Job) -> Duration {
        let _ = (config, job);
        Duration::ZERO
    }

    /// Does a job that a step asked for with [`Context::run`](super::Context::run). The node then gets the
    /// outcome as [`Input::Ran`](super::Input::Ran). `None` means that the job failed: the node gets no input
    /// then. `store` holds the node's blobs.
    ///
    /// Real nodes do this on a separate thread, so it may take long. The outcome must depend on nothing but
    /// the arguments: otherwise, runs cannot be repeated.
    fn perform(config: &Self::Config, job: &Self::Job, store: &dyn Store) -> Option<Self::Outcome> {
        let _ = (config, job, store);
        None
    }
}

/// A number that a real node shows as a metric.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Gauge {
    /// The name in the style of Prometheus, such as `seedbed_tasks_open`. The name of a total ends in `_total`.
    pub name: &'static str,
    /// A short description.
    pub about: &'static str,
    /// A name and a value that tell the gauge apart from others of the same name.
    pub label: Option<(&'static str, String)>,
    /// The number.
    pub value: GaugeValue,
}

/// The value of a [`Gauge`].
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum GaugeValue {
    /// A number, or a total that only rises.
    Number(u64),
    /// The seconds since this time, by the node's steady clock.
    Since(Time),
}

impl Gauge {
    /// A number.
    #[must_use]
    pub const fn number(name: &'static str, about: &'static str, value: u64) -> Self {
        Self { name, about, label: None, value: GaugeValue::Number(value) }
    }

    /// The seconds since a time.
    #[must_use]
    pub const fn since(name: &'static str, about: &'static str, time: Time) -> Self {
        Self { name, about, label: None, value: GaugeValue::Since(time) }
    }

    /// Adds a label.
    #[must_use]
    pub fn with(self, name: &'static str, value: impl Into<String>) -> Self {
        Self { label: Some((name, value.into())), ..self }
    }
}

/// The place where a real node runs.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Place {
    /// The memory that the node may use, in bytes; 0 if it is unknown.
    pub memory: u64,
    /// Whether the node should serve requests without the other members (`seedbed node --alone`).
    pub alone: bool,
}

/// Identifies a command among those that the clients of a run send. All numbers count from 0.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Turn {
    /// The number of commands that all clients have sent before this one.
    pub number: u64,
    /// The number of the client. In workloads where clients do not wait for replies, each command comes from
    /// a new client.
    pub client: u64,
    /// The number of commands that this client has sent before this one.
    pub nth: u64,
}

/// The blobs of one node, for its jobs.
pub trait Store {
    /// Returns a blob, or `None` if the node has not stored it or it is damaged.
    fn blob(&self, id: BlobId) -> Option<Blob>;

    /// The next blobs with their lengths, in ascending order. Real nodes need [`Subject::PACKS_BLOBS`] for it.
    fn list(&self, after: Option<BlobId>, limit: usize) -> Option<Vec<(BlobId, u64)>> {
        let _ = (after, limit);
        None
    }

    /// How many more bytes of blobs the disk takes, if that is known.
    fn room(&self) -> Option<u64> {
        None
    }

    /// Whether nobody waits for the job's outcome any more: see [`Protocol::wants_job`]. A long job asks now and then, and
    /// ends early. It is also true once the life of the node is over.
    fn is_cancelled(&self) -> bool {
        false
    }

    /// The latest [`Protocol::job_permitted_until`] of the job, in nanoseconds since the machine was started.
    #[doc(hidden)]
    fn permitted_until(&self) -> Option<u64> {
        None
    }
}

/// The result of a command, from the client's point of view.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Answer {
    /// The client got what it asked for.
    Done,
    /// The node refused the command, or could not carry it out. The run counts the command as failed.
    Failed,
}

/// The number and type of the values that a metric has in each run. It decides which method of
/// [`Findings`](super::Findings) fills the metric in.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum MetricKind {
    /// One number per run: use [`Findings::number`](super::Findings::number) or
    /// [`Findings::add`](super::Findings::add).
    Number,
    /// Many numbers per run: use [`Findings::sample`](super::Findings::sample).
    Samples,
    /// One word per run: use [`Findings::word`](super::Findings::word).
    Word,
    /// A number that changes over time: use [`Findings::series`](super::Findings::series).
    Series,
}

/// Declares a figure that each run measures. Make it with [`Metric::number`], [`Metric::total`], [`Metric::samples`],
/// [`Metric::series`] or [`Metric::word`].
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Metric {
    /// The name in scenarios, reports and the columns of `runs.csv`, such as `election_ms`.
    pub name: &'static str,
    /// The unit, such as `ms` or `B`. Empty for counts.
    pub unit: &'static str,
    /// A short description for listings and charts, such as "from the crash of a leader until the next one
    /// leads".
    pub about: &'static str,
    /// The number and type of the values that the metric has in each run.
    pub yields: MetricKind,
    /// Whether the number only grows during a run. See [`Metric::total`].
    pub is_total: bool,
}

impl Metric {
    /// Declares a number that only grows during a run, such as the messages sent so far. If the scenario has a warm-up,
    /// the number counts from its end.
    #[must_use]
    pub const fn total(name: &'static str, unit: &'static str, about: &'static str) -> Self {
        Self { name, unit, about, yields: MetricKind::Number, is_total: true }
    }

    /// Declares a metric with one number per run. It is empty in runs where the probe does not set it.
    #[must_use]
    pub const fn number(name: &'static str, unit: &'static str, about: &'static str) -> Self {
        Self { name, unit, about, yields: MetricKind::Number, is_total: false }
    }

    /// Declares a metric with many numbers per run, such as latencies. Reports show their distribution.
    #[must_use]
    pub const fn samples(name: &'static str, unit: &'static str, about: &'static str) -> Self {
        Self { name, unit, about, yields: MetricKind::Samples, is_total: false }
    }

    /// Declares a number that changes over time, such as a queue's length. Charts show its mean over the runs.
    #[must_use]
    pub const fn series(name: &'static str, unit: &'static str, about: &'static str) -> Self {
        Self { name, unit, about, yields: MetricKind::Series, is_total: false }
    }

    /// Declares a metric with one word per run, such as an outcome.
    #[must_use]
    pub const fn word(name: &'static str, about: &'static str) -> Self {
        Self { name, unit: "", about, yields: MetricKind::Word, is_total: false }
    }
}

/// Declares a check or a condition: see [`Subject::checks`] and [`Subject::conditions`].
///
/// # Example
/// A probe reports a violation by the name of its check:
///
/// ```
/// use seedbed_contract::{Check, Findings, Time};
///
/// const NO_OVERDRAFT: Check = Check { name: "no-overdraft", about: "no balance falls below zero" };
///
/// let (mut findings, balance) = (Findings::default(), -5);
/// if balance < 0 {
///     findings.violation(NO_OVERDRAFT.name, Time::ZERO, || format!("the balance is {balance}"));
/// }
/// assert_eq!(findings.violations[0].check, "no-overdraft");
/// ```
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Check {
    /// The name that a scenario uses in `[[check]]`, such as `one-leader`.
    pub name: &'static str,
    /// A short description of what must hold, such as "no term has two leaders".
    pub about: &'static str,
}
