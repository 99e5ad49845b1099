//! `seedbed docs import`: a file of JSON documents into a collection.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, Read};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, bail};
use clap::Args;
use seedbed_real::commands::Backoff;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{Client, ClientError, plain};
use seedbed_real::commands::progress::Progress;
use seedbed_real::commands::{Done, Verdict};
use serde_json::Value;
use serde_json::value::RawValue;

use super::{Copies, Endpoint, RISKS_WITHOUT_MAJORITY, UNCONFIRMED, collection, dump, page};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed docs import people people.jsonl --create
  seedbed docs import people people.jsonl --skip 37000
  mongoexport --db shop --collection people | seedbed docs import people -

A document without an `_id` gets one that is computed from the modification time of the file, the line number and the \
content of the line. So importing the same file again, from the start or with --skip, writes the same documents. What \
comes through a pipe has no modification time: there, the number and the content of the line count.

Exit codes:
  0  all documents are on disk
  1  the node refused some lines, or stopped answering
  2  the file cannot be used")]
pub(super) struct Import {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// A file with JSON objects one after another, a JSON array, or the output of `_all_docs?include_docs=true` of CouchDB,
    /// optionally compressed with gzip, xz or zstd; `-` for standard input.
    file: PathBuf,
    /// Create the collection if it does not exist.
    #[arg(long)]
    create: bool,
    /// Number of lines to skip at the start of the file.
    #[arg(long, value_name = "LINES", default_value_t = 0)]
    skip: u64,
    /// How long to retry when the node stops answering, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    retry_for: u64,
    #[command(flatten)]
    copies: Copies,
}

/// The approximate size of a request in bytes, and its maximum number of documents.
const BATCH_BYTES: usize = 1 << 20;
const BATCH_LINES: usize = 1_000;
/// The longest line: what a node takes for one document.
const LINE_MAX: u64 = 2 << 20;
/// Refusals that are told one by one.
const TOLD_MAX: u64 = 10;

/// Lines on their way.
#[derive(Default)]
struct Batch {
    body: String,
    /// Their numbers in the file.
    numbers: Vec<u64>,
}

/// What has become of lines.
#[derive(Default)]
struct Tally {
    written: u64,
    refused: u64,
    /// The documents of the requests that no majority has confirmed.
    unconfirmed: u64,
    /// The last line of which it is known what became of it.
    line: u64,
    /// Whether the node has answered before.
    is_known: bool,
}

impl Import {
    pub(super) fn execute(&self) -> Done {
        let unreadable = || format!("cannot read {}", self.name());
        let file = if self.is_piped() { standard_input() } else { File::open(&self.file) };
        let file = file.with_context(unreadable)?;
        let metadata = file.metadata().with_context(unreadable)?;
        let modified = if metadata.is_file() { metadata.modified().ok() } else { None };
        let millis = modified.and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
        let millis = millis.map_or(0, |since| since.as_millis() as u64);
        let client = self.endpoint.client()?;
        let (mut file, converter) = dump::open(file).with_context(unreadable)?;
        let schema = exported_schema(file.fill_buf().with_context(unreadable)?);
        // A creation could also restore a replaced schema, which is the owner's choice.
        if self.create && client.send(Method::GET, &collection(&self.collection, ""), &[], "").is_err() {
            let kind = [("Content-Type", "application/json")];
            let body = schema.as_ref().map(ToString::to_string).unwrap_or_default();
            let kind: &[_] = if body.is_empty() { &[] } else { &kind };
            match client.send(Method::PUT, &collection(&self.collection, &self.copies.query()), kind, &body) {
                Err(refused) if refused.status == Some(409) => {}
                made => drop(made?),
            }
        }
        if schema.is_some() && schema != page::schema(&client, &self.collection)? {
            bail!(
                "the collection {} has another schema than the exported one, and would merge its documents otherwise: \
                 drop it and import with --create, or remove the first line of the file",
                self.collection
            );
        }
        let length = usize::try_from(metadata.len()).unwrap_or(usize::MAX);
        let progress = Progress::new(&self.collection, length, "bytes", None);
        let mut tally = Tally { line: self.skip, ..Tally::default() };
        let done = self.lines(file, millis, &client, &progress, &mut tally).and_then(|()| {
            let converted = converter.map_or(Ok(()), |thread| thread.join().unwrap_or(Ok(())));
            converted.with_context(|| format!("{} is not valid JSON", self.name()))
        });
        progress.finish();
        let Tally { written, refused, unconfirmed, line, is_known } = tally;
        eprintln!("{written} documents imported from {}", self.name());
        if unconfirmed > 0 {
            eprintln!(
                "warning: no majority has confirmed the import of up to {unconfirmed} documents: {RISKS_WITHOUT_MAJORITY}"
            );
        }
        if let Err(error) = done {
            eprintln!("all lines up to {line} are done; to continue from there: --skip {line}");
            return match error.downcast_ref::<ClientError>() {
                // It was there, and went away.
                Some(ClientError { status: None, .. }) if is_known => {
                    seedbed_real::commands::tell(&error);
                    Ok(Verdict::Violated)
                }
                _ => Err(error),
            };
        }
        if refused > 0 {
            eprintln!("the node refused {refused} lines");
        }
        Ok(if refused == 0 { Verdict::Holds } else { Verdict::Violated })
    }

    fn is_piped(&self) -> bool {
        self.file == Path::new("-")
    }

    /// The file, for messages.
    fn name(&self) -> String {
        if self.is_piped() { "standard input".into() } else { self.file.display().to_string() }
    }

    fn lines(
        &self,
        mut file: impl BufRead,
        millis: u64,
        client: &Client,
        progress: &Progress,
        tally: &mut Tally,
    ) -> anyhow::Result<()> {
        let (mut batch, mut line, mut bytes) = (Batch::default(), Vec::new(), 0);
        for number in 1.. {
            line.clear();
            let read = next_line(&mut file, &mut line);
            let read = read.with_context(|| format!("cannot read {}", self.name()))?;
            let is_schema = number == 1 && exported_schema(&line).is_some();
            let document = match number > self.skip && !is_schema && !line.trim_ascii().is_empty() {
                true => Some(named(&line, number, millis)),
                false => None,
            };
            // What is right before a wrong line is written first.
            let is_wrong = document.as_ref().is_some_and(Result::is_err);
            let is_full = batch.body.len() + line.len() > BATCH_BYTES || batch.numbers.len() >= BATCH_LINES;
            if !batch.numbers.is_empty() && (read == 0 || is_wrong || is_full) {
                self.send(client, std::mem::take(&mut batch), tally)?;
                progress.at(bytes);
            }
            if read == 0 {
                break;
            }
            bytes += read;
            if let Some(document) = document {
                let document = document.with_context(|| format!("{}, line {number}", self.name()))?;
                batch.body += &document;
                batch.body.push('\n');
                batch.numbers.push(number);
            }
        }
        Ok(())
    }

    /// Writes a batch; again, if nobody knows what became of it: its documents have names.
    fn send(&self, client: &Client, batch: Batch, tally: &mut Tally) -> anyhow::Result<()> {
        let path = collection(&self.collection, "/bulk") + &self.copies.query();
        let end = Instant::now() + Duration::from_secs(self.retry_for);
        let mut backoff = Backoff::default();
        let (status, answer) = loop {
            let sent =
                client.send(Method::POST, &path, &[("Content-Type", "application/x-ndjson")], &batch.body);
            match sent {
                Ok(answer) => break (answer.status, answer.json()?),
                Err(refused) if tally.is_known && may_pass(&refused) && Instant::now() < end => {
                    backoff.pause_after(&refused);
                }
                Err(refused) => return Err(refused.into()),
            }
        };
        tally.is_known = true;
        let written = answer["written"].as_u64().unwrap_or_default();
        tally.written += written;
        tally.unconfirmed += if status == UNCONFIRMED { written } else { 0 };
        for refused in answer["refused"].as_array().into_iter().flatten() {
            tally.refused += 1;
            if tally.refused <= TOLD_MAX {
                let nth = refused["line"].as_u64().and_then(|line| usize::try_from(line).ok()).unwrap_or(0);
                let line = batch.numbers.get(nth.wrapping_sub(1)).copied().unwrap_or_default();
                eprintln!("line {line}: {}", plain(refused["detail"].as_str().unwrap_or_default()));
            }
        }
        tally.line = batch.numbers.last().copied().unwrap_or(tally.line);
        Ok(())
    }
}

/// Standard input as a file, which tells when it was changed if it is one.
fn standard_input() -> std::io::Result<File> {
    Ok(File::from(std::io::stdin().as_fd().try_clone_to_owned()?))
}

/// The schema in the first line of an export, if there is one.
pub(super) fn exported_schema(text: &[u8]) -> Option<Value> {
    let line = text.split(|byte| *byte == b'\n').next()?;
    let mut line: Value = serde_json::from_slice(line).ok()?;
    let is_alone = line.as_object()?.len() == 1;
    line.get_mut("_schema").filter(|_| is_alone).map(Value::take)
}

/// Whether a later attempt may succeed. A full disk (507) needs the operator.
fn may_pass(refused: &ClientError) -> bool {
    refused.is_transient() && refused.status != Some(507)
}

/// Reads a line, of one that is too long no more than its beginning; how many bytes it has, 0 at the end.
fn next_line(file: &mut impl BufRead, line: &mut Vec<u8>) -> std::io::Result<usize> {
    let read = file.by_ref().take(LINE_MAX).read_until(b'\n', line)?;
    let is_cut = read as u64 == LINE_MAX && line.last() != Some(&b'\n');
    Ok(read + if is_cut { file.skip_until(b'\n')? } else { 0 })
}

/// A line as a document with a name.
fn named(line: &[u8], number: u64, millis: u64) -> anyhow::Result<String> {
    if line.len() as u64 >= LINE_MAX {
        bail!("the line must be shorter than {LINE_MAX} bytes");
    }
    let text = std::str::from_utf8(line.trim_ascii()).context("not UTF-8")?;
    let document: Value = serde_json::from_str(text).context("not valid JSON")?;
    let Value::Object(fields) = &document else { bail!("not a JSON object") };
    if let Some(id) = fields.get("_id") {
        return id_as_text(id).map_or_else(|| Ok(text.to_owned()), |id| with_id(text, &id));
    }
    let rest = text.strip_prefix('{').unwrap_or_default();
    let comma = if fields.is_empty() { "" } else { "," };
    Ok(format!("{{\"_id\":\"{}\"{comma}{rest}", id(text, number, millis)))
}

/// The text for an `_id` that is a whole number or an object ID, in the forms that MongoDB writes.
fn id_as_text(id: &Value) -> Option<String> {
    /// From here on, different whole numbers may have the same float.
    const EXACT_END: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
    match id {
        Value::Number(number) if number.is_f64() => {
            number.as_f64().filter(|it| it.fract() == 0.0 && it.abs() < EXACT_END).map(|it| it.to_string())
        }
        Value::Number(number) => Some(number.to_string()),
        Value::Object(wrapper) if wrapper.len() == 1 => ["$oid", "$numberInt", "$numberLong"]
            .iter()
            .find_map(|key| wrapper.get(*key)?.as_str())
            .map(str::to_owned),
        _ => None,
    }
}

/// The document with another `_id`. All else stays as it is written.
fn with_id(text: &str, id: &str) -> anyhow::Result<String> {
    let mut fields: BTreeMap<String, Box<RawValue>> = serde_json::from_str(text)?;
    fields.insert("_id".into(), serde_json::value::to_raw_value(id)?);
    Ok(serde_json::to_string(&fields)?)
}

/// A UUID of version 7: the file's time, the number of the line, and what stands there. In the order of
/// lines.
fn id(text: &str, number: u64, millis: u64) -> String {
    let hash = blake3::hash(text.as_bytes());
    let hash = hash.as_bytes().first_chunk().copied().map_or(0, u64::from_be_bytes);
    let bits = u128::from(number & 0xFFFF_FFFF) << 42 | u128::from(hash >> 22);
    let value = u128::from(millis & 0xFFFF_FFFF_FFFF) << 80
        | 7 << 76
        | (bits >> 62) << 64
        | 0b10 << 62
        | (bits & ((1 << 62) - 1));
    let digits = format!("{value:032x}");
    format!("{}-{}-{}-{}-{}", &digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..])
}

#[cfg(test)]
mod tests {
    use seedbed_core_documents::DocumentId;

    use super::*;

    #[test]
    fn a_line_has_one_name_whenever_it_is_imported() {
        let line = |text: &str, number| named(text.as_bytes(), number, 1_700_000_000_000).unwrap();
        let first = line("{ \"a\": 1 }\n", 1);
        assert_eq!(first, line("{ \"a\": 1 }", 1));
        assert_ne!(first, line("{ \"a\": 1 }", 2));
        let name = |text: &str| {
            let value: Value = serde_json::from_str(text).unwrap();
            value["_id"].as_str().unwrap().parse::<DocumentId>().unwrap()
        };
        assert!(name(&first) < name(&line("{}", 2)));
        assert!(name(&line("{}", 2)) < name(&line("{ \"b\": [] }", 1 << 31)));
        assert_eq!(line("{\"_id\":\"mine\"}", 3), "{\"_id\":\"mine\"}");
        let mongo = r#"{"n":1.50,"_id":{"$oid":"507f1f77bcf86cd799439011"}}"#;
        assert_eq!(line(mongo, 3), r#"{"_id":"507f1f77bcf86cd799439011","n":1.50}"#);
    }

    #[test]
    fn whole_numbers_become_names() {
        let document = |id: &str| format!(r#"{{"_id":{id},"n":1}}"#);
        for (id, name) in [
            ("1", r#""1""#),
            ("-7", r#""-7""#),
            ("3.0", r#""3""#),
            ("9007199254740993", r#""9007199254740993""#),
            (r#"{"$numberInt":"4"}"#, r#""4""#),
            (r#"{"$numberLong":"5"}"#, r#""5""#),
            // The node refuses these.
            ("1.5", "1.5"),
            ("9007199254740993.0", "9007199254740993.0"),
        ] {
            assert_eq!(named(document(id).as_bytes(), 1, 0).unwrap(), document(name));
        }
    }

    #[test]
    fn a_line_that_is_too_long_is_one_line() {
        let text = format!("{{}}\n{}\n[]\n", "x".repeat(3 << 20));
        let (mut file, mut line) = (std::io::BufReader::new(text.as_bytes()), Vec::new());
        let mut next = || {
            line.clear();
            (next_line(&mut file, &mut line).unwrap(), line.len())
        };
        assert_eq!([next(), next(), next(), next()], [(3, 3), ((3 << 20) + 1, 2 << 20), (3, 3), (0, 0)]);
    }

    #[test]
    fn what_is_no_document_is_told() {
        for (wrong, told) in
            [("[1]", "not a JSON object"), ("{", "not valid JSON"), ("7", "not a JSON object")]
        {
            assert!(format!("{:#}", named(wrong.as_bytes(), 1, 0).unwrap_err()).contains(told), "{wrong}");
        }
    }
}
