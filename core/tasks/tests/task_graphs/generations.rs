//! The logs of 9be9eca, for each generation of the hub's decisions, give the outputs and the snapshots that they gave then.
//!
//! The hashes are of encoded values, so types and fields may change their names.

use std::io::Read;
use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Machine, Moment, Time};
use seedbed_core_tasks::cluster::{Change, Config, Parameters, ReplicatedHub, WorkerSpec};
use seedbed_core_tasks::hub::{Event, Output, Reply};
use serde::{Deserialize, Serialize};

const STORED: &[u8] = include_bytes!("../../../../tests/stored/9be9eca/decisions.xz");

/// The beginning of a BLAKE3 hash.
type Hash = [u8; 4];

#[derive(Deserialize)]
struct Case {
    /// The generation in which the log ends.
    decisions: u32,
    about: String,
    /// Whether the data of tasks cross a simulated network. The log does not say so.
    moves_data: bool,
    log: Vec<Step>,
    /// The number of steps after which the snapshot was taken.
    snapshot_after: usize,
    pages: Vec<Bytes>,
    /// The hash of the pages after the last step.
    last_pages: Hash,
}

#[derive(Deserialize)]
struct Step {
    at: Time,
    /// An encoded [`Change`]. Without one, only time passes.
    change: Option<Vec<u8>>,
    /// The hash of the answer to the user and of the outputs.
    outputs: Hash,
}

fn cases() -> Vec<Case> {
    let mut bytes = Vec::new();
    lzma_rust2::XzReader::new(STORED, false).read_to_end(&mut bytes).unwrap();
    let cases: Vec<Case> = postcard::from_bytes(&bytes).unwrap();
    let generations: OrderedSet<u32> = cases.iter().map(|case| case.decisions).collect();
    assert!(generations.into_iter().eq(0..=10));
    cases
}

fn empty_hub(moves_data: bool) -> ReplicatedHub {
    let tags = if moves_data { vec!["seedbed:shared-links".into()] } else { Vec::new() };
    let parameters = Parameters {
        worker: vec![WorkerSpec { tags, ..WorkerSpec::default() }],
        keeps_validation: true,
        ..Parameters::default()
    };
    ReplicatedHub::new(&Arc::new(Config::new(&parameters, 7).unwrap().rules.of_early_logs()))
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(value).unwrap()
}

fn hash(value: &impl Serialize) -> Hash {
    *blake3::hash(&encode(value)).as_bytes().first_chunk().unwrap()
}

/// No node stores or sends an [`Output`], so it has no encoding of its own. The stored hashes depend on this one.
fn encode_output(output: &Output) -> Vec<u8> {
    match output {
        Output::Assign { worker, task, attempt, copy, call, work, data, lease } => {
            encode(&(0_u8, worker, task, attempt, copy, call, work, data, lease))
        }
        Output::Compute { copy, call, work } => encode(&(1_u8, copy, call, work)),
        Output::Revoke { worker, copy } => encode(&(2_u8, worker, copy)),
        Output::Notice { task, stage } => encode(&(3_u8, task, stage)),
        Output::Judged { worker, task, judgement } => encode(&(4_u8, worker, task, judgement)),
        Output::Joined { worker } => encode(&(5_u8, worker)),
        Output::Lost { worker } => encode(&(6_u8, worker)),
        Output::Blacklisted { worker } => encode(&(7_u8, worker)),
        Output::Unwelcome { worker } => encode(&(8_u8, worker)),
        Output::Unknown { worker } => encode(&(9_u8, worker)),
        Output::Reply { command, reply: Reply::Submitted { first, count } } => {
            encode(&(10_u8, command, first, count))
        }
        Output::Reply { command, reply: Reply::Cancelled } => encode(&(11_u8, command)),
        // The answer to the user has the reason.
        Output::Reply { command, reply: Reply::Refused(_) } => encode(&(12_u8, command)),
        Output::Recorded { worker, copy } => encode(&(13_u8, worker, copy)),
        Output::Resumed => encode(&14_u8),
    }
}

/// Takes the step with this index in its log. Returns the outputs, and their hash.
fn take_step(hub: &mut ReplicatedHub, index: usize, at: Time, change: Option<Change>) -> (Vec<Output>, Hash) {
    let index = index as u64;
    let moment = Moment { index, now: at, draw: index.wrapping_mul(0x9E37_79B9_7F4A_7C15) };
    let mut outputs = Vec::new();
    let answer = match change {
        Some(change) => hub.apply(moment, &Arc::new(change), &mut outputs),
        None => {
            hub.advance(moment, &mut outputs);
            None
        }
    };
    let hash = hash(&(answer, outputs.iter().map(encode_output).collect::<Vec<_>>()));
    (outputs, hash)
}

fn pages(hub: &mut ReplicatedHub) -> Vec<Bytes> {
    let (mut pages, mut place) = (Vec::new(), Some(Bytes::new()));
    while let Some(page) = place.map(|place| hub.page(&place)) {
        pages.push(page.bytes);
        place = page.next;
    }
    pages
}

/// A reply repeats the number of its command. The stored hashes have the one that stands for `keeps_job` in the log.
fn with_stored_commands(mut change: Change) -> Change {
    let Change::Events(events) = &mut change else { return change };
    for event in events {
        if let Event::Submit { command, keeps_job: true, .. }
        | Event::SubmitOnce { command, keeps_job: true, .. }
        | Event::SubmitProfiled { command, keeps_job: true, .. }
        | Event::Rerun { command, keeps_job: true, .. } = event
        {
            *command = CommandId(u64::MAX);
        }
    }
    change
}

fn replay(hub: &mut ReplicatedHub, case: &Case, indexes: std::ops::Range<usize>) {
    for index in indexes {
        let step = &case.log[index];
        let change = step.change.as_ref().map(|bytes| postcard::from_bytes::<Change>(bytes).unwrap());
        assert_eq!(change.as_ref().map(encode), step.change, "{}, step {index}: {change:?}", case.about);
        let (outputs, hash) = take_step(hub, index, step.at, change.map(with_stored_commands));
        assert_eq!(hash, step.outputs, "{}, step {index}: {outputs:?}", case.about);
    }
}

fn replay_after_snapshot(hub: &mut ReplicatedHub, case: &Case) {
    replay(hub, case, case.snapshot_after..case.log.len());
    assert_eq!(hash(&pages(hub)), case.last_pages, "{}", case.about);
}

#[test]
fn the_logs_of_each_generation_give_the_same_outputs_and_the_same_snapshots() {
    for case in cases() {
        let mut hub = empty_hub(case.moves_data);
        replay(&mut hub, &case, 0..case.snapshot_after);
        assert!(pages(&mut hub) == case.pages, "{}", case.about);
        replay_after_snapshot(&mut hub, &case);
    }
}

#[test]
fn the_snapshots_of_each_generation_continue_with_the_same_outputs() {
    for case in cases() {
        let mut hub = empty_hub(case.moves_data);
        assert!(case.pages.iter().all(|page| hub.load(page)), "{}", case.about);
        assert!(hub.hub().open() > 0, "{}", case.about);
        replay_after_snapshot(&mut hub, &case);
    }
}
