//! `seedbed whatif`: other futures from a moment of recordings.

use std::io::{Write, stderr};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Error};
use clap::Args;
use seedbed_contract::settings::{Setting, Value};
use seedbed_contract::{Duration, NodeId};
use seedbed_framework::commands::folder::{RESULTS, free};
use seedbed_framework::commands::hunt::duration;
use seedbed_framework::commands::run::{JOBS_MAX, Run};
use seedbed_runner::execution::past::Past;
use seedbed_runner::experiment::copy::COPY;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;
use seedbed_transport::recording::Recordings;

use super::{Done, assignment, program};

/// Simulate other futures from a moment of a recorded cluster.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed whatif .seedbed/elections --at 12s --seeds 100
  seedbed whatif recordings/ --at 12s --set params.timeout_max=1s
  seedbed whatif recordings/ --at 12s --set 'fault=[{kind=\"crash\",target=\"leader\",at=\"13s\"}]'")]
pub(super) struct Whatif {
    /// The recordings are in or below this folder.
    #[arg(value_name = "FOLDER")]
    recordings: PathBuf,
    /// The moment, counted from the start of the recordings.
    #[arg(long, value_name = "TIME", value_parser = duration)]
    at: Duration,
    /// How long each future lasts. Default: 30s, or up to the end of the scenario if there is one.
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    length: Option<Duration>,
    /// Set a key of the scenario, such as `params.heartbeat` or `network.latency`.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
    /// The seeds of the futures: N for the seeds 0 to N-1, or A..B for the seeds A to B-1.
    #[arg(long, value_name = "N|A..B", default_value = "10")]
    seeds: Seeds,
    /// A scenario with the network, faults, clients, checks and sweep of the futures. Default: that of a recorded run, or else
    /// one with the recorded delays and commands.
    #[arg(long, value_name = "FILE")]
    scenario: Option<PathBuf>,
    /// The service whose recordings are used, in the folder of a cloud.
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Number of runs at the same time. Default: one per core.
    #[arg(long, value_name = "J", value_parser = clap::value_parser!(u16).range(1..=JOBS_MAX))]
    jobs: Option<u16>,
    /// Folder for the results. Default: results/whatif/TIME.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

const LENGTH: Duration = Duration::from_secs(30);
/// The delay of messages if the recordings have none.
const DELAY: Duration = Duration::from_millis(1);

fn quoted(text: impl ToString) -> String {
    Value::Text(text.to_string()).to_string()
}

impl Whatif {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let recordings = crate::recorded::find_in(&self.recordings, self.service.as_deref(), registry)?;
        super::recorded::note_gaps(&recordings)?;
        let folder = self.recordings.canonicalize().context("cannot find the recordings")?;
        let out =
            self.out.clone().unwrap_or_else(|| free(&Path::new(RESULTS).join("whatif"), SystemTime::now()));
        let file =
            self.scenario.clone().or_else(|| Some(self.recordings.join(COPY)).filter(|copy| copy.is_file()));
        let mut source = match &file {
            Some(file) => Source::open(file)?,
            None => {
                Source::of(Document::parse("whatif", &measured(&recordings, registry)?)?, Path::new("whatif"))
            }
        };
        source.simulate();
        let length = self.length.or(file.is_none().then_some(LENGTH));
        let sets = [
            ("past.recordings", Some(quoted(folder.display()))),
            ("past.at", Some(self.at.to_string())),
            ("past.service", self.service.as_ref().map(quoted)),
            ("run.duration", length.map(|length| (self.at + length).to_string())),
        ];
        let sets = sets.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?)));
        let request = Request {
            sets: sets.chain(self.set.clone()).collect(),
            seeds: Some(self.seeds.clone()),
            program: program(),
            file: Some(out.join(COPY)),
            ..Request::default()
        };
        let mut experiment = Experiment::read(&source, registry, request)?;
        let mut said: Vec<String> =
            experiment.points.iter().filter_map(|point| point.ready.past().map(describe)).collect();
        said.dedup();
        // Nobody may be listening.
        let _ = write!(stderr(), "{}", said.concat());
        Run::loaded(&mut experiment, self.jobs, out)
    }
}

/// A scenario for the recorded cluster, with the delays that its messages had.
fn measured(recordings: &Recordings, registry: &Registry) -> anyhow::Result<String> {
    let delays =
        super::recorded::protocol(&recordings.about, registry)?.delays(recordings).map_err(Error::msg)?;
    let (from, to) = delays.unwrap_or((DELAY, DELAY));
    let (from, to) = (from.as_nanos() / 1000 + 1, to.as_nanos() / 1000 + 2);
    let policy = crate::recorded::policies::spec(&recordings.about).map_err(Error::msg)?;
    let policy = policy.write().map_or_else(String::new, |table| format!("policy = {table}\n"));
    Ok(format!(
        "title = \"Futures of a recorded cluster\"
protocol = {}
cluster.nodes = {}
# The middle half of the recorded delays.
network.latency = {{ distribution = \"uniform\", from = \"{from}us\", to = \"{to}us\" }}
network.hints = \"1ms\"
disk.sync = \"1ms\"
{policy}",
        quoted(&recordings.about.protocol),
        recordings.nodes()
    ))
}

fn describe(past: &Past) -> String {
    let list = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
    let mut text = format!("{} recorded steps lead to {}\n", past.steps, past.at.since(Default::default()));
    let notes = [
        past.is_repeated
            .then(|| "the scenario gives the same steps, so its faults and clients continue".to_owned()),
        (past.is_simulated && !past.is_repeated).then(|| "the scenario gives another past, so the world is built from the recordings".to_owned()),
        (past.has_earlier_faults && !past.is_repeated).then(|| "faults that begin before that moment are left out: times count from the start of the recordings".to_owned()),
        (!past.unrecorded.is_empty()).then(|| format!("without recordings: {}", list(&past.unrecorded))),
        (past.commands > 0)
            .then(|| format!("every future gets the {} commands that were recorded later", past.commands)),
        (!past.down.is_empty()).then(|| format!("down at that moment: {}", list(&past.down))),
        (!past.restarted.is_empty())
            .then(|| format!("restarted to get the new parameters: {}", list(&past.restarted))),
        past.has_older_data.then(|| {
            "nodes began with older data, which the checks do not know: they may report false violations"
                .to_owned()
        }),
        past.violation.as_ref().map(|violation| format!("the past itself violates {violation}")),
    ];
    text.extend(notes.into_iter().flatten().map(|note| format!("note: {note}\n")));
    text
}
