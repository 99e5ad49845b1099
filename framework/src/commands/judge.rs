//! `seedbed judge`: is a history linearizable?

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use clap::{Args, ValueEnum};
use seedbed_contract::history::{
    Hints, Judged, Model, Pairs, Reader, Reading, Verdict as Judgement, Violation,
};
use seedbed_runner::input::{self, Bytes};
use serde_json::json;

use super::{Done, Verdict, print};

/// Check whether a history of operations is linearizable.
///
/// Seedbed reads histories of Jepsen (EDN, or the lines of a log) and Porcupine, and JSON. A history of transactions on lists
/// is checked for strict serializability. docs/simulate/linearizability.md describes the formats.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed judge store/latest/history.edn
  seedbed judge operations.jsonl.gz --model kv
  seedbed judge - < history.edn

Exit codes:
  0  the history is linearizable
  1  it is not: the output shows the operations that contradict each other
  2  the history cannot be read, or its verdict depends on how it is read
  3  undecided: there are too many possible orders")]
pub(super) struct Judge {
    /// The history, also packed by gzip, xz or zstd; `-` for standard input.
    history: PathBuf,
    /// What the operations are about. By default, the history tells.
    #[arg(long, value_enum)]
    model: Option<Kind>,
    /// What a list of two is, in operations without a `key`. By default, the history tells.
    #[arg(long, value_enum)]
    pairs: Option<PairsAre>,
    /// What a key holds that nobody has written, in EDN or JSON. By default nil, an empty text or 0.
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    initial: Option<String>,
    /// Leave these fields aside.
    #[arg(long, value_name = "FIELD", value_delimiter = ',')]
    ignore: Vec<String>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    /// Registers: read, write, compare and set
    Register,
    /// A store: get, put, append, delete
    Kv,
    /// Transactions that read lists and append to them
    ListAppend,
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
        let Judged { verdict, reading, .. } =
            judge(file, Reader::with(self.hints())).with_context(|| name)?;
        let told = Told { judgement: verdict, reading, time: began.elapsed() };
        print(&if self.json { told.json() } else { told.text() })?;
        Ok(match told.judgement {
            Judgement::Linearizable => Verdict::Holds,
            Judgement::Violation(_) => Verdict::Violated,
            Judgement::Undecided { .. } => Verdict::Undecided,
        })
    }

    fn hints(&self) -> Hints {
        let mut hints = Hints::default();
        hints.model = self.model.map(|model| match model {
            Kind::Register => Model::Register,
            Kind::Kv => Model::Kv,
            Kind::ListAppend => Model::ListAppend,
        });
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
fn judge(mut file: Bytes, mut reader: Reader) -> anyhow::Result<Judged> {
    let (mut piece, mut filled) = (vec![0; PIECE], 0);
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
            let used = reader.read(&piece[..filled], more == 0)?;
            piece.copy_within(used..filled, 0);
            filled -= used;
        }
        if more == 0 {
            return Ok(reader.judge()?);
        }
    }
}

/// What is told of a history.
struct Told {
    judgement: Judgement,
    reading: Reading,
    time: Duration,
}

impl Told {
    fn has_lists(&self) -> bool {
        self.reading.model == Model::ListAppend
    }

    /// What the history is or is not.
    fn property(&self) -> &'static str {
        if self.has_lists() { "strictly serializable" } else { "linearizable" }
    }

    /// The model, as `--model` names it.
    const fn model(&self) -> &'static str {
        match self.reading.model {
            Model::Register => "register",
            Model::Kv => "kv",
            Model::ListAppend => "list-append",
        }
    }

    fn text(&self) -> String {
        let verdict = match &self.judgement {
            Judgement::Linearizable => format!("{}\n", self.property()),
            Judgement::Violation(violation) => {
                format!("not {}: {}\n\n{violation}\n", self.property(), violation.why)
            }
            Judgement::Undecided { why } => format!("undecided: {why}\n"),
        };
        let count = |number: usize, what| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        let (what, of) = if self.has_lists() { ("transaction", "list") } else { ("operation", "key") };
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
            ("model", self.model().into()),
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
        let told = json!({
            "verdict": verdict,
            "why": why,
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
