//! The operations on users, and their description.

use axum::routing::{delete, get, post, put};
use seedbed_core_users::Access;
use seedbed_system_log::voters;
use seedbed_transport::http::rest::schema::{
    self, Schemas, list, natural, nullable, object, one_of, reference, text,
};
use seedbed_transport::http::rest::{NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Answer, ApiState, Body, Operation, Parameter, Place, Route, Scope};

use super::handlers;
use crate::VOTERS;

const USERS: &str = "/api/v1/users";
const USER: &str = "/api/v1/users/{user}";
const ENCRYPTION_KEY: &str = "/api/v1/users/{user}/encryption-key";

const NAMES: &str =
    "A name, which also covers the names below it, after a `/`. With a closing `/` or `*`, a plain prefix.";

const UNKNOWN: Answer = (404, "There is no such user, grant or key.", Body::Problem);
const CONFLICT: Answer = (
    409,
    "The user exists already, a limit is reached, or a member is too old for exact names.",
    Body::Problem,
);
const CHANGED: &[Answer] =
    &[(204, "The change is made.", Body::Nothing), UNKNOWN, CONFLICT, NODE_DOWN, NO_REPLY];

const NAME: Parameter =
    Parameter { name: "user", place: Place::Path, about: "The name of the user.", schema: text };
const KEY: Parameter = Parameter { name: "key", about: "The id of the key.", ..NAME };
const SERVICE: Parameter = Parameter { name: "service", about: "The service of the grant.", ..NAME };
const FROM: Parameter =
    Parameter { name: "from", place: Place::Query, about: "`next` of the page before.", schema: text };
const PREFIX: Parameter =
    Parameter { name: "prefix", about: "`prefix` of the grant, as the user has it.", ..FROM };

pub(super) const ROUTES: &[Route<ApiState<Access>>] = &[
    Route {
        operation: Operation::read(
            USERS,
            "Lists the users, page by page.",
            &[(200, "A page.", Body::Json("Users")), NODE_DOWN, NO_REPLY],
        )
        .with(&[FROM]),
        handler: || get(handlers::list),
    },
    Route {
        operation: Operation::write("post", USERS, "Adds a user.", CHANGED)
            .taking(Body::Json("NewUser"))
            .for_admins(),
        handler: || post(handlers::add),
    },
    Route {
        operation: Operation::read(
            USER,
            "Returns a user.",
            &[(200, "The user.", Body::Json("User")), UNKNOWN, NODE_DOWN, NO_REPLY],
        )
        .with(&[NAME]),
        handler: || get(handlers::show),
    },
    Route {
        operation: Operation::write("delete", USER, "Removes a user with all keys.", CHANGED)
            .with(&[NAME])
            .for_admins(),
        handler: || delete(handlers::remove),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/users/{user}/grants",
            "Adds a grant, which replaces any for the same service and `prefix`.",
            CHANGED,
        )
        .with(&[NAME])
        .taking(Body::Json("Grant"))
        .for_admins(),
        handler: || post(handlers::grant),
    },
    Route {
        operation: Operation::write(
            "delete",
            "/api/v1/users/{user}/grants/{service}",
            "Removes a grant.",
            CHANGED,
        )
        .with(&[NAME, SERVICE, PREFIX])
        .for_admins(),
        handler: || delete(handlers::revoke),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/users/{user}/keys",
            "Adds a key.",
            &[
                (201, "The key. Only this answer has its `token`.", Body::Json("UserKey")),
                UNKNOWN,
                CONFLICT,
                NO_REPLY,
            ],
        )
        .with(&[NAME])
        .taking(Body::Json("NewUserKey"))
        .for_admins(),
        handler: || post(handlers::add_key),
    },
    Route {
        operation: Operation::write(
            "delete",
            "/api/v1/users/{user}/keys/{key}",
            "Removes a key. Users may remove their own.",
            CHANGED,
        )
        .with(&[NAME, KEY])
        .within(Scope::Handler),
        handler: || delete(handlers::remove_key),
    },
    Route {
        operation: Operation::read(
            ENCRYPTION_KEY,
            "Returns the public encryption key of a user. Every user may ask.",
            &[(200, "The key, or null.", Body::Json("EncryptionKey")), UNKNOWN, NODE_DOWN, NO_REPLY],
        )
        .with(&[NAME])
        .within(Scope::Handler),
        handler: || get(handlers::encryption_key),
    },
    Route {
        operation: Operation::write(
            "put",
            ENCRYPTION_KEY,
            "Sets the public encryption key. Users may set their own.",
            CHANGED,
        )
        .with(&[NAME])
        .taking(Body::Json("EncryptionKey"))
        .within(Scope::Handler),
        handler: || put(handlers::set_encryption_key),
    },
    voters::list_route(VOTERS),
    voters::change_route(VOTERS),
];

pub(super) fn schemas() -> Schemas {
    let grants = || ("grants", list(reference("Grant")));
    let public =
        || ("encryption_key", schema::described(nullable("string"), "A public X25519 key in Base64."));
    let user =
        [("name", text()), ("number", natural()), grants(), ("keys", list(reference("UserKey"))), public()];
    let mut schemas = schema::named([
        ("User", object(user, [])),
        ("Users", object([("users", list(reference("User"))), ("next", nullable("string"))], [])),
        ("NewUser", object([("name", text())], [grants()])),
        (
            "Grant",
            object(
                [("service", text()), ("level", one_of(&["read", "write", "admin"]))],
                [("prefix", schema::described(text(), NAMES))],
            ),
        ),
        ("UserKey", object([("id", text()), ("expires", nullable("string"))], [("token", text())])),
        ("NewUserKey", object([], [("lifetime_s", nullable("integer"))])),
        ("EncryptionKey", object([public()], [])),
    ]);
    schemas.extend(voters::schemas());
    schemas
}
