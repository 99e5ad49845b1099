//! The route that replaces the token, and the one by which members compare their credentials.

use std::ops::RangeInclusive;
use std::sync::Arc;

use axum::extract::rejection::JsonRejection;
use axum::extract::{Extension, Json, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::post;
use seedbed_transport::http::rest::{self, NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Body, Caller, FromMember, Operation, Problem, Route};

use super::exchange::PeerRequest;
use super::replacing::{Origin, Replacement};
use crate::node::routes::body;
use crate::node::{CloudNode, failed};

pub(crate) const TOKEN_ROUTE: &str = "/api/v1/cloud/token";
pub(super) const PEER_ROUTE: &str = "/api/v1/cloud/peer/credentials";
const TOKEN_LENGTH: RangeInclusive<usize> = 32..=256;

pub(crate) const ROUTES: &[Route<Arc<CloudNode>>] = &[
    Route {
        operation: Operation::write(
            "post",
            TOKEN_ROUTE,
            "Makes `token` the API token of all nodes. With `secret: true`, it also replaces the secret, and removes all user keys.",
            &[
                (200, "The nodes that were `reached`, those that were `unreached`, and where it is `unsaved`.", Body::AnyJson),
                (400, "The token does not have 32 to 256 letters and digits.", Body::Problem),
                (409, "No majority can store it.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .taking(Body::AnyJson),
        handler: || post(replace),
    },
    Route {
        operation: Operation::write(
            "post",
            PEER_ROUTE,
            "Only for other nodes: compares the credentials of the cloud.",
            &[(200, "The credentials of this node.", Body::AnyJson), NODE_DOWN],
        )
        .taking(Body::AnyJson),
        handler: || post(answer_peer),
    },
];

async fn replace(
    State(node): State<Arc<CloudNode>>,
    caller: Caller,
    request: Result<Json<Replacement>, JsonRejection>,
) -> Result<Response, Problem> {
    let request = body(request)?;
    if !TOKEN_LENGTH.contains(&request.token.len())
        || !request.token.bytes().all(|byte| byte.is_ascii_alphanumeric())
    {
        return Err(Problem::bad_request(format!(
            "expected a `token` of {} to {} random letters and digits",
            TOKEN_LENGTH.start(),
            TOKEN_LENGTH.end()
        )));
    }
    // In a task of its own, so that a client that hangs up does not interrupt it.
    let replacing = tokio::spawn(async move { node.replace_token(request, Origin::Request(caller)).await });
    Ok(rest::json(&replacing.await.map_err(failed)??))
}

async fn answer_peer(
    State(node): State<Arc<CloudNode>>,
    member: Option<Extension<FromMember>>,
    request: Result<Json<PeerRequest>, JsonRejection>,
) -> Result<Response, Problem> {
    if member.is_none() {
        return Err(Problem::new(
            StatusCode::FORBIDDEN,
            "this request needs the key of a node, not the API token",
        ));
    }
    Ok(rest::json(&node.answer_about_credentials(&body(request)?).await?))
}
