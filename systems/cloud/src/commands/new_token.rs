//! `seedbed cloud new-token`.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{IsTerminal, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use seedbed_real::commands::client::{Client, ClientError, Endpoints, plain};
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_runner::registry::Registry;
use seedbed_transport::http::Token;
use serde_json::{Value, json};

use crate::credentials::{Replaced, Replacement, TOKEN_ROUTE, random_secret, with_suffix, write_durably};

/// The timeout of one request, which may remove many keys.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// How long the command repeats a request that fails for a reason that may pass.
const RETRY_TIME: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(300);

/// Replace the API token on all machines of a running cloud, and in the token file of this command.
#[derive(Args, Debug)]
#[command(
    after_help = "It needs a majority of the voters. If it is interrupted, repeat it with the same token file."
)]
pub(super) struct NewToken {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Also replace the secret from which the keys of users are derived. This invalidates the keys of all users.
    #[arg(long)]
    secret: bool,
    /// Do not ask before invalidating the keys of all users.
    #[arg(long, requires = "secret")]
    yes: bool,
}

impl NewToken {
    pub(super) fn execute(&self, _: &Registry) -> Done {
        let path =
            self.endpoints.token_file().context("name the file with the API token with --token-file")?;
        let path = path.as_path();
        let mut clients = self.endpoints.clients()?;
        ensure!(path.is_file(), "{} is not a regular file, so it cannot take the new token", path.display());
        if self.secret {
            self.confirm()?;
        }
        let request = Replacement { token: random_secret()?, secret: self.secret };
        let pending = Pending::add(path, &request.token)?;
        // An interrupted attempt, or this one, may have put its token in force.
        for token in
            pending.earlier.lines().filter(|line| Token::new(line).is_some()).chain([&*request.token])
        {
            clients.extend(self.endpoints.clients()?.into_iter().map(|client| client.with_token(token)));
        }
        let clients = clients.into_iter().map(|client| client.within(REQUEST_TIMEOUT)).collect();
        let mut attempts = Attempts { clients, may_take_effect: false };
        let response = match attempts.send(&json!(request)) {
            Ok(response) => response,
            Err(error) if attempts.may_take_effect => {
                let help = format!(
                    "the new token may be in force, and is kept in {}: repeat the command",
                    pending.path.display()
                );
                return Err(error.help(&help).into());
            }
            Err(error) => {
                pending.undo()?;
                return Err(error.help("this command has changed nothing").into());
            }
        };
        let replaced = serde_json::from_value(response)?;
        write_durably(path, &request.token).with_context(|| {
            format!("the new token is in force, and is the last line of {}", pending.path.display())
        })?;
        fs::remove_file(&pending.path)?;
        print(&self.report(&replaced, path))?;
        Ok(Verdict::Holds)
    }

    fn confirm(&self) -> Result<()> {
        let mut stderr = std::io::stderr();
        writeln!(
            stderr,
            "warning: a new secret ends the keys of all users, with their S3 keys and presigned links. Users and grants stay."
        )?;
        if self.yes {
            return Ok(());
        }
        ensure!(std::io::stdin().is_terminal(), "nothing was changed: add --yes to confirm");
        write!(stderr, "Replace the secret? [y/N] ")?;
        let mut line = String::new();
        std::io::stdin().read_line(&mut line)?;
        ensure!(["y", "yes"].contains(&line.trim().to_lowercase().as_str()), "nothing was changed");
        Ok(())
    }

    fn report(&self, replaced: &Replaced, path: &Path) -> String {
        let mut lines = vec![
            format!(
                "The API token is replaced on {}. The old one has ended there, with its S3 key and its presigned links.",
                replaced.reached.join(", ")
            ),
            format!(
                "The new one is in {}, and in the file `token` of these machines. Update all other copies.",
                path.display()
            ),
        ];
        for name in &replaced.unreached {
            lines.push(format!(
                "warning: {name} was not reached. It accepts the old credentials until it reaches another node. \
                 If it is lost or stolen, retire it, and repeat this command."
            ));
        }
        for reason in &replaced.unsaved {
            lines.push(format!(
                "warning: {reason}. That node uses the new token, and saves it as soon as it can."
            ));
        }
        if self.secret {
            lines.push(
                "The secret is replaced, and the keys of all users are removed: see `seedbed user add-key`."
                    .into(),
            );
        } else if replaced.has_users {
            lines.push(
                "The keys of users stay valid, and a retired disk can compute them: --secret ends that."
                    .into(),
            );
        }
        if replaced.has_new_authority {
            lines.push(
                "The key of the certificate authority was lost, so `ca.pem` on each machine has gained a new authority. \
                 Clients need that file for machines that join from now on."
                    .into(),
            );
        }
        lines.push("Make a new backup: an earlier one brings the old credentials back.".into());
        lines.iter().map(|line| plain(line) + "\n").collect()
    }
}

/// The requests of one command.
struct Attempts {
    /// One for each node and each token that may be in force.
    clients: Vec<Client>,
    /// Whether any of them has an unknown outcome.
    may_take_effect: bool,
}

impl Attempts {
    fn send(&mut self, request: &Value) -> Result<Value, ClientError> {
        let start = Instant::now();
        loop {
            match self.round(request) {
                Err(error)
                    if error.status.is_some()
                        && error.fails_over_if_idempotent()
                        && start.elapsed() < RETRY_TIME =>
                {
                    std::thread::sleep(PAUSE);
                }
                Err(error) if error.status == Some(401) => {
                    return Err(error.help(
                        "if somebody else has replaced it, copy the file `token` from a machine of the cloud",
                    ));
                }
                Err(error) if error.status == Some(404) => {
                    return Err(error.help("this command needs a node of a cloud"));
                }
                outcome => return outcome,
            }
        }
    }

    /// Tries each client, and returns the error that says most. This is a search and not a failover: the clients have different
    /// tokens, so the next one may succeed after any error.
    fn round(&mut self, request: &Value) -> Result<Value, ClientError> {
        let mut errors = Vec::new();
        for client in &self.clients {
            match client.post(TOKEN_ROUTE, request) {
                Ok(response) => return Ok(response),
                Err(error) => {
                    // Something other than the node, such as a proxy, may have spoilt the response.
                    let is_refusal = error.status.is_none_or(|status| matches!(status, 400..500 | 503));
                    self.may_take_effect |= error.may_take_effect || !is_refusal;
                    errors.push(error);
                }
            }
        }
        let rank = |error: &ClientError| match error.status {
            None => 0,
            Some(401) => 1,
            Some(503 | 504) => 2,
            Some(_) => 3,
        };
        Err(errors.into_iter().max_by_key(rank).expect("--api names at least one node"))
    }
}

/// A locked file beside the token file, with the tokens of attempts whose outcome is unknown. A token is durable there before any
/// node sees it, so no interruption locks the operator out.
struct Pending {
    path: PathBuf,
    file: File,
    /// What the file had before this command.
    earlier: String,
}

impl Pending {
    fn add(token_file: &Path, token: &str) -> Result<Self> {
        let path = with_suffix(&fs::canonicalize(token_file)?, ".pending");
        let unwritable = format!("cannot write {}, so nothing was changed", path.display());
        let file = OpenOptions::new().create(true).read(true).append(true).mode(0o600).open(&path);
        let mut file = file.context(unwritable.clone())?;
        match file.try_lock() {
            // A command that has just ended may have removed the file.
            Ok(()) if file.metadata()?.nlink() > 0 => {}
            Err(TryLockError::Error(error)) => return Err(error).context(unwritable),
            _ => bail!("another `seedbed cloud new-token` uses {}: wait until it ends", token_file.display()),
        }
        let mut earlier = String::new();
        file.read_to_string(&mut earlier).with_context(|| format!("cannot read {}", path.display()))?;
        // A crash may have left half a line.
        let separator = if earlier.is_empty() || earlier.ends_with('\n') { "" } else { "\n" };
        writeln!(file, "{separator}{token}")
            .and_then(|()| file.sync_all())
            .and_then(|()| path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all()))
            .context(unwritable)?;
        Ok(Self { path, file, earlier })
    }

    /// Removes the token of this command, which no node has taken.
    fn undo(self) -> std::io::Result<()> {
        if self.earlier.is_empty() {
            fs::remove_file(&self.path)
        } else {
            self.file.set_len(self.earlier.len() as u64)
        }
    }
}
