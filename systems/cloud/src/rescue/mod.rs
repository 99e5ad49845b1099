//! Makes the backup of a whole cloud from the folders of stopped machines, and changes none of them.
//!
//! It needs no majority. Each service takes the best that any folder has, so one backup may combine the keys of one machine with
//! the catalogue of another and the chunks of a third. What is known to be missing becomes a warning of the backup, and what
//! may be missing becomes a note.

mod age;
mod blobs;
pub(crate) mod documents;
mod folder;
mod identity;
mod newest_log;

use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use seedbed_contract::settings::Value;
use seedbed_core_files::{self as files, CLUSTER_KEY};
use seedbed_real::deploy::NodeFile;
use seedbed_runner::registry::Registry;

use self::blobs::{AuditFiles, Chunks, Modules};
use self::folder::{Folder, Source};
use crate::backup::{About, Part, Writer};
use crate::credentials::{Credentials, random_secret};
use crate::files::{DOCUMENTS, SCHEDULER, members_secret, parameter, service_with, set_parameter};
use crate::logs::{NO_HOOK, Pages, log_of};

const NO_CREDENTIALS: &str = "the latest credentials cannot be read, so the restored cloud gets a new secret and a new \
                              certificate authority: all users need new keys, and clients the new ca.pem";

/// The folders of a rescue. Their nodes cannot start while this exists.
pub(crate) struct Inputs {
    /// The one that was written last comes first.
    folders: Vec<Folder>,
}

/// One service of the cloud, with the folders that run it.
struct ServiceInputs<'a> {
    name: &'a str,
    protocol: &'a str,
    sources: Vec<Source<'a>>,
    inputs: &'a Inputs,
    registry: &'a Registry,
}

/// What a backup holds of a service.
enum State {
    Log(Pages),
    /// Encoded records.
    Documents(Vec<Vec<u8>>),
}

/// All that a rescue has settled before its first byte.
pub(crate) struct Plan {
    about: About,
    file: NodeFile,
    credentials: Credentials,
    /// In the order of the services in `about`.
    states: Vec<State>,
    modules: Modules,
    audit: AuditFiles,
    chunks: Chunks,
}

impl Inputs {
    /// Locks the folders, and checks that they are of one cloud.
    pub(crate) fn open(paths: &[PathBuf], registry: &Registry) -> Result<Self> {
        let mut folders = Folder::open_all(paths, registry)?;
        identity::check_one_cloud(&folders)?;
        folders.sort_by_cached_key(|folder| std::cmp::Reverse(folder.modified()));
        Ok(Self { folders })
    }

    /// The folders that hold data of the nodes. Links and the key `data` may lead out of those that the operator has named.
    pub(crate) fn places(&self) -> impl Iterator<Item = &Path> {
        self.folders.iter().flat_map(Folder::places)
    }

    pub(crate) fn plan(&self, with_cluster_key: bool, registry: &Registry) -> Result<Plan> {
        let file = self.settings();
        let mut notes = Vec::new();
        let mut warnings = Vec::new();
        let credentials = match self.credentials(&mut notes) {
            Some(credentials) => credentials,
            None => {
                warnings.push(NO_CREDENTIALS.to_owned());
                // The secret in the settings may have been withdrawn.
                let secret = members_secret(&file).map(|_| random_secret()).transpose()?;
                Credentials { secret, ..Credentials::default() }
            }
        };
        let mut about = About::new(&file, &credentials, with_cluster_key);
        about.rescued = true;
        about.notes.extend(notes);
        about.warnings.extend(warnings);
        if let Some(time) = self.folders[0].modified() {
            about.made = humantime::format_rfc3339_seconds(time).to_string();
        }
        let mut states = Vec::new();
        let mut modules = Modules::default();
        let mut chunks = Chunks::default();
        for (name, service) in file.service.iter() {
            let protocol = service.protocol.value.as_str();
            let sources = self.folders.iter().filter_map(|folder| folder.source(name, protocol)).collect();
            let service = ServiceInputs { name, protocol, sources, inputs: self, registry };
            let Some(state) = service.state(&mut about, &mut chunks)? else { continue };
            if protocol == SCHEDULER {
                modules = Modules::find(&service.sources, &mut about);
            }
            let at = if let State::Log(pages) = &state { Some(pages.at) } else { None };
            // A state has a source, and the settings come from the first one.
            let policies = service.sources[0].folder.plan.agreed_policies(name).to_vec();
            about.services.push(Part { name: name.clone(), protocol: protocol.into(), at, policies });
            states.push(state);
        }
        ensure!(
            !states.is_empty(),
            "the folders hold nothing to rescue:\n{}",
            [about.notes, about.warnings].concat().join("\n")
        );
        let audit = AuditFiles::find(&self.folders, &mut about);
        Ok(Plan { about, file, credentials, states, modules, audit, chunks })
    }

    /// The file of the newest folder, with the services and cluster keys of all.
    fn settings(&self) -> NodeFile {
        let mut file = self.folders[0].plan.file.clone();
        let mut keys: Vec<&str> = Vec::new();
        for folder in &self.folders {
            for (name, service) in folder.plan.file.service.iter() {
                if !file.service.contains_key(name) {
                    file.service.insert(name.clone(), service.clone());
                }
            }
            for key in
                parameter(&folder.plan.file, files::NAME, CLUSTER_KEY).unwrap_or_default().split_whitespace()
            {
                if !keys.contains(&key) {
                    keys.push(key);
                }
            }
        }
        if let Some(service) = service_with(&mut file.service, files::NAME) {
            set_parameter(service, CLUSTER_KEY, Some(Value::Text(keys.join(" "))));
        }
        file
    }

    /// The newest credentials, without the API token: all folders may have missed its withdrawal.
    fn credentials(&self, notes: &mut Vec<String>) -> Option<Credentials> {
        let mut found = Vec::new();
        let mut intact = Vec::new();
        let mut damaged = Vec::new();
        for folder in &self.folders {
            match Credentials::of_intact_folder(&folder.plan) {
                Ok(credentials) => {
                    found.push(credentials);
                    intact.push(&folder.plan);
                }
                Err(error) => {
                    notes.push(format!("the credentials of {folder} cannot be read: {error:#}"));
                    damaged.push(&folder.plan);
                }
            }
        }
        // An older folder, such as that of a retired machine, would bring back a withdrawn secret.
        if !damaged.iter().all(|other| intact.iter().any(|plan| Credentials::is_as_recent(plan, other))) {
            return None;
        }
        // Of equal ones, the last wins, which is that of the newest folder.
        let newest = found.into_iter().rev().max_by_key(|it| (it.generation, it.authority.is_some()));
        newest.map(|newest| Credentials { token: None, ..newest })
    }
}

impl ServiceInputs<'_> {
    /// None if the backup must do without the service. A warning says so.
    fn state(&self, about: &mut About, chunks: &mut Chunks) -> Result<Option<State>> {
        let name = self.name;
        let state = if self.protocol == DOCUMENTS {
            documents::rescue(self, about)?.map(State::Documents)
        } else if let Some(log) = log_of(self.registry, self.protocol) {
            newest_log::rescue(self, log, about, chunks)?.map(State::Log)
        } else {
            about.warnings.push(format!("it lacks the service `{name}`, {NO_HOOK}"));
            return Ok(None);
        };
        if state.is_none() {
            about.warnings.push(format!(
                "no folder has readable data of `{name}`, so a restore starts that service empty: add the folder of a voter"
            ));
        }
        Ok(state)
    }
}

impl Plan {
    pub(crate) const fn lacks_cluster_key(&self) -> bool {
        self.about.needs_cluster_key && !self.about.has_cluster_key
    }

    /// Writes the backup. If that fails, the backup lacks its end, so no check accepts it.
    pub(crate) fn write(self, inputs: &Inputs, out: impl Write) -> Result<()> {
        let mut archive = Writer::begin(out, &self.about)?;
        match self.write_entries(inputs, &mut archive) {
            Ok(()) => Ok(archive.finish()?),
            Err(error) => Ok(archive.abort(&format!("{error:#}"))?),
        }
    }

    fn write_entries(self, inputs: &Inputs, archive: &mut Writer<impl Write>) -> Result<()> {
        archive.settings(&self.about, &self.file, &self.credentials)?;
        debug_assert_eq!(self.about.services.len(), self.states.len());
        for (part, state) in self.about.services.iter().zip(self.states) {
            match state {
                State::Log(log) => archive.pages(&part.name, log.pages)?,
                State::Documents(records) => archive.documents(&part.name, records)?,
            }
        }
        self.modules.write(archive)?;
        self.audit.write(archive)?;
        self.chunks.write(archive)?;
        inputs.folders.iter().try_for_each(Folder::check_unused)
    }
}
