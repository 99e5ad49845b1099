//! The time from the crash of a leader until the next one leads.

use seedbed_core_elections::bully::{self, Bully};
use seedbed_core_elections::raft::{self, Raft};
use seedbed_core_elections::ring::{self, Ring};

use crate::bench::{Bench, Settings, Subjected};
use crate::ground::{ms, secs, setup};

fn is_measured<P: Subjected>(settings: &Settings<P>, shortest: f64) {
    for seed in 0..20 {
        let mut bench: Bench<P> = Bench::new(settings, setup(5, seed));
        bench.run_for(secs(5) + ms(seed * 7));
        let leader = bench.leader().expect("there is a leader");
        bench.crash((leader + 1) % 5);
        bench.run_for(secs(2));
        assert_eq!(bench.leader(), Some(leader));
        bench.crash(leader);
        bench.run_for(secs(5));
        let samples = bench.finish().samples;
        let (elections, unavailable) = (&samples["election_ms"], &samples["failover_ms"]);
        assert_eq!(samples["unavailable_ms"].last(), unavailable.last());
        assert_eq!((elections.len(), unavailable.len()), (1, 1), "only the crash of the leader counts");
        // The others hear of the new leader a little later.
        assert!(shortest <= elections[0] && elections[0] < unavailable[0], "{elections:?} {unavailable:?}");
    }
}

/// At the earliest, a follower misses the leader one heartbeat before the shortest timeout has passed.
#[test]
fn an_election_is_timed_from_the_crash_to_the_next_leader() {
    is_measured::<Raft>(&raft::Parameters::default(), 100.0);
    is_measured::<Raft>(&raft::Parameters { log_lag: 9, ..raft::Parameters::default() }, 100.0);
    is_measured::<Bully>(&bully::Parameters::default(), 100.0);
    is_measured::<Ring>(&ring::Parameters::default(), 100.0);
}
