//! `seedbed docs`: replicated documents, over the HTTP API of a replica.

mod compare;
mod dump;
mod feed;
mod import;
mod page;

use std::io::Read;
use std::num::NonZeroU32;

use anyhow::Context;
use clap::{Args, Subcommand};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::client::{Answer, Endpoint};
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_transport::http::rest::escaped;
use serde_json::Value;

/// Read and write replicated JSON documents through any replica.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Docs {
    #[command(subcommand)]
    verb: Verb,
}

/// The status of a write that no majority has confirmed.
const UNCONFIRMED: u16 = 202;
const RISKS_WITHOUT_MAJORITY: &str =
    "this replica has it on disk, and passes it on later, but an earlier write may replace it";

const EXAMPLES: &str = "Examples, with the replicas that `seedbed up documents` starts:
  export SEEDBED_API=http://127.0.0.1:7200 SEEDBED_TOKEN_FILE=.seedbed/documents/token
  seedbed docs create people
  seedbed docs add people '{\"name\": \"Anna\", \"age\": 37}'
  seedbed docs query people --where '/age>=18' --where '/name^=An' --sort -/age
  seedbed docs patch people ID '{\"age\": 38}' --if-match VERSION
  seedbed docs import people people.jsonl --create
  seedbed docs feed people --follow --api http://127.0.0.1:7202

Exit codes:
  0  done
  1  the document or collection does not exist, exists already, or has changed;
     or the node is down, or did not answer in time, or too few replicas answered for --copies
  2  the request is invalid, or no node can be reached";

#[derive(Debug, Subcommand)]
enum Verb {
    /// Create a collection.
    Create(Create),
    /// Delete a collection with all its documents.
    Drop(CollectionTarget),
    /// Print the names of the collections, one per line.
    List(AnyReplica),
    /// Add a document, and print its `_id` and version.
    Add(Add),
    /// Print a document, and its version on standard error.
    Get(Get),
    /// Replace a document as a whole, or create it.
    Put(Write),
    /// Change a document with a merge patch (RFC 7396).
    Patch(Write),
    /// Delete a document.
    Delete(Delete),
    /// Print the documents that match all conditions, one per line.
    Query(page::Query),
    /// Print the changed documents, one per line, and, with --follow, new changes as they happen.
    Feed(feed::Feed),
    /// Import a file of JSON documents, such as a dump of MongoDB or CouchDB. Repeating an import writes the same documents
    /// again.
    Import(import::Import),
    /// Print all documents of a collection, one per line.
    Export(page::Export),
    /// List the documents of an export that a collection lacks, or that differ there. Nothing is written to the collection.
    Compare(compare::Compare),
}

#[derive(Args, Debug)]
struct AnyReplica {
    #[command(flatten)]
    endpoint: Endpoint,
}

#[derive(Args, Debug)]
struct Copies {
    /// Wait until N replicas, including this one, have the write on disk. If too few do, the command fails, but the write stays.
    /// Default: a majority while one can be reached.
    #[arg(long, value_name = "N")]
    copies: Option<NonZeroU32>,
}

impl Copies {
    /// The query of a URL.
    fn query(&self) -> String {
        self.copies.map(|copies| format!("?copies={copies}")).unwrap_or_default()
    }
}

#[derive(Args, Debug)]
struct CollectionTarget {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    #[command(flatten)]
    copies: Copies,
}

#[derive(Args, Debug)]
struct Create {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// How replicas merge concurrent changes of the documents, such as
    /// '{"fields": {"/visits": "counter", "/tags": "set"}}'. Default: in each field, the last write wins.
    #[arg(long, value_name = "JSON")]
    schema: Option<String>,
    #[command(flatten)]
    copies: Copies,
}

#[derive(Args, Debug)]
struct Add {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// A JSON object, or `-` to read it from standard input.
    #[arg(value_name = "JSON")]
    document: String,
    #[command(flatten)]
    copies: Copies,
}

#[derive(Args, Debug)]
struct Get {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// The `_id` of the document.
    id: String,
    /// Also print the version, and all values of the fields that keep several concurrent writes.
    #[arg(long)]
    siblings: bool,
    /// Merge the states of N replicas, including this one. If too few answer, the read fails.
    #[arg(long, value_name = "N")]
    copies: Option<NonZeroU32>,
}

#[derive(Args, Debug)]
struct Write {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// The `_id` of the document.
    id: String,
    /// A JSON object, or `-` to read it from standard input.
    #[arg(value_name = "JSON")]
    document: String,
    /// Write only if the document has this version.
    #[arg(long, value_name = "VERSION")]
    if_match: Option<String>,
    #[command(flatten)]
    copies: Copies,
}

#[derive(Args, Debug)]
struct Delete {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// The `_id` of the document.
    id: String,
    /// Delete only if the document has this version.
    #[arg(long, value_name = "VERSION")]
    if_match: Option<String>,
    #[command(flatten)]
    copies: Copies,
}

impl Docs {
    pub(crate) fn execute(&self) -> Done {
        let done = match &self.verb {
            Verb::Create(create) => create.execute(),
            Verb::Drop(drop) => {
                let path = collection(&drop.collection, &drop.copies.query());
                let answer = drop.endpoint.client()?.send(Method::DELETE, &path, &[], "");
                answer.map(|answer| written(&answer)).map_err(Into::into)
            }
            Verb::List(list) => list.execute(),
            Verb::Add(add) => {
                let path = collection(&add.collection, "/documents") + &add.copies.query();
                write(&add.endpoint, Method::POST, &path, "application/json", &add.document, None)
            }
            Verb::Get(get) => get.execute(),
            Verb::Put(put) => put.send(Method::PUT, "application/json"),
            Verb::Patch(patch) => patch.send(Method::PATCH, "application/merge-patch+json"),
            Verb::Delete(delete) => delete.execute(),
            Verb::Query(query) => query.execute(),
            Verb::Feed(feed) => feed.execute(),
            Verb::Import(import) => import.execute(),
            Verb::Export(export) => export.execute(),
            Verb::Compare(compare) => compare.execute(),
        };
        settle(done)
    }
}

/// A path below a collection.
fn collection(name: &str, rest: &str) -> String {
    format!("/api/v1/collections/{}{rest}", escaped(name))
}

fn document(name: &str, id: &str) -> String {
    collection(name, &format!("/documents/{}", escaped(id)))
}

/// A JSON text as it was given, or from standard input.
fn given(text: &str) -> anyhow::Result<String> {
    let text = match text {
        "-" => {
            let mut read = String::new();
            std::io::stdin().lock().read_to_string(&mut read).context("cannot read standard input")?;
            read
        }
        text => text.to_owned(),
    };
    serde_json::from_str::<Value>(&text).with_context(|| format!("`{}` is not valid JSON", text.trim()))?;
    Ok(text)
}

/// Writes a document, and prints its name and version.
fn write(
    endpoint: &Endpoint,
    method: Method,
    path: &str,
    kind: &str,
    body: &str,
    if_match: Option<&str>,
) -> Done {
    let body = given(body)?;
    let tag = if_match.map(|version| format!("\"{version}\""));
    let headers: Vec<_> = [("Content-Type", Some(kind)), ("If-Match", tag.as_deref())]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .collect();
    let answer = endpoint.client()?.send(method, path, &headers, &body)?;
    let fields = answer.json()?;
    let word = |name: &str| fields[name].as_str().unwrap_or_default().to_owned();
    print(&format!("{} {}\n", word("_id"), word("version")))?;
    Ok(written(&answer))
}

/// The verdict on a write that the replica has taken. Tells the user if no majority has confirmed it.
fn written(answer: &Answer) -> Verdict {
    if answer.status == UNCONFIRMED {
        eprintln!("warning: no majority has confirmed the write: {RISKS_WITHOUT_MAJORITY}");
    }
    Verdict::Holds
}

impl Create {
    fn execute(&self) -> Done {
        let body = self.schema.as_deref().map(given).transpose()?.unwrap_or_default();
        let headers = [("Content-Type", "application/json")];
        let headers = if body.is_empty() { &[][..] } else { &headers[..] };
        let path = collection(&self.collection, &self.copies.query());
        Ok(written(&self.endpoint.client()?.send(Method::PUT, &path, headers, &body)?))
    }
}

impl AnyReplica {
    fn execute(&self) -> Done {
        let answer = self.endpoint.client()?.get("/api/v1/collections")?;
        for name in answer["collections"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            print(&format!("{}\n", seedbed_real::commands::client::plain(name)))?;
        }
        Ok(Verdict::Holds)
    }
}

impl Get {
    fn execute(&self) -> Done {
        let siblings = self.siblings.then(|| "siblings=true".to_owned());
        let copies = self.copies.map(|copies| format!("copies={copies}"));
        let parameters: Vec<String> = siblings.into_iter().chain(copies).collect();
        let query = if parameters.is_empty() { String::new() } else { format!("?{}", parameters.join("&")) };
        let path = document(&self.collection, &self.id) + &query;
        let answer = self.endpoint.client()?.send(Method::GET, &path, &[], "")?;
        if let Some(version) = &answer.version {
            eprintln!("version {version}");
        }
        print(&format!("{}\n", answer.text))?;
        Ok(Verdict::Holds)
    }
}

impl Write {
    fn send(&self, method: Method, kind: &str) -> Done {
        let path = document(&self.collection, &self.id) + &self.copies.query();
        write(&self.endpoint, method, &path, kind, &self.document, self.if_match.as_deref())
    }
}

impl Delete {
    fn execute(&self) -> Done {
        let path = document(&self.collection, &self.id) + &self.copies.query();
        let tag = self.if_match.as_ref().map(|version| format!("\"{version}\""));
        let headers: Vec<_> = tag.as_deref().map(|tag| ("If-Match", tag)).into_iter().collect();
        Ok(written(&self.endpoint.client()?.send(Method::DELETE, &path, &headers, "")?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_typed_cannot_leave_its_place_in_a_path() {
        assert_eq!(collection("a/../b?c", "/documents"), "/api/v1/collections/a%2F..%2Fb%3Fc/documents");
    }
}
