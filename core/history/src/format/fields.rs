//! The fields that Seedbed does not read. It leaves one aside only if the operation is complete without it.
//!
//! Other tools have other names for the key, the value, the times and the outcome. Without such a field, a history means
//! something else, so the reader refuses it.

use seedbed_sort::ordered::OrderedMap;

use super::Problem;
use super::data::{Item, Kind};
use super::event::{Event, Stage, Verb};
use super::shape::Keys;

/// Fields that say where, why or how long, and never what happened.
const REMARKS: [&str; 30] = [
    "attempt",
    "attempts",
    "client",
    "comment",
    "datacenter",
    "debug",
    "description",
    "final",
    "host",
    "leader",
    "node",
    "note",
    "op-id",
    "region",
    "request-id",
    "retries",
    "seek-to-beginning",
    "seq",
    "server",
    "session",
    "source",
    "span-id",
    "sub-index",
    "term",
    "test",
    "thread",
    "trace",
    "trace-id",
    "worker",
    "zone",
];
/// Fields that may name the operation, or its key.
const NAMES: [&str; 3] = ["id", "label", "name"];
/// Fields that tell why an operation did not succeed.
const ERRORS: [&str; 3] = ["error", "exception", "message"];
/// Fields that tell how long an operation took. A unit may follow.
const DURATIONS: [&str; 3] = ["duration", "elapsed", "latency"];

/// What a field may tell, and where Seedbed expects that.
const VALUE: &str = "the value, which belongs in `value`";
const KEY: &str = "the key, which belongs in `key`";
const OUTCOME: &str = "the outcome, which belongs in `type`";
const INITIAL: &str = "the initial value, which `--initial` takes";

/// The names that other tools have for what Seedbed reads from another field.
struct Synonyms {
    /// What they tell, and where Seedbed expects it.
    meaning: &'static str,
    names: &'static [&'static str],
}

const SYNONYMS: [Synonyms; 6] = [
    Synonyms {
        meaning: VALUE,
        names: &["arg", "args", "data", "in", "input", "new", "out", "output", "v", "val", "values"],
    },
    Synonyms {
        meaning: "the outcome, which belongs in `type` and `value`",
        names: &[
            "aborted",
            "failed",
            "ok",
            "outcome",
            "reply",
            "response",
            "result",
            "ret",
            "status",
            "success",
            "timed-out",
            "timeout",
            "unknown",
        ],
    },
    Synonyms { meaning: KEY, names: &["bucket", "k", "keys", "namespace", "object", "register", "table"] },
    Synonyms {
        meaning: "a condition, which belongs in `if` or in the value of a cas",
        names: &[
            "condition",
            "expect",
            "expected",
            "expected-version",
            "from",
            "if-absent",
            "if-match",
            "if-version",
            "old",
            "prev",
            "previous",
            "ttl",
        ],
    },
    Synonyms {
        meaning: "a time of the operation, which belongs in `call` or `return`",
        names: &["begin", "end", "finish", "start"],
    },
    Synonyms { meaning: INITIAL, names: &["default", "init", "initial", "initial-state", "initial-value"] },
];

/// The maximum number of names of fields that are left aside.
const NAMES_MAX: usize = 1_000;

/// The fields that were left aside so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Fields {
    /// The names that the caller wants left aside.
    ignored: Vec<String>,
    seen: OrderedMap<Vec<u8>, Field>,
    /// The refusal of the first unknown field in the answer to a read. It counts if all reads have `nil` as their value.
    pub(super) possible_result: Option<Problem>,
}

#[derive(Clone, Debug)]
struct Field {
    role: Role,
    /// What it held in the first call that had it.
    first: Option<Vec<u8>>,
}

/// What the name of a field says.
#[derive(Clone, Copy, Debug)]
enum Role {
    Remark,
    Name,
    Error,
    Duration,
    Synonym(&'static str),
    Unknown,
}

impl Fields {
    pub(super) fn new(ignored: &[String]) -> Self {
        Self { ignored: ignored.to_vec(), ..Self::default() }
    }

    /// Leaves the other fields of an event aside, or says which of them could change the verdict.
    pub(super) fn leave_aside(
        &mut self,
        event: &Event<'_>,
        stage: Stage,
        keys: Keys,
        line: u64,
    ) -> Result<(), String> {
        let is_call = stage == Stage::Call || event.call.is_some();
        let has_type = event.stage.is_some();
        for (name, value) in &event.others {
            let field = self.field(name.name())?;
            if value.kind() == Kind::Nil {
                continue;
            }
            let is_false = value.kind() == Kind::Word && value.bytes() == b"false";
            let is_set = !is_false && !value.bytes().is_empty();
            let role = field.role;
            let meaning = match role {
                Role::Synonym(meaning) => meaning,
                Role::Error if is_set && !has_type && stage == Stage::Done => OUTCOME,
                Role::Duration if !has_type && event.end.is_none() => "the end, which belongs in `return`",
                Role::Unknown if !has_type || (is_false && stage == Stage::Done) => OUTCOME,
                Role::Name | Role::Unknown if keys == Keys::One && is_call && field.varies(*value) => KEY,
                Role::Unknown if stage == Stage::Done && event.verb() == Ok(Some(Verb::Read)) => {
                    self.possible_result.get_or_insert_with(|| Problem::at(line, refusal(*name, VALUE)));
                    continue;
                }
                _ => continue,
            };
            return Err(refusal(*name, meaning));
        }
        Ok(())
    }

    /// Leaves a field of the object around a history aside.
    pub(super) fn leave_outer_aside(&mut self, name: Item<'_>) -> Result<(), String> {
        match self.field(name.name())?.role {
            Role::Synonym(INITIAL) => Err(refusal(name, INITIAL)),
            _ => Ok(()),
        }
    }

    /// Notes a field that Seedbed knows, and has no use for in this history.
    pub(super) fn note(&mut self, name: &str) {
        if !self.seen.contains_key(name.as_bytes()) {
            self.seen.insert(name.into(), Field { role: Role::Remark, first: None });
        }
    }

    /// The names of all that were left aside.
    pub(super) fn names(&self) -> Vec<String> {
        self.seen.keys().map(|name| String::from_utf8_lossy(name).into_owned()).collect()
    }

    fn field(&mut self, name: &[u8]) -> Result<&mut Field, String> {
        if !self.seen.contains_key(name) && self.seen.len() < NAMES_MAX {
            let is_ignored = self.ignored.iter().any(|ignored| ignored.as_bytes() == name);
            let role = if is_ignored { Role::Remark } else { Role::of(name) };
            self.seen.insert(name.into(), Field { role, first: None });
        }
        self.seen.get_mut(name).ok_or_else(|| format!("the history has more than {NAMES_MAX} unknown fields"))
    }
}

fn refusal(name: Item<'_>, meaning: &str) -> String {
    let name = String::from_utf8_lossy(name.name());
    format!(
        "the field `{name}` is unknown, and may hold {meaning}. If it does not matter, pass `--ignore {name}`"
    )
}

impl Field {
    /// Whether an earlier call had another value in the field.
    fn varies(&mut self, value: Item<'_>) -> bool {
        self.first.get_or_insert_with(|| value.bytes().into()) != value.bytes()
    }
}

impl Role {
    fn of(name: &[u8]) -> Self {
        let name = kebab_case(name);
        let first_word = name.split('-').next().unwrap_or_default();
        if let Some(synonyms) = SYNONYMS.iter().find(|synonyms| synonyms.names.contains(&name.as_str())) {
            Self::Synonym(synonyms.meaning)
        } else if REMARKS.contains(&name.as_str()) || REMARKS.contains(&name.trim_end_matches("-id")) {
            Self::Remark
        } else if NAMES.contains(&name.as_str()) {
            Self::Name
        } else if ERRORS.contains(&first_word) {
            Self::Error
        } else if DURATIONS.contains(&first_word) {
            Self::Duration
        } else {
            Self::Unknown
        }
    }
}

/// `timed-out` for `timedOut`, `timed_out` and `timed-out?`.
fn kebab_case(name: &[u8]) -> String {
    let mut words = String::new();
    let mut is_in_word = false;
    for letter in String::from_utf8_lossy(name).trim_end_matches('?').chars() {
        if is_in_word && letter.is_uppercase() {
            words.push('-');
        }
        is_in_word = letter.is_lowercase();
        words.push(if letter == '_' { '-' } else { letter.to_ascii_lowercase() });
    }
    words
}
