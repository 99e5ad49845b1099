//! `seedbed cloud invite` and `seedbed cloud join`.
//!
//! An invitation is a join token. Behind a dot, it may say how the cloud protects its API: with the word `plain`, or with the
//! sealed key of its certificate authority and a checksum.

use std::io::{ErrorKind, Read};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_real::deploy::private_files::{make_folder, replace};
use seedbed_real::deploy::{Joiner, NodePlan, Token, way_to};
use seedbed_runner::run::Registry;

use super::machine::{FOLDER, Machine, Protection};
use crate::files::{AUTHORITY, NODE_FILE, SEEKS_VOTE};

pub(super) const LIFETIME: Duration = Duration::from_secs(3600);
const PLAIN: &str = "plain";
/// The hexadecimal digits of the checksum, which shows a line that was not copied whole.
const CHECKSUM: usize = 8;
/// A longer line is no invitation.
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
        print(&(invitation(&plan, self.lifetime)? + "\n"))?;
        Ok(Verdict::Holds)
    }
}

impl Join {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let (machine, (token, protection)) = (&self.machine, self.read_invitation()?);
        let path = machine.node_file();
        // A file without a name is that of an interrupted attempt, which has used the invitation up.
        let earlier = path.exists().then(|| NodePlan::load(&path, registry)).transpose()?;
        if earlier.as_ref().is_some_and(|plan| plan.file.name.is_some() || !plan.path(SEEKS_VOTE).exists()) {
            bail!(machine.exists_already());
        }
        let host = self.host.clone().map_or_else(|| way_to(&token.address), Ok)?;
        let addresses = machine.check(&host, &protection)?;
        if earlier.is_none() {
            let data = machine.dir.join("data").join("services");
            ensure!(
                !data.exists(),
                "{} has the data of another node: remove it, or choose another --dir",
                machine.dir.display()
            );
            make_folder(&machine.dir)?;
            replace(&machine.dir.join(SEEKS_VOTE), b"")?;
            Joiner {
                dir: machine.dir.clone(),
                listen: Some(addresses.peers.clone()),
                api: Some(addresses.api.clone()),
            }
            .join(&token)?;
        }
        machine.equip(NodePlan::load(&path, registry)?.file, addresses, &protection)?;
        print(&format!("{} has joined the cloud `{}`.\n", machine.name, token.grant.cluster.escape_debug()))?;
        machine.run(registry)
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
