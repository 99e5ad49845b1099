//! Messages, entries and effects that 9be9eca encodes as other variants keep their bytes. Peers, logs and recordings hold them.
//!
//! The field `value` of each stored line says what its bytes mean.

use seedbed_contract::{Blob, NodeId, Wire, variant};
use seedbed_core_tasks::call::Call;
use seedbed_core_tasks::cluster;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

const STORED: &str = include_str!("../../stored/9be9eca/disguises.jsonl");

#[derive(Debug, Deserialize)]
struct Sample {
    r#type: String,
    name: String,
    bytes: String,
    blob: Option<String>,
    #[serde(flatten)]
    travel: Travel,
}

/// How a message from node 1 travels. The digests of simulated runs depend on it.
#[derive(Debug, Deserialize, PartialEq)]
struct Travel {
    /// None for a message that counts as its variant.
    kind: Option<String>,
    lane: Option<String>,
    size: Option<u64>,
    /// The three numbers of the key, the bytes, the rate, and 1 if the rate is reserved.
    stream: Option<[u64; 6]>,
}

fn from_hex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}

/// Decodes a sample, and checks that the value is encoded as the same bytes.
fn round_trip<T: DeserializeOwned + Serialize>(sample: &Sample) -> T {
    let bytes = from_hex(&sample.bytes);
    let value = postcard::from_bytes(&bytes).unwrap_or_else(|error| panic!("{}: {error}", sample.name));
    assert_eq!(postcard::to_vec(&value).unwrap(), bytes, "{sample:?}");
    value
}

fn check_message<M: Wire>(sample: &Sample) {
    let message: M = round_trip(sample);
    let blob = sample.blob.as_deref().map(from_hex).map(Blob::new);
    let kind = message.kind(NodeId(1), blob.as_ref());
    if sample.travel.kind.is_none() {
        assert_eq!(kind, variant::name_of(&message), "{}", sample.name);
    }
    let travel = Travel {
        kind: sample.travel.kind.as_ref().and(kind.map(String::from)),
        lane: Some(format!("{:?}", message.lane())),
        size: Some(message.size()),
        stream: message
            .stream()
            .map(|it| [it.key[0], it.key[1], it.key[2], it.bytes, it.rate.0, it.is_reserved.into()]),
    };
    assert_eq!(travel, sample.travel, "{}", sample.name);
}

#[test]
fn each_disguised_value_keeps_its_bytes_and_its_kind() {
    assert_eq!(STORED.lines().count(), 68);
    for line in STORED.lines() {
        let sample: Sample = serde_json::from_str(line).unwrap();
        match sample.r#type.as_str() {
            "tasks::Message" => check_message::<cluster::Message>(&sample),
            "documents::Message" => check_message::<seedbed_core_documents::replica::Message>(&sample),
            "files::Message" => check_message::<seedbed_core_files::Message>(&sample),
            "tasks::Change" => _ = round_trip::<cluster::Change>(&sample),
            "tasks::Command" => _ = round_trip::<cluster::Command>(&sample),
            "tasks::Timer" => _ = round_trip::<cluster::Timer>(&sample),
            "tasks::Call" => _ = round_trip::<Call>(&sample),
            // Effects are only fingerprinted. `transport/src/recording/effects.rs` tests these four.
            "Effect" => {}
            other => panic!("no test reads {other}"),
        }
    }
}
