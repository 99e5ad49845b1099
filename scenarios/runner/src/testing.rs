//! A tiny protocol for the unit tests of `hunt`, `explain` and `explore`. A real one would make their build much longer.
//!
//! Nodes collect numbered marks, and do only what commands tell them. So a test writes down its whole run.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::path::Path;
use std::sync::{Arc, LazyLock};

use seedbed_contract::{
    Check, Context, Duration, Findings, Input, InputOf, Never, NodeId, Observation, Probe, Protocol, Subject,
    View, Wire, settings,
};
use serde::{Deserialize, Serialize};

use crate::experiment::source::Source;
use crate::experiment::{Experiment, Request};
use crate::format::Document;
use crate::hunt::Target;
use crate::registry::Registry;

/// The name of the protocol's only check.
pub(crate) const CHECK: &str = "not-all-marks";

/// A scenario of three nodes that lasts a second. Messages take 1 ms, and syncs 10 ms.
///
/// It violates [`CHECK`] once all `forbidden` marks are reported, unless there are none. Each command comes with its time
/// in milliseconds and its node. `more` is added to the file.
pub(crate) fn target(forbidden: &[u32], commands: &[(u64, u32, Command)], more: &str) -> Target<'static> {
    static REGISTRY: LazyLock<Registry> = LazyLock::new(|| Registry::default().with::<Marks>("marks"));
    let mut text = format!(
        r#"protocol = "marks"
        params.forbidden = {forbidden:?}
        cluster.nodes = 3
        run.duration = "1s"
        network.latency = {{ distribution = "constant", value = "1ms" }}
        disk.sync = {{ distribution = "constant", value = "10ms" }}
        {more}
        "#
    );
    for (at, to, command) in commands {
        let json = serde_json::to_string(command).unwrap();
        text += &format!("[[command]]\nat = \"{at}ms\"\nto = {to}\nwhat = '{json}'\n");
    }
    let document = Document::parse("test.toml", &text).unwrap_or_else(|report| panic!("{report}"));
    let source = Source::of(document, Path::new("test.toml"));
    let experiment =
        Experiment::read(&source, &REGISTRY, Request::default()).unwrap_or_else(|report| panic!("{report}"));
    Target::new(&experiment, &experiment.points[0], &REGISTRY).unwrap()
}

settings! {
    /// The parameters of the protocol.
    pub struct Parameters {
        /// The marks that must not all be reported.
        pub forbidden: Vec<u32> = Vec::new();
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Command {
    /// The node takes the mark, and reports it in a notice.
    Take(u32),
    /// The node takes the mark without a notice.
    Hide(u32),
    /// The node takes the mark when a timer fires.
    TakeLater(u32),
    /// The node only writes the mark to its log. It takes it when it starts again.
    Write(u32),
    /// The node sends the mark at once. The receiver takes it.
    Tell {
        to: u32,
        mark: u32,
    },
    /// The node writes the mark, and sends it when that is synced.
    Promise {
        to: u32,
        mark: u32,
    },
    /// The node replies with the number of its marks.
    Count,
    /// The node replies with the time on its clock.
    ReadClock,
    Panic,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct Mark(u32);

impl Wire for Mark {}

#[derive(Clone, Default, Serialize)]
struct Marks {
    taken: BTreeSet<u32>,
}

impl Marks {
    fn take(&mut self, mark: u32, cx: &mut Context<'_, Self>) {
        self.taken.insert(mark);
        cx.notify(Mark(mark));
    }
}

impl Protocol for Marks {
    const VERSION: u16 = 1;
    type Config = Parameters;
    type Message = Mark;
    type Timer = u32;
    type Command = Command;
    type Reply = u64;
    type Record = u32;
    type Notice = Mark;
    type Job = Never;
    type Outcome = Never;

    fn boot(_: &Arc<Parameters>, _: NodeId) -> Self {
        Self::default()
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { log } => {
                for mark in log {
                    self.take(mark, cx);
                }
            }
            Input::Message { message: Mark(mark), .. } | Input::Timer { timer: mark } => self.take(mark, cx),
            Input::Command { id, command } => match command {
                Command::Take(mark) => self.take(mark, cx),
                Command::Hide(mark) => _ = self.taken.insert(mark),
                Command::TakeLater(mark) => cx.set(mark, Duration::from_millis(5)),
                Command::Write(mark) => cx.persist(mark),
                Command::Tell { to, mark } => cx.send_now(NodeId(to), Mark(mark)),
                Command::Promise { to, mark } => {
                    cx.persist(mark);
                    cx.send(NodeId(to), Mark(mark));
                }
                Command::Count => cx.reply_now(id, self.taken.len() as u64),
                Command::ReadClock => cx.reply_now(id, cx.now.0),
                Command::Panic => panic!("as told"),
            },
            _ => {}
        }
    }
}

impl Subject for Marks {
    type Settings = Parameters;
    type Load = ();
    type Probe = MarksProbe;
    const ABOUT: &'static str = "nodes collect marks";

    fn config(parameters: &Parameters, _: u32) -> Result<Parameters, String> {
        Ok(parameters.clone())
    }

    fn checks() -> Vec<Check> {
        vec![Check { name: CHECK, about: "one of the forbidden marks is never reported" }]
    }
}

#[derive(Clone)]
struct MarksProbe {
    forbidden: Vec<u32>,
    /// The first node that has reported each forbidden mark.
    reported: BTreeMap<u32, NodeId>,
}

impl Probe<Marks> for MarksProbe {
    fn new(parameters: &Parameters, _: u32) -> Self {
        Self { forbidden: parameters.forbidden.clone(), reported: BTreeMap::new() }
    }

    fn observe(&mut self, what: Observation<'_, Marks>, view: &dyn View<Marks>, findings: &mut Findings) {
        if let Observation::Notice { node, notice: Mark(mark) } = what
            && self.forbidden.contains(mark)
        {
            self.reported.entry(*mark).or_insert(node);
            if self.reported.len() == self.forbidden.len() {
                let nodes: Vec<_> = self.reported.values().map(NodeId::to_string).collect();
                findings.violation(CHECK, view.now(), || format!("reported by {}", nodes.join(", ")));
            }
        }
    }

    fn memory(&self, mut hasher: &mut dyn Hasher) {
        self.reported.hash(&mut hasher);
    }
}
