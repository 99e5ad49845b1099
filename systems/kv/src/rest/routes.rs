//! What can be asked, described.

use axum::routing::{delete, get, post, put};
use seedbed_core_kv::{KEY_MAX, Kv, LIST_MAX, VALUE_MAX};
use seedbed_system_log::voters;
use seedbed_transport::http::rest::schema::{
    self, Schemas, described, list, natural, nullable, object, text,
};
use seedbed_transport::http::rest::{DISK_FULL, NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Answer, ApiState, Body, Operation, Parameter, Place, Route, Scope};
use serde_json::{Value, json};

use super::{changes, handlers};
use crate::VOTERS;

const KEYS: &str = "/api/v1/kv";
const KEY: &str = "/api/v1/kv/{*key}";
const CHANGES: &str = "/api/v1/kv-changes";
const LEASES: &str = "/api/v1/leases";
const LEASE: &str = "/api/v1/leases/{lease}";

const NO_KEY: Answer = (404, "There is no such key.", Body::Problem);
const NO_LEASE: Answer = (404, "There is no such lease: it has ended.", Body::Problem);
const CHANGED: Answer = (412, "The key has another version. Nothing was changed.", Body::Problem);

const fn parameter(
    name: &'static str,
    place: Place,
    about: &'static str,
    schema: fn() -> Value,
) -> Parameter {
    Parameter { name, place, about, schema }
}

const NAME: Parameter = parameter(
    "key",
    Place::Path,
    "The key, percent-encoded. Slashes may stay as they are.",
    || json!({ "type": "string", "minLength": 1, "maxLength": KEY_MAX }),
);
const NUMBER: Parameter = parameter("lease", Place::Path, "Number of the lease.", natural);
const STALE: Parameter = parameter(
    "stale",
    Place::Query,
    "If true, the node answers from its own copy, which may be old. That works without a majority of the voters.",
    || json!({ "type": "boolean", "default": false }),
);
const PREFIX: Parameter = parameter("prefix", Place::Query, "Only keys that begin so.", text);
const IF_MATCH: Parameter = parameter(
    "If-Match",
    Place::Header,
    "Only if the key has one of these versions, in double quotes; with `*`, only if it exists.",
    text,
);
const IF_NONE_MATCH: Parameter = parameter(
    "If-None-Match",
    Place::Header,
    "Only if the key has none of these versions; with `*`, only if it does not exist.",
    text,
);
const REQUEST: Parameter = parameter(
    "Idempotency-Key",
    Place::Header,
    "A random text. A client that repeats the request with it, at this node or another, does not change the key twice.",
    || json!({ "type": "string", "minLength": 1, "maxLength": 255 }),
);

const LISTING: &[Parameter] = &[
    PREFIX,
    parameter("after", Place::Query, "Only keys after this one: `next` of the previous page.", text),
    parameter(
        "limit",
        Place::Query,
        "Maximum number of keys in the answer.",
        || json!({ "type": "integer", "minimum": 1, "maximum": LIST_MAX, "default": 100 }),
    ),
    STALE,
];
const FEED: &[Parameter] = &[
    PREFIX,
    parameter("after", Place::Query, "Only changes after this version. Default: from now on.", natural),
    parameter("Last-Event-ID", Place::Header, "Same as `after`, and takes precedence over it.", natural),
];
const WRITING: &[Parameter] = &[
    NAME,
    parameter("lease", Place::Query, "The key is deleted when this lease ends.", natural),
    IF_MATCH,
    IF_NONE_MATCH,
    REQUEST,
];

pub(super) const ROUTES: &[Route<ApiState<Kv>>] = &[
    Route {
        operation: Operation::read(
            KEYS,
            "Lists keys with their values in alphabetical order, page by page.",
            &[(200, "A page of keys.", Body::Json("Keys")), NODE_DOWN, NO_REPLY],
        )
        .with(LISTING)
        .within(Scope::Listing("prefix")),
        handler: || get(handlers::list),
    },
    Route {
        operation: Operation::read(
            KEY,
            "Returns the value of a key.",
            &[
                (
                    200,
                    "The value, byte for byte. `ETag` is its version.",
                    Body::Bytes("application/octet-stream"),
                ),
                (304, "The key has the version that `If-None-Match` names.", Body::Nothing),
                NO_KEY,
                CHANGED,
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[NAME, STALE, IF_MATCH, IF_NONE_MATCH])
        .within(Scope::Path("key")),
        handler: || get(handlers::get),
    },
    Route {
        operation: Operation::write(
            "put",
            KEY,
            "Sets the value of a key.",
            &[
                (200, "A majority of the voters has the value on disk.", Body::Json("KeyWritten")),
                (201, "The same, and the key is new.", Body::Json("KeyWritten")),
                NO_LEASE,
                CHANGED,
                (413, "The value is too large.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITING)
        .taking(Body::Bytes("application/octet-stream"))
        .optionally()
        .of_bytes(VALUE_MAX)
        .within(Scope::Path("key")),
        handler: || put(handlers::put),
    },
    Route {
        operation: Operation::write(
            "delete",
            KEY,
            "Deletes a key.",
            &[(204, "The key is deleted.", Body::Nothing), NO_KEY, CHANGED, NODE_DOWN, NO_REPLY],
        )
        .with(&[NAME, IF_MATCH, IF_NONE_MATCH, REQUEST])
        .within(Scope::Path("key")),
        handler: || delete(handlers::delete),
    },
    Route {
        operation: Operation::read(
            CHANGES,
            "Changes of keys, in the order in which they happened, and new ones as they happen. All nodes have the same \
             versions, so a client can continue at another node.",
            &[
                (200, "Changes. Each event has the version as its id.", Body::Events),
                (410, "The store does not know all changes since then: read the keys again.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(FEED)
        .within(Scope::Listing("prefix")),
        handler: || get(changes::changes),
    },
    Route {
        operation: Operation::write(
            "post",
            LEASES,
            "Begins a lease. Without a renewal, it ends after its time, and its keys are deleted.",
            &[(201, "The lease.", Body::Json("Lease")), NODE_DOWN, NO_REPLY],
        )
        .with(&[
            parameter("time", Place::Query, "How long it lasts without a renewal, such as `10s`.", text),
            REQUEST,
        ]),
        handler: || post(handlers::grant),
    },
    Route {
        operation: Operation::read(
            LEASE,
            "Returns the time that is left of a lease.",
            &[(200, "The lease.", Body::Json("Lease")), NO_LEASE, NODE_DOWN, NO_REPLY],
        )
        .with(&[NUMBER]),
        handler: || get(handlers::left),
    },
    Route {
        operation: Operation::write(
            "put",
            LEASE,
            "Renews a lease: it lasts its full time from now on.",
            &[(200, "The lease.", Body::Json("Lease")), NO_LEASE, NODE_DOWN, NO_REPLY],
        )
        .with(&[NUMBER]),
        handler: || put(handlers::renew),
    },
    Route {
        operation: Operation::write(
            "delete",
            LEASE,
            "Ends a lease, and deletes its keys.",
            &[(204, "The lease has ended.", Body::Nothing), NO_LEASE, NODE_DOWN, NO_REPLY],
        )
        .with(&[NUMBER]),
        handler: || delete(handlers::revoke),
    },
    voters::list_route(VOTERS),
    voters::change_route(VOTERS),
];

/// Schemas of requests and answers.
pub(super) fn schemas() -> Schemas {
    let version = || described(natural(), "Each write has a higher version than all writes before it.");
    let item = object(
        [("key", text()), ("version", version()), ("created", natural()), ("lease", nullable("integer"))],
        [
            ("value", described(text(), "The value, if it is text.")),
            ("base64", described(text(), "The value in Base64, if it is not text.")),
        ],
    );
    let keys = [("items", list(item)), ("next", nullable("string")), ("version", natural())];
    let mut schemas = schema::named([
        ("Keys", object(keys, [])),
        ("KeyWritten", object([("version", version())], [])),
        ("Lease", object([("lease", natural()), ("milliseconds", natural())], [])),
    ]);
    schemas.extend(voters::schemas());
    schemas
}
