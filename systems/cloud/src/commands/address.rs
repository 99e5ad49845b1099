//! `seedbed cloud address`: a stopped machine gets a new address, or learns those of others.

use std::net::{Ipv6Addr, TcpListener};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_real::commands::{Done, Verdict, print, program};
use seedbed_real::deploy::private_files::{make_folder, replace};
use seedbed_real::deploy::{Address, NodeFile, NodePlan};
use seedbed_runner::common::shell::quoted;
use seedbed_runner::registry::Registry;
use seedbed_transport::http::Certificate;
use seedbed_transport::identity::{ADDRESS_MAX, AddressBook, Member};

use super::machine::{FOLDER, recertify};
use crate::files::NODE_FILE;

/// How far the ports for S3 and for the other nodes lie above `--port`.
const S3_OFFSET: u16 = 1;
const PEERS_OFFSET: u16 = 2;
const PORT_MAX: u16 = u16::MAX - PEERS_OFFSET;

/// Give this machine a new address. Stop its node first.
///
/// The command rewrites NODE.toml, env and the certificate. At its next start, the node tells the other members. If they have all
/// moved, too, choose one machine, and name its new address with --peer on each of the others.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed cloud address --host 10.1.0.1
  seedbed cloud address --host 10.1.0.2 --peer alpha=10.1.0.1")]
pub(super) struct NewAddress {
    /// Folder of this machine's node.
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    dir: PathBuf,
    /// The address or host name at which other machines and clients reach this one. Default: as before.
    #[arg(long)]
    host: Option<String>,
    /// Port of the HTTP API. S3 has the next port, and the other nodes connect to the one after that. Default: as before.
    #[arg(long, value_parser = port)]
    port: Option<u16>,
    /// The new address of another machine, with its --port if that has changed. Repeat it for more.
    #[arg(long, value_name = "NAME=HOST[:PORT]", value_parser = Peer::parse)]
    peer: Vec<Peer>,
    /// PEM file with your own certificate chain for the new address.
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// PEM file with the private key of that certificate.
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
}

#[derive(Clone, Debug)]
struct Peer {
    name: String,
    host: String,
    /// The port of its API.
    port: Option<u16>,
}

fn port(text: &str) -> Result<u16, String> {
    let port = text.parse().ok().filter(|port| (1..=PORT_MAX).contains(port));
    port.ok_or_else(|| format!("expected a port from 1 to {PORT_MAX}"))
}

fn address(host: &str, port: u16) -> Result<Address> {
    let host = if host.parse::<Ipv6Addr>().is_ok() { format!("[{host}]") } else { host.into() };
    let address = Address::new(&host, port)?;
    ensure!(address.to_string().len() <= ADDRESS_MAX, "an address has at most {ADDRESS_MAX} bytes");
    Ok(address)
}

impl Peer {
    fn parse(text: &str) -> Result<Self, String> {
        let (name, place) = text.split_once('=').ok_or("expected NAME=HOST or NAME=HOST:PORT")?;
        let is_ipv6_host = place.ends_with(']') || place.parse::<Ipv6Addr>().is_ok();
        Ok(match place.rsplit_once(':') {
            Some((host, number)) if !is_ipv6_host => {
                Self { name: name.into(), host: host.into(), port: Some(port(number)?) }
            }
            _ => Self { name: name.into(), host: place.into(), port: None },
        })
    }

    /// The member with this name or number.
    fn find<'a>(&self, others: &'a [Member], names: &OrderedMap<NodeId, String>) -> Result<&'a Member> {
        let is_meant = |member: &&Member| {
            names.get(&member.node) == Some(&self.name) || member.node.to_string() == self.name
        };
        let found: Vec<&Member> = others.iter().filter(is_meant).collect();
        let describe = |member: &Member| match names.get(&member.node) {
            Some(name) => format!("{} ({})", name.escape_debug(), member.node),
            None => member.node.to_string(),
        };
        let known = others.iter().map(describe).collect::<Vec<_>>().join(", ");
        match found[..] {
            [member] => Ok(member),
            [] if others.is_empty() => {
                bail!("this node knows no other machine: name this one with --peer on another machine")
            }
            [] => bail!("this node knows no other machine {:?}: it knows {known}", self.name),
            _ => bail!(
                "several machines have the name {:?}, so use a number: this node knows {known}",
                self.name
            ),
        }
    }
}

impl NewAddress {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let path = self.dir.join(NODE_FILE);
        let mut plan = NodePlan::load(&path, registry)?;
        let name = check_node(&plan)?;
        check_owner(&path)?;
        let data = plan.path(&plan.file.data);
        let mut book = AddressBook::open(&data)?;
        self.note_peers(&plan, &mut book)?;
        self.take_certificate(&mut plan.file)?;
        let is_moving = self.host.is_some() || self.port.is_some();
        if is_moving {
            self.relocate(&mut plan.file)?;
            book.announce(NodeId(*plan.file.node), &plan.file.listen.to_string());
        }

        // NODE.toml comes last. Until then, a node that starts still has its old address, and announces that again.
        let is_signed = recertify(&mut plan)?;
        make_folder(&data)?;
        book.save()?;
        let text = plan.file.document();
        replace(&path, format!("# Written by `seedbed cloud`.\n{text}").as_bytes())?;

        let api = &plan.file.api;
        let mut text = String::new();
        if let Some(listen) = &api.listen {
            text += &format!("{name} is at {}://{listen}.\n", api.scheme());
        }
        if is_moving {
            text += "At its next start, it tells the other machines. Give your clients the new address. If this folder is a \
                     copy, it takes the place of the original, which must stay off.\n";
        }
        print(&format!("{text}To run this node: {} node {}\n", program(), quoted(&path.to_string_lossy())))?;
        if self.host.is_some() && api.cert.is_some() && !is_signed && self.cert.is_none() {
            eprintln!(
                "warning: the node keeps your own certificate. If that lacks the new host, repeat this with --cert and --key"
            );
        }
        Ok(Verdict::Holds)
    }

    fn note_peers(&self, plan: &NodePlan, book: &mut AddressBook) -> Result<()> {
        let mut others = plan.stored_roster()?.members();
        others.retain(|member| member.node.0 != *plan.file.node && !member.keys.is_empty());
        // Without the names, machines still have their numbers.
        let names = std::fs::read(plan.path(&plan.file.data).join("names.json")).unwrap_or_default();
        let names = serde_json::from_slice(&names).unwrap_or_default();
        for peer in &self.peer {
            let member = peer.find(&others, &names)?;
            let port = match peer.port {
                Some(port) => port + PEERS_OFFSET,
                None => book.address_of(member.node).unwrap_or(&member.address).parse::<Address>()?.port(),
            };
            book.hint(member.node, &address(&peer.host, port)?.to_string());
        }
        Ok(())
    }

    fn take_certificate(&self, file: &mut NodeFile) -> Result<()> {
        let (Some(cert), Some(key)) = (&self.cert, &self.key) else { return Ok(()) };
        Certificate::load(cert.clone(), key.clone())?;
        let absolute = |path: &Path| {
            anyhow::Ok(std::path::absolute(path)?.to_str().context("the path is not UTF-8")?.to_owned())
        };
        file.api.cert = Some(absolute(cert)?.into());
        file.api.key = Some(absolute(key)?.into());
        file.api.plain = false;
        Ok(())
    }

    /// Changes the addresses in the file, if the node can listen at the new ones.
    fn relocate(&self, file: &mut NodeFile) -> Result<()> {
        let me = *file.node;
        let own =
            file.member.iter_mut().find(|member| *member.index == me).context("the node is not a member")?;
        let host = self.host.clone().unwrap_or_else(|| own.address.host().into());
        let moved = |before: &Address, offset: u16| {
            let new = address(&host, self.port.map_or(before.port(), |port| port + offset))?;
            let bound = TcpListener::bind(new.to_string()).and_then(|listener| listener.local_addr());
            let ip = bound
                .with_context(|| format!("cannot listen on {new}: check --host, or choose another --port"))?
                .ip();
            ensure!(
                !ip.is_unspecified(),
                "--host is the address at which other machines reach this one, so it cannot be {ip}"
            );
            Ok(new)
        };
        file.api.listen = file.api.listen.as_ref().map(|api| moved(api, 0)).transpose()?;
        file.api.s3 = file.api.s3.as_ref().map(|s3| moved(s3, S3_OFFSET)).transpose()?;
        file.listen = moved(&file.listen, PEERS_OFFSET)?;
        own.address = file.listen.clone();
        Ok(())
    }
}

/// Only the user who writes the new files can read them, so a command of root would lock the node of a service out.
fn check_owner(node_file: &Path) -> Result<()> {
    let owner = std::fs::metadata(node_file)?.uid();
    ensure!(
        owner == rustix::process::geteuid().as_raw(),
        "{} belongs to another user, whose node could not read the new files: run this command as that user, for example \
         with `sudo -u '#{owner}'`",
        node_file.display()
    );
    Ok(())
}

/// Returns the name of the node, if the command can change it.
fn check_node(plan: &NodePlan) -> Result<String> {
    ensure!(
        !plan.file.service.is_empty(),
        "this node is not one of a cloud: change `listen` and the `address` of its own [[member]] in its NODE.toml, and start it. It \
         then dials the other nodes"
    );
    let name = plan.file.name.clone().context(
        "`seedbed cloud` has not set this node up. For a node of `seedbed up`, change `host` and `port` in the file of the \
         cluster. After an interrupted `join`, repeat that with the new address",
    )?;
    ensure!(!plan.is_running(), "the node is running: stop it first");
    let own = plan.stored_roster()?.member(NodeId(*plan.file.node));
    ensure!(
        own.is_some_and(|own| !own.keys.is_empty()),
        "this node is retired: let its machine join again, with a new folder"
    );
    Ok(name)
}
