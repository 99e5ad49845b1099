//! Who has sent a request, and what their grants allow.

use std::convert::Infallible;
use std::sync::Arc;

use axum::RequestExt;
use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use seedbed_contract::users::{Credential, Grant, Level, Names, User};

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
        self.has_grant(|grant, service| grant.allows(service, level, name))
    }

    /// Whether the caller may act at `level` on every name that begins with `prefix`.
    #[must_use]
    pub fn may_all(&self, level: Level, prefix: &str) -> bool {
        self.has_grant(|grant, service| grant.allows_all(service, level, prefix))
    }

    fn has_grant(&self, is_enough: impl Fn(&Grant, &str) -> bool) -> bool {
        self.admitted().is_none_or(|Admitted { credential, claim }| {
            credential.user.grants.iter().any(|grant| is_enough(grant, claim.service()))
        })
    }

    /// [`may`](Self::may) as a result.
    ///
    /// # Errors
    /// If the caller may not: 403, with the missing grant.
    pub fn require(&self, level: Level, name: &str) -> Result<(), Problem> {
        if self.may(level, name) {
            Ok(())
        } else {
            self.refuse(level, Names::Exact(rest::excerpt(name).into()))
        }
    }

    pub(super) fn require_target(&self, level: Level, target: &Target) -> Result<(), Problem> {
        match target {
            Target::Name(name) => self.require(level, name),
            Target::Prefix(prefix) if self.may_all(level, prefix) => Ok(()),
            Target::Prefix(prefix) => self.refuse(level, Names::Prefix(rest::excerpt(prefix).into())),
        }
    }

    fn refuse(&self, level: Level, names: Names) -> Result<(), Problem> {
        let Admitted { credential, claim } = self.admitted().expect("only users lack grants");
        let needed = Grant { service: claim.service().into(), level, names };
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

/// What a grant must cover.
#[derive(Debug)]
pub(super) enum Target {
    Name(String),
    /// All names that begin with this text.
    Prefix(String),
}

/// The target of this request, decoded as its handler does; none if the handler decides.
pub(super) async fn target(operation: &Operation, request: &mut Request) -> Option<Target> {
    let target = match operation.scope {
        Scope::Handler => return None,
        Scope::Service => None,
        Scope::Path(parameter) => {
            let parameters = request.extract_parts::<RawPathParams>().await;
            let found = parameters.iter().flatten().find(|(key, _)| *key == parameter);
            found.map(|(_, name)| Target::Name(name.to_owned()))
        }
        Scope::Query(parameter) => only_value(request, parameter).map(Target::Prefix),
        Scope::Listing(parameter) => only_value(request, parameter).map(Target::Name),
    };
    // If the name is missing or unclear, only a grant for everything is sure to cover it.
    Some(target.unwrap_or(Target::Prefix(String::new())))
}

/// The value of a parameter that the query has exactly once.
fn only_value(request: &Request, parameter: &str) -> Option<String> {
    let query = request.uri().query().unwrap_or_default();
    let mut values = form_urlencoded::parse(query.as_bytes()).filter(|(key, _)| key == parameter);
    values.next().filter(|_| values.next().is_none()).map(|(_, value)| value.into_owned())
}
