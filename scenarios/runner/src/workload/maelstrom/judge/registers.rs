//! The workload `lin-kv`. Maelstrom learns nothing from an error. The errors 20 and 22 do tell something, so a second check uses them.

use seedbed_contract::Findings;
use seedbed_contract::history::{self, Action, History, Verdict};
use seedbed_contract::ready::LINEARIZABLE;
use serde_json::Value;

use super::{Judge, Maelstrom, SHORTEN, cut_off};
use crate::plan::maelstrom::checks::TRUE_ERRORS;
use crate::workload::maelstrom::operation::{KEY_DOES_NOT_EXIST, Operation, Outcome, PRECONDITION_FAILED};

/// # Errors
/// Why there is no verdict.
pub(super) fn check(judge: &Judge, findings: &mut Findings) -> Result<(), String> {
    for (check, believes_errors) in [(LINEARIZABLE, false), (TRUE_ERRORS, true)] {
        let mut all = History::of_absent_keys();
        for operation in judge.requests() {
            let Some(told) = on_register(operation, believes_errors) else { continue };
            let number = all.call(operation.client(), operation.call.time, &told);
            if let Some(end) = operation.end {
                all.answer(number, end.time, &told);
            }
        }
        match all.judge() {
            Verdict::Linearizable => {}
            Verdict::Undecided { why } => return Err(format!("{why}. {SHORTEN}")),
            Verdict::Violation(violation) => {
                let maelstrom = if believes_errors { Maelstrom::Accepts } else { Maelstrom::Refuses };
                judge.report(check, &violation, maelstrom, findings);
                cut_off(&[TRUE_ERRORS], check, findings);
                break;
            }
        }
    }
    Ok(())
}

fn value(json: &Value) -> history::Value {
    // A program whose numbers are all floating may print `3.0`.
    let whole = json
        .as_i64()
        .or_else(|| json.as_f64().filter(|number| number.fract() == 0.0).map(|number| number as i64));
    match json {
        Value::Null => history::Value::Absent,
        other => whole.map_or_else(|| other.to_string().into(), history::Value::Number),
    }
}

fn on_register(operation: &Operation, believes_errors: bool) -> Option<history::Operation> {
    let field = |name| value(&operation.request[name]);
    let action = match operation.kind() {
        "read" => Action::Read,
        "write" => Action::Write(field("value")),
        "cas" => Action::Swap { expected: field("from"), value: field("to") },
        _ => return None,
    };
    let outcome = match (&operation.outcome, &action) {
        (Outcome::Unanswered | Outcome::Unknown, _) => history::Outcome::Unknown,
        (Outcome::Ok(result), Action::Read) => {
            history::Outcome::value(value(&serde_json::from_str(result).ok()?))
        }
        (Outcome::Ok(_), _) => history::Outcome::DONE,
        (Outcome::Failed { code: KEY_DOES_NOT_EXIST }, Action::Read) if believes_errors => {
            history::Outcome::value(history::Value::Absent)
        }
        (Outcome::Failed { code: KEY_DOES_NOT_EXIST | PRECONDITION_FAILED }, Action::Swap { .. })
            if believes_errors =>
        {
            history::Outcome::Refused
        }
        (Outcome::Failed { .. }, _) => history::Outcome::Failed,
    };
    Some(history::Operation::new(field("key"), action).with(outcome))
}
