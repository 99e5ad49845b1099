//! What can be asked, described.

use axum::routing::{delete, get, post};
use seedbed_core_tasks::call::{MODULE_BYTES_MAX, Service};
use seedbed_core_tasks::cluster::Cluster;
use seedbed_core_tasks::hub::TaskStage;
use seedbed_core_tasks::trust::Validation;
use seedbed_system_log::voters;
use seedbed_transport::http::rest::schema::{
    self, Schemas, boolean, described, list, natural, nullable, object, one_of, reference, text,
};
use seedbed_transport::http::rest::{DISK_FULL, NO_REPLY, NODE_DOWN};
use seedbed_transport::http::{Answer, ApiState, Body, Operation, Parameter, Place, Route};
use serde_json::{Value, json};

use super::{handlers, reruns, submission};
use crate::VOTERS;

pub(super) const TASKS: &str = "/api/v1/tasks";
const JOBS: &str = "/api/v1/jobs";
const TASK: &str = "/api/v1/tasks/{task}";
const RESULT: &str = "/api/v1/tasks/{task}/result";
const RERUNS: &str = "/api/v1/reruns";
const MODULES: &str = "/api/v1/modules";
const WORKERS: &str = "/api/v1/workers";
const SUMMARY: &str = "/api/v1/summary";

const NO_TASK: Answer = (404, "The task does not exist, or the hub no longer remembers it.", Body::Problem);

const ID: Parameter =
    Parameter { name: "task", place: Place::Path, about: "Number of the task.", schema: natural };
const USER: Parameter = Parameter {
    name: "user",
    place: Place::Query,
    about: "Number of the user. Default: 0.",
    schema: natural,
};
const WAIT: Parameter = Parameter {
    name: "wait",
    place: Place::Query,
    about: "If true, the hub answers when the tasks have ended, or after eight seconds.",
    schema: || json!({ "type": "boolean", "default": false }),
};

const KEY: Parameter = Parameter {
    name: "Idempotency-Key",
    place: Place::Header,
    about: "A text of up to 255 characters that is new for each submission. If a client repeats a submission with the same \
            key, because the answer was lost, the hub answers as before and accepts nothing twice.",
    schema: text,
};

const PAGE: &[Parameter] = &[
    Parameter {
        name: "from",
        place: Place::Query,
        about: "Number of the first task: `next` of the previous page.",
        schema: natural,
    },
    Parameter {
        name: "limit",
        place: Place::Query,
        about: "Maximum number of tasks in the answer.",
        schema: || json!({ "type": "integer", "minimum": 1, "default": 100 }),
    },
    Parameter {
        name: "user",
        place: Place::Query,
        about: "Only tasks of the user with this number.",
        schema: natural,
    },
    Parameter {
        name: "stage",
        place: Place::Query,
        about: "Only tasks in this stage.",
        schema: || json!({ "enum": TaskStage::NAMES }),
    },
];

pub(super) const ROUTES: &[Route<ApiState<Cluster>>] = &[
    Route {
        operation: Operation::write(
            "post",
            TASKS,
            "Submits a task, or a list of tasks that can depend on each other. The hub accepts all of them or none.",
            &[
                (200, "With `wait=true`: all tasks have ended.", Body::Json("Tasks")),
                (
                    201,
                    "The tasks are on the hub's disk. Their numbers are consecutive, starting at `first`.",
                    Body::Json("Submitted"),
                ),
                (
                    202,
                    "With `wait=true`: the tasks are on the hub's disk, but have not all ended yet.",
                    Body::Json("Tasks"),
                ),
                (422, "The `Idempotency-Key` belongs to an earlier submission with other tasks.", Body::Problem),
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(&[WAIT, USER, KEY])
        .taking(Body::Json("Submission"))
        .of_bytes(submission::BODY_MAX),
        handler: || post(handlers::submit),
    },
    Route {
        operation: Operation::read(
            TASKS,
            "Lists tasks in the order of their numbers, page by page, without their answers.",
            &[
                (200, "A page of tasks, and the first number of the next page.", Body::Json("Tasks")),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(PAGE),
        handler: || get(handlers::list),
    },
    Route {
        operation: Operation::read(
            JOBS,
            "Lists tasks as the rows of a job table, with their needs and times, page by page.",
            &[
                (200, "A page of rows, and the first number of the next page.", Body::Json("Jobs")),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(PAGE),
        handler: || get(handlers::jobs),
    },
    Route {
        operation: Operation::read(
            TASK,
            "Returns the state of a task.",
            &[
                (200, "The stage of the task, and its answer, if it has one.", Body::Json("Task")),
                NO_TASK,
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[ID, WAIT]),
        handler: || get(handlers::status),
    },
    Route {
        operation: Operation::write(
            "delete",
            TASK,
            "Cancels a task and all tasks that depend on it.",
            &[
                (204, "The task is cancelled.", Body::Nothing),
                NO_TASK,
                (409, "The task belongs to another user, or has ended.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(&[ID, USER]),
        handler: || delete(handlers::cancel),
    },
    Route {
        operation: Operation::read(
            RESULT,
            "Returns the accepted answer of a task, byte for byte.",
            &[
                (200, "The bytes of the answer.", Body::Bytes("application/octet-stream")),
                NO_TASK,
                (409, "The task has no answer, or none yet.", Body::Problem),
                NODE_DOWN,
                NO_REPLY,
            ],
        )
        .with(&[ID]),
        handler: || get(handlers::result),
    },
    Route {
        operation: Operation::write(
            "post",
            RERUNS,
            "Runs failed or cancelled tasks again, as new tasks with the same dependencies. A repeated request gets the same answer.",
            &[
                (201, "The numbers of the new tasks, in the order of the old numbers.", Body::Json("Submitted")),
                NO_TASK,
                (409, "A task cannot run again, or depends on one that is neither validated nor named.", Body::Problem),
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .with(&[USER])
        .taking(Body::Json("Rerun"))
        .of_bytes(reruns::BODY_MAX),
        handler: || post(reruns::create),
    },
    Route {
        operation: Operation::write(
            "post",
            MODULES,
            "Stores a WebAssembly module for tasks of the service `wasm`, unless it is invalid, has imports, or lacks an export.",
            &[
                (201, "The module is on the hub's disk. The answer has its ID.", Body::Json("Module")),
                NO_REPLY,
                DISK_FULL,
            ],
        )
        .taking(Body::Bytes("application/wasm"))
        .of_bytes(MODULE_BYTES_MAX),
        handler: || post(handlers::store),
    },
    Route {
        operation: Operation::read(
            WORKERS,
            "Lists the workers, including those that are not connected.",
            &[(200, "The workers with their trust, cores and answers.", Body::Json("Workers")), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(handlers::workers),
    },
    Route {
        operation: Operation::read(
            SUMMARY,
            "Returns totals of tasks, workers and cores.",
            &[(200, "The totals.", Body::Json("Summary")), NODE_DOWN, NO_REPLY],
        ),
        handler: || get(handlers::summary),
    },
    voters::list_route(VOTERS),
    voters::change_route(VOTERS),
];

/// Schemas of requests and answers.
pub(super) fn schemas() -> Schemas {
    let number = || json!({ "type": "number", "minimum": 0 });
    let time = || json!({ "type": "string", "format": "date-time" });
    let task = [
        ("task", natural()),
        ("name", text()),
        ("user", natural()),
        ("stage", one_of(&TaskStage::NAMES)),
        ("attempts", natural()),
        (
            "submitted_ns",
            described(
                natural(),
                "When the hub accepted the task, by the hub's own clock, which stands still while it is down.",
            ),
        ),
    ];
    let ended = [
        ("submitted", described(time(), "When the hub accepted the task.")),
        ("started", described(time(), "When a worker got the task for the first time.")),
        ("ended", described(time(), "When the task ended.")),
        ("answered_by", natural()),
        ("confidence", number()),
        ("reason", text()),
        ("answer", text()),
        ("answer_base64", text()),
        ("answer_bytes", described(natural(), "In lists, the length of its answer.")),
        ("answer_start", described(text(), "In lists, up to 256 bytes of an answer that is text.")),
        ("program", described(text(), "The name of its native program.")),
        ("service", described(text(), "The name of its built-in program.")),
        ("module", described(text(), "The module that `wasm` runs.")),
        ("values", schema::map(text())),
        ("log", described(text(), "The log of its latest run, in the data folder of `log_worker`.")),
        ("log_worker", natural()),
        ("workers", described(list(natural()), "The workers that run it now.")),
        (
            "warning",
            described(text(), "Names runs of its program that may overlap, or whose ends are unconfirmed."),
        ),
        ("rerun_as", described(natural(), "The latest task that runs this one again.")),
        ("waits_for", text()),
        ("is_blocked", described(boolean(), "Whether no connected worker will take it as things are.")),
    ];
    let worker = [
        ("worker", natural()),
        ("is_there", boolean()),
        ("copies", natural()),
        ("free_cores", natural()),
        ("trust", number()),
        ("spot_checks_passed", natural()),
        ("valid", natural()),
        ("invalid", natural()),
        ("is_blacklisted", boolean()),
        ("failures", natural()),
        ("rested", described(list(text()), "The programs whose tasks fail there, and succeed elsewhere.")),
    ];
    let capacity =
        [("cores", natural()), ("ram_bytes", natural()), ("tags", list(text())), ("speed", number())];
    let counts = ["submitted", "open", "validated", "failed", "cancelled", "workers", "cores", "free_cores"];
    let wanted = || reference("WantedTask");
    schema::named([
        ("Submission", json!({ "anyOf": [wanted(), list(wanted())] })),
        ("WantedTask", task_request()),
        ("Rerun", object([("tasks", list(natural()))], [])),
        ("Submitted", object([("first", natural()), ("count", natural())], [])),
        ("Task", object(task, ended)),
        ("Tasks", object([("tasks", list(reference("Task"))), ("next", nullable("integer"))], [])),
        ("Job", job()),
        ("Jobs", object([("tasks", list(reference("Job"))), ("next", nullable("integer"))], [])),
        ("Module", object([("module", text())], [])),
        ("Worker", object(worker, capacity)),
        ("Workers", object([("workers", list(reference("Worker")))], [])),
        (
            "Summary",
            object(
                counts.map(|name| (name, natural())),
                [
                    ("forgotten", described(natural(), "The finished tasks beyond `remembered`, if any.")),
                    (
                        "skipped",
                        described(
                            list(list(natural())),
                            "For each restore, the first number of a task that it has skipped, and the next one that it has not.",
                        ),
                    ),
                ],
            ),
        ),
    ])
}

/// A task as a row of a job table.
fn job() -> Value {
    let fields = [
        ("task", natural()),
        ("name", text()),
        ("program", text()),
        ("user", natural()),
        ("stage", one_of(&TaskStage::NAMES)),
        ("cores", natural()),
        ("ram_bytes", natural()),
        ("priority", natural()),
        (
            "ready_ns",
            described(natural(), "When it was submitted, or its last dependency ended, since 1970."),
        ),
        ("waited_ns", described(nullable("integer"), "From then until a worker first got it.")),
        ("duration_ns", described(nullable("integer"), "From then until its end, if it has run to its end.")),
        ("is_retried", boolean()),
        ("is_replicated", boolean()),
    ];
    object(fields, [])
}

/// A task as it is submitted.
fn task_request() -> Value {
    let duration = || json!({ "type": "string", "examples": ["10s", "250ms"] });
    let size = || json!({ "type": "string", "examples": ["64MiB", "4KiB"] });
    let services: Vec<_> = Service::ALL.iter().map(|service| service.name()).collect();
    let policies: Vec<_> = Validation::ALL.iter().map(|validation| validation.name()).collect();
    json!({
        "type": "object",
        "properties": {
            "name": described(text(), "Name of the task, unique in the submission. Default: its position, from 0."),
            "service": { "enum": services, "default": "stand-in" },
            "program": described(text(), "A program that workers list in their `programs.toml`. Excludes `service`."),
            "values": {
                "type": "object",
                "description": "With `program`: the texts for the placeholders of its command.",
                "additionalProperties": text(),
            },
            "argument": described(text(), "Argument for the service, or standard input of the program, as text."),
            "argument_base64": described(text(), "Argument for the service, as base64. Excludes `argument`."),
            "module": described(text(), "With the service `wasm`: ID of the module, from `POST /api/v1/modules`."),
            "limits": {
                "type": "object",
                "description": "Limits of the task. A task that exceeds one fails.",
                "properties": { "time": duration(), "memory": size(), "fuel": natural(), "output": size() },
                "additionalProperties": false,
            },
            "cores": described(natural(), "Number of cores that the task occupies at its worker. Default: 1."),
            "ram": described(size(), "Memory that the task occupies at its worker."),
            "tags": described(list(text()), "Tags that the worker must have."),
            "work": described(duration(), "CPU time that the task needs on a core of speed 1."),
            "input": described(size(), "Size of the data that the worker must receive before it starts."),
            "output": described(size(), "Size of the data that the task passes to each task that depends on it."),
            "trust": { "type": "number", "minimum": 0, "description": "Smallest trust that a worker must have." },
            "validation": described(one_of(&policies), "Policy for accepting an answer. Default: that of the cluster."),
            "overlap": {
                "type": "integer",
                "minimum": 1,
                "maximum": 64,
                "description": "Number of workers that compute the task.",
            },
            "priority": described(natural(), "Priority of the task. Higher numbers run first."),
            "deadline": described(duration(), "Time after the submission by which the task should end."),
            "retries": described(natural(), "Number of retries after a failed attempt."),
            "after": described(list(text()), "Names of the tasks whose answers must be accepted first."),
        },
        "additionalProperties": false,
    })
}
