//! Stores that releases wrote open whole, and their owners go on.
//!
//! `data/bf9d539/` holds the stores of node 0 after `seedbed up documents` and `seedbed up compute` of that version, without
//! the zeros at the end of their logs. `data/87fa4c3/` holds that of a hub with `log.checkpoint = "1KiB"`.

use std::collections::VecDeque;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::{Context, Dice, Duration, Input, Keys, Life, NodeId, Subject, Time};
use seedbed_core_documents::replica::{Parameters, Replica};
use seedbed_core_log::{Record, StoredLog};
use seedbed_core_tasks::cluster::{self, Cluster};
use seedbed_core_tasks::hub::{self, TaskId, TaskStage};
use seedbed_core_tasks::trust::{self, Validation};
use seedbed_transport::store::log::{Log, Options};

/// 2026-12-22, in nanoseconds since 1970.
const WALL: u64 = 1_797_897_600_000_000_000;

fn records<P: Subject>(release: &str, name: &str) -> Vec<P::Record> {
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("store/data").join(release).join(name);
    let dir = std::env::temp_dir().join(format!("seedbed-released-{}-{release}-{name}", std::process::id()));
    fs::create_dir_all(dir.join("log")).unwrap();
    fs::copy(data.join("store"), dir.join("store")).unwrap();
    let mut log = fs::read(data.join("log")).unwrap();
    // The header has the length of the file.
    let length = u64::from_le_bytes(log[48..56].try_into().unwrap());
    log.resize(usize::try_from(length).unwrap(), 0);
    fs::write(dir.join("log/000000000001.log"), log).unwrap();
    let opened = Log::open(&dir, Options::default());
    fs::remove_dir_all(&dir).unwrap();
    let opened = opened.expect("the store opens");
    assert_eq!(opened.life, Life(1));
    opened.log.iter().map(|(_, record)| postcard::from_bytes(record).expect("every record decodes")).collect()
}

/// Starts node 0 with a stored log.
fn started<P: Subject>(log: Vec<P::Record>, settings: &P::Settings, nodes: u32) -> P {
    let input = Input::Start { log };
    let config = Arc::new(P::config(settings, nodes).unwrap());
    let (keys, mut effects) = (Keys::from_seed(1), VecDeque::new());
    let dice = Dice::new(&keys, NodeId(0), Life(1), 0);
    let mut node = P::boot(&config, NodeId(0));
    node.step(input, &mut Context::new(Time(0), Time(WALL), NodeId(0), dice, &mut effects));
    node
}

#[test]
fn documents_are_all_there() {
    let replica: Replica = started(records::<Replica>("bf9d539", "documents"), &Parameters::default(), 3);
    assert_eq!(replica.store().count("people"), (30, 1));
    let pages: Vec<_> = replica.store().entries("pages").map(|(id, state)| state.body(id).unwrap()).collect();
    let expected = r#"{"_id":"01a29b3a-3e9b-707c-8d46-e55bbb03f61e","tags":["a","t0","t1","t2"],"visits":6}"#;
    assert_eq!(pages.iter().map(|page| page.as_str()).collect::<Vec<_>>(), [expected]);
}

#[test]
fn tasks_keep_their_answers() {
    // As in the file of that cluster.
    let hub = hub::Parameters {
        silence: Duration::from_millis(1_500),
        patience: Duration::from_secs(10),
        ..hub::Parameters::default()
    };
    let trust =
        trust::Parameters { validation: Validation::MFirst, matches: 2, ..trust::Parameters::default() };
    let heartbeat = Duration::from_millis(500);
    let parameters = cluster::Parameters { hub, trust, heartbeat, ..cluster::Parameters::default() };
    let node: Cluster = started(records::<Cluster>("bf9d539", "tasks"), &parameters, 5);
    let hub = node.hub().unwrap().hub();
    assert_eq!(hub.open(), 0);
    for (task, answer) in ["1229", "2262", "3245", "4203", "5133"].into_iter().enumerate() {
        let task = TaskId(task as u64);
        assert!(matches!(hub.stage(task), Some(TaskStage::Validated(_))));
        assert!(format!("{:?}", hub.answer(task)).contains(answer), "{:?}", hub.answer(task));
    }
}

#[test]
fn a_hub_reads_its_checkpoint_and_the_entries_after_it() {
    let log = records::<Cluster>("87fa4c3", "tasks");
    let checkpoint =
        log.iter().rposition(|record| matches!(record, cluster::Record::Log(Record::Checkpoint { .. })));
    let entries =
        log.iter().rposition(|record| matches!(record, cluster::Record::Log(Record::Entries { .. })));
    assert!(checkpoint.is_some() && checkpoint < entries);
    let trust =
        trust::Parameters { validation: Validation::MFirst, matches: 2, ..trust::Parameters::default() };
    let config =
        Cluster::config(&cluster::Parameters { trust, ..cluster::Parameters::default() }, 3).unwrap();
    // A starting node would apply the last entries only once it leads again.
    let shared = log
        .into_iter()
        .filter_map(|record| if let cluster::Record::Log(record) = record { Some(record) } else { None });
    let stored = StoredLog::of(shared.collect()).expect("nothing is missing");
    let machine: cluster::ReplicatedHub = stored.machine(&config.rules).expect("pages and entries decode");
    let hub = machine.hub();
    // The primes below 10, 20, and so on.
    for (task, answer) in (0..).map(TaskId).zip([4, 8, 10, 12, 15, 17, 19, 22, 24, 25]) {
        assert!(matches!(hub.stage(task), Some(TaskStage::Validated(_))), "{task:?}");
        assert!(
            format!("{:?}", hub.answer(task)).contains(&format!("\"{answer}\"")),
            "{:?}",
            hub.answer(task)
        );
    }
    assert_eq!(hub.open(), 1, "a task of an hour was running");
}
