//! The examples of `seedbed new --sync`, in Rust. `python/tests/test_sync_protocols.py` has false reports and wrong sequences.

#[path = "../../../framework/template/sync/delta/algorithm.rs"]
mod delta;
#[path = "../../../framework/template/sync/rumour/algorithm.rs"]
mod rumour;

use std::collections::{BTreeMap, BTreeSet};

use seedbed::contract::{CommandId, Context, Input, InputOf, Never, NodeId, Wire};
use seedbed_core_crdt::custom::{Change, Config, Envelope, Node, Reply, SyncProtocol, UpdateIds};
use seedbed_core_crdt::models::{self, CounterOperation, Event, SequenceOperation};
use seedbed_core_crdt::{Crdt, Measure, Origin, Replica};
use serde::{Deserialize, Serialize};

use crate::own_elections::message_of;

type Delta = Node<delta::MyAlgorithm>;
type Rumours = Node<rumour::MyAlgorithm>;

#[test]
fn the_deltas_pass_their_test_and_their_scenario() {
    seedbed::property_test::<Delta>("my-algorithm", 15);
    let registry = |name| seedbed_full::protocols::built_in().with::<Delta>(name);
    seedbed::Check::of_file("../framework/template/sync/delta/scenario.toml".as_ref(), registry)
        .quick()
        .seeds(0..2);
}

/// Enes and others, "Efficient Synchronization of State-based CRDTs", 2019: without cycles, no delta is sent in vain.
#[test]
fn a_tree_sends_each_update_once_along_each_edge() {
    let scenario = r#"
        protocol = "delta"
        cluster.nodes = 15
        overlay.kind = "tree"
        run.duration = "1min"
        workload = { kind = "closed", clients = 1, count = 20, think = "50ms", command = { field = "set", puts = 0.0, updates = 1.0 } }
        check = [{ metric = "atoms_sent == 280" }, { metric = "residue == 0" }]
    "#;
    seedbed::check_str::<Delta>(scenario).seeds(0..3);
}

/// Demers and others, 1987, section 1.4: the residue solves s = exp(-(k + 1)(1 - s)).
#[test]
fn rumours_pass_their_test_and_leave_the_residue_of_the_paper() {
    seedbed::property_test::<Rumours>("my-algorithm", 15);
    for (k, residue) in [(1, 0.2032), (2, 0.0595)] {
        let scenario = format!(
            r#"
            protocol = "rumours"
            cluster.nodes = 200
            run.duration = "15s"
            params = {{ k = {k}, repair_every = "0s" }}
            workload = {{ kind = "poisson", every = "100ms", stop = "8s" }}
            check = [{{ metric = "residue > {}" }}, {{ metric = "residue < {}" }}]
            "#,
            residue * 0.8,
            residue * 1.2,
        );
        seedbed::check_str::<Rumours>(&scenario).seeds(0..1);
    }
}

#[test]
fn ids_cost_no_bytes_but_travel() {
    let ids: UpdateIds = serde_json::from_str(
        r#"[{"writer": 7, "first": 4, "last": 9}, {"writer": 7, "first": 1, "last": 3}]"#,
    )
    .unwrap();
    let message = Envelope::from((5_u8, ids));
    assert_eq!(message.size(), 1);
    assert_eq!(serde_json::to_string(&message).unwrap(), r#"[5,[{"writer":7,"first":1,"last":9}]]"#);
}

/// A replicated growable array. With `IS_SOUND`, the later of two siblings comes first.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
struct Text<const IS_SOUND: bool> {
    atoms: BTreeSet<(Option<char>, usize, char)>,
    deleted: BTreeSet<char>,
}

impl<const IS_SOUND: bool> Text<IS_SOUND> {
    fn after(&self, parent: Option<char>) -> String {
        let mut children =
            Vec::from_iter(self.atoms.iter().filter(|atom| atom.0 == parent).map(|atom| atom.2));
        if IS_SOUND {
            children.reverse();
        }
        children.into_iter().map(|child| format!("{child}{}", self.after(Some(child)))).collect()
    }
}

impl<const IS_SOUND: bool> Crdt for Text<IS_SOUND> {
    const IS_SEQUENCE: bool = true;
    const METRICS: &[Measure<Self>] =
        &[Measure::new("tombstones", "", "deleted characters", |text| text.deleted.len() as f64)];
    type Operation = SequenceOperation;
    type Value = String;

    fn update(&mut self, operation: SequenceOperation, _: Origin) {
        match operation {
            SequenceOperation::Insert { character, after, .. } => {
                self.atoms.insert((after, self.atoms.len(), character))
            }
            SequenceOperation::Delete { character, .. } => self.deleted.insert(character),
        };
    }

    fn merge(&mut self, other: Self) {
        self.atoms.extend(other.atoms);
        self.deleted.extend(other.deleted);
    }

    fn read(&self) -> String {
        self.after(None).chars().filter(|it| !self.deleted.contains(it)).collect()
    }
}

const EDITS: &str = r#"
    protocol = "text"
    run.duration = "1s"
    command = [
        { at = "100ms", to = 0, what = '{"Update": {"operation": {"place": 0, "character": "a"}}}' },
        { at = "200ms", to = 1, what = '{"Update": {"operation": {"place": 0, "character": "b"}}}' },
        { at = "300ms", to = 2, what = '{"Update": {"operation": {"place": 0, "deletes": true}}}' },
    ]
"#;

#[test]
fn the_model_of_sequences_accepts_a_sound_type_and_refuses_a_misplaced_character() {
    seedbed::property_test::<Replica<Text<true>>>("text", 5);
    seedbed::check_str::<Replica<Text<true>>>(&format!(
        r#"{EDITS}check = [{{ metric = "tombstones == 1" }}]"#
    ))
    .seeds(0..1);
    let message = message_of(|| seedbed::check_str::<Replica<Text<false>>>(EDITS).seeds(0..1));
    assert!(message.contains("meaning") && message.contains(r#""ab""#), "{message}");
}

/// Each key lives on two of the nodes. Any node forwards an update to both, and a read to the first.
#[derive(Clone, Default, Serialize)]
struct Sharded {
    me: u64,
    sums: BTreeMap<u64, i64>,
    applied: UpdateIds,
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum ShardMessage {
    Add { id: Option<CommandId>, key: u64, amount: i64, ids: UpdateIds },
    Added(CommandId),
    Get(CommandId, u64),
    Got(CommandId, i64, UpdateIds),
}

const SHARDED_NODES: u64 = 5;

impl SyncProtocol for Sharded {
    const MODEL: Option<fn(&[Event<CounterOperation>]) -> i64> = Some(models::counter);
    type Params = ();
    type Message = ShardMessage;
    type Timer = ();
    type Record = Never;
    type Operation = CounterOperation;
    type Value = i64;

    fn holds_key(&self, key: u64) -> bool {
        [key, key + 1].map(|it| it % SHARDED_NODES).contains(&self.me)
    }

    fn on_update(
        &mut self,
        id: CommandId,
        change: Change<CounterOperation>,
        _: &Config<()>,
        cx: &mut Context<'_, Node<Self>>,
    ) {
        let Change { key, operation: CounterOperation::Increment(amount), ids, .. } = change;
        for (holder, id) in [(key, Some(id)), (key + 1, None)] {
            let add = ShardMessage::Add { id, key, amount, ids: ids.clone() };
            cx.send(NodeId((holder % SHARDED_NODES) as u32), add.into());
        }
    }

    fn on_client_read(&mut self, id: CommandId, key: u64, _: &Config<()>, cx: &mut Context<'_, Node<Self>>) {
        cx.send(NodeId((key % SHARDED_NODES) as u32), ShardMessage::Get(id, key).into());
    }

    fn step(&mut self, input: InputOf<Node<Self>>, _: &Config<()>, cx: &mut Context<'_, Node<Self>>) {
        self.me = cx.me.0.into();
        let Input::Message { from, message, .. } = input else { return };
        match message.content {
            ShardMessage::Add { id, key, amount, ids } => {
                *self.sums.entry(key).or_default() += amount;
                self.applied |= &ids;
                id.into_iter().for_each(|id| cx.send(from, ShardMessage::Added(id).into()));
            }
            ShardMessage::Added(id) => cx.reply(id, Reply::Updated),
            ShardMessage::Get(id, key) => {
                cx.send(from, ShardMessage::Got(id, self.read(key), self.applied.clone()).into())
            }
            ShardMessage::Got(id, value, ids) => cx.reply(id, Reply::read(&value, ids)),
        }
    }

    fn read(&self, key: u64) -> i64 {
        self.sums.get(&key).copied().unwrap_or(0)
    }

    fn applied(&self) -> &UpdateIds {
        &self.applied
    }
}

#[test]
fn a_sharded_counter_converges_among_its_holders_and_reads_nothing_stale() {
    let scenario = r#"
        protocol = "sharded"
        strict = true
        cluster.nodes = 5
        network.latency = "10ms"
        run = { duration = "5s", heal = "1s" }
        workload = { kind = "poisson", every = "5ms", stop = "5s", command.keys = 7 }
        check = [
            { eventually = "converged" },
            { check = "nothing-acknowledged-is-lost" },
            { check = "meaning" },
            { metric = "stale_reads == 0" },
            { metric = "residue == 0" },
            { metric = "spread_ms.max <= 10" },
        ]
    "#;
    seedbed::check_str::<Node<Sharded>>(scenario).seeds(0..2);
}
