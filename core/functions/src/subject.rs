//! Functions as a subject of experiments and clusters, and their probe.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    Answer, Blob, BlobId, Check, CommandId, Declarations, Dice, Directions, Duration, FaultKind, Findings,
    Gauge, Metric, NodeId, Observation, Probe, RunEvent, Store, Subject, Time, Turn, UnusedKey, View,
};
use seedbed_core_log::{self as replication, LogProbe};

use super::gateway::ATTEMPTS_MAX;
use super::{
    Call, CallError, Command, Config, Directory, FunctionNode, Job, JobOutcome, Load, Notice, Parameters,
    Reply,
};

/// The function of simulated nodes that runs at most once.
const ONCE: &str = "once";
/// The function of simulated nodes that may run again.
const REPEATABLE: &str = "repeatable";

impl Subject for FunctionNode {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ServicesProbe;
    const ABOUT: &'static str =
        "functions that run on the less loaded of two nodes; their directory is on Raft";
    const TELLS_RECORDS: bool = false;
    const HAS_SHORT_STEPS: bool = true;

    fn unused_keys(_: &Parameters, _: u32) -> Vec<UnusedKey> {
        vec![UnusedKey::new("overlay", "the protocol never asks for its neighbours")]
    }

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Ok(Config {
            log: replication::Config::new(&parameters.log, nodes.min(3), ())?
                .among(nodes)
                .revised_in(crate::node::LOG_REVISED_IN)
                .into(),
            parameters: parameters.clone(),
            nodes,
        })
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::total("repeated", "", "runs of a call after its first"),
            Metric::samples("server_completed", "", "requests that each server has completed"),
        ]
    }

    fn declarations() -> Declarations<Self> {
        let directions = Directions::new().lower(&["repeated"]).neither(&["server_completed"]);
        let mut declarations = Declarations::default()
            .with_directions(directions)
            .with_following(|node: &Self| node.log.followed_leader());
        declarations.retries.is_definite_failure = |reply| match reply {
            Reply::Refused(CallError::Log(refusal)) => refusal.is_certain(),
            other => matches!(other, Reply::Refused(CallError::Unknown | CallError::Busy)),
        };
        declarations
    }

    fn checks() -> Vec<Check> {
        let own = Check {
            name: "at-most-once",
            about: "no call runs twice, or although it is safe to call again; a repeatable one runs at most three times",
        };
        [[own].as_slice(), replication::PROMISES].concat()
    }

    fn conditions() -> Vec<Check> {
        replication::CONDITIONS.to_vec()
    }

    fn bears(config: &Config) -> Vec<FaultKind> {
        config.log.tolerated_faults()
    }

    fn roles() -> &'static [&'static str] {
        replication::ROLES
    }

    fn caveats() -> &'static [&'static str] {
        &["A call ends with its gateway: nothing of it is on disk."]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let status = self.worker.status;
        let own = [("load", status.load), ("completed", status.completed), ("failed", status.failed)];
        self.log.group_facts().into_iter().chain(own.map(|(name, count)| (name, count.to_string()))).collect()
    }

    fn unready(&self) -> Option<String> {
        self.log.unready()
    }

    fn gauges(&self) -> Vec<Gauge> {
        let status = self.worker.status;
        let mut gauges = vec![
            Gauge::number("seedbed_calls_open", "Calls that run or wait on this node.", status.load),
            Gauge::number(
                "seedbed_calls_completed_total",
                "Calls that have ended with an output.",
                status.completed,
            ),
            Gauge::number("seedbed_calls_failed_total", "Calls that have ended without one.", status.failed),
        ];
        gauges.extend(self.log.group_gauges());
        gauges
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(notice, Notice::Began(..))
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let name = if load.repeatable { REPEATABLE } else { ONCE };
        let call = Call { name: name.into(), parameters: String::new() };
        let input = Blob::synthetic(Blob::new(dice.below(u64::MAX).to_le_bytes()).id(), load.input.0);
        load.calls.is_none_or(|calls| turn.nth < calls).then_some(Command::Call(call, input))
    }

    /// The gateway itself repeats the calls of a repeatable function.
    fn may_repeat(command: &Command) -> bool {
        match command {
            Command::Log(command) => command.may_repeat(),
            Command::Call(..) => false,
            Command::Status => true,
        }
    }

    fn unreal(_: &Load) -> Option<(&'static str, String)> {
        Some(("input", "simulated calls have no bytes: `seedbed up cloud` runs real ones".into()))
    }

    fn answer(reply: &Reply) -> Answer {
        if matches!(reply, Reply::Refused(_)) { Answer::Failed } else { Answer::Done }
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        matches!(command, Command::Call(..)).then_some("call")
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        let Reply::Refused(error) = reply else { return None };
        Some(match error {
            CallError::Unknown => "there is no such function".into(),
            CallError::Busy => "the nodes are too busy".into(),
            CallError::Lost => "the node that had the call did not answer".into(),
            CallError::Failed(_) => "the function failed".into(),
            other => other.to_string(),
        })
    }

    fn cost(config: &Config, job: &Job) -> Duration {
        if *job == Job::List { Duration::ZERO } else { config.parameters.work }
    }

    fn perform(config: &Config, job: &Job, _: &dyn Store) -> Option<JobOutcome> {
        Some(match job {
            Job::List => JobOutcome::Listed(vec![(ONCE.into(), false), (REPEATABLE.into(), true)]),
            Job::Run { input, .. } => {
                JobOutcome::Ran(Ok(Blob::synthetic(input.id(), config.parameters.output.0)))
            }
        })
    }
}

/// Counts the runs of each call, which has an input of its own.
#[derive(Clone, Debug, Default)]
pub struct ServicesProbe {
    /// The calls, by their inputs.
    calls: OrderedMap<BlobId, Runs>,
    /// The inputs of the calls without an answer.
    open: OrderedMap<CommandId, BlobId>,
    /// Only the nodes below this number are meant to run calls.
    workers: u32,
    servers: OrderedMap<NodeId, Completed>,
    /// The end of the warm-up; none if the probe sees no steps.
    measured_from: Option<Time>,
    log: LogProbe<Directory>,
}

/// The calls that a node has completed.
#[derive(Clone, Copy, Debug, Default)]
struct Completed {
    /// The node's own count, which a crash resets.
    in_this_life: u64,
    /// In all its lives, after the warm-up.
    measured: u64,
}

/// What has become of a call.
#[derive(Clone, Copy, Debug, Default)]
struct Runs {
    count: u32,
    is_repeatable: bool,
    /// Whether the client was told that it is safe to call again.
    is_refused: bool,
}

impl Runs {
    fn check(self, input: BlobId, now: Time, findings: &mut Findings) {
        let allowed = if self.is_repeatable {
            ATTEMPTS_MAX.into()
        } else if self.is_refused {
            0
        } else {
            1
        };
        if self.count > allowed {
            findings.violation("at-most-once", now, || {
                format!("the call {input:?} has had run {}, and may have {allowed}", self.count)
            });
        }
    }
}

impl Probe<FunctionNode> for ServicesProbe {
    fn new(config: &Config, nodes: u32) -> Self {
        Self { workers: config.parameters.workers.unwrap_or(nodes), ..Self::default() }
    }

    fn on_event(
        &mut self,
        event: RunEvent<'_, FunctionNode>,
        view: &dyn View<FunctionNode>,
        _: &mut Findings,
    ) {
        match event {
            RunEvent::Began { measured_from } => self.measured_from = Some(measured_from),
            RunEvent::Stepped { node } => {
                let Some(state) = view.state(node) else { return };
                let server = self.servers.entry(node).or_default();
                let completed = state.worker.status.completed;
                if self.measured_from.is_some_and(|from| view.now() >= from) {
                    server.measured += completed.saturating_sub(server.in_this_life);
                }
                server.in_this_life = completed;
            }
            _ => {}
        }
    }

    fn observe(
        &mut self,
        what: Observation<'_, FunctionNode>,
        view: &dyn View<FunctionNode>,
        findings: &mut Findings,
    ) {
        self.log.observe(&what, view, findings);
        match what {
            Observation::Command { id, command: Command::Call(_, input), .. } => {
                self.open.insert(id, input.id());
                // The client may call again after a refusal.
                self.calls.entry(input.id()).or_default().is_refused = false;
            }
            Observation::Notice { notice: &Notice::Began(input, is_repeatable), .. } => {
                let runs = self.calls.entry(input).or_default();
                runs.count += 1;
                runs.is_repeatable = is_repeatable;
                if runs.count > 1 {
                    findings.add("repeated", 1.0);
                }
                runs.check(input, view.now(), findings);
            }
            Observation::Reply { id, reply, .. } => {
                if let Some(input) = self.open.remove(&id)
                    && matches!(reply, Reply::Refused(CallError::Busy | CallError::Log(_)))
                {
                    let runs = self.calls.entry(input).or_default();
                    runs.is_refused = true;
                    runs.check(input, view.now(), findings);
                }
            }
            Observation::End => {
                findings.add("repeated", 0.0);
                for (node, server) in &self.servers {
                    if node.0 < self.workers || server.measured > 0 {
                        findings.sample("server_completed", server.measured as f64);
                    }
                }
            }
            _ => {}
        }
    }

    fn not_judged(&self, check: &str, _: &dyn View<FunctionNode>) -> Option<String> {
        if check == "at-most-once" && self.calls.values().all(|runs| runs.count == 0) {
            return Some("no call has run".into());
        }
        self.log.not_judged(check)
    }

    fn cases(&self, check: &str) -> Option<u64> {
        match check {
            "at-most-once" => Some(self.calls.values().map(|runs| u64::from(runs.count)).sum()),
            _ => self.log.cases(check),
        }
    }

    fn holds(&self, condition: &str, view: &dyn View<FunctionNode>) -> bool {
        self.log.holds(condition, view)
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<FunctionNode>,
    ) -> Option<bool> {
        Some(self.log.holds_again(condition, stepped, view))
    }
}
