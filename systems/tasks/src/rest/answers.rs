//! Tasks and workers as JSON.

use std::time::{Duration, SystemTime};

use data_encoding::{BASE64, HEXLOWER};
use seedbed_contract::{BlobId, Time};
use seedbed_core_tasks::call::Call;
use seedbed_core_tasks::cluster::{Summary, TaskStatus, WorkerStatus};
use seedbed_core_tasks::hub::{TaskDetails, TaskFailure, TaskHistory, TaskRecord, TaskStage, WorkerDetails};
use seedbed_core_tasks::trust::Identity;
use serde_json::{Value, json};

use crate::programs::log_path;

/// The maximum number of bytes of an answer that a list has.
const ANSWER_START_BYTES: usize = 256;

/// A task as lists have it: with the length of its answer, and with the start if the answer is text.
pub(super) fn task_in_list(status: &TaskStatus) -> Value {
    let mut told = task(status);
    if let Some(answer) = &status.answer {
        told["answer_bytes"] = answer.len().into();
        if let Ok(text) = std::str::from_utf8(answer) {
            told["answer_start"] = text[..text.floor_char_boundary(ANSWER_START_BYTES)].into();
        }
    }
    told
}

/// A task without its answer.
fn task(status: &TaskStatus) -> Value {
    let mut told = json!({
        "task": status.task.0,
        "name": status.name,
        "user": status.user.0,
        "stage": status.stage.name(),
        "attempts": status.attempts,
        "submitted_ns": status.submitted.0,
    });
    if let TaskStage::Validated(accepted) = status.stage {
        // Nobody, if the hub computed it itself.
        if accepted.answer != Identity::HUB {
            told["answered_by"] = accepted.answer.0.into();
        }
        told["confidence"] = accepted.confidence.value().into();
    }
    if let Some(reason) = status.reason() {
        told["reason"] = reason.into();
    }
    let TaskHistory { submitted, started, ended, .. } = status.history;
    for (name, time) in [("submitted", submitted), ("started", started), ("ended", ended)] {
        if time != Time::ZERO {
            let time = SystemTime::UNIX_EPOCH + Duration::from_nanos(time.0);
            told[name] = humantime::format_rfc3339_millis(time).to_string().into();
        }
    }
    told
}

/// A task with its answer: as text, or in base64 where it is none.
pub(super) fn task_with_answer(status: &TaskStatus) -> Value {
    let mut told = task(status);
    if let Some(answer) = &status.answer {
        match std::str::from_utf8(answer) {
            Ok(text) => told["answer"] = text.into(),
            Err(_) => told["answer_base64"] = BASE64.encode(answer).into(),
        }
    }
    told
}

/// Adds the details to a task in this stage. They may be a moment older or newer.
pub(super) fn add_details(told: &mut Value, stage: TaskStage, details: TaskDetails) {
    if let Some(program) = details.call.program() {
        if let Some(run) = details.run {
            told["log"] = format!("programs/{}", log_path(&program.name, run.copy)).into();
            told["log_worker"] = run.worker.0.into();
        }
        told["program"] = program.name.as_str().into();
        told["values"] = json!(program.values);
    } else if let Call::Service(call) = &*details.call {
        told["service"] = call.service.name().into();
        if let Some(id) = call.module {
            told["module"] = module(id).into();
        }
    }
    if stage == TaskStage::Running && !details.workers.is_empty() {
        told["workers"] = details.workers.iter().map(|worker| worker.0).collect();
    }
    if let Some(warning) = details.warning {
        told["warning"] = warning.into();
    }
    if let Some(rerun) = details.rerun {
        told["rerun_as"] = rerun.0.into();
    }
    if let Some(wait) = details.wait
        && stage != TaskStage::Running
    {
        told["waits_for"] = wait.what.into();
        told["is_blocked"] = wait.is_blocked.into();
    }
}

/// A task as a row of a job table.
pub(super) fn job(status: &TaskStatus, record: &TaskRecord) -> Value {
    let TaskHistory { started, ended, .. } = status.history;
    let has_started = started != Time::ZERO;
    // Any other end says nothing of how long the computation takes.
    let has_run =
        matches!(status.stage, TaskStage::Validated(_) | TaskStage::Failed(TaskFailure::Invalid(_)));
    json!({
        "task": status.task.0,
        "name": status.name,
        "program": record.program,
        "user": status.user.0,
        "stage": status.stage.name(),
        "cores": record.needs.cores,
        "ram_bytes": record.needs.ram.0,
        "priority": record.priority,
        "ready_ns": record.ready.0,
        "waited_ns": has_started.then(|| started.0.saturating_sub(record.ready.0)),
        "duration_ns": (has_started && has_run).then(|| ended.0.saturating_sub(started.0)),
        "is_retried": record.is_retried,
        "is_replicated": record.is_replicated,
    })
}

pub(super) fn worker(status: &WorkerStatus, details: &WorkerDetails) -> Value {
    let mut told = json!({
        "worker": status.worker.0,
        "is_there": status.capacity.is_some(),
        "copies": status.copies,
        "free_cores": status.free_cores,
        "trust": status.trust.value(),
        "spot_checks_passed": status.passed,
        "valid": status.valid,
        "invalid": status.invalid,
        "is_blacklisted": status.is_blacklisted,
        "failures": details.failures,
        "rested": details.rested,
    });
    if let Some(capacity) = &status.capacity {
        told["cores"] = capacity.cores.into();
        told["ram_bytes"] = capacity.ram.0.into();
        told["tags"] = capacity.tags.clone().into();
        told["speed"] = capacity.speed.value().into();
    }
    told
}

pub(super) fn summary(summary: &Summary) -> Value {
    json!({
        "submitted": summary.submitted,
        "open": summary.open,
        "validated": summary.validated,
        "failed": summary.failed,
        "cancelled": summary.cancelled,
        "workers": summary.workers,
        "cores": summary.cores,
        "free_cores": summary.free_cores,
    })
}

/// As tasks name it.
pub(super) fn module(id: BlobId) -> String {
    HEXLOWER.encode(&id.0)
}

#[cfg(test)]
mod tests {
    use seedbed_core_tasks::hub::{TaskId, UserId};
    use seedbed_core_tasks::trust::{AcceptedAnswer, Fixed};

    use super::*;

    fn status(stage: TaskStage, answer: Option<&'static [u8]>) -> TaskStatus {
        TaskStatus {
            task: TaskId(7),
            name: "seven".into(),
            user: UserId(2),
            stage,
            attempts: 1,
            submitted: Time::ZERO,
            answer: answer.map(Into::into),
            history: TaskHistory::default(),
        }
    }

    #[test]
    fn a_list_has_the_start_of_an_answer_in_whole_characters() {
        let told = |answer: Vec<u8>| {
            task_in_list(&TaskStatus { answer: Some(answer.into()), ..status(TaskStage::Running, None) })
        };
        let long = told("€".repeat(100).into());
        assert_eq!((&long["answer_start"], &long["answer_bytes"]), (&"€".repeat(85).into(), &300.into()));
        let bytes = told(vec![0xff]);
        assert_eq!((&bytes["answer_start"], &bytes["answer_bytes"]), (&Value::Null, &1.into()));
    }

    #[test]
    fn a_task_is_told_with_what_became_of_it() {
        let accepted = AcceptedAnswer { answer: Identity(3), confidence: Fixed::of(0.75) };
        let mut expected = json!({
            "task": 7, "name": "seven", "user": 2, "stage": "validated", "attempts": 1, "submitted_ns": 0,
            "answered_by": 3, "confidence": 0.75,
        });
        let validated = status(TaskStage::Validated(accepted), Some(b"42"));
        assert_eq!(task(&validated), expected);
        expected["answer"] = "42".into();
        assert_eq!(task_with_answer(&validated), expected);
        let bytes = task_with_answer(&status(TaskStage::Validated(accepted), Some(b"\xff\0")));
        assert_eq!((&bytes["answer"], &bytes["answer_base64"]), (&Value::Null, &"/wA=".into()));
        let failed = task_with_answer(&status(TaskStage::Failed(TaskFailure::Unclaimed), None));
        assert_eq!(
            (&failed["stage"], &failed["reason"]),
            (&"failed".into(), &"no worker could take it".into())
        );
        let mut failed = status(TaskStage::Failed(TaskFailure::Unclaimed), None);
        failed.history = TaskHistory {
            submitted: Time(1_766_373_000_123_000_000),
            error: Some("the argument is invalid".into()),
            ..TaskHistory::default()
        };
        let told = task(&failed);
        assert_eq!(told["reason"], "no worker could compute it: the argument is invalid");
        assert_eq!(
            (&told["submitted"], &told["started"]),
            (&"2025-12-22T03:10:00.123Z".into(), &Value::Null)
        );
    }
}
