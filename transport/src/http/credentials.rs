//! Checks the keys of users. The service `access` confirms each key that is in use about once a second.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, SystemTime};

use axum::http::StatusCode;
use seedbed_contract::users::{Credential, User};

use super::node::Node;
use super::problem::Problem;
use super::settings::Token;
use super::users::{Answer, Query, ask};

/// How long a confirmed key counts without another question. For this time, a removed key may still work.
pub(super) const FRESH: Duration = Duration::from_secs(1);
/// How long a key counts after its last confirmation, while the service has no quorum.
const GRACE: Duration = Duration::from_secs(300);
/// After a question without an answer, requests with that key do not wait for another one for this time.
const BACKOFF: Duration = Duration::from_secs(5);
const CACHED_MAX: usize = 4096;
/// The beginning of each user key, by which it differs from the token.
pub const USER_SECRET: &str = "seedbed-user-secret-";

/// A key as its user shows it.
pub fn token_of(credential: &Credential) -> String {
    format!("{USER_SECRET}{:016x}-{}", credential.key.id, blake3::Hash::from(credential.secret))
}

/// A user key or an API token, as clients of S3 take it.
pub struct S3Credentials {
    /// The access key id.
    pub id: String,
    /// The secret access key.
    pub secret: String,
}

/// Without the secret.
impl std::fmt::Debug for S3Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("S3Credentials").field("id", &self.id).finish_non_exhaustive()
    }
}

impl S3Credentials {
    /// The id of a user key is this, and 16 hexadecimal digits.
    const USER_ID: &str = "SBUK";
    /// The id of the API token.
    pub const TOKEN_ID: &str = "SBADMINISTRATORTOKEN";

    /// Those of a user key.
    #[must_use]
    pub fn of_key(id: u64, secret: [u8; 32]) -> Self {
        Self { id: format!("{}{id:016X}", Self::USER_ID), secret: blake3::Hash::from(secret).to_string() }
    }

    /// Those of an API token.
    #[must_use]
    pub fn of_token(token: &Token) -> Self {
        Self { id: Self::TOKEN_ID.into(), secret: token.derived("seedbed s3 secret 1").to_string() }
    }

    /// The id of the user key that an access key id stands for.
    #[must_use]
    pub fn key_id(access_key_id: &str) -> Option<u64> {
        u64::from_str_radix(access_key_id.strip_prefix(Self::USER_ID)?, 16).ok()
    }

    /// Two lines for a shell, which AWS's tools and restic read.
    #[must_use]
    pub fn as_variables(&self) -> String {
        format!("export AWS_ACCESS_KEY_ID={}\nexport AWS_SECRET_ACCESS_KEY={}\n", self.id, self.secret)
    }
}

/// The credentials for S3 that the text of a user key or an API token stands for.
#[must_use]
pub fn s3_credentials(text: &str) -> Option<S3Credentials> {
    match ShownKey::parse(text.trim().as_bytes()) {
        Some(key) => Some(S3Credentials::of_key(key.id, key.secret.into())),
        None => Token::new(text).map(|token| S3Credentials::of_token(&token)),
    }
}

/// The id and the secret that a request shows. A `Hash` compares in constant time.
#[derive(Clone, Copy)]
pub(super) struct ShownKey {
    pub(super) id: u64,
    pub(super) secret: blake3::Hash,
}

/// Without the secret.
impl std::fmt::Debug for ShownKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShownKey").field("id", &self.id).finish_non_exhaustive()
    }
}

impl ShownKey {
    pub(super) fn parse(token: &[u8]) -> Option<Self> {
        let (id, secret) = std::str::from_utf8(token).ok()?.strip_prefix(USER_SECRET)?.split_once('-')?;
        Some(Self { id: u64::from_str_radix(id, 16).ok()?, secret: secret.parse().ok()? })
    }
}

/// Computes the secret of the user key with an id.
type KeySecrets = Box<dyn Fn(u64) -> [u8; 32] + Send + Sync>;

#[derive(Default)]
pub(super) struct Credentials {
    /// The keys that were used lately, by their ids.
    cache: Mutex<HashMap<u64, Cached>>,
    /// Set once the cloud has replaced the secret with which the service `access` was configured.
    key_secrets: RwLock<Option<KeySecrets>>,
    link_mark: RwLock<Option<[u8; 32]>>,
}

/// Without the secrets.
impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct Cached {
    credential: Arc<Credential>,
    confirmed: Duration,
    /// When to ask again.
    until: Duration,
}

/// By a clock that also runs while the machine is suspended.
fn now() -> Duration {
    Duration::from_nanos(crate::clock::since_boot())
}

impl Credentials {
    /// The credential of a valid key, whose secret must be the shown one if there is one.
    pub(super) async fn check(
        &self,
        access: &dyn Node,
        id: u64,
        shown: Option<blake3::Hash>,
    ) -> Result<Arc<Credential>, Problem> {
        let asked = now();
        let found = match self.fresh(id, asked) {
            Some(credential) => Some(credential),
            None => self.note(id, asked, ask(access, Query::Key(id)).await)?,
        };
        let refused = |detail| Problem::new(StatusCode::UNAUTHORIZED, detail);
        let credential = found
            .filter(|found| shown.is_none_or(|secret| secret == found.secret))
            .ok_or_else(|| refused("the key is wrong, or was removed"))?;
        let is_past = |end| SystemTime::UNIX_EPOCH.elapsed().is_ok_and(|now| now.as_secs() >= end);
        if credential.key.expires.is_some_and(is_past) {
            return Err(refused("the key has expired: ask an administrator for a new one"));
        }
        Ok(credential)
    }

    pub(super) fn set_key_secrets(&self, secrets: KeySecrets) {
        *self.key_secrets.write().unwrap_or_else(PoisonError::into_inner) = Some(secrets);
        // `note` computes a secret while it holds the cache, so no old one can enter after this.
        self.lock().clear();
    }

    pub(super) fn with_current_secret(&self, mut credential: Credential) -> Credential {
        if let Some(secret_of) = &*self.key_secrets.read().unwrap_or_else(PoisonError::into_inner) {
            credential.secret = secret_of(credential.key.id);
        }
        credential
    }

    pub(super) fn set_link_mark(&self, mark: [u8; 32]) {
        *self.link_mark.write().unwrap_or_else(PoisonError::into_inner) = Some(mark);
    }

    pub(super) fn link_mark(&self) -> Option<[u8; 32]> {
        *self.link_mark.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<u64, Cached>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn fresh(&self, id: u64, now: Duration) -> Option<Arc<Credential>> {
        self.lock().get(&id).filter(|cached| now < cached.until).map(|cached| Arc::clone(&cached.credential))
    }

    /// Takes the answer to a question about a key, or that none came.
    fn note(
        &self,
        id: u64,
        asked: Duration,
        answer: Option<Answer>,
    ) -> Result<Option<Arc<Credential>>, Problem> {
        let mut cache = self.lock();
        match answer {
            Some(Answer::Key(credential)) => {
                if cache.len() >= CACHED_MAX && !cache.contains_key(&id) {
                    let oldest = cache.values().map(|cached| cached.confirmed).min();
                    cache.retain(|_, cached| Some(cached.confirmed) != oldest);
                }
                let credential = Arc::new(self.with_current_secret(*credential));
                cache.insert(
                    id,
                    Cached { credential: Arc::clone(&credential), confirmed: asked, until: asked + FRESH },
                );
                Ok(Some(credential))
            }
            Some(_) => {
                cache.remove(&id);
                Ok(None)
            }
            None => {
                let cached = cache.get_mut(&id).filter(|cached| asked < cached.confirmed + GRACE).ok_or_else(|| {
                    let detail = "this node cannot check the key, because the service `access` does not answer: try again";
                    Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail)
                })?;
                cached.until = (asked + BACKOFF).min(cached.confirmed + GRACE);
                Ok(Some(Arc::clone(&cached.credential)))
            }
        }
    }
}

/// The one user with this name, id of a key, or public encryption key.
pub(super) async fn find_user(access: &dyn Node, text: &str) -> Result<User, Problem> {
    let (id, public) = (
        u64::from_str_radix(text, 16).ok(),
        data_encoding::BASE64.decode(text.as_bytes()).unwrap_or_default(),
    );
    let is_meant = |user: &User| {
        user.keys.iter().any(|key| Some(key.id) == id) || user.encryption_key.is_some_and(|key| public == key)
    };
    let (mut next, mut found) = (Some(Query::User(text.into())), Vec::new());
    while let Some(query) = next {
        next = match ask(access, query).await.ok_or(super::NodeError::Busy)? {
            Answer::User(user) => return Ok(*user),
            Answer::Users(users, from) => {
                found.extend(users.into_iter().filter(is_meant));
                from.map(Query::Users)
            }
            _ => Some(Query::Users(String::new())),
        };
    }
    found.pop().filter(|_| found.is_empty()).ok_or_else(|| {
        Problem::bad_request(
            "expected the name of a user, or the id or public part of a key that just one user has",
        )
    })
}

#[cfg(test)]
mod tests {
    use seedbed_contract::users::Key;

    use super::*;

    fn with_a_key() -> Credentials {
        let credential =
            Credential { key: Key { id: 1, expires: None }, secret: [0; 32], user: User::default() };
        let credentials = Credentials::default();
        credentials.note(1, Duration::ZERO, Some(Answer::Key(credential.into()))).unwrap();
        credentials
    }

    #[test]
    fn without_a_quorum_a_known_key_counts_for_a_while() {
        let credentials = with_a_key();
        assert!(credentials.fresh(1, FRESH / 2).is_some() && credentials.fresh(1, FRESH).is_none());
        assert!(credentials.note(1, GRACE - FRESH, None).unwrap().is_some());
        assert!(credentials.fresh(1, GRACE).is_none());
        assert!(credentials.note(1, GRACE, None).is_err() && credentials.note(2, FRESH, None).is_err());
    }

    #[test]
    fn a_removed_key_does_not_return_when_the_quorum_is_lost() {
        let credentials = with_a_key();
        assert_eq!(credentials.note(1, FRESH, Some(Answer::Other)).unwrap(), None);
        assert!(credentials.note(1, 2 * FRESH, None).is_err());
    }
}
