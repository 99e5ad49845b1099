//! The description of the API, OpenAPI 3.1: made from the list of routes.

use serde_json::{Map, Value, json};

use super::problem::PROBLEM_JSON;
use super::rest::schema::{
    self, Schemas, boolean, list, map, natural, nullable, object, one_of, reference, text,
};
use super::route::{Access, Answer, Body, Operation, Parameter, Place};

/// The document.
pub(super) fn document<'o>(operations: impl Iterator<Item = &'o Operation>, more_schemas: Schemas) -> Value {
    let mut paths = Map::new();
    for operation in operations {
        let methods = paths.entry(operation.path.replace("{*", "{")).or_insert_with(|| json!({}));
        methods[operation.method] = described(operation);
    }
    let mut schemas = schemas();
    schemas.extend(more_schemas);
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Seedbed node",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "Requests need the API token of the node, or the key of a user. With `private_reads = false`, reads \
                            on loopback need neither.",
            "license": { "name": "MIT OR Apache-2.0", "identifier": "MIT OR Apache-2.0" },
        },
        "paths": paths,
        "components": {
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
            "schemas": schemas,
        },
    })
}

fn described(operation: &Operation) -> Value {
    let mut described = json!({ "summary": operation.about, "responses": responses(operation) });
    match operation.access {
        Access::Anyone => described["security"] = json!([]),
        Access::Reader | Access::Writer => described["security"] = json!([{ "token": [] }]),
    }
    if let Some(body) = operation.body {
        described["requestBody"] = json!({ "required": !operation.is_optional, "content": content(body) });
    }
    if !operation.parameters.is_empty() {
        described["parameters"] = operation.parameters.iter().map(parameter).collect();
    }
    described
}

fn parameter(parameter: &Parameter) -> Value {
    let place = match parameter.place {
        Place::Path => "path",
        Place::Query => "query",
        Place::Header => "header",
    };
    json!({
        "name": parameter.name,
        "in": place,
        "description": parameter.about,
        "required": parameter.place == Place::Path,
        "schema": (parameter.schema)(),
    })
}

fn responses(operation: &Operation) -> Value {
    const ADDRESS: &[Answer] = &[
        (400, "The request is invalid.", Body::Problem),
        (405, "The route does not support this method.", Body::Problem),
        (421, "The request names a host that this node does not serve.", Body::Problem),
    ];
    const TOKEN: &[Answer] = &[
        (401, "The token or key is missing, wrong or expired.", Body::Problem),
        (403, "No grant of the user covers the request.", Body::Problem),
    ];
    const CHANGE: &[Answer] = &[(
        403,
        "No grant of the user covers the request, or the configuration of the node forbids the request.",
        Body::Problem,
    )];
    const BODY: &[Answer] = &[
        (408, "The request body did not arrive in time.", Body::Problem),
        (413, "The request body is too large.", Body::Problem),
        (415, "The `Content-Type` header does not name an expected type.", Body::Problem),
        (501, "The body has another transfer coding than `chunked`.", Body::Problem),
        super::rest::NODE_DOWN,
    ];
    let access: &[&[Answer]] = match operation.access {
        Access::Anyone => &[ADDRESS],
        Access::Reader => &[ADDRESS, TOKEN],
        Access::Writer => &[ADDRESS, TOKEN, CHANGE],
    };
    let body = if operation.body.is_some() { BODY } else { &[] };
    let all = access.iter().copied().flatten().chain(body).chain(operation.answers);
    all.map(|&(status, about, body)| {
        let mut answer = json!({ "description": about });
        if body != Body::Nothing {
            answer["content"] = content(body);
        }
        (status.to_string(), answer)
    })
    .collect::<Map<_, _>>()
    .into()
}

fn content(body: Body) -> Value {
    let any_object = json!({ "type": "object" });
    let (kind, schema) = match body {
        Body::Nothing => return json!({}),
        Body::Html => ("text/html; charset=utf-8", text()),
        Body::Text => ("text/plain", text()),
        Body::Json(name) => ("application/json", reference(name)),
        Body::AnyJson => ("application/json", any_object),
        Body::MergePatch => ("application/merge-patch+json", any_object),
        Body::JsonLines => ("application/x-ndjson", text()),
        // Any bytes: there is nothing that a schema could say of them.
        Body::Bytes(kind) => (kind, json!({})),
        Body::Events => ("text/event-stream", text()),
        Body::Problem => (PROBLEM_JSON, reference("Problem")),
    };
    json!({ kind: { "schema": schema } })
}

/// The schemas that every node has.
fn schemas() -> Schemas {
    let nodes = || list(natural());
    let cuts = || list(reference("Cut"));
    let event = [
        ("seq", natural()),
        ("node", natural()),
        ("life", natural()),
        ("step", natural()),
        ("wall", json!({ "type": "string", "format": "date-time" })),
        ("steady_ns", natural()),
        ("kind", one_of(&KINDS)),
        ("what", json!({})),
    ];
    let member = [("address", text()), ("votes", boolean()), ("keys", map(nullable("integer")))];
    let members = [("members", map(reference("Member"))), ("revoked", list(text())), ("behind", nodes())];
    let rotated =
        [("node", natural()), ("old", text()), ("new", text()), ("until", natural()), ("behind", nodes())];
    let summary = [
        ("name", text()),
        ("version", text()),
        ("api", nullable("string")),
        ("unready", nullable("string")),
        ("role", text()),
        ("facts", nullable("object")),
        ("life", natural()),
        ("since", nullable("string")),
        ("links_up", natural()),
        ("links_all", natural()),
        ("unheard", nullable("array")),
        ("disk_size_bytes", natural()),
        ("disk_available_bytes", natural()),
        (super::clocks::KEY, natural()),
        ("disk_hangs", boolean()),
        ("stalls", stalls()),
        ("link_busy", boolean()),
        ("concern", nullable("object")),
    ];
    let faults = [
        ("heal_all", boolean()),
        ("heal", cuts()),
        ("cut", cuts()),
        ("clock_jump_ms", json!({ "type": "integer" })),
        ("disk_full", boolean()),
    ];
    let problem = [("type", text()), ("title", text()), ("status", natural()), ("detail", text())];
    schema::named([
        ("Problem", object(problem, [])),
        ("Command", json!({ "description": "A command of the protocol that the node runs." })),
        ("Reply", json!({ "description": "A reply of the protocol that the node runs." })),
        ("Status", status()),
        ("Cluster", object([("nodes", list(reference("NodeSummary")))], [])),
        ("Verdict", object([("level", one_of(&["good", "warning", "bad"])), ("text", text())], [])),
        ("NodeSummary", object([("node", natural()), ("up", boolean())], summary)),
        ("Members", object([("epoch", natural()), ("voters", nodes()), ("others", nodes())], [])),
        ("Link", object([("peer", natural()), ("up", boolean()), ("lanes", map(reference("Lane")))], [])),
        ("Lane", object([("up", boolean()), ("connected", natural()), ("trouble", nullable("string"))], [])),
        (
            "Disk",
            object(
                ["recovered", "written", "checkpoints", "size_bytes", "available_bytes"]
                    .map(|name| (name, natural())),
                [],
            ),
        ),
        ("Event", object(event, [("service", text())])),
        ("Faults", object([], faults)),
        ("Cuts", object([("cuts", cuts())], [])),
        ("MemberList", object(members, [])),
        ("Member", object(member, [])),
        ("Revoke", object([], [("node", natural()), ("key", text())])),
        ("Revoked", object([("revoked", list(text())), ("behind", nodes())], [])),
        ("Rotate", object([("overlap_s", natural())], [])),
        ("Rotated", object(rotated, [])),
        ("Cut", object([("peer", natural())], [("way", one_of(&["to", "from", "both"]))])),
    ])
}

fn status() -> Value {
    let status = [
        ("node", natural()),
        ("name", text()),
        ("cluster", text()),
        ("protocol", text()),
        ("version", text()),
        ("up", boolean()),
        ("unready", nullable("string")),
        ("life", natural()),
        ("since", nullable("string")),
        ("uptime_ns", natural()),
        ("steps", natural()),
        ("role", text()),
        ("facts", map(text())),
        ("members", json!({ "anyOf": [{ "type": "null" }, reference("Members")] })),
        ("links", list(reference("Link"))),
        ("disk", reference("Disk")),
        ("events", list(reference("Event"))),
    ];
    let service = [
        ("name", text()),
        ("protocol", text()),
        ("role", text()),
        ("unready", nullable("string")),
        ("facts", map(text())),
    ];
    let optional = [
        ("services", list(object(service, []))),
        ("disk_hangs", boolean()),
        ("stalls", stalls()),
        ("link_busy", boolean()),
        ("concern", reference("Verdict")),
    ];
    object(status, optional)
}

fn stalls() -> Value {
    list(object([("peer", nullable("integer")), ("service", nullable("string")), ("cause", text())], []))
}

const KINDS: [&str; 9] =
    ["start", "stop", "role", "notice", "record", "checkpoint", "members", "link", "full"];
