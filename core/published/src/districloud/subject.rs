//! The cloud as a subject of experiments.

use seedbed_contract::{
    Answer, Check, Declarations, Dice, Directions, Metric, NodeId, Subject, Turn, UnusedKey,
};

use super::{
    Command, Config, DistriCloud, DistriCloudProbe, HUB, Load, Parameters, Refusal, Reply, Rule, draw,
};

impl Subject for DistriCloud {
    type Settings = Parameters;
    type Load = Load;
    type Probe = DistriCloudProbe;
    const ABOUT: &'static str =
        "cloud of a hub and nodes: the hub assigns tasks by fit and trust, and accepts answers by trust";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        if nodes < 2 {
            return Err("needs at least 2 nodes: the hub, and a node that works".into());
        }
        if parameters.malicious >= nodes {
            return Err(format!(
                "`malicious` = {} exceeds the number of nodes without the hub",
                parameters.malicious
            ));
        }
        Ok(Config::new(parameters, nodes))
    }

    fn config_of_run(config: &Config, seed: u64) -> Option<Config> {
        (config.parameters.malicious > 0).then(|| config.with_drawn_liars(seed))
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = vec![UnusedKey::new("overlay", "the protocol never asks for its neighbours")];
        let mut add = |paths: &[&'static str], reason: &str| {
            keys.extend(paths.iter().map(|path| UnusedKey::new(path, reason)));
        };
        add(
            &["cpu.cores", "cpu.speed", "cpu.node", "cpu.discipline"],
            "a node does one task at a time, and needs its `work` for it",
        );
        if parameters.rule != Rule::Custom {
            add(&["params.unread_capacity", "params.blind_fit"], "only `rule = \"custom\"` reads it");
        }
        if parameters.rule != Rule::Fifo {
            add(&["params.oldest_heartbeat"], "only `rule = \"fifo\"` reads it");
        }
        if parameters.malicious == 0 {
            add(&["params.malicious_trust", "params.lies"], "no node is `malicious`");
        }
        keys
    }

    fn metrics() -> Vec<Metric> {
        let metric = Metric::number;
        let mut metrics = vec![
            Metric::total("submitted", "", "tasks that clients submitted"),
            Metric::total("validated", "", "tasks with an accepted answer"),
            Metric::total("failed_validations", "", "how often no answer to a task had enough trust"),
            Metric::total("purged", "", "tasks that the hub gave up because it found no node for them"),
            metric("open", "", "tasks that are unfinished at the end"),
            metric(
                "stuck",
                "",
                "unfinished tasks at the end whose nodes have all answered, but which the hub neither ends nor assigns \
                 to other nodes that could do them",
            ),
            Metric::total("accepted_wrong", "", "tasks for which the hub accepted a wrong answer"),
            Metric::samples("support", "ratio", "share of the trust that supports the accepted answer"),
            metric("score", "", "trust in results: ten times the mean of `support`"),
            Metric::samples("wait_s", "s", "from the start of the run until each answer to an assignment"),
            metric("wait_min_s", "s", "from the start of the run until the first answer to an assignment"),
            Metric::samples("response_s", "s", "from the submission of a task to its accepted answer"),
            metric("makespan_s", "s", "from the start of the run until the last accepted answer"),
            Metric::samples("node_answers", "", "answers of each node"),
            metric(
                "jain",
                "ratio",
                "Jain's fairness index of the answers per node: 1 if all nodes gave the same number",
            ),
            metric("jobs_per_task", "ratio", "answers per finished task"),
            metric("trust_honest", "", "mean trust in honest nodes at the end"),
            metric("trust_malicious", "", "mean trust in malicious nodes at the end"),
        ];
        metrics.extend(choices());
        metrics.extend(published());
        metrics
    }

    fn declarations() -> Declarations<Self> {
        let directions = Directions::new()
            .lower(&[
                "purged",
                "stuck",
                "accepted_wrong",
                "wait_s",
                "wait_min_s",
                "response_s",
                "makespan_s",
                "to_busy",
                "passed_over",
                "too_small",
                "late",
            ])
            .higher(&["jain"])
            .neither(&[
                "submitted",
                "validated",
                "failed_validations",
                "open",
                "support",
                "score",
                "node_answers",
                "jobs_per_task",
                "trust_honest",
                "trust_malicious",
                "assigned",
                "deleted",
                "inactive",
                "published_65_min_s",
                "published_65_mean_s",
                "published_65_max_s",
                "published_66_min_s",
                "published_66_mean_s",
                "published_66_max_s",
                "mean_to_published",
                "max_to_published",
            ]);
        let mut declarations = Declarations::default().with_directions(directions);
        declarations.needs_retransmissions = true;
        declarations.retries.is_definite_failure = |reply| matches!(reply, Reply::Refused(_));
        declarations.whole_run_metrics =
            &["open", "stuck", "makespan_s", "wait_min_s", "mean_to_published", "max_to_published"];
        declarations
    }

    fn checks() -> Vec<Check> {
        let check = |name, about| Check { name, about };
        vec![
            check(
                "no-stuck-task",
                "once all nodes of a task have answered, the hub ends it or assigns it to other nodes, if \
                 there are any",
            ),
            check("only-right-answers", "the hub accepts no wrong answer"),
        ]
    }

    fn conditions() -> Vec<Check> {
        vec![Check { name: "board-empty", about: "all tasks are finished" }]
    }

    fn roles() -> &'static [&'static str] {
        &["hub", "node"]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Hub(hub) => {
                let active = hub.board().members().filter(|(_, member)| member.active).count();
                vec![
                    ("tasks", hub.board().tasks().count().to_string()),
                    ("nodes active", format!("{active} of {}", hub.board().members().len())),
                ]
            }
            Self::Node(node) => {
                vec![("works on", node.working().map_or_else(|| "nothing".into(), |task| task.0.to_string()))]
            }
        }
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "The hub ignores capacity: a node may get any number of tasks, even tasks that it is too small \
             for.",
            "If a silent node loses its assignment, the task may complete without enough answers, and be \
             stuck for ever.",
            "A node that is caught in less than a third of its lies gains trust by lying.",
            "A node that works for longer than inactive_after loses its task, and the hub discards its \
             answer.",
            "The hub is a single point of failure. A crash of it is not modelled: it would forget \
             everything.",
        ]
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        (turn.nth < load.tasks).then(|| Command::Submit(draw::spec(load, dice)))
    }

    fn may_repeat(command: &Command) -> bool {
        !matches!(command, Command::Submit(_))
    }

    fn serving_nodes(_: &Config, _: &Load, _: u32) -> Option<Vec<NodeId>> {
        Some(vec![HUB])
    }

    fn command_kind(_: &Command) -> Option<&'static str> {
        Some("submit")
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        let Reply::Refused(refusal) = reply else { return None };
        let reason = match refusal {
            Refusal::NotTheHub => "the node is not the hub",
            Refusal::Full => "the hub has too many tasks",
            Refusal::Overlap => "the task asks for no node, or for too many",
        };
        Some(reason.into())
    }

    fn answer(reply: &Reply) -> Answer {
        match reply {
            Reply::Submitted(_) => Answer::Done,
            Reply::Refused(_) => Answer::Failed,
        }
    }
}

/// The metrics of assignments.
fn choices() -> [Metric; 7] {
    let metric = Metric::total;
    [
        metric("assigned", "", "assignments that the hub made"),
        metric("to_busy", "", "assignments to nodes that were busy with another task"),
        metric("passed_over", "", "assignments for which another node would have fitted better"),
        metric(
            "too_small",
            "",
            "assignments to a node that was too small, although another was large enough",
        ),
        metric("deleted", "", "assignments that silent nodes lost"),
        metric("late", "", "answers of nodes that had lost their assignment"),
        metric("inactive", "", "how often the hub marked a node inactive"),
    ]
}

/// The metrics for comparison with the published figures.
fn published() -> [Metric; 8] {
    let metric = Metric::number;
    [
        metric("published_65_min_s", "s", "shortest wait in figure 6.5, with the same rule, nodes and tasks"),
        metric("published_65_mean_s", "s", "mean wait in figure 6.5, with the same rule, nodes and tasks"),
        metric("published_65_max_s", "s", "longest wait in figure 6.5, with the same rule, nodes and tasks"),
        metric("published_66_min_s", "s", "shortest wait in figure 6.6, with the same rule, nodes and tasks"),
        metric("published_66_mean_s", "s", "mean wait in figure 6.6, with the same rule, nodes and tasks"),
        metric("published_66_max_s", "s", "longest wait in figure 6.6, with the same rule, nodes and tasks"),
        metric(
            "mean_to_published",
            "ratio",
            "measured mean wait, with those of a warm-up, relative to the mean of both published values",
        ),
        metric(
            "max_to_published",
            "ratio",
            "measured longest wait, with those of a warm-up, relative to the mean of both published values",
        ),
    ]
}
