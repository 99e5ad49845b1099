//! The scenario of a property test, in Rust and in Python.

use seedbed_contract::declarations::Base;
use seedbed_contract::ready::{CONVERGED, PROGRESS};
use serde::Deserialize;

pub(super) const ONE_LEADER: &str = "one-leader";

/// Each new leader is soon cut off, for about as long as the usual timeouts.
const LEADER_CHANGES: &str = r#"{ kind = "partition", sides = ["leader"], every = { distribution = "exponential", mean = "80ms" }, lasts = { distribution = "uniform", from = "100ms", to = "400ms" } }"#;
/// The leader loses one follower after the other, and so may go on without a quorum.
const SINGLE_CUTS: &str = r#"{ kind = "cut", from = "leader", to = "follower", every = { distribution = "exponential", mean = "300ms" }, lasts = { distribution = "uniform", from = "100ms", to = "600ms" } }"#;
/// A node is back before any timeout has passed, and has forgotten what it has promised for that time.
const FOLLOWER_RESTARTS: &str = r#"{ kind = "crash", target = "follower", every = { distribution = "exponential", mean = "100ms" }, lasts = "1ms" }"#;
const LEADER_RESTARTS: &str = r#"{ kind = "crash", target = "leader", every = { distribution = "exponential", mean = "2s" }, lasts = "1ms" }"#;
/// Trees of hashes and limits on messages do nothing with a single key. Each further key makes the checks slower.
const SEVERAL_KEYS: u32 = 4;
/// More than the limits that small protocols put on one message.
const MANY_KEYS: u32 = 64;
const MANY_KEYS_LABEL: &str = "many-keys";
/// A run with that many keys takes ten times as long as others, and each has the same cut. So they get one in N of the runs.
const MANY_KEYS_ONE_IN: u64 = 20;
/// One node misses all writes of the others, and they miss its writes.
const ONE_LONG_CUT: &str = r#"[{ kind = "partition", sides = ["random(1)"], at = "0s", lasts = "3s" }]"#;
/// A node restarts while the answers to its earlier life are still under way.
const LATE_ANSWERS: &str = r#"{ kind = "slow", by = "400ms", at = "0s" }, { kind = "crash", target = "0", every = { distribution = "exponential", mean = "2s" }, lasts = "1ms" }"#;
/// All nodes but one lose what their disks have not synced. If only one did, the others would make up for its loss.
const LOST_WRITES: &str = r#"{ kind = "disk-stall", target = "except(0)", every = { distribution = "exponential", mean = "600ms" }, lasts = "600ms" }, { kind = "crash", target = "except(0)", every = { distribution = "exponential", mean = "1s" }, lasts = "1ms" }"#;
/// Later messages overtake those of a short time. Unlike `network.reorder`, this ends when the run heals.
const DELAYS: &str = r#"{ kind = "slow", from = "random(1)", both = false, by = "300ms", every = { distribution = "exponential", mean = "100ms" }, lasts = "30ms" }"#;
/// This holds back single messages, so a duplicate can come long after its original.
const LATE_MESSAGES: &str =
    r#"{ share = 0.2, by = { distribution = "uniform", from = "0ms", to = "600ms" } }"#;
/// Longer than the time between two commands.
const LONG_DELAY: &str = r#"{ distribution = "uniform", from = "5ms", to = "60ms" }"#;

/// What the scenario depends on.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PropertyTest {
    /// Its name in the scenario.
    pub protocol: String,
    /// The fixed numbers of nodes.
    pub sizes: Vec<u32>,
    /// These must hold after the healing.
    pub conditions: Vec<String>,
    /// Whether clients send it anything.
    pub has_commands: bool,
    /// Whether the network may duplicate its messages.
    pub bears_duplicates: bool,
    pub(super) base: Option<Base>,
    pub(super) has_leader: bool,
    /// Its commands only ask who leads.
    pub(super) is_election: bool,
    pub(super) bears_delays: bool,
    pub(super) bears_partitions: bool,
    pub(super) bears_cuts: bool,
    pub(super) bears_crashes: bool,
    pub(super) bears_stalls: bool,
    pub(super) has_followers: bool,
    /// The keys that the user sets. No case sets them, too.
    pub(super) set_keys: Vec<String>,
}

/// One point of the sweep.
struct Case {
    label: String,
    settings: Vec<(&'static str, String)>,
}

impl Case {
    fn new(label: &str) -> Self {
        Self { label: label.into(), settings: Vec::new() }
    }

    fn set(mut self, key: &'static str, value: impl ToString) -> Self {
        self.settings.push((key, value.to_string()));
        self
    }

    fn set_if(self, is_wanted: bool, key: &'static str, value: impl ToString) -> Self {
        if is_wanted { self.set(key, value) } else { self }
    }
}

/// A text in JSON is one in TOML, too.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

impl PropertyTest {
    /// The number of runs of the hunt with this label, in a test of `runs` runs.
    #[must_use]
    pub fn runs_of(label: &str, runs: u64) -> u64 {
        if label == MANY_KEYS_LABEL { runs.div_ceil(MANY_KEYS_ONE_IN) } else { runs }
    }

    /// Its text.
    ///
    /// # Panics
    /// If there is no size.
    #[must_use]
    pub fn scenario(&self) -> String {
        let check = |name: &String| {
            let stays = [ONE_LEADER, CONVERGED.name].contains(&name.as_str());
            format!("{{ eventually = {}, stays = {stays} }}", quoted(name))
        };
        // Progress needs commands after the healing, and convergence needs a calm time after those.
        let stop = if self.has_condition(PROGRESS.name) { "6s" } else { "3s" };
        // Gossip with random peers has a long tail, above all while some of them are down.
        let heal = if self.has_condition(CONVERGED.name) { "30s" } else { "10s" };
        // Clients must follow a redirection to reach the leader, and with few keys, a read often meets a recent write.
        let store = if self.base == Some(Base::Consensus) { ", attempts = 3, command.keys = 2" } else { "" };
        let workload =
            format!(r#"workload = {{ kind = "poisson", every = "100ms", stop = "{stop}"{store} }}"#);
        let case = |Case { label, settings }| {
            let settings = settings.iter().filter(|(key, _)| !self.is_set(key));
            let settings = Vec::from_iter(settings.map(|(key, value)| format!("{key} = {value}")));
            format!(r#"{{ label = "{label}", set = {{ {} }} }},"#, settings.join(", "))
        };
        format!(
            r#"protocol = {protocol}
cluster.nodes = {nodes}
run = {{ duration = "3s", heal = "{heal}" }}
network.latency = {{ distribution = "uniform", from = "1ms", to = "9ms" }}
network.duplicate = {duplicate}
disk.sync = {{ distribution = "uniform", from = "1ms", to = "9ms" }}
check = [{checks}]
{workload}

[[sweep]]
name = "cluster"
cases = [
    {cases}
]
"#,
            protocol = quoted(&self.protocol),
            nodes = self.sizes[self.sizes.len() - 1],
            duplicate = if self.bears_duplicates { "0.1" } else { "0.0" },
            checks = Vec::from_iter(self.conditions.iter().map(check)).join(", "),
            workload = if self.has_commands { workload.as_str() } else { "" },
            cases = Vec::from_iter(self.cases().into_iter().map(case)).join("\n    "),
        )
    }

    fn cases(&self) -> Vec<Case> {
        // Nobody has promised progress under settings that the hunt draws. Safety comes first, because its failures say more.
        let drawn = self.for_safety(Case::new("drawn"));
        let fixed = |nodes| {
            Case::new(&format!("{nodes}-nodes")).set("cluster.nodes", nodes).set("hunt.params", false)
        };
        [drawn]
            .into_iter()
            .chain(self.sizes.iter().map(fixed))
            .chain(self.busy())
            .chain(self.leader_changes())
            .chain(self.writes())
            .chain(self.keys())
            .chain(self.many_keys())
            .chain(self.forgetting())
            .chain(self.restarts())
            .chain(self.few_faults())
            .collect()
    }

    /// Many commands are under way at once. Seedbed knows that the protocols of its base classes bear more than others.
    fn busy(&self) -> Option<Case> {
        if !self.has_commands || self.is_election {
            return None;
        }
        let case = Case::new("busy")
            .set("workload.every", quoted("30ms"))
            .set_if(self.base.is_some() && self.bears_delays, "network.latency", LONG_DELAY)
            .set_if(self.base == Some(Base::Sync), "disk.sync", LONG_DELAY);
        let case = self.under_stress(case, self.base == Some(Base::Consensus));
        Some(match self.base {
            // Most bugs of such a protocol show only as replicas that stay apart.
            Some(Base::Sync) => case,
            // Pushes would bring each update to all replicas before the next one.
            Some(Base::Crdt) => {
                self.for_safety(case.set("params.push", 0).set("params.every", quoted("200ms")))
            }
            Some(Base::Consensus) | None => self.for_safety(case),
        })
    }

    /// Leaders follow each other quickly, in the smallest cluster.
    fn leader_changes(&self) -> Option<Case> {
        let nodes = self
            .sizes
            .iter()
            .min()
            .filter(|_| self.has_leader && self.may_add_faults() && self.bears_partitions)?;
        let is_consensus = self.base == Some(Base::Consensus);
        let case = Case::new("leader-changes")
            .set("cluster.nodes", nodes)
            .set_if(is_consensus, "run.duration", quoted("5s"))
            .set_if(is_consensus, "workload.every", quoted("20ms"));
        Some(self.for_safety(self.under_stress(case, true)))
    }

    /// Several keys, in the smallest cluster.
    fn keys(&self) -> Option<Case> {
        let has_own_workload =
            matches!(self.base, Some(Base::Sync | Base::Crdt)) && !self.is_set("workload.command");
        let nodes = self.sizes.iter().min().filter(|_| has_own_workload)?;
        Some(Case::new("keys").set("cluster.nodes", nodes).set("workload.command.keys", SEVERAL_KEYS))
    }

    /// Dozens of keys change behind one cut, so that they do not fit into one message afterwards.
    fn many_keys(&self) -> Option<Case> {
        let is_borne = self.base == Some(Base::Sync) && self.bears_partitions && self.may_add_faults();
        let nodes = self.sizes.iter().min().filter(|_| is_borne && !self.is_set("workload.command"))?;
        let case = Case::new(MANY_KEYS_LABEL)
            .set("cluster.nodes", nodes)
            .set("workload.every", quoted("20ms"))
            .set("workload.command.keys", MANY_KEYS)
            .set("hunt.faults", "[]")
            .set("hunt.params", false)
            .set("fault", ONE_LONG_CUT);
        Some(case)
    }

    /// Replicas forget what their peers believe them to know, in the smallest cluster. Gossip hides most such bugs, unless all peers
    /// are wrong about the same update.
    fn forgetting(&self) -> Option<Case> {
        let is_borne = self.bears_crashes && self.bears_delays && self.bears_stalls && self.may_add_faults();
        let nodes = self.sizes.iter().min().filter(|nodes| is_borne && **nodes > 1)?;
        let case = Case::new("forgetting")
            .set("cluster.nodes", nodes)
            .set("hunt.faults", "[]")
            .set("hunt.params", false)
            .set("fault", format!("[{LATE_ANSWERS}, {LOST_WRITES}]"));
        (self.base == Some(Base::Sync)).then_some(case)
    }

    /// Very short restarts and cuts of single links, in the smallest cluster. Commands are rare, so that a follower which is cut off
    /// often keeps a log with which it can win.
    fn restarts(&self) -> Option<Case> {
        let is_borne = self.bears_cuts && self.bears_crashes && self.may_add_faults();
        let nodes = self.sizes.iter().min().filter(|_| self.has_leader && self.has_followers && is_borne)?;
        Some(self.with_patterns("restarts", *nodes, &[SINGLE_CUTS, FOLLOWER_RESTARTS, LEADER_RESTARTS]))
    }

    /// The same with quick changes of leaders, in each cluster.
    fn few_faults(&self) -> Vec<Case> {
        let case = |nodes: &u32| {
            let faults = [LEADER_CHANGES, SINGLE_CUTS, FOLLOWER_RESTARTS];
            let case = self.with_patterns(&format!("few-faults-{nodes}"), *nodes, &faults);
            case.set("run.duration", quoted("2s")).set_if(
                self.base == Some(Base::Consensus),
                "workload.every",
                quoted("40ms"),
            )
        };
        let is_borne = self.restarts().is_some() && self.bears_partitions;
        // The test of an election is so short that each further hunt shows in its time, and two others have the smallest size.
        let is_covered = |nodes: &u32| self.is_election && self.sizes.iter().min() == Some(nodes);
        self.sizes.iter().filter(|nodes| is_borne && !is_covered(nodes)).map(case).collect()
    }

    /// Only these faults strike. Those of a hunt would often disturb what they lead up to.
    fn with_patterns(&self, label: &str, nodes: u32, faults: &[&str]) -> Case {
        let case = Case::new(label)
            .set("cluster.nodes", nodes)
            .set("hunt.faults", "[]")
            .set("hunt.params", false)
            .set("fault", format!("[{}]", faults.join(", ")))
            .set_if(self.base == Some(Base::Consensus) && self.reorders(), "network.reorder", LATE_MESSAGES)
            .set_if(self.is_election, "run.heal", quoted("1s"));
        self.for_safety(case)
    }

    fn reorders(&self) -> bool {
        self.bears_delays && self.bears_duplicates && !self.is_set("network.ordered")
    }

    /// Otherwise, one successful read would pass for progress.
    fn writes(&self) -> Option<Case> {
        let nodes = self.sizes.iter().min().filter(|_| self.base == Some(Base::Consensus))?;
        Some(Case::new("writes").set("cluster.nodes", nodes).set("workload.command.reads", "0.0"))
    }

    fn under_stress(&self, case: Case, changes_leaders: bool) -> Case {
        let reorders = self.reorders();
        let faults = [
            (changes_leaders && self.has_leader && self.bears_partitions).then_some(LEADER_CHANGES),
            (reorders && self.base.is_none()).then_some(DELAYS),
        ];
        let faults = Vec::from_iter(faults.into_iter().flatten().filter(|_| self.may_add_faults()));
        case.set_if(
            reorders && self.base.is_some() && self.may_add_faults(),
            "network.reorder",
            LATE_MESSAGES,
        )
        .set_if(!faults.is_empty(), "fault", format!("[{}]", faults.join(", ")))
    }

    /// Without conditions, only a check at the end of a run could need a long healing. Those of the base classes do not.
    fn for_safety(&self, case: Case) -> Case {
        let heals_quickly = matches!(self.base, Some(Base::Consensus | Base::Crdt)) && case.label != "drawn";
        case.set("check", "[]").set_if(heals_quickly, "run.heal", quoted("1s"))
    }

    /// A user who chooses the faults may know that the protocol bears no others.
    fn may_add_faults(&self) -> bool {
        !["hunt.faults", "hunt.crash_stop", "fault"].into_iter().any(|key| self.is_set(key))
    }

    fn has_condition(&self, name: &str) -> bool {
        self.conditions.iter().any(|condition| condition == name)
    }

    /// Whether the user sets this key, a table around it, or a key within it.
    fn is_set(&self, key: &str) -> bool {
        let is_within = |inner: &str, outer: &str| {
            inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        // The axis has the name of a table, but only selects a case.
        self.set_keys
            .iter()
            .filter(|set| *set != "cluster")
            .any(|set| is_within(key, set) || is_within(set, key))
    }
}
