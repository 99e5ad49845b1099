//! `seedbed cloud found` and `seedbed cloud restore`: the first machine of a cloud, with or without data.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_contract::settings::Value;
use seedbed_core_files::CLUSTER_KEY;
use seedbed_real::commands::{Done, assignment, print};
use seedbed_real::deploy::private_files::{create_secrets_folder, kept_key, kept_secret, replace};
use seedbed_real::deploy::{ClusterPlan, NodePlan, record_first_versions};
use seedbed_runner::registry::Registry;

use super::backup::{Source, remarks};
use super::first_node::Shared;
use super::join::{LIFETIME, invitation};
use super::machine::{Addresses, FirstToken, Machine, Protection};
use crate::backup::{LeftOut, Purpose, Substitute, Target, TokenOrigin, unless_missing};
use crate::credentials::{TOKEN_FILE, authority};
use crate::files::{AUTHORITY, FOUNDED, SEEKS_VOTE, has_parameter, members_secret, set_parameter};
use crate::node::verdict::VOTERS_MIN;

/// The built-in cluster whose settings a cloud has by default.
const BUILT_IN: &str = "cloud";
const CLUSTER_KEY_FILE: &str = "cluster-key";
/// What an earlier node may have left in the folder. With its key, the old machines would take the restored node for that one.
const LEFTOVERS: &[&str] =
    &["key", "key.next", TOKEN_FILE, "token.credentials", "invitation", AUTHORITY, SEEKS_VOTE];
const STAY_OFF: &str = "warning: the old machines must stay off. This cloud has a new identity, so they never merge with it, and it \
                        would lack whatever clients write to them. To use one again, let it join with an empty folder.";

/// Found a cloud on this machine, print how two more machines join it, and run the node.
#[derive(Args, Debug)]
pub(super) struct Found {
    #[command(flatten)]
    first: FirstMachine,
    /// A cluster file, from which the cloud takes its name, its services and its limits.
    #[arg(long, value_name = "FILE", default_value = BUILT_IN, hide_default_value = true)]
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
    /// Let versions continue above this number, too. Use it if the clock is behind that of an earlier restore.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=seedbed_contract::Restore::FLOOR_MAX))]
    version_floor: Option<u64>,
    /// If the cluster key is lost, restore all that is not encrypted. The cloud gets no files, no user keys, and new secrets.
    #[arg(long, conflicts_with = "cluster_key")]
    skip_encrypted: bool,
    /// With --skip-encrypted: the cluster file whose settings replace the encrypted ones. Default: the built-in `cloud`.
    #[arg(long, value_name = "FILE", requires = "skip_encrypted", conflicts_with = "cluster_key")]
    from: Option<PathBuf>,
    /// Set a key of that file, such as `limits.jobs_max=4`. Repeat it for more.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment, requires = "skip_encrypted", conflicts_with = "cluster_key")]
    set: Vec<(String, String)>,
}

#[derive(Args, Debug)]
struct FirstMachine {
    /// The address or host name at which other machines and clients reach this one.
    #[arg(long)]
    host: String,
    #[command(flatten)]
    machine: Machine,
}

/// What a first machine begins with, apart from its data.
struct Founding {
    shared: Shared,
    /// The sealed key of the certificate authority, unless the cloud gets a new one.
    authority: Option<String>,
    token: FirstToken,
}

impl Found {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let addresses = self.first.prepare()?;
        let plan = load_cloud(&self.from, &self.set, registry)?;
        let (dir, mut shared) = (&self.first.machine.dir, Shared::of_cluster(&plan));
        create_secrets_folder(dir)?;
        seedbed_real::deploy::write_programs(&plan, dir)?;
        for service in shared.services.values_mut() {
            let Some(key) = registry.find(&service.protocol).and_then(|entry| entry.secret()) else {
                continue;
            };
            if !has_parameter(service, key) {
                let secret =
                    kept_secret(&dir.join(if key == CLUSTER_KEY { CLUSTER_KEY_FILE } else { "secret" }))?;
                set_parameter(service, key, Some(Value::Text(secret)));
            }
        }
        let founding = Founding { shared, authority: None, token: FirstToken::Derived };
        self.first.equip(founding, addresses, registry)?;
        print(&self.first.next_steps(registry)?)?;
        self.first.machine.run(registry)
    }
}

impl Restore {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        self.restore(registry)?;
        self.first.machine.run(registry)
    }

    fn restore(&self, registry: &Registry) -> Result<()> {
        let dir = &self.first.machine.dir;
        let mut target = Target::open(dir)?;
        let addresses = self.first.prepare()?;
        let from = self.from.as_deref().unwrap_or(Path::new(BUILT_IN));
        let plan = self.skip_encrypted.then(|| load_cloud(from, &self.set, registry)).transpose()?;
        let substitute = plan.as_ref().map(|plan| {
            Box::new(Substitute { shared: Shared::of_cluster(plan), adds_services: self.from.is_some() })
        });
        let findings = self.source.read(registry, Purpose::Restore(&mut target, substitute))?;
        let settings = findings.settings.as_ref().context("the backup has no settings")?;
        let shared = settings.shared();
        target.place_data(&shared.services, self.version_floor.unwrap_or_default())?;
        for path in LEFTOVERS.iter().map(|name| dir.join(name)) {
            unless_missing(fs::remove_file(&path))
                .with_context(|| format!("cannot remove {}", path.display()))?;
        }
        if let Some(keys) = &settings.cluster_keys {
            write_cluster_keys(&dir.join(CLUSTER_KEY_FILE), keys)?;
        }
        if let Some(plan) = plan.filter(|_| findings.left_out.is_some() && self.from.is_some()) {
            seedbed_real::deploy::write_programs(&plan, dir)?;
        }
        let token = match &settings.token {
            Some(token) => FirstToken::Kept(token.clone()),
            None if findings.about.token == TokenOrigin::Derived && settings.has_secret() => {
                FirstToken::Derived
            }
            None => FirstToken::Random,
        };
        let (restored, details) = match &findings.left_out {
            None => {
                (format!("{} files", findings.files.count), describe_token(&token, &dir.join(TOKEN_FILE)))
            }
            Some(left_out) => ("all that is not encrypted".into(), describe_left_out(left_out, from, dir)),
        };
        let founding = Founding { shared, authority: settings.authority.clone(), token };
        self.first.equip(founding, addresses, registry)?;
        let next_steps = self.first.next_steps(registry)?;
        target.commit()?;
        print(&format!(
            "Restored {restored}, as of {}.\n{}{details}\n{STAY_OFF}\n{next_steps}",
            findings.about.made.escape_debug(),
            remarks(&findings)
        ))?;
        Ok(())
    }
}

fn load_cloud(file: &Path, set: &[(String, String)], registry: &Registry) -> Result<ClusterPlan> {
    let plan = ClusterPlan::load(file, set, registry)?;
    ensure!(!plan.file.service.is_empty(), "{} has no services, so it is not a cloud", file.display());
    Ok(plan)
}

fn describe_left_out(LeftOut { files }: &LeftOut, cluster_file: &Path, dir: &Path) -> String {
    format!(
        "warning: without the cluster key, these are left out:\n\
         - all {files} files, with their shares and unfinished uploads. Buckets and quotas stay.\n\
         - the keys of all users. Users and grants stay: give each a new key with `seedbed user add-key`.\n\
         - the API token. The new one is in {}.\n\
         - the certificate authority, if the cloud had one. Clients need the new ca.pem.\n\
         - the settings. The services have those of the cluster file `{}`.\n\
         Keep the backup: with its cluster key, it can still be restored whole.",
        dir.join(TOKEN_FILE).display(),
        cluster_file.display()
    )
}

fn describe_token(token: &FirstToken, file: &Path) -> String {
    let file = file.display();
    let origin = match token {
        FirstToken::Random => {
            return format!(
                "The cloud has a new API token, in {file}. Users and their keys are as of the backup."
            );
        }
        // Earlier releases did not back up a token that was edited, or that `seedbed up` had drawn.
        FirstToken::Derived => {
            "follows from the secret in the backup, like the first token of `seedbed cloud found`"
        }
        FirstToken::Kept(_) | FirstToken::Fetched(_) => "is the one of the backup's time",
    };
    format!(
        "The API token in {file} {origin}. Users and their keys are as of the backup. Repeat any later withdrawal: see \
         `seedbed cloud new-token`."
    )
}

/// Keys that the file has already stay below the new ones: it may be the last copy of the key of another backup.
fn write_cluster_keys(path: &Path, keys: &str) -> Result<()> {
    let earlier = fs::read_to_string(path).unwrap_or_default();
    let others = earlier.split_whitespace().filter(|key| !keys.split_whitespace().any(|new| new == *key));
    let lines: Vec<&str> = keys.split_whitespace().chain(others).collect();
    Ok(replace(path, (lines.join("\n") + "\n").as_bytes())?)
}

impl FirstMachine {
    fn prepare(&self) -> Result<Addresses> {
        let (file, data) = (self.machine.node_file(), self.machine.dir.join("data"));
        ensure!(!file.exists(), self.machine.exists_already());
        ensure!(!data.exists(), "{} exists already: remove it, or choose another --dir", data.display());
        self.machine.check(&self.host)
    }

    /// Writes the files of the node.
    fn equip(
        &self,
        Founding { shared, authority, token }: Founding,
        addresses: Addresses,
        registry: &Registry,
    ) -> Result<()> {
        let machine = &self.machine;
        let file = shared.first_node(&addresses.peers, kept_key(&machine.dir.join("key"))?.public());
        let protection = match (authority, members_secret(&file)) {
            (Some(sealed), _) => Protection::Authority(sealed),
            (None, Some(secret)) if machine.wants_authority() => {
                Protection::Authority(authority::seal(&authority::generate()?, secret)?)
            }
            (None, _) => Protection::Unsaid,
        };
        replace(&machine.dir.join(FOUNDED), b"")?;
        record_first_versions(&machine.dir, &file, registry)?;
        machine.equip(file, addresses, &protection, token)
    }

    /// Invites further machines, and returns the text for the operator.
    fn next_steps(&self, registry: &Registry) -> Result<String> {
        let machine = &self.machine;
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
                "Keep a copy of {} in a safe place. Without it, no backup can restore files or credentials.\n",
                cluster_key.display()
            );
        }
        Ok(text)
    }
}
