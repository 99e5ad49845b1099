//! The steps and faults of a run, each message joined with its sending.

use std::ops::Range;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, NodeId};
use serde::{Deserialize, Serialize};

use super::causes::{self, Roots};
use super::event::{Event, Sort};
use super::story::{self, Sentence};
use super::tracer::{Exchange, Tracer};
use super::twins::Twins;
use super::{names, routine};
use crate::execution::prepared_run::Encoding;
use crate::hunt::{Case, Failure};
use crate::plan::WorkloadKind;

/// Maximum number of events that a trace holds in full: those up to the violation.
pub const EVENTS_MAX: usize = 10_000;
pub(super) const MARKS_MAX: usize = 20_000_000;
const NODES_MAX: u32 = 1000;
pub(super) const FORMAT: u32 = 1;

/// A run, as `seedbed explain --trace` saves it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Trace {
    pub(super) format: u32,
    pub(super) nodes: Vec<String>,
    /// The violated check, in words.
    pub violation: Option<String>,
    /// Whether it is of recordings, in which no check is judged.
    #[serde(skip)]
    is_recorded: bool,
    /// A hash of each event of the whole run, with the state after it.
    pub(super) marks: Vec<u32>,
    /// The gist of each event of the whole run. An event that the engines need not have in common has none.
    #[serde(skip)]
    pub(super) gists: Vec<Option<Gist>>,
    /// The number of events that came before `events`.
    pub(super) first: usize,
    pub(super) events: Vec<Event>,
    /// The number, in the whole run, of the event that shows the violation best.
    #[serde(default)]
    pub(super) focus: Option<usize>,
    #[serde(default)]
    pub(super) story: Vec<Sentence>,
    #[serde(default)]
    pub(super) healing: Option<Healing>,
    /// Whether its nodes are programs, whose state is the standard error of their last step.
    #[serde(default)]
    pub(super) has_programs: bool,
    /// A clause for each check of which the run says nothing.
    #[serde(default)]
    gaps: Vec<String>,
}

/// The moment at which a run heals. It is not an event, so that the marks of older traces stay comparable.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Healing {
    /// In nanoseconds.
    pub(super) at: u64,
    /// The number, in the whole run, of the first event after it.
    pub(super) before: usize,
}

/// What an event has in common on all engines.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gist {
    pub(super) node: usize,
    /// A hash of the sender, the input and the effects. It leaves out times and states.
    pub(super) hash: u32,
}

impl Trace {
    /// Runs the case up to the violation that [`Case::failure`] returns.
    pub(super) fn window(case: &Case, window: Range<usize>) -> Result<Self, String> {
        let (cluster, first) = (&case.scenario.cluster, window.start);
        if cluster.nodes > NODES_MAX {
            return Err(format!("a trace holds at most {NODES_MAX} nodes: lower `cluster.nodes`"));
        }
        let listen = |case: &Case| case.listen(Some(Tracer::new(window.clone())), Encoding::Always);
        let ran = listen(case);
        let hidden = case.past_unnamed(&ran.failures).map(|case| listen(&case));
        let ran = hidden.filter(|hidden| !hidden.failures.is_empty()).unwrap_or(ran);
        ran.failures.iter().try_for_each(Failure::ensure_verdict)?;
        let mut tracer = ran.listener.ok_or("a step does not return: `seedbed replay` prints its input")?;
        if tracer.trace.marks.len() >= MARKS_MAX {
            return Err(format!("a trace holds at most {MARKS_MAX} events: shorten `run.duration`"));
        }
        if ran.failures.is_empty()
            && let Some(failure) = case.failure()
        {
            failure.ensure_verdict()?;
            return Err("the run fails only if its messages are not encoded, or is not deterministic: try `--set run.wire=true`".into());
        }
        let last_output = ran.failures.iter().map(|it| &it.last_output[..]).find(|lines| !lines.is_empty());
        tracer.end(
            ran.failures.first().is_some_and(|failure| !failure.is_late),
            last_output.unwrap_or_default(),
        );
        let twins = Twins::new(cluster.nodes, &tracer.twinned);
        let nodes = (0..twins.numbers()).map(|node| cluster.name(NodeId(node))).collect();
        let mut trace = Self {
            format: FORMAT,
            nodes,
            first,
            violation: ran.failures.first().map(Failure::to_string),
            has_programs: case.has_programs(),
            gaps: case.gaps(&ran.reach),
            ..tracer.trace
        };
        trace.mark_setup(case.scenario.workload_spec().kind(), &tracer.exchanges);
        for timer in trace.events.iter_mut().filter(|event| event.sort == Sort::Timer) {
            timer.is_internal = trace.has_programs;
        }
        routine::mark(&mut trace.events);
        if !case.strategy.has_telling_inputs {
            routine::mark_acknowledgements(&mut trace.events);
        }
        if let Some(failure) = ran.failures.first() {
            let roots = Roots::of(failure, &trace, &tracer.exchanges);
            let causes = causes::mark(&mut trace, &roots);
            trace.focus = roots.focus;
            trace.story = story::tell(&trace, causes, &tracer.entries, failure);
        }
        names::name_nodes(&mut trace);
        twins.relabel(&mut trace);
        Ok(trace)
    }

    /// Marks the requests with which the workload sets up the nodes.
    fn mark_setup(&mut self, workload: WorkloadKind, exchanges: &OrderedMap<CommandId, Exchange>) {
        for (&id, exchange) in exchanges {
            if let Some(event) =
                exchange.arrival.checked_sub(self.first).and_then(|index| self.events.get_mut(index))
            {
                event.is_internal |= workload.is_setup(id);
            }
        }
    }

    /// Replays the recordings of a cluster.
    pub(super) fn recorded(run: &dyn super::RecordedRun, window: Range<usize>) -> Result<Self, String> {
        let (first, mut tracer) = (window.start, Tracer::new(window));
        run.replay(&mut tracer)?;
        if tracer.trace.marks.len() >= MARKS_MAX {
            return Err(format!("a trace holds at most {MARKS_MAX} events"));
        }
        let nodes = (0..run.nodes()).map(|node| NodeId(node).to_string()).collect();
        let mut trace = Self { format: FORMAT, nodes, first, is_recorded: true, ..tracer.trace };
        routine::mark(&mut trace.events);
        Ok(trace)
    }

    /// The incident in at most ten sentences. A run without a violation has none.
    pub fn story(&self) -> impl Iterator<Item = &str> {
        self.story.iter().map(|sentence| sentence.text.as_str())
    }

    /// The share of its events that are marked as causes.
    #[must_use]
    pub fn marked_share(&self) -> f64 {
        self.events.iter().filter(|event| event.is_cause).count() as f64 / self.events.len().max(1) as f64
    }

    /// The title of its page.
    pub(super) fn headline(&self) -> String {
        match &self.violation {
            Some(violation) => format!("Violates {violation}"),
            None if self.is_recorded => "A recorded run, in which no check is judged".into(),
            None if self.gaps.is_empty() => "No violation".into(),
            None => "Not all checks are judged".into(),
        }
    }

    /// How many events it has, in words.
    #[must_use]
    pub fn summary(&self) -> String {
        let last = match self.events.len() {
            all if all == self.marks.len() => String::new(),
            shown if self.first + shown == self.marks.len() => format!("the last {shown} of "),
            shown => format!("{shown} of "),
        };
        let causes = self.events.iter().filter(|event| event.is_cause).count();
        let verdict = if self.violation.is_some() {
            format!("{causes} of them {} to the violation", if causes == 1 { "leads" } else { "lead" })
        } else if self.is_recorded {
            "as recorded".into()
        } else if self.gaps.is_empty() {
            "every check holds".into()
        } else {
            format!("no violation, but {}", self.gaps.join("; "))
        };
        format!("{last}{} events, {verdict}", self.marks.len())
    }
}
