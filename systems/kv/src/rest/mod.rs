//! Replicated keys and values over HTTP: keys under `/api/v1/kv`, leases under `/api/v1/leases`, and the voters of the log
//! under `/api/v1/voters`.
//!
//! Any node answers. A version is the entity tag of a value, so conditions on it (RFC 9110, section 13) make a compare-and-set.

mod changes;
mod conditions;
mod errors;
mod handlers;
mod routes;

use seedbed_core_kv::Kv;
use seedbed_transport::http::Resources;

/// The REST resources of nodes that replicate keys and values.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles all handlers.
pub fn resources() -> Resources<Kv> {
    Resources { routes: routes::ROUTES, schemas: routes::schemas }
}
