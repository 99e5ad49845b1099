//! `seedbed backup` and `seedbed restore`.

use std::path::PathBuf;

use clap::Args;
use seedbed_contract as contract;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::registry::Registry;
use seedbed_transport::http::Cloud;

use super::{Done, Verdict, print};
use crate::deploy::CLUSTER_KEY_PARAMETER;
use crate::deploy::{BackupError, backup, node_backup, restore};

/// Back up a running local cluster, or one node.
///
/// The backup holds all documents, tasks and other records that the nodes had acknowledged when the command began. Events,
/// logs and recordings are left out.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed backup .seedbed/documents documents.tar
  seedbed backup /var/lib/seedbed node.tar

The file holds secrets, so only its owner can read it. Its first entry, backup.toml, lists them.")]
pub(super) struct Backup {
    /// The folder of the cluster, or that of a node with its NODE.toml.
    dir: PathBuf,
    /// The file to write, in the format of `tar`.
    out: PathBuf,
}

/// Restore a cluster, or one node, from a backup.
///
/// If the original cluster runs on this machine, the nodes of the copy get new keys and addresses. A restored voter
/// takes part only after the other voters have told it what it lacks. After the restore of all voters, versions and the
/// numbers of locks continue above the time in microseconds since 1970, so that none is handed out twice.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed restore documents.tar .seedbed/documents
  seedbed restore documents.tar /tmp/copy --new-keys")]
pub(super) struct Restore {
    /// The backup.
    file: PathBuf,
    /// The folder to create.
    dir: PathBuf,
    /// Give the nodes new keys and addresses, so that the copy can run alongside the original cluster.
    #[arg(long)]
    new_keys: bool,
    /// Let versions continue above this number, too. Use it if the clock is behind that of an earlier restore.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=contract::Restore::FLOOR_MAX))]
    version_floor: Option<u64>,
}

impl Backup {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let info = backup(&self.dir, &self.out, registry).map_err(told)?;
        super::warn_of_git(&self.out);
        let (nodes, out) = (info.nodes.len(), self.out.display());
        let secrets = info.secrets.join(", ");
        print(&format!("{out}: {nodes} nodes of {}\nIt holds secrets: {secrets}.\n", info.cluster))?;
        let has_cluster_key =
            registry.find(&info.protocol).and_then(|entry| entry.secret()) == Some(CLUSTER_KEY_PARAMETER);
        if info.nodes == ["."] && (info.protocol == Cloud::PROTOCOL || has_cluster_key) {
            eprintln!(
                "warning: backups of single running nodes do not restore a cloud, because the latest catalogue names chunks \
                 that the earlier backups lack. Use `seedbed cloud backup`, or stop all nodes first. This backup can replace one lost node."
            );
        }
        Ok(Verdict::Holds)
    }
}

impl Restore {
    pub(super) fn execute(&self) -> Done {
        let restored = restore(&self.file, &self.dir, self.new_keys, self.version_floor.unwrap_or_default())
            .map_err(told)?;
        let (info, dir) = (restored.info, self.dir.display());
        let mut text = format!("{dir}: {} of {}, as of {}\n", info.cluster, info.protocol, info.made);
        let program = super::program();
        let dir = quoted(&self.dir.to_string_lossy());
        text += &match (info.nodes == ["."], restored.has_new_keys) {
            (true, _) => format!("To start the node: {program} node {dir}/NODE.toml\n"),
            (false, false) => {
                format!("To start it: {program} up FILE --dir {dir}, with the file of the cluster\n")
            }
            (false, true) => format!(
                "The nodes get new keys. To start them on free ports: {program} up FILE --dir {dir} --set port=0 --set api_port=0, \
                 with the file of the cluster\n"
            ),
        };
        if info.nodes == ["."] && info.protocol == Cloud::PROTOCOL {
            text += "It recovers from the other machines of the cloud. If it is the only one, add --alone to its first start.\n";
            text += "Until it reaches one of them, it accepts the API token of the backup's time. If machines have moved since, run \
                     `seedbed cloud address` first.\n";
        }
        print(&text)?;
        if let Some(step) = node_backup::remaining_step(&self.dir) {
            eprintln!("warning: the backup is incomplete, so the node cannot start yet: {step}");
        }
        Ok(Verdict::Holds)
    }
}

/// What is wrong in a file is shown where it is wrong.
fn told(error: BackupError) -> anyhow::Error {
    match error {
        BackupError::Wrong(report) => report.into(),
        BackupError::Home(error) => super::up::told(error),
        other => other.into(),
    }
}
