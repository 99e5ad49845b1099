//! What a user may do.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Lets a user work with some things of a service. As text: `kv:write:team`, `kv:write:team-*`, or `kv:read` for all keys.
///
/// In JSON, it is `{"service": "kv", "level": "write", "prefix": "team-*"}`, with the text of [`Names`] in `prefix`.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct Grant {
    /// The name of the service.
    pub service: String,
    /// What the user may do in the service.
    pub level: Level,
    /// The names that the grant covers.
    pub names: Names,
}

crate::choice! {
    /// How much a grant allows. Each level includes those before it.
    #[derive(Deserialize, Serialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Level {
        /// To read.
        Read,
        /// To change content.
        Write,
        /// To change the service itself, such as its collections or voters.
        Admin,
    }
}

/// The names that a grant covers.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub enum Names {
    /// All names that begin with this text. As text, it ends in `*` or `/`, or is empty for the whole service.
    Prefix(String),
    /// This name, and the names that continue it after a `/`. It is not empty, and ends neither in `*` nor in `/`.
    Exact(String),
}

impl Grant {
    /// Whether the grant allows `level` for the thing of this name. The empty name stands for the whole service.
    #[must_use]
    pub fn allows(&self, service: &str, level: Level, name: &str) -> bool {
        self.service == service && self.level >= level && self.names.contains(name)
    }

    /// Whether the grant allows `level` for every name that begins with `prefix`.
    #[must_use]
    pub fn allows_all(&self, service: &str, level: Level, prefix: &str) -> bool {
        self.service == service && self.level >= level && self.names.contains_all(prefix)
    }
}

impl Names {
    /// The name or the prefix, without a `*`.
    #[must_use]
    pub fn stem(&self) -> &str {
        let (Self::Prefix(stem) | Self::Exact(stem)) = self;
        stem
    }

    /// Whether this name is one of them.
    #[must_use]
    pub fn contains(&self, name: &str) -> bool {
        name == self.stem() || self.contains_all(name)
    }

    /// Whether they include every name that begins with `prefix`. `team` does not include `teamwork`, so it fails this test for
    /// the prefix `team`, and passes it for `team/`.
    #[must_use]
    pub fn contains_all(&self, prefix: &str) -> bool {
        match self {
            Self::Prefix(own) => prefix.starts_with(own),
            Self::Exact(name) => prefix.strip_prefix(name).is_some_and(|rest| rest.starts_with('/')),
        }
    }
}

/// Whether this text is a prefix even without a `*`.
fn is_folder(text: &str) -> bool {
    text.is_empty() || text.ends_with('/')
}

impl From<&str> for Names {
    fn from(text: &str) -> Self {
        match text.strip_suffix('*') {
            Some(prefix) => Self::Prefix(prefix.into()),
            None if is_folder(text) => Self::Prefix(text.into()),
            None => Self::Exact(text.into()),
        }
    }
}

impl fmt::Display for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prefix(prefix) if !is_folder(prefix) => write!(f, "{prefix}*"),
            _ => f.write_str(self.stem()),
        }
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.names.stem().is_empty() { "" } else { ":" };
        write!(f, "{}:{}{colon}{}", self.service, self.level, self.names)
    }
}

impl FromStr for Grant {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.splitn(3, ':');
        let [service, level, names] = [(); 3].map(|()| parts.next().unwrap_or_default());
        let level = Level::ALL.iter().find(|known| known.name() == level);
        let level = *level
            .ok_or("expected SERVICE:LEVEL or SERVICE:LEVEL:NAME, with the level read, write or admin")?;
        Ok(Self { service: service.into(), level, names: names.into() })
    }
}
