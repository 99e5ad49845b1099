//! Random inputs for the tests of all elections.

use std::fmt::Debug;

use proptest::prelude::*;

use super::{Command, Elector, Notice};
pub(crate) use seedbed_contract::testing::{Bench, notices, sends};
use seedbed_contract::{CommandId, Duration, Input, InputOf, Members, NodeId, Protocol};

/// Small numbers, so that terms and rounds collide, and the largest, so that sums overflow.
pub(crate) fn number() -> impl Strategy<Value = u64> {
    prop_oneof![4 => 0..4u64, 1 => Just(u64::MAX), 1 => Just(u64::MAX - 1)]
}

pub(crate) fn node() -> impl Strategy<Value = NodeId> {
    prop_oneof![6 => (0..5u32).prop_map(NodeId), 1 => Just(NodeId(u32::MAX))]
}

/// Any inputs, each with the time in milliseconds that passes on the node's clock before it.
pub(crate) fn inputs<P: Protocol<Command = Command>>(
    message: impl Strategy<Value = P::Message> + 'static,
    timer: impl Strategy<Value = P::Timer> + 'static,
    record: Option<BoxedStrategy<P::Record>>,
) -> impl Strategy<Value = Vec<(u64, InputOf<P>)>>
where
    InputOf<P>: Debug,
{
    let message = (node(), message).prop_map(|(from, message)| Input::Message { from, message, blob: None });
    let timer = timer.prop_map(|timer| Input::Timer { timer });
    let command = prop_oneof![Just(Command::WhoLeads), Just(Command::Campaign)]
        .prop_map(|command| Input::Command { id: CommandId(0), command });
    let some = || prop::collection::vec(node(), 0..6);
    let members = (number(), some(), some()).prop_map(|(epoch, voters, others)| {
        Input::Members(Members { epoch, voters: voters.into(), others: others.into() })
    });
    let link = (node(), any::<bool>()).prop_map(|(peer, up)| Input::Link { peer, up });
    let start = match &record {
        None => Just(Input::Start { log: Vec::new() }).boxed(),
        Some(record) => {
            prop::collection::vec(record.clone(), 0..3).prop_map(|log| Input::Start { log }).boxed()
        }
    };
    let full = match record {
        None => start.clone(),
        Some(record) => record.prop_map(|record| Input::Full { record }).boxed(),
    };
    let input =
        prop_oneof![20 => message, 8 => timer, 2 => command, 1 => members, 1 => link, 1 => start, 1 => full];
    prop::collection::vec((0..200u64, input), 1..80)
}

/// Feeds a node inputs that no driver would send, and checks what must hold in every state.
pub(crate) fn survives<P: Elector>(
    config: P::Config,
    inputs: Vec<(u64, InputOf<P>)>,
) -> Result<(), TestCaseError> {
    let mut bench: Bench<P> = Bench::new(config, 2);
    for (ms, input) in inputs {
        bench.pass(Duration::from_millis(ms));
        let before = bench.node.leads();
        let is_start = matches!(input, Input::Start { .. });
        let effects = bench.step(input);
        let leading = |notice: &Notice| matches!(notice, Notice::Leading { .. });
        let has_begun = notices::<P>(&effects).iter().any(leading);
        prop_assert!(is_start || !bench.node.leads() || before || has_begun, "leads without saying so");
        prop_assert_eq!(bench.node.leads(), bench.node.leader() == Some(NodeId(2)));
        prop_assert_eq!(bench.node.leads(), bench.node.role() == "leader");
    }
    Ok(())
}
