//! The routes under `/api/v1/cloud`.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::{JsonRejection, PathRejection};
use axum::extract::{Json, Path, RawQuery, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use futures_util::future::join_all;
use seedbed_contract::{NodeId, users};
use seedbed_real::deploy::drain;
use seedbed_transport::http::rest::schema::{boolean, natural, text};
use seedbed_transport::http::rest::{self, NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{
    Answer, Body, CLUSTER, Caller, ExtraRoute, Operation, Parameter, Place, Problem, Route, Scope,
};
use serde::Deserialize;
use serde_json::{Value, json};

use super::audit::is_file_name;
use super::members::Change;
use super::overview::NodeState;
use super::peers::{GLANCE, PATIENCE};
use super::verdict::{for_operators, for_users};
use super::{CloudNode, failed};
use crate::backup::{self, BACKUP};

pub(super) const MEMBERS: &str = "/api/v1/cloud/members";
pub(crate) const OWN_STATE: &str = "/api/v1/cloud/peer/state";
pub(crate) const GOSSIP: &str = "/api/v1/cloud/peer/gossip";
pub(crate) const MODULES: &str = "/api/v1/cloud/peer/modules";
pub(super) const COVERAGE: &str = "/api/v1/cloud/peer/documents";
pub(super) const SETTLE: &str = "/api/v1/cloud/peer/settle";
pub(super) const CLOSE: &str = "/api/v1/cloud/peer/close";

/// How long a node that is being retired refuses changes. If the operator gives up, it continues afterwards.
const CLOSED: Duration = Duration::from_secs(60);
/// The records of the audit log in one answer.
const RECORDS_USUAL: u64 = 100;
const RECORDS_MAX: u64 = 10_000;

type Node = State<Arc<CloudNode>>;
type Answered = Result<Response, Problem>;

const JSON: &[Answer] = &[(200, "The answer.", Body::AnyJson), NODE_DOWN, NO_REPLY];
const BYTES: &[Answer] =
    &[(200, "The bytes.", Body::Bytes("application/octet-stream")), (404, "There are none.", Body::Problem)];
const DONE: &[Answer] = &[(204, "It is done.", Body::Nothing), NODE_DOWN, NO_REPLY];
const CLOSING: &[Answer] =
    &[DONE[0], (202, "Runs are still ending: ask again.", Body::AnyJson), NODE_DOWN, NO_REPLY];
const SEARCH: Parameter =
    Parameter { name: "search", place: Place::Query, about: "A text that the records have.", schema: text };
const BEFORE: Parameter =
    Parameter { name: "before", about: "The `time` of the last record of the page before.", ..SEARCH };
const LIMIT: Parameter =
    Parameter { name: "limit", about: "Maximum number of records, up to 10,000.", schema: natural, ..SEARCH };
const FROM: Parameter = Parameter { name: "from", about: "The first byte.", ..LIMIT };
const WITH_KEY: Parameter = Parameter {
    name: "cluster_key",
    about: "Whether the backup holds the cluster key.",
    schema: boolean,
    ..SEARCH
};
const NAME: Parameter =
    Parameter { name: "name", place: Place::Path, about: "The name in the list.", schema: text };

/// The routes that count as those of the cluster. Changes need the API token.
const OF_THE_CLUSTER: &[Route<Arc<CloudNode>>] = &[
    Route {
        operation: Operation::read("/api/v1/cloud", "The `nodes`, the voters of all `services`, and the `verdict`.", JSON),
        handler: || get(overview),
    },
    Route {
        operation: Operation::read("/api/v1/cloud/verdict", "What is wrong with the cloud, and what to do.", JSON).within(Scope::Handler),
        handler: || get(verdict),
    },
    Route {
        operation: Operation::read("/api/v1/cloud/traffic", "What `/api/v1/traffic` says on each of the `nodes`.", JSON),
        handler: || get(traffic),
    },
    Route {
        operation: Operation::write(
            "post",
            MEMBERS,
            "Makes the next step of a `change`: `promote`, `demote` or `retire` a `node`, or `replace` it `with` another one.",
            &[
                (200, "A `text`, and the `state`: `going`, `waiting` or `done`. Repeat the request until it is done.", Body::AnyJson),
                (409, "The change would lose a majority, or the last copy of a chunk.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .taking(Body::AnyJson),
        handler: || post(change_members),
    },
    Route {
        operation: Operation::write("get", OWN_STATE, "For other nodes: the logs as this node sees them.", JSON),
        handler: || get(async |node: Node| rest::json(&node.own_state().await)),
    },
    Route {
        operation: Operation::write("get", GOSSIP, "For other nodes: the names of nodes, and the files of the audit log.", JSON),
        handler: || get(async |node: Node| node.offer().map(|offer| rest::json(&offer))),
    },
    Route {
        operation: Operation::write("get", "/api/v1/cloud/peer/gossip/{name}", "For other nodes: a piece of the audit log.", BYTES)
            .with(&[NAME, FROM]),
        handler: || get(audit_piece),
    },
    Route {
        operation: Operation::write("get", COVERAGE, "For other nodes: the version vectors of this node's documents.", BYTES),
        handler: || get(async |node: Node| node.coverage().await),
    },
    Route {
        operation: Operation::write("post", "/api/v1/cloud/peer/backup/{name}", "For other nodes: one service of a backup.", BYTES)
            .with(&[NAME]),
        handler: || post(backup::serve_part),
    },
    Route {
        operation: Operation::write("get", MODULES, "For other nodes: the modules of tasks on this node.", JSON),
        handler: || get(async |node: Node| node.module_ids().map(|ids| rest::json(&ids))),
    },
    Route {
        operation: Operation::write("get", "/api/v1/cloud/peer/modules/{name}", "For other nodes: a module.", BYTES).with(&[NAME]),
        handler: || get(module),
    },
    Route {
        operation: Operation::write("post", SETTLE, "For other nodes: fetches all `modules`, or all that is new `from` a node.", DONE)
            .taking(Body::AnyJson),
        handler: || post(settle),
    },
    Route {
        operation: Operation::write("post", CLOSE, "For other nodes: ends all runs, and refuses the changes of clients for a minute.", CLOSING),
        handler: || post(close),
    },
];

/// The routes for the API token, and for users with the grant `access:admin`.
const OF_ADMINISTRATORS: &[Route<Arc<CloudNode>>] = &[
    Route {
        operation: Operation::write(
            "get",
            "/api/v1/cloud/audit",
            "The `records` of the audit log, the newest first.",
            JSON,
        )
        .with(&[SEARCH, BEFORE, LIMIT])
        .for_admins(),
        handler: || get(audit),
    },
    Route {
        operation: Operation::write(
            "post",
            BACKUP,
            "Streams a backup of the whole cloud.",
            &[
                (200, "The backup.", Body::Bytes("application/x-tar")),
                (409, "Another backup runs.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[WITH_KEY])
        .for_admins(),
        handler: || post(backup::serve),
    },
];

pub(super) fn all(node: &Arc<CloudNode>) -> Vec<ExtraRoute> {
    let administrators =
        if node.site.plan.file.service.contains_key(users::SERVICE) { users::SERVICE } else { CLUSTER };
    let bind = |service| {
        move |route: &'static Route<Arc<CloudNode>>| ExtraRoute {
            service,
            operation: &route.operation,
            handler: (route.handler)().with_state(Arc::clone(node)),
        }
    };
    OF_THE_CLUSTER
        .iter()
        .chain(crate::credentials::ROUTES)
        .map(bind(CLUSTER))
        .chain(OF_ADMINISTRATORS.iter().map(bind(administrators)))
        .collect()
}

async fn overview(node: Node) -> Answered {
    let overview = node.recent_overview().await;
    let mut told = json!(*overview);
    told["verdict"] =
        json!(for_operators(&overview, overview.find(node.me()).ok_or_else(Problem::unexpected_reply)?));
    Ok(rest::json(&told))
}

async fn verdict(node: Node, caller: Caller) -> Answered {
    let overview = node.recent_overview().await;
    let judge = if caller.may(users::Level::Read, "") { for_operators } else { for_users };
    Ok(rest::json(&judge(&overview, overview.find(node.me()).ok_or_else(Problem::unexpected_reply)?)))
}

async fn traffic(node: Node) -> Response {
    let ask = async |it: &NodeState| {
        let traffic =
            if it.up { node.get::<Value>(it.node, "/api/v1/traffic", GLANCE).await.ok() } else { None };
        json!({ "node": it.node, "name": it.name, "traffic": traffic })
    };
    let overview = node.recent_overview().await;
    rest::json(&json!({ "nodes": join_all(overview.nodes.iter().map(ask)).await }))
}

pub(crate) fn body<T>(body: Result<Json<T>, JsonRejection>) -> Result<T, Problem> {
    body.map(|Json(body)| body).map_err(|rejection| match rejection.status() {
        StatusCode::UNPROCESSABLE_ENTITY => Problem::bad_request(rejection.body_text()),
        status => Problem::new(status, rejection.body_text()),
    })
}

async fn change_members(node: Node, change: Result<Json<Change>, JsonRejection>) -> Answered {
    let progress = match node.change_members(&body(change)?).await {
        Err(problem)
            if matches!(problem.status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT) =>
        {
            node.waiting(problem.detail).await
        }
        progress => progress?,
    };
    Ok(rest::json(&progress))
}

async fn audit(State(node): Node, RawQuery(query): RawQuery) -> Answered {
    rest::pairs(query.as_deref(), &[SEARCH.name, BEFORE.name, LIMIT.name])?;
    let value = |parameter: Parameter| rest::value(query.as_deref(), parameter.name).map(String::from);
    let limit = value(LIMIT).map_or(Ok(RECORDS_USUAL), |limit| rest::natural(LIMIT.name, &limit))?;
    if !(1..=RECORDS_MAX).contains(&limit) {
        return Err(Problem::bad_request(format!("`limit` is from 1 to {RECORDS_MAX}")));
    }
    let (search, before) = (value(SEARCH).unwrap_or_default(), value(BEFORE).unwrap_or_default());
    node.gossip().await;
    let records = tokio::task::spawn_blocking(move || node.audit.latest(&search, &before, limit as usize));
    Ok(rest::json(&json!({ "records": records.await.map_err(failed)?.map_err(failed)? })))
}

fn missing() -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "this node has nothing of that name")
}

async fn audit_piece(
    node: Node,
    name: Result<Path<String>, PathRejection>,
    RawQuery(query): RawQuery,
) -> Answered {
    let name = Some(name?.0).filter(|name| is_file_name(name)).ok_or_else(missing)?;
    let from = rest::natural(FROM.name, &rest::value(query.as_deref(), FROM.name).unwrap_or_default())?;
    Ok(node.audit.piece(&name, from).map_err(|_| missing())?.into_response())
}

async fn module(node: Node, headers: HeaderMap, name: Result<Path<String>, PathRejection>) -> Answered {
    let bytes = node.module(&name?).and_then(seedbed_contract::Blob::into_bytes).ok_or_else(missing)?;
    Ok(node.paced(&headers, bytes.into_response()))
}

#[derive(Deserialize)]
struct Settlement {
    #[serde(default)]
    modules: bool,
    from: Option<NodeId>,
}

async fn settle(node: Node, wanted: Result<Json<Settlement>, JsonRejection>) -> Answered {
    let wanted = body(wanted)?;
    if wanted.modules {
        node.gather_modules().await?;
    }
    if let Some(other) = wanted.from {
        node.take_over_from(other).await?;
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

async fn close(node: Node) -> Answered {
    // Once its key is revoked, the hub could not learn that its runs have ended.
    if tokio::time::timeout(PATIENCE / 2, drain(&node.site)).await.is_err() {
        return Ok((StatusCode::ACCEPTED, rest::json(&json!({ "draining": true }))).into_response());
    }
    node.inside.close_for(CLOSED);
    Ok(StatusCode::NO_CONTENT.into_response())
}
