//! What is read: names of collections, documents, pages of queries.

use std::fmt::Write;

use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use seedbed_contract::users::Level;
use seedbed_core_documents::replica::{Command, DocumentView, Replica, Reply};
use seedbed_transport::http::conditions::{self, Conditions, Reading, Validators};
use seedbed_transport::http::rest::{self, json_text};
use seedbed_transport::http::{ApiState, Caller, Problem};
use serde_json::json;

use super::copies::{Copies, read_locally};
use super::target::{self, InCollection, InDocument, Key};
use super::writing::Plan;
use super::{errors, query};

/// Whoever keeps a copy asks whether it is still true.
const CACHE: HeaderValue = HeaderValue::from_static("private, no-cache");

pub(super) async fn collections(
    State(api): State<ApiState<Replica>>,
    caller: Caller,
    uri: Uri,
) -> Result<Response, Problem> {
    Copies::refuse_quorum(&uri)?;
    match read_locally(&api, Command::ListCollections).await? {
        Reply::Collections(names) => {
            let names = names.iter().filter(|name| caller.may(Level::Read, &name.to_string()));
            let names: Vec<String> = names.map(|name| format!("\"{name}\"")).collect();
            Ok(json_text(format!("{{\"collections\":[{}]}}", names.join(","))))
        }
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn collection(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    uri: Uri,
) -> Result<Response, Problem> {
    Copies::refuse_quorum(&uri)?;
    let collection = target::collection(path)?;
    match read_locally(&api, Command::ReadSchema { collection: collection.clone() }).await? {
        Reply::Schema(schema) => {
            let schema = Plan::from(&schema);
            Ok(rest::json(&json!({ "collection": collection.as_str(), "schema": schema })))
        }
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn document(
    State(api): State<ApiState<Replica>>,
    path: InDocument,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let (collection, Key { id, .. }) = target::document(path)?;
    let asked = rest::pairs(uri.query(), &["siblings", "copies"])?;
    let siblings = asked.iter().find(|(name, _)| name == "siblings");
    let siblings = siblings.map_or(Ok(false), |(name, value)| rest::flag(name, value))?;
    let found = match Copies::of_read(&uri)?.ask(&api, Command::GetDocument { collection, id }).await?.reply {
        Reply::Document(found) => found,
        other => return Err(errors::unexpected(other)),
    };
    let tags = [(header::ETAG, conditions::tag(found.version)), (header::CACHE_CONTROL, CACHE)];
    match Conditions::strict(&headers)?.check_read(&Validators::of_version(found.version))? {
        Reading::NotModified => Ok((StatusCode::NOT_MODIFIED, tags).into_response()),
        Reading::Content if siblings => {
            let mut text = String::new();
            push(&mut text, &found);
            Ok((tags, json_text(text)).into_response())
        }
        Reading::Content => {
            let body = found.document.ok_or_else(lost)?;
            Ok((tags, json_text(body.as_str().to_owned())).into_response())
        }
    }
}

/// A replica that finds a document has its content.
fn lost() -> Problem {
    Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "the reply of the node has no content for the document")
}

pub(super) async fn documents(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    uri: Uri,
) -> Result<Response, Problem> {
    let collection = target::collection(path)?;
    Copies::refuse_quorum(&uri)?;
    let query = query::read(uri.query())?;
    match read_locally(&api, Command::ReadCollection { collection, query }).await? {
        Reply::Documents { documents, next, changes } => {
            let mut text = String::from("{\"documents\":[");
            for (at, found) in documents.iter().enumerate() {
                text.push_str(if at == 0 { "" } else { "," });
                push(&mut text, found);
            }
            let next = next.map_or_else(|| "null".to_owned(), |next| format!("\"{next}\""));
            let _ = write!(text, "],\"next\":{next},\"changes\":\"{changes}\"}}");
            Ok(json_text(text))
        }
        other => Err(errors::unexpected(other)),
    }
}

/// A document with its version and the values that fields keep besides the one in it, as JSON: put together
/// from texts that are JSON already.
pub(super) fn push(text: &mut String, found: &DocumentView) {
    let body = found.document.as_ref().map_or("null", |document| document.as_str());
    let key = serde_json::Value::from(found.key());
    let _ = write!(text, "{{\"_id\":{key},\"version\":\"{}\",\"document\":{body}", found.version);
    for (nth, (path, values)) in found.siblings.iter().enumerate() {
        text.push_str(if nth == 0 { ",\"siblings\":{" } else { "," });
        let values: Vec<&str> = values.iter().map(|value| value.as_str()).collect();
        let _ = write!(text, "{}:[{}]", serde_json::Value::from(path.to_string()), values.join(","));
    }
    text.push_str(if found.siblings.is_empty() { "}" } else { "}}" });
}

#[cfg(test)]
mod tests {
    use seedbed_contract::ordered::OrderedMap;

    use seedbed_contract::{Json, NodeId};
    use seedbed_core_documents::replica::Version;
    use seedbed_core_documents::{DocumentId, Pointer, Stamp, Writer};
    use serde_json::Value;

    use super::*;

    #[test]
    fn a_document_is_told_with_the_values_that_its_fields_keep() {
        let values = |text: &[&str]| text.iter().map(|text| Json::parse(text).unwrap()).collect();
        let siblings: OrderedMap<Pointer, Vec<Json>> = [
            ("/a\"b".parse().unwrap(), values(&["1", "null"])),
            ("/c/d".parse().unwrap(), values(&["[2]", "\"x\""])),
        ]
        .into();
        let (id, stamp) = (DocumentId::numbered(1), Stamp { time: 1, writer: Writer::first(NodeId(0)) });
        let document = Json::parse("{\"n\":1}").ok();
        let told = |siblings| {
            let mut text = String::new();
            push(
                &mut text,
                &DocumentView {
                    id,
                    name: None,
                    version: Version([7; 32]),
                    stamp,
                    document: document.clone(),
                    siblings,
                },
            );
            serde_json::from_str::<Value>(&text).unwrap()
        };
        let mut expected =
            json!({ "_id": id.to_string(), "version": "07".repeat(32), "document": { "n": 1 } });
        assert_eq!(told(OrderedMap::new()), expected);
        expected["siblings"] = json!({ "/a\"b": [1, null], "/c/d": [[2], "x"] });
        assert_eq!(told(siblings), expected);
    }
}
