//! What a user may do.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Lets a user work with those things of a service whose names begin with a prefix. As text: `kv:write:team/`, or `kv:read`.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Grant {
    /// The name of the service.
    pub service: String,
    /// What the user may do in the service.
    pub level: Level,
    /// The prefix of the names that the grant covers. Empty for the whole service.
    #[serde(default)]
    pub prefix: String,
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

impl Grant {
    /// Whether the grant allows `level` for the thing of this name, and so for all whose names begin with it.
    #[must_use]
    pub fn allows(&self, service: &str, level: Level, name: &str) -> bool {
        self.service == service && self.level >= level && name.starts_with(&self.prefix)
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.prefix.is_empty() { "" } else { ":" };
        write!(f, "{}:{}{colon}{}", self.service, self.level, self.prefix)
    }
}

impl FromStr for Grant {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.splitn(3, ':');
        let [service, level, prefix] = [(); 3].map(|()| parts.next().unwrap_or_default());
        let level = Level::ALL.iter().find(|known| known.name() == level);
        let level = *level
            .ok_or("expected SERVICE:LEVEL or SERVICE:LEVEL:PREFIX, with the level read, write or admin")?;
        Ok(Self { service: service.into(), level, prefix: prefix.into() })
    }
}
