//! `seedbed view`: one view of a share.

use std::fs::{self, File};
use std::io::{self, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{Client, ClientError, Credentials};
use seedbed_real::commands::{Done, Verdict};
use seedbed_transport::http::rest::escaped;

use crate::rest::{SHARE_HEADER, SHARE_SECRET};

/// The command gives up after N attempts in a row that bring no byte.
const ATTEMPTS: usize = 6;
/// Maximum number of bytes in one read.
const BUFFER_BYTES: usize = 64 << 10;

/// Use one view of a share, and save the file.
#[derive(Args, Debug)]
#[command(after_help = "An interrupted transfer continues as the same view.

Examples:
  seedbed view 'http://127.0.0.1:7500/#share=seedbed-share-secret-...' beach.png
  seedbed view 5c1f09a7d2e4b860 --api http://127.0.0.1:7500 --token-file shop.key > beach.png

Exit codes:
  0  done
  1  there is no such share for you, or it has ended
  2  the request is invalid, or no node can be reached")]
pub struct View {
    /// The link, or the id of a share for you.
    link: String,
    /// A new file for the content. Default: standard output.
    path: Option<PathBuf>,
    /// The nodes to ask, separated by commas. A link with a secret goes to its own node first.
    #[arg(long, value_name = "URL", value_delimiter = ',', env = "SEEDBED_API", hide_env_values = true)]
    api: Vec<String>,
    #[command(flatten)]
    credentials: Credentials,
    /// Commands with the same id are one view, for an hour. Default: a random id.
    #[arg(long, value_name = "TEXT")]
    id: Option<String>,
}

impl View {
    pub(crate) fn execute(&self) -> Done {
        let (node, share) = self.link.split_once("#share=").unwrap_or(("", &self.link));
        // A link may come from anybody, so its host gets no key.
        let first = (share.starts_with(SHARE_SECRET) && !node.is_empty())
            .then(|| Client::new(node, &self.credentials.without_token()));
        let clients = first
            .into_iter()
            .chain(self.api.iter().map(|api| Client::new(api, &self.credentials)))
            .collect::<Result<Vec<_>>>()?;
        ensure!(!clients.is_empty(), "a share for a user needs --api and --token-file");
        let id = self.id.clone().unwrap_or_else(seedbed_real::commands::nodes::random);
        let Some(path) = &self.path else {
            ensure!(!io::stdout().is_terminal(), "name a file for the content");
            return Self::fetch(&clients, share, &id, 0, &mut io::stdout());
        };
        check_new(path)?;
        let view = blake3::hash(format!("{share} {id}").as_bytes()).to_hex();
        let partial = path.with_added_extension(format!("{view:.12}.partial"));
        let opened = File::options().create(true).append(true).open(&partial);
        let mut file = opened.with_context(|| format!("cannot create {}", path.display()))?;
        // A range after the last byte would be refused.
        let done = file.metadata()?.len().saturating_sub(1);
        file.set_len(done)?;
        let fetched = Self::fetch(&clients, share, &id, done, &mut file);
        match &fetched {
            Ok(_) => {
                // The view is used up, so its content stays even if the name was taken meanwhile.
                check_new(path).with_context(|| format!("the content is in {}", partial.display()))?;
                fs::rename(&partial, path)?;
            }
            Err(error) if may_pass(error) && file.metadata()?.len() > 0 => {}
            Err(_) => fs::remove_file(&partial)?,
        }
        fetched
    }

    /// Writes the content after the first `done` bytes. Asks the nodes in turn as long as a failure may pass.
    fn fetch(clients: &[Client], share: &str, id: &str, mut done: u64, out: &mut dyn Write) -> Done {
        eprintln!("If this is interrupted, repeat it with --id {id}");
        let (mut turn, mut attempts) = (0, 0);
        loop {
            let before = done;
            let Err(error) = transfer(&clients[turn % clients.len()], share, id, &mut done, out) else {
                return Ok(Verdict::Holds);
            };
            turn += 1;
            attempts = if done > before { 0 } else { attempts + 1 };
            let may_retry = may_pass(&error) || (clients.len() > 1 && fails_over(&error));
            if !may_retry || attempts >= ATTEMPTS {
                return Err(error);
            }
            std::thread::sleep(Duration::from_secs(1));
        }
    }
}

/// Refuses a path that exists, even as a symbolic link to nothing.
fn check_new(path: &Path) -> Result<()> {
    ensure!(fs::symlink_metadata(path).is_err(), "cannot create {}: it exists", path.display());
    Ok(())
}

/// Whether another attempt may succeed.
fn may_pass(error: &anyhow::Error) -> bool {
    error.downcast_ref().is_some_and(ClientError::is_transient)
}

/// Whether another node may succeed. The id of the view makes its requests idempotent.
fn fails_over(error: &anyhow::Error) -> bool {
    error.downcast_ref().is_some_and(ClientError::fails_over_if_idempotent)
}

/// Writes the bytes after those that are done.
fn transfer(client: &Client, share: &str, id: &str, done: &mut u64, out: &mut dyn Write) -> Result<()> {
    let path = if share.contains('-') {
        "/api/v1/shared".into()
    } else {
        format!("/api/v1/shares/{}", escaped(share))
    };
    let range = format!("bytes={done}-");
    let mut headers = vec![(SHARE_HEADER, share), ("Idempotency-Key", id)];
    if *done > 0 {
        headers.push(("Range", &range));
    }
    let (head, mut body) = client.asked(Method::GET, &path, &headers, &[])?.into_parts();
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let length = body.read(&mut buffer).map_err(|error| client.broken_off(&error))?;
        if length == 0 {
            break;
        }
        out.write_all(&buffer[..length])?;
        *done += length as u64;
    }
    out.flush()?;
    eprintln!(
        "views left: {}",
        head.headers.get("x-views-left").and_then(|left| left.to_str().ok()).unwrap_or("unknown")
    );
    Ok(())
}
