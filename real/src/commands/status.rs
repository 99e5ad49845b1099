//! `seedbed status`: what nodes are at the moment.

use std::time::{Duration, Instant};

use anyhow::bail;
use clap::Args;
use seedbed_contract::NodeId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
pub use seedbed_framework::commands::columns::aligned;
use seedbed_sort::ColdSort;
use seedbed_transport::http::verdict::{self, Level, Verdict as ClusterVerdict};
use seedbed_transport::http::{Cloud, Health};
use serde::Deserialize;
use serde_json::{Value, json};

use super::client::{Client, ClientError, Endpoints, plain, words};
use super::{Done, Verdict, print};
use crate::deploy::duplicate::duplicate_warning;

/// Show a cluster's nodes and latest events, and say what is wrong.
#[derive(Args, Debug)]
#[command(after_help = "One node reports on the whole cluster.

Examples:
  seedbed status --api http://127.0.0.1:7200
  seedbed status --api 127.0.0.1:7200 --api 127.0.0.1:7201 --json | jq .facts.leader
  seedbed status --api http://10.0.0.5:7200 --token-file token

Exit codes:
  0  all nodes that --api names are ready
  1  one of them is not ready, the verdict is red, the disk of any member hangs, replication has stalled, or a worker is rested
  2  one of them cannot be reached")]
pub(super) struct Status {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Print JSON, one line per node.
    #[arg(long)]
    json: bool,
}

/// How many of a node's last events are shown, if it is the only one.
const EVENTS_SHOWN: usize = 5;

/// After its start, a node may need this long to hear that all is well. The command waits for that, and asks again after each pause.
const SETTLING: Duration = Duration::from_secs(3);
const SETTLING_PAUSE: Duration = Duration::from_millis(100);

/// The names of the facts that are sentences, and get a line instead of a column. Only a trouble changes the verdict.
const TROUBLE: &str = Health::TROUBLE;
const WARNING: &str = "warning";

/// A table of these fields of each item.
pub fn listed(items: &Value, fields: &[&str]) -> String {
    let cell = |item: &Value, field: &str| {
        if field == "node" { format!("n{}", item[field]) } else { plain(&words(&item[field])) }
    };
    let rows = items
        .as_array()
        .into_iter()
        .flatten()
        .map(|item| fields.iter().map(|field| cell(item, field)).collect());
    aligned(
        &[fields.iter().map(|field| field.replace('_', " ")).collect()]
            .into_iter()
            .chain(rows)
            .collect::<Vec<_>>(),
    )
}

impl Status {
    pub(super) fn execute(&self) -> Done {
        let clients = self.endpoints.clients()?;
        let (mut statuses, mut unreachable) = (Vec::new(), Vec::new());
        let mut duplicates = OrderedSet::new();
        let mut troubles = OrderedSet::new();
        let mut members = Vec::new();
        let mut verdicts = Vec::new();
        for client in &clients {
            match Report::settled(client) {
                Ok(Report { mut status, summaries, verdict }) => {
                    status["api"] = client.base().into();
                    status["verdict"] = json!(verdict);
                    verdicts.push(verdict);
                    members = summaries;
                    let found = troubles_of(&status, &members);
                    if !found.is_empty() {
                        status["troubles"] = found.clone().into();
                    }
                    troubles.extend(found);
                    statuses.push(status);
                    if !self.json {
                        duplicates.extend(duplicate_warnings(&members));
                    }
                }
                Err(refused) => {
                    statuses.push(json!({ "api": client.base(), "error": refused.to_string() }));
                    unreachable.push(refused.to_string());
                }
            }
        }
        // Of equally severe verdicts, that of the first node.
        let verdict = verdicts.into_iter().rev().max_by_key(|verdict| verdict.level);
        let sentence = verdict.as_ref().map_or("", |verdict| &verdict.text);
        // The verdict names only the first stall, and may cut a long trouble.
        let further = troubles.iter().map(String::as_str).filter(|trouble| !sentence.contains(trouble));
        let trouble_lines: String =
            further.chain(verdict.is_some().then_some(sentence)).map(|line| plain(line) + "\n").collect();
        match (self.json, statuses.as_slice()) {
            (true, _) => statuses.iter().try_for_each(|status| print(&format!("{status}\n")))?,
            (false, [status]) if unreachable.is_empty() => {
                members.retain(|member| member["node"] != status["node"]);
                let all = [statuses.clone(), members].concat();
                print(&(table(&all) + &trouble_lines + &last_events(status)))?;
            }
            (false, [_]) => {}
            (false, _) => print(&(table(&statuses) + &trouble_lines))?,
        }
        duplicates.iter().try_for_each(|warning| print(warning))?;
        if !unreachable.is_empty() {
            bail!("{}", unreachable.join("\nerror: "));
        }
        // Scripts wait for a node with this command. Yellow may last for ever, as in a cloud of one machine, and must not stop them.
        let is_red = verdict.is_none_or(|verdict| verdict.level == Level::Bad);
        let are_ready = statuses.iter().all(|status| status["up"] == true && status["unready"].is_null());
        Ok(if are_ready && troubles.is_empty() && !is_red { Verdict::Holds } else { Verdict::Violated })
    }
}

/// What one node says of itself and of its cluster.
struct Report {
    status: Value,
    summaries: Vec<Value>,
    verdict: ClusterVerdict,
}

impl Report {
    /// Right after `seedbed up`, each node is ready, but may not have heard that of the others yet.
    fn settled(client: &Client) -> Result<Self, ClientError> {
        let began = Instant::now();
        loop {
            let report = Self::of(client)?;
            let uptime = Duration::from_nanos(report.status["uptime_ns"].as_u64().unwrap_or_default());
            let is_young = report.status["up"] == true && uptime.max(began.elapsed()) < SETTLING;
            if report.verdict.level == Level::Good || !is_young {
                return Ok(report);
            }
            std::thread::sleep(SETTLING_PAUSE);
        }
    }

    fn of(client: &Client) -> Result<Self, ClientError> {
        let status = client.get("/api/v1/status")?;
        let summaries = summaries(client);
        let route =
            if status["protocol"] == Cloud::PROTOCOL { "/api/v1/cloud/verdict" } else { verdict::ROUTE };
        let verdict = match client.get(route) {
            Ok(verdict) => ClusterVerdict::deserialize(verdict).unwrap_or_else(|error| {
                ClusterVerdict::bad(format!("The node's verdict cannot be read: {error}."))
            }),
            // During a rolling upgrade, a node of release 0.2.5 tells only its summaries.
            Err(error) if error.status == Some(404) => {
                verdict::of_members(NodeId::deserialize(&status["node"]).unwrap_or_default(), &summaries)
            }
            Err(error) => ClusterVerdict::bad(format!("The node gives no verdict: {error}.")),
        };
        Ok(Self { status, summaries, verdict })
    }
}

/// All members, as this node knows them. Empty if the request fails, because its own status is still worth showing.
fn summaries(client: &Client) -> Vec<Value> {
    let cluster = client.get("/api/v1/cluster").unwrap_or_default();
    cluster["nodes"].as_array().cloned().unwrap_or_default()
}

/// A line for each member that was just started a second time.
fn duplicate_warnings(members: &[Value]) -> Vec<String> {
    let line = |summary: &Value| {
        let warning = duplicate_warning(&format!("n{}", summary["node"]), summary["duplicate"].as_str()?);
        Some(format!("warning: {}\n", plain(&warning)))
    };
    members.iter().filter_map(line).collect()
}

/// A sentence on each hung disk and each stall in the cluster. Either harms more than its own node, so any node reports it.
fn troubles_of(status: &Value, members: &[Value]) -> Vec<String> {
    // The status comes last, because it tells more of its node than the summary.
    let running = members.iter().chain([status]).filter(|member| member["up"] == true);
    let by_node: OrderedMap<NodeId, &Value> =
        running.filter_map(|member| Some((NodeId::deserialize(&member["node"]).ok()?, member))).collect();
    let mut troubles = Vec::new();
    for (node, member) in by_node {
        let health = Health::deserialize(member).unwrap_or_default();
        if health.disk_hangs {
            let reason = member["unready"].as_str().filter(|reason| !reason.is_empty());
            troubles.push(format!("{node} is not ready: {}", reason.unwrap_or("the disk hangs")));
        }
        troubles.extend(health.stalls.iter().map(|stall| stall.describe(node, |node| node.to_string())));
        troubles.extend(sentences(member, TROUBLE).map(str::to_owned));
    }
    troubles
}

/// The facts of this name, of a node and of its services.
fn sentences<'a>(status: &'a Value, name: &'a str) -> impl Iterator<Item = &'a str> {
    let services = status["services"].as_array().into_iter().flatten();
    services.chain([status]).filter_map(move |part| part["facts"][name].as_str())
}

/// A line for each node, a column for each thing that any of them tells.
fn table(statuses: &[Value]) -> String {
    let mut names: Vec<&String> =
        statuses.iter().filter_map(|s| s["facts"].as_object()).flat_map(|f| f.keys()).collect();
    names.retain(|name| ![TROUBLE, WARNING].contains(&name.as_str()));
    names.cold_sort();
    names.dedup();
    let head = ["node", "role"].into_iter().chain(names.iter().map(|name| name.as_str()));
    let head = head.chain(["life", "up since", "links", "last event"]).map(ToOwned::to_owned).collect();
    let rows = statuses.iter().map(|status| row(status, &names));
    let reasons = statuses.iter().filter(|status| status["up"] == true && status["unready"].is_string());
    // A hung disk has its line among the troubles.
    let reasons = reasons.filter(|status| status["disk_hangs"] != true);
    let reasons = reasons
        .map(|status| plain(&format!("n{} is not ready: {}", status["node"], text(&status["unready"]))));
    let reasons: String = reasons.map(|reason| format!("{reason}\n")).collect();
    let mut warnings: String = statuses.iter().map(flaw_warnings).collect();
    let told: OrderedSet<&str> = statuses.iter().flat_map(|status| sentences(status, WARNING)).collect();
    warnings.extend(told.iter().map(|warning| format!("warning: {}\n", plain(warning))));
    aligned(&std::iter::once(head).chain(rows).collect::<Vec<Vec<String>>>()) + &reasons + &warnings
}

/// A line for the protocol of a node, or for each of its services, if it runs with a deliberate bug.
fn flaw_warnings(status: &Value) -> String {
    let services =
        status["services"].as_array().into_iter().flatten().map(|service| (&service["name"], service));
    let mut lines = String::new();
    for (name, part) in std::iter::once((&status["protocol"], status)).chain(services) {
        if let (Some(name), Some(flaw)) = (name.as_str(), part["facts"]["flaw"].as_str()) {
            let line =
                format!("warning: n{} runs {name} with a deliberate bug (flaw: {flaw})", status["node"]);
            lines += &format!("{}\n", plain(&line));
        }
    }
    lines
}

fn row(status: &Value, names: &[&String]) -> Vec<String> {
    if status.get("error").is_some() {
        return vec![text(&status["api"]), "unreachable".into()];
    }
    let role = match (status["up"] == true, text(&status["role"])) {
        (false, _) => "down".into(),
        (true, role) if role.is_empty() => "up".into(),
        (true, role) => role,
    };
    let node = match text(&status["name"]) {
        name if name.is_empty() || name == format!("n{}", status["node"]) => format!("n{}", status["node"]),
        name => format!("n{} {name}", status["node"]),
    };
    let facts = names.iter().map(|name| text(&status["facts"][name.as_str()]));
    let links = match status["links"].as_array() {
        Some(links) => format!("{}/{}", links.iter().filter(|link| link["up"] == true).count(), links.len()),
        None if status["links_all"].is_null() => String::new(),
        None => format!("{}/{}", status["links_up"], status["links_all"]),
    };
    let event = status["events"].as_array().and_then(|events| events.last());
    let ends = [
        status["life"].as_u64().map(|life| life.to_string()).unwrap_or_default(),
        since(&text(&status["since"])),
        links,
        event.map(told).unwrap_or_default(),
    ];
    [node, role].into_iter().chain(facts).chain(ends).map(|cell| plain(&cell)).collect()
}

fn last_events(status: &Value) -> String {
    let events = status["events"].as_array().map(Vec::as_slice).unwrap_or_default();
    let lines = events.iter().skip(events.len().saturating_sub(EVENTS_SHOWN));
    let lines: String = lines.map(|event| format!("  {}\n", plain(&told(event)))).collect();
    if lines.is_empty() { lines } else { format!("\nlast events\n{lines}") }
}

/// `09:33:00.123 notice Leading term 3`.
fn told(event: &Value) -> String {
    let time = text(&event["wall"]);
    let what = match &event["what"] {
        Value::Null => String::new(),
        what => words(what),
    };
    format!("{} {} {what}", time.get(11..23).unwrap_or(&time), super::events::kind(event))
        .trim_end()
        .to_owned()
}

/// `2026-11-21 09:33:00Z`.
fn since(time: &str) -> String {
    match (time.get(..10), time.get(11..19)) {
        (Some(day), Some(hour)) => format!("{day} {hour}Z"),
        _ => time.to_owned(),
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(node: u32, facts: Value) -> Value {
        json!({
            "node": node, "name": "", "up": true, "role": "follower", "facts": facts, "life": 2,
            "since": "2026-11-21T09:33:00.123Z",
            "links": [{ "up": true }, { "up": false }],
            "events": [{ "wall": "2026-11-21T09:34:00.123456789Z", "kind": "notice", "what": { "Leading": { "term": 3 } } }],
        })
    }

    #[test]
    fn nodes_stand_below_each_other() {
        let statuses = [
            status(0, json!({ "leader": "n0", "term": "3" })),
            status(1, json!({ "chunks": "7" })),
            json!({ "api": "http://127.0.0.1:7202", "error": "gone" }),
        ];
        assert_eq!(
            table(&statuses),
            "node                   role      chunks  leader  term  life  up since              links  last event\n\
             n0                     follower          n0      3     2     2026-11-21 09:33:00Z  1/2    09:34:00.123 notice Leading term 3\n\
             n1                     follower  7                     2     2026-11-21 09:33:00Z  1/2    09:34:00.123 notice Leading term 3\n\
             http://127.0.0.1:7202  unreachable\n"
        );
    }

    #[test]
    fn the_troubles_of_all_running_members_are_named() {
        let stalls = json!([{ "peer": 2, "service": "kv", "cause": "why" }]);
        let members = [
            json!({ "node": 0, "up": true }),
            json!({ "node": 1, "up": true, "disk_hangs": true, "unready": "" }),
            json!({ "node": 2, "up": false, "disk_hangs": true }),
        ];
        assert_eq!(
            troubles_of(&json!({ "node": 0, "up": true, "stalls": stalls }), &members),
            ["replication of kv from n0 to n2 has stalled: why", "n1 is not ready: the disk hangs"]
        );
    }

    #[test]
    fn a_status_that_makes_no_sense_is_no_trouble() {
        for status in [json!({}), json!({ "facts": 1, "links": {}, "events": [3], "since": "é", "life": [] })]
        {
            assert!(table(&[status]).contains("down"));
        }
    }
}
