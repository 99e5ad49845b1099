//! What `found`, `join` and `restore` share: the options that describe this machine, and the files of its node.

use std::net::{IpAddr, TcpListener};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use seedbed_real::commands::{Done, Verdict, print, program, run_node};
use seedbed_real::deploy::private_files::{kept_secret, replace};
use seedbed_real::deploy::{Address, Api, NodeFile};
use seedbed_runner::run::{Registry, quoted};
use seedbed_runtime::http::Certificate;

use super::authority::Authority;
use crate::files::{AUTHORITY, NODE_FILE, members_secret};

pub(super) const FOLDER: &str = "seedbed-cloud";
const NAME_MAX: usize = 63;

#[derive(Args, Debug)]
pub(super) struct Machine {
    /// What people call this node: letters, digits, `-`, `_` and `.`.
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
    /// Each machine brings its own certificate, unless it listens on loopback.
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
    pub(super) fn check(&self, host: &str, protection: &Protection) -> Result<Addresses> {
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
        match (&self.cert, &self.key, protection) {
            (Some(cert), Some(key), _) => drop(Certificate::load(cert.clone(), key.clone())?),
            (.., Protection::Unsaid) if !self.plain && !ip.is_loopback() => {
                bail!("this cloud signs no certificates: name one with --cert and --key, or add --plain")
            }
            _ => {}
        }
        Ok(addresses)
    }

    /// Writes the token, the certificate, and last of all the file of the node.
    pub(super) fn equip(
        &self,
        mut file: NodeFile,
        addresses: Addresses,
        protection: &Protection,
    ) -> Result<()> {
        let write = |name: &str, text: &str| replace(&self.dir.join(name), text.as_bytes());
        let secret = members_secret(&file).map(str::to_owned);
        // Each member has the secret anyway. So all machines can have the same token, and a command can try one after another.
        match &secret {
            Some(secret) => write(
                "token",
                &format!(
                    "{}\n",
                    blake3::Hash::from(blake3::derive_key("seedbed API token 1", secret.as_bytes()))
                ),
            )?,
            None => drop(kept_secret(&self.dir.join("token"))?),
        }
        let has_files =
            file.service.values().any(|service| service.protocol.value == seedbed_core_files::NAME);
        let mut api = Api {
            listen: Some(addresses.api.clone()),
            s3: has_files.then_some(addresses.s3),
            token: Some("token".into()),
            hosts: self.alias.iter().cloned().map(Into::into).collect(),
            plain: self.plain || self.cert.is_none() && matches!(protection, Protection::Plain),
            ..Api::default()
        };
        let absolute = |path: &Path| {
            anyhow::Ok(std::path::absolute(path)?.to_str().context("the path is not UTF-8")?.to_owned())
        };
        let mut variables =
            format!("export SEEDBED_TOKEN_FILE={}\n", quoted(&absolute(&self.dir.join("token"))?));
        if let Protection::Authority(sealed) = protection {
            write(AUTHORITY, sealed)?;
        }
        if let (Some(cert), Some(key)) = (&self.cert, &self.key) {
            (api.cert, api.key) = (Some(absolute(cert)?.into()), Some(absolute(key)?.into()));
        } else if let (Protection::Authority(sealed), Some(secret), false) = (protection, &secret, self.plain)
        {
            let hosts = self
                .alias
                .iter()
                .cloned()
                .chain([addresses.api.host().trim_matches(['[', ']']).into()])
                .collect();
            let certified = Authority::open(sealed, secret)?.certify(&file.cluster, &self.name, hosts)?;
            write("ca.pem", &certified.authority)?;
            write("cert.pem", &certified.certificate)?;
            write("cert.key", &certified.key)?;
            (api.cert, api.key) =
                (Some(String::from("cert.pem").into()), Some(String::from("cert.key").into()));
            variables +=
                &format!("export SEEDBED_CA_FILE={}\n", quoted(&absolute(&self.dir.join("ca.pem"))?));
        }
        write(
            "env",
            &format!(
                "export SEEDBED_API={}\n{variables}",
                quoted(&format!("{}://{}", api.scheme(), addresses.api))
            ),
        )?;
        (file.name, file.api) = (Some(self.name.clone()), api);
        Ok(write(NODE_FILE, &format!("# Written by `seedbed cloud`.\n{}", file.document()))?)
    }

    /// Says how to go on, and runs the node unless the operator does that.
    pub(super) fn run(&self, registry: &Registry) -> Done {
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
