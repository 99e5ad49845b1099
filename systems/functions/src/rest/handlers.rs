//! The handlers of the routes: each turns a request into a command of the node, and its reply into a response.

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, RawQuery, Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use seedbed_contract::users::Level;
use seedbed_contract::{Blob, Duration};
use seedbed_core_functions::{
    Answer, BYTES_MAX, Call, CallError, Command, Entry, Function, FunctionNode, Query, Reply, Status,
};
use seedbed_core_log::{self as replication, GroupStatus, Outcome};
use seedbed_core_tasks::call::MODULE_BYTES_MAX;
use seedbed_system_log::ask_log;
use seedbed_system_log::voters::{self, Replicated};
use seedbed_system_tasks::compute;
use seedbed_transport::http::{ApiState, Caller, Problem, rest};
use serde_json::{Value, json};

type Api = State<ApiState<FunctionNode>>;
type Named = Result<Path<String>, PathRejection>;

fn refusal(reply: Reply) -> Problem {
    let error = match reply {
        Reply::Refused(error) | Reply::Log(Outcome::Done { answer: Answer::Refused(error), .. }) => error,
        Reply::Log(Outcome::Refused(refusal)) => CallError::Log(refusal),
        _ => return Problem::unexpected_reply(),
    };
    let status = match error {
        CallError::Log(refusal) => return refusal.into(),
        CallError::Unknown => StatusCode::NOT_FOUND,
        CallError::Name | CallError::Limits | CallError::BuiltIn => StatusCode::BAD_REQUEST,
        CallError::Full => StatusCode::INSUFFICIENT_STORAGE,
        CallError::Busy => StatusCode::SERVICE_UNAVAILABLE,
        CallError::Lost => StatusCode::GATEWAY_TIMEOUT,
        CallError::Failed(_) => StatusCode::UNPROCESSABLE_ENTITY,
    };
    Problem::new(status, error.to_string())
}

pub(super) async fn call(
    api: Api,
    name: Named,
    RawQuery(query): RawQuery,
    request: Request,
) -> Result<Response, Problem> {
    let Path(name) = name?;
    let call = Call { name, parameters: query.unwrap_or_default() };
    let input = Blob::from_bytes(api.body(request, &[], BYTES_MAX).await?.bytes);
    match api.ask_patiently(Command::Call(call, input)).await? {
        Reply::Output(node, output) => {
            Ok(([("x-node", node.to_string())], output.into_bytes().unwrap_or_default()).into_response())
        }
        other => Err(refusal(other)),
    }
}

async fn change(api: &Api, entry: Entry) -> Result<StatusCode, Problem> {
    let command = Command::Log(replication::Command::Change { entry, key: None });
    match ask_log(api, &api.config().parameters.log, command).await? {
        Reply::Log(Outcome::Done { answer: Answer::Done, .. }) => Ok(StatusCode::NO_CONTENT),
        other => Err(refusal(other)),
    }
}

pub(super) async fn add(
    api: Api,
    name: Named,
    RawQuery(query): RawQuery,
    request: Request,
) -> Result<StatusCode, Problem> {
    let body = api.body(request, &[], MODULE_BYTES_MAX).await?;
    let mut function =
        Function { module: Some(Blob::from_bytes(body.bytes.clone()).id()), ..Function::default() };
    for (key, value) in rest::pairs(query.as_deref(), &["fuel", "time_ms", "memory", "repeatable"])? {
        match &*key {
            "fuel" => function.limits.fuel = rest::natural(&key, &value)?,
            "time_ms" => function.limits.time = Duration::from_millis(rest::natural(&key, &value)?),
            "memory" => function.limits.memory.0 = rest::natural(&key, &value)?,
            _ => function.repeatable = rest::flag(&key, &value)?,
        }
    }
    let module = body.bytes.clone();
    let checked = tokio::task::spawn_blocking(move || compute::check_module(&module).map(|()| module)).await;
    let module = checked
        .map_err(|_| Problem::unexpected_reply())?
        .map_err(|error| Problem::bad_request(error.to_string()))?;
    let Path(name) = name?;
    change(&api, Entry::Add(name, function, module)).await
}

pub(super) async fn remove(api: Api, name: Named) -> Result<StatusCode, Problem> {
    let Path(name) = name?;
    change(&api, Entry::Remove(name)).await
}

pub(super) async fn list(api: Api, caller: Caller) -> Result<Response, Problem> {
    let reply = api.ask(Command::Log(replication::Command::Query(Query::List))).await?;
    let Reply::Log(Outcome::Done { answer: Answer::Listed(mut all), .. }) = reply else {
        return Err(refusal(reply));
    };
    all.retain(|(name, _)| caller.may(Level::Read, name));
    let all = all.into_iter().map(|(name, Function { module, limits, repeatable })| {
        let limits = module.map(
            |_| json!({ "time_ms": limits.time.as_millis(), "memory": limits.memory.0, "fuel": limits.fuel }),
        );
        let module = module.map(|id| blake3::Hash::from(id.0).to_string());
        json!({ "name": name, "module": module, "repeatable": repeatable, "limits": limits })
    });
    Ok(rest::json(&json!({ "services": all.collect::<Value>() })))
}

pub(super) async fn status(api: Api) -> Result<Response, Problem> {
    let reply = api.ask(Command::Status).await?;
    let Reply::Status(mut nodes) = reply else { return Err(refusal(reply)) };
    nodes.sort_by_key(|(node, _)| *node);
    let nodes = nodes.into_iter().map(|(node, Status { load, accepted, completed, failed, total_us })| {
        json!({
            "node": node, "load": load, "accepted": accepted, "completed": completed, "failed": failed,
            "mean_ms": total_us.checked_div(completed).map(|mean| mean as f64 / 1000.0),
        })
    });
    Ok(rest::json(&json!({ "nodes": nodes.collect::<Value>() })))
}

impl Replicated<crate::Command> for FunctionNode {
    fn ask(change: Option<voters::Change>) -> Command {
        Command::Log(change.map_or(replication::Command::Status, voters::command))
    }

    fn members(reply: Reply) -> Result<Box<GroupStatus>, Problem> {
        if let Reply::Log(outcome) = reply { voters::status(outcome) } else { Err(refusal(reply)) }
    }
}
