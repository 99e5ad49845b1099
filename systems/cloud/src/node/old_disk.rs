//! Tells an operator what the disk of a node still opens after the node has left the cloud.

use seedbed_real::deploy::Site;

use crate::files::{AUTHORITY, members_secret};

const TOKEN: &str = "the API token: `seedbed cloud new-token` withdraws it";
const SECRET: &str = "the secret, from which all users' keys follow: `seedbed cloud new-token --secret` withdraws it, with the \
                      token and all these keys";
const CLUSTER_KEY: &str = "the cluster key, which decrypts files and backups, also later ones: keep backups out of reach, and \
                           replace the key (`seedbed files rekey`, see docs/cloud/storage.md)";
const AUTHORITY_KEY: &str = "the key of the certificate authority, with which it can pose as a node to clients that trust ca.pem: \
                             change to certificates of your own (`cert` and `key` under [api] in each NODE.toml)";

/// The lines of the warning. All members hold the same kinds of secrets, so this node can speak for the other one.
pub(super) fn warning(site: &Site, name: &str) -> Vec<String> {
    let secrets = [
        Some(TOKEN),
        members_secret(&site.plan.file).and(Some(SECRET)),
        site.service_with(seedbed_core_files::NAME).and(Some(CLUSTER_KEY)),
        site.plan.path(AUTHORITY).exists().then_some(AUTHORITY_KEY),
    ];
    let mut lines = vec![format!(
        "The old disk of {name} still holds its copy of the data, and secrets that open this cloud. Erase it. Whoever gets it has"
    )];
    lines.extend(secrets.into_iter().flatten().map(|secret| format!("  - {secret}")));
    lines
}
