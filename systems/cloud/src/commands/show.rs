//! `seedbed cloud status` and `seedbed cloud audit`.

use clap::Args;
use seedbed_real::commands::client::{Endpoints, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::status::aligned;
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_transport::http::rest::escaped;
use seedbed_transport::http::verdict;

use crate::node::audit::Line;
use crate::node::overview::{NodeState, Overview};

/// The records in one request.
const PAGE: usize = 5000;
/// The length of a time up to its seconds.
const SECONDS: usize = "2026-12-28T09:00:00".len();

/// Show the nodes and their votes, and say what is wrong.
#[derive(Args, Debug)]
pub(super) struct Status {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl Status {
    pub(super) fn execute(&self) -> Done {
        let told = Nodes::new(&self.endpoints)?.get("/api/v1/cloud")?;
        let verdict: verdict::Verdict = serde_json::from_value(told["verdict"].clone())?;
        if self.json {
            print(&format!("{told}\n"))?;
        } else {
            let overview: Overview = serde_json::from_value(told)?;
            let head = ["name", "state", "votes in", "API", "S3", "number"].map(String::from).to_vec();
            let rows = overview.nodes.iter().map(|node| row(node, overview.services.len()));
            print(&format!(
                "{}\n\n{}",
                plain(&verdict.text),
                aligned(&[head].into_iter().chain(rows).collect::<Vec<_>>())
            ))?;
            if let Some(usage) = &overview.storage {
                print(&format!("\nfiles: {}\n", plain(&usage.to_string())))?;
            }
            overview.notes.iter().try_for_each(|note| print(&format!("{}\n", plain(note))))?;
        }
        Ok(if verdict.level == verdict::Level::Good { Verdict::Holds } else { Verdict::Violated })
    }
}

fn row(node: &NodeState, services: usize) -> Vec<String> {
    let state = match node {
        NodeState { revoked: true, .. } => "revoked",
        NodeState { up: false, .. } => "down",
        NodeState { health, .. } if health.disk_hangs => "disk hangs",
        NodeState { unready: Some(_), .. } => "not ready",
        NodeState { shortage: Some(_), .. } => "no room",
        _ => "ready",
    };
    let votes = match node.votes.len() {
        0 => "none".into(),
        count if count == services => "all".into(),
        _ => node.votes.join(" "),
    };
    let (api, s3) = (node.api.as_deref().unwrap_or_default(), node.s3.as_deref().unwrap_or_default());
    [node.name.as_str(), state, &votes, api, s3, &node.node.to_string()].map(plain).to_vec()
}

/// Show who has changed users, grants and members, who has deleted what, and who has made backups.
#[derive(Args, Debug)]
pub(super) struct Audit {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Only the records that have this text, such as a user or a part of a name.
    search: Option<String>,
    /// The number of records. The latest is printed last.
    #[arg(long, value_name = "N", default_value_t = 100)]
    last: usize,
    /// Print JSON, one record per line.
    #[arg(long)]
    json: bool,
}

impl Audit {
    pub(super) fn execute(&self) -> Done {
        let (mut nodes, mut records) = (Nodes::new(&self.endpoints)?, Vec::<Line>::new());
        let search = escaped(self.search.as_deref().unwrap_or_default());
        while records.len() < self.last {
            let (before, limit) =
                (records.last().map_or("", |line| &line.time), PAGE.min(self.last - records.len()));
            let mut page = nodes.get(&format!(
                "/api/v1/cloud/audit?search={search}&before={}&limit={limit}",
                escaped(before)
            ))?;
            let page: Vec<Line> = serde_json::from_value(page["records"].take())?;
            let is_last = page.len() < limit;
            records.extend(page);
            if is_last {
                break;
            }
        }
        records.reverse();
        if self.json {
            records.iter().try_for_each(|line| print(&(serde_json::to_string(line)? + "\n")))?;
        } else {
            let head = ["time", "node", "user", "action"].map(String::from).to_vec();
            print(&aligned(&[head].into_iter().chain(records.iter().map(record_row)).collect::<Vec<_>>()))?;
        }
        Ok(Verdict::Holds)
    }
}

fn record_row(line: &Line) -> Vec<String> {
    let time = format!("{}Z", line.time.get(..SECONDS).unwrap_or_default());
    let doubt = if line.status == 504 { " (outcome unknown)" } else { "" };
    let action = format!("{} {}", line.action, line.detail).trim_end().to_owned() + doubt;
    // No user can have a name with a space.
    [time.as_str(), &line.node, line.user.as_deref().unwrap_or("API token"), &action].map(plain).to_vec()
}
