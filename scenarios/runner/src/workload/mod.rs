//! The clients of a run, and the histories of their operations.
//!
//! Later modules do not know which workload a scenario has. They ask `plan::WorkloadSpec` for its checks, metrics and faults, and
//! to shrink it. `WorkloadPlan` is its checked form, and `Workload` has the hooks of a run.

pub(crate) mod agenda;
pub mod client_target;
pub mod clients;
pub(crate) mod ended;
pub(crate) mod generators;
mod latencies;
pub mod later_commands;
pub mod maelstrom;
pub(crate) mod persistent;
mod preload;
pub(crate) mod recorder;
pub(crate) mod repeats;
pub(crate) mod sessions;

use seedbed_contract::ready::Judge;
use seedbed_contract::retries::Retries;
use seedbed_contract::settings::{Problem, Span};
use seedbed_contract::{Answer, CommandId, Findings, Keys, NodeId, Observation, Subject, Time, View};
use seedbed_sim::fault::Action;

use self::agenda::FIRST_ID;
use self::client_target::ClientTarget;
use self::clients::Clients;
use self::ended::{Ended, Exchange, note_miss, note_reply};
use self::generators::Generators;
use self::maelstrom::{MaelstromRun, Purpose, RequestId};
use self::recorder::Recorder;
use self::sessions::{News, Sessions};
use crate::common::description::Nature;
use crate::common::run_failure::RunFailure;
use crate::plan::{WorkloadKind, WorkloadPlan};

/// The workload of one run. It is an enum and not a trait object, because some hooks run at each event and must be inlined.
#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "a run has one, and reads its sessions at each event")]
pub(crate) enum Workload<P: Subject> {
    /// Any number of `[workload]` groups, with the operations of their stateful clients.
    Clients(Sessions<P>),
    Maelstrom(Box<MaelstromRun>),
}

/// What a run lends to its workload for one hook.
///
/// The workload cannot own `clients` and `recorder`: they are public fields of the observer, which drivers may replace.
pub(crate) struct Context<'a, P: Subject> {
    pub(crate) clients: &'a mut Option<Clients>,
    pub(crate) generators: &'a Generators<P>,
    pub(crate) recorder: &'a mut Option<Recorder<P>>,
    pub(crate) built_in_checks: &'a mut Judge,
    pub(crate) findings: &'a mut Findings,
}

impl<P: Subject> Workload<P> {
    /// Before the first moment of a run.
    pub(crate) fn new(plan: &WorkloadPlan, keys: &Keys, nature: Nature, retries: Retries<P>) -> Self {
        match plan {
            WorkloadPlan::Clients(_) => Self::Clients(Sessions::new(retries)),
            WorkloadPlan::Maelstrom(plan) => Self::Maelstrom(MaelstromRun::new(plan, keys, nature).into()),
        }
    }

    /// A hunt has added faults to the run, under which requests need not succeed.
    pub(crate) fn excuse_failures(&mut self) {
        match self {
            Self::Clients(_) => {}
            Self::Maelstrom(run) => run.excuse_failures(),
        }
    }

    /// When it acts next. `None` if the run has no clients.
    #[inline]
    pub(crate) fn next(&self, clients: Option<&Clients>) -> Option<Time> {
        match self {
            Self::Clients(sessions) => Some(clients?.next().min(sessions.next())),
            Self::Maelstrom(run) => Some(run.next()),
        }
    }

    /// Whether it must act before a `[[command]]` of the same moment.
    pub(crate) fn must_set_up(&self, now: Time) -> bool {
        match self {
            Self::Clients(_) => false,
            Self::Maelstrom(run) => run.must_set_up(now),
        }
    }

    /// Whether it lets the run end early, because its last request has ended.
    #[inline]
    pub(crate) fn is_over(&self) -> bool {
        match self {
            Self::Clients(_) => false,
            Self::Maelstrom(run) => run.is_over(),
        }
    }

    /// Whether its last requests come after the planned end of the run, if they have not ended by then.
    pub(crate) fn needs_overtime(&self) -> bool {
        matches!(self, Self::Maelstrom(run) if run.needs_overtime())
    }

    /// The overtime begins.
    pub(crate) fn end_figures(&mut self, now: Time) {
        if let Self::Maelstrom(run) = self {
            run.end_figures(now);
        }
    }

    /// A run without a healing goes into overtime.
    pub(crate) fn stop_clients(&mut self, now: Time) {
        if let Self::Maelstrom(run) = self {
            run.stop_clients(now);
        }
    }

    /// How long the overtime lasts, as far as is known now.
    pub(crate) fn overtime_until(&self, now: Time) -> Time {
        if let Self::Maelstrom(run) = self { run.overtime_until(now) } else { now }
    }

    /// The end of the time that charts of requests show, in a run that is over at `end`.
    pub(crate) fn end_of_load(&self, end: Time) -> Time {
        if let Self::Maelstrom(run) = self { run.end_of_load(end) } else { end }
    }

    /// A fault begins or ends.
    pub(crate) fn note_action(&mut self, action: &Action, now: Time) {
        if let Self::Maelstrom(run) = self {
            run.note_action(action, now);
        }
    }

    /// Does something that is due by now. Each group of clients has its own kind of commands among the `loads`.
    #[inline]
    pub(crate) fn act(&mut self, loads: &[P::Load], system: &mut dyn ClientTarget<P>, cx: Context<'_, P>) {
        match self {
            Self::Clients(sessions) => {
                let Some(clients) = cx.clients else { return };
                clients.act(loads, cx.generators, system, sessions, cx.recorder);
                for news in sessions.take_news() {
                    match news {
                        News::Claim(claim) => {
                            cx.built_in_checks.claim(None, claim, system.now(), cx.findings)
                        }
                        News::Withdrawn(id) => cx.built_in_checks.withdraw(id),
                    }
                }
            }
            Self::Maelstrom(run) => run.act_on(system, cx.findings),
        }
    }

    /// Whether a stateful client waits for the replies to this command. It takes any number of them.
    pub(crate) fn takes_all_replies(&self, id: CommandId) -> bool {
        match self {
            Self::Clients(sessions) => sessions.has_sent(id),
            Self::Maelstrom(_) => false,
        }
    }

    /// A node has answered a command.
    #[inline]
    pub(crate) fn replied(
        &mut self,
        keys: &Keys,
        id: CommandId,
        reply: &P::Reply,
        now: Time,
        cx: Context<'_, P>,
    ) {
        match (self, cx.clients) {
            (Self::Clients(sessions), Some(clients)) if sessions.has_sent(id) => {
                if let Some(recorder) = cx.recorder {
                    recorder.attempt_ended(id, Some(reply));
                }
                sessions.replied(clients, keys, id, reply, now);
            }
            (Self::Clients(sessions), clients) => {
                let arrival = clients.as_mut().and_then(|clients| {
                    let miss = sessions.miss(clients, id.0, reply);
                    let answer = if miss.is_some() { Answer::Failed } else { P::answer(reply) };
                    let arrival = clients.replied(keys, id, answer, now)?;
                    note_miss(clients, id.0, miss);
                    note_reply(clients, &mut sessions.exchanges, id.0, reply);
                    Some(arrival)
                });
                if let (Some(at), Some(recorder)) = (end_in_history(id, arrival, now), cx.recorder) {
                    recorder.answered(id, at, reply);
                }
            }
            (Self::Maelstrom(run), _) => run.hear_reply::<P>(id, reply, now, cx.findings),
        }
    }

    /// A command has found its node down.
    #[inline]
    pub(crate) fn refused(&mut self, keys: &Keys, id: CommandId, now: Time, cx: Context<'_, P>) {
        match (self, cx.clients) {
            (Self::Clients(sessions), Some(clients)) if sessions.has_sent(id) => {
                if let Some(recorder) = cx.recorder {
                    recorder.attempt_ended(id, None);
                }
                sessions.refused(clients, keys, id, now);
            }
            (Self::Clients(_), clients) => {
                let arrival = clients.as_mut().and_then(|clients| clients.refused(keys, id, now));
                if let (Some(at), Some(recorder)) = (end_in_history(id, arrival, now), cx.recorder) {
                    recorder.refused(id, at);
                }
            }
            (Self::Maelstrom(run), _) => run.refused(id, now, cx.findings),
        }
    }

    /// The request that a command is an attempt of.
    pub(crate) fn request_of(&self, id: CommandId) -> u64 {
        match self {
            Self::Clients(sessions) => sessions.operation_of(id).unwrap_or(id.0),
            Self::Maelstrom(_) => id.0,
        }
    }

    /// A Byzantine node answers a command. If its client believes a single reply, the history leaves the outcome open.
    #[cold]
    pub(crate) fn distrust(&self, id: CommandId, cx: Context<'_, P>) {
        // No other workload can be combined with Byzantine nodes.
        let Self::Clients(sessions) = self else { return };
        let Some(recorder) = cx.recorder else { return };
        match (sessions.operation_of(id), cx.clients) {
            (None, _) => recorder.gave_up(id),
            (Some(operation), Some(clients)) if clients.believes_one_reply(operation) => {
                recorder.gave_up(CommandId(operation));
            }
            (Some(_), _) => {}
        }
    }

    /// Shows it an event of the run.
    #[inline]
    pub(crate) fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>) {
        match self {
            Self::Clients(_) => {}
            Self::Maelstrom(run) => run.observe(what, view.now()),
        }
    }

    /// From now on, it keeps the command and the reply of each request of `[workload]` until these are taken.
    pub(crate) fn keep_exchanges(&mut self) {
        if let Self::Clients(sessions) = self {
            sessions.exchanges.get_or_insert_default();
        }
    }

    pub(crate) fn take_exchange(&mut self, request: CommandId) -> Option<Exchange<P>> {
        match self {
            Self::Clients(sessions) => sessions.exchanges.as_mut()?.remove(&request.0),
            Self::Maelstrom(_) => None,
        }
    }

    /// The next request whose outcome is certain. Maelstrom's workload keeps its history anyway, and has all of them at the end.
    #[inline]
    pub(crate) fn pop_ended(&mut self, clients: Option<&mut Clients>) -> Option<Ended> {
        match self {
            Self::Clients(_) => clients?.pop_ended(),
            Self::Maelstrom(run) => run.ended.pop_front(),
        }
    }

    /// The run is over, so the requests that are still open end as such.
    pub(crate) fn close_requests(&mut self, clients: Option<&mut Clients>, end: Time) {
        match (self, clients) {
            (Self::Clients(_), Some(clients)) => clients.close_requests(end),
            (Self::Clients(_), None) => {}
            (Self::Maelstrom(run), _) => run.close_requests(end),
        }
    }

    /// A node pauses or resumes.
    pub(crate) fn set_paused(&mut self, node: NodeId, is_paused: bool) {
        match self {
            Self::Clients(_) => {}
            Self::Maelstrom(run) => run.set_paused(node, is_paused),
        }
    }

    /// The warm-up is over: what was measured so far is left out.
    pub(crate) fn warm_up(&mut self, clients: Option<&mut Clients>, now: Time) {
        match (self, clients) {
            (Self::Clients(_), Some(clients)) => clients.warm_up(),
            (Self::Clients(_), None) => {}
            (Self::Maelstrom(run), _) => run.warm_up(now),
        }
    }

    /// Measures and judges the run. `open` names the metric that counts open requests. A failure says why there is no verdict.
    pub(crate) fn finish(self, end: Time, open: &'static str, cx: Context<'_, P>) -> Option<RunFailure> {
        match self {
            Self::Clients(_) => {
                if let Some(clients) = cx.clients.take() {
                    clients.finish(end, open, cx.findings);
                }
                cx.recorder.take()?.finish(cx.findings)
            }
            Self::Maelstrom(run) => run.finish(end, open, cx.findings),
        }
    }
}

/// An operation ends when its result arrives at its client. A `[[command]]` has no client, and ends at once.
#[inline]
fn end_in_history(id: CommandId, arrival: Option<Time>, now: Time) -> Option<Time> {
    arrival.or((id.0 >= FIRST_ID).then_some(now))
}

impl WorkloadPlan {
    /// Refuses a protocol that the workload cannot drive. `protocol` is where the scenario names it.
    pub(crate) fn fits<P: Subject>(&self, nature: Nature, protocol: Span) -> Result<(), Problem> {
        match self {
            Self::Clients(_) => refuse_programs(nature, protocol),
            Self::Maelstrom(plan) => plan.fits::<P>(),
        }
    }
}

fn refuse_programs(nature: Nature, protocol: Span) -> Result<(), Problem> {
    if matches!(nature, Nature::Values | Nature::Servers) {
        return Ok(());
    }
    let problem = Problem::new(protocol, "a program gets its requests and services from `[maelstrom]`");
    Err(problem.help("add that table, with a key such as `workload = \"echo\"`"))
}

impl WorkloadKind {
    /// Whether the workload sends this command even without clients. A shrunk scenario does not write it out.
    pub(crate) fn is_automatic(self, id: CommandId) -> bool {
        match self {
            Self::None | Self::Clients => false,
            Self::Maelstrom => RequestId::is_automatic(id),
        }
    }

    /// Whether this command sets up a node that has started.
    pub(crate) fn is_setup(self, id: CommandId) -> bool {
        match self {
            Self::None | Self::Clients => false,
            Self::Maelstrom => RequestId::of(id).purpose == Purpose::Setup,
        }
    }
}
