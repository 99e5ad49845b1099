//! The users of a cloud over HTTP, under `/api/v1/users`.

mod handlers;
mod routes;

use seedbed_core_users::Access;
use seedbed_transport::http::Resources;

/// The REST resources of nodes that replicate users.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles all handlers.
pub fn resources() -> Resources<Access> {
    Resources { routes: routes::ROUTES, schemas: routes::schemas }
}
