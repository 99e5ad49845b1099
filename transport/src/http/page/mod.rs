//! The page for browsers, and the two routes that exist for it.

use std::sync::Arc;
use std::time::Instant;

use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bytes::Bytes;
use serde_json::{Value, json};

use super::app::App;
use super::guard::shows_token;
use super::{Body, Caller, Operation, Route, Scope, rest};

/// The page runs its own script and no other, cannot turn text into markup, and connects to its own server only.
const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data: blob:; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";
const CSS: &str = "text/css; charset=utf-8";
const JAVASCRIPT: &str = "text/javascript; charset=utf-8";

/// The page's script, with the scripts of some systems. They are one module, which begins with what all of them use.
pub(super) fn script(views: &[&str]) -> Bytes {
    let before = [
        include_str!("elements.js"),
        include_str!("text.js"),
        include_str!("api.js"),
        include_str!("grants.js"),
        include_str!("views.js"),
        include_str!("actions.js"),
        include_str!("search.js"),
        include_str!("verdict.js"),
    ];
    let after = [
        include_str!("nodes.js"),
        include_str!("traffic.js"),
        include_str!("events.js"),
        include_str!("audit.js"),
        include_str!("session.js"),
        include_str!("main.js"),
    ];
    [&before[..], views, &after[..]].concat().concat().into()
}

pub(super) const ROUTES: &[Route<Arc<App>>] = &[
    Route {
        operation: Operation::read("/", "A live page about the cluster.", &[(200, "The page.", Body::Html)])
            .open(),
        handler: || get(async || file("text/html; charset=utf-8", include_str!("page.html"))),
    },
    Route {
        operation: Operation::read(
            "/page.css",
            "The page's style.",
            &[(200, "The style.", Body::Bytes(CSS))],
        )
        .open(),
        handler: || get(async || file(CSS, include_str!("page.css"))),
    },
    Route {
        operation: Operation::read(
            "/page.js",
            "The page's script.",
            &[(200, "The script.", Body::Bytes(JAVASCRIPT))],
        )
        .open(),
        handler: || get(async |State(app): State<Arc<App>>| file(JAVASCRIPT, app.script())),
    },
    Route {
        operation: Operation::read(
            "/api/v1/whoami",
            "The user whose key the request shows, and the services of the cluster.",
            &[(
                200,
                "`cluster`, `node`, `services`, `has_token`, and `user`: null without a key.",
                Body::AnyJson,
            )],
        )
        .within(Scope::Handler),
        handler: || get(whoami),
    },
    Route {
        operation: Operation::read(
            "/api/v1/traffic",
            "The requests that each service of this node has answered in the last hour.",
            &[(200, "For each service, the intervals of ten seconds that had requests.", Body::AnyJson)],
        ),
        handler: || get(async |State(app): State<Arc<App>>| rest::json(&app.history().json(Instant::now()))),
    },
];

fn file(kind: &'static str, text: impl IntoResponse) -> Response {
    ([(header::CONTENT_TYPE, kind), (header::CONTENT_SECURITY_POLICY, POLICY)], text).into_response()
}

async fn whoami(State(app): State<Arc<App>>, caller: Caller, headers: HeaderMap) -> Response {
    let members = app.node().cluster();
    let services = app.services().into_iter().map(|(name, it)| {
        let has_grant =
            caller.user().is_none_or(|user| user.grants.iter().any(|grant| grant.service == name));
        let hubs = if has_grant { hubs(&members, &name) } else { Vec::new() };
        json!({ "name": name, "protocol": it.status().protocol, "hubs": hubs })
    });
    let status = app.node().status();
    rest::json(&json!({
        "cluster": status.cluster,
        "node": status.name,
        "services": services.collect::<Value>(),
        "user": caller.user().map(|user| super::users::described(user, app.state())),
        // If reads are open, the guard lets a wrong token pass. The page must still refuse it.
        "has_token": shows_token(&app, &headers),
    }))
}

/// The running hubs of a service, each with the address on which its API listens. A worker's page leads there.
fn hubs(members: &[Value], service: &str) -> Vec<Value> {
    let is_hub = |member: &&Value| {
        // The facts of a cloud's node are its roles in the services.
        let role = member["facts"][service].as_str().or_else(|| member["role"].as_str());
        member["up"] == true && matches!(role, Some("hub" | "standby"))
    };
    members.iter().filter(is_hub).map(|hub| json!({ "node": hub["node"], "api": hub["api"] })).collect()
}
