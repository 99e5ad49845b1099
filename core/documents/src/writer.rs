//! The writers of documents: each life of a replica is one.
//!
//! A replica that starts with an old copy of its disk has lost its latest writes, and cannot notice that. If it
//! continued under the same number, the others would take its new writes as proof that it has seen the lost
//! ones. So each life of a replica draws a number, and writes under it.

use std::fmt;

use seedbed_contract::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// The number of bits for the replica in the encoded form. The life has the bits above, so that the number of a first
/// life is that of its replica.
const NODE_BITS: u32 = 32;
/// The greatest number of a life. It stands for all that a version vector does not list.
const UNLISTED: u32 = (1 << 24) - 1;

/// One life of a replica. Writers are ordered by replica, then by life.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Writer {
    node: NodeId,
    life: u32,
}

impl Writer {
    /// The writer of all data that was written before lives had numbers, and of data that a scenario has from
    /// the start.
    #[must_use]
    pub const fn first(node: NodeId) -> Self {
        Self { node, life: 0 }
    }

    /// The life of a replica that drew these bits.
    #[must_use]
    pub const fn new(node: NodeId, drawn: u32) -> Self {
        Self { node, life: drawn & UNLISTED }
    }

    /// Stands for all lives of a replica that a version vector does not list.
    #[must_use]
    pub const fn unlisted(node: NodeId) -> Self {
        Self { node, life: UNLISTED }
    }

    /// The replica.
    #[must_use]
    pub const fn node(self) -> NodeId {
        self.node
    }

    /// The number of the life; 0 for replicas from before there were lives.
    #[must_use]
    pub const fn life(self) -> u32 {
        self.life
    }

    /// Whether this stands for all unlisted lives.
    #[must_use]
    pub const fn is_unlisted(self) -> bool {
        self.life == UNLISTED
    }

    /// The encoded form, below 2^56.
    #[must_use]
    pub const fn number(self) -> u64 {
        (self.life as u64) << NODE_BITS | self.node.0 as u64
    }

    /// Decodes a writer; `None` if there is none with this number.
    #[must_use]
    pub(crate) fn from_number(number: u64) -> Option<Self> {
        let life = u32::try_from(number >> NODE_BITS).ok().filter(|life| *life <= UNLISTED)?;
        Some(Self { node: NodeId(number as u32), life })
    }
}

impl fmt::Display for Writer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.node)?;
        if self.life == 0 { Ok(()) } else { write!(f, "/{:x}", self.life) }
    }
}

/// In JSON, a first life is the number of its replica, and any other a text, because such numbers have too many digits for
/// some readers.
impl Serialize for Writer {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() && self.life > 0 {
            serializer.collect_str(self)
        } else {
            serializer.serialize_u64(self.number())
        }
    }
}

impl<'de> Deserialize<'de> for Writer {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Written {
            Number(u64),
            Text(String),
        }
        let written = match deserializer.is_human_readable() {
            true => Written::deserialize(deserializer)?,
            false => Written::Number(u64::deserialize(deserializer)?),
        };
        let writer = match written {
            Written::Number(number) => Self::from_number(number),
            Written::Text(text) => {
                text.strip_prefix('n').and_then(|text| text.split_once('/')).and_then(|(node, life)| {
                    let life = u32::from_str_radix(life, 16).ok().filter(|life| *life <= UNLISTED)?;
                    Some(Self { node: NodeId(node.parse().ok()?), life })
                })
            }
        };
        writer.ok_or_else(|| de::Error::custom("this is not a writer"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_writer_reads_back_and_that_of_an_old_stamp_is_its_replica() {
        // Members that join draw their numbers from all 32 bits.
        for writer in [
            Writer::first(NodeId(0x9ABC_DEF0)),
            Writer::new(NodeId(3), 1),
            Writer::new(NodeId(u32::MAX), UNLISTED - 1),
            Writer::unlisted(NodeId(0)),
        ] {
            assert_eq!(Writer::from_number(writer.number()), Some(writer));
            let bytes = postcard::to_vec(&writer).unwrap();
            assert_eq!(postcard::from_bytes::<Writer>(&bytes), Ok(writer));
            let text = serde_json::to_string(&writer).unwrap();
            assert_eq!(serde_json::from_str::<Writer>(&text).unwrap(), writer, "{text}");
        }
        assert_eq!(Writer::from_number(1 << 56), None);
        let old = postcard::to_vec(&NodeId(77_000_000)).unwrap();
        assert_eq!(postcard::from_bytes::<Writer>(&old), Ok(Writer::first(NodeId(77_000_000))));
    }
}
