//! `seedbed cloud invite` and `seedbed cloud join`.
//!
//! An invitation is a join token. After a dot, it may say how the cloud protects its API: with the word `plain`, or with the
//! sealed key of its certificate authority and a checksum.

use std::io::{ErrorKind, Read};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_real::deploy::private_files::{create_secrets_folder, replace};
use seedbed_real::deploy::{AdmissionError, Joiner, NodePlan, Token, way_to};
use seedbed_runner::registry::Registry;
use seedbed_transport::identity::{JoinDeniedError, JoinError};

use super::machine::{Addresses, FOLDER, FirstToken, Machine, Protection};
use crate::credentials::{self, Credentials};
use crate::files::{AUTHORITY, NODE_FILE, SEEKS_VOTE};

pub(super) const LIFETIME: Duration = Duration::from_secs(3600);
/// In the folder of a node: the invitation with which it has joined, without its secret.
const USED_INVITATION: &str = "invitation";
const PLAIN: &str = "plain";
/// The hexadecimal digits of the checksum, which shows a line that was not copied whole.
const CHECKSUM: usize = 8;
/// A longer line is not an invitation.
const LINE_MAX: u64 = 4096;

/// Print an invitation, with which one more machine can join. Run it on a machine of the cloud.
#[derive(Args, Debug)]
pub(super) struct Invite {
    /// Folder of this machine's node, which must run when the invitation is used.
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    dir: PathBuf,
    /// How long the invitation is valid: from 1 second to 7 days.
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = humantime::parse_duration)]
    lifetime: Duration,
}

/// Join a cloud, and run the node. It becomes a voter if the cloud has fewer than three.
#[derive(Args, Debug)]
pub(super) struct Join {
    /// The invitation, or `-` to read it from standard input, so that other users of this machine do not see it.
    invitation: String,
    /// The address or host name at which other machines and clients reach this one. Default: its address that leads to the cloud.
    #[arg(long)]
    host: Option<String>,
    #[command(flatten)]
    machine: Machine,
}

/// The content of [`USED_INVITATION`].
fn receipt(token: &Token) -> String {
    format!("seedbed invitation 1\n{}\n", token.grant.id)
}

fn checksum(sealed: &str) -> String {
    blake3::hash(sealed.as_bytes()).to_hex()[..CHECKSUM].into()
}

pub(super) fn invitation(plan: &NodePlan, lifetime: Duration) -> Result<String> {
    let token = plan.issue_token(lifetime)?;
    Ok(match std::fs::read_to_string(plan.path(AUTHORITY)) {
        _ if plan.file.api.plain => format!("{token}.{PLAIN}"),
        Ok(sealed) => format!("{token}.{}.{}", sealed.trim(), checksum(sealed.trim())),
        Err(error) if error.kind() == ErrorKind::NotFound => token.to_string(),
        Err(error) => return Err(error).context("cannot read the key of the certificate authority"),
    })
}

impl Invite {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let plan = NodePlan::load(&self.dir.join(NODE_FILE), registry)?;
        ensure!(!plan.file.service.is_empty(), "this node is not one of a cloud: use `seedbed token new`");
        let line = invitation(&plan, self.lifetime)?;
        if !plan.file.api.plain {
            Credentials::of_folder(&plan)?.check_authority()?;
        }
        print(&(line + "\n"))?;
        Ok(Verdict::Holds)
    }
}

impl Join {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let machine = &self.machine;
        let (token, protection) = self.read_invitation()?;
        let path = machine.node_file();
        let earlier = path.exists().then(|| NodePlan::load(&path, registry)).transpose()?;
        if earlier.as_ref().is_some_and(|plan| !self.repeats(plan, &token)) {
            bail!(machine.exists_already());
        }
        let host = self.host.clone().map_or_else(|| way_to(&token.address), Ok)?;
        let addresses = machine.check(&host)?;
        if earlier.is_none() {
            self.request_admission(&token, &addresses)?;
        }
        let mut plan = NodePlan::load(&path, registry)?;
        if plan.file.name.is_some() {
            ensure!(
                plan.file.listen == addresses.peers,
                "this machine has joined already, with another address: change that with `seedbed cloud address`"
            );
        } else {
            // An interrupted attempt may have had another address. The node announces this one at its start.
            let file = &mut plan.file;
            file.listen = addresses.peers.clone();
            for own in file.member.iter_mut().filter(|member| *member.index == *file.node) {
                own.address = addresses.peers.clone();
            }
            let fetched = credentials::fetch(&plan, &token)?;
            replace(&plan.path(USED_INVITATION), receipt(&token).as_bytes())?;
            machine.equip(plan.file, addresses, &protection, FirstToken::Fetched(fetched))?;
        }
        print(&format!("{} has joined the cloud `{}`.\n", machine.name, token.grant.cluster.escape_debug()))?;
        machine.run(registry)
    }

    /// Whether an earlier run of this command has written the node in the folder.
    fn repeats(&self, plan: &NodePlan, token: &Token) -> bool {
        // The last step gives the node its name.
        let Some(name) = &plan.file.name else { return plan.path(SEEKS_VOTE).exists() };
        let used = std::fs::read_to_string(plan.path(USED_INVITATION));
        *name == self.machine.name && used.is_ok_and(|used| used == receipt(token)) && !plan.is_running()
    }

    /// The key stays in the folder, so the inviting node recognises a repeated request, and admits no second member.
    fn request_admission(&self, token: &Token, addresses: &Addresses) -> Result<()> {
        let dir = &self.machine.dir;
        ensure!(
            !dir.join("data").join("services").exists(),
            "{} has the data of another node: remove it, or choose another --dir",
            dir.display()
        );
        create_secrets_folder(dir)?;
        replace(&dir.join(SEEKS_VOTE), b"")?;
        // The API gets its address later, together with a certificate of the cloud.
        let joiner = Joiner { dir: dir.clone(), listen: Some(addresses.peers.clone()), api: None };
        match joiner.join(token) {
            Err(error @ AdmissionError::Join { error: JoinError::Denied(JoinDeniedError::Used), .. }) => {
                bail!(
                    "{error}. Repeat an interrupted `join` with its own --dir. If that folder is gone, get a new invitation, and \
                 retire the unfinished node that `seedbed cloud status` shows"
                )
            }
            outcome => Ok(outcome.map(drop)?),
        }
    }

    fn read_invitation(&self) -> Result<(Token, Protection)> {
        const BROKEN: &str =
            "this is not a whole invitation: copy all that `seedbed cloud invite` has printed";
        let mut line = self.invitation.clone();
        if line == "-" {
            line.clear();
            std::io::stdin()
                .take(LINE_MAX)
                .read_to_string(&mut line)
                .context("cannot read the invitation from standard input")?;
        }
        let (token, protection) =
            match line.trim_start_matches('\u{feff}').trim().split('.').collect::<Vec<_>>()[..] {
                [token] => (token, Protection::Unsaid),
                [token, PLAIN] => (token, Protection::Plain),
                [token, sealed, sum] if checksum(sealed) == sum => {
                    (token, Protection::Authority(sealed.into()))
                }
                _ => bail!(BROKEN),
            };
        Ok((token.parse().ok().context(BROKEN)?, protection))
    }
}
