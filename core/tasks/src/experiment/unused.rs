//! The parameters that other parameters leave without effect, and the nodes that read each parameter.

use seedbed_contract::UnusedKey;
use seedbed_contract::unused_key::Readers;

use crate::cluster::{Config, Parameters};
use crate::hub::{DagPolicy, Health, NodePolicy, QueuePolicy};
use crate::trust::{Comparison, Saboteur, Validation};

/// A task may name its own validation, and a custom policy takes the place of the hub's.
const OTHER_VALIDATION: &[&str] = &["workload.command.validation", "policy.trust"];
/// Custom policies of all kinds see the properties of a task.
const CUSTOM_POLICIES: &[&str] =
    &["policy.trust", "policy.node", "policy.queue", "policy.workflow", "policy.batch"];
/// Custom policies of all kinds also see the records that the hub keeps of workers.
const READERS_OF_RECORDS: &[&str] = &[
    "workload.command.validation",
    "policy.trust",
    "policy.node",
    "policy.queue",
    "policy.workflow",
    "policy.batch",
];

const READERS_OF_OUTPUTS: &[&str] = &[
    "workload.command.offload",
    "policy.trust",
    "policy.node",
    "policy.queue",
    "policy.workflow",
    "policy.batch",
];
const UNREAD_OUTPUT: &str = "without `offload`, nothing reads it, so it is neither sent nor lost. For the data that the tasks of a \
    workflow pass on, write `workflow.data`";

pub(crate) fn keys(parameters: &Parameters) -> Vec<UnusedKey> {
    let Parameters { hub, trust, saboteur, .. } = parameters;
    let mut keys = vec![
        UnusedKey::new("overlay", "the protocol never asks for its neighbours"),
        UnusedKey::new(
            "clocks.skew",
            "no figure depends on the wall clock. `clocks.drift_ppm` changes the timers",
        ),
        UnusedKey::new("fault.grace", "a worker that leaves hands its tasks back at once"),
        UnusedKey::on_real_engine(
            "workload.command.program",
            "its workers list no programs, so these tasks fail",
        ),
        UnusedKey::on_real_engine(
            "params.worker.speed",
            "real workers all compute at the speed of this machine",
        ),
    ];
    let mut output = UnusedKey::new("workload.command.output", UNREAD_OUTPUT);
    output.unless = READERS_OF_OUTPUTS;
    keys.push(output);
    let mut need = |paths: &[&'static str], is_met: bool, setting: &str, unless| {
        if !is_met {
            keys.extend(paths.iter().map(|path| {
                let mut key = UnusedKey::new(path, format!("it needs {setting}"));
                key.unless = unless;
                key
            }));
        }
    };
    let mut read_by = |paths: &[&'static str], readers: &[Validation], unless| {
        let names: Vec<String> =
            readers.iter().map(|it| format!("`validation = \"{}\"`", it.name())).collect();
        let hint = match (paths, trust.validation) {
            (["params.quorum"], Validation::Quorum) => "; the size of a majority vote is `overlap`",
            _ => "",
        };
        need(paths, readers.contains(&trust.validation), &(names.join(" or ") + hint), unless);
    };
    use Validation::{BetaReputation, BoincAdaptive, Credibility, Districloud, MFirst, Quorum};
    read_by(&["params.overlap"], &[Districloud, Quorum], OTHER_VALIDATION);
    read_by(&["workload.command.overlap"], &[Districloud, Quorum, BoincAdaptive], READERS_OF_RECORDS);
    read_by(&["params.matches"], &[MFirst], OTHER_VALIDATION);
    read_by(&["params.quorum"], &[BoincAdaptive], OTHER_VALIDATION);
    read_by(&["params.quota"], &[BoincAdaptive], READERS_OF_RECORDS);
    read_by(&["params.threshold"], &[Districloud, BetaReputation], OTHER_VALIDATION);
    let of_credibility = ["params.confidence", "params.prior", "params.spot_checks", "params.blacklist"];
    read_by(&of_credibility, &[Credibility], OTHER_VALIDATION);
    read_by(&["params.weight", "params.audits"], &[BetaReputation], OTHER_VALIDATION);
    read_by(&["params.memory"], &[BetaReputation], READERS_OF_RECORDS);

    let has_tolerance = trust.compare == Comparison::Tolerance;
    need(&["params.absolute", "params.relative"], has_tolerance, "`compare = \"tolerance\"`", &[]);
    need(&["params.aging"], hub.queue == QueuePolicy::Priority, "`queue = \"priority\"`", &["policy.queue"]);
    need(
        &["workload.command.priority", "workload.command.fixed_priority"],
        hub.queue == QueuePolicy::Priority,
        "`queue = \"priority\"`",
        CUSTOM_POLICIES,
    );
    need(
        &["params.active"],
        hub.queue == QueuePolicy::Districloud,
        "`queue = \"districloud\"`",
        &["policy.queue"],
    );
    need(&["params.choices"], hub.node == NodePolicy::PowerOfD, "`node = \"power-of-d\"`", &["policy.node"]);
    let balances_load =
        matches!(hub.node, NodePolicy::ShortestQueue | NodePolicy::LeastLoaded | NodePolicy::PowerOfD);
    need(&["params.ties"], balances_load, "`shortest-queue`, `least-loaded` or `power-of-d` as `node`", &[]);
    // A `[[command]]` may submit anything. A custom policy that is never asked has its own warning.
    let workflows = &["workload.command.workflow", "command", "policy.workflow"];
    need(&["params.dag", "policy.workflow"], false, "a `workflow` in `[workload.command]`", workflows);
    need(
        &["params.queue", "policy.queue"],
        hub.queue != QueuePolicy::Edf,
        "a `deadline` in `[workload.command]`; without one, `edf` acts like `easy`",
        &["workload.command.deadline", "command", "policy.queue"],
    );
    let has_plan = !matches!(hub.dag, DagPolicy::None | DagPolicy::DynamicList);
    need(&["params.plan_times"], has_plan, "a `dag` that plans, such as `heft`", &["policy.workflow"]);
    let of_detector = ["params.phi", "params.window", "params.deviation", "params.pause"];
    need(&of_detector, hub.health == Health::PhiAccrual, "`health = \"phi-accrual\"`", &[]);
    let renames = saboteur.iter().any(|group| matches!(group.conduct, Saboteur::Whitewashing { .. }));
    need(&["params.anonymous"], renames, "a `whitewashing` saboteur", &["class.params.saboteur"]);
    keys
}

/// See `Declarations::readers`.
pub(crate) fn readers(config: &Config, key: &str) -> Readers {
    let Parameters { replicas, any_hub, .. } = config.parameters;
    let workers = |first| Readers { name: "workers", nodes: first..config.nodes, must_agree: false };
    let hubs =
        Readers { name: "hubs", nodes: 0..if any_hub { config.nodes } else { replicas }, must_agree: false };
    match key {
        "replicas" | "any_hub" => {
            Readers { name: "hubs and workers", nodes: 0..config.nodes, must_agree: true }
        }
        "heartbeat" | "worker" if config.has_pairs() => workers(0),
        "heartbeat" | "worker" | "saboteur" => workers(replicas),
        "hubs_compute" | "flaw" => hubs,
        _ if key.starts_with("log.") && key != "log.checkpoint" => hubs,
        // A hub that begins to lead writes its rules to the log.
        _ => Readers { must_agree: true, ..hubs },
    }
}
