//! The protocol `program` as a kind of opaque node.

use std::hash::Hasher;
use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{self, Node, Problem, Problems, Setting, Shape, Span, Spanned, Value};
use seedbed_contract::{
    Duration, FaultKind, Findings, NodeId, Observation, Time, View, choice, unknown_condition,
};
use seedbed_library::library::Description;
use seedbed_library::opaque::{Commands, Configured, Definition, Instance, Onlooker, Opaque};
use seedbed_runner::common::description::Nature;
use seedbed_runner::workload::maelstrom::with_history;

use crate::launch::Launch;
use crate::logs::Logs;
use crate::node::ProgramNode;
use crate::{folders, process, wire};

seedbed_contract::settings! {
    /// The program of each node.
    pub(crate) struct Params {
        /// The executable file, relative to the scenario's folder. A name without a slash may also be in `PATH`.
        pub bin: Spanned<String>, in 1..=4096;
        /// Its arguments. One that names a file beside the scenario becomes an absolute path.
        pub args: Vec<String> = Vec::new(), in 0..=1000;
        /// Further variables of its environment, each as `NAME=VALUE`.
        pub env: Vec<Spanned<String>> = Vec::new(), in 0..=1000;
        /// How its time passes.
        pub pace: Pace = Pace::Virtual;
        /// The programs start about so far apart, each at a seeded moment, so that no two read the same time. Default: all at once.
        pub start_gap: Option<Duration> = None, in Duration::ZERO..=Duration::from_secs(1);
    }
}

choice! {
    /// How the time of a program passes.
    pub(crate) enum Pace {
        /// A tracer answers its clocks and its random draws, so runs repeat. That needs Linux on x86-64.
        Virtual,
        /// It runs freely, in real time. No run repeats.
        Real,
    }
}

/// The faults that a hunt adds, unless the scenario names others. Faults of disks would not reach the files of a program.
const FAULTS: &[FaultKind] = &[
    FaultKind::Crash,
    FaultKind::Pause,
    FaultKind::Partition,
    FaultKind::Cut,
    FaultKind::Lossy,
    FaultKind::Slow,
];

pub(crate) struct Programs {
    pub(crate) logs: Option<Arc<Logs>>,
}

impl Definition for Programs {
    fn description(&self) -> Description {
        Description::new("any program that exchanges the JSON lines of Maelstrom, in virtual time")
            .bears(FAULTS)
    }

    fn params(&self) -> Shape {
        Params::shape()
    }

    fn configure(&self, node: &Node) -> Result<Arc<dyn Configured>, Problems> {
        let params: Params = settings::read(node)?;
        if params.pace == Pace::Virtual && !process::HAS_TRACER {
            let problem = Problem::new(params.bin.span, "virtual time needs Linux on x86-64");
            return Err(problem
                .help("run the program in real time: `--pace real`, or `params.pace = \"real\"`")
                .into());
        }
        Ok(Arc::new(Setup { params, launch: None, logs: self.logs.clone() }))
    }

    fn describe_message(&self, bytes: &[u8]) -> String {
        wire::describe(bytes)
    }

    fn describe_record(&self, _: &[u8]) -> String {
        "its folder".into()
    }

    fn language(&self) -> Option<&'static str> {
        Some("Maelstrom")
    }

    fn load(&self) -> Option<Shape> {
        Some(<()>::shape())
    }

    fn read_load(&self, command: Option<&Node>) -> Option<Result<Arc<dyn Commands>, Problems>> {
        let span = command.map_or_else(Span::default, |command| command.span);
        Some(Err(Problem::new(
            span,
            "a program gets its requests from `[maelstrom]`, and not from `[workload]`",
        )
        .into()))
    }

    fn around_run(&self, _: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        match &self.logs {
            Some(logs) => folders::around_run(&mut || logs.set_history(with_history(run))),
            None => folders::around_run(run),
        }
    }
}

/// A program with the parameters of a scenario.
struct Setup {
    params: Params,
    /// `None` until its files are found.
    launch: Option<Arc<Launch>>,
    logs: Option<Arc<Logs>>,
}

impl Configured for Setup {
    fn instance(&self) -> Box<dyn Instance + Send> {
        let launch = self.launch.clone().expect("a scenario finds its files before it runs");
        Box::new(ProgramNode::new(launch, self.logs.clone()))
    }

    fn written(&self) -> Option<Value> {
        self.params.write()
    }

    fn with_files(&self, files: &dyn Files, problems: &mut Problems) -> Option<Arc<dyn Configured>> {
        let launch = Launch::of(&self.params, files).map_err(|problem| problems.push(problem)).ok()?;
        Some(Arc::new(Self {
            params: self.params.clone(),
            launch: Some(launch.into()),
            logs: self.logs.clone(),
        }))
    }

    fn nature(&self) -> Nature {
        match self.params.pace {
            Pace::Virtual => Nature::Processes,
            Pace::Real => Nature::RealTimeProcesses,
        }
    }

    fn onlooker(&self, _: u32) -> Option<Box<dyn Onlooker>> {
        Some(Box::new(Silence { last_start: Time::ZERO }))
    }
}

/// A run may end before a node's wait for `init_ok` does. This reports such a node, which would else look only slow.
#[derive(Clone, Copy)]
struct Silence {
    /// When a node has started last.
    last_start: Time,
}

/// Minimum time since the last start of a node before silence is judged.
const SILENCE_MIN: Duration = Duration::from_millis(500);

impl Onlooker for Silence {
    fn observe(&mut self, what: &Observation<'_, Opaque>, view: &dyn View<Opaque>, _: &mut Findings) {
        match what {
            Observation::Up { .. } => self.last_start = view.now(),
            Observation::End
                if view.now().since(self.last_start) >= SILENCE_MIN && view.faults().is_empty() =>
            {
                let instances =
                    (0..view.nodes()).filter_map(|node| view.state(NodeId(node))?.instance()?.as_any());
                instances
                    .filter_map(|it| it.downcast_ref::<ProgramNode>())
                    .for_each(ProgramNode::demand_init);
            }
            _ => {}
        }
    }

    fn holds(&self, condition: &str, _: &dyn View<Opaque>) -> bool {
        unknown_condition(condition)
    }

    fn memory(&self, _: &mut dyn Hasher) {}

    fn copy(&self) -> Box<dyn Onlooker> {
        Box::new(*self)
    }
}
