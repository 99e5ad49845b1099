//! One event of a trace, as saved traces and the page hold it.

use std::fmt;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{NodeId, Time};
use seedbed_sim::network::Disturbance;
use serde::{Deserialize, Serialize};

use crate::execution::trial::input_kind;

/// A step of a node, or a fault.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct Event {
    /// In nanoseconds.
    pub(super) at: u64,
    pub(super) node: usize,
    pub(super) sort: Sort,
    pub(super) text: String,
    /// The node's role after a step. A fault that a later event may end has `lasting` here.
    pub(super) role: String,
    /// The node that sent this message.
    pub(super) from: Option<usize>,
    /// The event that sent this message, or that began the fault which ends here.
    pub(super) origin: Option<usize>,
    /// The effects in words. They are only shown and hashed.
    pub(super) effects: Vec<String>,
    /// New values in the node's state, by their paths. `None`: the value is gone.
    pub(super) changes: OrderedMap<String, Option<String>>,
    /// Whether it is one of the few events that explain the violation.
    pub(super) is_cause: bool,
    /// Whether it is a heartbeat, a tick or the like that has changed nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_routine: bool,
    /// What its row shows without a click.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) deeds: Vec<Deed>,
    /// For a fault of links, the nodes that the page shades.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) band: Vec<usize>,
    /// When the fault that begins here ends, in nanoseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ends_at: Option<u64>,
    /// The name of the input's variant. This and the next fields serve only until a trace is saved.
    #[serde(skip)]
    pub(super) kind: String,
    /// For a fault, what happens, as a clause.
    #[serde(skip)]
    pub(super) told: String,
    #[serde(skip)]
    pub(super) fault: FaultShape,
    /// Whether Seedbed has caused it for its own ends: a timer that lets a program run, or a request that sets it up.
    #[serde(skip)]
    pub(super) is_internal: bool,
}

/// What the story must know of a fault.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) enum FaultShape {
    /// A node stops, and no fault has named itself as the cause yet.
    UnexplainedStop,
    /// A node stops.
    Stop,
    /// Links fail in one direction.
    Links { from: Vec<NodeId>, to: Vec<NodeId>, how: Disturbance },
    /// Its clause, or that of a later event, tells its end.
    SelfContained,
    #[default]
    Other,
}

impl Event {
    pub(super) const fn is_stop(&self) -> bool {
        matches!(self.fault, FaultShape::UnexplainedStop | FaultShape::Stop)
    }

    pub(super) fn does(&self, kind: DeedKind) -> bool {
        self.deeds.iter().any(|deed| deed.kind == kind)
    }
}

/// Something that a step does which is worth a line of its own.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Deed {
    pub(super) kind: DeedKind,
    /// A clause without its subject, such as `becomes leader`.
    pub(super) text: String,
    /// The node that a lost message was meant for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) to: Option<usize>,
    #[serde(skip)]
    pub(super) lost: Option<LostMessage>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct LostMessage {
    pub(super) message: String,
    pub(super) why: &'static str,
}

impl LostMessage {
    /// The clause for its loss, with at most `max` bytes of the message.
    pub(super) fn told(&self, receivers: &str, max: usize) -> String {
        format!(
            "sends {} to {receivers}, which is dropped: {}",
            crate::common::text::cut(self.message.clone(), max),
            self.why
        )
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum DeedKind {
    Role,
    Write,
    /// A message that does not wait for the writes of its own step.
    Early,
    Reply,
    Notice,
    /// A message that never arrives.
    Lost,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from.map_or_else(String::new, |from| format!(" from n{from}"));
        write!(f, "{} n{} {}{from}: {}", Time(self.at), self.node, self.sort, self.text)
    }
}

/// What sets off an event. It is saved and shown by its name.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(from = "String", into = "String")]
pub(super) enum Sort {
    Message,
    Timer,
    Command,
    /// Any other input, such as the start, or news of a link.
    #[default]
    OtherInput,
    /// A sync ends, and a message leaves that has waited for it.
    Sync,
    Fault,
    /// Another version has saved this name. Its trace must load, so that `diverge` can tell its format.
    Unknown(String),
}

impl Sort {
    pub(super) fn named(name: &str) -> Self {
        let known = [Self::Message, Self::Timer, Self::Command, Self::OtherInput, Self::Sync, Self::Fault];
        known.into_iter().find(|sort| sort.name() == name).unwrap_or_else(|| Self::Unknown(name.into()))
    }

    fn name(&self) -> &str {
        match self {
            Self::Message => input_kind::MESSAGE,
            Self::Timer => input_kind::TIMER,
            Self::Command => input_kind::COMMAND,
            Self::OtherInput => input_kind::OTHER_INPUT,
            Self::Sync => "sync",
            Self::Fault => "fault",
            Self::Unknown(name) => name,
        }
    }
}

impl fmt::Display for Sort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl From<String> for Sort {
    fn from(name: String) -> Self {
        Self::named(&name)
    }
}

impl From<Sort> for String {
    fn from(sort: Sort) -> Self {
        sort.name().into()
    }
}
