//! `seedbed docs feed`: what changes.

use std::io::{BufRead, ErrorKind, Write};
use std::thread;
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use seedbed_real::commands::client::ClientError;
use seedbed_real::commands::sse::{self, Message};
use seedbed_real::commands::{Done, Verdict};
use serde_json::Value;

use super::{Endpoint, collection, escaped};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed docs feed people
  seedbed docs feed people --follow | jq 'select(.document == null)._id'
  seedbed docs feed people --after TOKEN

Each line holds the current state of a document and its version; `document` is null if it was deleted. At the end, the \
command prints a token on standard error, with which --after continues. The token is valid only at the same replica. It \
expires when the replica loses its disk, or forgets deletions: it remembers 10,000 per collection. The command then \
exits with 1. Run it again without --after, and replace your earlier copy with the new output. With --follow, the \
command reconnects when the connection to the node ends.")]
pub(super) struct Feed {
    #[command(flatten)]
    endpoint: Endpoint,
    /// Name of the collection.
    collection: String,
    /// Wait for new changes, and print them as they happen.
    #[arg(long)]
    follow: bool,
    /// Print only changes since an earlier call, which printed this token.
    #[arg(long, value_name = "TOKEN")]
    after: Option<String>,
}

/// Before asking a node again that went away.
const PAUSE: Duration = Duration::from_secs(1);

/// How a stream ended.
enum End {
    /// There is no more.
    Stream,
    /// The collection or the node is gone: the details of the problem.
    Over(Value),
    /// Nobody reads what is printed.
    Reader,
}

impl Feed {
    pub(super) fn execute(&self) -> Done {
        let client = self.endpoint.client()?;
        let (mut after, mut is_known) = (self.after.clone(), false);
        loop {
            let mut path = collection(&self.collection, &format!("/changes?follow={}", self.follow));
            if let Some(after) = &after {
                path += &format!("&after={}", escaped(after));
            }
            match client.stream(&path) {
                Ok(stream) => {
                    is_known = true;
                    match read(stream, &mut after) {
                        Ok(End::Reader) => return Ok(Verdict::Holds),
                        Ok(End::Stream) if !self.follow => {
                            eprintln!("to continue from here: --after {}", after.unwrap_or_default());
                            return Ok(Verdict::Holds);
                        }
                        Ok(End::Over(problem)) if !self.follow => {
                            return Err(advised(client.ended(&problem)).into());
                        }
                        Err(error) if !self.follow => {
                            bail!("the feed from {} broke off ({error}): try again", client.base())
                        }
                        // If it is gone permanently, the next answer says so.
                        _ => {}
                    }
                }
                // It was there, and may come back.
                Err(refused) if is_known && refused.is_transient() => {}
                Err(refused) => return Err(advised(refused).into()),
            }
            thread::sleep(PAUSE);
        }
    }
}

/// With what to do where a token is good no more.
fn advised(refused: ClientError) -> ClientError {
    match refused.status {
        Some(410) => refused.help("run it again without --after"),
        _ => refused,
    }
}

/// Prints what a stream brings; `after` becomes the last token.
fn read(mut stream: impl BufRead, after: &mut Option<String>) -> std::io::Result<End> {
    while let Some(Message { data, event, id }) = sse::next(&mut stream)? {
        let Ok(value) = serde_json::from_str::<Value>(&data) else { continue };
        if event == "end" {
            return Ok(End::Over(value));
        }
        let mut out = std::io::stdout().lock();
        match writeln!(out, "{value}").and_then(|()| out.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(End::Reader),
            written => written?,
        }
        *after = id.or(after.take());
    }
    Ok(End::Stream)
}
