//! What the log promises to its clients, in worlds that proptest draws and shrinks.

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{NodeId, View};
use seedbed_core_log::{Command, Flaw, Group, Outcome, Parameters};

use crate::journal::Journal;
use crate::trial::{Call, Response, STORM_MS, Storm, Trial, config, is_refuted, storm};

const CASES: u32 = 100;

#[derive(Clone, Debug)]
struct Case {
    storm: Storm,
    has_lease: bool,
    requests: Vec<Request>,
}

#[derive(Clone, Debug)]
struct Request {
    at_ms: u64,
    node: u32,
    is_append: bool,
}

prop_compose! {
    fn request()(at_ms in 0..STORM_MS, node in 0..5_u32, is_append in prop::bool::weighted(0.6)) -> Request {
        Request { at_ms, node, is_append }
    }
}

prop_compose! {
    fn case()(storm in storm(), has_lease in any::<bool>(), requests in prop::collection::vec(request(), 0..150)) -> Case {
        Case { storm, has_lease, requests }
    }
}

proptest! {
    #![proptest_config(config(CASES))]

    /// The probe also checks the safety properties of the Raft paper's figure 3 throughout.
    #[test]
    fn replicas_agree_on_a_linearizable_order_with_each_acknowledged_entry_once(case in case()) {
        check(&case, Flaw::None)?;
    }
}

#[test]
fn the_same_cases_find_planted_bugs() {
    for flaw in [Flaw::Unsynced, Flaw::Repeats, Flaw::StaleReads, Flaw::LeaderApplies, Flaw::EarlyIndex] {
        assert!(is_refuted(CASES, case(), |case| check(&case, flaw)), "{flaw} is not found");
    }
}

fn check(case: &Case, flaw: Flaw) -> TestCaseResult {
    // With the smallest checkpoints, a replica that was away needs a snapshot.
    let parameters =
        Parameters { lease: case.has_lease, checkpoint: Bytes(1 << 10), flaw, ..Parameters::default() };
    let mut trial = Trial::<Group<Journal>>::new(&parameters, &case.storm);
    for (request, entry) in case.requests.iter().zip(0..) {
        let command =
            if request.is_append { Command::Change { entry, key: None } } else { Command::Query(()) };
        trial.request(request.at_ms, request.node, command);
    }
    trial.weather_storm();
    trial.reach(&["has-leader"])?;
    let last = trial.call(0, Command::Change { entry: u64::MAX, key: None });
    prop_assert!(matches!(last, Some(Outcome::Done { .. })), "the healed log takes no entry: {last:?}");
    trial.reach(&["caught-up"])?;

    let entries_of =
        |node| &View::state(&trial.world, NodeId(node)).expect("all nodes are up").machine().entries;
    let entries = entries_of(0).clone();
    for node in 1..trial.world.nodes() {
        prop_assert_eq!(entries_of(node), &entries, "node {} differs from node 0", node);
    }
    let calls = trial.finish()?;
    check_appends(&calls, &entries)?;
    check_real_time_order(&calls)
}

/// Each reply tells the truth about its entry.
fn check_appends(calls: &[Call<Group<Journal>>], entries: &[u64]) -> TestCaseResult {
    for call in calls {
        let Command::Change { entry, .. } = &call.command else { continue };
        let copies = entries.iter().filter(|other| *other == entry).count();
        prop_assert!(copies <= 1, "entry {entry} was applied {copies} times");
        match call.response.as_ref().map(|response| &response.reply) {
            Some(Outcome::Done { answer, .. }) => {
                prop_assert_eq!(
                    entries.get(answer - 1),
                    Some(entry),
                    "an acknowledged entry is not in its place"
                );
            }
            Some(Outcome::Refused(refusal)) if refusal.is_certain() => {
                prop_assert_eq!(copies, 0, "the refused entry {} was applied", entry);
            }
            _ => {}
        }
    }
    Ok(())
}

/// A request sees all entries that any client knew of when it was sent.
fn check_real_time_order(calls: &[Call<Group<Journal>>]) -> TestCaseResult {
    let length = |response: &Response<Group<Journal>>| match response.reply {
        Outcome::Done { answer, .. } => Some(answer),
        _ => None,
    };
    for call in calls {
        let Some(answer) = call.response.as_ref().and_then(length) else { continue };
        let seen = if matches!(call.command, Command::Change { .. }) { answer - 1 } else { answer };
        let responses = calls.iter().filter_map(|other| other.response.as_ref());
        let known =
            responses.filter(|response| response.received < call.sent).filter_map(length).max().unwrap_or(0);
        prop_assert!(seen >= known, "the request at {:?} sees {} of {} entries", call.sent, seen, known);
    }
    Ok(())
}
