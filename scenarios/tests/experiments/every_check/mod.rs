//! Every safety check of every built-in protocol has been seen to fail: in a scenario, or on the falsified trace of a correct run.

mod trace;

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::*;
use seedbed_core_cache as cache;
use seedbed_core_documents::replica::Replica;
use seedbed_core_elections::bully::Bully;
use seedbed_core_elections::raft::Raft;
use seedbed_core_elections::ring::Ring;
use seedbed_core_elections::swim;
use seedbed_core_files as objects;
use seedbed_core_functions as services;
use seedbed_core_kv as kv;
use seedbed_core_log as log;
use seedbed_core_log::EmbedsLog;
use seedbed_core_published::chunks;
use seedbed_core_tasks::cluster::{self, Cluster};
use seedbed_core_tasks::hub::CopyId;
use seedbed_core_users as access;

use self::trace::{Commands, Event, Moment, SCRIPT, Script, Trace, Violated};
use crate::probes::findings;

const WRONG_DIGEST: BlobId = BlobId([0; 32]);

#[test]
fn every_safety_check_can_be_violated() {
    let mut never_violated = Vec::new();
    for (protocol, entry) in seedbed_full::protocols::built_in().entries() {
        let violated: Violated = violations(protocol).into_iter().flatten().collect();
        let others = entry.checks().into_iter().filter(|check| !violated.contains(check.name));
        never_violated.extend(others.map(|check| format!("{protocol}: {}", check.name)));
    }
    assert!(never_violated.is_empty(), "add a case to `violations` for {never_violated:#?}");
}

#[test]
fn linearizability_is_judged_unasked_where_it_is_promised() {
    for (protocol, command) in
        [("access", ""), ("files", "workload.command = { files = 2, sizes = ['1kB'] }"), ("kv", "")]
    {
        let violated = in_scenario(&format!(
            r#"
            protocol = "{protocol}"
            run.duration = "8s"
            cluster.nodes = 3
            workload.kind = "constant"
            workload.start = "2s"
            workload.every = "100ms"
            {command}
            fault = [{{ kind = "crash", target = "all", disk = "everything", at = "4s", lasts = "100ms" }}]
            "#
        ));
        assert!(violated.contains("linearizable"), "{protocol}: {violated:?}");
    }
}

/// What each case of a protocol violates.
fn violations(protocol: &str) -> Vec<Violated> {
    match protocol {
        "access" => of_log::<access::Access>(SCRIPT, |term| log::Message::TakeOver { term }),
        "bully" => vec![Trace::<Bully>::of(SCRIPT).doubled()],
        "cache" => of_cache(),
        "chunks" => of_chunks(),
        "distri" => vec![in_scenario(SERVERS_CRASH)],
        "districloud" => vec![in_scenario(ALL_NODES_LIE), in_scenario(NODE_COMES_LATE)],
        "documents" => of_documents(),
        "files" => of_files(),
        "kv" => of_kv(),
        "raft" => of_raft(),
        "ring" => vec![Trace::<Ring>::of(SCRIPT).doubled()],
        "scheduler" => of_scheduler(),
        "services" => of_services(),
        "swim" => of_swim(),
        _ => Vec::new(),
    }
}

const SERVERS_CRASH: &str = r#"
protocol = "distri"
run.duration = "5s"
cluster.nodes = 2
workload = { kind = "closed", clients = 1, to = "clients" }
fault = [{ kind = "crash", target = "0", at = "4s" }]
"#;

const ALL_NODES_LIE: &str = r#"
protocol = "districloud"
run.duration = "20min"
cluster.nodes = 2
params = { malicious = 1, trust = 5 }
workload = { kind = "closed", clients = 1, to = "hub", command = { overlap = 1, trust = 1 } }
"#;

/// The task needs two nodes, and the second one comes when the first one has answered.
const NODE_COMES_LATE: &str = r#"
protocol = "districloud"
run.duration = "30min"
cluster.nodes = 3
params.trust = 5
workload = { kind = "closed", clients = 1, start = "5min", to = "hub", command = { overlap = 2, trust = 1 } }
fault = [{ kind = "crash", target = "2", at = "1s", lasts = "15min" }]
"#;

fn in_scenario(text: &str) -> Violated {
    findings(text, &[]).violated.into_keys().map(String::from).collect()
}

/// Histories that no single cluster can have: events twice, events undone, and two runs with the same terms.
fn impossible_histories<P: Subject>(script: Script, commands: Commands<P>) -> Vec<Violated> {
    let trace = Trace::<P>::with_commands(Script { restart: Some(2), ..script }, commands);
    let mut cases = vec![trace.doubled(), trace.undone()];
    for seed in 1..=2 {
        let other =
            Trace::with_commands(Script { seed, restart: Some(script.commands - 2), ..script }, commands);
        cases.extend([trace.followed_by(&other), other.followed_by(&trace)]);
    }
    cases
}

fn of_log<P: Subject>(script: Script, take_over: fn(u64) -> P::Message) -> Vec<Violated> {
    let mut cases = impossible_histories::<P>(script, P::command);
    cases.push(Trace::<P>::of(script).falsified(|moment| {
        if let Event::Sent(_, message) = &mut moment.event {
            *message = take_over(1);
        }
    }));
    cases
}

fn of_embedded_log<P: Subject + EmbedsLog>(script: Script) -> Vec<Violated> {
    of_log::<P>(script, |term| P::wrap_message(log::Message::TakeOver { term }))
}

fn of_cache() -> Vec<Violated> {
    let script = Script { load: "keys = 1\npurges = 0.4", ..SCRIPT };
    let mut cases = of_embedded_log::<cache::Cache>(script);
    let mut oldest = None;
    cases.push(Trace::<cache::Cache>::of(script).falsified(|moment| {
        if let Event::Reply(_, cache::Reply::Content(number)) = &mut moment.event {
            *number = *oldest.get_or_insert(*number);
        }
    }));
    cases
}

fn of_chunks() -> Vec<Violated> {
    let trace = Trace::<chunks::Chunks>::of(Script { load: "files = 1", ..SCRIPT });
    let wrong_content = trace.falsified(|moment| {
        if let Event::Reply(_, chunks::Reply::Downloaded { digest, .. }) = &mut moment.event {
            *digest = WRONG_DIGEST;
        }
    });
    let down_and_empty = trace.falsified(|moment| {
        moment.states[1] = None;
        moment.blobs = BlobState::Absent;
    });
    vec![wrong_content, down_and_empty]
}

fn of_documents() -> Vec<Violated> {
    let script = Script { load: "script = ['put', 'get', 'put', 'get', 'delete']", commands: 5, ..SCRIPT };
    let deleted = Trace::<Replica>::of(script);
    let kept = Trace::<Replica>::of(Script { commands: 4, ..script });
    let reads_again = kept.moments.iter().filter(|moment| {
        matches!(moment.event, Event::Command(CommandId(1), _) | Event::Reply(CommandId(1), _))
    });
    vec![
        kept.followed_by(&kept),
        kept.judge(kept.moments.iter().chain(reads_again)),
        kept.rolled_back(kept.before_command(0)),
        deleted.rolled_back(deleted.before_command(4)),
    ]
}

fn of_files() -> Vec<Violated> {
    use objects::{Command, Entry, Files, Notice, Reply};
    const UNENCRYPTED: &str = r#"
        protocol = "files"
        params.flaw = "unencrypted"
        run.duration = "3s"
        cluster.nodes = 3
        workload = { kind = "constant", every = "2s", command.sizes = ["1kB"] }
    "#;
    let script = Script { load: "files = 4\nsizes = ['64KiB']\nhealth = 0.5", ..SCRIPT };
    let mut cases = of_embedded_log::<Files>(script);
    cases.push(in_scenario(UNENCRYPTED));
    let trace = Trace::<Files>::of(script);
    cases.push(trace.falsified(|moment| moment.blobs = BlobState::Absent));
    cases.push(trace.falsified(|moment| {
        if let Event::Reply(_, Reply::Downloaded(_, digest)) = &mut moment.event {
            *digest = WRONG_DIGEST;
        }
    }));
    let mut stored = None;
    cases.push(trace.falsified(|moment| {
        moment.blobs = BlobState::Absent;
        match moment.event {
            Event::Notice(Notice::Stored(id)) => stored = Some(id),
            Event::End => moment.event = Event::Notice(Notice::Deleted(stored.expect("a chunk"), 1)),
            _ => {}
        }
    }));
    // Views are granted of a share that nobody has made.
    cases.push(trace.falsified(|moment| match &mut moment.event {
        Event::Command(_, command) => *command = Command::from(Entry::View(0, 0, 0)),
        Event::Reply(_, reply) => *reply = Reply::Answer(objects::Answer::Viewed(0)),
        _ => {}
    }));
    cases
}

fn of_kv() -> Vec<Violated> {
    const FEED_REWINDS: &str = r#"
        protocol = "kv"
        params.flaw = "feed-rewinds"
        run.duration = "2s"
        cluster.nodes = 3
        workload = { kind = "constant", every = "50ms", command.feeds = 0.8 }
    "#;
    let mut cases = of_log::<kv::Kv>(SCRIPT, |term| log::Message::TakeOver { term });
    cases.push(in_scenario(FEED_REWINDS));
    cases
}

fn of_raft() -> Vec<Violated> {
    let mut cases = impossible_histories::<Raft>(SCRIPT, <Raft as Subject>::command);
    let leased =
        Trace::<Raft>::of(Script { params: "pre_vote = true\nstickiness = true\nlease = true", ..SCRIPT });
    cases.push(leased.falsified(|moment| moment.node.0 = (moment.node.0 + 1) % SCRIPT.nodes));
    cases
}

fn of_scheduler() -> Vec<Violated> {
    let mut cases = of_embedded_log::<Cluster>(Script { params: "replicas = 3", nodes: 4, ..SCRIPT });
    let chain = Trace::<Cluster>::of(Script {
        params: "validation = 'none'",
        load: "work = '200ms'\nworkflow = { shape = 'chain', length = 2 }",
        commands: 2,
        ..SCRIPT
    });
    cases.push(chain.doubled());
    cases.push(chain.rolled_back(chain.before_command(0)));
    // The hub reports assignments and answers that its state does not bear out.
    cases.push(chain.frozen(chain.before_command(1)));
    // Workers begin copies, and end none.
    cases.push(chain.falsified(|moment| {
        if let Event::Notice(cluster::Notice::Ended { copy, .. }) = &mut moment.event {
            *copy = CopyId(u64::MAX);
        }
    }));
    cases.push(of_damaged_hub());
    cases
}

/// A hub starts from a checkpoint in which a task wants no workers. The field is private, so each byte with its value is tried.
fn of_damaged_hub() -> Violated {
    const WANTED: u8 = 29;
    let trace = Trace::<Cluster>::of(Script {
        params: "log.checkpoint = '1KiB'\nvalidation = 'districloud'\noverlap = 29",
        load: "tasks = 4\ntags = ['of-no-worker']",
        nodes: 2,
        restart: Some(SCRIPT.commands - 1),
        ..SCRIPT
    });
    let end = trace.moments.last().expect("an end");
    let keys = Keys::from_seed(0);
    let mut violated = Violated::new();
    for (index, record) in trace.log.iter().enumerate() {
        let cluster::Record::Log(log::Record::Page { generation, bytes }) = record else { continue };
        for place in (0..bytes.len()).filter(|place| bytes[*place] == WANTED) {
            let mut damaged = bytes.to_vec();
            damaged[place] = 0;
            let mut records = trace.log.clone();
            records[index] =
                cluster::Record::Log(log::Record::Page { generation: *generation, bytes: damaged.into() });
            let mut hub = Cluster::boot(&trace.config, NodeId(0));
            let dice = Dice::new(&keys, NodeId(0), Life(1), 0);
            hub.step(
                Input::Start { log: records },
                &mut Context::new(end.now(), Time::ZERO, NodeId(0), dice, &mut VecDeque::new()),
            );
            let mut moment: Moment<Cluster> = end.clone();
            moment.states[0] = Some(Arc::new(hub));
            violated.extend(trace.judge([&moment]));
        }
    }
    violated
}

fn of_services() -> Vec<Violated> {
    let mut cases = of_embedded_log::<services::FunctionNode>(SCRIPT);
    // Calls write nothing to the log.
    cases.extend(impossible_histories::<services::FunctionNode>(SCRIPT, |_, _, dice| {
        let entry = services::Entry::Remove(format!("function-{}", dice.below(100)));
        Some(services::Command::Log(log::Command::Change { entry, key: None }))
    }));
    cases
}

fn of_swim() -> Vec<Violated> {
    let trace = Trace::<swim::Swim>::of(Script { interval: Duration::from_secs(10), ..SCRIPT });
    let unnoticed_crash = trace.falsified(|moment| {
        if moment.node == NodeId(2) && matches!(moment.event, Event::Up(_)) {
            moment.event = Event::Down;
        }
    });
    let invented_news = trace.falsified(|moment| {
        if let Event::Sent(to, message) = &mut moment.event {
            message.news.push(swim::News {
                about: *to,
                incarnation: 99,
                standing: swim::Standing::Alive,
                by: moment.node,
            });
        }
    });
    vec![unnoticed_crash, invented_news]
}
