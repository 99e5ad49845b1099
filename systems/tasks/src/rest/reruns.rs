//! Runs failed or cancelled tasks again. That is a submission, and needs the same grants.

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use seedbed_contract::ordered::OrderedSet;
use seedbed_core_tasks::cluster::{Cluster, Command, Refusal, Reply};
use seedbed_core_tasks::hub::{RerunError, TaskId};
use seedbed_system_log::ask_log;
use seedbed_transport::http::{ApiState, Caller, Problem, rest};
use serde::Deserialize;
use serde_json::json;

use super::handlers::{owner, require_programs, require_upgrade};
use super::{SUBMITTED_MAX, details, errors, routes, submission};

/// The longest body, in bytes.
pub(super) const BODY_MAX: usize = 1 << 20;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    tasks: Vec<TaskId>,
}

pub(super) async fn create(
    State(api): State<ApiState<Cluster>>,
    caller: Caller,
    request: Request,
) -> Result<Response, Problem> {
    let uri = request.uri().clone();
    let failed = read(&api.body(request, &["application/json"], BODY_MAX).await?.bytes)?;
    require_upgrade(&api, "reruns").await?;
    let caller = caller.confirmed().await?;
    let user = owner(&caller, &uri)?;
    // Not only a refusal depends on the state: so does the choice of the run that is repeated.
    details::catch_up(&api).await?;
    let prepared = api.inspect(move |node| Some(node.hub()?.hub().rerun(user, &failed))).await?;
    let prepared = prepared.ok_or_else(|| errors::unexpected(Reply::Refused(Refusal::NotTheHub)))?;
    let rerun = prepared.map_err(|error| {
        let status =
            if matches!(error, RerunError::NoTask(_)) { StatusCode::NOT_FOUND } else { StatusCode::CONFLICT };
        Problem::new(status, error.to_string())
    })?;
    if rerun.tasks.iter().map(|task| task.call.argument_length()).sum::<usize>() > submission::BODY_MAX {
        let most = submission::BODY_MAX >> 20;
        return Err(Problem::bad_request(format!(
            "these tasks have more than {most} MiB of input: run fewer of them again at once"
        )));
    }
    require_programs(&caller, api.service_of(routes::TASKS), &rerun.tasks)?;
    match ask_log(&api, &api.config().parameters.log, Command::Rerun { user, rerun }).await? {
        Reply::Submitted { first, count } => {
            Ok((StatusCode::CREATED, rest::json(&json!({ "first": first.0, "count": count })))
                .into_response())
        }
        other => Err(errors::unexpected(other)),
    }
}

fn read(body: &[u8]) -> Result<OrderedSet<TaskId>, Problem> {
    let wanted = serde_json::from_slice::<Wanted>(body)
        .ok()
        .filter(|wanted| (1..=SUBMITTED_MAX).contains(&wanted.tasks.len()));
    let wanted = wanted.ok_or_else(|| {
        Problem::bad_request(format!(
            r#"expected the numbers of 1 to {SUBMITTED_MAX} tasks, as in {{"tasks": [3, 7]}}"#
        ))
    })?;
    Ok(wanted.tasks.into_iter().collect())
}
