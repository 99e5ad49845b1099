//! Commands of users: the submission and cancellation of tasks.

use std::borrow::Cow;

use seedbed_contract::CommandId;
use seedbed_contract::ordered::OrderedSet;

use super::cascade::Cascade;
use super::rerun::Rerun;
use super::stage::TaskStage;
use crate::dag::{self, Edge, TaskGraph};
use crate::hub::builtin::queue::Requirements;
use crate::hub::data::files::Inputs;
use crate::hub::entry::{Event, Output, Reply, RequestError, Spec, TaskId, UserId};
use crate::hub::planning::plan::PendingPlan;
use crate::hub::planning::workers::SubmittedTasks;
use crate::hub::state::Task;
use crate::hub::state::profile::Profile;
use crate::hub::{Rules, Transition};

impl Requirements {
    pub(in crate::hub) fn of(spec: &Spec, profile: Option<&Profile>) -> Self {
        let spans = profile.is_some_and(|profile| profile.spans);
        Self { needs: spec.needs.clone(), trust: spec.trust, spans }
    }
}

/// The number of tasks that one step creates or queues. Either takes about a microsecond for each task.
pub(in crate::hub) const TASKS_PER_STEP: usize = 256;

#[derive(Clone, Copy)]
pub(in crate::hub) struct Submission<'a> {
    command: CommandId,
    pub(in crate::hub) keeps_job: bool,
    user: UserId,
    kind: Kind<'a>,
    pub(in crate::hub) tasks: &'a [Spec],
    edges: &'a [Edge],
    profiles: &'a [Profile],
    inputs: Option<&'a Inputs>,
}

#[derive(Clone, Copy)]
enum Kind<'a> {
    Plain,
    /// If the user has submitted these tasks under this key before, the reply is the earlier one.
    Keyed(&'a str),
    Rerun(&'a Rerun),
}

impl<'a> Submission<'a> {
    pub(in crate::hub) fn from_event(event: &'a Event) -> Option<Self> {
        let of = |&command, &keeps_job, &user, kind, tasks, edges| Self {
            command,
            keeps_job,
            user,
            kind,
            tasks,
            edges,
            profiles: &[],
            inputs: None,
        };
        Some(match event {
            Event::Submit { command, keeps_job, user, tasks, edges } => {
                of(command, keeps_job, user, Kind::Plain, tasks, edges)
            }
            Event::SubmitOnce { command, keeps_job, user, key, tasks, edges } => {
                of(command, keeps_job, user, Kind::Keyed(key), tasks, edges)
            }
            Event::Rerun { command, keeps_job, user, rerun } => {
                of(command, keeps_job, user, Kind::Rerun(rerun), &rerun.tasks, &rerun.edges)
            }
            Event::SubmitProfiled { command, keeps_job, user, tasks, edges, profiles, inputs } => Self {
                profiles,
                inputs: inputs.as_deref(),
                ..of(command, keeps_job, user, Kind::Plain, tasks, edges)
            },
            _ => return None,
        })
    }

    /// Before version 7 of the decisions, a rerun is only a submission with a key.
    fn key(self) -> Option<Cow<'a, str>> {
        match self.kind {
            Kind::Plain => None,
            Kind::Keyed(key) => Some(key.into()),
            Kind::Rerun(rerun) => Some(rerun.key().into()),
        }
    }

    /// The failed tasks that the submission runs again.
    fn predecessors(self, rules: &Rules) -> Option<Vec<TaskId>> {
        let Kind::Rerun(Rerun { failed, .. }) = self.kind else { return None };
        (rules.tracks_incidents() && failed.len() == self.tasks.len())
            .then(|| failed.iter().map(|it| it.task).collect())
    }

    /// Whether the submission is so large that each phase takes a step of its own.
    pub(in crate::hub) const fn is_large(self) -> bool {
        self.tasks.len() > TASKS_PER_STEP || self.edges.len() > 4 * TASKS_PER_STEP
    }
}

#[derive(Clone, Debug)]
pub(in crate::hub) enum SubmitPhase {
    Admit,
    /// Creates the tasks from this index on.
    Create(TaskGraph, usize),
    Accept(TaskGraph),
    Plan(Box<PendingPlan>),
    /// Queues the tasks from this number on.
    Queue(u64),
    Done,
}

impl Transition<'_> {
    /// Runs one phase of a submission, and returns the next. A submission accepts all of its tasks, or none.
    pub(in crate::hub) fn continue_submission(
        &mut self,
        submission: Submission<'_>,
        phase: SubmitPhase,
    ) -> SubmitPhase {
        let Submission { command, keeps_job, user, tasks, edges, profiles, inputs, .. } = submission;
        let holders = inputs.map(|inputs| &inputs.holders);
        let (first, count) = (TaskId(self.state.next_task), tasks.len() as u32);
        match phase {
            SubmitPhase::Admit => {
                if let Some(failed) = submission.predecessors(self.rules)
                    && let Some(reply) = self.refused_or_repeated_rerun_reply(user, &failed)
                {
                    self.outputs.push(Output::Reply { command, reply });
                    return SubmitPhase::Done;
                }
                let reply = match submission
                    .key()
                    .map_or(Ok(None), |key| self.state.submissions.find(user, &key, (tasks, edges)))
                {
                    Ok(Some((first, count))) => Reply::Submitted { first, count },
                    earlier => match earlier.and_then(|_| self.validate_submission(tasks, edges, profiles)) {
                        Ok(graph) => return SubmitPhase::Create(graph, 0),
                        Err(refusal) => Reply::Refused(refusal),
                    },
                };
                self.outputs.push(Output::Reply { command, reply });
                SubmitPhase::Done
            }
            SubmitPhase::Create(graph, from) => {
                self.create_tasks(submission, &graph, from);
                if from + TASKS_PER_STEP < tasks.len() {
                    SubmitPhase::Create(graph, from + TASKS_PER_STEP)
                } else {
                    SubmitPhase::Accept(graph)
                }
            }
            SubmitPhase::Accept(graph) => {
                self.state.next_task += u64::from(count);
                self.state.open += count;
                if self.rules.sends_ahead() || keeps_job || self.rules.topology.keeps_unsaved_jobs {
                    self.state.jobs.add(first, count, holders.cloned());
                }
                let topology = &self.rules.topology;
                let has_places = !edges.is_empty() || inputs.is_some();
                if topology.moves_data && (self.rules.tracks_data() || keeps_job) && has_places && count > 0 {
                    let files = inputs.and_then(|inputs| inputs.files.clone());
                    let files = files.filter(|files| topology.has_named_files && files.fit(tasks.len()));
                    self.state.add_to_catalogue(first, count, files);
                }
                *self.state.users.entry(user).or_default() += count;
                if let Some(failed) = submission.predecessors(self.rules) {
                    self.link_successors(&failed, first);
                } else if let Some(key) = submission.key() {
                    self.state.submissions.remember(user, &key, first, (tasks, edges));
                }
                self.outputs.push(Output::Reply { command, reply: Reply::Submitted { first, count } });
                self.begin_plan(user, first, SubmittedTasks { tasks, profiles, holders }, &graph)
                    .map_or(SubmitPhase::Queue(first.0), SubmitPhase::Plan)
            }
            SubmitPhase::Plan(mut planning) => match self.continue_plan(user, tasks, &mut planning) {
                true => SubmitPhase::Queue(planning.first.0),
                false => SubmitPhase::Plan(planning),
            },
            SubmitPhase::Queue(from) => {
                let until = self.state.next_task.min(from + TASKS_PER_STEP as u64);
                for id in (from..until).map(TaskId) {
                    if self.state.tasks.get(&id).is_some_and(|task| task.pending_dependencies == 0) {
                        self.on_dependencies_done(id);
                    }
                }
                if until < self.state.next_task { SubmitPhase::Queue(until) } else { SubmitPhase::Done }
            }
            SubmitPhase::Done => SubmitPhase::Done,
        }
    }

    fn validate_submission(
        &self,
        tasks: &[Spec],
        edges: &[Edge],
        profiles: &[Profile],
    ) -> Result<TaskGraph, RequestError> {
        let free = self.rules.hub.tasks.saturating_sub(self.state.open) as usize;
        if tasks.len() > free {
            return Err(RequestError::Tasks(self.rules.hub.tasks));
        }
        let flaw = |(task, spec): (usize, &Spec)| {
            self.rejection_reason(spec).map(|what| RequestError::Spec { task, what })
        };
        if let Some(refusal) = tasks.iter().enumerate().find_map(flaw) {
            return Err(refusal);
        }
        let named = tasks.iter().map(|spec| dag::Task { name: spec.name.clone(), work: spec.work });
        let graph = TaskGraph::new(named.collect(), edges.to_vec())?;
        let shape = |(at, spec)| Requirements::of(spec, profiles.get(at));
        let shapes: OrderedSet<Requirements> = tasks.iter().enumerate().map(shape).collect();
        if self.state.queue.has_lanes_for(&shapes) { Ok(graph) } else { Err(RequestError::Needs) }
    }

    fn rejection_reason(&self, spec: &Spec) -> Option<&'static str> {
        let Some(program) = spec.call.program() else { return spec.validation_error() };
        if !self.rules.runs_programs() {
            return Some("programs can run once all nodes have started with this release");
        }
        // With spot-checks, the hub would run the program itself, and hand it to workers again.
        if spec.validation.is_none_or(|own| self.rules.trust_policy(Some(own)).learns_from_checks()) {
            return Some("a program needs a `validation` without spot-checks");
        }
        let flaw = program.flaw_in_task(&spec.needs.tags, self.rules.tracks_incidents());
        flaw.or_else(|| spec.call.limits().flaw()).or_else(|| spec.validation_error())
    }

    fn create_tasks(
        &mut self,
        Submission { user, tasks, profiles, .. }: Submission<'_>,
        graph: &TaskGraph,
        from: usize,
    ) {
        let first = self.state.next_task;
        let id = |at: usize| TaskId(first + at as u64);
        for (at, spec) in tasks.iter().enumerate().skip(from).take(TASKS_PER_STEP) {
            let dependencies: Vec<_> =
                graph.predecessors(at).map(|(dependency, data)| (id(dependency), data)).collect();
            let lane = self.state.queue.add_open_task(Requirements::of(spec, profiles.get(at)));
            let mut task = Task::new(spec.clone(), user, self.state.now, lane);
            task.pending_dependencies = dependencies.len() as u32;
            task.dependencies = dependencies;
            task.dependents = graph.successors(at).map(|(dependent, _)| id(dependent)).collect();
            task.history.submitted = self.state.wall_clock();
            self.state.tasks.insert(id(at), task);
            if let Some(profile) = profiles.get(at).filter(|profile| **profile != Profile::default()) {
                self.state.extras.profiles.insert(id(at), profile.clone());
            }
        }
    }

    /// The cascade that cancels a task and fails those that depend on it. `None` if the user has no such open task.
    pub(in crate::hub) fn cancellation_cascade(&self, user: UserId, id: TaskId) -> Option<Cascade> {
        let task = self.state.tasks.get(&id)?;
        (task.user == user && !task.stage.is_final()).then(|| Cascade::give_up(id, TaskStage::Cancelled))
    }
}
