//! Logs and snapshots of the hub of 87fa4c3, with 500 workers and unfinished plans, give the outputs that they gave then.

use std::io::Read;
use std::sync::Arc;

use seedbed_contract::Time;
use seedbed_core_tasks::call::Call;
use seedbed_core_tasks::hub::{Entry, Hub, HubLoader, Output, Parameters, Rules};
use seedbed_core_tasks::trust::{self, Comparator};
use serde::Deserialize;

const STORED: &[u8] = include_bytes!("../../../../tests/stored/87fa4c3/decisions.xz");

#[derive(Deserialize)]
struct Case {
    policies: String,
    log: Vec<Step>,
    /// The number of entries after which the snapshot was taken.
    snapshot_after: usize,
    pages: Vec<Vec<u8>>,
}

#[derive(Deserialize)]
struct Step {
    at: Time,
    entry: Entry,
    /// The beginning of the hash of the outputs, as `Debug` prints them.
    outputs: [u8; 4],
}

fn cases() -> Vec<Case> {
    let mut bytes = Vec::new();
    lzma_rust2::XzReader::new(STORED, false).read_to_end(&mut bytes).unwrap();
    let cases: Vec<Case> = postcard::from_bytes(&bytes).unwrap();
    assert_eq!(cases.len(), 6);
    cases
}

/// An output as 87fa4c3 printed it, where each call was that of a service.
fn printed(output: &Output) -> String {
    let text = format!("{output:?}");
    let (Output::Assign { call, .. } | Output::Compute { call, .. }) = output else { return text };
    let Call::Service(inner) = &**call else { return text };
    text.replace(&format!("{call:?}"), &format!("{inner:?}").replace("ServiceCall", "Call"))
}

fn replay(hub: &mut Hub, steps: &[Step], policies: &str) {
    for step in steps {
        let outputs = format!(
            "[{}]",
            hub.apply(step.at, &step.entry).iter().map(printed).collect::<Vec<_>>().join(", ")
        );
        let hash = blake3::hash(outputs.as_bytes());
        assert_eq!(hash.as_bytes()[..4], step.outputs, "{policies}, at {}: {outputs}", step.at);
    }
}

#[test]
fn old_logs_give_the_same_outputs_and_the_same_snapshots() {
    for case in cases() {
        let rules = Rules::new(&Parameters::default(), &trust::Parameters::default(), Comparator::Exact);
        let mut hub = Hub::new(Arc::new(rules));
        let (before, after) = case.log.split_at(case.snapshot_after);
        replay(&mut hub, before, &case.policies);
        let mut place = Some(bytes::Bytes::new());
        for stored in &case.pages {
            let page = hub.page(&place.unwrap(), || hub.rest(&()));
            assert!(page.bytes == *stored, "{}", case.policies);
            place = page.next;
        }
        assert_eq!(place, None);
        replay(&mut hub, after, &case.policies);
        assert_eq!(hub.open(), 0);
    }
}

fn restored(case: &Case) -> Hub {
    let mut loader = HubLoader::default();
    let (hub, ()) = case.pages.iter().find_map(|page| loader.load(page).unwrap()).unwrap();
    assert!(hub.open() > 100);
    hub
}

#[test]
fn old_snapshots_continue_with_the_same_outputs() {
    for case in cases() {
        let mut hub = restored(&case);
        replay(&mut hub, &case.log[case.snapshot_after..], &case.policies);
        assert_eq!((hub.open(), hub.audit()), (0, Ok(())));
    }
}
