//! The two encodings of a [`Grant`]: JSON for the API, and bytes for logs, checkpoints and peers.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Grant, Level, Names};

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename = "Grant")]
struct Readable {
    service: String,
    level: Level,
    /// The text of [`Names`].
    #[serde(default)]
    prefix: String,
}

#[derive(Deserialize, Serialize)]
struct Stored {
    service: String,
    kind: Kind,
    stem: String,
}

/// Version 1 of the protocol `access` has only the first three. So its grants keep their bytes and their meaning, and its nodes
/// cannot mistake an exact name for a prefix.
#[derive(Clone, Copy, Deserialize, Serialize)]
enum Kind {
    ReadPrefix,
    WritePrefix,
    AdminPrefix,
    ReadExact,
    WriteExact,
    AdminExact,
}

impl Serialize for Grant {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let service = self.service.clone();
        if to.is_human_readable() {
            return Readable { service, level: self.level, prefix: self.names.to_string() }.serialize(to);
        }
        let kind = match (self.level, &self.names) {
            (Level::Read, Names::Prefix(_)) => Kind::ReadPrefix,
            (Level::Write, Names::Prefix(_)) => Kind::WritePrefix,
            (Level::Admin, Names::Prefix(_)) => Kind::AdminPrefix,
            (Level::Read, Names::Exact(_)) => Kind::ReadExact,
            (Level::Write, Names::Exact(_)) => Kind::WriteExact,
            (Level::Admin, Names::Exact(_)) => Kind::AdminExact,
        };
        Stored { service, kind, stem: self.names.stem().into() }.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Grant {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() {
            let Readable { service, level, prefix } = Readable::deserialize(from)?;
            return Ok(Self { service, level, names: prefix.as_str().into() });
        }
        let Stored { service, kind, stem } = Stored::deserialize(from)?;
        let (level, names) = match kind {
            Kind::ReadPrefix => (Level::Read, Names::Prefix(stem)),
            Kind::WritePrefix => (Level::Write, Names::Prefix(stem)),
            Kind::AdminPrefix => (Level::Admin, Names::Prefix(stem)),
            Kind::ReadExact => (Level::Read, Names::Exact(stem)),
            Kind::WriteExact => (Level::Write, Names::Exact(stem)),
            Kind::AdminExact => (Level::Admin, Names::Exact(stem)),
        };
        Ok(Self { service, level, names })
    }
}
