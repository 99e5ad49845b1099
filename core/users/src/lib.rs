//! The protocol `access`: the users of a cloud, their grants and their keys, on a replicated log.
//!
//! The log holds no secrets. The secret of a key is a keyed hash of its id under the secret of the members, so every node can
//! compute it again.

mod directory;
mod load;
mod subject;
#[cfg(test)]
mod tests;

use seedbed_core_log::MachineSubject;
use serde::{Deserialize, Serialize};

pub use directory::Directory;
pub use seedbed_contract::users::{Credential, Grant, Key, Level, Names, SECRET_MIN, User};
pub use subject::Parameters;

/// A node that replicates users.
pub type Access = seedbed_core_log::Group<Directory>;

/// The name of the protocol, and of its service in a cloud.
pub const NAME: &str = seedbed_contract::users::SERVICE;
const USERS_MAX: usize = 10_000;
const GRANTS_MAX: usize = 64;
const KEYS_MAX: usize = 16;
/// The longest name of a user or service, and the longest name or prefix in a grant, in bytes.
const NAME_MAX: usize = 64;
const PREFIX_MAX: usize = 256;

/// The function from the id of a key to its secret, under this secret of the members.
pub fn key_secrets(secret: String) -> impl Fn(u64) -> [u8; 32] + Send + Sync {
    let parameters = Parameters { secret, ..Parameters::default() };
    let (_, root) = <Directory as MachineSubject>::rules(&parameters);
    move |id| directory::key_secret(&root, id)
}

/// A change of one user.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Entry {
    /// The user's name.
    pub user: String,
    /// The change.
    pub change: Change,
}

/// What changes.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Change {
    /// Adds the user, with these grants.
    Add(Vec<Grant>),
    /// Removes the user with all keys.
    Remove,
    /// Adds a grant, in the place of one for the same service and names.
    Grant(Grant),
    /// Removes a grant for a prefix.
    Revoke {
        /// Its service.
        service: String,
        /// Its prefix.
        prefix: String,
    },
    /// Adds a key.
    AddKey {
        /// When it expires, in seconds since 1970.
        expires: Option<u64>,
    },
    /// Removes the key with this id.
    RemoveKey(u64),
    /// Sets the public encryption key.
    EncryptionKey([u8; 32]),
    /// Removes a grant for an exact name.
    RevokeExact {
        /// Its service.
        service: String,
        /// Its name.
        name: String,
    },
}

impl Change {
    /// Removes the grant for this service and these names, whatever its level.
    #[must_use]
    pub fn revoke(service: String, names: Names) -> Self {
        match names {
            Names::Prefix(prefix) => Self::Revoke { service, prefix },
            Names::Exact(name) => Self::RevokeExact { service, name },
        }
    }
}

/// A question to the directory.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// The user of this name.
    User(String),
    /// A page of users, from this name on.
    Users(String),
    /// The key with this id.
    Key(u64),
}

/// The answer to an [`Entry`] or a [`Query`]. The log remembers those to entries, so they are short and hold no secret.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Answer {
    /// The change is made.
    Changed,
    /// The user has a new key with this id.
    KeyAdded(u64),
    /// A user.
    User(Box<User>),
    /// A page of users. The fields are the users, and the first name of the next page if there is one.
    Users(Vec<User>, Option<String>),
    /// A key.
    Key(Box<Credential>),
    /// Nothing was changed.
    Refused(AccessError),
}

/// Why the directory refuses a request.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum AccessError {
    /// The name is invalid.
    #[error(
        "a name begins with a letter or digit, and has at most {NAME_MAX} of a to z, 0 to 9, `-`, `_`, `.` and `@`"
    )]
    Name,
    /// The name or prefix in a grant is too long.
    #[error("the name in a grant has at most {PREFIX_MAX} bytes")]
    Prefix,
    /// The name is taken.
    #[error("a user of this name exists already")]
    Exists,
    /// The user is unknown.
    #[error("there is no such user")]
    NoUser,
    /// The key is unknown.
    #[error("there is no such key")]
    NoKey,
    /// The grant is unknown.
    #[error(
        "the user has no grant for exactly this service and name: write it as the list of users shows it, with any `*`"
    )]
    NoGrant,
    /// A limit is reached.
    #[error(
        "there can be {USERS_MAX} users, each with {GRANTS_MAX} grants and {KEYS_MAX} keys: remove some first"
    )]
    TooMany,
}
