//! A REST resource for the protocol: `GET /api/v1/rumour` returns the latest rumour that a real node knows.

use seedbed::transport::http::axum::extract::State;
use seedbed::transport::http::axum::response::Response;
use seedbed::transport::http::axum::routing::get;
use seedbed::transport::http::rest::schema::{self, Schemas};
use seedbed::transport::http::rest::{self, NO_REPLY, NODE_DOWN};
use seedbed::transport::http::{ApiState, Body, Operation, Problem, Resources, Route};

use crate::protocol::{Gossip, Rumour};

pub(crate) const RESOURCES: Resources<Gossip> = Resources { routes: ROUTES, schemas };

const ROUTES: &[Route<ApiState<Gossip>>] = &[Route {
    operation: Operation::read(
        "/api/v1/rumour",
        "The latest rumour that the node knows.",
        &[(200, "The number of the rumour.", Body::Json("Rumour")), NODE_DOWN, NO_REPLY],
    ),
    handler: || get(latest),
}];

/// Sends a command with the oldest rumour, which changes nothing. The reply is the latest rumour.
async fn latest(State(api): State<ApiState<Gossip>>) -> Result<Response, Problem> {
    Ok(rest::json(&api.ask(Rumour::default()).await?))
}

fn schemas() -> Schemas {
    schema::named([("Rumour", schema::natural())])
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpStream;
    use std::sync::Arc;

    use seedbed::contract::Subject;
    use seedbed::transport::http::{HostedNode, HttpServer, Settings, Token};

    use super::*;
    use crate::protocol::Parameters;

    const TOKEN: &str = "a-token-for-this-test";

    #[test]
    fn a_real_node_tells_its_latest_rumour_over_http() {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let server = runtime.block_on(async {
            let config = Gossip::config(&Parameters::default(), 1).unwrap();
            let (node, handle) = HostedNode::alone(config, RESOURCES);
            assert_eq!(handle.command(Rumour(7)).await, Ok(Rumour(7)));
            let settings = Settings::new(([127, 0, 0, 1], 0).into()).with_token(Token::new(TOKEN).unwrap());
            HttpServer::start(settings, Arc::new(node)).await.unwrap()
        });
        let mut stream = TcpStream::connect(server.address()).unwrap();
        let headers = format!("Host: localhost\r\nAuthorization: Bearer {TOKEN}\r\nConnection: close");
        write!(stream, "GET /api/v1/rumour HTTP/1.1\r\n{headers}\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        assert!(answer.starts_with("HTTP/1.1 200 OK\r\n") && answer.ends_with("\r\n\r\n7"), "{answer}");
    }
}
