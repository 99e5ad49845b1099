//! The operations of a run, and what their replies mean.

use std::fmt;

use seedbed_contract::{NodeId, Time};
use serde_json::Value;

use super::json::Body;
use super::request_id::{Purpose, RequestId};
use crate::scenario::MaelstromWorkload as Workload;

const TIMEOUT: i64 = 0;
pub(super) const NOT_SUPPORTED: i64 = 10;
pub(super) const TEMPORARILY_UNAVAILABLE: i64 = 11;
pub(super) const KEY_DOES_NOT_EXIST: i64 = 20;
pub(super) const PRECONDITION_FAILED: i64 = 22;
/// Maximum number of characters of a request or a result that a message shows.
const SHOWN_MAX: usize = 200;

/// Whether the code of an error says that its request has had no effect. Any other code leaves that open.
#[must_use]
pub const fn is_definite(code: i64) -> bool {
    matches!(code, 1 | 10..=12 | 14 | 20..=22 | 30)
}

/// When something has happened.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Moment {
    pub(super) time: Time,
    /// Orders the events of one time.
    pub(super) serial: u64,
}

/// One request of a client.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub(super) id: RequestId,
    pub(super) node: NodeId,
    pub(super) request: Value,
    pub(super) call: Moment,
    /// Before its call, if it has waited for a client of servers.
    pub(super) due: Time,
    /// When its client has stopped waiting.
    pub(super) end: Option<Moment>,
    pub(super) outcome: Outcome,
    /// Whether it belongs to the operation before it, as the commit of a poll does.
    pub(super) is_follow_up: bool,
    /// Whether its node was down or paused while it was open.
    pub(super) is_excused: bool,
    pub(super) has_found_node_down: bool,
    pub(super) remarks: Remarks,
}

/// What the client of servers says in a reply, besides the outcome.
#[derive(Clone, Debug, Default)]
pub(super) struct Remarks {
    /// The text of an error, such as an exception.
    pub(super) error: Option<String>,
    /// Whether the client's library has stopped waiting.
    pub(super) has_timed_out: bool,
    /// Why the request has had to wait within the client for another one.
    pub(super) queued_because: Option<String>,
    /// Whether the reply comes from one of several copies of the client program.
    pub(super) is_from_copy: bool,
}

/// A read or a write of a key.
pub(super) struct Access<'a> {
    pub(super) key: &'a Value,
    /// `None` for a read.
    pub(super) written: Option<&'a Value>,
}

impl Remarks {
    pub(super) fn of(reply: &Body) -> Self {
        let text = |field| {
            let text = reply.get(field)?.as_str().filter(|text| !text.is_empty())?;
            Some(shortened(text).replace(char::is_control, " "))
        };
        let is_error = reply.get("type").is_some_and(|kind| kind == "error");
        // A client may know that a request which has timed out has had no effect. Its code is another one then.
        let has_timed_out = reply.get("code").is_some_and(|code| code == TIMEOUT)
            || reply.get("timed_out").is_some_and(|flag| flag == true);
        Self {
            error: if is_error { text("text") } else { None },
            has_timed_out: is_error && has_timed_out,
            queued_because: text("queued_because"),
            is_from_copy: reply.get("forked").is_some_and(|flag| flag == true),
        }
    }
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Outcome {
    /// No reply has come.
    Unanswered,
    /// The reply does not say whether the request has had its effect.
    Unknown,
    /// It has had no effect.
    Failed { code: i64 },
    /// The result, as JSON.
    Ok(String),
}

impl Operation {
    pub(super) fn kind(&self) -> &str {
        self.request["type"].as_str().unwrap_or_default()
    }

    pub(super) fn is_final(&self) -> bool {
        self.id.purpose == Purpose::FinalRead
    }

    /// The name of its client in a history. Each of `[[command]]` has a client of its own.
    pub(super) fn client(&self) -> String {
        match self.id.client {
            RequestId::WRITTEN_CLIENT => format!("{}/command-{}", self.node, self.id.number),
            _ if self.is_final() => format!("{}/final", self.node),
            client => format!("{}/c{client}", self.node),
        }
    }

    /// Whether the node has done what was asked. That a register is missing answers a `read` or a `cas`, and that it has
    /// another value answers a `cas`. No error answers a `write`.
    pub(super) fn is_served(&self, workload: Workload) -> bool {
        match self.outcome {
            Outcome::Ok(_) => true,
            Outcome::Failed { code } => {
                workload == Workload::LinKv
                    && matches!(
                        (self.kind(), code),
                        ("read" | "cas", KEY_DOES_NOT_EXIST) | ("cas", PRECONDITION_FAILED)
                    )
            }
            Outcome::Unanswered | Outcome::Unknown => false,
        }
    }

    pub(super) const fn is_ok(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(_))
    }

    pub(super) fn has_reply(&self) -> bool {
        self.outcome != Outcome::Unanswered
    }

    pub(super) fn is_unsupported(&self) -> bool {
        self.outcome == Outcome::Failed { code: NOT_SUPPORTED }
    }

    /// What it asks of registers or lists, in order.
    pub(super) fn accesses(&self) -> Vec<Access<'_>> {
        let request = &self.request;
        match (self.kind(), request.get("key")) {
            ("read", Some(key)) => vec![Access { key, written: None }],
            ("write", Some(key)) => vec![Access { key, written: Some(&request["value"]) }],
            ("cas", Some(key)) => vec![Access { key, written: Some(&request["to"]) }],
            ("txn", _) => {
                let steps = request["txn"].as_array().into_iter().flatten();
                steps
                    .map(|step| Access { key: &step[1], written: (step[0] != "r").then(|| &step[2]) })
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    /// What the access with this index has read. Null if the key has no data, or if the operation has failed.
    pub(super) fn value_read(&self, index: usize) -> Value {
        let Outcome::Ok(result) = &self.outcome else { return Value::Null };
        let result: Value = serde_json::from_str(result).unwrap_or_default();
        if self.kind() == "txn" { result[index][2].clone() } else { result }
    }

    /// The field of its reply that has the result, if it has one.
    pub(super) fn result_field(&self, workload: Workload) -> Option<&'static str> {
        Some(match self.kind() {
            "echo" => "echo",
            "generate" => "id",
            "read" if workload == Workload::Broadcast => "messages",
            "read" => "value",
            "send" => "offset",
            "poll" => "msgs",
            "list_committed_offsets" => "offsets",
            "txn" => "txn",
            _ => return None,
        })
    }

    /// What a reply means.
    ///
    /// # Errors
    /// Why it is not a reply to this request.
    pub(super) fn outcome_of(&self, workload: Workload, reply: &Body) -> Result<Outcome, String> {
        let expected = format!("{}_ok", self.kind());
        // `Failed`, `Redirect`, `Unknown` and `Done` are the replies of libraries and of Python classes.
        match reply.get("type").map_or(Some("done"), Value::as_str) {
            Some("error" | "failed" | "redirect") => {
                return Ok(match reply.get("code").map_or(Some(TEMPORARILY_UNAVAILABLE), Value::as_i64) {
                    Some(code) if is_definite(code) => Outcome::Failed { code },
                    _ => Outcome::Unknown,
                });
            }
            Some("unknown") => return Ok(Outcome::Unknown),
            Some(kind) if kind == expected || kind == "done" => {}
            _ => return Err(format!("its type must be `{expected}` or `error`")),
        }
        let Some(field) = self.result_field(workload) else { return Ok(Outcome::Ok("null".into())) };
        let result = reply.get(field).ok_or_else(|| format!("it needs the field `{field}`"))?;
        // The readers of histories refuse any other wrong result. They never see this one. Go prints a map without entries as `null`.
        let are_offsets = || result.as_object().is_some_and(|all| all.values().all(Value::is_i64));
        if field == "offsets" && !result.is_null() && !are_offsets() {
            return Err("`offsets` must be an object with a whole number for each key that it has".into());
        }
        Ok(Outcome::Ok(result.to_string()))
    }
}

/// The beginning of a long text.
pub(super) fn shortened(text: &str) -> String {
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.into(),
    }
}

/// As a violation of a history shows its operations.
impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "client {}, {}s: {} \u{2192} ",
            self.client(),
            self.call.time,
            shortened(&self.request.to_string())
        )?;
        match &self.outcome {
            Outcome::Unanswered => f.write_str("no reply"),
            Outcome::Unknown => f.write_str("unknown"),
            Outcome::Failed { code } => write!(f, "error {code}"),
            Outcome::Ok(result) => f.write_str(&shortened(result)),
        }?;
        self.remarks.error.iter().try_for_each(|error| write!(f, " ({error})"))
    }
}
