//! The bytes of messages and records.
//!
//! Peers, recordings and the sizes in digests know some variants only in the form of another one, their *carrier*. Only this file knows
//! these forms. A new variant needs none: append it to the encoded ones.
//!
//! | variant | carrier |
//! | :-- | :-- |
//! | `QuorumRead` | `Open`, with a kind of body that no session has |
//! | `Review`, `FormerWrites` | the same, for an epoch that no collection has |
//! | `QuorumAnswer`, `ReviewAnswer` | `Step`, with a kind of body that no session has |
//! | `LinkProbe` | `Keep` without changes |
//! | `Announcement` | `Push` without changes |
//! | the record `Restored` | the store's `Lives`, with a writer of no life |

use seedbed_contract::NodeId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{MatchingRequest, Message, QuorumRequest, Record, SessionId, SweepAnswer, SweepRequest, WriteId};
use crate::store::{self, Change};
use crate::{DocumentId, DocumentState, Name, Stamp, VersionVector, Writer};

// The first byte of a carrier's body. The bodies of sessions begin with other values: see `reconcile/session.rs`.
const QUORUM_READ: u8 = 7;
const QUORUM_ANSWER: u8 = 8;
const REVIEW: u8 = 9;
const REVIEW_ANSWER: u8 = 10;
const FORMER_WRITES: u8 = 11;

const NO_EPOCH: Stamp = Stamp { time: u64::MAX, ..Stamp::ZERO };
/// The store notes only real lives.
const NO_LIFE: Writer = Writer::unlisted(NodeId(0));
/// No mark has this bit.
const ASKS_FOR_UNSEEN: u64 = 1 << 63;

#[derive(Deserialize, Serialize)]
#[serde(remote = "Message", rename = "Message")]
enum EncodedMessage {
    Push {
        #[serde(with = "super::packed")]
        changes: Vec<Change>,
    },
    Open {
        session: SessionId,
        collection: Name,
        epoch: Stamp,
        catalogue: u64,
        versions: VersionVector,
        body: Vec<u8>,
    },
    Step {
        session: SessionId,
        versions: VersionVector,
        body: Vec<u8>,
    },
    Documents {
        session: SessionId,
        number: u32,
        #[serde(with = "super::packed")]
        documents: Vec<(DocumentId, DocumentState)>,
        last: bool,
    },
    Taken {
        session: SessionId,
        number: u32,
        whole: bool,
    },
    Closed {
        session: SessionId,
        catalogue: u64,
    },
    Clock {
        wall_ms: u64,
        asks: bool,
        catalogue: u64,
    },
    Keep {
        write: WriteId,
        #[serde(with = "super::packed")]
        changes: Vec<Change>,
    },
    Kept {
        write: WriteId,
    },
    MatchingRead {
        read: SessionId,
        request: MatchingRequest,
    },
    Sweep {
        id: SessionId,
        request: Box<SweepRequest>,
    },
    Swept {
        id: SessionId,
        answer: Box<SweepAnswer>,
    },
    // These travel in carriers. They stay last, because they must not take an index.
    #[serde(skip)]
    QuorumRead {},
    #[serde(skip)]
    QuorumAnswer {},
    #[serde(skip)]
    LinkProbe {},
    #[serde(skip)]
    Announcement,
    #[serde(skip)]
    Review {},
    #[serde(skip)]
    ReviewAnswer {},
    #[serde(skip)]
    FormerWrites {},
}

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        EncodedMessage::serialize(carrier_of(self).as_ref().unwrap_or(self), serializer)
    }
}

impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let message = EncodedMessage::deserialize(deserializer)?;
        Ok(carried_by(&message).unwrap_or(message))
    }
}

fn carrier_of(message: &Message) -> Option<Message> {
    let open = |&session: &SessionId, collection: &Name, epoch, &catalogue: &u64, body| {
        let (collection, versions) = (collection.clone(), VersionVector::default());
        Message::Open { session, collection, epoch, catalogue, versions, body }
    };
    let step =
        |&session: &SessionId, body| Message::Step { session, versions: VersionVector::default(), body };
    Some(match message {
        Message::QuorumRead { read, request } => {
            let QuorumRequest { collection, epoch, catalogue, document, known } = request;
            open(read, collection, *epoch, catalogue, body(QUORUM_READ, &(document, known)))
        }
        Message::QuorumAnswer { read, changes } => step(read, body(QUORUM_ANSWER, changes)),
        Message::LinkProbe { mark } => Message::Keep { write: (*mark).into(), changes: Vec::new() },
        Message::Announcement => Message::Push { changes: Vec::new() },
        Message::Review { id, collection, catalogue, request } => {
            open(id, collection, NO_EPOCH, catalogue, body(REVIEW, request))
        }
        Message::ReviewAnswer { id, page } => step(id, body(REVIEW_ANSWER, page)),
        Message::FormerWrites { session, collection, catalogue, writes } => {
            open(session, collection, NO_EPOCH, catalogue, body(FORMER_WRITES, writes))
        }
        _ => return None,
    })
}

/// A carrier with a malformed body stays what it is: a message that no session accepts.
fn carried_by(message: &Message) -> Option<Message> {
    Some(match *message {
        Message::Open { session, ref collection, epoch, catalogue, ref body, .. } => {
            let collection = collection.clone();
            match (body.split_first()?, epoch) {
                ((&QUORUM_READ, content), _) => {
                    let (document, known) = decode(content)?;
                    let request = QuorumRequest { collection, epoch, catalogue, document, known };
                    Message::QuorumRead { read: session, request }
                }
                ((&REVIEW, content), NO_EPOCH) => {
                    Message::Review { id: session, collection, catalogue, request: decode(content)? }
                }
                ((&FORMER_WRITES, content), NO_EPOCH) => {
                    Message::FormerWrites { session, collection, catalogue, writes: decode(content)? }
                }
                _ => return None,
            }
        }
        Message::Step { session, ref body, .. } => match body.split_first()? {
            (&QUORUM_ANSWER, content) => Message::QuorumAnswer { read: session, changes: decode(content)? },
            (&REVIEW_ANSWER, content) => Message::ReviewAnswer { id: session, page: decode(content)? },
            _ => return None,
        },
        Message::Keep { write, ref changes } if changes.is_empty() => {
            Message::LinkProbe { mark: write.into() }
        }
        Message::Push { ref changes } if changes.is_empty() => Message::Announcement,
        _ => return None,
    })
}

fn body(kind: u8, content: &impl Serialize) -> Vec<u8> {
    postcard::serialize_with_flavor(content, vec![kind]).expect("writing to memory does not fail")
}

fn decode<T: DeserializeOwned>(content: &[u8]) -> Option<T> {
    postcard::from_bytes(content).ok()
}

impl From<WriteId> for u64 {
    fn from(WriteId { mark, asks_for_unseen }: WriteId) -> Self {
        if asks_for_unseen { mark | ASKS_FOR_UNSEEN } else { mark }
    }
}

impl From<u64> for WriteId {
    fn from(number: u64) -> Self {
        Self { mark: number & !ASKS_FOR_UNSEEN, asks_for_unseen: number & ASKS_FOR_UNSEEN != 0 }
    }
}

#[derive(Deserialize, Serialize)]
#[serde(remote = "Record", rename = "Record")]
enum EncodedRecord {
    Store(store::Record),
    Replaced {
        collection: Name,
        documents: Vec<(DocumentId, DocumentState)>,
    },
    Version(u64),
    Versions {
        collection: Name,
        epoch: Stamp,
        versions: Vec<(Writer, u64)>,
        confirmed: Vec<(Writer, u64)>,
    },
    #[serde(skip)]
    Restored {},
}

impl Serialize for Record {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Self::Restored { wall_micros } = *self {
            let carrier = Self::Store(store::Record::Lives { lives: vec![(NO_LIFE, wall_micros)] });
            return EncodedRecord::serialize(&carrier, serializer);
        }
        EncodedRecord::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Record {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let record = EncodedRecord::deserialize(deserializer)?;
        if let Self::Store(store::Record::Lives { lives }) = &record
            && let [(NO_LIFE, wall_micros)] = lives[..]
        {
            return Ok(Self::Restored { wall_micros });
        }
        Ok(record)
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use seedbed_contract::Wire;
    use serde_json::Value;

    use super::*;

    #[test]
    fn each_carried_message_keeps_the_bytes_and_the_size_that_peers_know() {
        let stored = include_str!("../../../../tests/stored/9be9eca/disguises.jsonl").lines();
        let samples = stored.map(|line| serde_json::from_str::<Value>(line).unwrap());
        let mut kinds = Vec::new();
        for sample in samples.filter(|sample| sample["type"] == "documents::Message") {
            let bytes = HEXLOWER.decode(sample["bytes"].as_str().unwrap().as_bytes()).unwrap();
            let message: Message = postcard::from_bytes(&bytes).unwrap();
            assert_eq!(postcard::to_vec(&message).unwrap(), bytes, "{sample}");
            assert_eq!(message.size(), sample["size"], "{sample}");
            let json = serde_json::to_string(&message).unwrap();
            assert_eq!(serde_json::from_str::<Message>(&json).unwrap(), message);
            let kind = message.kind(NodeId(1), None).unwrap();
            assert!(format!("{message:?}").starts_with(kind), "{message:?}");
            if sample["kind"].is_null() {
                let write = WriteId { mark: 3, asks_for_unseen: true };
                assert!(matches!(message, Message::Keep { write: it, .. } if it == write));
            } else {
                assert_eq!(kind, sample["kind"]);
                kinds.push(kind);
            }
        }
        kinds.dedup();
        assert_eq!(kinds, Message::kinds()[9..16]);
    }

    #[test]
    fn a_restore_has_the_bytes_of_its_carrier() {
        let (record, lives) = (Record::Restored { wall_micros: 7 }, vec![(NO_LIFE, 7)]);
        let bytes = postcard::to_vec(&(0u8, store::Record::Lives { lives })).unwrap();
        assert_eq!(postcard::to_vec(&record).unwrap(), bytes);
        assert_eq!(postcard::from_bytes::<Record>(&bytes).unwrap(), record);
    }
}
