//! The part of a cloud's node that concerns all its services and all other nodes.

pub(crate) mod audit;
mod draining;
mod founder;
mod gossip;
pub(crate) mod members;
mod old_disk;
pub(crate) mod overview;
mod pacing;
pub(crate) mod peers;
mod room;
pub(crate) mod routes;
pub(crate) mod settling;
mod steps;
mod storage;
mod succession;
pub(crate) mod verdict;
mod votes;

use std::path::PathBuf;
use std::sync::Arc;

use axum::http::StatusCode;
use seedbed_contract::NodeId;
use seedbed_real::deploy::{CloudExtension, NodePlan, Site};
use seedbed_system_files::health::{Machine, describe_machines};
use seedbed_transport::http::clocks::Clocks;
use seedbed_transport::http::{AuditRecord, Extension, Inside, Problem};
use seedbed_transport::spool::Spool;

use self::audit::AuditLog;
use self::gossip::Names;
use self::overview::LastOverview;
use crate::backup;
use crate::credentials::{self, Keeper};
use crate::files::AUDIT;

/// A running node of a cloud.
pub(crate) struct CloudNode {
    pub(crate) site: Site,
    pub(crate) inside: Inside,
    pub(crate) audit: Arc<AuditLog>,
    /// The records on their way to the audit log, whose disk may hang.
    audit_spool: Spool<audit::Line>,
    pub(crate) credentials: Keeper,
    names: Names,
    last_overview: LastOverview,
    /// Held by the backup that runs.
    pub(crate) backup_turn: Arc<tokio::sync::Mutex<()>>,
    /// Held while the node copies modules from the others.
    gathering_turn: Arc<tokio::sync::Mutex<()>>,
}

pub(crate) struct Extender;

impl CloudExtension for Extender {
    fn check(&self, plan: &NodePlan) -> Result<(), String> {
        backup::check_finished(plan)?;
        credentials::check(plan)
    }

    fn lost_services(&self, plan: &NodePlan) -> Result<Vec<String>, String> {
        founder::lost_services(plan)
    }

    fn attach(&self, site: &Site, inside: &Inside) -> Result<Extension, String> {
        founder::note_services(&site.plan)?;
        let data = site.plan.path(&site.plan.file.data);
        let audit = AuditLog::open(data.join(AUDIT), site.roster_service.node());
        let audit = Arc::new(audit.map_err(|error| format!("cannot open the audit log: {error}"))?);
        let no_thread = |error| format!("cannot start a thread: {error}");
        let node = Arc::new(CloudNode {
            site: site.clone(),
            inside: inside.clone(),
            audit_spool: spool_audit(Arc::clone(&audit), site.clone()).map_err(no_thread)?,
            audit,
            credentials: Keeper::open(site, inside)?,
            names: Names::open(data.join("names.json")).map_err(no_thread)?,
            last_overview: LastOverview::default(),
            backup_turn: Arc::default(),
            gathering_turn: Arc::default(),
        });
        let weak = Arc::downgrade(&node);
        describe_machines(move |number| match weak.upgrade() {
            Some(node) => node.machine(number),
            None => Machine::member(number.to_string()),
        });
        tokio::spawn(credentials::run(Arc::clone(&node)));
        tokio::spawn(storage::check_files_at_start(Arc::clone(&node)));
        tokio::spawn(gossip::run(Arc::clone(&node)));
        tokio::spawn(gossip::record_admissions(Arc::clone(&node)));
        tokio::spawn(members::seek_vote(Arc::clone(&node)));
        Ok(Extension { routes: routes::all(&node), record: Arc::new(move |record| node.record(record)) })
    }
}

impl CloudNode {
    pub(crate) fn me(&self) -> NodeId {
        self.site.roster_service.node()
    }

    fn name(&self) -> String {
        self.site.plan.file.name.clone().unwrap_or_else(|| self.me().to_string())
    }

    pub(crate) fn name_of(&self, node: NodeId) -> String {
        self.names.of(node)
    }

    /// A node as `files health` shows it.
    fn machine(&self, node: NodeId) -> Machine {
        self.learn_names();
        let members = self.site.roster_service.roster().members();
        let is_revoked = members.iter().any(|member| member.node == node && member.keys.is_empty());
        let name = self.name_of(node);
        if is_revoked { Machine::retired(name) } else { Machine::member(name) }
    }

    pub(crate) fn data(&self) -> PathBuf {
        self.site.plan.path(&self.site.plan.file.data)
    }

    /// The same record, in which a change of members calls its node by name. Nobody knows the numbers of nodes that have joined.
    fn with_names(&self, mut record: AuditRecord) -> AuditRecord {
        let is_about_members =
            ["/voters", "/storage/nodes", "/keys/revoke"].iter().any(|end| record.action.ends_with(end));
        if is_about_members
            && let Ok(mut fields) = serde_json::from_str::<serde_json::Map<_, _>>(&record.detail)
        {
            for name in ["add", "add_learner", "remove", "lead", "node"] {
                if let Some(value) = fields.get_mut(name)
                    && let Ok(node) = serde_json::from_value(value.clone())
                {
                    *value = self.name_of(node).into();
                }
            }
            record.detail = serde_json::Value::from(fields).to_string();
        }
        record
    }

    pub(crate) fn record(&self, record: AuditRecord) {
        // With the time of a clock that is far behind, the record would be removed as an old one.
        let clocks = Clocks::of(&self.inside.node().cluster());
        let time = clocks.agreed().unwrap_or_else(|| clocks.latest());
        let line = audit::Line::of(self.with_names(record), self.name(), time);
        let bytes = size_of_val(&line) + line.action.len() + line.detail.len();
        match self.audit_spool.push(line, bytes) {
            Ok(()) => self.audit_spool.flush(),
            Err(line) => {
                self.site.warn(&format!("the audit log cannot take {line:?}: its disk does not keep up"))
            }
        }
    }
}

fn spool_audit(log: Arc<AuditLog>, site: Site) -> std::io::Result<Spool<audit::Line>> {
    Spool::start("audit", move |lines| {
        for line in lines {
            if let Err(error) = log.append(&line) {
                site.warn(&format!("the audit log cannot take {line:?}: {error}"));
            }
        }
    })
}

pub(crate) fn unavailable(detail: impl Into<String>) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, detail)
}

pub(crate) fn failed(error: impl std::fmt::Display) -> Problem {
    Problem::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
}
