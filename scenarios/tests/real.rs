//! The real engine: short runs of every protocol, and what it refuses.

#[path = "../../tests/support/slow_motion.rs"]
mod slow_motion;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use seedbed_contract::Subject;
use seedbed_core_published::chunks::Chunks;
use seedbed_real::engine::Scratch;
use seedbed_runner::batch::run_all_real;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::registry::Registry;
use seedbed_sim::fault::Action;
use seedbed_transport::host::JobRunner;

fn load(name: &str, text: &str) -> Result<Experiment, String> {
    load_from(&seedbed_full::protocols::built_in(), name, text)
}

fn load_from(registry: &Registry, name: &str, text: &str) -> Result<Experiment, String> {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("real");
    std::fs::create_dir_all(&folder).unwrap();
    let path = folder.join(format!("{name}.toml"));
    std::fs::write(&path, text).unwrap();
    let request = Request { engine: Engine::Real, seeds: Some(Seeds(3..4)), ..Request::default() };
    Experiment::load(&path, registry, request).map_err(|report| report.to_string())
}

fn run(name: &str, text: &str) -> (Experiment, RunOutcome) {
    let experiment = load(name, text).unwrap_or_else(|report| panic!("{report}"));
    let scratch = Scratch::new().unwrap();
    let outcome = experiment.points[0].ready.run_real(3, &scratch);
    assert_eq!(outcome.failure, None);
    assert_eq!(outcome.digest, None);
    let left: Vec<_> = std::fs::read_dir(scratch.path()).unwrap().collect();
    assert!(left.is_empty(), "{left:?}");
    (experiment, outcome)
}

/// Gives a run more time until it has come far enough, and what must hold eventually holds. A violated check is final.
fn run_until(
    name: &str,
    text: &str,
    is_far_enough: impl Fn(&RunOutcome) -> bool,
) -> (Experiment, RunOutcome) {
    slow_motion::run_until(
        text,
        |text| run(name, text),
        |(_, outcome)| {
            let is_violated = !outcome.findings.violations.is_empty();
            is_violated || (outcome.broken.is_empty() && is_far_enough(outcome))
        },
    )
}

/// A figure of a run, or zero if the run has not come far enough to have it.
fn number(outcome: &RunOutcome, name: &str) -> f64 {
    outcome.findings.numbers.get(name).copied().unwrap_or_default()
}

fn kinds(outcome: &RunOutcome) -> Vec<&'static str> {
    outcome.faults.iter().map(|timed| timed.action.kind()).collect()
}

const FAULTS: &str = r#"
[network]
latency = { distribution = "uniform", from = "1ms", to = "3ms" }
loss = 0.01
duplicate = 0.01

[[fault]]
kind = "crash"
target = "leader"
at = "1200ms"
lasts = "600ms"

[[fault]]
kind = "partition"
sides = ["minority"]
at = "2s"
lasts = "400ms"

[[fault]]
kind = "pause"
target = "random"
at = "2500ms"
lasts = "200ms"

[[fault]]
kind = "clock-drift"
target = "random"
ppm = 5000
at = "1s"

[[check]]
eventually = "one-leader"
"#;

#[test]
fn raft_replaces_a_leader_that_was_killed() {
    let text = format!(
        "protocol = \"raft\"\n[run]\nduration = \"3s\"\nheal = \"2s\"\n{FAULTS}\n[[check]]\ncheck = \"one-vote-per-term\"\n"
    );
    let expected_kinds = ["crash", "restart", "cut", "calm", "pause", "resume", "clock-drift"];
    let (experiment, outcome) = run_until("raft", &text, |outcome| {
        expected_kinds.iter().all(|kind| kinds(outcome).contains(kind))
            && number(outcome, "leader_changes") >= 1.0
            && number(outcome, "delivered") > 100.0
    });
    let judged = experiment.judge(&experiment.points[0], &outcome);
    assert!(judged.holds(), "{judged}");
    assert!(!judged.to_string().contains("digest"), "{judged}");
    let numbers = &outcome.findings.numbers;
    assert_eq!(numbers["crashes"], 1.0);
    assert!(numbers["leader_changes"] >= 1.0, "{numbers:?}");
    assert!(numbers["delivered"] > 100.0 && numbers["dropped"] > 0.0, "{numbers:?}");
    assert!(!numbers.contains_key("records_lost"), "nobody has counted them");
    let kinds = kinds(&outcome);
    for kind in expected_kinds {
        assert!(kinds.contains(&kind), "{kind} is missing: {kinds:?}");
    }
    assert!(!outcome.findings.spans.is_empty() && outcome.healed.is_some());
}

#[test]
fn bully_and_ring_elect_a_leader() {
    for protocol in ["bully", "ring"] {
        let text = format!(
            "protocol = \"{protocol}\"\n[run]\nduration = \"2s\"\nheal = \"3s\"\n[[check]]\neventually = \"one-leader\"\n"
        );
        let (experiment, outcome) =
            run_until(protocol, &text, |outcome| number(outcome, "first_leader_ms") > 0.0);
        let judged = experiment.judge(&experiment.points[0], &outcome);
        assert!(judged.holds(), "{protocol}: {judged}");
        assert!(outcome.findings.numbers["first_leader_ms"] > 0.0);
    }
}

/// Chunks are hashed by jobs.
#[test]
fn jobs_are_done_by_the_services_that_were_registered_as_many_at_once_as_there_are_cores() {
    let (now, most) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
    let (running, seen) = (Arc::clone(&now), Arc::clone(&most));
    let services = JobRunner::none().with("perform", move |config, job, blobs| {
        seen.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        std::thread::sleep(std::time::Duration::from_millis(20));
        let outcome = Chunks::perform(config, job, blobs);
        running.fetch_sub(1, Ordering::SeqCst);
        outcome
    });
    let registry = seedbed_real::Registration::<Chunks>::default()
        .jobs(services)
        .add_to(seedbed_full::protocols::built_in(), "chunks");
    let text = |cores| {
        format!(
            "protocol = \"chunks\"\nrun.duration = \"2s\"\ncluster.nodes = 2\ncpu.cores = {cores}\n\
             [workload]\nkind = \"closed\"\nclients = 8\nto = \"0\"\ntimeout = \"2s\"\n\
             command = {{ sizes = [\"40KiB\"] }}\n"
        )
    };
    for cores in [1, 4] {
        most.store(0, Ordering::SeqCst);
        let run = |text: &str| {
            let experiment = load_from(&registry, &format!("cores-{cores}"), text).unwrap();
            let outcome = experiment.points[0].ready.run_real(3, &Scratch::new().unwrap());
            assert_eq!(outcome.failure, None);
            outcome
        };
        let outcome = slow_motion::run_until(&text(cores), run, |outcome| {
            number(outcome, "answered") >= 1.0 && most.load(Ordering::SeqCst) > 0
        });
        assert!(outcome.findings.numbers["answered"] >= 1.0);
        let most = most.load(Ordering::SeqCst);
        assert!((1..=2 * cores).contains(&most), "{most} jobs at once at two nodes of {cores} cores");
    }
}

#[test]
fn chunks_are_stored_and_read_by_clients() {
    let text = r#"
protocol = "chunks"
run.duration = "3s"
[network]
bandwidth = "1Gbit/s"
[workload]
kind = "closed"
clients = 3
start = "500ms"
think = "20ms"
to = "0"
timeout = "2s"
command = { sizes = ["3kB", "40KiB"] }
"#;
    let (_, outcome) = run_until("chunks", text, |outcome| {
        number(outcome, "answered") >= 5.0 && number(outcome, "failed") == 0.0
    });
    let numbers = &outcome.findings.numbers;
    assert!(numbers["answered"] >= 5.0, "{numbers:?}");
    assert_eq!(outcome.findings.samples["latency_ms"].len() as f64, numbers["answered"]);
}

#[test]
fn disks_fail_as_the_scenario_says() {
    let text = r#"
protocol = "raft"
[run]
duration = "4s"
heal = "2s"
[disk]
sync = "2ms"
[[fault]]
kind = "disk-error"
target = "0"
at = ["500ms", "800ms", "1100ms"]
[[fault]]
kind = "disk-stall"
target = "1"
at = "600ms"
lasts = "300ms"
[[fault]]
kind = "crash"
target = "2"
disk = "everything"
at = "1s"
lasts = "200ms"
[[fault]]
kind = "crash"
target = "leader"
every = "700ms"  # nobody leads for some 300 ms after each
lasts = "100ms"
disk = "torn"
[[check]]
eventually = "one-leader"
"#;
    let has_lost_a_disk = |outcome: &RunOutcome| {
        outcome
            .faults
            .iter()
            .any(|timed| matches!(timed.action, Action::Crash { loss: seedbed_sim::Loss::Everything, .. }))
    };
    let (experiment, outcome) =
        run_until("disks", text, |outcome| has_lost_a_disk(outcome) && number(outcome, "crashes") >= 3.0);
    let judged = experiment.judge(&experiment.points[0], &outcome);
    assert!(judged.holds(), "{judged}");
    assert!(has_lost_a_disk(&outcome));
    assert!(outcome.findings.numbers["crashes"] >= 3.0);
}

#[test]
fn faults_add_up_as_in_the_simulator() {
    let text = r#"
protocol = "bully"
cluster.nodes = 4
run.duration = "1s"
fault = [
  { kind = "crash", target = "leader", at = "0s" },
  { kind = "pause", target = "0", at = "0s" },
  { kind = "pause", target = "0", at = "100ms", lasts = "100ms" },
  { kind = "crash", target = "1+2", at = "0s", lasts = "400ms" },
  { kind = "crash", target = "1", at = "300ms", disk = "everything" },
  { kind = "crash", target = "2", at = "400ms" },
  { kind = "crash", target = "all", at = "500ms", lasts = "100ms" },
]
"#;
    let (_, outcome) = run("overlaps", text);
    assert_eq!((number(&outcome, "sent"), number(&outcome, "crashes")), (0.0, 3.0));
}

#[test]
fn a_pause_stops_a_task() {
    let text = r#"
protocol = "tasks"
cluster.nodes = 2
run.duration = "4s"
policy.trust = "none"
workload = { kind = "constant", every = "300ms", count = 1, command.work = "1s" }
fault = [{ kind = "pause", target = "1", at = "800ms", lasts = "1500ms" }]
"#;
    let (_, outcome) = run_until("paused-task", text, |outcome| number(outcome, "validated") == 1.0);
    let [pause, resume] = &outcome.faults[..] else { panic!("{:?}", outcome.faults) };
    // The task cannot have done more than half of its work before the pause. A slow machine only makes it later.
    let ended = outcome.findings.bars.last().unwrap().to;
    assert!(ended.since(resume.at) * 6 > resume.at.since(pause.at), "{ended:?} {resume:?}");
}

#[test]
fn tables_of_real_runs_have_no_digest() {
    let experiment = load("tables", "protocol = \"bully\"\nrun.duration = \"300ms\"\n").unwrap();
    let scratch = Scratch::new().unwrap();
    let tables = run_all_real(&experiment, &scratch, &|_| ()).tables;
    assert_eq!((tables.runs.len(), tables.runs[0].digest.as_str()), (1, "real"));
}

#[test]
fn what_the_real_engine_cannot_do_is_refused_where_it_is_asked_for() {
    for (line, text) in [
        (4, "protocol = \"raft\"\n\n[cluster]\nnodes = 65\n"),
        (3, "protocol = \"raft\"\n[run]\nties = \"keyed\"\n"),
        (3, "protocol = \"raft\"\n[cpu]\nstep = \"1ms\"\n"),
        (3, "protocol = \"raft\"\n[cpu]\ncores = 1025\n"),
        (3, "protocol = \"raft\"\n[cpu]\nspeed = 2\n"),
        (3, "protocol = \"raft\"\n[cpu]\ndiscipline = \"processor-sharing\"\n"),
        (3, "protocol = \"raft\"\n[[cpu.node]]\ncores = 4000\n"),
        (3, "protocol = \"raft\"\n[[cpu.node]]\nspeed = 2\n"),
        (3, "protocol = \"raft\"\n[disk]\nblocking = true\n"),
        (2, "protocol = \"raft\"\nclass = [{ name = \"all-nodes\" }]\n"),
        (3, "protocol = \"raft\"\n[[fault]]\nkind = \"byzantine\"\ntarget = 0\n"),
        (3, "protocol = \"raft\"\n[[fault]]\nkind = \"join\"\ntarget = 0\nat = \"1s\"\n"),
        (3, "protocol = \"raft\"\n[clocks]\nslack = \"1ms\"\n"),
        (3, "protocol = \"raft\"\n[network]\noverhead = \"1ms\"\n"),
        (3, "protocol = \"chunks\"\n[workload]\ncommand.sizes = [\"1MB\"]\nkind = \"closed\"\nclients = 1\n"),
        (
            8,
            "protocol = \"raft\"\n[[fault]]\nkind = \"crash\"\ntarget = \"0\"\nat = \"1s\"\n\n[[fault]]\nkind = \"disk-rot\"\ntarget = \"0\"\nat = \"1s\"\n",
        ),
    ] {
        let report = load("refused", text).expect_err(text);
        assert!(report.contains("the real engine") && report.contains(&format!(".toml:{line}:")), "{report}");
    }
}

#[test]
fn single_messages_are_lost_and_staggered_dice_choose_the_leader() {
    let lost = |to| format!("[[message]]\nfrom = 0\nto = {to}\nkind = 'RequestVote'\nfate = 'lose'\n");
    // Node 0 campaigns after 2.5 s, and node 1 after 3.5 s unless it has heard of that.
    let text = "protocol = 'raft'\ncluster.nodes = 3\nrun = { duration = '4400ms', dice = 'staggered' }\nparams = { timeout_min = '2s', timeout_max = '5s' }\n";
    let text = [text, &lost(1), &lost(2)].concat();
    let (_, outcome) = run_until("message", &text, |outcome| number(outcome, "elections") >= 2.0);
    assert_eq!(outcome.findings.numbers["elections"], 2.0);
}

const FILES: &str = r#"
protocol = "files"
cluster.nodes = 3
run = { duration = "3s", heal = "2s" }
fault = [{ kind = "crash", target = "follower", at = "2s", lasts = "200ms" }]
check = [{ eventually = "all-files-whole" }]

[workload]
kind = "constant"
start = "1s"
every = "200ms"
count = 15
command = { files = 3, sizes = ["1100kB", "10kB", "1kB"] }
"#;

#[test]
fn files_of_all_sizes_are_stored_and_read() {
    let is_done =
        |outcome: &RunOutcome| number(outcome, "uploads") == 3.0 && number(outcome, "downloads") > 5.0;
    let (_, outcome) = run_until("files", FILES, is_done);
    assert!(outcome.findings.violations.is_empty(), "{:?}", outcome.findings.violations);
    assert_eq!(outcome.broken, []);
    assert!(is_done(&outcome), "{:?}", outcome.findings.numbers);
    assert_eq!(outcome.findings.numbers["files_lost"], 0.0);
}

#[test]
fn files_that_would_fill_the_disk_are_refused() {
    let refusal = load("huge-files", &FILES.replace("1100kB", "3GiB")).unwrap_err();
    assert!(refusal.contains("at most 2GiB"), "{refusal}");
}

#[test]
fn links_that_retransmit_lose_nothing() {
    let text = r#"
        protocol = "kv"
        cluster.nodes = 3
        run.duration = "2s"
        network = { latency = "1ms", loss = 0.1, retransmit = true }
    "#;
    let (_, outcome) = run_until("retransmit", text, |outcome| number(outcome, "delivered") > 60.0);
    assert!(number(&outcome, "delivered") > 60.0);
    // Only messages that are sent before their connection stands can be dropped. The loss would take a tenth.
    assert!(number(&outcome, "dropped") < 0.03 * number(&outcome, "sent"), "{:?}", outcome.findings.numbers);
}
