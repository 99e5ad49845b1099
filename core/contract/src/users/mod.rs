//! The users of a cloud, as its HTTP server and its services see them. The service [`SERVICE`] keeps them.

mod encoding;
mod grant;

use serde::{Deserialize, Serialize};

pub use grant::{Grant, Level, Names};

/// The name of the service that keeps users, and of its protocol.
pub const SERVICE: &str = "access";
/// The shortest secret of the members, in bytes.
pub const SECRET_MIN: usize = 32;

/// A person or program that uses the cloud.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct User {
    /// The name.
    pub name: String,
    /// A number from 1 on, which no other user ever gets. Tasks belong to it.
    pub number: u64,
    /// What the user may do.
    pub grants: Vec<Grant>,
    /// The keys with which the user signs in.
    pub keys: Vec<Key>,
    /// The public X25519 key with which others can encrypt for the user.
    pub encryption_key: Option<[u8; 32]>,
}

/// A key, without its secret.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Key {
    /// A random number.
    pub id: u64,
    /// When the key expires, in seconds since 1970.
    pub expires: Option<u64>,
}

/// A key with all that is needed to check a request.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Credential {
    /// The key.
    pub key: Key,
    /// The key's secret.
    pub secret: [u8; 32],
    /// The key's user.
    pub user: User,
}
