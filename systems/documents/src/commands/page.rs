//! `seedbed docs query` and `export`: documents page by page.

use std::fs::File;
use std::io::{BufWriter, ErrorKind, Write};
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use seedbed_real::commands::client::Client;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::{Done, Verdict};
use serde_json::{Value, json};

use super::{Endpoint, collection, escaped};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed docs query people --where '/age>=18' --sort -/age --limit 10
  seedbed docs query people --where '/address/city=Bonn' | jq .name
  seedbed docs query people --where '\"/a=b\"<3'

A condition is a path, an operator (= < <= > >= ^=) and a value. A value that is not valid JSON is taken as a string. \
^= matches strings that begin with the value.")]
pub(super) struct Query {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// A condition, such as '/age>=18' or '/name^=An'. Repeat the option to require several conditions.
    #[arg(long = "where", value_name = "CONDITION")]
    conditions: Vec<String>,
    /// Sort by `_id`, by `written` (the time of the last write), or by the value at a path such as /age. A
    /// minus sign before it reverses the order. Default: the order of storage, which is the fastest.
    #[arg(long, value_name = "ORDER", allow_hyphen_values = true)]
    sort: Option<String>,
    /// Maximum number of documents to print. Default: no limit.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
    /// Also print the version of each document, and all values of the fields that keep several concurrent
    /// writes.
    #[arg(long)]
    versions: bool,
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed docs export people --out people.jsonl
  seedbed docs export people | wc -l

If the collection has a schema, the first line holds it as `{\"_schema\": ...}`, and `seedbed docs import --create` restores \
it.")]
pub(super) struct Export {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// The file to write. Default: standard output.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Documents of a page.
const PAGE: u64 = 500;

impl Query {
    pub(super) fn execute(&self) -> Done {
        let mut query = self.sort.as_ref().map(|sort| format!("sort={}&", escaped(sort))).unwrap_or_default();
        for condition in &self.conditions {
            query += &format!("where={}&", escaped(condition));
        }
        let client = self.endpoint.client()?;
        let mut out = BufWriter::new(std::io::stdout().lock());
        let path = collection(&self.collection, &format!("/documents?{query}"));
        pages(&client, &path, self.limit.unwrap_or(u64::MAX), &mut |found| match self.versions {
            true => writeln!(out, "{found}"),
            false => writeln!(out, "{}", found["document"]),
        })?;
        finish(out.flush())
    }
}

impl Export {
    pub(super) fn execute(&self) -> Done {
        let client = self.endpoint.client()?;
        let mut out: Box<dyn Write> = match &self.out {
            None => Box::new(BufWriter::new(std::io::stdout().lock())),
            Some(path) => {
                let file = File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
                Box::new(BufWriter::new(file))
            }
        };
        if let Some(schema) = schema(&client, &self.collection)? {
            writeln!(out, "{}", json!({ "_schema": schema })).context("cannot write the documents")?;
        }
        let path = collection(&self.collection, "/documents?");
        let count = pages(&client, &path, u64::MAX, &mut |found| writeln!(out, "{}", found["document"]))?;
        if let Some(path) = &self.out {
            eprintln!("{count} documents written to {}", path.display());
        }
        finish(out.flush())
    }
}

/// The schema of a collection, unless it is the usual one.
pub(super) fn schema(client: &Client, name: &str) -> anyhow::Result<Option<Value>> {
    let mut schema = client.send(Method::GET, &collection(name, ""), &[], "")?.json()?["schema"].take();
    Ok((schema != json!({ "deletes": "win", "fields": {} })).then(|| schema.take()))
}

/// Gives all documents of a query to `each`, page by page; how many. The path ends with `?` or `&`.
pub(super) fn pages(
    client: &Client,
    path: &str,
    most: u64,
    each: &mut dyn FnMut(&Value) -> std::io::Result<()>,
) -> anyhow::Result<u64> {
    let (mut count, mut after) = (0, String::new());
    loop {
        let limit = PAGE.min(most - count);
        let page = client.send(Method::GET, &format!("{path}limit={limit}{after}"), &[], "")?.json()?;
        for found in page["documents"].as_array().into_iter().flatten() {
            match each(found) {
                // Nobody reads on.
                Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(count),
                written => written.context("cannot write the documents")?,
            }
            count += 1;
        }
        match page["next"].as_str() {
            Some(next) if count < most => after = format!("&after={}", escaped(next)),
            _ => return Ok(count),
        }
    }
}

fn finish(flushed: std::io::Result<()>) -> Done {
    match flushed {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(error).context("cannot write the documents")
        }
        _ => Ok(Verdict::Holds),
    }
}
