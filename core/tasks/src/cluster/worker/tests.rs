//! Single steps of a worker.

use seedbed_contract::Effect;
use seedbed_contract::testing::Bench;

use super::*;
use crate::call::Limits;
use crate::cluster::{Parameters, Question};
use crate::program::ProgramCall;

/// Outside a cloud, only the first nodes are hubs. Node 0 is one here, and computes, too.
#[test]
fn only_a_hub_starts_a_program_on_a_worker() {
    const JOINED: u32 = 1 << 16;
    let config = Config::new(&Parameters { hubs_compute: true, ..Parameters::default() }, 3).unwrap();
    for me in [0, 1] {
        let mut bench = Bench::<Cluster>::new(config.clone(), me);
        bench.start(Vec::new());
        let call = Arc::new(Call::Program(
            ProgramCall { name: "zip".into(), ..ProgramCall::default() },
            Limits::default(),
        ));
        let (data, ram, work) = Default::default();
        let assignments =
            vec![AssignedCopy { copy: CopyId(1), call, work, data, cores: 1, ram, terms: None }];
        let assign = Message::Assign { begun: bench.node.worker().unwrap().begun, assignments };
        for from in [JOINED, 2, HUB.0] {
            bench.hear(from, Message::Leads { term: 1, question: None });
            bench.hear(from, assign.clone());
            let question = Question { begun: bench.node.worker().unwrap().begun, at: bench.now };
            let (length, granted) = (Duration::from_secs(30), vec![CopyId(1)]);
            let effects =
                bench.hear(from, Message::Permit { question, length, granted, refused: Vec::new() });
            let runs = effects.iter().any(|effect| matches!(effect, Effect::Run { .. }));
            assert_eq!(runs, from == HUB.0, "from {from} to {me}");
        }
    }
}

#[test]
fn a_run_whose_job_is_lost_is_stopped_after_its_time_limit() {
    let mut bench = Bench::<Cluster>::new(Config::new(&Parameters::default(), 2).unwrap(), 1);
    bench.start(Vec::new());
    let (copy, begun) = (CopyId(1), bench.node.worker().unwrap().begun);
    let call = Arc::new(Call::Program(ProgramCall::default(), Limits::default()));
    let (data, ram, work) = Default::default();
    let assignments = vec![AssignedCopy { copy, call, work, data, cores: 1, ram, terms: None }];
    bench.hear(HUB.0, Message::Assign { begun, assignments });
    let mut is_ending_after = |seconds| {
        bench.pass(Duration::from_secs(seconds));
        let (question, length) = (Question { begun, at: bench.now }, Duration::from_secs(30));
        bench.hear(HUB.0, Message::Permit { question, length, granted: vec![copy], refused: Vec::new() });
        bench.node.worker().unwrap().is_ending(copy)
    };
    // A minute and ten more, of which 30 s pass before the suspension.
    assert!(!is_ending_after(0) && !is_ending_after(86_400));
    assert_eq!((1..).find(|_| is_ending_after(10)), Some(63));
}

/// A simulated job continues after its revocation. Before the mend, the finished copy went on waiting for its data.
#[test]
fn a_revoked_job_may_answer_while_its_copy_fetches_again() {
    let mut bench = Bench::<Cluster>::new(Config::new(&Parameters::default(), 2).unwrap(), 1);
    bench.start(Vec::new());
    let (copy, call, work) = (CopyId(1), Call::stand_in(""), Duration::from_secs(1));
    let data = seedbed_contract::settings::Bytes(1 << 30);
    let ram = Default::default();
    let assignments =
        vec![AssignedCopy { copy, call: Arc::clone(&call), work, data, cores: 1, ram, terms: None }];
    let assign = Message::Assign { begun: bench.node.worker().unwrap().begun, assignments };
    bench.hear(HUB.0, assign.clone());
    bench.timer(Timer::Fetched(copy));
    bench.hear(HUB.0, Message::Revoke { copies: vec![copy] });
    bench.hear(HUB.0, Message::Taken { copies: vec![copy] });
    bench.hear(HUB.0, assign);
    let question = Question { begun: bench.node.worker().unwrap().begun, at: bench.now };
    bench.hear(HUB.0, Message::Permit { question, length: work, granted: vec![copy], refused: Vec::new() });
    assert!(bench.node.worker().unwrap().fetching.contains_key(&copy));
    bench.step(Input::Ran { job: Job { copy, call, work }, outcome: JobOutcome::Answered("1".into()) });
    assert!(bench.node.worker().unwrap().fetching.is_empty());
}
