//! `seedbed join`: makes this machine a member of a running cluster.

use std::io::Read;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::registry::Registry;

use super::node::{Code, RunNode};
use super::{Done, Verdict, print};
use crate::deploy::open_reads::set_private_reads;
use crate::deploy::{Address, Joiner, Token};

/// Join a running cluster as a non-voter, and run the node.
///
/// The token comes from `seedbed token new` on a member. That member must be running. The command makes a
/// key, registers it with the member, writes NODE.toml, and then does the same as `seedbed node NODE.toml`.
/// The node gets an API token of its own, in the file `token` of its folder.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed join seedbed1-abcdefgh...
  seedbed join - --dir /var/lib/seedbed --listen 10.0.0.7:7100 < token")]
pub(super) struct Join {
    /// The token, or `-` to read it from standard input, so that other users of this machine do not see it.
    token: String,
    /// Folder for the key, the file and the data of the node. Default: seedbed-CLUSTER.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Address at which the other members can reach this node. Default: a free port on the address of this
    /// machine that leads to the cluster.
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    /// Address of the node's HTTP API. Default: a free port on 127.0.0.1, which only this machine can reach. Off
    /// loopback, the node signs a certificate, and clients trust the file `ca.pem` of its folder.
    #[arg(long, value_name = "HOST:PORT")]
    api: Option<Address>,
    /// Let reads of the node's HTTP API need its token, even if the cluster sets `private_reads = false`.
    #[arg(long)]
    private_reads: bool,
    /// Join the cluster, but do not run the node.
    #[arg(long)]
    only: bool,
    #[command(flatten)]
    code: Code,
}

/// A longer line is not a token.
const TOKEN_MAX: u64 = 4096;

impl Join {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let token = self.token()?;
        let dir = self.dir.clone();
        let dir = dir.unwrap_or_else(|| folder_of(&token.grant.cluster));
        let joiner = Joiner { dir, listen: self.listen.clone(), api: self.api.clone() };
        let joined = joiner.join(&token)?;
        super::warn_of_git(&joiner.dir.join("key"));
        if self.private_reads {
            set_private_reads(&joined.file)?;
        }
        let mut command = format!("{} node {}", super::program(), quoted(&joined.file.to_string_lossy()));
        command.extend(self.code.classes.iter().map(|class| format!(" --code {}", quoted(class))));
        print(&format!("joined `{}` as {}: {command}\n", token.grant.cluster, joined.node))?;
        if self.only {
            Ok(Verdict::Holds)
        } else {
            RunNode::of(joined.file, self.code.clone()).execute(registry)
        }
    }

    fn token(&self) -> anyhow::Result<Token> {
        if self.token != "-" {
            return Ok(self.token.parse()?);
        }
        let mut line = String::new();
        std::io::stdin()
            .take(TOKEN_MAX)
            .read_to_string(&mut line)
            .context("cannot read the token from standard input")?;
        Ok(line.parse()?)
    }
}

/// Whatever the cluster is called, this is a folder in the one where we are.
fn folder_of(cluster: &str) -> PathBuf {
    let plain =
        |letter: char| if letter.is_ascii_alphanumeric() || "-_.".contains(letter) { letter } else { '_' };
    PathBuf::from(format!("seedbed-{}", cluster.chars().map(plain).collect::<String>()))
}
