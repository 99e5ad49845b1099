//! The routes that call, add, remove and list functions, with their descriptions for the API's reference.

use axum::routing::{delete, get, post, put};
use seedbed_core_functions::{BYTES_MAX, FunctionNode};
use seedbed_core_tasks::call::MODULE_BYTES_MAX;
use seedbed_system_log::voters;
use seedbed_transport::http::rest::schema::{boolean, natural, text};
use seedbed_transport::http::rest::{NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Answer, ApiState, Body, Operation, Parameter, Place, Route, Scope};

use super::handlers;
use crate::VOTERS;

const FUNCTION: &str = "/api/v1/services/{name}";
const BYTES: Body = Body::Bytes("application/octet-stream");
const UNKNOWN: Answer = (404, "There is no such function.", Body::Problem);
const CHANGED: &[Answer] =
    &[(204, "The directory has the change.", Body::Nothing), UNKNOWN, NODE_DOWN, NO_REPLY];
const NAME: Parameter = Parameter { name: "name", place: Place::Path, about: "The function.", schema: text };
const FUEL: Parameter = Parameter {
    name: "fuel",
    place: Place::Query,
    about: "Maximum number of instructions of a call.",
    schema: natural,
};
const TIME: Parameter = Parameter { name: "time_ms", about: "Its longest time.", ..FUEL };
const MEMORY: Parameter = Parameter { name: "memory", about: "Its maximum memory, in bytes.", ..FUEL };
const REPEATABLE: Parameter =
    Parameter { name: "repeatable", about: "Whether it may run twice.", schema: boolean, ..FUEL };

pub(super) const ROUTES: &[Route<ApiState<FunctionNode>>] = &[
    Route {
        operation: Operation::read(
            "/api/v1/services",
            "Lists the functions that the user has a grant for.",
            &[(200, "`services`.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        )
        .within(Scope::Handler),
        handler: || get(handlers::list),
    },
    Route {
        operation: Operation::write(
            "post",
            FUNCTION,
            "Calls a function. The query holds its parameters.",
            &[
                (200, "The output.", BYTES),
                UNKNOWN,
                (422, "The function has failed.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[NAME])
        .taking(BYTES)
        .of_bytes(BYTES_MAX)
        .within(Scope::Path("name")),
        handler: || post(handlers::call),
    },
    Route {
        operation: Operation::write("put", FUNCTION, "Adds or replaces a function.", CHANGED)
            .with(&[NAME, FUEL, TIME, MEMORY, REPEATABLE])
            .taking(Body::Bytes("application/wasm"))
            .of_bytes(MODULE_BYTES_MAX)
            .within(Scope::Path("name"))
            .for_admins(),
        handler: || put(handlers::add),
    },
    Route {
        operation: Operation::write("delete", FUNCTION, "Removes a function.", CHANGED)
            .with(&[NAME])
            .within(Scope::Path("name"))
            .for_admins(),
        handler: || delete(handlers::remove),
    },
    Route {
        operation: Operation::read(
            "/api/v1/calls",
            "Load, latency and failures of each node.",
            &[(200, "`nodes`.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(handlers::status),
    },
    voters::list_route(VOTERS),
    voters::change_route(VOTERS),
];
