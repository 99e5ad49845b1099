//! Tasks as a request brings them: a JSON object for one, a list of them for several that may need each
//! other.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};
use seedbed_contract::settings::{self, nearest};
use seedbed_contract::{BlobId, Duration};
use seedbed_core_tasks::call::{Call, Limits, Service, ServiceCall};
use seedbed_core_tasks::dag::Edge;
use seedbed_core_tasks::hub::{Needs, Spec};
use seedbed_core_tasks::program::{NAME_FORM, ProgramCall, TEXT_FORM, is_name, is_text};
use seedbed_core_tasks::trust::{ANSWER_BYTES_MAX, Fixed, Validation};
use seedbed_transport::http::Problem;
use seedbed_transport::http::rest::excerpt;
use serde::Deserialize;
use serde::de::{self, DeserializeSeed, Deserializer, SeqAccess, Visitor};

/// The longest body, in bytes.
pub(super) const BODY_MAX: usize = 8 << 20;
/// Maximum number of tasks in one submission.
pub const SUBMITTED_MAX: usize = 10_000;
/// Maximum number of workers that a task may ask for.
const OVERLAP_MAX: u32 = 64;
/// The longest time that any task may run.
const TIME_MAX: Duration = Duration::from_secs(86_400);

/// A task as a client writes it.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct TaskRequest {
    name: Option<String>,
    service: Option<String>,
    program: Option<String>,
    values: BTreeMap<String, String>,
    argument: Option<String>,
    argument_base64: Option<String>,
    module: Option<String>,
    limits: LimitsRequest,
    cores: Option<u32>,
    #[serde(deserialize_with = "quantity")]
    ram: Option<settings::Bytes>,
    tags: Vec<String>,
    #[serde(deserialize_with = "quantity")]
    work: Option<Duration>,
    #[serde(deserialize_with = "quantity")]
    input: Option<settings::Bytes>,
    #[serde(deserialize_with = "quantity")]
    output: Option<settings::Bytes>,
    trust: Option<f64>,
    validation: Option<String>,
    overlap: Option<u32>,
    priority: u32,
    #[serde(deserialize_with = "quantity")]
    deadline: Option<Duration>,
    retries: u32,
    after: Vec<String>,
}

/// What it may take.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct LimitsRequest {
    #[serde(deserialize_with = "quantity")]
    time: Option<Duration>,
    #[serde(deserialize_with = "quantity")]
    memory: Option<settings::Bytes>,
    fuel: Option<u64>,
    #[serde(deserialize_with = "quantity")]
    output: Option<settings::Bytes>,
}

/// The keys of a task and of its limits, for whoever misspells one.
const KEYS: [&str; 24] = [
    "name",
    "service",
    "program",
    "values",
    "argument",
    "argument_base64",
    "module",
    "limits",
    "cores",
    "ram",
    "tags",
    "work",
    "input",
    "output",
    "trust",
    "validation",
    "overlap",
    "priority",
    "deadline",
    "retries",
    "after",
    "time",
    "memory",
    "fuel",
];

/// A number with its unit, as scenarios have it: `10s`, `64MiB`.
fn quantity<'de, D: Deserializer<'de>, T: FromStr<Err: fmt::Display>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    let Some(text) = Option::<String>::deserialize(from)? else { return Ok(None) };
    text.parse().map(Some).map_err(de::Error::custom)
}

/// One task or several; never more than there may be, however short they are.
struct TaskList;

impl<'de> Visitor<'de> for TaskList {
    type Value = Vec<TaskRequest>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a task, or a list of tasks")
    }

    fn visit_map<A: de::MapAccess<'de>>(self, map: A) -> Result<Vec<TaskRequest>, A::Error> {
        TaskRequest::deserialize(de::value::MapAccessDeserializer::new(map)).map(|task| vec![task])
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Vec<TaskRequest>, A::Error> {
        let mut tasks = Vec::new();
        while let Some(task) = list.next_element()? {
            if tasks.len() == SUBMITTED_MAX {
                return Err(de::Error::custom(format!(
                    "a submission may have at most {SUBMITTED_MAX} tasks"
                )));
            }
            tasks.push(task);
        }
        Ok(tasks)
    }
}

impl<'de> DeserializeSeed<'de> for TaskList {
    type Value = Vec<TaskRequest>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Vec<TaskRequest>, D::Error> {
        from.deserialize_any(self)
    }
}

/// Tasks, and which of them needs which.
pub(super) fn read(body: &[u8]) -> Result<(Vec<Spec>, Vec<Edge>), Problem> {
    let mut json = serde_json::Deserializer::from_slice(body);
    let read = TaskList.deserialize(&mut json).and_then(|tasks| json.end().map(|()| tasks));
    let wanted = read.map_err(|error| Problem::bad_request(explain(&error)))?;
    let mut tasks = Vec::with_capacity(wanted.len());
    for (at, task) in wanted.iter().enumerate() {
        let wrong = |what: String| {
            let name = task.name.as_ref().map_or_else(String::new, |name| format!(" (`{}`)", excerpt(name)));
            Problem::bad_request(format!("task {at}{name}: {what}"))
        };
        tasks.push(spec(at, task).map_err(wrong)?);
    }
    let edges = edges(&wanted, &tasks)?;
    Ok((tasks, edges))
}

/// What is wrong with a text, and where.
fn explain(error: &serde_json::Error) -> String {
    let told = error.to_string();
    let found = told.strip_prefix("unknown field `").and_then(|rest| rest.split('`').next());
    let meant = found.and_then(|found| nearest(found, KEYS));
    let meant = meant.map_or_else(String::new, |meant| format!("; did you mean `{meant}`?"));
    format!("the submission is invalid: {}{meant}", &told[..told.floor_char_boundary(600)])
}

/// One of these, by its name.
fn choice<T: Copy>(what: &str, text: &str, all: &[T], name: fn(T) -> &'static str) -> Result<T, String> {
    let names = || all.iter().map(|one| name(*one));
    all.iter().copied().find(|one| name(*one) == text).ok_or_else(|| {
        let meant = nearest(text, names());
        let meant = meant.map_or_else(String::new, |meant| format!("; did you mean `{meant}`?"));
        let names = names().collect::<Vec<_>>().join("`, `");
        format!("unknown {what} `{}`: expected one of `{names}`{meant}", excerpt(text))
    })
}

fn spec(at: usize, wanted: &TaskRequest) -> Result<Spec, String> {
    if wanted.overlap.is_some_and(|overlap| !(1..=OVERLAP_MAX).contains(&overlap)) {
        return Err(format!("`overlap` must be an integer from 1 to {OVERLAP_MAX}"));
    }
    if wanted.trust.is_some_and(|trust| trust < 0.0) {
        return Err("`trust` must be a number of at least 0".into());
    }
    let validation = wanted.validation.as_deref();
    let mut validation =
        validation.map(|text| choice("validation", text, Validation::ALL, Validation::name)).transpose()?;
    let mut tags = wanted.tags.clone();
    let call = match &wanted.program {
        Some(name) => {
            let program = program(name, wanted, *validation.get_or_insert(Validation::None))?;
            tags.push(program.tag());
            tags.extend(program.values_tag());
            Call::Program(program, program_limits(&wanted.limits)?)
        }
        None => Call::Service(built_in_call(wanted)?),
    };
    tags.sort();
    tags.dedup();
    Ok(Spec {
        name: wanted.name.clone().unwrap_or_else(|| at.to_string()),
        needs: Needs {
            cores: wanted.cores.unwrap_or(1),
            ram: wanted.ram.unwrap_or(settings::Bytes(0)),
            tags,
        },
        call: Arc::new(call),
        work: wanted.work.unwrap_or(Duration::ZERO),
        input: wanted.input.unwrap_or(settings::Bytes(0)),
        output: wanted.output.unwrap_or(settings::Bytes(0)),
        trust: Fixed::of(wanted.trust.unwrap_or(0.0)),
        validation,
        overlap: wanted.overlap,
        priority: wanted.priority,
        deadline: wanted.deadline,
        retries: wanted.retries,
    })
}

fn built_in_call(wanted: &TaskRequest) -> Result<ServiceCall, String> {
    if !wanted.values.is_empty() {
        return Err("only a `program` takes `values`".into());
    }
    let usual = Limits::default();
    let limits = Limits {
        time: wanted.limits.time.unwrap_or(usual.time),
        memory: wanted.limits.memory.unwrap_or(usual.memory),
        fuel: wanted.limits.fuel.unwrap_or(usual.fuel),
        output: wanted.limits.output.unwrap_or(usual.output),
    };
    let service = wanted.service.as_deref().unwrap_or("stand-in");
    let call = ServiceCall {
        service: choice("service", service, Service::ALL, Service::name)?,
        argument: argument(wanted)?.into(),
        module: wanted.module.as_deref().map(module).transpose()?,
        limits,
    };
    call.flaw().map_or(Ok(call), |flaw| Err(flaw.into()))
}

/// The call of a program that workers list. They check it again; this is for a quick and exact refusal.
fn program(name: &str, wanted: &TaskRequest, validation: Validation) -> Result<ProgramCall, String> {
    if wanted.service.is_some() || wanted.module.is_some() {
        return Err("a task with a `program` has neither `service` nor `module`".into());
    }
    if Service::ALL.iter().any(|service| service.name() == name) {
        return Err(format!("`{name}` is built in: name it as the `service`"));
    }
    if let Some(name) = wanted.values.keys().map(String::as_str).chain([name]).find(|name| !is_name(name)) {
        return Err(format!("invalid name `{}`: expected {NAME_FORM}", excerpt(name)));
    }
    if let Some((name, value)) = wanted.values.iter().find(|(_, value)| !is_text(value)) {
        return Err(format!("the value `{name}` is `{}`: expected {TEXT_FORM}", excerpt(value)));
    }
    if validation == Validation::Credibility {
        return Err(
            "a program cannot have the validation `credibility`, whose spot-checks run on the hub".into()
        );
    }
    let is_compared = validation != Validation::None;
    if !is_compared && wanted.overlap.is_some_and(|overlap| overlap > 1) {
        return Err(
            "a program runs on one worker, unless the task names a `validation` such as `quorum`".into()
        );
    }
    let program = ProgramCall {
        name: name.into(),
        values: wanted.values.clone(),
        input: argument(wanted)?.into(),
        is_compared,
    };
    program.flaw().map_or(Ok(program), |flaw| Err(flaw.into()))
}

/// A worker takes the lower of each limit and its own. So without a wish, they are as high as they can be.
fn program_limits(wanted: &LimitsRequest) -> Result<Limits, String> {
    if wanted.memory.is_some() || wanted.fuel.is_some() {
        return Err("`memory` and `fuel` limit only modules; `ram` reserves memory for a program".into());
    }
    let output = wanted.output.unwrap_or(settings::Bytes(ANSWER_BYTES_MAX as u64));
    Ok(Limits { time: wanted.time.unwrap_or(TIME_MAX), output, ..Limits::default() })
}

fn argument(wanted: &TaskRequest) -> Result<Vec<u8>, String> {
    match (&wanted.argument, &wanted.argument_base64) {
        (Some(_), Some(_)) => Err("expected either `argument` or `argument_base64`, not both".into()),
        (Some(text), None) => Ok(text.clone().into_bytes()),
        (None, Some(text)) => BASE64
            .decode(text.as_bytes())
            .map_err(|error| format!("`argument_base64` is not base64 (RFC 4648, with padding): {error}")),
        (None, None) => Ok(Vec::new()),
    }
}

fn module(text: &str) -> Result<BlobId, String> {
    let bytes = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok();
    let bytes = bytes.and_then(|bytes| <[u8; 32]>::try_from(bytes).ok());
    bytes.map(BlobId).ok_or_else(|| {
        format!(
            "invalid module `{}`: expected the ID of a stored module, which has 64 hexadecimal digits",
            excerpt(text)
        )
    })
}

/// Which task needs which, by their names.
fn edges(wanted: &[TaskRequest], tasks: &[Spec]) -> Result<Vec<Edge>, Problem> {
    if wanted.iter().all(|task| task.after.is_empty()) {
        return Ok(Vec::new());
    }
    let places: BTreeMap<&str, usize> =
        tasks.iter().enumerate().map(|(at, task)| (task.name.as_str(), at)).collect();
    let mut edges = Vec::new();
    for (to, task) in wanted.iter().enumerate() {
        for name in &task.after {
            let Some(&from) = places.get(name.as_str()) else {
                let meant = nearest(name, places.keys().copied());
                let meant =
                    meant.map_or_else(String::new, |meant| format!("; did you mean `{}`?", excerpt(meant)));
                let told = format!(
                    "task {to}: `after` names `{}`, which is not a task of this submission{meant}",
                    excerpt(name)
                );
                return Err(Problem::bad_request(told));
            };
            edges.push(Edge { from: from as u32, to: to as u32, data: tasks[from].output });
        }
    }
    Ok(edges)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_read_with_all_its_keys() {
        let module = "ab".repeat(32);
        let text = format!(
            r#"{{"name": "a", "service": "wasm", "argument_base64": "/wA=", "module": "{module}",
                "limits": {{"time": "2s", "memory": "1MiB", "fuel": 9, "output": "1KiB"}}, "cores": 2, "ram": "1GiB",
                "tags": ["b", "a", "b"], "work": "1s", "input": "1KiB", "output": "2KiB", "trust": 1.5,
                "validation": "quorum", "overlap": 3, "priority": 4, "deadline": "1h", "retries": 5}}"#
        );
        let (tasks, edges) = read(text.as_bytes()).unwrap();
        let limits = Limits {
            time: Duration::from_secs(2),
            memory: settings::Bytes(1 << 20),
            fuel: 9,
            output: settings::Bytes(1 << 10),
        };
        let argument = vec![0xff, 0].into();
        let call = Call::Service(ServiceCall {
            service: Service::Wasm,
            argument,
            module: Some(BlobId([0xab; 32])),
            limits,
        });
        let expected = Spec {
            name: "a".into(),
            needs: Needs { cores: 2, ram: settings::Bytes(1 << 30), tags: vec!["a".into(), "b".into()] },
            call: Arc::new(call),
            work: Duration::from_secs(1),
            input: settings::Bytes(1 << 10),
            output: settings::Bytes(2 << 10),
            trust: Fixed::of(1.5),
            validation: Some(Validation::Quorum),
            overlap: Some(3),
            priority: 4,
            deadline: Some(Duration::from_secs(3600)),
            retries: 5,
        };
        assert_eq!((tasks, edges), (vec![expected], vec![]));
    }

    #[test]
    fn tasks_that_need_each_other_hand_over_what_they_make() {
        let text =
            r#"[{"name": "a", "output": "1KiB"}, {"after": ["a"]}, {"name": "c", "after": ["1", "a"]}]"#;
        let (tasks, edges) = read(text.as_bytes()).unwrap();
        assert_eq!(tasks.iter().map(|task| &*task.name).collect::<Vec<_>>(), ["a", "1", "c"]);
        let edge = |from, to, data| Edge { from, to, data: settings::Bytes(data) };
        assert_eq!(edges, [edge(0, 1, 1024), edge(1, 2, 0), edge(0, 2, 1024)]);
        assert!(tasks.iter().all(|task| task.needs.cores == 1 && *task.call == Call::default()));
    }

    #[test]
    fn what_is_wrong_is_told_with_the_nearest_name() {
        for (text, told) in [
            ("", "the submission is invalid"),
            ("7", "a task, or a list of tasks"),
            ("[{}] x", "trailing characters"),
            (r#"{"servise": "primes"}"#, "did you mean `service`?"),
            (r#"{"limits": {"fule": 3}}"#, "did you mean `fuel`?"),
            (r#"{"service": "prime"}"#, "did you mean `primes`?"),
            (r#"{"validation": "qorum"}"#, "did you mean `quorum`?"),
            (r#"{"work": "1 parsec"}"#, "unknown unit `parsec`"),
            (r#"{"work": 1}"#, "invalid type"),
            (r#"{"argument": "a", "argument_base64": "YQ=="}"#, "not both"),
            (r#"{"argument_base64": "?"}"#, "not base64"),
            (r#"{"service": "wasm"}"#, "`wasm` needs a module"),
            (r#"{"service": "wasm", "module": "abc"}"#, "64 hexadecimal digits"),
            (r#"{"program": "a", "service": "wasm"}"#, "neither `service` nor `module`"),
            (r#"{"program": "/bin/sh"}"#, "invalid name `/bin/sh`"),
            (
                r#"{"program": "a", "values": {"file": "../key\n"}}"#,
                "the value `file` is `../key\n`: expected at most",
            ),
            (r#"{"program": "a", "validation": "credibility"}"#, "spot-checks"),
            (r#"{"program": "a", "overlap": 3}"#, "names a `validation`"),
            (r#"{"program": "a", "limits": {"memory": "1GiB"}}"#, "limit only modules"),
            (r#"{"values": {"a": "b"}}"#, "only a `program`"),
            (r#"{"overlap": 0}"#, "from 1 to 64"),
            (r#"{"trust": -1}"#, "at least 0"),
            (r#"{"limits": {"output": "1MiB"}}"#, "65,536"),
            (r#"[{"name": "load"}, {"after": ["laod"]}]"#, "did you mean `load`?"),
        ] {
            let problem = read(text.as_bytes()).unwrap_err();
            assert_eq!(problem.status, 400);
            assert!(problem.detail.contains(told), "{text}: {}", problem.detail);
        }
        let many = format!("[{}{{}}]", "{},".repeat(SUBMITTED_MAX));
        assert!(read(many.as_bytes()).unwrap_err().detail.contains("at most 10000 tasks"));
    }
}
