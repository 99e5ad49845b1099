//! Nodes copy the audit log and the names of the members from each other, so that both outlive any one machine.

use std::iter::{repeat, repeat_n};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::future::join_all;
use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_real::deploy::private_files::replace;
use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::http::{AuditRecord, Problem};
use seedbed_transport::identity::Statement;
use seedbed_transport::spool::Spool;
use serde::{Deserialize, Serialize};

use super::audit::Lengths;
use super::peers::GLANCE;
use super::routes::GOSSIP;
use super::{CloudNode, failed};
use crate::credentials::Generation;

/// The time between two rounds.
const EVERY: Duration = Duration::from_secs(5);
/// The first rounds come sooner, because a node that has just joined knows nothing.
const AT_START: Duration = Duration::from_millis(500);
const ROUNDS_AT_START: usize = 4;

/// What a node has.
#[derive(Deserialize, Serialize)]
pub(super) struct Offer {
    names: OrderedMap<NodeId, String>,
    audit: Lengths,
    /// Of its credentials.
    generation: Generation,
}

/// The names of all nodes that this one has heard of. An operator needs the name of a dead node most.
pub(super) struct Names {
    /// The contents for the file, whose disk may hang.
    spool: Spool<Vec<u8>>,
    known: Mutex<OrderedMap<NodeId, String>>,
}

impl Names {
    /// The other nodes tell again whatever a damaged file had.
    pub(super) fn open(path: PathBuf) -> std::io::Result<Self> {
        let known = std::fs::read(&path).ok().and_then(|text| serde_json::from_slice(&text).ok());
        // Without the file, a dead node shows by its number after a restart.
        let save = move |contents: Vec<Vec<u8>>| {
            if let Some(Err(error)) = contents.last().map(|content| replace(&path, content)) {
                note_background_error(format!("cannot save the names of the members: {error}"));
            }
        };
        Ok(Self { spool: Spool::start("names", save)?, known: Mutex::new(known.unwrap_or_default()) })
    }

    fn known(&self) -> MutexGuard<'_, OrderedMap<NodeId, String>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn of(&self, node: NodeId) -> String {
        self.known().get(&node).cloned().unwrap_or_else(|| node.to_string())
    }

    fn change(&self, change: impl FnOnce(&mut OrderedMap<NodeId, String>)) {
        let mut known = self.known();
        let before = known.clone();
        change(&mut known);
        if *known != before {
            let content = serde_json::to_vec(&*known).unwrap_or_default();
            let bytes = content.len();
            let _ = self.spool.push(content, bytes);
            self.spool.flush();
        }
    }
}

impl CloudNode {
    /// Takes the names that the nodes give themselves.
    pub(super) fn learn_names(&self) {
        let summaries = self.inside.node().cluster();
        let named = summaries
            .iter()
            .filter_map(|it| Some((NodeId(it["node"].as_u64()? as u32), it["name"].as_str()?.into())));
        self.names.change(|known| known.extend(named));
    }

    pub(super) fn offer(&self) -> Result<Offer, Problem> {
        self.learn_names();
        let names = self.names.known().clone();
        Ok(Offer {
            names,
            audit: self.audit.lengths().map_err(failed)?,
            generation: self.credentials.generation(),
        })
    }

    /// Copies what another node has, and this one lacks.
    pub(super) async fn gossip_with(&self, peer: NodeId) -> Result<(), Problem> {
        let offer: Offer = self.get(peer, GOSSIP, GLANCE).await?;
        if offer.generation != self.credentials.generation() {
            self.sync_credentials_with(peer).await;
        }
        self.names.change(|known| {
            offer.names.into_iter().for_each(|(node, name)| _ = known.entry(node).or_insert(name))
        });
        let turn = Arc::new(Arc::clone(&self.audit.copying).lock_owned().await);
        for (file, mut lacking) in self.audit.lacking(offer.audit).map_err(failed)? {
            while !lacking.is_empty() {
                let bytes = self.get_bytes(peer, &format!("{GOSSIP}/{file}?from={}", lacking.start)).await?;
                if bytes.is_empty() {
                    break;
                }
                lacking.start += bytes.len() as u64;
                let (audit, file, turn) = (Arc::clone(&self.audit), file.clone(), Arc::clone(&turn));
                // The disk may hang. If this task is cancelled meanwhile, the next one must still wait for the write.
                let extend = move || {
                    let _turn = turn;
                    audit.extend(&file, &bytes)
                };
                tokio::task::spawn_blocking(extend).await.map_err(failed)?.map_err(failed)?;
            }
        }
        Ok(())
    }

    /// One round with all nodes that this one can reach. The next round repeats what fails.
    pub(crate) async fn gossip(&self) {
        self.learn_names();
        join_all(self.connected().into_iter().map(|peer| self.gossip_with(peer))).await;
    }
}

pub(super) async fn run(node: Arc<CloudNode>) {
    for pause in repeat_n(AT_START, ROUNDS_AT_START).chain(repeat(EVERY)) {
        tokio::time::sleep(pause).await;
        node.gossip().await;
        // A disk may have room again. The keeper logs a failure.
        let _ = node.credentials.save().await;
        let tidying = Arc::clone(&node);
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || tidying.audit.tidy()).await {
            node.site.warn(&format!("cannot sync the audit log: {error}"));
        }
    }
}

/// Records each machine that joins through this node. That is not a request to its API.
pub(super) async fn record_admissions(node: Arc<CloudNode>) {
    let roster_service = &node.site.roster_service;
    let (mut changes, mut seen) = (roster_service.roster().changes(), roster_service.statements().len());
    loop {
        changes.next().await;
        let statements = roster_service.statements();
        for signed in statements.iter().skip(seen).filter(|signed| signed.by == roster_service.key().public())
        {
            if let Statement::Admission { node: joined, address, .. } = &signed.statement {
                let action = format!("JOIN {joined} from {address}");
                node.record(AuditRecord {
                    user: None,
                    action,
                    detail: String::new(),
                    status: StatusCode::OK,
                });
            }
        }
        seen = statements.len();
    }
}
