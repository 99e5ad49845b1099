//! Checks that folders are of one cloud.
//!
//! A restored cloud has the name and the secret of its predecessor, but other node keys. So the keys decide, also for nodes that
//! have no log. Where the keys are the same, the ancestry of the logs still shows whether they have forked.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Result, bail};
use serde_json::Value;

use super::folder::Folder;

pub(super) const ADVICE: &str = "A restore begins another cloud. Rescue each of them separately";

pub(super) fn check_one_cloud(folders: &[Folder]) -> Result<()> {
    let Some((first, others)) = folders.split_first() else { return Ok(()) };
    let name = &first.plan.file.cluster.value;
    if let Some(other) = others.iter().find(|other| other.plan.file.cluster.value != *name) {
        bail!(
            "{first} and {other} are of different clouds: {name:?} and {:?}",
            other.plan.file.cluster.value
        );
    }
    let mut keys = known_keys(first);
    let mut unrelated: Vec<&Folder> = others.iter().collect();
    while let Some(place) = unrelated.iter().position(|other| !known_keys(other).is_disjoint(&keys)) {
        keys.extend(known_keys(unrelated.remove(place)));
    }
    if let Some(other) = unrelated.first() {
        bail!("{first} and {other} are of different clouds: they have no member in common. {ADVICE}");
    }
    check_services(folders)
}

/// One cloud runs each protocol under one name, so its backup cannot hold the service under two.
fn check_services(folders: &[Folder]) -> Result<()> {
    let services = || {
        folders.iter().flat_map(|folder| {
            folder
                .plan
                .file
                .service
                .iter()
                .map(move |(name, service)| (folder, name, &service.protocol.value))
        })
    };
    for (folder, name, protocol) in services() {
        for (other, other_name, other_protocol) in services() {
            if (name == other_name) != (protocol == other_protocol) {
                bail!(
                    "{folder} runs `{protocol}` as `{name}`, but {other} runs `{other_protocol}` as `{other_name}`: rescue them separately"
                );
            }
        }
    }
    Ok(())
}

/// The public keys of members in its file, and those that have signed a statement in its roster, such as a rotation.
fn known_keys(folder: &Folder) -> BTreeSet<String> {
    let members = folder.plan.file.member.iter();
    let mut keys: BTreeSet<String> =
        members.flat_map(|member| &member.keys).map(|key| key.value.clone()).collect();
    let roster = fs::read(folder.data.join("roster.json")).unwrap_or_default();
    let roster: Value = serde_json::from_slice(&roster).unwrap_or_default();
    let statements = roster["statements"].as_array().into_iter().flatten();
    keys.extend(statements.filter_map(|statement| statement["by"].as_str()).map(str::to_owned));
    keys
}
