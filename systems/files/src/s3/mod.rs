//! The S3 protocol on the store for files, with path-style addresses.
//!
//! Source: Amazon's "Amazon Simple Storage Service API Reference", version 2006-03-01.
//!
//! A request passes three gates before it touches the store: its signature (`auth`), the list of what is supported (`route`), and
//! the grants of its user. Nobody reads its body before that, so a client with `Expect: 100-continue` sends none needlessly. An
//! object appears only after the last checksum and signature of its body were right (`body`, `store`).

mod attributes;
mod auth;
mod body;
mod buckets;
mod checksum;
mod conditions;
mod copy;
mod delete;
mod error;
mod get;
mod keepalive;
mod listing;
mod multipart;
mod put;
mod rclone;
mod request;
mod route;
mod store;
mod xml;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::body::HttpBody;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use seedbed_contract::users::{Credential, Grant, Level, Names};
use seedbed_core_files::{Answer, Command, Files, NAME, Reply};
use seedbed_real::deploy::Site;
use seedbed_transport::http::admission::Admission;
use seedbed_transport::http::{ApiState, AuditRecord, Connection, Inside, Problem};

pub(crate) use self::attributes::attributes_of_file;
use self::auth::Signer;
use self::body::Payload;
use self::error::{Code, Error};
use self::request::Head;
use self::route::Action;
use crate::content::Api;
use crate::content::crypto::random;

type Result<T> = std::result::Result<T, Error>;

/// What all requests to a node's S3 port share.
struct Gateway {
    api: Api,
    inside: Inside,
    admission: Admission,
    /// The name of the service in grants.
    service: String,
    /// The id of the next request.
    next_id: AtomicU64,
    md5_computations: rclone::Computations,
}

/// What answers at the port for S3, if the node stores files.
pub(crate) fn router(site: &Site, inside: &Inside) -> Option<Router> {
    let (service, node) = site.service_with(NAME)?;
    let gateway = Gateway {
        api: ApiState::internal(node.handle::<Files>()?),
        inside: inside.clone(),
        admission: Admission::default(),
        service: service.into(),
        next_id: AtomicU64::new(random().map(u64::from_le_bytes).unwrap_or_default()),
        md5_computations: rclone::Computations::default(),
    };
    crate::content::md5::turn_on();
    Some(Router::new().fallback(answer).with_state(Arc::new(gateway)))
}

async fn answer(State(gateway): State<Arc<Gateway>>, request: Request) -> Response {
    let id = format!("{:016X}", gateway.next_id.fetch_add(1, Ordering::Relaxed));
    let skips_continue = request.headers().contains_key(header::EXPECT) && request.body().is_end_stream();
    let mut response =
        admit(gateway, request, id.clone()).await.unwrap_or_else(|error| error.into_response(&id));
    if response.status() == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().insert(header::RETRY_AFTER, 1.into());
    }
    let headers = response.headers_mut();
    if skips_continue {
        // An empty body gets no `100 Continue`. Older versions of botocore then keep this answer's status line, and misread the next
        // answer on the same connection.
        headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    headers.extend(
        HeaderValue::from_str(&id).map(|id| (header::HeaderName::from_static("x-amz-request-id"), id)),
    );
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

async fn admit(gateway: Arc<Gateway>, request: Request, id: String) -> Result<Response> {
    gateway.inside.check_host(&request).map_err(Error::of_host)?;
    if request.method() == Method::OPTIONS {
        let message = "Seedbed has no CORS rules for S3, so it refuses the preflight requests of web pages";
        return Err(Error::new(Code::AccessDenied, message));
    }
    let (parts, mut body) = request.into_parts();
    let mut head = Head::of(parts.method, parts.uri, parts.headers)?;
    let signer = auth::authenticate(&gateway, &head).await?;
    Connection::vouch_for(&parts.extensions);
    head.take_headers_from_query()?;
    let action = route::action(&head)?;
    let Signer { user, secret, chunks } = signer;
    let call = Arc::new(Call { gateway, id, head, user, secret });
    call.authorize(action)?;
    let admitted = call.gateway.admission.admit(&call.head.method, &mut body).await;
    let admitted = admitted.map_err(|problem| Error::new(Code::SlowDown, problem.detail))?;
    let payload = Payload::new(&call.head, body, chunks, action != Action::CompleteMultipartUpload)?;
    if action.is_audited() {
        // In a task of its own, so that a client cannot escape the audit log by hanging up.
        let task = tokio::spawn(async move { call.run(action, payload).await });
        return task.await.map_err(crate::content::internal)?;
    }
    Ok(admitted.until_end_of(call.run(action, payload).await?))
}

/// A request whose signature is right.
struct Call {
    gateway: Arc<Gateway>,
    id: String,
    head: Head,
    /// None for the API token.
    user: Option<Arc<Credential>>,
    /// See [`Signer::secret`].
    secret: String,
}

impl Call {
    async fn run(self: &Arc<Self>, action: Action, payload: Payload) -> Result<Response> {
        match action {
            Action::ListBuckets => buckets::list(self).await,
            Action::CreateBucket => buckets::create(self, payload).await,
            Action::DeleteBucket => buckets::delete(self).await,
            Action::HeadBucket => buckets::head(self).await,
            Action::GetBucketSetting(setting) => buckets::setting(self, setting).await,
            Action::ListObjects(form) => listing::objects(self, form).await,
            Action::ListMultipartUploads => listing::multiparts(self).await,
            Action::GetObject => get::object(self).await,
            Action::GetObjectAttributes => get::attributes(self).await,
            Action::GetObjectAcl => get::acl(self).await,
            Action::GetObjectTagging => get::tagging(self).await,
            Action::PutObject => put::object(self, payload).await,
            Action::CopyObject => {
                let call = Arc::clone(self);
                keepalive::respond(self.id.clone(), async move { copy::object(&call).await }).await
            }
            Action::DeleteObject => delete::one(self).await,
            Action::DeleteObjects => delete::many(self, payload).await,
            Action::CreateMultipartUpload => multipart::create(self).await,
            Action::UploadPart => multipart::upload_part(self, payload).await,
            Action::UploadPartCopy => {
                let call = Arc::clone(self);
                keepalive::respond(self.id.clone(), async move { copy::part(&call).await }).await
            }
            Action::ListParts => multipart::list_parts(self).await,
            Action::CompleteMultipartUpload => multipart::complete(Arc::clone(self), payload).await,
            Action::AbortMultipartUpload => multipart::abort(self).await,
        }
    }

    fn api(&self) -> &Api {
        &self.gateway.api
    }

    async fn ask(&self, command: impl Into<Command>) -> Result<Answer> {
        match crate::content::submit(self.api(), command.into()).await? {
            Reply::Answer(answer) => Ok(answer),
            Reply::Refused(error) => Err(error.into()),
            _ => Err(Problem::unexpected_reply().into()),
        }
    }

    /// Checks the grant that an action needs. Those with several names check each of them later.
    fn authorize(&self, action: Action) -> Result<()> {
        let folder = self.head.folder();
        match action {
            Action::ListBuckets => Ok(()),
            Action::HeadBucket | Action::GetBucketSetting(_) | Action::DeleteObjects => {
                if self.sees(&folder) { Ok(()) } else { self.require(Level::Read, &folder) }
            }
            Action::ListObjects(_) | Action::ListMultipartUploads => {
                self.require_listing(&(folder + self.head.query("prefix").unwrap_or_default()))
            }
            Action::GetObject
            | Action::GetObjectAttributes
            | Action::GetObjectAcl
            | Action::GetObjectTagging => self.require(Level::Read, &self.head.name()),
            _ => self.require(Level::Write, &self.head.name()),
        }
    }

    /// Whether the user has a grant for anything in a bucket's folder.
    fn sees(&self, folder: &str) -> bool {
        self.user.as_ref().is_none_or(|credential| {
            let mut grants =
                credential.user.grants.iter().filter(|grant| grant.service == self.gateway.service);
            grants.any(|grant| grant.names.contains_all(folder) || grant.names.stem().starts_with(folder))
        })
    }

    fn require(&self, level: Level, name: &str) -> Result<()> {
        self.user.as_ref().map_or(Ok(()), |credential| self.check_grant(credential, level, name))
    }

    /// As at Amazon, a listing shows all keys with its prefix, or is refused.
    fn require_listing(&self, prefix: &str) -> Result<()> {
        let Some(credential) = &self.user else { return Ok(()) };
        let (user, service) = (&credential.user, &self.gateway.service);
        if user.grants.iter().any(|grant| grant.allows_all(service, Level::Read, prefix)) {
            return Ok(());
        }
        let needed =
            Grant { service: service.to_string(), level: Level::Read, names: Names::Prefix(prefix.into()) };
        Err(Error::new(
            Code::AccessDenied,
            format!("the user {} has no grant that covers `{needed}`", user.name),
        ))
    }

    fn check_grant(&self, credential: &Credential, level: Level, name: &str) -> Result<()> {
        let (user, service) = (&credential.user, &self.gateway.service);
        if user.grants.iter().any(|grant| grant.allows(service, level, name)) {
            return Ok(());
        }
        let message =
            format!("the user {} has no grant that covers `{service}:{}:{name}`", user.name, level.name());
        Err(Error::new(Code::AccessDenied, message))
    }

    /// The same call with the key and the grants of this moment. A client decides how long its body takes.
    async fn confirm(&self, level: Level, name: &str) -> Result<()> {
        let user = auth::confirm(&self.gateway, self.user.as_deref(), &self.secret).await?;
        user.map_or(Ok(()), |credential| self.check_grant(&credential, level, name))
    }

    /// Changes the store, if the user still may write the object of the request.
    async fn change(&self, command: impl Into<Command>) -> Result<Answer> {
        self.confirm(Level::Write, &self.head.name()).await?;
        self.ask(command).await
    }

    /// Adds a change to the audit log, unless it was refused.
    fn record<T>(&self, action: &str, name: &str, outcome: &Result<T>) {
        let status = match outcome {
            Ok(_) => StatusCode::OK,
            Err(error) if error.code == Code::InternalError => StatusCode::GATEWAY_TIMEOUT,
            Err(_) => return,
        };
        let user = self.user.as_ref().map(|credential| credential.user.name.clone());
        let action = format!("S3 {action} {name}");
        self.gateway.inside.record(AuditRecord { user, action, detail: String::new(), status });
    }
}
