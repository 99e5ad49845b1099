//! Tells operations as Jepsen's events to the readers of `seedbed judge`, which then find the same anomalies in a run as in a file.

use seedbed_contract::history::{Hints, Isolation, Judged, Model, Object, ObjectReader, Reader};
use serde_json::{Value, json};

use crate::workload::maelstrom::operation::{Moment, Operation, Outcome};

/// An operation whose result the reader refuses.
pub(super) struct Malformed<'a> {
    pub(super) operation: &'a Operation,
    pub(super) why: String,
}

/// The call or the end of an operation.
struct Event<'a> {
    at: Moment,
    operation: &'a Operation,
}

fn in_order<'a>(operations: impl Iterator<Item = &'a Operation>) -> Vec<Event<'a>> {
    let both = |operation: &'a Operation| {
        [Some(operation.call), operation.end].into_iter().flatten().map(move |at| Event { at, operation })
    };
    let mut events: Vec<Event<'_>> = operations.flat_map(both).collect();
    events.sort_by_key(|event| event.at);
    events
}

/// The history as a file.
pub(super) fn lines<'a>(operations: impl Iterator<Item = &'a Operation>) -> String {
    in_order(operations).iter().filter_map(Event::line).collect()
}

/// Judges the history of an object, or else of transactions on lists. `None` if there is no operation to judge.
pub(super) fn judge<'a>(
    operations: impl Iterator<Item = &'a Operation>,
    object: Option<Object>,
    isolation: Isolation,
) -> Result<Option<Judged>, Malformed<'a>> {
    let events = in_order(operations);
    let mut hints = Hints::default();
    (hints.model, hints.isolation) = (Some(Model::ListAppend), Some(isolation));
    let (mut of_lists, mut of_object) = (Reader::with(hints.clone()), ObjectReader::new(object, hints));
    let mut last = None;
    for (operation, line) in events.iter().filter_map(|event| Some((event.operation, event.line()?))) {
        let read = if object.is_some() {
            of_object.read(line.as_bytes(), true)
        } else {
            of_lists.read(line.as_bytes(), true)
        };
        read.map_err(|problem| Malformed { operation, why: problem.message })?;
        last = Some(operation);
    }
    let Some(operation) = last else { return Ok(None) };
    let judged = if object.is_some() { of_object.judge() } else { of_lists.judge() };
    judged.map(Some).map_err(|problem| Malformed { operation, why: problem.message })
}

impl Event<'_> {
    /// `None` for a request that the history does not cover, such as a commit.
    fn line(&self) -> Option<String> {
        let Self { at, operation } = *self;
        let (stage, result) = match &operation.outcome {
            _ if at == operation.call => ("invoke", None),
            Outcome::Ok(result) => ("ok", Some(result.as_str())),
            Outcome::Failed { .. } => ("fail", None),
            Outcome::Unanswered | Outcome::Unknown => ("info", None),
        };
        let request = &operation.request;
        let or_asked = |asked: &Value| result.map_or_else(|| asked.to_string(), String::from);
        let value = match operation.kind() {
            "broadcast" => request["message"].to_string(),
            "add" => request.get("element").unwrap_or(&request["delta"]).to_string(),
            "read" | "generate" => or_asked(&Value::Null),
            "echo" => or_asked(&request["echo"]),
            "write" => request["value"].to_string(),
            "cas" => json!([request["from"], request["to"]]).to_string(),
            "txn" => or_asked(&request["txn"]),
            "poll" => format!(r#"[["poll",{}]]"#, or_asked(&request["offsets"])),
            "send" => match result {
                Some(offset) => format!(r#"[["send",{},[{offset},{}]]]"#, request["key"], request["msg"]),
                None => json!([["send", request["key"], request["msg"]]]).to_string(),
            },
            _ => return None,
        };
        let (client, kind, time) = (operation.client(), operation.kind(), at.time.0);
        let mark = if operation.is_final() { r#","final":true"# } else { "" };
        let key = match request.get("key") {
            Some(key) if kind != "send" => format!(r#","key":{key}"#),
            _ => String::new(),
        };
        let error = match operation.outcome {
            Outcome::Failed { code } if at != operation.call => format!(r#","error":{code}"#),
            _ => String::new(),
        };
        Some(
            format!(
                r#"{{"process":"{client}","type":"{stage}","f":"{kind}"{key},"value":{value},"time":{time}{mark}{error}}}"#
            ) + "\n",
        )
    }
}
