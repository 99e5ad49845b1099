//! What the real engine cannot do: an error at the line that asks for it, before anything runs.

use seedbed_contract::settings::{Node, Problem, Problems, Span, Value};

use super::Registry;
use crate::scenario::{CpuSpec, DiskLoss, Scenario, Ties, What};

/// More nodes than this would share a machine's cores so finely that its scheduler decides what is measured.
pub const NODES_MAX: u32 = 64;

/// As many jobs as a node may be set to do at once when it is deployed.
pub const CORES_MAX: u32 = 1_024;

const MEASURED: &str =
    "remove the key: it describes a machine to the simulator, and this engine uses a real one";

const REAL_BYTES: &str = "carries real bytes only";

impl Registry {
    /// What a user can do who needs the real engine, and whose program lacks it.
    #[must_use]
    pub fn way_to_real_engine(&self) -> &'static str {
        if cfg!(unix) {
            self.library().larger_program
        } else {
            "the real engine needs Linux or macOS. On Windows, try WSL 2"
        }
    }
}

/// Refuses a workload by what its files have turned out to hold.
pub(crate) fn refuse_workload(root: &Node, key: &str, why: &str) -> Problem {
    Problem::new(place(root, &["workload", "command", key]), format!("the real engine {REAL_BYTES}"))
        .help(why)
}

/// All that this scenario asks and the real engine cannot do. `root` is what it was read from.
pub(crate) fn refuse(
    scenario: &Scenario,
    root: &Node,
    registry: &Registry,
    is_on_machines: bool,
) -> Result<(), Problems> {
    let mut problems = Problems::default();
    let mut cannot = |path: &[&str], why: &str, help: &str| {
        // On machines, these tables do not apply at all.
        if !(is_on_machines && matches!(path[0], "network" | "disk")) {
            problems.push(Problem::new(place(root, path), format!("the real engine {why}")).help(help));
        }
    };
    if is_on_machines {
        refuse_on_machines(scenario, &mut cannot);
    }
    if registry.find(&scenario.protocol).is_some_and(|entry| entry.attachment().is_none()) {
        cannot(&["protocol"], "is not part of this program", registry.way_to_real_engine());
    }
    if scenario.cluster.nodes > NODES_MAX {
        let why = format!("runs at most {NODES_MAX} nodes");
        cannot(&["cluster", "nodes"], &why, "all of them share this machine's cores");
    }
    if scenario.run.ties == Ties::Keyed {
        let help = "remove the key: in real time, no two events happen at exactly the same moment";
        cannot(&["run", "ties"], "cannot draw the order of simultaneous events", help);
    }
    if root.table().and_then(|root| root.find("run")?.table()?.find("upgrade")).is_some() {
        cannot(&["run", "upgrade"], "runs only the present version", "run the scenario with `--engine sim`");
    }
    if scenario.cpu.step.is_some() {
        let help = "remove the key: a step takes the time that this machine needs";
        cannot(&["cpu", "step"], "cannot make a step slower", help);
    }
    refuse_cpus(&scenario.cpu, &mut cannot);
    let script = &scenario.script;
    for (key, count) in
        [("command", script.command.len()), ("crash", script.crash.len()), ("draw", script.draw.len())]
    {
        if count > 0 {
            cannot(&[key], &format!("cannot follow `[[{key}]]`"), "run the scenario with `--engine sim`");
        }
    }
    if scenario.past.is_some() {
        cannot(&["past"], "cannot continue from recordings", "run the scenario with `--engine sim`");
    }
    if let Some(table) = scenario.workload_spec().kind().simulation_only_table() {
        cannot(&[table], &format!("has no clients for `[{table}]`"), "run the scenario with `--engine sim`");
    }
    if scenario.clocks.slack.is_some() {
        cannot(&["clocks", "slack"], "cannot set how late timers fire", MEASURED);
    }
    if scenario.network.overhead.is_some() {
        cannot(&["network", "overhead"], "cannot set the time that this machine adds to a message", MEASURED);
    }
    let network = &scenario.network;
    for (key, is_set, why) in [
        ("uplink", network.uplink.is_some(), "cannot limit the bandwidth of a node, only that of each link"),
        (
            "downlink",
            network.downlink.is_some(),
            "cannot limit the bandwidth of a node, only that of each link",
        ),
        ("traffic", network.traffic, "does not count messages by node and by kind"),
    ] {
        if is_set {
            cannot(&["network", key], why, "remove the key, or run the scenario with `--engine sim`");
        }
    }
    if scenario.overlay.is_some() {
        cannot(&["overlay"], "gives its nodes no neighbours", "run the scenario with `--engine sim`");
    }
    if !scenario.class.is_empty() {
        cannot(
            &["class"],
            "gives all nodes the same parameters and the same machine",
            "run the scenario with `--engine sim`",
        );
    }
    if scenario.disk.blocking {
        let help = "remove the key: a real node takes inputs while its disk works";
        cannot(&["disk", "blocking"], "cannot make a node wait for its disk", help);
    }
    let entry = registry.find(&scenario.protocol);
    if let Some((key, why)) = entry.and_then(|entry| entry.unreal(scenario)) {
        cannot(&["workload", "command", key], REAL_BYTES, &why);
    }
    for (index, fault) in scenario.fault.iter().enumerate() {
        let why = match fault.what {
            What::DiskRot { .. } => "cannot damage data on a disk",
            What::Restore { .. } | What::OldCopy { .. } => "cannot put back an old copy of a disk",
            What::Join { .. } | What::Leave { .. } => "has the same members for a whole run",
            What::Byzantine { .. } => "runs no Byzantine nodes",
            _ => continue,
        };
        let help = "remove the fault, or run the scenario with `--engine sim`";
        cannot(&["fault", &index.to_string(), "kind"], why, help);
    }
    if problems.is_empty() { Ok(()) } else { Err(problems) }
}

/// What works only if all nodes share one process, which shapes their links, disks and clocks.
fn refuse_on_machines(scenario: &Scenario, cannot: &mut impl FnMut(&[&str], &str, &str)) {
    const HELP: &str = "remove it, or run the scenario without `--cluster`";
    for (key, is_set) in
        [("skew", scenario.clocks.skew.is_some()), ("drift_ppm", scenario.clocks.drift_ppm > 0)]
    {
        if is_set {
            cannot(&["clocks", key], "cannot set the clocks of machines", HELP);
        }
    }
    if !scenario.script.message.is_empty() {
        cannot(&["message"], "cannot follow `[[message]]` on machines", HELP);
    }
    for (index, fault) in scenario.fault.iter().enumerate() {
        let (key, why) = match fault.what {
            What::Lossy { .. } | What::Slow { .. } => ("kind", "can only cut the links between machines"),
            What::DiskStall { .. } | What::DiskError { .. } => {
                ("kind", "cannot disturb the disks of machines")
            }
            What::ClockDrift { .. } => ("kind", "cannot let the clocks of machines drift"),
            What::Crash { disk: DiskLoss::Everything, .. }
            | What::Churn { disk: DiskLoss::Everything, .. }
            | What::ChurnTrace { disk: DiskLoss::Everything, .. } => {
                ("disk", "cannot empty the disks of machines")
            }
            _ => continue,
        };
        cannot(&["fault", &index.to_string(), key], why, HELP);
    }
}

/// A node does as many jobs at once as it has cores; how fast, and by whose turn, is this machine's.
fn refuse_cpus(cpu: &CpuSpec, cannot: &mut impl FnMut(&[&str], &str, &str)) {
    let mut look = |path: &[&str], cores: Option<u32>, speed: Option<f64>| {
        if cores.is_some_and(|cores| cores > CORES_MAX) {
            let why = format!("runs at most {CORES_MAX} concurrent jobs of a node");
            cannot(&[path, &["cores"]].concat(), &why, "each job needs a thread of this machine");
        }
        if speed.is_some_and(|speed| speed != 1.0) {
            let why = "cannot set the speed of the CPUs that run jobs";
            cannot(&[path, &["speed"]].concat(), why, MEASURED);
        }
    };
    look(&["cpu"], cpu.cores, cpu.speed);
    for (index, node) in cpu.node.iter().enumerate() {
        look(&["cpu", "node", &index.to_string()], node.cores, node.speed);
    }
    if cpu.discipline != CpuSpec::default().discipline {
        cannot(&["cpu", "discipline"], "cannot set the order of jobs", MEASURED);
    }
}

/// Where the value at this path was written, or as near to it as something was.
fn place(root: &Node, path: &[&str]) -> Span {
    let mut node = root;
    for key in path {
        let next = match &node.value {
            Value::Table(table) => table.find(key),
            Value::List(list) => key.parse().ok().and_then(|index: usize| list.get(index)),
            _ => None,
        };
        match next {
            Some(next) => node = next,
            None => break,
        }
    }
    node.span
}
