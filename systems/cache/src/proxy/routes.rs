//! The REST resources that manage the cache: its status, its purges and its voters.

use crate::VOTERS;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, post};
use seedbed_core_cache::{Cache, Command, PATTERN_MAX, Purge, Reply};
use seedbed_core_log::{self as replication, GroupStatus, Outcome};
use seedbed_system_log::voters::{self, Replicated};
use seedbed_transport::http::rest::{self, NO_REPLY, NODE_DOWN, schema};
use seedbed_transport::http::{ApiState, Body, Operation, Problem, Resources, Route};
use serde_json::{Value, json};

const ROUTES: &[Route<ApiState<Cache>>] = &[
    Route {
        operation: Operation::read(
            "/api/v1/cache",
            "The address, content and hits of each node's cache.",
            &[(200, "`origin` and `nodes`.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(status),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/cache/purges",
            "Removes a path, a prefix or a tag.",
            &[(204, "No node can serve the old content any more.", Body::Nothing), NODE_DOWN, NO_REPLY],
        )
        .taking(Body::Json("Purge")),
        handler: || post(purge),
    },
    voters::list_route(VOTERS),
    voters::change_route(VOTERS),
];

/// The REST resources that manage the cache.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles all handlers.
pub fn resources() -> Resources<Cache> {
    let schemas = || {
        let mut schemas = voters::schemas();
        schemas.insert(
            "Purge".into(),
            schema::object([], ["path", "prefix", "tag"].map(|name| (name, schema::text()))),
        );
        schemas
    };
    Resources { routes: ROUTES, schemas }
}

fn refusal(reply: Reply) -> Problem {
    if let Reply::Log(Outcome::Refused(refusal)) = reply {
        refusal.into()
    } else {
        Problem::unexpected_reply()
    }
}

async fn status(api: State<ApiState<Cache>>) -> Result<Response, Problem> {
    let Reply::Status(mut nodes) = api.ask(Command::Status).await? else {
        return Err(Problem::unexpected_reply());
    };
    nodes.sort_by_key(|(node, _)| *node);
    let nodes = nodes.into_iter().map(|(node, status)| {
        let mut status = json!(status);
        status["node"] = node.0.into();
        status
    });
    Ok(rest::json(&json!({ "origin": api.config().parameters.origin, "nodes": nodes.collect::<Value>() })))
}

async fn purge(api: State<ApiState<Cache>>, request: Request) -> Result<StatusCode, Problem> {
    let purge = api.json(request).await?;
    let (text, is_valid) = match &purge {
        Purge::Path(path) | Purge::Prefix(path) => (path, path.starts_with('/')),
        Purge::Tag(tag) => (tag, !tag.is_empty() && !tag.contains([' ', ','])),
    };
    if !is_valid || text.len() > PATTERN_MAX {
        return Err(Problem::bad_request(format!(
            "a path or prefix begins with `/`, a tag is one word, and each has at most {PATTERN_MAX} bytes"
        )));
    }
    match api.ask_patiently(Command::Purge(purge)).await? {
        Reply::Done => Ok(StatusCode::NO_CONTENT),
        other => Err(refusal(other)),
    }
}

impl Replicated<crate::Command> for Cache {
    fn ask(change: Option<voters::Change>) -> Command {
        Command::Log(change.map_or(replication::Command::Status, voters::command))
    }

    fn members(reply: Reply) -> Result<Box<GroupStatus>, Problem> {
        if let Reply::Log(outcome) = reply { voters::status(outcome) } else { Err(refusal(reply)) }
    }
}
