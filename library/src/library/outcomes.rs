//! What reports call the commands and the failures of libraries and guests.

use std::sync::OnceLock;

use serde_json::Value as Json;

use super::{Command, Reply};

/// Names stay for the life of the process, and a guest may make them up.
const KINDS_MAX: usize = 256;
const KIND_BYTES_MAX: usize = 60;

impl Command {
    pub(crate) fn kind(&self) -> &'static str {
        let own = match self {
            Self::Read { .. } => Some("read"),
            Self::Write { .. } => Some("write"),
            Self::Swap { .. } => Some("swap"),
            Self::Act { name, .. } => lasting(name),
            Self::Data(data) => data.kind().and_then(lasting),
            Self::Other(_) => None,
        };
        own.unwrap_or("command")
    }
}

impl Reply {
    pub(crate) fn failure_reason(&self) -> Option<String> {
        Some(match self {
            Self::Failed => "refused".into(),
            Self::Redirect(_) => "redirected to another node".into(),
            Self::Unknown => "the node gave up".into(),
            Self::Error(reason) => match reason.value() {
                Json::Null => "refused".into(),
                Json::String(text) => text,
                other => reason.kind().map_or_else(|| other.to_string(), str::to_owned),
            },
            Self::Done | Self::Value(_) | Self::Refused | Self::Other(_) | Self::Data(_) => return None,
        })
    }
}

/// The same name for ever, if there is room for it. Each command asks, so a known name takes no lock.
fn lasting(kind: &str) -> Option<&'static str> {
    static KINDS: [OnceLock<String>; KINDS_MAX] = [const { OnceLock::new() }; KINDS_MAX];
    if kind.len() > KIND_BYTES_MAX {
        return None;
    }
    KINDS.iter().map(|slot| slot.get_or_init(|| kind.into()).as_str()).find(|known| *known == kind)
}
