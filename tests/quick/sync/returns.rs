//! Second creations of a collection, and many starts of a restored replica.

use seedbed_contract::{Json, NodeId, Protocol, Subject};
use seedbed_core_documents::replica::{Command, Parameters, Replica, Reply};
use seedbed_core_documents::{Deletes, DocumentId, FieldKind, Refusal, Schema};
use seedbed_sim::fault::Action;
use serde_json::{Value, json};

use crate::cluster::{Cluster, install};
use crate::ground::{ms, secs};

const NAME: &str = "items";

fn stock() -> Schema {
    stock_with(Deletes::Win)
}

fn stock_with(deletes: Deletes) -> Schema {
    let kinds = [("/stock", FieldKind::Counter), ("/tags", FieldKind::Set)];
    Schema::new(deletes, kinds.map(|(path, kind)| (path.parse().unwrap(), kind))).unwrap()
}

fn create(cluster: &mut Cluster, node: u32, schema: Schema) -> Reply {
    cluster.run_for(ms(2));
    cluster.ask(node, Command::CreateCollection { collection: NAME.parse().unwrap(), schema })
}

fn write(cluster: &mut Cluster, node: u32, body: &Value, is_put: bool) {
    let (collection, id, body) =
        (NAME.parse().unwrap(), DocumentId::numbered(0), Json::parse(&body.to_string()).unwrap());
    let command = match is_put {
        true => Command::PutDocument { collection, id, document: body, expected: None },
        false => Command::UpdateDocument { collection, id, patch: body, expected: None },
    };
    assert!(matches!(cluster.ask(node, command), Reply::Written { .. }));
}

/// The stock and the tags, after all nodes have synced.
fn synced(cluster: &mut Cluster, nodes: u32) -> Value {
    cluster.connect_all();
    cluster.run_for(secs(10));
    let read = |node| {
        let body = cluster
            .store(node)
            .get(NAME, DocumentId::numbered(0))
            .map_or(Value::Null, |it| it.body().value());
        json!([body["stock"], body["tags"]])
    };
    assert!((1..nodes).all(|node| read(node) == read(0)));
    read(0)
}

fn log_lines(replica: &Replica) -> Vec<String> {
    Replica::declarations().log_lines.unwrap()(replica).into_iter().map(|line| line.text).collect()
}

fn has_logged(cluster: &Cluster, node: u32, words: &str) -> bool {
    log_lines(cluster.replica(node)).iter().any(|line| line.contains(words))
}

#[test]
fn a_second_creation_keeps_counters_and_sets_and_the_owner_restores_the_schema() {
    let sale = json!({"stock": {"$add": -1}, "tags": {"$add": ["c"]}});
    for (first, second) in [(stock(), Schema::default()), (Schema::default(), stock())] {
        let mut cluster = Cluster::isolated(1, Parameters::default(), 3);
        create(&mut cluster, 0, first);
        write(&mut cluster, 0, &json!({"stock": 100, "tags": ["a", "b"]}), true);
        create(&mut cluster, 2, second);
        synced(&mut cluster, 3);
        (0..3).for_each(|node| write(&mut cluster, node, &sale, false));
        assert_eq!(synced(&mut cluster, 3), json!([97, ["a", "b", "c"]]));

        cluster.wipe(1);
        (0..3).for_each(|node| cluster.kill(node));
        (0..3).for_each(|node| cluster.start(node, &[0, 1, 2]));
        cluster.run_for(ms(1));
        assert!(has_logged(&cluster, 2, "has replaced the schema"));
        synced(&mut cluster, 3);
        assert!((0..3).all(|node| has_logged(&cluster, node, "has replaced the schema")));
        assert_eq!(create(&mut cluster, 1, Schema::default()), Reply::Refused(Refusal::CollectionExists));
        assert_eq!(create(&mut cluster, 1, stock()), Reply::Done);
        assert_eq!(synced(&mut cluster, 3), json!([97, ["a", "b", "c"]]));
        for node in 0..3 {
            assert_eq!(cluster.store(node).collections().next().unwrap().1, &stock());
            assert!(log_lines(cluster.replica(node)).is_empty());
        }
    }
}

#[test]
fn without_any_schema_an_operation_is_data() {
    let mut cluster = Cluster::isolated(1, Parameters::default(), 2);
    (0..2).for_each(|node| drop(create(&mut cluster, node, Schema::default())));
    write(&mut cluster, 0, &json!({"stock": 100}), true);
    write(&mut cluster, 0, &json!({"stock": {"$add": 1}}), false);
    assert_eq!(synced(&mut cluster, 2), json!([{"$add": 1}, null]));
    assert!(log_lines(cluster.replica(0)).is_empty());
}

#[test]
fn a_deletion_spares_later_documents_once_all_members_are_upgraded() {
    for (version, left) in [(5, json!([null, null])), (Replica::VERSION, json!([1, null]))] {
        let mut cluster = Cluster::with(1, Parameters::default(), 3, 3);
        install(0, version);
        (0..3).for_each(|node| cluster.start(node, &[0, 1, 2]));
        create(&mut cluster, 0, stock());
        cluster.ask(0, Command::DeleteCollection { collection: NAME.parse().unwrap() });
        create(&mut cluster, 0, stock());
        create(&mut cluster, 2, stock());
        write(&mut cluster, 2, &json!({"stock": 1}), true);
        assert_eq!(synced(&mut cluster, 3), left);
        assert_eq!(has_logged(&cluster, 2, "has discarded 1 documents"), version < Replica::VERSION);
    }
}

#[test]
fn a_restored_replica_may_start_alone_many_times() {
    for starts in [15, 18, 100] {
        let mut cluster = Cluster::isolated(starts, Parameters::default(), 2);
        let restart = |cluster: &mut Cluster| {
            cluster.kill(1);
            cluster.start(1, &[0, 1]);
        };
        create(&mut cluster, 0, stock());
        write(&mut cluster, 0, &json!({"stock": 0, "tags": []}), true);
        synced(&mut cluster, 2);
        cluster.act(Action::DiskCopy { node: NodeId(1) });
        restart(&mut cluster);
        write(&mut cluster, 1, &json!({"stock": {"$add": 100}, "tags": {"$add": ["kept"]}}), false);
        synced(&mut cluster, 2);
        cluster.kill(1);
        cluster.act(Action::DiskRestore { node: NodeId(1) });
        for _ in 0..starts {
            restart(&mut cluster);
            write(&mut cluster, 1, &json!({"stock": {"$add": 1}}), false);
        }
        assert_eq!(synced(&mut cluster, 2), json!([100 + starts, ["kept"]]));
    }
}

#[test]
fn a_number_and_an_addition_continue_from_the_same_plain_number() {
    let mut cluster = Cluster::isolated(1, Parameters::default(), 2);
    create(&mut cluster, 0, Schema::default());
    write(&mut cluster, 0, &json!({"stock": 100}), true);
    create(&mut cluster, 1, stock());
    synced(&mut cluster, 2);
    cluster.isolate(0);
    write(&mut cluster, 0, &json!({"stock": {"$add": -1}}), false);
    write(&mut cluster, 1, &json!({"stock": 40}), false);
    assert_eq!(synced(&mut cluster, 2), json!([39, null]));
}

/// The examples of docs/cores/merging.md, with both orders of the concurrent writes.
#[test]
fn a_number_replaces_what_its_write_has_seen_and_nothing_else() {
    let put_as_read = (json!({"stock": 100}), true);
    let (number, addition) = ((json!({"stock": 40}), false), (json!({"stock": {"$add": -1}}), false));
    let examples = [
        (&put_as_read, &addition, 99),
        (&addition, &put_as_read, 99),
        (&number, &number, 40),
        (&number, &put_as_read, 100),
        (&addition, &number, 39),
    ];
    let cases =
        [Deletes::Win, Deletes::YieldToUpdates].map(|deletes| examples.map(|example| (deletes, example)));
    for (deletes, (earlier, later, expected)) in cases.into_iter().flatten() {
        let mut cluster = Cluster::isolated(1, Parameters::default(), 2);
        create(&mut cluster, 0, stock_with(deletes));
        write(&mut cluster, 0, &json!({"stock": 90}), true);
        write(&mut cluster, 0, &json!({"stock": {"$add": 10}}), false);
        synced(&mut cluster, 2);
        cluster.isolate(0);
        for (node, (body, is_put)) in [(1, earlier), (0, later)] {
            write(&mut cluster, node, body, *is_put);
            cluster.run_for(ms(2));
        }
        assert_eq!(
            synced(&mut cluster, 2),
            json!([expected, null]),
            "{deletes:?}: {earlier:?}, then {later:?}"
        );
    }
}

#[test]
fn a_counter_of_the_previous_version_continues_under_the_present_rule() {
    let mut cluster = Cluster::with(1, Parameters::default(), 2, 2);
    install(0, 6);
    (0..2).for_each(|node| cluster.start(node, &[0, 1]));
    create(&mut cluster, 0, stock());
    write(&mut cluster, 0, &json!({"stock": 100}), true);
    synced(&mut cluster, 2);
    install(0, Replica::VERSION);
    write(&mut cluster, 1, &json!({"stock": {"$add": 5}}), false);
    assert_eq!(synced(&mut cluster, 2), json!([105, null]));
    cluster.isolate(0);
    write(&mut cluster, 1, &json!({"stock": 105}), true);
    cluster.run_for(ms(2));
    write(&mut cluster, 0, &json!({"stock": {"$add": -1}}), false);
    assert_eq!(synced(&mut cluster, 2), json!([104, null]));
}

#[test]
fn documents_that_outlive_a_deletion_are_synced_although_they_are_hidden() {
    let mut cluster = Cluster::isolated(1, Parameters::default(), 2);
    create(&mut cluster, 0, stock());
    synced(&mut cluster, 2);
    cluster.isolate(0);
    cluster.ask(0, Command::DeleteCollection { collection: NAME.parse().unwrap() });
    let is_covered = |cluster: &Cluster| cluster.replica(0).covers(&cluster.replica(1).coverage());
    assert!(is_covered(&cluster));
    cluster.run_for(ms(2));
    write(&mut cluster, 1, &json!({"stock": 1}), true);
    cluster.run_for(secs(1));
    assert!(!is_covered(&cluster));
    synced(&mut cluster, 2);
    assert!(is_covered(&cluster) && has_logged(&cluster, 1, "They are hidden"));
    // The hidden document has been synced, so it outlives the disk that it was written to.
    cluster.wipe(1);
    cluster.start(1, &[0, 1]);
    create(&mut cluster, 0, stock());
    assert_eq!(synced(&mut cluster, 2), json!([1, null]));
    assert!(is_covered(&cluster));
}
