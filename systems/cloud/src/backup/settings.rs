//! Decrypts the settings and the credentials of a backup, and checks that a node would start with them.

use anyhow::{Context, Result, ensure};
use seedbed_contract::settings::{Node, Table, Value};
use seedbed_core_files as files;
use seedbed_core_files::cipher::{self, Purpose};
use seedbed_real::commands::client::plain;
use seedbed_real::deploy::{NodeFile, NodePlan, Service};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;

use super::About;
use crate::commands::first_node::Shared;
use crate::credentials::usable_authority;
use crate::files::{NODE_FILE, members_secret, parameter, service_with, set_parameter};

/// The key of that policy.
const CHUNKER: &str = "chunker";

/// What the first machine of a restored cloud takes from a backup, apart from its data.
pub(crate) struct Settings {
    /// The file of the node that has made the backup, with the cluster keys.
    file: NodeFile,
    /// All known cluster keys, the newest first. None if the cloud has no files.
    pub(crate) cluster_keys: Option<String>,
    /// The key of the certificate authority, sealed with the secret in the file.
    pub(crate) authority: Option<String>,
    pub(crate) token: Option<String>,
}

/// The texts with cluster keys that a reader has.
#[derive(Default)]
pub(super) struct ClusterKeys {
    pub(super) of_operator: Option<String>,
    pub(super) in_backup: Option<String>,
}

impl ClusterKeys {
    /// Returns none if the entry is encrypted, and there is no key.
    pub(super) fn decrypt(&self, about: &About, entry: Vec<u8>) -> Result<Option<String>> {
        if !about.needs_cluster_key {
            return Ok(Some(String::from_utf8(entry)?));
        }
        // An operator who names a key wants to know whether that one is right.
        let Some(keys) = self.of_operator.as_ref().or(self.in_backup.as_ref()) else { return Ok(None) };
        let open = |key| cipher::open(&key, Purpose::Envelope, entry.clone().into());
        let plain = cipher::cluster_keys(keys).into_iter().find_map(open).context(
            "the cluster key is not the one of this backup, or the backup is damaged. If you have changed that key, put the new \
             and the old one into the file, one on each line",
        )?;
        Ok(Some(String::from_utf8(plain.into())?))
    }

    /// During a change of keys, some files still need an earlier one, which only the backup may have.
    fn all(&self) -> String {
        let mut all = Vec::new();
        for key in self.of_operator.iter().chain(&self.in_backup).flat_map(|keys| keys.split_whitespace()) {
            if !all.contains(&key) {
                all.push(key);
            }
        }
        all.join(" ")
    }
}

impl Settings {
    pub(super) fn parse(text: &str, keys: &ClusterKeys) -> Result<Self> {
        let hide = |report: Report| without_source(&report);
        let mut file: NodeFile = Document::parse(NODE_FILE, text).map_err(hide)?.read().map_err(hide)?;
        let mut cluster_keys = None;
        if let Some(service) = service_with(&mut file.service, files::NAME) {
            set_parameter(service, files::CLUSTER_KEY, Some(Value::Text(keys.all())));
            cluster_keys = Some(keys.all());
        }
        Ok(Self { file, cluster_keys, authority: None, token: None })
    }

    /// The settings of a cloud that has none of the backup's secrets, after the check that a node would start.
    pub(super) fn substitute(shared: Shared, about: &About, registry: &Registry) -> Result<Self> {
        let file = shared.example_node()?;
        let cluster_keys = parameter(&file, files::NAME, files::CLUSTER_KEY).map(String::from);
        let settings = Self { file, cluster_keys, authority: None, token: None };
        // The store begins without chunks, so it may place them by any policy.
        let mut kept = about.clone();
        kept.services.retain(|part| part.protocol != files::NAME);
        settings.check(&kept, registry)?;
        Ok(settings)
    }

    pub(crate) fn has_secret(&self) -> bool {
        members_secret(&self.file).is_some()
    }

    pub(crate) fn shared(&self) -> Shared {
        let NodeFile { cluster, service, limits, faults, private_reads, record_max, log_max, .. } =
            self.file.clone();
        Shared { name: cluster.value, services: service, limits, faults, private_reads, record_max, log_max }
    }

    /// Checks that a node would start. Stored files need no chunker, so it leaves out one that this program lacks, and returns a
    /// sentence that says so.
    pub(super) fn fit_to_program(&mut self, about: &About, registry: &Registry) -> Result<Option<String>> {
        let Err(error) = self.check(about, registry) else { return Ok(None) };
        match self.remove_chunker() {
            Some(name) if self.check(about, registry).is_ok() => Ok(Some(format!(
                "this program cannot use the chunker `{}`. A cloud that it restores has all files, and cuts new ones after each MiB",
                plain(&name)
            ))),
            _ => Err(error),
        }
    }

    /// Returns its name, if there was one.
    fn remove_chunker(&mut self) -> Option<String> {
        fn table(node: &mut Node) -> Option<&mut Table> {
            if let Value::Table(table) = &mut node.value { Some(table) } else { None }
        }
        let parameters = service_with(&mut self.file.service, files::NAME)?.params.as_mut()?;
        let policy = table(table(parameters)?.find_mut("policy")?)?;
        if let Some(of_policies) = policy.find_mut("params").and_then(table) {
            of_policies.remove(CHUNKER);
        }
        policy.remove(CHUNKER)?.text().map(String::from)
    }

    /// Reads the file of the restored node as `seedbed node` will.
    fn check(&self, about: &About, registry: &Registry) -> Result<()> {
        for part in &about.services {
            let service = self.file.service.get(&part.name);
            ensure!(
                service.is_some_and(|it| *it.protocol == part.protocol),
                "they lack the service `{}`",
                part.name
            );
        }
        for (name, service) in self.file.service.iter() {
            ensure!(
                seedbed_real::find(registry, &service.protocol).is_some(),
                unknown_protocol(name, &service.protocol)
            );
        }
        let hide = |report: Report| without_source(&report);
        let document = Document::parse(NODE_FILE, &self.shared().example_node()?.document()).map_err(hide)?;
        let plan = NodePlan::read(document, ".".into(), registry).map_err(hide)?;
        plan.host(registry).map_err(hide)?;
        for part in &about.services {
            let own = plan.agreed_policies(&part.name);
            ensure!(
                part.policies == own,
                "`{}` was written with the policies `{}`, but this program has `{}`: use the program that the cloud runs",
                part.name,
                plain(&part.policies.join("; ")),
                own.join("; ")
            );
        }
        Ok(())
    }

    /// Returns false if no secret in the settings opens it.
    pub(super) fn add_authority(&mut self, sealed: &str) -> bool {
        self.authority = usable_authority(sealed, &self.file);
        self.authority.is_some()
    }
}

/// The problems of a node's file without its lines, which hold secrets.
pub(crate) fn without_source(report: &Report) -> anyhow::Error {
    let messages: Vec<&str> = report.problems().iter().map(|problem| problem.message.as_str()).collect();
    anyhow::Error::msg(messages.join("; "))
}

/// The services of a backup with their default parameters, for a reader that cannot decrypt the real ones.
pub(super) fn defaults(about: &About) -> Shared {
    let mut shared = Shared::named(about.cluster.clone());
    for part in &about.services {
        shared
            .services
            .insert(part.name.clone(), Service { protocol: part.protocol.clone().into(), params: None });
    }
    shared
}

pub(super) fn unknown_protocol(service: &str, protocol: &str) -> String {
    format!(
        "this program lacks the protocol `{}` of the service `{}`: use the program that the cloud runs",
        protocol.escape_debug(),
        service.escape_debug()
    )
}
