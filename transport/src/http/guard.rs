//! Who may come in.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Version, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use seedbed_contract::users::Level;

use super::admission::Admission;
use super::app::App;
use super::caller::{self, CLUSTER, Caller, Target};
use super::credentials::ShownKey;
use super::inside::{CLOUD_ROUTES, FromMember};
use super::keys::Keys;
use super::linger::Unread;
use super::open_connections::Connection;
use super::problem::Problem;
use super::rest;
use super::route::{Access, Operation};
use super::withdrawal::{self, TokenClaim};
use super::{audit, cors};

/// Stands before an operation, or before the answer that there is none.
#[derive(Clone, Debug)]
pub(super) struct Guard {
    pub(super) app: Arc<App>,
    pub(super) operation: Option<&'static Operation>,
    /// The service of the operation, or [`CLUSTER`].
    pub(super) service: Arc<str>,
    /// That of the operation's resource.
    pub(super) admission: Arc<Admission>,
}

/// Refuses requests that are not addressed to this server, and those that need the token and do not show it;
/// adds the headers that tell browsers what they may do with answers.
pub(super) async fn guard(State(guard): State<Guard>, mut request: Request, next: Next) -> Response {
    let app = &guard.app;
    let origin = cors::origin(app, request.headers());
    let unread = Unread::watch(&mut request);
    let is_readable = is_for_us(app, &request).and_then(|()| rest::check_transfer_coding(request.headers()));
    let mut response = match is_readable {
        Err(problem) => {
            // That hands its body to `unread`.
            drop(request);
            problem.into_response()
        }
        Ok(()) if cors::is_preflight(&request) => cors::preflight(origin.is_some()),
        Ok(()) => {
            let began = Instant::now();
            let response = guard.pass(request, next).await.unwrap_or_else(IntoResponse::into_response);
            if let Some(operation) = guard.operation {
                let (status, took) = (response.status(), began.elapsed());
                app.requests().count(operation.path, status, took);
                if *guard.service != *CLUSTER {
                    app.history().count(&guard.service, began, status, took);
                }
            }
            response
        }
    };
    // A client whose body was too slow has had its time.
    if let Some(unread) = unread.filter(|_| response.status() != StatusCode::REQUEST_TIMEOUT) {
        unread.discard(app.limits().request);
    }
    cors::allow(app, origin, response.headers_mut());
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

impl Guard {
    /// Runs the handler if the caller may.
    async fn pass(&self, mut request: Request, next: Next) -> Result<Response, Problem> {
        let Some(operation) = self.operation else { return Ok(next.run(request).await) };
        let is_from_member = request.extensions().get::<FromMember>().is_some();
        if !is_from_member && !withdrawal::is_public(&self.service, operation) {
            self.app.lease().wait().await?;
        }
        let serves_cloud_data = self.app.is_cloud() && withdrawal::serves_data(&self.service, operation);
        if serves_cloud_data {
            withdrawal::refuse_if_retired(&self.app)?;
        }
        let shown = if is_from_member {
            Shown::NodeKey
        } else {
            may_pass(&self.app, operation.access, request.headers())?
        };
        let mut caller = Caller::default();
        match shown {
            Shown::UserKey(key) => return Box::pin(self.pass_user(operation, key, request, next)).await,
            Shown::Token(shown) if serves_cloud_data => {
                Connection::vouch_for(request.extensions());
                caller = Caller::of_token(TokenClaim { app: Arc::clone(&self.app), shown });
                request.extensions_mut().insert(caller.clone());
            }
            Shown::Token(_) | Shown::NodeKey => Connection::vouch_for(request.extensions()),
            Shown::Nothing => {}
        }
        may_change(&self.app, operation, &request)?;
        // The open routes of services check a secret themselves, such as that of a download link.
        let is_link = operation.access == Access::Anyone && *self.service != *CLUSTER;
        let connection = request.extensions().get::<Connection>().filter(|_| is_link).cloned();
        let response = self.admit(operation, request, next).await?;
        if let Some(connection) = connection.filter(|_| response.status().is_success()) {
            connection.vouch();
        }
        Ok(if serves_cloud_data { withdrawal::guard_body(response, &self.app, caller) } else { response })
    }

    /// Runs the handler, unless its resource is overloaded.
    async fn admit(
        &self,
        operation: &Operation,
        mut request: Request,
        next: Next,
    ) -> Result<Response, Problem> {
        // The request of a member is a step of one that was admitted already.
        let admitted = match request.extensions().get() {
            Some(FromMember) => None,
            None => Some(self.admission.admit(&request.method().clone(), request.body_mut()).await?),
        };
        let response = self.run(operation, request, next).await;
        Ok(match admitted {
            Some(admitted) => admitted.until_end_of(response),
            None => response,
        })
    }

    async fn run(&self, operation: &Operation, mut request: Request, next: Next) -> Response {
        if operation.path.starts_with(CLOUD_ROUTES) {
            // These handlers read their bodies themselves.
            request = self.app.state().with_minimum_rate(request);
        }
        if audit::is_audited(&self.service, operation) && self.app.has_audit_log() {
            return Box::pin(audit::run(Arc::clone(&self.app), operation, request, next)).await;
        }
        next.run(request).await
    }

    async fn pass_user(
        &self,
        operation: &Operation,
        key: ShownKey,
        mut request: Request,
        next: Next,
    ) -> Result<Response, Problem> {
        if *self.service == *CLUSTER && operation.access == Access::Writer {
            // Commands go past all grants.
            return Err(Problem::new(
                StatusCode::FORBIDDEN,
                "this request needs the API token, not the key of a user",
            ));
        }
        let target = caller::target(operation, &mut request).await;
        let claim = Arc::new(Claim { guard: self.clone(), key, level: operation.level, target });
        let caller = claim.check().await?;
        Connection::vouch_for(request.extensions());
        may_change(&self.app, operation, &request)?;
        request.extensions_mut().insert(caller.clone());
        let response = self.admit(operation, request, next).await?;
        Ok(withdrawal::guard_body(response, &self.app, caller))
    }
}

/// The key that a request shows, and the grant that it needs. It is checked before the handler runs, and again while a slow
/// request or a stream lasts.
#[derive(Debug)]
pub(super) struct Claim {
    guard: Guard,
    key: ShownKey,
    level: Level,
    /// What the grant must cover; none if the handler decides.
    target: Option<Target>,
}

impl Claim {
    pub(super) fn app(&self) -> &App {
        &self.guard.app
    }

    pub(super) fn service(&self) -> &str {
        &self.guard.service
    }

    /// The caller, if the key is valid and has the grant at this moment.
    pub(super) async fn check(self: &Arc<Self>) -> Result<Caller, Problem> {
        let app = &self.guard.app;
        let access = app
            .access()
            .ok_or_else(|| Problem::new(StatusCode::UNAUTHORIZED, "this cluster has no users"))?;
        let credential = app.state().credentials().check(access, self.key.id, Some(self.key.secret)).await?;
        let caller = Caller::of(credential, Arc::clone(self));
        if let Some(target) = &self.target {
            caller.require_target(self.level, target)?;
        }
        Ok(caller)
    }
}

const HEADERS: [(HeaderName, &str); 4] = [
    (header::CACHE_CONTROL, "no-store"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

pub(super) fn is_for_us(app: &App, request: &Request) -> Result<(), Problem> {
    let mut hosts = request.headers().get_all(header::HOST).iter();
    let hosts = (hosts.next(), hosts.next());
    // RFC 9112, section 3.2: HTTP/1.0 has no such header, and load balancers use it for their health checks.
    // Browsers, which this protects, always send one.
    if hosts.0.is_none() && request.version() == Version::HTTP_10 {
        return Ok(());
    }
    let (Some(host), None) = hosts else {
        return Err(Problem::bad_request("expected exactly one `Host` header"));
    };
    let host: Option<Authority> = host.to_str().ok().and_then(|host| host.parse().ok());
    let Some(host) = host.filter(|host| !host.as_str().contains('@')) else {
        return Err(Problem::bad_request("the `Host` header is not a valid host name or address"));
    };
    let is_known = |authority: &Authority| {
        let host = authority.host();
        let literal = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        literal.parse::<IpAddr>().is_ok()
            || host.eq_ignore_ascii_case("localhost")
            || app.settings().names.iter().any(|name| name.eq_ignore_ascii_case(host))
    };
    if is_known(&host) && request.uri().authority().is_none_or(is_known) {
        return Ok(());
    }
    let detail = format!(
        "this node does not serve the host name `{}`: use an IP address, `localhost`, or a name in `[api] hosts` of its file",
        host.host()
    );
    Err(Problem::new(StatusCode::MISDIRECTED_REQUEST, detail))
}

/// What a request has shown.
enum Shown {
    /// Nothing valid, and it needs nothing.
    Nothing,
    /// The key of a member, which counts as the token.
    NodeKey,
    /// The token with this hash.
    Token(blake3::Hash),
    /// The key is still to be checked.
    UserKey(ShownKey),
}

/// Lets a request pass that needs no token, or shows it, or shows the key of a user.
fn may_pass(app: &App, access: Access, headers: &HeaderMap) -> Result<Shown, Problem> {
    let is_free = match access {
        Access::Anyone => true,
        Access::Reader => app.has_open_reads(),
        Access::Writer => false,
    };

    let mut all = headers.get_all(header::AUTHORIZATION).iter();
    let shown = all.next().filter(|_| all.next().is_none()).and_then(|shown| bearer(shown.as_bytes()));
    if let (Some(token), Some(shown)) = (&app.settings().token, shown) {
        // Hashes compare in constant time.
        let hash = blake3::hash(shown);
        if hash == token.hash() {
            return Ok(Shown::Token(hash));
        }
    }
    let (status, detail) = match (&app.settings().token, shown.and_then(ShownKey::parse)) {
        _ if is_free => return Ok(Shown::Nothing),
        (_, Some(key)) => return Ok(Shown::UserKey(key)),
        _ if app.access().is_some() => (
            StatusCode::UNAUTHORIZED,
            "expected the header `Authorization: Bearer TOKEN` with the key of a user or the API token",
        ),
        (Some(_), _) => (
            StatusCode::UNAUTHORIZED,
            "expected the header `Authorization: Bearer TOKEN` with the API token of this node",
        ),
        (None, _) => (StatusCode::FORBIDDEN, "this request needs the API token, but the server has none"),
    };
    Err(Problem::new(status, detail))
}

/// Whether a request shows the API token, even if it needs none.
pub(super) fn shows_token(app: &App, headers: &HeaderMap) -> bool {
    matches!(may_pass(app, Access::Writer, headers), Ok(Shown::Token(_)))
}

/// Refuses changes that no other node would take. The keys of the node can still change, and it can say that it is retired.
fn may_change(app: &App, operation: &Operation, request: &Request) -> Result<(), Problem> {
    let is_about_members =
        operation.path.starts_with("/api/v1/keys/") || operation.path == "/api/v1/cloud/members";
    let is_change = operation.access == Access::Writer && !is_about_members;
    let refusal = if is_change { app.node().keys().and_then(Keys::refusal) } else { None };
    let is_of_client =
        request.extensions().get::<FromMember>().is_none() && !operation.path.starts_with(CLOUD_ROUTES);
    let is_closed = is_change && is_of_client && app.is_closed();
    let refusal = refusal.or(is_closed.then_some("this node is being retired: ask another one"));
    refusal.map_or(Ok(()), |refusal| Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, refusal)))
}

fn bearer(header: &[u8]) -> Option<&[u8]> {
    let (scheme, rest) = header.split_at_checked(SCHEME.len())?;
    scheme.eq_ignore_ascii_case(SCHEME).then(|| rest.trim_ascii())
}

const SCHEME: &[u8] = b"Bearer ";
