//! The operations on files, and their description.

use axum::routing::{delete, get, post, put};
use seedbed_system_log::voters;
use seedbed_transport::http::rest::schema::{
    self, Schemas, boolean, list, natural, nullable, object, reference, text,
};
use seedbed_transport::http::rest::{NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Answer, Body, Operation, Parameter, Place, Route, Scope};

use super::{Api, CHECKSUM, SHARE_HEADER, admin, download, health, names, shares, upload};
use crate::VOTERS;

const FILE: &str = "/api/v1/files/{*name}";
const QUOTAS: &str = "/api/v1/storage/quotas";
const NAMED: Scope = Scope::Path("name");
const CONTENT: Body = Body::Bytes("application/octet-stream");

const UNKNOWN: Answer = (404, "There is no such file, upload, link, share or node.", Body::Problem);
const UNMET: Answer = (412, "The condition does not hold.", Body::Problem);
const FULL: Answer = (507, "A quota is used up, or the nodes are full.", Body::Problem);
const CHANGED: &[Answer] =
    &[(204, "The change is made.", Body::Nothing), UNKNOWN, UNMET, FULL, NODE_DOWN, NO_REPLY];
const READ: &[Answer] = &[
    (200, "The file.", CONTENT),
    (206, "The range.", CONTENT),
    (304, "The client has this version.", Body::Nothing),
    (416, "The range is outside the file.", Body::Problem),
    UNKNOWN,
    UNMET,
    NODE_DOWN,
    NO_REPLY,
];
const WRITTEN: &[Answer] = &[
    (200, "The file is replaced.", Body::Json("File")),
    (201, "The file is new.", Body::Json("File")),
    (202, "The upload continues at `offset`.", Body::Json("FileUpload")),
    (
        409,
        "The name breaks the `tree`, or the upload is at another offset or must begin again.",
        Body::Problem,
    ),
    UNKNOWN,
    UNMET,
    FULL,
    NODE_DOWN,
    NO_REPLY,
];

const NAME: Parameter = Parameter {
    name: "name",
    place: Place::Path,
    about: "The name of the file, which may have slashes.",
    schema: text,
};
const LINK: Parameter = Parameter { name: "link", about: "The end of the link.", ..NAME };
const PREFIX: Parameter =
    Parameter { name: "prefix", place: Place::Query, about: "The start of the names.", schema: text };
const FROM: Parameter = Parameter { name: "from", about: "`next` of the page before.", ..PREFIX };
const TO: Parameter = Parameter { name: "to", about: "The new name.", ..PREFIX };
const FOLDERS: Parameter =
    Parameter { name: "folders", about: "Whether a folder stands for its files.", schema: boolean, ..PREFIX };
const TREE: Parameter = Parameter {
    name: "tree",
    about: "Whether to refuse a new name that is a folder's, or lies below a file.",
    ..FOLDERS
};
const LIMIT: Parameter =
    Parameter { name: "limit", about: "Maximum number of names, up to 1000.", schema: natural, ..PREFIX };
const SIZE: Parameter = Parameter { name: "size", about: "The size of the whole file.", ..LIMIT };
const UPLOAD: Parameter = Parameter { name: "upload", about: "The upload that the body continues.", ..LIMIT };
const OFFSET: Parameter = Parameter { name: "offset", about: "Where it continues it.", ..LIMIT };
const HASH: Parameter = Parameter {
    name: CHECKSUM,
    place: Place::Header,
    about: "The BLAKE3 hash of the whole file.",
    schema: text,
};
const RANGE: Parameter = Parameter { name: "Range", about: "One range of bytes.", ..HASH };
const IF: Parameter = Parameter { name: "If-Match", about: "The expected versions, or `*`.", ..HASH };
const UNLESS: Parameter =
    Parameter { name: "If-None-Match", about: "Versions that are not wanted; `*` for a new name.", ..HASH };
const UNMODIFIED: Parameter =
    Parameter { name: "If-Unmodified-Since", about: "The latest expected `Last-Modified`.", ..HASH };
const MODIFIED: Parameter =
    Parameter { name: "If-Modified-Since", about: "The `Last-Modified` that the client has.", ..HASH };
const IF_RANGE: Parameter =
    Parameter { name: "If-Range", about: "The `ETag` or `Last-Modified` that the range is of.", ..HASH };

pub(super) const SHARE: &str = "/api/v1/shares/{id}";
const ID: Parameter = Parameter { name: "id", about: "The id of the share.", ..NAME };
const SECRET: Parameter = Parameter { name: SHARE_HEADER, about: "The secret of the share.", ..HASH };
const VIEW: Parameter =
    Parameter { name: "Idempotency-Key", about: "Requests with the same one are one view.", ..HASH };
const VIEWED: &[Answer] =
    &[READ[0], READ[1], UNKNOWN, (410, "The share has ended.", Body::Problem), NODE_DOWN, NO_REPLY];

pub(super) const ROUTES: &[Route<Api>] = &[
    Route {
        operation: Operation::read(
            "/api/v1/files",
            "Lists files, page by page.",
            &[(200, "A page.", Body::Json("Files")), NODE_DOWN, NO_REPLY],
        )
        .with(&[PREFIX, FROM, LIMIT, FOLDERS])
        .within(Scope::Listing("prefix")),
        handler: || get(names::list),
    },
    Route {
        operation: Operation::read(FILE, "Returns a file, or with HEAD its description.", READ)
            .with(&[NAME, RANGE, IF, UNLESS, UNMODIFIED, MODIFIED, IF_RANGE])
            .within(NAMED),
        handler: || get(download::get),
    },
    Route {
        operation: Operation::write("put", FILE, "Writes a file.", WRITTEN)
            .with(&[NAME, UPLOAD, OFFSET, TREE, HASH, IF, UNLESS, UNMODIFIED])
            .taking(CONTENT)
            .of_bytes(seedbed_core_files::FILE_MAX as usize)
            .within(NAMED),
        handler: || put(upload::put),
    },
    Route {
        operation: Operation::write("delete", FILE, "Deletes a file.", CHANGED)
            .with(&[NAME, IF, UNLESS, UNMODIFIED])
            .within(NAMED),
        handler: || delete(names::delete),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/storage/uploads/{*name}",
            "Begins a resumable upload, or finds the one with this name and content.",
            &[(200, "The upload.", Body::Json("FileUpload")), UNMET, FULL, NODE_DOWN, NO_REPLY],
        )
        .with(&[NAME, SIZE, HASH, IF, UNLESS, UNMODIFIED])
        .within(NAMED),
        handler: || post(upload::begin),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/storage/moves/{*name}",
            "Renames a file. Conditions are about the new name.",
            &[
                (204, "The change is made.", Body::Nothing),
                (
                    409,
                    "The new name breaks the `tree`, or a folder marker of S3 would leave all buckets.",
                    Body::Problem,
                ),
                UNKNOWN,
                UNMET,
                FULL,
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[NAME, TO, TREE, IF, UNLESS, UNMODIFIED])
        .within(NAMED),
        handler: || post(names::rename),
    },
    Route {
        operation: Operation::read(
            "/api/v1/storage/links/{*name}",
            "Returns a link to this version of a file, for 60 seconds.",
            &[(200, "Its `path`.", Body::AnyJson), UNKNOWN, NODE_DOWN, NO_REPLY],
        )
        .with(&[NAME])
        .within(NAMED),
        handler: || get(download::link),
    },
    Route {
        operation: Operation::read("/api/v1/storage/downloads/{link}", "Returns the file of a link.", READ)
            .with(&[LINK, RANGE])
            .open(),
        handler: || get(download::follow),
    },
    Route {
        operation: Operation::read(
            "/api/v1/storage/health",
            "Counts the good copies of all chunks.",
            &[(200, "Copies, bytes, policies, repair and nodes.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(health::health),
    },
    Route {
        operation: Operation::read(
            "/api/v1/storage/damaged",
            "Examines the next 1000 files, and lists those that cannot be read.",
            &[
                (200, "`name`, `damage` and `nodes` of such `files`, and `next`.", Body::AnyJson),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[FROM]),
        handler: || get(health::damaged),
    },
    Route {
        operation: Operation::read(
            QUOTAS,
            "Lists the quotas.",
            &[(200, "`folder`, `limit` and `used` of all `quotas`.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(admin::quotas),
    },
    Route {
        operation: Operation::write("post", QUOTAS, "Sets or removes a quota.", CHANGED)
            .taking(Body::Json("FileQuota"))
            .for_admins(),
        handler: || post(admin::set_quota),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/storage/nodes",
            "Changes the zone, weight or capacity of a node.",
            CHANGED,
        )
        .taking(Body::Json("StorageNode"))
        .for_admins(),
        handler: || post(admin::assign),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/storage/scrub",
            "Lets all nodes verify their chunks.",
            CHANGED,
        )
        .for_admins(),
        handler: || post(admin::scrub),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/storage/rekey",
            "Wraps the keys of the next files with the present cluster key.",
            &[(200, "How many have `changed`, and `next`.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        )
        .with(&[FROM])
        .for_admins(),
        handler: || post(admin::rekey),
    },
    Route {
        operation: Operation::write(
            "post",
            "/api/v1/storage/shares/{*name}",
            "Shares a file for a number of views.",
            &[(201, "The share, with its `link`.", Body::AnyJson), UNKNOWN, NODE_DOWN, NO_REPLY],
        )
        .with(&[NAME])
        .taking(Body::Json("NewShare"))
        .within(NAMED),
        handler: || post(shares::add),
    },
    Route {
        operation: Operation::read(
            "/api/v1/shares",
            "Lists the shares from and for the user; for administrators, all.",
            &[(200, "`shares`, each with its `state`, and `next`.", Body::AnyJson), NODE_DOWN, NO_REPLY],
        )
        .with(&[FROM])
        .within(Scope::Handler),
        handler: || get(shares::list),
    },
    Route {
        operation: Operation::read(SHARE, "Views a share for this user. HEAD counts no view.", VIEWED)
            .with(&[ID, VIEW, RANGE])
            .within(Scope::Handler),
        handler: || get(shares::view_as_user),
    },
    Route {
        operation: Operation::write("delete", SHARE, "Removes a share.", CHANGED)
            .with(&[ID])
            .within(Scope::Handler),
        handler: || delete(shares::remove),
    },
    Route {
        operation: Operation::read(
            "/api/v1/shared",
            "Views a share by its secret. HEAD counts no view.",
            VIEWED,
        )
        .with(&[SECRET, VIEW, RANGE])
        .open(),
        handler: || get(shares::view_by_secret),
    },
    voters::list_route(VOTERS),
    voters::change_route(VOTERS),
];

pub(super) fn schemas() -> Schemas {
    let file = [
        ("name", text()),
        ("size", natural()),
        ("version", natural()),
        ("modified", text()),
        ("blake3", nullable("string")),
    ];
    let page = [("files", list(reference("File"))), ("folders", list(text())), ("next", nullable("string"))];
    let node =
        [("zone", nullable("string")), ("weight", nullable("integer")), ("capacity", nullable("integer"))];
    let mut schemas = schema::named([
        ("File", object(file, [])),
        ("Files", object(page, [])),
        ("FileUpload", object([("upload", natural()), ("offset", natural())], [])),
        ("FileQuota", object([("folder", text())], [("limit", nullable("integer"))])),
        (
            "NewShare",
            object([("views", natural()), ("lifetime_s", natural())], [("with", nullable("string"))]),
        ),
        ("StorageNode", object([("node", natural())], node)),
    ]);
    schemas.extend(voters::schemas());
    schemas
}
