//! What `found`, `join` and `restore` share: the options that describe this machine, and the files of its node.

use std::net::{IpAddr, TcpListener};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_real::commands::{Done, Verdict, print, program, run_node, warn_of_git};
use seedbed_real::deploy::certificates::{
    CA_FILE, CERTIFICATE, CERTIFICATE_KEY, is_signed_by_seedbed, protect,
};
use seedbed_real::deploy::private_files::replace;
use seedbed_real::deploy::{Address, Api, NodeFile, NodePlan};
use seedbed_runner::common::shell::quoted;
use seedbed_runner::registry::Registry;
use seedbed_transport::http::Certificate;

pub(super) use crate::credentials::FirstToken;
use crate::credentials::{Credentials, TOKEN_FILE, install};
use crate::files::{AUTHORITY, NODE_FILE};

pub(super) const FOLDER: &str = "seedbed-cloud";
const NAME_MAX: usize = 63;

#[derive(Args, Debug)]
pub(super) struct Machine {
    /// The name of this node: letters, digits, `-`, `_` and `.`.
    #[arg(long, value_parser = name)]
    pub(super) name: String,
    /// Folder for the keys, the file and the data of the node.
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    pub(super) dir: PathBuf,
    /// Port of the HTTP API. S3 has the next port, and the other nodes connect to the one after that.
    #[arg(long, default_value_t = 7500, value_parser = clap::value_parser!(u16).range(1..=65533))]
    port: u16,
    /// A further host name by which clients reach this machine. Repeat it for more.
    #[arg(long, value_name = "HOST")]
    alias: Vec<String>,
    /// PEM file with your own certificate chain. Default: the cloud signs one itself.
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// PEM file with the private key of that certificate.
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// Serve the API and S3 without TLS, because a proxy or the network encrypts the traffic.
    #[arg(long, conflicts_with = "cert")]
    plain: bool,
    /// Write the files, but do not run the node.
    #[arg(long)]
    only: bool,
}

pub(super) fn name(text: &str) -> Result<String, String> {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if !is_plain || text.len() > NAME_MAX {
        return Err(format!(
            "expected up to {NAME_MAX} letters, digits, `-`, `_` and `.`, beginning with a letter or digit"
        ));
    }
    match text.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok()) {
        true => Err("names such as n3 are the numbers of nodes".into()),
        false => Ok(text.into()),
    }
}

/// Where a node listens.
pub(super) struct Addresses {
    pub(super) api: Address,
    s3: Address,
    pub(super) peers: Address,
}

/// How the cloud protects its API, unless the options of a machine say otherwise.
pub(super) enum Protection {
    /// With this sealed key of its authority.
    Authority(String),
    Plain,
    /// The cloud has no authority. Off loopback, a machine that brings no certificate signs its own.
    Unsaid,
}

impl Machine {
    pub(super) fn node_file(&self) -> PathBuf {
        self.dir.join(NODE_FILE)
    }

    /// The refusal to set up a node in a folder that has one.
    pub(super) fn exists_already(&self) -> String {
        let file = quoted(&self.node_file().to_string_lossy());
        format!(
            "{file} exists already: run that node with `{} node {file}`, or choose another --dir",
            program()
        )
    }

    pub(super) const fn wants_authority(&self) -> bool {
        self.cert.is_none() && !self.plain
    }

    /// Checks all that would keep the node from starting, before anything is written or an invitation is used up.
    pub(super) fn check(&self, host: &str) -> Result<Addresses> {
        let host = if host.parse::<std::net::Ipv6Addr>().is_ok() { format!("[{host}]") } else { host.into() };
        let [api, s3, peers] = [0, 1, 2].map(|offset| Address::new(&host, self.port + offset));
        let addresses = Addresses { api: api?, s3: s3?, peers: peers? };
        let mut ip = IpAddr::from([0; 4]);
        for address in [&addresses.api, &addresses.s3, &addresses.peers] {
            let bound = TcpListener::bind(address.to_string()).and_then(|listener| listener.local_addr());
            ip = bound
                .with_context(|| {
                    format!("cannot listen on {address}: check --host, or choose another --port")
                })?
                .ip();
        }
        ensure!(
            !ip.is_unspecified(),
            "--host is the address at which other machines reach this one, so it cannot be {ip}"
        );
        for alias in &self.alias {
            ensure!(
                Address::new(alias, self.port).is_ok() && !alias.contains(':'),
                "`{alias}` is not a host name"
            );
        }
        if let (Some(cert), Some(key)) = (&self.cert, &self.key) {
            Certificate::load(cert.clone(), key.clone())?;
        }
        Ok(addresses)
    }

    /// Writes the token, the certificate, and last of all the file of the node.
    pub(super) fn equip(
        &self,
        mut file: NodeFile,
        addresses: Addresses,
        protection: &Protection,
        token: FirstToken,
    ) -> Result<()> {
        let write = |name: &str, text: &str| replace(&self.dir.join(name), text.as_bytes());
        let sealed = match protection {
            Protection::Authority(sealed) => Some(sealed.as_str()),
            Protection::Plain | Protection::Unsaid => None,
        };
        let credentials = install(&self.dir, &file, sealed, token)?;
        let has_files =
            file.service.values().any(|service| service.protocol.value == seedbed_core_files::NAME);
        let mut api = Api {
            listen: Some(addresses.api.clone()),
            s3: has_files.then_some(addresses.s3),
            token: Some(TOKEN_FILE.into()),
            hosts: self.alias.iter().cloned().map(Into::into).collect(),
            plain: self.plain || self.cert.is_none() && matches!(protection, Protection::Plain),
            ..Api::default()
        };
        if let Some(sealed) = sealed {
            write(AUTHORITY, credentials.authority.as_deref().unwrap_or(sealed))?;
        }
        if let (Some(cert), Some(key)) = (&self.cert, &self.key) {
            api.cert = Some(absolute(cert)?.into());
            api.key = Some(absolute(key)?.into());
        } else if sealed.is_some() && !self.plain {
            api.cert = Some(String::from(CERTIFICATE).into());
            api.key = Some(String::from(CERTIFICATE_KEY).into());
        }
        file.name = Some(self.name.clone());
        file.api = api;
        if has_cloud_certificate(&self.dir, &file) {
            certify(&self.dir, &file, &credentials)?;
        } else {
            protect(&self.dir, &file.cluster, &mut file.api)?;
        }
        write_env(&self.dir, &file)?;
        Ok(write(NODE_FILE, &format!("# Written by `seedbed cloud`.\n{}", file.document()))?)
    }

    /// Prints the next steps, and runs the node unless the operator does that.
    pub(super) fn run(&self, registry: &Registry) -> Done {
        warn_of_git(&self.dir.join(TOKEN_FILE));
        let shown = |name: &str| quoted(&self.dir.join(name).to_string_lossy()).to_string();
        print(&format!(
            "For the commands of an administrator: . {}\nTo run this node: {} node {}\n",
            shown("env"),
            program(),
            shown(NODE_FILE)
        ))?;
        if self.only { Ok(Verdict::Holds) } else { run_node(self.node_file(), registry) }
    }
}

/// Writes the certificate and the file `env` for the addresses in this plan. Returns false if the node has a certificate of the
/// operator's, which stays as it is.
pub(super) fn recertify(plan: &mut NodePlan) -> Result<bool> {
    if has_cloud_certificate(&plan.home, &plan.file) {
        certify(&plan.home, &plan.file, &Credentials::of_folder(plan)?)?;
    } else {
        protect(&plan.home, &plan.file.cluster, &mut plan.file.api)?;
    }
    write_env(&plan.home, &plan.file)?;
    Ok(is_signed_by_seedbed(&plan.file.api) || plan.file.api.cert.is_none())
}

/// The certificates of operators have absolute paths.
fn has_cloud_certificate(dir: &Path, file: &NodeFile) -> bool {
    file.api.cert.as_ref().is_some_and(|cert| cert.value == CERTIFICATE) && dir.join(AUTHORITY).exists()
}

fn certify(dir: &Path, file: &NodeFile, credentials: &Credentials) -> Result<()> {
    credentials.check_authority()?;
    let authority = credentials.open_authority().context("the cloud has no certificate authority")?;
    let aliases = file.api.hosts.iter().map(|host| host.value.clone());
    let own = file.api.listen.iter().map(|address| address.host().trim_matches(['[', ']']).to_owned());
    let name = file.name.clone().unwrap_or_else(|| format!("n{}", *file.node));
    let certified = authority.certify(&file.cluster, &name, aliases.chain(own).collect())?;
    let own = authority.certificate(&file.cluster)?;
    replace(&dir.join(CA_FILE), credentials.trusted.as_ref().unwrap_or(&own).as_bytes())?;
    replace(&dir.join(CERTIFICATE), certified.certificate.as_bytes())?;
    Ok(replace(&dir.join(CERTIFICATE_KEY), certified.key.as_bytes())?)
}

/// Writes the variables for the commands of an administrator.
fn write_env(dir: &Path, file: &NodeFile) -> Result<()> {
    let Some(address) = &file.api.listen else { return Ok(()) };
    let mut text = format!("export SEEDBED_API={}\n", quoted(&format!("{}://{address}", file.api.scheme())));
    if let Some(token) = &file.api.token {
        text += &format!("export SEEDBED_TOKEN_FILE={}\n", quoted(&absolute(&dir.join(token))?));
    }
    if is_signed_by_seedbed(&file.api) && dir.join(CA_FILE).exists() {
        text += &format!("export SEEDBED_CA_FILE={}\n", quoted(&absolute(&dir.join(CA_FILE))?));
    }
    Ok(replace(&dir.join("env"), text.as_bytes())?)
}

fn absolute(path: &Path) -> Result<String> {
    Ok(std::path::absolute(path)?.to_str().context("the path is not UTF-8")?.to_owned())
}
