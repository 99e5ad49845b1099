//! A replica that loads a checkpoint stays equal to one that does not. For each machine of a log, this takes the log of a run with
//! faults, saves and loads a copy after each entry, applies the rest to both, and compares the bytes of their pages.

use std::any::Any;
use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::settings::{Node, Problems};
use seedbed_contract::{Blob, Effect, EffectOf, Machine, Moment, NodeId, Protocol, Subject};
use seedbed_core_cache as cache;
use seedbed_core_files as objects;
use seedbed_core_functions as services;
use seedbed_core_kv as kv;
use seedbed_core_log::{EmbedsLog, Entry, Group, Payload, Record};
use seedbed_core_tasks as scheduler;
use seedbed_core_users as access;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::execution::driver::{Driver, Prepare};
use seedbed_runner::execution::prepared_run::{Encoding, Options, PreparedRun};
use seedbed_runner::registry::Registry;
use seedbed_runner::scenario::{PastSpec, Scenario};
use seedbed_sim::{Watch, World};

use crate::probes::experiment_with;

const RUNS: u64 = 3;
/// Node 0 keeps its disk, and writes no checkpoint, so its records hold the whole log.
const COMMON: &str = r#"
network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
disk.sync = "2ms"
run.duration = "6s"
fault = [{ kind = "crash", target = "random(1)", every = "1200ms", lasts = "700ms" }]
workload = { kind = "poisson", every = "100ms" }
"#;

type Log<M> = Vec<Arc<Entry<<M as Machine>::Entry>>>;
type LogRecord<P, M> = fn(&<P as Protocol>::Record) -> Option<&Record<<M as Machine>::Entry>>;

/// Only a driver gets a prepared run with the type of its protocol.
struct Checker<P: Subject, M: Machine> {
    machine: fn(&P) -> &M,
    log_record: LogRecord<P, M>,
}

struct LogOfNode0<P: Subject, M: Machine>(LogRecord<P, M>, Log<M>);

impl<P: Subject, M: Machine> Watch<P> for LogOfNode0<P, M> {
    fn stepped(&mut self, _: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        for effect in effects.iter().filter(|_| node == NodeId(0)) {
            if let Effect::Persist { record, .. } = effect
                && let Some(Record::Entries { first, entries, .. }) = (self.0)(record)
            {
                self.1.truncate(*first as usize - 1);
                self.1.extend(entries.iter().cloned());
            }
        }
    }
}

fn apply<M: Machine>(machine: &mut M, index: usize, entry: &Entry<M::Entry>) {
    let moment = Moment { index: index as u64 + 1, now: entry.at, draw: 0 };
    machine.advance(moment, &mut Vec::new());
    if let Payload::Change { draw, entry, .. } = &entry.payload {
        machine.apply(Moment { draw: *draw, ..moment }, entry, &mut Vec::new());
    }
}

fn pages<M: Machine>(machine: &M) -> Vec<Vec<u8>> {
    let (mut machine, mut place, mut pages) = (machine.clone(), Some(Vec::new()), Vec::new());
    while let Some(page) = place.map(|place| machine.page(&place)) {
        pages.push(page.bytes.to_vec());
        place = page.next.map(|next| next.to_vec());
    }
    pages
}

fn assert_copies_stay_equal<M: Machine>(empty: &M, log: &Log<M>, seed: u64) {
    /// A difference may pass, as when a task is forgotten. So the pages are compared this often, and not only at the end.
    const COMPARED_EVERY: usize = 16;
    let changes = log.iter().filter(|entry| matches!(entry.payload, Payload::Change { .. })).count();
    assert!(changes >= 5, "seed {seed}: the log has only {changes} changes");
    let (mut original, mut copies) = (empty.clone(), Vec::new());
    for (index, entry) in log.iter().enumerate() {
        copies.iter_mut().chain([&mut original]).for_each(|machine| apply(machine, index, entry));
        let (mut copy, saved) = (empty.clone(), pages(&original));
        assert!(saved.iter().all(|page| copy.load(page)));
        copies.push(copy);
        if index % COMPARED_EVERY == 0 || index + 1 == log.len() {
            let differing = copies.iter().position(|copy| pages(copy) != saved).map(|at| at + 1);
            assert_eq!(
                differing,
                None,
                "seed {seed}: the copy of this entry differs after entry {}",
                index + 1
            );
        }
    }
}

impl<P: Subject, M: Machine> Driver<P> for Checker<P, M> {
    fn run(&self, prepared: &PreparedRun<P>, seed: u64, _: &Path) -> RunOutcome {
        let mut log = LogOfNode0::<P, M>(self.log_record, Vec::new());
        let (encoding, options) = (Encoding::AsConfigured, Options::default());
        let examined = prepared.execute(seed, encoding, options, None, Some(&mut log), &Arc::default());
        let booted = P::boot(&prepared.config_of(seed), NodeId(0));
        assert_copies_stay_equal((self.machine)(&booted), &log.1, seed);
        examined.outcome
    }

    fn record(&self, _: &PreparedRun<P>, _: u64, _: Engine, _: &Path) -> Result<RunOutcome, String> {
        unreachable!("nothing is recorded")
    }

    fn prepare_past(
        &self,
        _: &PastSpec,
        _: &Scenario,
        _: &Node,
        _: Prepare<'_, P>,
    ) -> Result<PreparedRun<P>, Problems> {
        unreachable!("no scenario has a past")
    }

    fn attachment(&self) -> &dyn Any {
        &()
    }
}

fn check<P: Subject, M: Machine>(checker: Checker<P, M>, points: &[Vec<(&str, &str)>], runs: u64) {
    let registry = Registry::default().with_driver("checked", Arc::new(checker));
    let mut seed = std::env::var("LAW_SEED").map_or(0, |seed| seed.parse().expect("a number"));
    let scratch = Scratch::new().expect("a folder");
    for sets in points {
        let experiment = experiment_with(&registry, &format!("protocol = 'checked'{COMMON}"), sets);
        for _ in 0..runs {
            let outcome = experiment.points[0].ready.run_real(seed, &scratch);
            assert!(outcome.failure.is_none(), "seed {seed}: {:?}", outcome.failure);
            seed += 1;
        }
    }
}

fn check_group<M: Machine>(sets: &[(&str, &str)])
where
    Group<M>: Subject + Protocol<Record = Record<M::Entry>>,
{
    check(
        Checker::<Group<M>, M> { machine: Group::machine, log_record: |record| Some(record) },
        &[sets.into()],
        RUNS,
    );
}

fn embedding<P: Subject + EmbedsLog>(log_record: LogRecord<P, P::Machine>) -> Checker<P, P::Machine> {
    Checker { machine: |node| node.embedded_log().expect("node 0 has a log").group().machine(), log_record }
}

#[test]
fn of_keys_and_values() {
    check_group::<kv::Store>(&[(
        "workload.command",
        "{ keys = 5, conditional = 0.2, deletes = 0.2, transfers = 0.1 }",
    )]);
}

#[test]
fn of_users() {
    check_group::<access::Directory>(&[]);
}

#[test]
fn of_purges() {
    let sets = vec![("workload.command", "{ keys = 5, purges = 0.5 }")];
    check(embedding::<cache::Cache>(|record| Some(record)), &[sets], RUNS);
}

#[test]
fn of_functions() {
    // No workload changes the directory. The largest module has several pages.
    let change = |nth: u8| {
        let (name, module) = (format!("f{}", nth % 4), vec![nth; [3, 900, 40_000][usize::from(nth % 3)]]);
        let function =
            services::Function { module: Some(Blob::new(module.clone()).id()), ..Default::default() };
        let entry = if nth % 5 == 4 {
            services::Entry::Remove(name)
        } else {
            services::Entry::Add(name, function, module.into())
        };
        let what = serde_json::json!({ "Log": { "Change": { "entry": entry, "key": null } } });
        format!("{{ at = '{}ms', to = 0, what = '{what}' }}", 500 + 400 * u32::from(nth))
    };
    let commands = format!("[{}]", (0..12).map(change).collect::<Vec<_>>().join(", "));
    check(embedding::<services::FunctionNode>(|record| Some(record)), &[vec![("command", &commands)]], RUNS);
}

#[test]
fn of_the_catalogue() {
    let command = "{ files = 4, sizes = ['4KiB'], uploads = 0.4, multipart = 0.3, deletes = 0.2, layouts = 0.05, nodes = [3] }";
    let params = "{ timeout = '500ms', repair_after = '500ms', keep_deleted = '1s', keep_uploads = '2s' }";
    let sets = vec![("cluster.nodes", "4"), ("params", params), ("workload.command", command)];
    check(
        embedding::<objects::Files>(|record| {
            if let objects::Record::Log(record) = record { Some(record) } else { None }
        }),
        &[sets],
        RUNS,
    );
}

#[test]
fn of_the_hub_across_each_switch_of_its_decisions() {
    use scheduler::cluster::{Cluster, Record};
    let upgrades: Vec<String> =
        (Cluster::EARLIEST..Cluster::VERSION).map(|from| format!("{{ from = {from}, at = '3s' }}")).collect();
    let params = "{ replicas = 3, heartbeat = '100ms', silence = '300ms', lease = '1s', patience = '2s', remembered = 20 }";
    let workflows = "{ work = '200ms', workflow = { shape = 'chain', length = 2 } }";
    let common = [
        ("cluster.nodes", "6"),
        ("params", params),
        ("workload.every", "400ms"),
        ("workload.command", workflows),
    ];
    let policies = [("params.binding", "push"), ("params.dag", "heft"), ("params.queue", "easy")];
    let mut points: Vec<Vec<(&str, &str)>> = (upgrades.iter().zip(policies.iter().cycle()))
        .map(|(upgrade, policy)| [&common[..], &[("run.upgrade", upgrade), *policy]].concat())
        .collect();
    let holders = "{ work = '200ms', input = '100kB', holders = 2 }";
    points.push([&common[..], &[("network.uplink", "10Mbit/s"), ("workload.command", holders)]].concat());
    check(
        embedding::<Cluster>(|record| if let Record::Log(record) = record { Some(record) } else { None }),
        &points,
        1,
    );
}
