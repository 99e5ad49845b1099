//! Replays the recordings of a cluster into a world: for a `[past]`, and for those who only listen.

pub(crate) mod model;
mod outcomes;
pub(crate) mod policies;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

use seedbed_contract::settings::{Node, Problem, Span, Table, Value};
use seedbed_contract::{Duration, Input, InputOf, Keys, NodeId, Subject, Time, View};
use seedbed_runner::common::description::{Description, configure};
use seedbed_runner::common::panics::caught;
use seedbed_runner::execution::past::{Built, Past, Prefix, Way};
use seedbed_runner::execution::prepared_run::{Encoding, Options, PreparedRun};
use seedbed_runner::execution::trial::{Listener, Relay};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::registration::written;
use seedbed_runner::scenario::{NODES_MAX, PastSpec, Scenario};
use seedbed_runner::workload::clients::Earlier;
use seedbed_runner::workload::later_commands::LaterCommands;
use seedbed_sim::fault::Schedule;
use seedbed_sim::{JobRunner, RecordedLife, Replaying, Setup, Watch, World};
use seedbed_transport::recording::{About, Recorded, RecordingError, Recordings, Step, Timeline};

use outcomes::Outcomes;

/// Maximum number of nodes that are replayed together: each has a file open.
pub(crate) const RECORDED_NODES_MAX: u32 = 500;
/// A message that is under way for longer counts as lost.
const UNDER_WAY_MAX: Duration = Duration::from_secs(10);

pub(crate) fn open<P: Subject>(recordings: &Recordings) -> Result<Timeline<P>, String> {
    if recordings.nodes() > RECORDED_NODES_MAX {
        return Err(format!("the recordings are of more than {RECORDED_NODES_MAX} nodes"));
    }
    Timeline::open(recordings).map_err(|error| error.to_string())
}

/// The values of one table, laid over those of another. Only the upper one has places in the user's files.
fn overlay(under: &Node, over: Option<&Node>) -> Node {
    let (lower, upper) = match (under.table(), over.map(|over| (over, over.table()))) {
        (_, Some((over, None))) | (None, Some((over, _))) => return over.clone(),
        (Some(lower), upper) => (lower, upper.and_then(|(_, table)| table)),
        (None, None) => {
            return Node::unwritten(match &under.value {
                Value::List(items) => Value::List(items.iter().map(|item| overlay(item, None)).collect()),
                other => other.clone(),
            });
        }
    };
    let mut table = upper.cloned().unwrap_or_else(Table::default);
    for entry in lower.entries() {
        let own = table.entries().iter().find(|own| own.key == entry.key);
        let (span, node) =
            (own.map_or_else(Span::default, |own| own.span), overlay(&entry.node, own.map(|own| &own.node)));
        table.insert(&entry.key, span, node);
    }
    Node { span: over.map_or_else(Span::default, |over| over.span), value: Value::Table(table) }
}

/// The recorded parameters, with those that a scenario changes.
pub(crate) fn parameters(about: &About, changes: Option<&Node>) -> Result<Node, String> {
    let document = Document::parse("parameters", &about.params)
        .map_err(|report| format!("the recorded parameters are invalid: {}", report.render(false)))?;
    Ok(overlay(document.root(), changes))
}

/// The configuration of what was recorded, which may say anything, and its parameters in words.
pub(crate) fn configured<P: Subject>(
    description: &dyn Description<P>,
    about: &About,
    changes: Option<&Node>,
) -> Result<(P::Config, String), String> {
    let settings = description
        .read_params(&parameters(about, changes)?)
        .map_err(|problems| format!("the recorded parameters are invalid: {problems}"))?;
    if about.nodes > NODES_MAX {
        return Err(format!("the recording is of {} nodes, more than the limit of {NODES_MAX}", about.nodes));
    }
    let chosen = description.policies();
    policies::check(about, &chosen)?;
    let chosen = if about.seed_of_nodes().is_none() { chosen.deployed() } else { chosen };
    let config = configure::<P>(&settings, about.nodes, &chosen)?;
    let own = model::seed_of_config(about).and_then(|seed| P::config_of_run(&config, seed));
    let config = own.unwrap_or(config);
    // Deployed nodes have no seed.
    let is_of_real_engine = about.seed_of_nodes().is_some() && about.simulated().is_none();
    let config =
        if is_of_real_engine { P::config_for_real_engine(&config).unwrap_or(config) } else { config };
    // The runs of `whatif` are copies of the world that the recordings have built.
    let for_copies = changes.and_then(|_| P::config_for_copies(&config));
    Ok((for_copies.unwrap_or(config), written(&settings)))
}

/// Finds the recordings in a folder. In a cloud, they are those of `service`.
pub(crate) fn find_in(
    dir: &Path,
    service: Option<&str>,
    registry: &Registry,
) -> Result<Recordings, RecordingError> {
    let protocol = registry.stored_name(service.unwrap_or_default());
    find_by_either_name(dir, service, protocol, registry.alias(protocol))
}

/// A service that is named after its protocol answers to both names of that protocol.
fn find_by_either_name(
    dir: &Path,
    service: Option<&str>,
    protocol: &str,
    alias: Option<&str>,
) -> Result<Recordings, RecordingError> {
    Recordings::find(dir, service).or_else(|error| {
        let other = match (service, alias) {
            (Some(service), Some(alias)) if service == alias => protocol,
            (Some(service), Some(alias)) if service == protocol => alias,
            _ => return Err(error),
        };
        Recordings::find(dir, Some(other)).ok().filter(|found| found.about.protocol == protocol).ok_or(error)
    })
}

/// Finds the recordings of a scenario, whose protocol may have an alias.
pub(crate) fn find(spec: &PastSpec, scenario: &Scenario, alias: Option<&str>) -> Result<Recordings, Problem> {
    let wrong = |message| Problem::new(spec.recordings.span, message);
    let dir = Path::new(&spec.recordings.value);
    let found = find_by_either_name(dir, spec.service.as_deref(), &scenario.protocol, alias);
    let found = found.map_err(|error| wrong(error.to_string()))?;
    let (protocol, nodes) = (&found.about.protocol, found.nodes());
    if (protocol, nodes) != (&scenario.protocol.value, scenario.cluster.nodes) {
        return Err(wrong(format!("the recordings are of {nodes} nodes of `{protocol}`"))
            .expected("the same in `protocol` and `cluster.nodes`"));
    }
    if *spec.at >= scenario.duration() {
        let message = format!("`run.duration` is {}, so no time is left", scenario.duration());
        return Err(Problem::new(spec.at.span, message).help("both count from the start of the recordings"));
    }
    Ok(found)
}

/// Gives the nodes their recorded inputs before `limit`. Returns how many steps they have taken, and their commands.
fn replay<P: Subject>(
    description: &dyn Description<P>,
    timeline: &mut Timeline<P>,
    replaying: &mut Replaying<P>,
    limit: Time,
    changes: Option<&Node>,
    watch: &mut dyn Watch<P>,
) -> Result<(u64, Earlier), String> {
    // A recording does not say when its node was killed. That was before its next timer fired.
    let mut killed: BTreeMap<NodeId, Time> = BTreeMap::new();
    let (mut steps, mut commands) = (0, Earlier::default());
    loop {
        let next = timeline.next(limit).map_err(|error| error.to_string())?;
        let now = next.as_ref().map_or(limit.min(timeline.end), |(at, ..)| *at);
        for (node, at) in killed.extract_if(.., |_, at| *at < now) {
            replaying.advance(at);
            replaying.end(node, watch);
        }
        replaying.advance(now);
        match next {
            None if timeline.unexplained() == 0 => return Ok((steps, commands)),
            None => {
                return Err(
                    "nodes have received what others have not sent: the recordings are not of one run".into(),
                );
            }
            Some((_, node, Recorded::Began(life, about, key))) => {
                killed.remove(&node);
                let ((config, old), (changed, new)) =
                    (configured(description, &about, None)?, configured(description, &about, changes)?);
                let config = changes.and_then(|_| P::config_for_copies(&config)).unwrap_or(config);
                let config = Arc::new(config);
                let changed = (old != new).then(|| Arc::new(changed));
                replaying.begin(node, RecordedLife { life, keys: Keys::new(key), config, changed }, watch);
            }
            Some((_, node, Recorded::Step(step, input))) => {
                if let Some((life, ordinal)) = step.origin {
                    watch.decoded(life, ordinal);
                }
                if let Input::Command { id, .. } = input {
                    commands.note(id);
                }
                replaying.program_version = step.program_version;
                if !timeline.check(
                    node,
                    &step,
                    replaying.step(node, (step.clocks, step.version), input, watch),
                ) {
                    return Err(format!(
                        "step {} of {node} has other effects than in its recording: `replay` shows them",
                        step.number
                    ));
                }
                replaying.carry_out(node, watch);
                steps += 1;
            }
            Some((_, node, Recorded::Durable(step))) => replaying.sync(node, step, watch),
            Some((_, node, Recorded::Ended(true))) => replaying.end(node, watch),
            Some((_, node, Recorded::Ended(false))) => {
                killed.extend(replaying.next_timer(node).map(|at| (node, at)))
            }
        }
    }
}

fn or_panic<T>(replayed: Result<Result<T, String>, String>) -> Result<T, String> {
    replayed.map_err(|message| format!("a recorded step panics: {message}"))?
}

/// Replays all recordings for a listener.
pub(crate) fn listen<P: Subject>(
    description: &dyn Description<P>,
    recordings: &Recordings,
    listener: &mut dyn Listener,
) -> Result<(), String> {
    replay_all(description, recordings, &mut Relay(listener))
}

fn replay_all<P: Subject>(
    description: &dyn Description<P>,
    recordings: &Recordings,
    watch: &mut dyn Watch<P>,
) -> Result<(), String> {
    let (mut timeline, (config, _)) =
        (open::<P>(recordings)?, configured(description, &recordings.about, None)?);
    let setup = Setup { nodes: recordings.nodes(), ..Setup::default() };
    let mut world = World::new(Arc::new(config), setup, JobRunner::none());
    world.set_policies(description.policies());
    let mut replaying = Replaying::new(world);
    or_panic(caught(|| replay(description, &mut timeline, &mut replaying, Time::MAX, None, watch))).map(drop)
}

/// Lets all runs begin at a moment of these recordings.
pub(crate) fn with_past<P: Subject>(
    mut prepared: PreparedRun<P>,
    recordings: &Recordings,
    at: Duration,
    changes: &Node,
) -> Result<PreparedRun<P>, String> {
    check_initial_log(&prepared, recordings)?;
    let mut outcomes = Outcomes::new(Time::ZERO + at..Time::ZERO + prepared.plan.duration);
    // If a later step cannot be replayed, the past is still good. The commands from there on have no replies to compare.
    let _ = replay_all(&*prepared.description, recordings, &mut outcomes);
    let config = Arc::get_mut(&mut prepared.config).expect("no run has begun");
    outcomes.jobs.iter().for_each(|done| P::recall_job(config, &done.job, &done.outcome, done.took));
    let (told, built) =
        or_panic(caught(|| build(&prepared, recordings, Time::ZERO + at, changes, outcomes)))?;
    let is_repeated = |seed: &u64| {
        let mut run = prepared.begin(*seed, Encoding::AsConfigured, &mut Options::default(), None);
        run.start(&mut None);
        run.until(told.at, &mut None);
        run.world.has_nodes_of(&built.world)
    };
    // A scenario without clients may repeat the past, but would leave out the later commands.
    let seed =
        if told.restarted.is_empty() && told.commands == 0 { recordings.about.simulated() } else { None };
    prepared.past = Some(match seed.filter(|seed| caught(|| is_repeated(seed)) == Ok(true)) {
        Some(seed) => Prefix { told: Past { is_repeated: true, ..told }, way: Way::Seed(seed) },
        None => Prefix { told, way: Way::Built(Mutex::new(built).into()) },
    });
    prepared.plan.warmup = prepared.plan.warmup.max(at);
    // Reports list the parameters.
    let is_open = |line: &&str| P::SECRET.is_none_or(|key| !line.starts_with(&format!("{key} = ")));
    prepared.parameters = prepared.parameters.lines().filter(is_open).collect::<Vec<_>>().join("\n");
    Ok(prepared)
}

/// Refuses workloads whose commands would find nothing: the recordings decide what is on the disks.
fn check_initial_log<P: Subject>(prepared: &PreparedRun<P>, recordings: &Recordings) -> Result<(), String> {
    struct Starts<'a, P: Subject> {
        needed: &'a [P::Record],
        is_found: bool,
    }
    impl<P: Subject> Watch<P> for Starts<'_, P> {
        fn step(&mut self, _: &World<P>, _: NodeId, input: &InputOf<P>) {
            self.is_found |= matches!(input, Input::Start { log } if log.starts_with(self.needed));
        }
    }
    let mut starts = Starts { needed: prepared.initial_log(), is_found: false };
    if starts.needed.is_empty() {
        return Ok(());
    }
    // The caller reports a step that cannot be replayed, if it matters.
    let _ = replay_all(&*prepared.description, recordings, &mut starts);
    if starts.is_found {
        return Ok(());
    }
    Err("the workloads need data that nodes start with, but the recorded nodes started without it: use the workloads of the \
         recorded run, or ones that create their data by commands"
        .into())
}

/// Refuses a moment at which the state of a node is unknown because of `record_max`.
fn check_complete<P: Subject>(timeline: &Timeline<P>, at: Time) -> Result<(), String> {
    let complete = timeline.complete_span();
    if complete.is_empty() {
        return Err("because of `record_max`, no moment is in the recordings of all nodes".into());
    }
    if at > complete.end {
        let end = Duration::from_millis(complete.end.since(Time::ZERO).as_millis());
        return Err(format!("a recording has reached `record_max` after {end}: choose a moment up to that"));
    }
    if at > Time::ZERO && at <= complete.start {
        let start = Duration::from_millis(complete.start.since(Time::ZERO).as_millis() + 1);
        return Err(format!("`record_max` has removed lives before {start}: choose a moment from that on"));
    }
    Ok(())
}

/// The world at this moment, with all that is under way, and its observer.
fn build<P: Subject>(
    prepared: &PreparedRun<P>,
    recordings: &Recordings,
    at: Time,
    changes: &Node,
    mut outcomes: Outcomes<P>,
) -> Result<(Past, Built<P>), String> {
    let mut timeline = open::<P>(recordings)?;
    check_complete(&timeline, at)?;
    if at > timeline.end || at == Time::ZERO {
        let length = Duration::from_millis(timeline.end.since(Time::ZERO).as_millis());
        return Err(format!("the recordings last {length}: choose a moment above 0s and up to that"));
    }
    let run = prepared.begin(
        0,
        Encoding::AsConfigured,
        &mut Options { faults: Some(Vec::new()), ..Options::default() },
        None,
    );
    let (mut replaying, mut observer) = (Replaying::new(run.world), run.observer);
    (observer.clients, observer.is_in_past) = (None, true);
    let (steps, mut commands) =
        replay(&*prepared.description, &mut timeline, &mut replaying, at, Some(changes), &mut observer)?;
    (observer.is_in_past, commands.is_simulated) = (false, recordings.about.simulated().is_some());
    let first = std::mem::take(&mut observer.findings.violations).into_iter().next();
    observer.findings.violated.clear();
    let restarts = later(prepared, &mut timeline, &mut replaying, &mut outcomes)?;
    let has_older_data = replaying.has_older_data();
    let (mut world, restarted) = replaying.finish();
    if prepared.plan.clients.is_empty() && prepared.plan.script.command.is_empty() {
        let later = LaterCommands::new(outcomes.commands.into_values().collect(), &mut world);
        observer.recorded.extend(later.open());
        observer.later = Some(later.into());
    }
    let nodes = (0..world.nodes()).map(NodeId);
    let told = Past {
        at,
        steps,
        is_repeated: false,
        is_simulated: commands.is_simulated,
        has_earlier_faults: Schedule::new(prepared.plan.generators.clone(), world.keys()).next() < at,
        unrecorded: nodes.clone().filter(|node| !recordings.folders.contains_key(node)).collect(),
        commands: observer.later.as_ref().map_or(0, |later| later.count_from(at)),
        down: nodes.filter(|node| !View::is_up(&world, *node)).collect(),
        restarted,
        has_older_data,
        violation: first.map(|it| format!("{} at {}: {}", it.check, it.at.since(Time::ZERO), it.message)),
    };
    Ok((told, Built { world, observer, commands, restarts }))
}

/// Reads on, for the messages that are under way and for all else that every future inherits. Returns when the
/// nodes that are down start again.
fn later<P: Subject>(
    prepared: &PreparedRun<P>,
    timeline: &mut Timeline<P>,
    replaying: &mut Replaying<P>,
    outcomes: &mut Outcomes<P>,
) -> Result<BTreeMap<NodeId, Time>, String> {
    let (end, arrivals_end) = (Time::ZERO + prepared.plan.duration, replaying.world().now() + UNDER_WAY_MAX);
    let mut restarts = BTreeMap::new();
    while let Some((at, node, entry)) = timeline.next(end.max(arrivals_end)).map_err(|it| it.to_string())? {
        match entry {
            Recorded::Began(..) if !View::is_up(replaying.world(), node) => {
                _ = restarts.entry(node).or_insert(at)
            }
            Recorded::Step(_, Input::Members(members)) => replaying.expect_members(node, members),
            Recorded::Step(_, Input::Command { id, command }) => outcomes.add(at, node, id, command),
            Recorded::Step(Step { origin: Some(origin), .. }, input) if at < arrivals_end => {
                replaying.expect(at, node, origin, input);
            }
            _ => {}
        }
    }
    Ok(restarts)
}
