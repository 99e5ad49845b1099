//! One event of a trace, as saved traces and the page hold it.

use std::collections::BTreeMap;
use std::fmt;

use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use crate::run::trial::input_sort;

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
    /// Whether one of the effects is a notice or a reply. Only the search for causes asks, which is over before a trace is
    /// saved.
    #[serde(skip)]
    pub(super) has_notice_or_reply: bool,
    /// New values in the node's state, by their paths. `None`: the value is gone.
    pub(super) changes: BTreeMap<String, Option<String>>,
    /// Whether it happened before the violation, in Lamport's sense.
    pub(super) is_cause: bool,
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
            Self::Message => input_sort::MESSAGE,
            Self::Timer => input_sort::TIMER,
            Self::Command => input_sort::COMMAND,
            Self::OtherInput => input_sort::OTHER,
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
