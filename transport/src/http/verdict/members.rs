//! Judges a cluster by the [summaries](crate::http::summary) of its members.
//!
//! A summary comes from another node, perhaps of another version, so any of its keys may be missing. That of a node which is
//! down is the last one that it has told.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use seedbed_contract::NodeId;
use serde::Deserialize;
use serde_json::Value;

use super::leadership::{is_leading, lacks_leader};
use super::{Verdict, listed};
use crate::http::Health;

const MIB: u64 = 1 << 20;
/// A disk should have one in this many of its bytes free, within the bounds below.
const FREE_SHARE: u64 = 20;
const FREE_MIN: u64 = 16 * MIB;
const FREE_MAX: u64 = 2048 * MIB;
/// A node that has just started has this long to connect to all others.
const CONNECTING: Duration = Duration::from_secs(5);

/// The verdict on a cluster of a single protocol, whose members are as the node `asked` knows them.
#[must_use]
pub fn of_members(asked: NodeId, summaries: &[Value]) -> Verdict {
    let members = Members::read(summaries);
    let of_nodes = members
        .hung_disks()
        .or_else(|| members.lost_majority())
        .or_else(|| members.lost_leader(asked))
        .or_else(|| members.unready().into_iter().chain(members.absent()).reduce(Verdict::and))
        .or_else(|| members.broken_link());
    let concerns = members.running().filter_map(Member::concern);
    let all = of_nodes.into_iter().chain(members.stall()).chain(concerns).chain(members.low_disk());
    all.reduce(Verdict::and).unwrap_or_else(|| match members.0.len() {
        1 => Verdict::good("The node is ready."),
        count => Verdict::good(format!("All {count} nodes are ready.")),
    })
}

/// A warning if two running members do not reach each other.
#[must_use]
pub fn of_links(summaries: &[Value]) -> Option<Verdict> {
    Members::read(summaries).broken_link()
}

/// Whether a disk is nearly full. A size of 0 is unknown.
#[must_use]
pub fn is_disk_low(size_bytes: u64, available_bytes: u64) -> bool {
    size_bytes > 0 && available_bytes < (size_bytes / FREE_SHARE).clamp(FREE_MIN, FREE_MAX)
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Member {
    node: NodeId,
    name: Option<String>,
    up: bool,
    unready: Option<String>,
    role: String,
    facts: Option<BTreeMap<String, String>>,
    since: Option<String>,
    unheard: Option<Vec<NodeId>>,
    disk_size_bytes: u64,
    disk_available_bytes: u64,
    #[serde(flatten)]
    health: Health,
}

impl Member {
    fn fact(&self, name: &str) -> Option<&str> {
        self.facts.as_ref()?.get(name).map(String::as_str)
    }

    /// The voters of a protocol that needs a majority of them. Other protocols have no such fact.
    fn voters(&self) -> Option<Vec<NodeId>> {
        let number = |name: &str| name.strip_prefix('n')?.parse().ok().map(NodeId);
        self.fact("voters")?.split(' ').map(number).collect()
    }

    /// A member of an earlier release tells the trouble of its service only as a fact.
    fn concern(&self) -> Option<Verdict> {
        self.health.concern.clone().or_else(|| self.fact(Health::TROUBLE).map(Health::concern_of))
    }

    fn is_connecting(&self) -> bool {
        let since = self.since.as_deref().and_then(|since| humantime::parse_rfc3339(since).ok());
        let uptime = since.and_then(|since| SystemTime::now().duration_since(since).ok());
        uptime.is_some_and(|uptime| uptime < CONNECTING)
    }
}

struct Members(Vec<Member>);

impl Members {
    fn read(summaries: &[Value]) -> Self {
        let read = |summary: &Value| {
            let node = NodeId::deserialize(&summary["node"]).ok()?;
            Some(Member::deserialize(summary).unwrap_or(Member { node, ..Member::default() }))
        };
        Self(summaries.iter().filter_map(read).collect())
    }

    fn find(&self, node: NodeId) -> Option<&Member> {
        self.0.iter().find(|member| member.node == node)
    }

    fn running(&self) -> impl Iterator<Item = &Member> {
        self.0.iter().filter(|member| member.up)
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.find(node).is_some_and(|member| member.up)
    }

    fn name(&self, node: NodeId) -> String {
        let name = self.find(node).and_then(|member| member.name.clone());
        name.filter(|name| !name.is_empty()).unwrap_or_else(|| node.to_string())
    }

    fn names(&self, nodes: &[NodeId]) -> String {
        listed(&nodes.iter().map(|node| self.name(*node)).collect::<Vec<_>>())
    }

    /// The voters as the best informed member knows them. One that is down or has no vote may have missed a change.
    fn voters(&self) -> Vec<NodeId> {
        let knowledge = |member: &&Member| {
            let number = |name| member.fact(name).and_then(|text| text.parse::<u64>().ok());
            (number("term"), number("committed"), member.up)
        };
        let telling = self.0.iter().filter(|member| member.voters().is_some());
        telling.max_by_key(knowledge).and_then(Member::voters).unwrap_or_default()
    }

    /// How many more voters may fail, if one has failed already. It is negative without a majority.
    fn spare_voters(&self) -> Option<isize> {
        let voters = self.voters();
        let working = voters.iter().filter(|voter| self.is_up(**voter)).count();
        (working < voters.len()).then(|| working as isize - (voters.len() / 2 + 1) as isize)
    }

    /// The members and voters that do not answer, as two clauses: that they do not, and what to do.
    fn absence(&self) -> Option<(String, &'static str)> {
        let mut down: Vec<NodeId> = self.0.iter().map(|member| member.node).chain(self.voters()).collect();
        down.retain(|node| !self.is_up(*node));
        down.sort_unstable();
        down.dedup();
        match down.len() {
            0 => None,
            1 => Some((format!("{} does not answer", self.names(&down)), "Start it again.")),
            _ => Some((format!("{} do not answer", self.names(&down)), "Start them again.")),
        }
    }

    /// Such a node casts no vote. The other findings would blame the network for that.
    fn hung_disks(&self) -> Option<Verdict> {
        let hung = self.running().filter(|member| member.health.disk_hangs);
        let sentence =
            |member: &Member| Verdict::bad(format!("The disk of {} hangs.", self.name(member.node)));
        let disks = hung.map(sentence).reduce(Verdict::and)?;
        Some(self.absent().into_iter().fold(disks, Verdict::and))
    }

    fn lost_majority(&self) -> Option<Verdict> {
        self.spare_voters().filter(|spare| *spare < 0)?;
        let (absence, advice) = self.absence()?;
        Some(Verdict::bad(format!("{absence}, so the cluster has no majority and has stopped. {advice}")))
    }

    /// The link to a frozen leader lasts for seconds, and with it the summary that says that it leads. So the node that is asked
    /// is believed before its peers.
    fn lost_leader(&self, asked: NodeId) -> Option<Verdict> {
        let own = self.find(asked)?;
        let is_leaderless = match &own.unready {
            Some(reason) => lacks_leader(reason) || own.fact("leader") == Some("none") && self.votes(own),
            None => false,
        };
        let has_hubs = self.0.iter().any(|member| ["hub", "standby"].contains(&member.role.as_str()));
        let has_lost_hub = has_hubs && !self.running().any(|member| is_leading(&member.role));
        if !is_leaderless && !has_lost_hub {
            return None;
        }
        let lack = if has_hubs || own.role == "worker" { "no working hub" } else { "no leader" };
        let cause = match (self.absence(), &own.unready) {
            (Some((absence, advice)), _) => format!("{absence}. {advice}"),
            (None, Some(reason)) if !lacks_leader(reason) => format!("It is not ready: {reason}."),
            (None, _) => "If that lasts, check the voters and the network between them.".into(),
        };
        Some(Verdict::bad(format!(
            "{} reaches {lack}, so the cluster has stopped for it. {cause}",
            self.name(asked)
        )))
    }

    /// In a protocol that names no voters, all members take part.
    fn votes(&self, member: &Member) -> bool {
        member.voters().is_none_or(|voters| voters.contains(&member.node))
    }

    fn unready(&self) -> Option<Verdict> {
        let (member, reason) =
            self.running().find_map(|member| Some((member, member.unready.as_deref()?)))?;
        let reason = if reason.is_empty() { "its status has the reason" } else { reason };
        let text = format!("{} is not ready: {reason}. Read its log if that lasts.", self.name(member.node));
        // Workers take no requests, so they cannot stand in for a hub.
        let has_ready_leader = self.running().any(|it| is_leading(&it.role) && it.unready.is_none());
        let is_stopped =
            is_leading(&member.role) && !has_ready_leader || self.running().all(|it| it.unready.is_some());
        Some(if is_stopped { Verdict::bad(text) } else { Verdict::warning(text) })
    }

    fn absent(&self) -> Option<Verdict> {
        let (absence, advice) = self.absence()?;
        let risk =
            if self.spare_voters() == Some(0) { ", so the next failure stops the cluster" } else { "" };
        let text = format!("{absence}{risk}. {advice}");
        Some(if self.running().next().is_none() { Verdict::bad(text) } else { Verdict::warning(text) })
    }

    fn broken_link(&self) -> Option<Verdict> {
        let is_settled = |node: &NodeId| self.find(*node).is_some_and(|it| it.up && !it.is_connecting());
        self.0.iter().filter(|member| is_settled(&member.node)).find_map(|member| {
            let unheard: Vec<NodeId> = member.unheard.iter().flatten().copied().filter(is_settled).collect();
            let (name, others) = (self.name(member.node), self.names(&unheard));
            let text = format!("{name} cannot reach {others}. Check the network between them.");
            (!unheard.is_empty()).then(|| Verdict::warning(text))
        })
    }

    /// One stall is enough for a verdict. The status of each node has all of its own.
    fn stall(&self) -> Option<Verdict> {
        let (member, stall) =
            self.running().find_map(|member| Some((member, member.health.stalls.first()?)))?;
        Some(stall.verdict(member.node, |node| self.name(node)))
    }

    fn low_disk(&self) -> Option<Verdict> {
        let member = self.running().find(|it| is_disk_low(it.disk_size_bytes, it.disk_available_bytes))?;
        let (name, free) = (self.name(member.node), member.disk_available_bytes / MIB);
        Some(Verdict::warning(format!(
            "{name} has a full disk, with about {free} MiB free. Make room on it."
        )))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Level;
    use super::*;

    /// Voters of which the first `up` run. All say that they are ready, as members of release 0.2.5 do.
    fn voters(all: u32, up: u32) -> Vec<Value> {
        let names: Vec<String> = (0..all).map(|node| format!("n{node}")).collect();
        let facts = json!({ "leader": "n0", "voters": names.join(" ") });
        (0..all).map(|node| json!({ "node": node, "up": node < up, "facts": facts })).collect()
    }

    #[test]
    fn a_cluster_is_red_exactly_without_a_majority() {
        for (all, up) in (1..=7).flat_map(|all| (1..=all).map(move |up| (all, up))) {
            let expected = match up {
                _ if up == all => Level::Good,
                _ if 2 * up > all => Level::Warning,
                _ => Level::Bad,
            };
            assert_eq!(of_members(NodeId(0), &voters(all, up)).level, expected, "{up} of {all}");
        }
    }

    #[test]
    fn a_worker_of_an_earlier_release_is_red_without_its_hub() {
        let members = [
            json!({ "node": 0, "up": false, "role": "hub" }),
            json!({ "node": 1, "up": true, "role": "worker" }),
        ];
        let Verdict { level, text } = of_members(NodeId(1), &members);
        assert_eq!(level, Level::Bad);
        assert!(text.contains("no working hub") && text.contains("n0 does not answer"), "{text}");
    }

    #[test]
    fn a_broken_link_between_others_is_a_warning() {
        let mut members = voters(3, 3);
        members[1]["unheard"] = json!([2]);
        let expected = Verdict::warning("n1 cannot reach n2. Check the network between them.");
        assert_eq!(of_members(NodeId(0), &members), expected);
    }

    #[test]
    fn a_member_whose_summary_makes_no_sense_counts_as_down() {
        let members =
            [json!({ "node": 0, "up": true }), json!({ "node": 1, "up": true, "facts": 1 }), json!(3)];
        assert_eq!(of_members(NodeId(0), &members), Verdict::warning("n1 does not answer. Start it again."));
    }
}
