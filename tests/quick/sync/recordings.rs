//! Recordings of an earlier version of the protocol replay to equal effects.

use std::path::Path;

use seedbed_contract::settings::Bytes;
use seedbed_contract::{NodeId, Subject};
use seedbed_core_documents::replica::{Parameters, Replica};
use seedbed_transport::recording::{About, replay};

use crate::ground::ms;

/// Three deployed nodes of version 4 have recorded `data`. The last one was revoked with unsynced writes. The others collected a
/// tombstone and a removed field, and then it was readmitted. Never record these files again.
#[test]
fn a_readmission_of_version_4_replays_to_equal_effects() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("sync/data");
    let parameters = Parameters {
        every: ms(100),
        memory: Bytes(8_424_512_170),
        collections: Vec::new(),
        secret: "831887c5d44016c6e179070f7ec06eea5ac4077b701a5a1df0434237fb88c90c".into(),
        ..Parameters::default()
    };
    let configure = |about: &About| Replica::config(&parameters, about.nodes);
    for (node, steps) in [(0, &[58, 103, 90][..]), (1, &[43, 101, 101]), (2, &[52, 112])] {
        let lives = replay::<Replica>(&folder, NodeId(node), configure, &Default::default(), None).unwrap();
        assert_eq!(lives.iter().map(|life| life.same).collect::<Vec<_>>(), steps, "n{node}: {lives:?}");
    }
}
