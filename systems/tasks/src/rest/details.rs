//! Adds details from the state of this hub to the replies of the leading one.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use seedbed_core_tasks::cluster::{Cluster, Command, HubNode, Reply, TaskStatus, WorkerStatus};
use seedbed_core_tasks::hub::Hub;
use seedbed_transport::http::{ApiState, Problem};
use serde_json::Value;

use super::{answers, errors};

/// How long a reply waits for a hub that is behind the leading one. Then it goes without the details.
const CATCH_UP: Duration = Duration::from_secs(2);
const LOOK: Duration = Duration::from_millis(10);

/// Waits until a condition holds of this node's hub, or the time is over. Returns whether it does. A worker does not wait.
pub(super) async fn await_hub(
    api: &ApiState<Cluster>,
    time: Duration,
    holds: impl Fn(&Hub) -> bool + Clone + Send + 'static,
) -> Result<bool, Problem> {
    let end = Instant::now() + time;
    let is_met = move |node: &Cluster| node.hub().is_none_or(|node| holds(node.hub()));
    while !api.inspect(is_met.clone()).await? {
        if Instant::now() >= end {
            return Ok(false);
        }
        tokio::time::sleep(LOOK).await;
    }
    Ok(true)
}

/// Waits until this node's hub has applied all that the leader had when this was called.
pub(super) async fn catch_up(api: &ApiState<Cluster>) -> Result<(), Problem> {
    if let refusal @ Reply::Refused(_) = api.ask(Command::Summary).await? {
        return Err(errors::unexpected(refusal));
    }
    let answered = api.inspect(|node| node.hub().map_or(0, HubNode::last_answered)).await?;
    let end = Instant::now() + CATCH_UP;
    while api.inspect(move |node| node.hub().is_some_and(|node| node.log().applied() < answered)).await? {
        if Instant::now() >= end {
            return Err(behind());
        }
        tokio::time::sleep(LOOK).await;
    }
    Ok(())
}

pub(super) fn behind() -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "this hub is behind the leading one: try again")
}

/// Tasks in the form that `tell` gives them, with their details.
pub(super) async fn tasks(
    api: &ApiState<Cluster>,
    statuses: Vec<TaskStatus>,
    tell: fn(&TaskStatus) -> Value,
) -> Result<Vec<Value>, Problem> {
    let statuses = Arc::new(statuses);
    let end = Instant::now() + CATCH_UP;
    let details = loop {
        let wanted = Arc::clone(&statuses);
        let read = api.inspect(move |node| {
            let hub = node.hub()?.hub();
            let is_current = !wanted.iter().any(|status| is_behind(hub, status));
            is_current.then(|| wanted.iter().map(|status| hub.task_details(status.task)).collect::<Vec<_>>())
        });
        match read.await? {
            None if Instant::now() < end => tokio::time::sleep(LOOK).await,
            details => break details.unwrap_or_default(),
        }
    };
    let mut all: Vec<Value> = statuses.iter().map(tell).collect();
    for ((told, status), details) in all.iter_mut().zip(&*statuses).zip(details) {
        if let Some(details) = details {
            answers::add_details(told, status.stage, details);
        }
    }
    Ok(all)
}

fn is_behind(hub: &Hub, status: &TaskStatus) -> bool {
    match hub.stage(status.task) {
        Some(stage) => status.stage.is_final() && !stage.is_final(),
        None => status.task >= hub.next_task(),
    }
}

/// Workers with their details.
pub(super) async fn workers(
    api: &ApiState<Cluster>,
    statuses: &[WorkerStatus],
) -> Result<Vec<Value>, Problem> {
    let wanted: Vec<_> = statuses.iter().map(|status| status.worker).collect();
    let read = api.inspect(move |node| {
        let details = |who| node.hub().map(|node| node.hub().worker_details(who)).unwrap_or_default();
        wanted.into_iter().map(details).collect::<Vec<_>>()
    });
    let details = read.await?;
    Ok(statuses.iter().zip(&details).map(|(status, details)| answers::worker(status, details)).collect())
}
