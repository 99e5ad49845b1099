//! The folders of the nodes of one run, with fresh keys, a fresh token and a fresh certificate.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustls::pki_types::CertificateDer;
use seedbed_contract::Duration;
use seedbed_runner::batch::Job;
use seedbed_runner::common::scratch::{create_temporary_folder, remove_while_in_use};
use seedbed_runner::experiment::Experiment;
use seedbed_runner::plan::Plan;
use seedbed_runner::registry::refuse::CORES_MAX;
use serde::{Deserialize, Serialize};

use crate::deploy::placement::MachinesFile;
use crate::deploy::private_files::{hide_from_git, kept_key, kept_secret};
use crate::deploy::{Api, Limits, Member, NodeFile};

// The command sends these files,
pub(super) const NODE_FILE: &str = "NODE.toml";
pub(super) const RUN: &str = "run";
const KEY: &str = "key";
const TOKEN: &str = "token";
const CERTIFICATE: &str = "api-cert.pem";
const CERTIFICATE_KEY: &str = "api-key.pem";
// and the node writes these.
pub(super) const PREPARED: &str = "prepared";
pub(super) const ENDING: &str = "ending";
pub(super) const RECORDING: &str = "recording";
pub(super) const LOG: &str = "log";

/// The names and contents of the files of one node.
pub(super) type Files = Vec<(String, Vec<u8>)>;

/// The content of the file [`RUN`].
#[derive(Deserialize, Serialize)]
pub(super) struct Run {
    /// The scenario with all its files.
    pub(super) experiment: Vec<u8>,
    pub(super) point: usize,
    pub(super) seed: u64,
}

/// What the command needs to use the APIs.
pub(super) struct Access {
    pub(super) token: String,
    /// The only certificate that it accepts.
    pub(super) certificate: CertificateDer<'static>,
    /// No client waits longer for a reply. It is zero without clients.
    pub(super) timeout: std::time::Duration,
}

/// A new folder that only its owner can enter. It is removed with all that it holds.
pub(super) struct PrivateFolder(PathBuf);

impl PrivateFolder {
    pub(super) fn create_in(parent: &Path) -> Result<Self> {
        let path = create_temporary_folder(parent, "seedbed-run-").with_context(|| {
            format!("cannot create a folder in {}: set TMPDIR to a writable folder", parent.display())
        })?;
        let folder = Self(path);
        // It gets keys, and TMPDIR may lie in a repository.
        hide_from_git(folder.path())?;
        Ok(folder)
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for PrivateFolder {
    fn drop(&mut self) {
        if fs::remove_dir_all(&self.0).is_err() {
            remove_while_in_use(&self.0);
        }
    }
}

/// The files of each node of a run. The keys are drawn in the folder `private`.
pub(super) fn for_run(
    machines: &MachinesFile,
    experiment: &Experiment,
    job: Job,
    plan: &Plan,
    private: &Path,
) -> Result<(Vec<Files>, Access)> {
    let placements = &machines.placements[..plan.setup.nodes as usize];
    let token = kept_secret(&private.join(TOKEN))?;
    let hosts = placements.iter().map(|placement| placement.api.host().trim_matches(['[', ']']).to_owned());
    // It is valid from 1975 to 4096, so wrong clocks do no harm.
    let rcgen::CertifiedKey { cert, signing_key } =
        rcgen::generate_simple_self_signed(hosts.collect::<Vec<_>>())?;
    let run = postcard::to_vec(&Run { experiment: experiment.pack(), point: job.point, seed: job.seed })?;
    let key_path = |index: u32| private.join(format!("{KEY}-{index}"));
    let mut members = Vec::new();
    for (index, placement) in (0..).zip(placements) {
        let keys = vec![kept_key(&key_path(index))?.public().to_string().into()];
        members.push(Member { index: index.into(), address: placement.address.clone(), keys, voter: true });
    }
    let timeout = plan.clients.iter().map(|clients| clients.timeout).fold(Duration::ZERO, Ord::max);
    // As in the simulator, a pause breaks no connection, and nobody gives up a job. The cluster file may say otherwise.
    let usual = crate::engine::limits(plan.setup.nodes);
    let limits = if machines.file.limits == Limits::default() { &usual } else { &machines.file.limits };
    let mut folders = Vec::new();
    for (index, placement) in (0..).zip(placements) {
        let cores = plan.setup.cpus.get(index as usize).or(plan.setup.cpus.last()).map_or(1, |cpu| cpu.cores);
        let file = NodeFile {
            protocol: plan.protocol.clone().into(),
            key: KEY.into(),
            api: Api {
                listen: Some(placement.api_listen.clone()),
                token: Some(TOKEN.into()),
                hosts: vec![placement.api.host().to_owned().into()],
                cert: Some(String::from(CERTIFICATE).into()),
                key: Some(String::from(CERTIFICATE_KEY).into()),
                ..Api::default()
            },
            limits: Limits {
                command: timeout.max(Duration::from_secs(1)),
                jobs_max: cores.min(CORES_MAX) as _,
                ..limits.clone()
            },
            record: Some(RECORDING.into()),
            faults: true,
            log: machines.file.log,
            ..NodeFile::new("scenario", index, placement.listen.clone(), members.clone())
        };
        let files = [
            (NODE_FILE, file.document().into_bytes()),
            (RUN, run.clone()),
            (KEY, fs::read(key_path(index))?),
            (TOKEN, token.clone().into_bytes()),
            (CERTIFICATE, cert.pem().into_bytes()),
            (CERTIFICATE_KEY, signing_key.serialize_pem().into_bytes()),
        ];
        folders.push(files.map(|(name, content)| (name.to_owned(), content)).into());
    }
    Ok((folders, Access { token, certificate: cert.into(), timeout: timeout.into() }))
}
