//! What can be asked, described.

use axum::routing::{delete, get, patch, post, put};
use seedbed_core_documents::DOCUMENT_NAME_MAX;
use seedbed_core_documents::replica::Replica;
use seedbed_transport::http::rest::schema::{
    self, Schemas, described, list, map, natural, nullable, object, one_of, reference, text,
};
use seedbed_transport::http::rest::{DISK_FULL, NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Answer, ApiState, Body, Operation, Parameter, Place, Route, Scope};
use serde_json::{Value, json};

use super::target::DOCUMENT_BODY_MAX;
use super::{bulk, feed, reading, writing};

const COLLECTIONS: &str = "/api/v1/collections";
const COLLECTION: &str = "/api/v1/collections/{collection}";
const DOCUMENTS: &str = "/api/v1/collections/{collection}/documents";
const DOCUMENT: &str = "/api/v1/collections/{collection}/documents/{*id}";
const BULK: &str = "/api/v1/collections/{collection}/bulk";
const MATCHING: &str = "/api/v1/collections/{collection}/delete-matching";
const CHANGES: &str = "/api/v1/collections/{collection}/changes";

const NO_COLLECTION: Answer = (404, "The collection does not exist.", Body::Problem);
const NO_DOCUMENT: Answer = (404, "The collection or document does not exist.", Body::Problem);
const CHANGED: Answer =
    (412, "The version of the document does not fulfil `If-Match` or `If-None-Match`.", Body::Problem);
const UNFIT: Answer = (422, "The body is JSON, but not a valid document or change.", Body::Problem);
const LARGE: Answer = (413, "The request body or the resulting document is too large.", Body::Problem);

const UNCONFIRMED: &str = "This replica has the write on disk, but no majority has confirmed it. It spreads later, and may lose to an \
                           earlier write.";

const PUT_DONE: &str = "The document is on disk; 201 if it is new. The answer has an `ETag` if a reader gets exactly the bytes \
                        that were sent.";

const IN_COLLECTION: &[Parameter] = &[NAME];
const WRITE_COLLECTION: &[Parameter] = &[NAME, COPIES];
const WRITE_DOCUMENT: &[Parameter] = &[NAME, ID, IF_MATCH, IF_NONE_MATCH, COPIES];

const COPIES: Parameter = Parameter {
    name: "copies",
    place: Place::Query,
    about: "Answer when this many replicas have the write on disk. If too few make progress for five seconds, the answer is 504 \
            and tells how many have it. The write stays in any case. Default: a majority while one can be reached, and else 202.",
    schema: || json!({ "type": "integer", "minimum": 1 }),
};

const NAME: Parameter = Parameter {
    name: "collection",
    place: Place::Path,
    about: "Name of the collection.",
    schema: || json!({ "type": "string", "pattern": "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,63}$" }),
};
const ID: Parameter = Parameter {
    name: "id",
    place: Place::Path,
    about: "The `_id` of the document, percent-encoded. Slashes may stay as they are.",
    schema: key,
};
/// The `_id` of a document.
fn key() -> Value {
    json!({ "type": "string", "minLength": 1, "maxLength": DOCUMENT_NAME_MAX })
}

const IF_MATCH: Parameter = Parameter {
    name: "If-Match",
    place: Place::Header,
    about: "Execute the request only if the document has one of these versions, or, with `*`, if it exists.",
    schema: text,
};
const IF_NONE_MATCH: Parameter = Parameter {
    name: "If-None-Match",
    place: Place::Header,
    about: "Execute the request only if the document has none of these versions, or, with `*`, if it does not exist.",
    schema: text,
};

const READING: &[Parameter] = &[
    NAME,
    ID,
    IF_MATCH,
    IF_NONE_MATCH,
    Parameter {
        name: "copies",
        place: Place::Query,
        about: "Merge the states of this many replicas, the asked one included. If too few answer within five seconds, the \
                answer is 504, without a document.",
        schema: || json!({ "type": "integer", "minimum": 1, "default": 1 }),
    },
    Parameter {
        name: "siblings",
        place: Place::Query,
        about: "If true, the answer is a `Found`: the document, its version and its `siblings`, which are all values of \
                the fields that keep several concurrent writes.",
        schema: || json!({ "type": "boolean", "default": false }),
    },
];

const QUERY: &[Parameter] = &[
    NAME,
    Parameter {
        name: "where",
        place: Place::Query,
        about: "A condition: a path, an operator (= < <= > >= ^=) and a value, as in `/age>=18` or `/name^=An`. A value \
                that is not valid JSON is a string. Documents must match all conditions.",
        schema: || json!({ "type": "array", "items": { "type": "string" } }),
    },
    Parameter {
        name: "sort",
        place: Place::Query,
        about: "Order: `_id`, `written` (the time of the last write), or a path. A minus sign before it reverses the \
                order. The default is the order of storage, which is the fastest, and the same on all replicas.",
        schema: || json!({ "type": "string" }),
    },
    Parameter {
        name: "limit",
        place: Place::Query,
        about: "Maximum number of documents in the answer.",
        schema: || json!({ "type": "integer", "minimum": 1, "default": 100 }),
    },
    Parameter {
        name: "after",
        place: Place::Query,
        about: "The token `next` of the previous page.",
        schema: text,
    },
];

const FEED: &[Parameter] = &[
    NAME,
    Parameter {
        name: "after",
        place: Place::Query,
        about: "The id of an event, or the token `changes` of a page: only changes since then. Default: all documents.",
        schema: text,
    },
    Parameter {
        name: "follow",
        place: Place::Query,
        about: "If true, the stream continues with new changes as they happen.",
        schema: || json!({ "type": "boolean", "default": true }),
    },
    Parameter {
        name: "Last-Event-ID",
        place: Place::Header,
        about: "Same as `after`, and takes precedence over it.",
        schema: text,
    },
];

pub(super) const ROUTES: &[Route<ApiState<Replica>>] = &[
    Route {
        operation: Operation::read(
            COLLECTIONS,
            "The names of the collections.",
            &[(200, "The names, in alphabetical order.", Body::Json("Collections")), NODE_DOWN, NO_REPLY],
        )
        .within(Scope::Handler),
        handler: || get(reading::collections),
    },
    Route {
        operation: Operation::read(
            COLLECTION,
            "The schema of a collection.",
            &[
                (200, "The name and the schema, as `PUT` takes it.", Body::Json("CollectionInfo")),
                NO_COLLECTION,
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(IN_COLLECTION)
        .within(Scope::Path("collection")),
        handler: || get(reading::collection),
    },
    Route {
        operation: Operation::write(
            "put",
            COLLECTION,
            "Creates a collection. Without a schema in the body, the last write wins in each field of a document.",
            &[
                (201, "The collection is created, or has got the atomic fields that it lacked.", Body::Json("Collection")),
                (202, UNCONFIRMED, Body::Json("Collection")),
                (409, "The collection exists already, or the limit of collections is reached.", Body::Problem),
                (422, "The schema is invalid, or has atomic fields before all members are upgraded.", Body::Problem),
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_COLLECTION)
        .taking(Body::Json("CollectionSchema"))
        .optionally()
        .within(Scope::Path("collection"))
        .for_admins(),
        handler: || put(writing::create),
    },
    Route {
        operation: Operation::write(
            "delete",
            COLLECTION,
            "Deletes a collection with all its documents.",
            &[
                (202, UNCONFIRMED, Body::Nothing),
                (204, "The collection is deleted.", Body::Nothing),
                NO_COLLECTION,
                NODE_DOWN,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_COLLECTION)
        .within(Scope::Path("collection"))
        .for_admins(),
        handler: || delete(writing::drop),
    },
    Route {
        operation: Operation::read(
            DOCUMENTS,
            "Lists the documents that match all conditions, page by page.",
            &[
                (200, "A page of documents, and the token of the next page.", Body::Json("Page")),
                (400, "The query or its token is invalid.", Body::Problem),
                NO_COLLECTION,
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(QUERY)
        .within(Scope::Path("collection")),
        handler: || get(reading::documents),
    },
    Route {
        operation: Operation::write(
            "post",
            DOCUMENTS,
            "Adds a document. Without an `_id`, the document gets a new one.",
            &[
                (201, "The document is on disk. `Location` is its path, `ETag` its version.", Body::Json("Written")),
                (202, UNCONFIRMED, Body::Json("Written")),
                NO_COLLECTION,
                (409, "A document with this `_id` exists already.", Body::Problem),
                LARGE,
                UNFIT,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_COLLECTION)
        .taking(Body::AnyJson)
        .of_bytes(DOCUMENT_BODY_MAX)
        .within(Scope::Path("collection")),
        handler: || post(writing::add),
    },
    Route {
        operation: Operation::read(
            DOCUMENT,
            "Returns a document.",
            &[
                (
                    200,
                    "The document with its `_id`, or, with `siblings=true`, a `Found`. `ETag` is its version.",
                    Body::AnyJson,
                ),
                (304, "The document has a version that `If-None-Match` names.", Body::Nothing),
                (400, "The query is invalid.", Body::Problem),
                NO_DOCUMENT,
                CHANGED,
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(READING)
        .within(Scope::Path("collection")),
        handler: || get(reading::document),
    },
    Route {
        operation: Operation::write(
            "put",
            DOCUMENT,
            "Replaces a document as a whole, or creates it.",
            &[
                (200, PUT_DONE, Body::Json("Written")),
                (201, PUT_DONE, Body::Json("Written")),
                (202, UNCONFIRMED, Body::Json("Written")),
                NO_COLLECTION,
                CHANGED,
                LARGE,
                UNFIT,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_DOCUMENT)
        .taking(Body::AnyJson)
        .of_bytes(DOCUMENT_BODY_MAX)
        .within(Scope::Path("collection")),
        handler: || put(writing::put),
    },
    Route {
        operation: Operation::write(
            "patch",
            DOCUMENT,
            "Changes a document with a merge patch (RFC 7396).",
            &[
                (200, "The document is on disk. `ETag` is its version.", Body::Json("Written")),
                (202, UNCONFIRMED, Body::Json("Written")),
                NO_DOCUMENT,
                CHANGED,
                LARGE,
                UNFIT,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_DOCUMENT)
        .taking(Body::MergePatch)
        .of_bytes(DOCUMENT_BODY_MAX)
        .within(Scope::Path("collection")),
        handler: || patch(writing::patch),
    },
    Route {
        operation: Operation::write(
            "delete",
            DOCUMENT,
            "Deletes a document.",
            &[
                (202, UNCONFIRMED, Body::Nothing),
                (204, "The document is deleted.", Body::Nothing),
                NO_DOCUMENT,
                CHANGED,
                NODE_DOWN,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_DOCUMENT)
        .within(Scope::Path("collection")),
        handler: || delete(writing::delete),
    },
    Route {
        operation: Operation::write(
            "post",
            BULK,
            "Writes many documents, one per line. A document with an `_id` replaces the existing one, so a client can \
             repeat the request.",
            &[
                (200, "The `_id` of each document that is on disk, and the refused lines.", Body::Json("Bulk")),
                (202, UNCONFIRMED, Body::Json("Bulk")),
                NO_COLLECTION,
                LARGE,
                NODE_DOWN,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_COLLECTION)
        .taking(Body::JsonLines)
        .of_bytes(bulk::BULK_BODY_MAX)
        .within(Scope::Path("collection")),
        handler: || post(bulk::write),
    },
    Route {
        operation: Operation::write(
            "post",
            MATCHING,
            "Deletes all documents that equal the body, apart from their `_id`.",
            &[
                (200, "The `_id` of each deleted document.", Body::Json("Deleted")),
                (202, UNCONFIRMED, Body::Json("Deleted")),
                NO_COLLECTION,
                UNFIT,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(WRITE_COLLECTION)
        .taking(Body::AnyJson)
        .of_bytes(DOCUMENT_BODY_MAX)
        .within(Scope::Path("collection")),
        handler: || post(writing::delete_matching),
    },
    Route {
        operation: Operation::read(
            CHANGES,
            "The latest change of each document, in the order in which this node received them, then new changes as they \
             happen. The tokens are valid only at this node.",
            &[
                (
                    200,
                    "Documents; `document` is null if it was deleted. A client can continue after each event with an id.",
                    Body::Events,
                ),
                (400, "The token is invalid.", Body::Problem),
                NO_COLLECTION,
                (
                    410,
                    "The token has expired: it is too old, comes from another node, or is older than the collection or the \
                     disk of the node. Read the whole collection again, without a token.",
                    Body::Problem,
                ),
                (503, "The node is down, or too many event streams are open.", Body::Problem),
                NO_REPLY,
            ],
        )
        .with(FEED)
        .within(Scope::Path("collection")),
        handler: || get(feed::changes),
    },
];

/// Schemas of requests and answers.
pub(super) fn schemas() -> Schemas {
    let version = || described(text(), "The version as 64 hexadecimal digits, equal to the entity tag.");
    let found = json!({
        "type": "object",
        "required": ["_id", "version", "document"],
        "properties": {
            "_id": key(),
            "version": version(),
            "document": nullable("object"),
            "siblings": described(
                map(list(json!({}))),
                "All values of the fields that keep several concurrent writes, by path. The first value is the one in the \
                 document. Missing if there are no such fields.",
            ),
        },
        "additionalProperties": false,
    });
    let kinds = described(
        map(one_of(&["multi_value", "counter", "set", "atomic"])),
        "How fields merge, by their path.",
    );
    let schema = json!({
        "type": "object",
        "properties": { "deletes": one_of(&["win", "yield_to_updates"]), "fields": kinds },
        "additionalProperties": false,
    });
    let page = [("documents", list(reference("Found"))), ("next", nullable("string")), ("changes", text())];
    let refused = object([("line", natural()), ("status", natural()), ("detail", text())], []);
    let bulk = [("written", natural()), ("ids", list(nullable("string"))), ("refused", list(refused))];
    schema::named([
        ("Found", found),
        ("Collections", object([("collections", list(text()))], [])),
        ("Collection", object([("collection", text())], [])),
        ("CollectionInfo", object([("collection", text()), ("schema", reference("CollectionSchema"))], [])),
        ("CollectionSchema", schema),
        ("Written", object([("_id", key()), ("version", version())], [])),
        ("Deleted", object([("ids", list(key()))], [])),
        ("Page", object(page, [])),
        ("Bulk", object(bulk, [])),
    ])
}
