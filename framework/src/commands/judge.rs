//! `seedbed judge`: does a history satisfy its consistency model?

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use seedbed_contract::history::{
    Hints, Isolation, Judged, Model, Object, ObjectReader, Pairs, Problem, Reader, Reading,
    Verdict as Judgement, Violation,
};
use seedbed_runner::input::{self, Bytes};
use serde_json::json;

use super::{Done, Verdict, print};

/// Check the consistency of a history of operations.
///
/// The models are linearizability, and those of sets, counters, logs and transactions.
/// Seedbed reads histories of Jepsen (EDN, or the lines of a log) and Porcupine, and JSON. docs/simulate/linearizability.md
/// describes the formats, and docs/simulate/consistency.md the other models.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed judge store/latest/history.edn
  seedbed judge operations.jsonl.gz --model kv
  seedbed judge transactions.edn --isolation snapshot-isolation
  seedbed judge - < history.edn

Exit codes:
  0  the history has no violation
  1  it has one: the output shows the operations that contradict each other
  2  the history cannot be read, or its verdict depends on how it is read
  3  undecided: there are too many possible orders, or the operations carry too little information")]
pub(super) struct Judge {
    /// The history, optionally compressed with gzip, xz or zstd; `-` for standard input.
    history: PathBuf,
    /// The data model of the operations. By default, inferred from the history.
    #[arg(long, value_enum)]
    model: Option<Kind>,
    /// The level at which transactions are judged. Default: strict-serializable.
    #[arg(long, value_name = "LEVEL", visible_alias = "consistency-models", value_parser = isolation())]
    isolation: Option<Isolation>,
    /// How to read a two-element list in operations without a `key`. By default, inferred from the history.
    #[arg(long, value_enum)]
    pairs: Option<PairsAre>,
    /// The initial value of each key, in EDN or JSON. By default nil, an empty text or 0.
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    initial: Option<String>,
    /// Ignore these fields.
    #[arg(long, value_name = "FIELD", value_delimiter = ',')]
    ignore: Vec<String>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum Kind {
    /// Registers: read, write, compare and set
    Register,
    /// A store: get, put, append, delete
    Kv,
    /// Transactions that read lists and append to them
    ListAppend,
    /// Transactions that read and write registers
    RwRegister,
    /// A set that only grows: add, read
    Set,
    /// A counter: add, read
    Counter,
    /// Logs with offsets: send, poll
    #[value(alias = "kafka")]
    Log,
    /// A lock: acquire, release
    #[value(alias = "mutex")]
    Lock,
}

impl Kind {
    const fn model(self) -> Option<Model> {
        match self {
            Self::Register => Some(Model::Register),
            Self::Kv => Some(Model::Kv),
            Self::ListAppend => Some(Model::ListAppend),
            _ => None,
        }
    }

    const fn object(self) -> Option<Object> {
        match self {
            Self::RwRegister => Some(Object::Registers),
            Self::Set => Some(Object::Set),
            Self::Counter => Some(Object::Counter),
            Self::Log => Some(Object::Log),
            Self::Lock => Some(Object::Lock),
            _ => None,
        }
    }

    fn of(reading: &Reading) -> Self {
        let is_read = |kind: &Self| match reading.object {
            Some(_) => kind.object() == reading.object,
            None => kind.model() == Some(reading.model),
        };
        Self::value_variants().iter().copied().find(is_read).expect("each model and each object has a name")
    }

    const fn has_transactions(self) -> bool {
        matches!(self, Self::ListAppend | Self::RwRegister)
    }
}

fn isolation() -> impl TypedValueParser<Value = Isolation> {
    let level = |name: String| {
        Isolation::ALL.iter().copied().find(|level| level.name() == name).ok_or("unknown level")
    };
    PossibleValuesParser::new(Isolation::ALL.iter().map(|level| level.name())).try_map(level)
}

/// The reader of a history.
enum AnyReader {
    OfModel(Box<Reader>),
    OfObject(Box<ObjectReader>),
}

impl AnyReader {
    fn read(&mut self, bytes: &[u8], is_last: bool) -> Result<usize, Problem> {
        match self {
            Self::OfModel(reader) => reader.read(bytes, is_last),
            Self::OfObject(reader) => reader.read(bytes, is_last),
        }
    }

    fn judge(self) -> Result<Judged, Problem> {
        match self {
            Self::OfModel(reader) => reader.judge(),
            Self::OfObject(reader) => reader.judge(),
        }
    }
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum PairsAre {
    /// A key and its value
    Keys,
    /// One value
    Values,
}

/// What is read at once, in bytes.
const PIECE: usize = 1 << 20;

impl Judge {
    pub(super) fn execute(&self) -> Done {
        let began = Instant::now();
        let name = if self.history == Path::new("-") {
            "standard input".into()
        } else {
            self.history.display().to_string()
        };
        let file = open(&self.history).with_context(|| format!("cannot read {name}"))?;
        let Judged { verdict, is_proven, reading, .. } =
            judge(file, |beginning| self.reader(beginning)).with_context(|| name.clone())?;
        let (kind, isolation) = (Kind::of(&reading), self.isolation.unwrap_or(Isolation::StrictSerializable));
        ensure!(
            kind.has_transactions() || isolation == Isolation::StrictSerializable,
            "{name}: --isolation is for transactions, and this history has none"
        );
        let told = Told { judgement: verdict, is_proven, kind, isolation, reading, time: began.elapsed() };
        print(&if self.json { told.json() } else { told.text() })?;
        Ok(match told.judgement {
            Judgement::Linearizable => Verdict::Holds,
            Judgement::Violation(_) => Verdict::Violated,
            Judgement::Undecided { .. } => Verdict::Undecided,
        })
    }

    /// The reader for a history that begins with these bytes.
    fn reader(&self, beginning: &[u8]) -> AnyReader {
        let (hints, object) = (self.hints(), self.model.and_then(Kind::object));
        if object.is_some() || self.model.is_none() && ObjectReader::recognises(beginning, &hints) {
            AnyReader::OfObject(ObjectReader::new(object, hints).into())
        } else {
            AnyReader::OfModel(Reader::with(hints).into())
        }
    }

    fn hints(&self) -> Hints {
        let mut hints = Hints::default();
        hints.model = self.model.and_then(Kind::model);
        hints.isolation = self.isolation;
        hints.pairs = self.pairs.map(|pairs| match pairs {
            PairsAre::Keys => Pairs::Keys,
            PairsAre::Values => Pairs::Values,
        });
        hints.initial.clone_from(&self.initial);
        hints.ignored = self.ignore.iter().map(|name| name.trim_start_matches(':').into()).collect();
        hints
    }
}

fn open(path: &Path) -> std::io::Result<Bytes> {
    if path == Path::new("-") { input::open(std::io::stdin()) } else { input::open(File::open(path)?) }
}

/// Reads a history piece by piece, so that its text need not be in memory as a whole, and judges it.
fn judge(mut file: Bytes, choose: impl Fn(&[u8]) -> AnyReader) -> anyhow::Result<Judged> {
    let (mut piece, mut filled, mut reader) = (vec![0; PIECE], 0, None);
    loop {
        if filled == piece.len() {
            piece.resize(2 * filled, 0);
        }
        let more = match file.read(&mut piece[filled..]) {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            more => more?,
        };
        filled += more;
        // Short pieces, as a pipe gives them, are collected.
        if more == 0 || filled == piece.len() {
            let used =
                reader.get_or_insert_with(|| choose(&piece[..filled])).read(&piece[..filled], more == 0)?;
            piece.copy_within(used..filled, 0);
            filled -= used;
        }
        if let Some(reader) = reader.take_if(|_| more == 0) {
            return Ok(reader.judge()?);
        }
    }
}

/// What is told of a history.
struct Told {
    judgement: Judgement,
    is_proven: bool,
    kind: Kind,
    isolation: Isolation,
    reading: Reading,
    time: Duration,
}

impl Told {
    /// What the history is or is not.
    const fn property(&self) -> &'static str {
        match (self.kind, self.isolation) {
            (Kind::Register | Kind::Kv | Kind::Lock, _) => "linearizable",
            (Kind::Set, _) => "a valid set",
            (Kind::Counter, _) => "a valid counter",
            (Kind::Log, _) => "a valid log",
            (_, Isolation::ReadUncommitted) => "read uncommitted",
            (_, Isolation::ReadCommitted) => "read committed",
            (_, Isolation::SnapshotIsolation) => "snapshot isolation",
            (_, Isolation::Serializable) => "serializable",
            (_, Isolation::StrictSerializable) => "strictly serializable",
        }
    }

    /// The model, as `--model` names it.
    fn model(&self) -> String {
        self.kind.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    fn text(&self) -> String {
        let verdict = match &self.judgement {
            Judgement::Linearizable if !self.is_proven => "no anomaly found\n".into(),
            Judgement::Linearizable => format!("{}\n", self.property()),
            Judgement::Violation(violation) => {
                format!("not {}: {}\n\n{violation}\n", self.property(), violation.why)
            }
            Judgement::Undecided { why } => format!("undecided: {why}\n"),
        };
        let count = |number: usize, what| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        let what = if self.kind.has_transactions() { "transaction" } else { "operation" };
        let of = if self.kind == Kind::ListAppend { "list" } else { "key" };
        let (what, of) = (count(self.reading.operations, what), count(self.reading.keys, of));
        let time = match self.time.as_secs_f64() {
            seconds if seconds < 1.0 => format!("{:.1} ms", seconds * 1e3),
            seconds => format!("{seconds:.2} s"),
        };
        format!("{verdict}{what} on {of}, {time}\n{}", self.how_it_was_read())
    }

    fn how_it_was_read(&self) -> String {
        let Reading { operations, unanswered, failed, keys, unused_fields, .. } = &self.reading;
        let answered = operations - unanswered - failed;
        let place = self.reading.keys_from.map(|place| format!(", {place}")).unwrap_or_default();
        let mut rows = vec![
            ("format", self.reading.format.clone()),
            ("model", self.model()),
            ("clients", self.reading.clients.to_string()),
            ("keys", format!("{keys}{place}")),
            ("initial value", self.reading.initial.clone()),
            ("outcomes", format!("{answered} answered, {failed} failed, {unanswered} unknown")),
        ];
        if !unused_fields.is_empty() {
            rows.push(("unused fields", unused_fields.join(", ")));
        }
        rows.extend(self.reading.left_aside.iter().map(|what| ("left aside", what.clone())));
        rows.iter().map(|(title, text)| format!("  {title:<15}{text}\n")).collect()
    }

    fn json(&self) -> String {
        let (verdict, why) = match &self.judgement {
            Judgement::Linearizable if !self.is_proven => ("no anomaly found", None),
            Judgement::Linearizable if self.isolation != Isolation::StrictSerializable => {
                (self.isolation.name(), None)
            }
            Judgement::Linearizable => ("linearizable", None),
            Judgement::Violation(violation) => ("violation", Some(&violation.why)),
            Judgement::Undecided { why } => ("undecided", Some(why)),
        };
        let shown = |violation: &Violation| {
            let rows = violation.operations.iter().map(|shown| {
                let end = Some(&shown.end).filter(|end| !end.is_empty());
                json!({ "client": shown.client, "call": shown.call, "return": end, "operation": shown.text })
            });
            (rows.collect::<Vec<_>>(), violation.reasons.clone())
        };
        let (contradiction, reasons) = match &self.judgement {
            Judgement::Violation(violation) => shown(violation),
            _ => Default::default(),
        };
        let anomaly =
            if let Judgement::Violation(violation) = &self.judgement { violation.anomaly() } else { None };
        let told = json!({
            "verdict": verdict,
            "why": why,
            "anomaly": anomaly,
            "isolation": self.kind.has_transactions().then(|| self.isolation.name()),
            "format": self.reading.format,
            "model": self.model(),
            "operations": self.reading.operations,
            "failed": self.reading.failed,
            "unanswered": self.reading.unanswered,
            "clients": self.reading.clients,
            "keys": self.reading.keys,
            "keys_from": self.reading.keys_from,
            "initial": self.reading.initial,
            "unused_fields": self.reading.unused_fields,
            "left_aside": self.reading.left_aside,
            "seconds": self.time.as_secs_f64(),
            "contradiction": contradiction,
            "reasons": reasons,
        });
        format!("{told}\n")
    }
}
