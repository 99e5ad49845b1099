//! What a request is about: names in its path, and JSON in its body.

use std::fmt;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, Request};
use axum::http::{StatusCode, header};
use seedbed_contract::{Json, JsonError};
use seedbed_core_documents::replica::Replica;
use seedbed_core_documents::{DocumentId, DocumentIdError, Name, Refusal};
use seedbed_transport::http::rest::excerpt;
use seedbed_transport::http::{ApiState, Problem};

use super::errors;

/// The longest body of one document, in bytes: its canonical text, which has a limit of its own, may be
/// shorter.
pub(super) const DOCUMENT_BODY_MAX: usize = 2 << 20;

pub(super) type InCollection = Result<Path<String>, PathRejection>;
pub(super) type InDocument = Result<Path<(String, String)>, PathRejection>;

/// The collection that a path names.
pub(super) fn collection(path: InCollection) -> Result<Name, Problem> {
    let Path(name) = path?;
    named(&name)
}

/// The document that a path names.
pub(super) fn document(path: InDocument) -> Result<(Name, Key), Problem> {
    let Path((collection, key)) = path?;
    let key = Key::read(&key)
        .ok_or_else(|| Problem::bad_request(format!("`{}`: {DocumentIdError}", excerpt(&key))))?;
    Ok((named(&collection)?, key))
}

/// The `_id` of a document.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Key {
    pub(super) id: DocumentId,
    /// The text, unless it is the id.
    name: Option<String>,
}

impl Key {
    fn read(text: &str) -> Option<Self> {
        let id: DocumentId = text.parse().ok()?;
        Some(Self { id, name: id.is_of_name().then(|| text.to_owned()) })
    }

    /// The `_id` in a document, if there is one. Only those documents are parsed that may have one.
    pub(super) fn of(document: &Json) -> Result<Option<Self>, Problem> {
        if !document.as_str().contains("\"_id\":") {
            return Ok(None);
        }
        match document.value().get("_id") {
            None => Ok(None),
            Some(key) => {
                let key = key.as_str().and_then(Self::read);
                key.map(Some).ok_or_else(|| errors::problem(&Refusal::BadId))
            }
        }
    }

    /// The key of a document that was written, as the request names it.
    pub(super) fn written(id: DocumentId, named: Option<Self>) -> Self {
        named.filter(|named| named.id == id).unwrap_or(Self { id, name: None })
    }

    /// The document with this key as its `_id`.
    pub(super) fn put_into(&self, document: &Json) -> Result<Json, Problem> {
        let mut body = document.value();
        let Some(fields) = body.as_object_mut() else { return Err(errors::problem(&Refusal::NotAnObject)) };
        match fields.get("_id").map(|key| key.as_str().and_then(Self::read)) {
            Some(Some(other)) if other.id == self.id => return Ok(document.clone()),
            Some(Some(_)) => return Err(errors::problem(&Refusal::OtherId)),
            Some(None) => return Err(errors::problem(&Refusal::BadId)),
            None => drop(fields.insert("_id".to_owned(), self.to_string().into())),
        }
        parse(body.to_string().as_bytes())
    }

    /// Whether a document must hold the key, because it does not follow from the id.
    pub(super) const fn is_name(&self) -> bool {
        self.name.is_some()
    }

    /// As JSON.
    pub(super) fn json(&self) -> String {
        match &self.name {
            None => format!("\"{}\"", self.id),
            Some(name) => serde_json::Value::from(name.as_str()).to_string(),
        }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            None => self.id.fmt(f),
            Some(name) => f.write_str(name),
        }
    }
}

fn named(name: &str) -> Result<Name, Problem> {
    name.parse()
        .map_err(|refusal| Problem::bad_request(format!("invalid collection `{}`: {refusal}", excerpt(name))))
}

/// The JSON that a request brings.
pub(super) async fn json(api: &ApiState<Replica>, request: Request, kinds: &[&str]) -> Result<Json, Problem> {
    Ok(json_as_sent(api, request, kinds).await?.0)
}

/// The JSON that a request brings, and whether its text is canonical.
pub(super) async fn json_as_sent(
    api: &ApiState<Replica>,
    request: Request,
    kinds: &[&str],
) -> Result<(Json, bool), Problem> {
    let payload = api.body(request, kinds, DOCUMENT_BODY_MAX).await?;
    let json = parse(&payload.bytes)?;
    let is_canonical = json.as_str().as_bytes() == payload.bytes;
    Ok((json, is_canonical))
}

/// The JSON that a request may bring. What brings nothing need not say what that is.
pub(super) async fn optional(api: &ApiState<Replica>, request: Request) -> Result<Option<Json>, Problem> {
    let is_said = request.headers().contains_key(header::CONTENT_TYPE);
    let kinds: &[&str] = if is_said { &["application/json"] } else { &[] };
    let payload = api.body(request, kinds, api.body_max()).await?;
    match payload.bytes.is_empty() {
        true => Ok(None),
        false if is_said => parse(&payload.bytes).map(Some),
        false => {
            let detail = "expected the header `Content-Type: application/json`";
            Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail))
        }
    }
}

pub(super) fn parse(bytes: &[u8]) -> Result<Json, Problem> {
    let text = std::str::from_utf8(bytes)
        .map_err(|error| Problem::bad_request(format!("the request body is not UTF-8: {error}")))?;
    Json::parse(text).map_err(|error| {
        let status = match error {
            JsonError::Syntax(_) => StatusCode::BAD_REQUEST,
            JsonError::TooDeep | JsonError::TooWide(_) => StatusCode::UNPROCESSABLE_ENTITY,
        };
        Problem::new(status, error.to_string())
    })
}
