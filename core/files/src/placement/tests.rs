//! Tests of custom placement, and of the memo.

use std::panic::catch_unwind;

use seedbed_contract::Blob;
use seedbed_contract::policy::{Context, Definition, Failure, Policy};
use seedbed_contract::settings::{Node, Table, Value};
use serde::{Deserialize, Serialize};

use super::*;
use crate::CHUNK;

macro_rules! placement {
    (|$chunk:pat_param, $candidates:pat_param, $cx:pat_param| $answer:expr) => {{
        #[derive(Clone, Deserialize, Serialize)]
        struct Tested;

        impl Policy for Tested {
            const NAME: &'static str = "tested";
            type Params = ();

            fn new((): &()) -> Self {
                Self
            }
        }

        impl PlacementPolicy for Tested {
            fn place(
                &self,
                $chunk: &Chunk,
                $candidates: &[Server],
                _: &[Server],
                $cx: &mut Context<'_>,
            ) -> Vec<NodeId> {
                $answer
            }
        }

        let mut policies = Policies::default();
        let params = Node::unwritten(Value::Table(Table::default()));
        policies.choose(&Definition::of::<dyn PlacementPolicy, Tested>(), &params).unwrap();
        Placement::new(&policies)
    }};
}

fn least(chunk: &Chunk, candidates: &[Server], key: impl FnMut(&Server) -> u64) -> Vec<NodeId> {
    let mut ranked = candidates.to_vec();
    ranked.sort_by_cached_key(key);
    ranked.iter().take(chunk.copies).map(|server| server.id).collect()
}

fn layout() -> Layout {
    Layout {
        nodes: (0..4).map(|id| (NodeId(id), StorageNode::default())).collect(),
        copies: 2,
        ..Layout::default()
    }
}

fn chunk(number: u64) -> Location {
    Location { id: Blob::new(number.to_le_bytes()).id(), length: CHUNK as u32, holders: Nodes::new() }
}

/// Changes one node after another, and shows a few chunks in each layout.
fn walk(disk: Option<u64>, mut visit: impl FnMut(&Layout, &Location)) {
    let keys = Keys::from_seed(1);
    let mut dice = Dice::new(&keys, NodeId(0), Life(0), 0);
    let mut layout = layout();
    let mut chunks = [0, 1, 2].map(chunk);
    for _ in 0..500 {
        let node = layout.nodes.get_mut(&NodeId(dice.below(4) as u32)).unwrap();
        match dice.below(6) {
            0 => node.state = NodeState::ALL[dice.below(3) as usize],
            1 => node.assignment.weight = dice.below(3) as u32,
            2 => node.disk = if dice.chance(1, 2) { disk } else { None },
            3 => chunks[0].holders = (0..4).filter(|_| dice.chance(2, 3)).map(NodeId).collect(),
            _ => node.holdings.bytes = dice.below(11) * CHUNK as u64,
        }
        for chunk in &chunks {
            visit(&layout, chunk);
        }
    }
}

#[test]
fn custom_rendezvous_hashing_treats_silent_and_draining_nodes_as_the_built_in_does() {
    let copy =
        placement!(|chunk, candidates, _| least(chunk, candidates, |it| chunk.distance(it.id)
            / u64::from(it.weight)));
    walk(None, |layout, chunk| {
        assert_eq!(copy.targets(layout, chunk, &|_| true), layout.targets(chunk, &|_| true))
    });
}

#[test]
fn the_memo_changes_no_answer() {
    let emptiest = placement!(|chunk, candidates, _| least(chunk, candidates, |it| it.used));
    for placement in [Placement::default(), emptiest] {
        let mut memo = Memo::default();
        walk(Some(10 * CHUNK as u64), |layout, chunk| {
            memo.follow(&placement, layout);
            assert_eq!(memo.targets(&placement, chunk), placement.targets(layout, chunk, &|_| true));
        });
    }
}

#[test]
fn the_dice_depend_on_the_chunk_alone() {
    let mut random = placement!(|chunk, candidates, cx| least(chunk, candidates, |_| cx.dice.below(1000)));
    let first = [0, 1, 2, 3].map(|number| random.first_targets(&layout(), &chunk(number), &|_| true));
    assert_eq!(first, [0, 1, 2, 3].map(|number| random.targets(&layout(), &chunk(number), &|_| true)));
    assert!(first.iter().any(|targets| *targets != first[0]));
}

#[test]
fn illegal_answers_name_their_input() {
    for (placement, why) in [
        (placement!(|_, _, _| vec![NodeId(0)]), "has the length 1"),
        (placement!(|_, _, _| vec![NodeId(1), NodeId(1)]), "node 1 is chosen twice"),
        (placement!(|_, _, _| vec![NodeId(1), NodeId(3)]), "node 3 is not a candidate"),
    ] {
        let payload =
            catch_unwind(|| placement.targets(&layout(), &chunk(0), &|node| node.0 < 3)).unwrap_err();
        let message = Failure::message_of(&*payload);
        assert!(message.contains(why) && message.contains("copies: 2"), "{message}");
    }
}
