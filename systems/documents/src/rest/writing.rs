//! What is written: collections and single documents.

use std::collections::BTreeMap;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use seedbed_core_documents::replica::{Command, Replica, Reply, Version};
use seedbed_core_documents::{Deletes, FieldKind, Name, Pointer, Refusal, Schema};
use seedbed_transport::http::conditions::{self, Conditions};
use seedbed_transport::http::rest::{self, json_text};
use seedbed_transport::http::{ApiState, Problem};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::condition::{self, Precondition, Write};
use super::copies::{Answered, Copies, status};
use super::errors;
use super::target::{self, InCollection, InDocument, Key};

/// What a new collection may say of itself.
#[derive(Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case", default)]
pub(super) struct Plan {
    deletes: DeletesPlan,
    /// Kinds by path.
    fields: BTreeMap<Pointer, KindPlan>,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
enum DeletesPlan {
    #[default]
    Win,
    YieldToUpdates,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
enum KindPlan {
    MultiValue,
    Counter,
    Set,
    Atomic,
}

impl Plan {
    fn schema(self) -> Result<Schema, Problem> {
        let deletes = match self.deletes {
            DeletesPlan::Win => Deletes::Win,
            DeletesPlan::YieldToUpdates => Deletes::YieldToUpdates,
        };
        let kind = |plan| match plan {
            KindPlan::MultiValue => FieldKind::MultiValue,
            KindPlan::Counter => FieldKind::Counter,
            KindPlan::Set => FieldKind::Set,
            KindPlan::Atomic => FieldKind::Atomic,
        };
        let fields: Vec<_> = self.fields.into_iter().map(|(path, plan)| (path, kind(plan))).collect();
        // Elsewhere, `*` is an ordinary name, which earlier schemas may have.
        let has_star = |path: &Pointer| path.to_string().split('/').any(|name| name == "*");
        let mut starred = fields.iter().filter(|(path, _)| has_star(path));
        if starred.clone().any(|(_, kind)| *kind == FieldKind::Atomic)
            && let Some((path, _)) = starred.find(|(_, kind)| *kind != FieldKind::Atomic)
        {
            let detail = format!(
                "`{path}` is not atomic: only in the path of an atomic field, `*` stands for every key"
            );
            return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, detail));
        }
        Schema::new(deletes, fields).map_err(|refusal| errors::problem(&refusal))
    }
}

impl From<&Schema> for Plan {
    fn from(schema: &Schema) -> Self {
        let deletes = match schema.deletes() {
            Deletes::Win => DeletesPlan::Win,
            Deletes::YieldToUpdates => DeletesPlan::YieldToUpdates,
        };
        let fields = schema.fields().map(|(path, kind)| {
            let kind = match kind {
                FieldKind::MultiValue => KindPlan::MultiValue,
                FieldKind::Counter => KindPlan::Counter,
                FieldKind::Set => KindPlan::Set,
                FieldKind::Atomic => KindPlan::Atomic,
            };
            (path.clone(), kind)
        });
        Self { deletes, fields: fields.collect() }
    }
}

pub(super) async fn create(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    request: Request,
) -> Result<Response, Problem> {
    let (collection, copies) = (target::collection(path)?, Copies::of_write(request.uri())?);
    let plan = match target::optional(&api, request).await? {
        None => Plan::default(),
        // A list would pass for the fields in their order.
        Some(body) if !body.as_str().starts_with('{') => {
            return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "the schema must be a JSON object"));
        }
        Some(body) => serde_json::from_str(body.as_str()).map_err(|error| {
            Problem::new(
                StatusCode::UNPROCESSABLE_ENTITY,
                format!("the schema of the collection is invalid: {error}"),
            )
        })?,
    };
    let schema = plan.schema()?;
    let body = format!("{{\"collection\":\"{collection}\"}}");
    let Answered { reply, is_confirmed } =
        copies.ask(&api, Command::CreateCollection { collection, schema }).await?;
    match reply {
        Reply::Done => Ok((status(StatusCode::CREATED, is_confirmed), json_text(body)).into_response()),
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn drop(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    uri: Uri,
) -> Result<StatusCode, Problem> {
    let (collection, copies) = (target::collection(path)?, Copies::of_write(&uri)?);
    let Answered { reply, is_confirmed } = copies.ask(&api, Command::DeleteCollection { collection }).await?;
    match reply {
        Reply::Done => Ok(status(StatusCode::NO_CONTENT, is_confirmed)),
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn add(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    request: Request,
) -> Result<Response, Problem> {
    let (collection, copies) = (target::collection(path)?, Copies::of_write(request.uri())?);
    let document = target::json(&api, request, &["application/json"]).await?;
    let key = Key::of(&document)?;
    let answered =
        copies.ask(&api, Command::AddDocument { collection: collection.clone(), document }).await?;
    added(&collection, key, answered)
}

/// What is told of a new document. `key` is the `_id` that the request has named.
fn added(collection: &Name, key: Option<Key>, answered: Answered) -> Result<Response, Problem> {
    let Reply::Written { id, .. } = answered.reply else { return Err(errors::unexpected(answered.reply)) };
    let key = Key::written(id, key);
    let location = format!("/api/v1/collections/{collection}/documents/{}", rest::escaped(&key.to_string()));
    let mut response = written(StatusCode::CREATED, &key, answered)?;
    if let Ok(location) = HeaderValue::try_from(location) {
        response.headers_mut().insert(header::LOCATION, location);
    }
    Ok(response)
}

/// What is told of a write.
fn written(
    usual: StatusCode,
    key: &Key,
    Answered { reply, is_confirmed }: Answered,
) -> Result<Response, Problem> {
    match reply {
        Reply::Written { version, .. } => {
            let body = json_text(format!("{{\"_id\":{},\"version\":\"{version}\"}}", key.json()));
            Ok((status(usual, is_confirmed), [(header::ETAG, conditions::tag(version))], body)
                .into_response())
        }
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn put(
    State(api): State<ApiState<Replica>>,
    path: InDocument,
    headers: HeaderMap,
    request: Request,
) -> Result<Response, Problem> {
    let ((collection, key), copies) = (target::document(path)?, Copies::of_write(request.uri())?);
    let (document, is_canonical) = target::json_as_sent(&api, request, &["application/json"]).await?;
    let sent = is_canonical.then(|| document.clone());
    let document = if key.is_name() { key.put_into(&document)? } else { document };
    let id = key.id;
    let conditions = Conditions::strict(&headers)?;
    let write = Write { api: &api, collection: &collection, id, conditions, copies };
    let command = |precondition: Precondition| {
        let collection = collection.clone();
        Ok(match precondition {
            // Where there must be nothing, a document is added under its name: whoever is faster wins.
            Precondition::Absence => Command::AddDocument { collection, document: key.put_into(&document)? },
            other => Command::PutDocument {
                collection,
                id,
                document: document.clone(),
                expected: other.of_existing()?,
            },
        })
    };
    let mut response = match write.run(command).await? {
        (Precondition::Absence, answered) => added(&collection, Some(key), answered)?,
        (_, answered) => {
            let is_new = matches!(answered.reply, Reply::Written { is_new: true, .. });
            written(if is_new { StatusCode::CREATED } else { StatusCode::OK }, &key, answered)?
        }
    };
    // RFC 9110, section 9.3.4: an entity tag says that a reader gets what was sent, byte by byte.
    let is_kept = match sent {
        None => false,
        // The write is on disk, whatever comes of this question.
        Some(sent) => {
            condition::found(&api, Copies::Named(1), &collection, id).await.ok().flatten().is_some_and(
                |found| {
                    let tag = conditions::tag(found.version);
                    found.document == Some(sent) && response.headers().get(header::ETAG) == Some(&tag)
                },
            )
        }
    };
    if !is_kept {
        response.headers_mut().remove(header::ETAG);
    }
    Ok(response)
}

/// The media types of a patch: the right one, and what many clients send.
pub(super) const PATCHES: [&str; 2] = ["application/merge-patch+json", "application/json"];

pub(super) async fn patch(
    State(api): State<ApiState<Replica>>,
    path: InDocument,
    headers: HeaderMap,
    request: Request,
) -> Result<Response, Problem> {
    let ((collection, key), copies) = (target::document(path)?, Copies::of_write(request.uri())?);
    let id = key.id;
    let patch = match target::json(&api, request, &PATCHES).await {
        // RFC 5789, section 2.2.
        Err(problem) if problem.status == StatusCode::UNSUPPORTED_MEDIA_TYPE => {
            return Ok(([("accept-patch", PATCHES[0])], problem).into_response());
        }
        read => read?,
    };
    let conditions = Conditions::strict(&headers)?;
    let write = Write { api: &api, collection: &collection, id, conditions, copies };
    let command = |precondition: Precondition| {
        let expected = precondition.of_existing()?;
        Ok(Command::UpdateDocument { collection: collection.clone(), id, patch: patch.clone(), expected })
    };
    let (_, answered) = write.run(command).await?;
    written(StatusCode::OK, &key, answered)
}

/// No state has this hash. A deletion that expects it deletes nothing, but waits for the copies of an earlier one.
const NO_VERSION: Version = Version([0; 32]);

pub(super) async fn delete(
    State(api): State<ApiState<Replica>>,
    path: InDocument,
    uri: Uri,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let ((collection, Key { id, .. }), copies) = (target::document(path)?, Copies::of_write(&uri)?);
    let conditions = Conditions::strict(&headers)?;
    let write = Write { api: &api, collection: &collection, id, conditions, copies };
    let command = |precondition: Precondition| {
        let expected = precondition.of_existing()?;
        Ok(Command::DeleteDocument { collection: collection.clone(), id, expected })
    };
    let (_, Answered { reply, is_confirmed }) = match write.run(command).await {
        // The conditions were judged by a look, which may have seen a deletion with too few copies.
        Err(unmet) if condition::is_verdict(&unmet) => {
            return Err(match copies.ask(&api, command(Precondition::Version(NO_VERSION))?).await?.reply {
                Reply::Refused(Refusal::NoSuchDocument | Refusal::NoSuchCollection | Refusal::HasChanged) => {
                    unmet
                }
                other => errors::unexpected(other),
            });
        }
        outcome => outcome?,
    };
    match reply {
        Reply::Deleted { .. } => Ok(status(StatusCode::NO_CONTENT, is_confirmed)),
        other => Err(errors::unexpected(other)),
    }
}

pub(super) async fn delete_matching(
    State(api): State<ApiState<Replica>>,
    path: InCollection,
    request: Request,
) -> Result<Response, Problem> {
    let (collection, copies) = (target::collection(path)?, Copies::of_write(request.uri())?);
    let document = target::json(&api, request, &["application/json"]).await?;
    let Answered { reply, is_confirmed } =
        copies.ask(&api, Command::DeleteMatching { collection, document }).await?;
    match reply {
        Reply::Deleted { ids, .. } => {
            Ok((status(StatusCode::OK, is_confirmed), rest::json(&json!({ "ids": ids }))).into_response())
        }
        other => Err(errors::unexpected(other)),
    }
}
