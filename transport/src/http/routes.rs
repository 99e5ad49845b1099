//! The routes that every node has, whatever protocol it runs.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get, post};
use axum::{Router, middleware};
use seedbed_contract::ordered::OrderedMap;

use super::app::App;
use super::caller::CLUSTER;
use super::error::NodeError;
use super::figure::Figure;
use super::guard;
use super::health::Health;
use super::inside::ExtraRoute;
use super::keys::{RevokeRequest, RotateRequest};
use super::metrics;
use super::node::{Faults, Node, Status};
use super::openapi;
use super::page;
use super::problem::Problem;
use super::resources::Routes;
use super::rest::schema;
use super::rest::{NO_REPLY, NODE_DOWN, excerpt, json};
use super::route::{Body, Operation, Parameter, Place, Route};
use super::stream::Cursor;
use super::verdict;

const ROUTES: &[Route<Arc<App>>] = &[
    Route {
        operation: Operation::read(
            "/healthz",
            "Checks that the process runs.",
            &[(200, "The process runs.", Body::Text)],
        )
        .open(),
        handler: || get(async || "ok\n"),
    },
    Route {
        operation: Operation::read(
            "/readyz",
            "Checks that the node accepts commands.",
            &[(200, "The node accepts commands.", Body::Text), (503, "The node is down, or takes no requests: the body tells why.", Body::Problem)],
        )
        .with(SERVICE)
        .open(),
        handler: || get(ready),
    },
    Route {
        operation: Operation::read(
            "/metrics",
            "Metrics of the node, for Prometheus.",
            &[(200, "All metrics, in the text format of Prometheus.", Body::Text)],
        ),
        handler: || get(figures),
    },
    Route {
        operation: Operation::read(
            "/api/v1/status",
            "The state of the node: role, life, links, members and latest events.",
            &[(200, "The current state of the node.", Body::Json("Status"))],
        ),
        handler: || get(status),
    },
    Route {
        operation: Operation::read(
            "/api/v1/cluster",
            "All members of the cluster at a glance, as this node knows them.",
            &[(200, "The members in the order of their numbers.", Body::Json("Cluster"))],
        ),
        handler: || get(cluster),
    },
    Route {
        operation: Operation::read(
            "/api/v1/events",
            "Events of the node: those that it still has, from the oldest or after a given one, then new events as \
             they happen.",
            &[
                (200, "Events, each with its number as id. An event `gap` marks missing events.", Body::Events),
                (400, "`after` or `Last-Event-ID` is not the number of an event.", Body::Problem),
                (503, "Too many event streams are open.", Body::Problem),
            ],
        )
        .with(EVENTS),
        handler: || get(events),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/commands",
            "Sends the node a command of its protocol, and waits for the reply.",
            &[
                (200, "The reply.", Body::Json("Reply")),
                (400, "The command is invalid for the protocol.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(SERVICE)
        .taking(Body::Json("Command")),
        handler: || post(command),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/faults",
            "Cuts and heals links of the node, lets its wall clock jump, or fills its disk, for tests, if its configuration enables faults.",
            &[
                (200, "The links that are cut now.", Body::Json("Cuts")),
                (400, "The faults are invalid.", Body::Problem),
            ],
        )
        .with(SERVICE)
        .taking(Body::Json("Faults")),
        handler: || post(faults),
    },
    Route {
        operation: Operation::read(
            "/api/v1/members",
            "The members of the cluster with their keys, and the revoked keys.",
            &[
                (200, "The members as this node knows them.", Body::Json("MemberList")),
                (403, "The node has no keys.", Body::Problem),
            ],
        ),
        handler: || get(members),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/keys/revoke",
            "Revokes a key, or all keys of a member, permanently. The node informs all members, which close live \
             connections with these keys.",
            &[
                (200, "The revoked keys, and the members that do not know of it yet.", Body::Json("Revoked")),
                (400, "The member or the key does not exist.", Body::Problem),
                (409, "The key belongs to this node itself, or this node has no vote.", Body::Problem),
                (500, "The node could not save the change to disk.", Body::Problem),
            ],
        )
        .taking(Body::Json("Revoke")),
        handler: || post(revoke),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/keys/rotate",
            "Gives the node a new key, which it generates itself, and informs all members. Both keys are valid for the \
             overlap.",
            &[
                (200, "Both keys, and the members that do not know the new key yet.", Body::Json("Rotated")),
                (400, "The overlap is too short or too long.", Body::Problem),
                (409, "An earlier replacement of the key is still in progress.", Body::Problem),
                (500, "The node could not save the change to disk.", Body::Problem),
            ],
        )
        .taking(Body::Json("Rotate")),
        handler: || post(rotate),
    },
    Route {
        operation: Operation::read(
            "/api/v1/openapi.json",
            "This description of the API.",
            &[(200, "The description in the format OpenAPI 3.1.", Body::AnyJson)],
        )
        .open(),
        handler: || get(describe),
    },
];

/// A cloud has a verdict of its own, and no node must give two.
const OF_SINGLE_PROTOCOL: &[Route<Arc<App>>] = &[Route {
    operation: Operation::read(
        verdict::ROUTE,
        "What is wrong with the cluster, and what to do.",
        &[(200, "The verdict that the console and `seedbed status` show.", Body::Json("Verdict"))],
    ),
    handler: || get(async |State(app): State<Arc<App>>| json(&verdict::of_node(app.node()).await)),
}];

const SERVICE: &[Parameter] = &[Parameter {
    name: "service",
    place: Place::Query,
    about: "In a cloud: the service that is meant.",
    schema: schema::text,
}];

const EVENTS: &[Parameter] = &[
    Parameter {
        name: "after",
        place: Place::Query,
        about: "Only events after the one with this number.",
        schema: schema::natural,
    },
    Parameter {
        name: "follow",
        place: Place::Query,
        about: "If true, the stream continues with new events as they happen.",
        schema: || serde_json::json!({ "type": "boolean", "default": true }),
    },
    Parameter {
        name: "Last-Event-ID",
        place: Place::Header,
        about: "Same as `after`, and takes precedence over it.",
        schema: schema::natural,
    },
];

/// All routes, guarded: those of every node, and those of its protocol.
pub(super) fn router(app: &Arc<App>, extra: Vec<ExtraRoute>) -> Router {
    let bind = |route: &'static Route<Arc<App>>| {
        (CLUSTER.into(), &route.operation, (route.handler)().with_state(Arc::clone(app)))
    };
    let mut all: Vec<(Arc<str>, &Operation, MethodRouter)> =
        ROUTES.iter().chain(page::ROUTES).map(bind).collect();
    if extra.is_empty() {
        all.extend(OF_SINGLE_PROTOCOL.iter().map(bind));
    }
    let mut all_schemas = schema::Schemas::new();
    for (name, service) in app.services() {
        let Routes { routes, schemas } = service.routes(app.state());
        all.extend(routes.into_iter().map(|(operation, handler)| (name.as_str().into(), operation, handler)));
        all_schemas.extend(schemas);
    }
    all.extend(extra.into_iter().map(|route| (route.service.into(), route.operation, route.handler)));
    app.state().set_operations(
        all.iter().map(|(service, operation, _)| (Arc::clone(service), *operation)).collect(),
    );
    app.describe(openapi::document(all.iter().map(|(_, operation, _)| *operation), all_schemas));
    let mut admissions = OrderedMap::new();
    // One layer each: every layer costs a request a copy of all that is below it.
    let mut guard = |service, operation: Option<&'static Operation>| {
        let admission = Arc::clone(admissions.entry(operation.map(resource_of)).or_default());
        middleware::from_fn_with_state(
            guard::Guard { app: Arc::clone(app), operation, service, admission },
            guard::guard,
        )
    };
    let mut router = Router::new();
    for (service, operation, handler) in all {
        router = router.route(operation.path, handler.layer(guard(service, Some(operation))));
    }
    let unknown = async |uri: Uri| {
        let detail = format!("unknown route {}: see /api/v1/openapi.json for all routes", uri.path());
        Problem::new(StatusCode::NOT_FOUND, detail)
    };
    let wrong_method = async || {
        Problem::new(
            StatusCode::METHOD_NOT_ALLOWED,
            "this route does not support the method: see /api/v1/openapi.json",
        )
    };
    router
        .fallback(unknown.layer(guard(CLUSTER.into(), None)))
        .method_not_allowed_fallback(wrong_method.layer(guard(CLUSTER.into(), None)))
}

/// The first segment of the path, such as `kv` or `leases`. The overload of one resource causes no refusals at another.
fn resource_of(operation: &Operation) -> &'static str {
    let path = operation.path.trim_start_matches("/api/v1").trim_start_matches('/');
    path.split_once('/').map_or(path, |(resource, _)| resource)
}

/// The node, or the service of it that the query names.
fn addressed<'a>(app: &'a App, uri: &Uri) -> Result<&'a dyn Node, Problem> {
    let mut query = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    let Some((_, name)) = query.find(|(key, _)| key == "service") else { return Ok(app.node()) };
    app.node()
        .service(&name)
        .ok_or_else(|| Problem::bad_request(format!("this node has no service `{}`", excerpt(&name))))
}

async fn describe(State(app): State<Arc<App>>) -> Response {
    json(&app.description())
}

async fn ready(State(app): State<Arc<App>>, uri: Uri) -> Result<&'static str, Problem> {
    match addressed(&app, &uri)?.unready() {
        None => Ok("ready\n"),
        Some(why) => Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, why)),
    }
}

async fn status(State(app): State<Arc<App>>) -> Response {
    #[derive(serde::Serialize)]
    struct Answer {
        #[serde(flatten)]
        status: Status,
        #[serde(flatten)]
        health: Health,
    }
    let mut status = app.node().status();
    app.node().events().flush();
    if app.is_retired() {
        // Events can hold the data of users, such as the errors of tasks.
        status.events.clear();
    }
    json(&Answer { status, health: app.node().health() })
}

async fn cluster(State(app): State<Arc<App>>) -> Response {
    json(&serde_json::json!({ "nodes": app.node().cluster() }))
}

async fn figures(State(app): State<Arc<App>>) -> Response {
    let mut all = app.node().figures();
    all.extend(app.connections().figures());
    all.push(Figure::gauge("seedbed_http_streams", "Open event streams.", app.state().streams() as f64));
    all.extend(app.requests().figures());
    ([(header::CONTENT_TYPE, metrics::TEXT)], metrics::render(&all)).into_response()
}

async fn events(State(app): State<Arc<App>>, uri: Uri, headers: HeaderMap) -> Result<Response, Problem> {
    let query = |name: &str| {
        let mut pairs = uri.query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='));
        pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
    };
    // A browser that comes back still has the query of its first visit.
    let after = match headers.get("last-event-id") {
        Some(id) => Some(id.to_str().unwrap_or("?")),
        None => query("after"),
    };
    let log = app.node().events().clone();
    let after = match after.filter(|after| !after.is_empty()) {
        None => log.oldest() - 1,
        Some(number) => number.parse().map_err(|_| {
            Problem::bad_request("`after` and `Last-Event-ID` must be the number of an event, such as 17")
        })?,
    };
    let follow = match query("follow") {
        None | Some("true") => true,
        Some("false") => false,
        Some(_) => return Err(Problem::bad_request("`follow` must be true or false")),
    };
    app.state().stream(Cursor { log, after, follow }.into_stream())
}

async fn command(State(app): State<Arc<App>>, request: Request) -> Result<Response, Problem> {
    let node = addressed(&app, request.uri())?;
    let command = app.state().read(request).await?;
    let reply = tokio::time::timeout(app.limits().command, node.command(command));
    let reply = reply.await.map_err(|_| NodeError::TimedOut)??;
    Ok(json(&reply))
}

async fn faults(State(app): State<Arc<App>>, request: Request) -> Result<Response, Problem> {
    let node = addressed(&app, request.uri())?;
    if !node.has_faults() {
        return Err(NodeError::NotOffered.into());
    }
    let faults: Faults = app.state().read(request).await?;
    let cuts = node.faults(&faults)?;
    Ok(json(&serde_json::json!({ "cuts": cuts })))
}

async fn members(State(app): State<Arc<App>>) -> Result<Response, Problem> {
    Ok(json(&app.keys()?.members()))
}

async fn revoke(State(app): State<Arc<App>>, request: Request) -> Result<Response, Problem> {
    let keys = app.keys()?;
    let wanted: RevokeRequest = app.state().read(request).await?;
    Ok(json(&keys.revoke(wanted).await?))
}

async fn rotate(State(app): State<Arc<App>>, request: Request) -> Result<Response, Problem> {
    let keys = app.keys()?;
    let wanted: RotateRequest = app.state().read(request).await?;
    Ok(json(&keys.rotate(wanted).await?))
}
