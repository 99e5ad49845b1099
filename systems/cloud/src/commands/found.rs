//! `seedbed cloud found` and `seedbed cloud restore`: the first machine of a cloud, with or without data.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_contract::settings::Value;
use seedbed_core_files::{self as files, CLUSTER_KEY};
use seedbed_real::commands::{Done, assignment, print};
use seedbed_real::deploy::private_files::{kept_key, kept_secret, make_folder, replace};
use seedbed_real::deploy::{Api, ClusterPlan, Limits, LogLevel, Member, NodeFile, NodePlan, ServiceTable};
use seedbed_runner::format::Document;
use seedbed_runner::run::Registry;
use seedbed_runtime::http::Cloud;

use super::authority::Authority;
use super::backup::{Source, shortcomings};
use super::join::{LIFETIME, invitation};
use super::machine::{Addresses, Machine, Protection};
use crate::backup::unpack;
use crate::files::{
    FOUNDED, NODE_FILE, SCHEDULER, has_parameter, members_secret, service_with, set_parameter,
};
use crate::node::verdict::VOTERS_MIN;

const CLUSTER_KEY_FILE: &str = "cluster-key";

/// Found a cloud on this machine, print how two more machines join it, and run the node.
#[derive(Args, Debug)]
pub(super) struct Found {
    #[command(flatten)]
    first: FirstMachine,
    /// A cluster file, from which the cloud takes its name, its services and its limits. Default: the built-in `cloud`.
    #[arg(long, value_name = "FILE", default_value = "cloud", hide_default_value = true)]
    from: PathBuf,
    /// Set a key of that file, such as `name=home`. Repeat it for more.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
}

/// Found a cloud from a backup, and run the node. Any number of machines can join it, and they get their copies from this one.
#[derive(Args, Debug)]
pub(super) struct Restore {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    first: FirstMachine,
    /// Let versions go on above this number, too. Use it if the clock is behind that of an earlier restore.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=seedbed_contract::Restore::FLOOR_MAX))]
    version_floor: Option<u64>,
}

#[derive(Args, Debug)]
struct FirstMachine {
    /// The address or host name at which other machines and clients reach this one.
    #[arg(long)]
    host: String,
    #[command(flatten)]
    machine: Machine,
}

/// What all nodes of a cloud have in common.
struct Shared {
    name: String,
    services: ServiceTable,
    limits: Limits,
    faults: bool,
}

impl Found {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let addresses = self.first.prepare()?;
        let ClusterPlan { name, file, .. } = ClusterPlan::load(&self.from, &self.set, registry)?;
        ensure!(!file.service.is_empty(), "{} has no services, so it is no cloud", self.from.display());
        let (dir, mut services) = (&self.first.machine.dir, file.service);
        make_folder(dir)?;
        for service in services.values_mut() {
            let Some(key) = registry.find(&service.protocol).and_then(|entry| entry.secret()) else {
                continue;
            };
            if !has_parameter(service, key) {
                let secret =
                    kept_secret(&dir.join(if key == CLUSTER_KEY { CLUSTER_KEY_FILE } else { "secret" }))?;
                set_parameter(service, key, Some(Value::Text(secret)));
            }
        }
        self.first.found(
            Shared { name, services, limits: file.limits, faults: file.faults },
            addresses,
            None,
            registry,
        )
    }
}

impl Restore {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let (addresses, dir) = (self.first.prepare()?, &self.first.machine.dir);
        // Data that are not whole must not look like those of a node.
        let partial = dir.join("data.partial");
        if partial.exists() {
            fs::remove_dir_all(&partial)?;
        }
        make_folder(&partial)?;
        let unpacked =
            self.source.read(|from, key| unpack(from, &partial, key, self.version_floor.unwrap_or_default()));
        let unpacked = unpacked.inspect_err(|_| drop(fs::remove_dir_all(&partial)))?;
        let findings = unpacked.findings;
        let settings = findings.settings.as_deref().context("the backup has no settings")?;
        let NodeFile { cluster, mut service, limits, faults, .. } =
            Document::parse(NODE_FILE, settings)?.read()?;
        if let Some((keys, files)) = findings.cluster_key.clone().zip(service_with(&mut service, files::NAME))
        {
            replace(&dir.join(CLUSTER_KEY_FILE), (keys.replace(' ', "\n") + "\n").as_bytes())?;
            set_parameter(files, CLUSTER_KEY, Some(Value::Text(keys)));
        }
        sync_folders(&partial)?;
        fs::rename(&partial, dir.join("data"))?;
        print(&format!(
            "Restored {} files, as of {}.\n{}",
            findings.files,
            findings.about.made.escape_debug(),
            shortcomings(&findings)
        ))?;
        self.first.found(
            Shared { name: cluster.value, services: service, limits, faults },
            addresses,
            unpacked.authority,
            registry,
        )
    }
}

/// Makes the names in a folder durable, and those in all folders below it.
fn sync_folders(folder: &Path) -> std::io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            sync_folders(&entry.path())?;
        }
    }
    fs::File::open(folder)?.sync_all()
}

impl FirstMachine {
    fn prepare(&self) -> Result<Addresses> {
        let (file, data) = (self.machine.node_file(), self.machine.dir.join("data"));
        ensure!(!file.exists(), self.machine.exists_already());
        ensure!(!data.exists(), "{} exists already: remove it, or choose another --dir", data.display());
        // Whether the cloud can sign a certificate shows only in its services.
        self.machine.check(&self.host, &Protection::Plain)
    }

    fn found(
        &self,
        shared: Shared,
        addresses: Addresses,
        authority: Option<String>,
        registry: &Registry,
    ) -> Done {
        let machine = &self.machine;
        let file = first_node(shared, &addresses, kept_key(&machine.dir.join("key"))?.public().to_string());
        let protection = match (authority, members_secret(&file)) {
            (Some(sealed), _) => Protection::Authority(sealed),
            (None, Some(secret)) if machine.wants_authority() => {
                Protection::Authority(Authority::new_sealed(secret)?)
            }
            (None, _) => Protection::Unsaid,
        };
        machine.check(&self.host, &protection)?;
        replace(&machine.dir.join(FOUNDED), b"")?;
        machine.equip(file, addresses, &protection)?;
        let plan = NodePlan::load(&machine.node_file(), registry)?;
        let mut text = format!(
            "The cloud `{}` begins on this machine. Within an hour, run one line on each of two more machines:\n\n",
            *plan.file.cluster
        );
        for _ in 1..VOTERS_MIN {
            text += &format!("  seedbed cloud join {} --name NAME\n\n", invitation(&plan, LIFETIME)?);
        }
        let cluster_key = machine.dir.join(CLUSTER_KEY_FILE);
        if cluster_key.exists() {
            text += &format!(
                "Keep a copy of {} in a safe place. No backup can be restored without it.\n",
                cluster_key.display()
            );
        }
        print(&text)?;
        machine.run(registry)
    }
}

/// The file of a node that is the only member, and the only voter, until others join.
fn first_node(
    Shared { name, mut services, limits, faults }: Shared,
    addresses: &Addresses,
    key: String,
) -> NodeFile {
    if let Some(files) = service_with(&mut services, files::NAME) {
        set_parameter(files, "growing", Some(Value::Bool(true)));
    }
    if let Some(tasks) = service_with(&mut services, SCHEDULER) {
        set_parameter(tasks, "replicas", None);
        set_parameter(tasks, "any_hub", Some(Value::Bool(true)));
        if !has_parameter(tasks, "hubs_compute") {
            set_parameter(tasks, "hubs_compute", Some(Value::Bool(true)));
        }
    }
    NodeFile {
        cluster: name.into(),
        epoch: 1,
        node: 0.into(),
        name: None,
        protocol: String::from(Cloud::PROTOCOL).into(),
        params: None,
        service: services,
        key: "key".into(),
        data: "data".into(),
        listen: addresses.peers.clone(),
        api: Api::default(),
        member: vec![Member {
            index: 0.into(),
            address: addresses.peers.clone(),
            keys: vec![key.into()],
            voter: true,
        }],
        limits,
        record: None,
        faults,
        log: LogLevel::Info,
    }
}
