//! Who has sent a request, and what their grants allow.

use std::convert::Infallible;
use std::sync::Arc;

use axum::RequestExt;
use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use seedbed_contract::users::{Credential, Grant, Level, User};

use super::guard::Claim;
use super::problem::Problem;
use super::rest;
use super::route::{Operation, Scope};
use super::withdrawal::{TokenClaim, refuse_if_retired};

/// What grants call the routes that belong to no service: status, events, metrics.
pub const CLUSTER: &str = "cluster";

/// Who has sent a request: a user, or somebody whom no grants limit, such as the administrator. Handlers take it as an
/// argument.
#[derive(Clone, Debug, Default)]
pub struct Caller(Identity);

#[derive(Clone, Debug, Default)]
enum Identity {
    /// Somebody whose access cannot be withdrawn, such as another member.
    #[default]
    Unchecked,
    Token(TokenClaim),
    User(Admitted),
}

/// A user whom the guard has let in.
#[derive(Clone, Debug)]
struct Admitted {
    credential: Arc<Credential>,
    claim: Arc<Claim>,
}

impl Caller {
    /// The user who makes this claim.
    pub(super) const fn of(credential: Arc<Credential>, claim: Arc<Claim>) -> Self {
        Self(Identity::User(Admitted { credential, claim }))
    }

    pub(super) const fn of_token(claim: TokenClaim) -> Self {
        Self(Identity::Token(claim))
    }

    const fn admitted(&self) -> Option<&Admitted> {
        match &self.0 {
            Identity::User(admitted) => Some(admitted),
            Identity::Unchecked | Identity::Token(_) => None,
        }
    }

    /// The user, if it is one.
    #[must_use]
    pub fn user(&self) -> Option<&User> {
        self.admitted().map(|admitted| &admitted.credential.user)
    }

    /// The id of the user's key.
    #[must_use]
    pub fn key_id(&self) -> Option<u64> {
        self.admitted().map(|admitted| admitted.credential.key.id)
    }

    /// The same caller with the grants of this moment. A client decides how long its body takes, so a handler asks this
    /// between the body and the write. [`ApiState::body`](super::ApiState::body) does so, for the grant of the operation.
    ///
    /// # Errors
    /// If the key is removed or has expired, or the token was replaced (401), if no grant covers the operation any more (403),
    /// or if the node is retired (503).
    pub async fn confirmed(&self) -> Result<Self, Problem> {
        match &self.0 {
            Identity::Unchecked => Ok(Self::default()),
            Identity::Token(claim) => {
                refuse_if_retired(&claim.app)?;
                claim.check().map(|()| self.clone())
            }
            Identity::User(admitted) => {
                refuse_if_retired(admitted.claim.app())?;
                // In a box, so that requests without a user do not carry its state.
                Box::pin(admitted.claim.check()).await
            }
        }
    }

    /// Whether the caller may act at `level` on the thing of this name. The empty name stands for the whole service.
    #[must_use]
    pub fn may(&self, level: Level, name: &str) -> bool {
        self.admitted().is_none_or(|Admitted { credential, claim }| {
            credential.user.grants.iter().any(|grant| grant.allows(claim.service(), level, name))
        })
    }

    /// The same as a result.
    ///
    /// # Errors
    /// If the caller may not: 403, with the missing grant.
    pub fn require(&self, level: Level, name: &str) -> Result<(), Problem> {
        let Some(Admitted { credential, claim }) = self.admitted().filter(|_| !self.may(level, name)) else {
            return Ok(());
        };
        let needed = Grant { service: claim.service().into(), level, prefix: rest::excerpt(name).into() };
        let detail = format!("the user {} has no grant that covers `{needed}`", credential.user.name);
        Err(Problem::new(StatusCode::FORBIDDEN, detail))
    }
}

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.get().cloned().unwrap_or_default())
    }
}

/// The name that a grant must cover for this request, decoded as its handler does; none if the handler decides.
pub(super) async fn named(operation: &Operation, request: &mut Request) -> Option<String> {
    let name = match operation.scope {
        Scope::Handler => return None,
        Scope::Service => None,
        Scope::Path(parameter) => {
            let parameters = request.extract_parts::<RawPathParams>().await;
            parameters.iter().flatten().find(|(key, _)| *key == parameter).map(|(_, name)| name.to_owned())
        }
        Scope::Query(parameter) => {
            let query = request.uri().query().unwrap_or_default();
            let mut values = form_urlencoded::parse(query.as_bytes()).filter(|(key, _)| key == parameter);
            values.next().filter(|_| values.next().is_none()).map(|(_, name)| name.into_owned())
        }
    };
    // If the name is missing or unclear, only a grant for everything is sure to cover it.
    Some(name.unwrap_or_default())
}
