//! Draws whole scenarios for the four cores and `kv`, each with several features.
//!
//! A run has ten *ticks* before it heals, and a time such as `"2.5t"` counts in these. Most times are whole ticks, so that faults
//! overlap, touch, and meet the start, the warm-up and the healing. Random times would never do that.

use std::fmt;
use std::path::{Path, PathBuf};

use toml::{Table, Value};

use super::Draw;

pub(super) const TICKS: u64 = 10;
const MS: u64 = 1_000_000;

/// A scenario. It prints as a file that `seedbed run` takes.
#[derive(Clone)]
pub(super) struct Drawn {
    pub(super) protocol: &'static str,
    pub(super) nodes: u32,
    pub(super) tick_ns: u64,
    keys: Table,
}

impl Drawn {
    pub(super) fn new(draw: &mut Draw<'_>) -> Self {
        let election = draw.one_of(&["raft", "raft", "bully", "ring"]);
        let protocol = draw.one_of(&["tasks", "tasks", "documents", "files", "kv", election]);
        let nodes = draw.number(3..=6);
        let tick_ms = match protocol {
            "tasks" => draw.one_of(&[20, 500, 10_000, 600_000]),
            "documents" => draw.one_of(&[200, 1_000, 5_000]),
            _ => 500,
        };
        let mut scenario = Self { protocol, nodes, tick_ns: tick_ms * MS, keys: Table::new() };
        scenario.add(&format!("protocol = '{protocol}'\ncluster.nodes = {nodes}\nrun.duration = '{TICKS}t'"));
        // A storm of messages must fail the test before it fills the memory.
        scenario.add("run.events_max = 2_000_000");
        scenario.add(&scenario.parameters(draw));
        let command = scenario.command(draw);
        scenario.add(&format!("workload = [{{ {}, {command} }}]", scenario.arrivals(draw)));
        for _ in 0..draw.number(0..=3) {
            scenario.add(&scenario.timed_fault(draw));
        }
        for _ in 0..draw.number(2..=4) {
            scenario.add(&scenario.feature(&command, draw));
        }
        scenario
    }

    /// Adds keys. Faults and lists of workloads are appended; a table `workload` changes the first one.
    pub(super) fn add(&mut self, text: &str) {
        merge(&mut self.keys, text.parse().unwrap_or_else(|error| panic!("{text}\n{error}")));
    }

    pub(super) fn with(&self, text: &str) -> Self {
        let mut scenario = self.clone();
        scenario.add(text);
        scenario
    }

    /// Removes a section, or a key of one.
    pub(super) fn remove(&mut self, path: &str) {
        match path.split_once('.') {
            Some((section, key)) => self.keys.get_mut(section).and_then(|it| it.as_table_mut()?.remove(key)),
            None => self.keys.remove(path),
        };
    }

    pub(super) fn get(&self, path: &str) -> Option<&Value> {
        match path.split_once('.') {
            Some((section, key)) => self.keys.get(section)?.get(key),
            None => self.keys.get(path),
        }
    }

    pub(super) fn faults(&self) -> &[Value] {
        self.get("fault").and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    /// `None` unless the value is a time in ticks, such as `"2t"` or `"2+0.5t"`.
    pub(super) fn nanos(&self, time: &Value) -> Option<u64> {
        let terms = time.as_str()?.strip_suffix('t')?.split('+');
        terms.map(|ticks| Some((ticks.parse::<f64>().ok()? * self.tick_ns as f64).round() as u64)).sum()
    }

    /// The scenarios that lack one of its features.
    pub(super) fn simpler(&self) -> Vec<Self> {
        let mut all = Vec::new();
        for (list, kept) in [("fault", 0), ("workload", 1)] {
            for index in kept..self.get(list).and_then(Value::as_array).map_or(0, Vec::len) {
                let mut less = self.clone();
                less.keys[list].as_array_mut().unwrap().remove(index);
                all.push(less);
            }
        }
        let healing = if self.get("run.leave_down").is_some() { "run.leave_down" } else { "run.heal" };
        let paths = ["class", "network", "disk", "cpu", "clocks", "run.warmup", "cluster.start", healing];
        for path in paths.into_iter().filter(|path| self.get(path).is_some()) {
            let mut less = self.clone();
            less.remove(path);
            all.push(less);
        }
        all
    }

    /// Two different nodes. The first and the last are frequent, so that faults meet.
    pub(super) fn two_nodes(&self, draw: &mut Draw<'_>) -> [u32; 2] {
        let last = self.nodes - 1;
        let any = draw.number(0..=last);
        let one = draw.one_of(&[0, last, any]);
        [one, (one + draw.number(1..=last)) % self.nodes]
    }

    /// The keys of a fault that is a state for as long as it lasts, without its times.
    pub(super) fn lasting_fault(&self, draw: &mut Draw<'_>) -> String {
        let [a, b] = self.two_nodes(draw);
        let target = if draw.number(1..=3) == 1 { format!("{a}+{b}") } else { a.to_string() };
        match draw.number(1..=12) {
            1..=3 => format!("kind = 'crash', target = '{target}'"),
            4..=6 => format!("kind = 'pause', target = '{target}'"),
            7 => format!("kind = 'partition', sides = ['{target}']"),
            8 => format!("kind = 'cut', from = '{a}', to = '{b}'"),
            9 => format!("kind = 'lossy', from = '{a}', loss = 1.0"),
            10 => format!("kind = 'slow', from = '{a}', by = '0.05t'"),
            11 => format!("kind = 'disk-full', target = '{target}'"),
            _ => format!("kind = 'clock-drift', target = '{target}', ppm = 200"),
        }
    }

    /// The path of a trace in which its first node is down between these ticks.
    pub(super) fn outage(&self, from: u32, until: u32) -> String {
        let [from, until] = [from, until].map(|ticks| (u64::from(ticks) * self.tick_ns) as f64 / 1e9);
        let path = scratch().join(format!("outage-{from}-{until}.csv"));
        std::fs::write(&path, format!("node,down_s,up_s\n0,{from},{until}\n")).unwrap();
        path.display().to_string()
    }

    fn parameters(&self, draw: &mut Draw<'_>) -> String {
        let choices: &[&[&str]] = match self.protocol {
            "tasks" => &[
                &["policy.trust = 'none'", "policy.trust = 'none'", "policy.trust = 'm-first'"],
                &["", "policy.node = 'round-robin'", "policy.queue = 'easy'", "policy.batch = 'min-min'"],
                &["", "params.heartbeat = '0.1t'\nparams.silence = '0.5t'"],
                match self.tick_ns / MS {
                    // Longer runs would have too many heartbeats of the log.
                    500 => &["", "params.replicas = 3\nparams.hubs_compute = true"],
                    _ => &["", "", "params.binding = 'push'", "params.stragglers = 2"],
                },
            ],
            "documents" => &[
                &["params.push = 0", "params.push = 2"],
                &["", "params.method = 'merkle'", "params.method = 'digest'", "params.method = 'delta'"],
            ],
            "files" => &[
                &["params.repair_after = '2t'"],
                &[
                    "params.copies = 2",
                    "params.copies = 3",
                    "policy = { code = 'reed-solomon', params.code = { data = 2, parity = 1 } }",
                ],
            ],
            "raft" => {
                &[&["", "params.check_quorum = true", "params = { pre_vote = true, check_quorum = true }"]]
            }
            _ => &[],
        };
        Vec::from_iter(choices.iter().map(|choice| draw.one_of(choice))).join("\n")
    }

    fn command(&self, draw: &mut Draw<'_>) -> String {
        let choices: &[&[&str]] = match self.protocol {
            "tasks" => &[
                &["work = '0.2t'", "work = { distribution = 'exponential', mean = '0.2t' }"],
                &[
                    "tasks = 1",
                    "input = '20kB'",
                    "deadline = '0.4t', users = 3",
                    "wait = true",
                    "tasks = 2, retries = 1",
                    "workflow = { shape = 'chain', length = 2 }",
                ],
            ],
            "documents" => &[
                &["documents = 3", "documents = 50"],
                &["deletes = 0.0", "deletes = 0.1"],
                &["write_copies = 1", "write_copies = 2", "write_copies = 'majority'"],
                &["read_copies = 1", "read_copies = 2"],
            ],
            "files" => &[
                &["files = 5, uploads = 0.3"],
                &["sizes = ['30kB']", "sizes = ['2MB']"],
                &["stored = true", "stored = false"],
            ],
            _ => &[],
        };
        format!("command = {{ {} }}", Vec::from_iter(choices.iter().map(|it| draw.one_of(it))).join(", "))
    }

    fn arrivals(&self, draw: &mut Draw<'_>) -> String {
        let every = if self.protocol == "files" { 0.5 } else { 0.2 };
        match draw.one_of(&["constant", "poisson", "closed"]) {
            "closed" => format!("kind = 'closed', clients = 2, think = '{}t'", 2.0 * every),
            kind => format!("kind = '{kind}', every = '{every}t'"),
        }
    }

    fn timed_fault(&self, draw: &mut Draw<'_>) -> String {
        let [a, _] = self.two_nodes(draw);
        let lasts = format!("lasts = '{}t'", draw.number(1..=4));
        let what = match draw.number(1..=16) {
            1..=9 => format!("{}, {lasts}", self.lasting_fault(draw)),
            10 => self.lasting_fault(draw),
            11 | 12 => {
                let disk = draw.one_of(&["everything", "torn", "nothing"]);
                format!("kind = 'crash', target = '{a}', disk = '{disk}', {lasts}")
            }
            13 => format!("kind = 'disk-stall', target = '{a}', {lasts}"),
            14 => format!("kind = 'restore', target = '{a}', {lasts}"),
            15 => format!("kind = 'disk-error', target = '{a}'"),
            _ => format!("kind = 'clock-jump', target = '{a}', by = '1t'"),
        };
        let at = draw.number(0..=9).saturating_sub(1);
        format!("fault = [{{ {what}, at = '{at}{}t' }}]", draw.one_of(&["", "", "", ".15"]))
    }

    fn feature(&self, command: &str, draw: &mut Draw<'_>) -> String {
        let last = self.nodes - 1;
        let tick = draw.number(0..=5);
        let choices: &[&str] = match draw.number(1..=15) {
            1 => &["fault = [{ kind = 'churn', target = 'except(0)', \
                up = { distribution = 'exponential', mean = '4t' }, down = { distribution = 'exponential', mean = '1t' } }]"],
            2 => {
                let file = self.outage(tick, tick + draw.number(1..=4));
                &[&format!("fault = [{{ kind = 'churn-trace', target = '{last}', file = '{file}' }}]")]
            }
            3 => {
                let target = match self.protocol {
                    "tasks" => "hub",
                    "documents" => "random(1)",
                    _ => "leader",
                };
                &[&format!(
                    "fault = [{{ kind = 'crash', target = '{target}', first = '{tick}t', every = '3.1t', lasts = '1t' }}]"
                )]
            }
            4 if !self.faults().iter().any(|fault| fault["kind"].as_str() == Some("join")) => {
                let kind = draw.one_of(&["join", "leave"]);
                &[&format!("fault = [{{ kind = '{kind}', target = '{last}', at = '{tick}t' }}]")]
            }
            4 | 5 => &[&format!("run.warmup = '{}t'", tick + 1)],
            6 => &["run.heal = '5t'", &format!("run = {{ heal = '5t', leave_down = '{last}' }}")],
            7 => &["clocks.drift_ppm = 100", "clocks.skew = '200ms'", "clocks.slack = '1ms'"],
            8 => &[&format!(
                "workload = [{{ {}, start = '3t', stop = '7t', {command} }}]",
                self.arrivals(draw)
            )],
            9 => &[
                "workload.access = '0.02t'",
                "workload.timeout = '1t'",
                "workload.loss = 0.1",
                "workload.stop = '5t'",
                "workload = { attempts = 3, patience = '0.5t' }",
            ],
            10 => &[
                "network.bandwidth = '100Mbit/s'",
                "network.uplink = '100Mbit/s'",
                "network.downlink = '10Mbit/s'",
            ],
            11 => &[
                "network.latency = { distribution = 'exponential', mean = '5ms' }",
                "network.loss = 0.05",
                "network.duplicate = 0.1",
                "network.hints = '20ms'",
            ],
            12 => &["disk.sync = '1ms'", "disk.sync = '8ms'", "disk = { sync = '1ms', blocking = true }"],
            13 => &[
                "cpu.cores = 2",
                "cpu.speed = 2.0",
                "cpu.step = '100us'",
                "cpu.discipline = 'processor-sharing'",
            ],
            14 => &["class = [{ name = 'a', count = 2 }, { name = 'b', speed = 4.0 }]"],
            _ => &["cluster.start = '2t'", "cluster.start = { distribution = 'uniform', to = '2t' }"],
        };
        draw.one_of(choices).into()
    }

    fn without_ticks(&self, value: &Value) -> Value {
        match value {
            Value::Array(items) => Value::Array(items.iter().map(|item| self.without_ticks(item)).collect()),
            Value::Table(keys) => {
                Value::Table(keys.iter().map(|(key, item)| (key.clone(), self.without_ticks(item))).collect())
            }
            _ => match self.nanos(value) {
                Some(nanos) if nanos.is_multiple_of(MS) => format!("{}ms", nanos / MS).into(),
                Some(nanos) => format!("{nanos}ns").into(),
                None => value.clone(),
            },
        }
    }
}

impl fmt::Display for Drawn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.keys.iter().try_for_each(|(key, value)| writeln!(f, "{key} = {}", self.without_ticks(value)))
    }
}

/// A folder for the files of this test. It stays, because a printed scenario may name them.
pub(super) fn scratch() -> PathBuf {
    let test = std::thread::current().name().unwrap().replace("::", "-");
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    std::fs::create_dir_all(&folder).unwrap();
    folder
}

fn merge(table: &mut Table, more: Table) {
    for (key, value) in more {
        match (table.get_mut(&key), value) {
            (Some(Value::Table(old)), Value::Table(new)) if !new.contains_key("distribution") => {
                merge(old, new)
            }
            (Some(Value::Array(old)), Value::Table(new)) => merge(old[0].as_table_mut().unwrap(), new),
            (Some(Value::Array(old)), Value::Array(new)) if key == "fault" || key == "workload" => {
                old.extend(new)
            }
            (_, value) => _ = table.insert(key, value),
        }
    }
}
