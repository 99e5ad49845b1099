//! A node makes a backup.
//!
//! It first asks the catalogue to free no chunk. Then it clones the state of each log, which is cheap because a clone shares what
//! does not change. So each service is as of one moment, and the chunks of that moment stay until the backup has read them.
//! No step depends on a successful write, so full disks do not prevent a backup.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, RawQuery, State};
use axum::http::{Extensions, HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::future::{join, join3, try_join_all};
use seedbed_core_files::{self as files, Files};
use seedbed_transport::http::{ApiState, AuditRecord, Caller, FromMember, Problem, rest};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::runtime::Handle;
use tokio::task::JoinSet;

use super::gathering::{AuditFiles, Documents, Modules, OwnDocuments};
use super::snapshots::{LogService, LogState, renew_hold};
use super::streaming::{Archive, POSITION, respond};
use super::{About, BACKUP, Part};
use crate::credentials::Credentials;
use crate::files::DOCUMENTS;
use crate::logs::{NO_HOOK, log_in, unmanaged};
use crate::node::members::check_responsive;
use crate::node::{CloudNode, failed, unavailable};

/// What the node that a client has reached tells the node that makes the backup.
#[derive(Deserialize, Serialize)]
struct Forwarded {
    /// Otherwise the client is a user, who must not learn that token.
    has_api_token: bool,
}

/// All that a backup has settled before its first byte.
struct Plan {
    about: About,
    credentials: Credentials,
    documents: Option<Documents>,
    modules: Modules,
    audit: AuditFiles,
    logs: Vec<(Part, LogState)>,
    /// The task that renews the hold. It ends with this.
    _holding: JoinSet<()>,
}

pub(crate) async fn serve(
    State(node): State<Arc<CloudNode>>,
    caller: Caller,
    extensions: Extensions,
    headers: HeaderMap,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> Result<Response, Problem> {
    let asked = rest::pairs(query.as_deref(), &["cluster_key"])?.pop();
    let with_key = asked.map_or(Ok(false), |(name, value)| rest::flag(&name, &value))?;
    if with_key && caller.user().is_some() {
        return Err(Problem::new(StatusCode::FORBIDDEN, "a backup with the cluster key needs the API token"));
    }
    let target = format!("{BACKUP}?cluster_key={with_key}");
    // A member has chosen this node already, and has recorded the request.
    if extensions.get::<FromMember>().is_some() {
        let forwarded: Forwarded = serde_json::from_slice(&body).map_err(failed)?;
        return Ok(node.paced(&headers, stream(Arc::clone(&node), with_key, forwarded).await?));
    }
    let overview = node.overview().await;
    check_responsive(&overview)?;
    let voters = overview
        .nodes
        .iter()
        .filter(|it| overview.services.iter().all(|service| service.working.contains(&it.node)));
    let voter = voters.filter(|it| it.up).max_by_key(|it| (it.unready.is_none(), it.node == node.me()));
    let voter = voter.ok_or_else(|| {
        unavailable("no node that votes in all services answers: see `seedbed cloud status`")
    })?;
    let forwarded = json!(Forwarded { has_api_token: caller.user().is_none() });
    let response = node.send(voter.node, Method::POST, &target, Some(&forwarded)).await?;
    if response.status().is_success() {
        let user = caller.user().map(|user| user.name.clone());
        node.record(AuditRecord {
            user,
            action: format!("POST {target}"),
            detail: String::new(),
            status: StatusCode::OK,
        });
    }
    let (mut head, body) = response.into_parts();
    // These were about the connection between the two nodes.
    for name in ["connection", "transfer-encoding"] {
        head.headers.remove(name);
    }
    Ok(Response::from_parts(head, body))
}

async fn stream(node: Arc<CloudNode>, with_key: bool, forwarded: Forwarded) -> Result<Response, Problem> {
    // The backup before this one may have just lost its client.
    let turn = tokio::time::timeout(Duration::from_secs(2), Arc::clone(&node.backup_turn).lock_owned()).await;
    let turn = turn.map_err(|_| {
        Problem::new(StatusCode::CONFLICT, "this node makes another backup: wait for its end")
    })?;
    let plan = Plan::make(&node, with_key, forwarded).await?;
    respond(node, plan.about.clone(), move |archive, node, runtime| {
        let _turn = turn;
        plan.write(archive, node, runtime)
    })
}

/// Streams one service as this node has it, for a node that makes a backup and cannot catch up.
pub(crate) async fn serve_part(
    State(node): State<Arc<CloudNode>>,
    headers: HeaderMap,
    name: Result<Path<String>, PathRejection>,
) -> Result<Response, Problem> {
    Ok(node.paced(&headers, stream_part(Arc::clone(&node), name?.0).await?))
}

async fn stream_part(node: Arc<CloudNode>, name: String) -> Result<Response, Problem> {
    if node.site.service_with(DOCUMENTS).is_some_and(|(documents, _)| documents == name) {
        return respond(node, About::default(), move |archive, node, runtime| {
            OwnDocuments::take(node, runtime)?.write(&name, archive)
        });
    }
    let service = log_services(&node).into_iter().find(|service| service.name == name);
    let service =
        service.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "this node has no log of that name"))?;
    let state = service.at_end().await?;
    let position = json!(state.position()).to_string();
    let response = respond(node, About::default(), move |archive, node, runtime| {
        state.write(&name, archive, node, runtime)
    })?;
    Ok(([(POSITION, position)], response).into_response())
}

fn log_services(node: &CloudNode) -> Vec<LogService<'_>> {
    let services = node.site.services().into_iter();
    services
        .filter_map(|(name, service)| {
            Some(LogService { node, name, service, log: log_in(&node.site.plan, &service.about.protocol)? })
        })
        .collect()
}

async fn take_log(service: LogService<'_>) -> Result<(Part, LogState), Problem> {
    let state = service.state().await?;
    Ok((
        Part {
            name: service.name.into(),
            protocol: service.service.about.protocol.clone(),
            at: state.position(),
            policies: service.node.site.plan.agreed_policies(service.name).to_vec(),
        },
        state,
    ))
}

impl Plan {
    async fn make(node: &CloudNode, with_key: bool, forwarded: Forwarded) -> Result<Self, Problem> {
        let mut holding = JoinSet::new();
        if let Some(files) =
            node.site.service_with(files::NAME).and_then(|(_, service)| service.handle::<Files>())
        {
            holding.spawn(renew_hold(ApiState::internal(files)));
        }
        // All at once, or their timeouts would add up to more than that of the client.
        let logs = try_join_all(log_services(node).into_iter().map(take_log));
        let (logs, documents, credentials) =
            join3(logs, Documents::locate(node), node.credentials_for_backup(forwarded.has_api_token)).await;
        let mut logs = logs?;
        let credentials = credentials?;
        // After the state of the tasks, so that each module which they name is listed.
        let (modules, audit) = join(Modules::locate(node), AuditFiles::locate(node)).await;

        let mut about = About::new(&node.site.plan.file, &credentials, with_key);
        about.services.extend(logs.iter().map(|(part, _)| part.clone()));
        if let Some(documents) = &documents {
            documents.describe(&mut about);
        }
        about.services.sort_by(|one, other| one.name.cmp(&other.name));
        modules.describe(&mut about);
        for name in unmanaged(&node.site.plan) {
            about.warnings.push(format!("it lacks the service `{name}`, {NO_HOOK}"));
        }
        // The chunks may take hours. No response of another node should wait that long.
        logs.sort_by_key(|(part, _)| part.protocol == files::NAME);
        Ok(Self { about, credentials, documents, modules, audit, logs, _holding: holding })
    }

    fn write(self, archive: &mut Archive, node: &CloudNode, runtime: &Handle) -> Result<()> {
        let plan = &node.site.plan;
        archive.settings(&self.about, &plan.file, &self.credentials)?;
        if let Some(documents) = self.documents {
            documents.write(archive, node, runtime)?;
        }
        self.modules.write(archive, node, runtime)?;
        self.audit.write(archive, node, runtime)?;
        for (part, state) in self.logs {
            state.write(&part.name, archive, node, runtime)?;
        }
        Ok(())
    }
}
