//! Handlers of the operations on tasks, modules and workers.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request, State};
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use seedbed_contract::users::{Grant, Level, Names};
use seedbed_core_tasks::call::MODULE_BYTES_MAX;
use seedbed_core_tasks::cluster::{Cluster, Command, Refusal, Reply, TaskStatus};
use seedbed_core_tasks::hub::{Hub, Spec, TaskId, TaskStage, UserId};
use seedbed_core_tasks::program::{VALUE_FORM, is_value, values_tag};
use seedbed_system_log::ask_log;
use seedbed_transport::http::{ApiState, Caller, NodeError, Problem, rest};
use serde_json::{Value, json};

use super::{answers, details, errors, routes, submission};
use crate::compute;

/// How long a request waits for tasks to end at most: less than a node may take for one command.
pub const WAIT_MAX: Duration = Duration::from_secs(8);

/// How long a submission of programs waits until the hub takes them.
const UPGRADE_WAIT: Duration = Duration::from_secs(5);
/// Tasks of a page where nothing else is asked.
const LIMIT: u32 = 100;
/// Another thread reads longer submissions, because this one may carry heartbeats.
const READ_IN_PLACE_MAX: usize = 256 << 10;

pub(super) type TaskPath = Result<Path<String>, PathRejection>;
type Answer = Result<Response, Problem>;

/// The task that a path names.
fn named(path: TaskPath) -> Result<TaskId, Problem> {
    let Path(text) = path?;
    rest::natural("the task", &text).map(TaskId)
}

/// The parameters in a query string.
struct Query {
    wait: bool,
    user: Option<UserId>,
    stage: Option<String>,
    from: TaskId,
    limit: u32,
}

impl Query {
    fn read(text: Option<&str>, known: &[&str]) -> Result<Self, Problem> {
        let mut query = Self { wait: false, user: None, stage: None, from: TaskId(0), limit: LIMIT };
        for (name, value) in rest::pairs(text, known)? {
            match name.as_ref() {
                "wait" => query.wait = rest::flag(&name, &value)?,
                "user" => query.user = Some(UserId(rest::natural("`user`:", &value)?)),
                "from" => query.from = TaskId(rest::natural("`from`:", &value)?),
                "limit" => query.limit = rest::limit(&value)?,
                _ => query.stage = Some(value.into_owned()),
            }
        }
        Ok(query)
    }
}

/// The user for whom a caller acts. Without a number, or with 0, users act for themselves.
fn acting_for(caller: &Caller, named: Option<UserId>) -> Result<UserId, Problem> {
    let own = UserId(caller.user().map_or(0, |user| user.number));
    match named.filter(|named| named.0 != 0 && *named != own) {
        Some(other) => caller.require(Level::Admin, "").map(|()| other),
        None => Ok(own),
    }
}

/// The same for a request whose only parameter is `user`.
pub(super) fn owner(caller: &Caller, uri: &Uri) -> Result<UserId, Problem> {
    acting_for(caller, Query::read(uri.query(), &["user"])?.user)
}

/// To a user, the tasks of others do not exist.
fn visible(caller: &Caller, status: TaskStatus) -> Result<TaskStatus, Problem> {
    match caller.may(Level::Admin, "") || acting_for(caller, None)? == status.user {
        true => Ok(status),
        false => Err(errors::unexpected(Reply::Refused(Refusal::NoTask(status.task)))),
    }
}

/// A user needs a grant that names each program exactly. A prefix would let the grants from before programs cover them.
pub(super) fn require_programs(caller: &Caller, service: &str, tasks: &[Spec]) -> Result<(), Problem> {
    let Some(user) = caller.user() else { return Ok(()) };
    for program in tasks.iter().filter_map(|task| task.call.program()) {
        let needed =
            Grant { service: service.into(), level: Level::Write, names: Names::Exact(program.tag()) };
        let covers = |grant: &Grant| {
            grant.names.stem() == needed.names.stem()
                && grant.allows(service, needed.level, needed.names.stem())
        };
        if !user.grants.iter().any(covers) {
            let detail = format!("the user {} lacks the grant `{needed}`", user.name);
            return Err(Problem::new(StatusCode::FORBIDDEN, detail));
        }
    }
    Ok(())
}

/// A new cluster uses its release only when its nodes have met, a moment after it is ready. Waits for that, but not for long.
pub(super) async fn require_upgrade(api: &ApiState<Cluster>, feature: &str) -> Result<(), Problem> {
    if details::await_hub(api, UPGRADE_WAIT, Hub::supports_reruns).await? {
        return Ok(());
    }
    details::catch_up(api).await?;
    if details::await_hub(api, Duration::ZERO, Hub::supports_reruns).await? {
        return Ok(());
    }
    Err(Problem::bad_request(format!(
        "the hub takes {feature} once all nodes have started with this release"
    )))
}

/// Refuses a value without the strict form if no worker of its program declares kinds. The task would only wait.
async fn check_strict_values(api: &ApiState<Cluster>, tasks: &[Spec]) -> Result<(), Problem> {
    let mut checked = BTreeSet::new();
    for (at, task) in tasks.iter().enumerate() {
        let Some(program) = task.call.program() else { continue };
        let Some((name, value)) = program.values.iter().find(|(_, value)| !is_value(value)) else { continue };
        if !checked.insert(program.name.clone()) {
            continue;
        }
        let listed = program.tag();
        let declared = values_tag(&program.name);
        let is_strict = move |node: &Cluster| {
            node.hub().is_some_and(|node| node.hub().knows_tag(&listed) && !node.hub().knows_tag(&declared))
        };
        if api.inspect(is_strict.clone()).await? {
            details::catch_up(api).await?;
        }
        if api.inspect(is_strict).await? {
            return Err(Problem::bad_request(format!(
                "task {at}: the value `{name}` is `{}`: expected {VALUE_FORM}; for others, declare `values.{name}` in `programs.toml`",
                rest::excerpt(value)
            )));
        }
        require_upgrade(api, "numbers, texts and paths as values").await?;
    }
    Ok(())
}

pub(super) async fn submit(State(api): State<ApiState<Cluster>>, caller: Caller, request: Request) -> Answer {
    let Query { wait, user, .. } = Query::read(request.uri().query(), &["wait", "user"])?;
    let key = rest::request_key(request.headers())?.map(str::to_owned);
    let payload = api.body(request, &["application/json"], submission::BODY_MAX).await?;
    let is_long = payload.bytes.len() > READ_IN_PLACE_MAX;
    let read = move || submission::read(&{ payload }.bytes);
    let (tasks, edges) = match is_long {
        true => tokio::task::spawn_blocking(read)
            .await
            .map_err(|error| NodeError::Failed(error.to_string()))??,
        false => read()?,
    };
    if tasks.iter().any(|task| task.call.program().is_some()) {
        // If the wait is in vain, the hub's own refusal tells the cause.
        details::await_hub(&api, UPGRADE_WAIT, Hub::accepts_programs).await?;
        check_strict_values(&api, &tasks).await?;
    }
    let caller = caller.confirmed().await?;
    require_programs(&caller, api.service_of(routes::TASKS), &tasks)?;
    let user = acting_for(&caller, user)?;
    // The ids come first, even to who waits: the end may be further away than an answer may be.
    let command = match key {
        None => Command::Submit { user, tasks, edges, wait: false },
        Some(key) => Command::SubmitOnce { user, key, tasks, edges },
    };
    let (first, count) = match ask_log(&api, &api.config().parameters.log, command).await? {
        Reply::Submitted { first, count } => (first, count),
        other => return Err(errors::unexpected(other)),
    };
    let taken =
        (StatusCode::CREATED, rest::json(&json!({ "first": first.0, "count": count }))).into_response();
    if !wait {
        return Ok(taken);
    }
    // They are taken, whatever comes of the waiting: an error would make the client send them again.
    Ok(outcome(&api, user, first, count).await.unwrap_or(taken))
}

/// What came of tasks that were taken together.
async fn outcome(api: &ApiState<Cluster>, user: UserId, first: TaskId, count: u32) -> Answer {
    let last = ended(api, (first.0..).take(count as usize).map(TaskId)).await?;
    let status = if count == 0 || last.is_some() { StatusCode::OK } else { StatusCode::ACCEPTED };
    if count == 1 {
        let tasks =
            details::tasks(api, vec![found(api, last, first).await?], answers::task_with_answer).await?;
        return Ok((status, rest::json(&json!({ "tasks": tasks, "next": null }))).into_response());
    }
    page(api, status, Command::List { from: first, limit: count, user: Some(user), stage: None }).await
}

/// Waits for tasks to end, but not for ever; how the last one is once all have.
async fn ended(
    api: &ApiState<Cluster>,
    tasks: impl Iterator<Item = TaskId>,
) -> Result<Option<TaskStatus>, Problem> {
    let all = async {
        let mut last = None;
        for task in tasks {
            last = match api.ask(Command::Await { task }).await? {
                Reply::Task(status) if status.stage.is_final() => Some(*status),
                // Too many wait: it is told how the task is instead.
                Reply::Task(_) => return Ok(None),
                other => return Err(errors::unexpected(other)),
            };
        }
        Ok(last)
    };
    tokio::time::timeout(WAIT_MAX, all).await.unwrap_or(Ok(None))
}

/// How a task is, unless that was told already.
async fn found(
    api: &ApiState<Cluster>,
    told: Option<TaskStatus>,
    task: TaskId,
) -> Result<TaskStatus, Problem> {
    match told {
        Some(status) => Ok(status),
        None => find(api, task).await,
    }
}

async fn find(api: &ApiState<Cluster>, task: TaskId) -> Result<TaskStatus, Problem> {
    match api.ask(Command::Status { task }).await? {
        Reply::Task(status) => Ok(*status),
        other => Err(errors::unexpected(other)),
    }
}

async fn page(api: &ApiState<Cluster>, status: StatusCode, command: Command) -> Answer {
    match api.ask(command).await? {
        Reply::Tasks { tasks, next } => {
            let tasks = details::tasks(api, tasks, answers::task_in_list).await?;
            Ok((status, rest::json(&json!({ "tasks": tasks, "next": next.map(|next| next.0) })))
                .into_response())
        }
        other => Err(errors::unexpected(other)),
    }
}

/// The command for the page that a request asks for, of the tasks that its caller may see.
fn listing(caller: &Caller, uri: &Uri) -> Result<Command, Problem> {
    let asked = Query::read(uri.query(), &["from", "limit", "user", "stage"])?;
    let Query { from, limit, user, stage, .. } = asked;
    let user = if caller.may(Level::Admin, "") { user } else { Some(acting_for(caller, user)?) };
    Ok(Command::List { from, limit, user, stage })
}

pub(super) async fn list(State(api): State<ApiState<Cluster>>, caller: Caller, uri: Uri) -> Answer {
    page(&api, StatusCode::OK, listing(&caller, &uri)?).await
}

pub(super) async fn jobs(State(api): State<ApiState<Cluster>>, caller: Caller, uri: Uri) -> Answer {
    let (statuses, next) = match api.ask(listing(&caller, &uri)?).await? {
        Reply::Tasks { tasks, next } => (tasks, next),
        other => return Err(errors::unexpected(other)),
    };
    // The leader has answered. What a status lacks comes from this hub's own state, which must have come as far.
    let wanted: Vec<_> = statuses.iter().map(|status| (status.task, status.stage)).collect();
    let read = move |node: &Cluster| {
        let hub = node.hub()?.hub();
        let record = |(task, stage): (TaskId, TaskStage)| {
            let is_behind = stage.is_final() && hub.stage(task) != Some(stage);
            if is_behind { None } else { hub.task_record(task) }
        };
        wanted.into_iter().map(record).collect::<Option<Vec<_>>>()
    };
    let mut records = api.inspect(read.clone()).await?;
    if records.is_none() {
        details::catch_up(&api).await?;
        records = api.inspect(read).await?;
    }
    let records = records.ok_or_else(details::behind)?;
    let tasks: Vec<Value> =
        statuses.iter().zip(&records).map(|(status, record)| answers::job(status, record)).collect();
    Ok(rest::json(&json!({ "tasks": tasks, "next": next.map(|next| next.0) })))
}

pub(super) async fn status(
    State(api): State<ApiState<Cluster>>,
    caller: Caller,
    path: TaskPath,
    uri: Uri,
) -> Answer {
    let task = named(path)?;
    let has_ended = match Query::read(uri.query(), &["wait"])?.wait {
        true => ended(&api, std::iter::once(task)).await?,
        false => None,
    };
    let status = visible(&caller, found(&api, has_ended, task).await?)?;
    Ok(rest::json(&details::tasks(&api, vec![status], answers::task_with_answer).await?[0]))
}

pub(super) async fn result(State(api): State<ApiState<Cluster>>, caller: Caller, path: TaskPath) -> Answer {
    let task = named(path)?;
    let status = visible(&caller, find(&api, task).await?)?;
    let reason = status.reason();
    match (status.stage, status.answer) {
        (TaskStage::Validated(_), Some(answer)) => {
            Ok(([(header::CONTENT_TYPE, "application/octet-stream")], answer).into_response())
        }
        (stage, _) => {
            let why = match stage {
                TaskStage::Failed(_) => format!("failed: {}", reason.unwrap_or_default()),
                TaskStage::Validated(_) => "validated, but the hub no longer has its answer".into(),
                TaskStage::Cancelled => "cancelled".into(),
                other => format!("{}, and has no answer yet", other.name()),
            };
            Err(Problem::new(StatusCode::CONFLICT, format!("task {} is {why}", task.0)))
        }
    }
}

pub(super) async fn cancel(
    State(api): State<ApiState<Cluster>>,
    caller: Caller,
    path: TaskPath,
    uri: Uri,
) -> Answer {
    let task = named(path)?;
    let user = owner(&caller, &uri)?;
    match api.ask(Command::Cancel { user, task }).await? {
        Reply::Cancelled => Ok(StatusCode::NO_CONTENT.into_response()),
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn workers(State(api): State<ApiState<Cluster>>) -> Answer {
    match api.ask(Command::Workers).await? {
        Reply::Workers(workers) => {
            let workers = details::workers(&api, &workers).await?;
            Ok(rest::json(&json!({ "workers": workers })))
        }
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn summary(State(api): State<ApiState<Cluster>>) -> Answer {
    match api.ask(Command::Summary).await? {
        Reply::Summary(summary) => {
            let mut told = answers::summary(&summary);
            let missing = api.inspect(|node| {
                let hub = node.hub()?.hub();
                let skipped: Vec<_> = hub.skipped_numbers().iter().map(|gap| [gap.start, gap.end]).collect();
                Some((hub.submitted().saturating_sub(hub.remembered()), skipped))
            });
            let (forgotten, skipped) = missing.await?.unwrap_or_default();
            if forgotten > 0 {
                told["forgotten"] = forgotten.into();
            }
            if !skipped.is_empty() {
                told["skipped"] = skipped.into();
            }
            Ok(rest::json(&told))
        }
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn store(State(api): State<ApiState<Cluster>>, request: Request) -> Answer {
    let payload = api.body(request, &["application/wasm"], MODULE_BYTES_MAX).await?;
    let module = payload.bytes.clone();
    tokio::task::spawn_blocking(move || compute::check_module(&module))
        .await
        .map_err(|_| Problem::unexpected_reply())?
        .map_err(|error| Problem::bad_request(error.to_string()))?;
    match ask_log(&api, &api.config().parameters.log, Command::Store { module: payload.bytes.clone() })
        .await?
    {
        Reply::Stored { module } => {
            Ok((StatusCode::CREATED, rest::json(&json!({ "module": answers::module(module) })))
                .into_response())
        }
        other => Err(errors::unexpected(other)),
    }
}
