//! The format of a log entry: a header of 40 bytes, then the payload, padded to a multiple of eight bytes.
//!
//! ```text
//!  0  u32  CRC32C of all that follows, up to the end of the payload
//!  4  u32  length of the payload
//!  8  u64  salt of the segment
//! 16  u64  sequence number, counted through all segments
//! 24  u64  sequence number up to which the log was durable when the entry was written
//! 32  u32  tag
//! 36  u32  kind
//! 40       payload
//! ```

use seedbed_contract::Tag;

pub(super) const HEADER_SIZE: usize = 40;
pub(super) const ALIGNMENT: usize = 8;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum EntryKind {
    Record,
    /// A whole checkpoint, whose records replace all earlier records of the tag.
    Checkpoint,
    Batch,
    /// The first part of a checkpoint of several entries. The checkpoint takes effect only with its last part.
    FirstPart,
    MiddlePart,
    LastPart,
    /// A marker without payload, which says that all entries before it are durable. The next entry overwrites it.
    SyncMark,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Entry<'a> {
    pub(super) sequence: u64,
    pub(super) synced: u64,
    pub(super) tag: Tag,
    pub(super) kind: EntryKind,
    pub(super) payload: &'a [u8],
}

impl<'a> Entry<'a> {
    /// Appends the encoded entry, with its checksum and padding, to `out`.
    pub(super) fn encode(&self, salt: u64, out: &mut Vec<u8>) {
        let start = out.len();
        let kind: u32 = match self.kind {
            EntryKind::Record => 1,
            EntryKind::Checkpoint => 2,
            EntryKind::SyncMark => 3,
            EntryKind::Batch => 4,
            EntryKind::FirstPart => 5,
            EntryKind::MiddlePart => 6,
            EntryKind::LastPart => 7,
        };
        out.extend_from_slice(&[0; 4]);
        out.extend_from_slice(&(self.payload.len() as u32).to_le_bytes());
        out.extend_from_slice(&salt.to_le_bytes());
        out.extend_from_slice(&self.sequence.to_le_bytes());
        out.extend_from_slice(&self.synced.to_le_bytes());
        out.extend_from_slice(&self.tag.0.to_le_bytes());
        out.extend_from_slice(&kind.to_le_bytes());
        out.extend_from_slice(self.payload);
        let checksum = crc32c::crc32c(&out[start + 4..]);
        out[start..start + 4].copy_from_slice(&checksum.to_le_bytes());
        out.resize(start + padded_size(self.payload.len()) as usize, 0);
    }

    /// Decodes the entry at the start of `bytes`, if it is complete, has a valid checksum, and has this segment's salt.
    pub(super) fn decode(bytes: &'a [u8], salt: u64) -> Option<Self> {
        let header = bytes.get(..HEADER_SIZE)?;
        if u64_at(header, 8) != salt {
            return None;
        }
        let length = u32_at(header, 4) as usize;
        let end = HEADER_SIZE.checked_add(length)?;
        let checked = bytes.get(4..end)?;
        if crc32c::crc32c(checked) != u32_at(header, 0) {
            return None;
        }
        let kind = match u32_at(header, 36) {
            1 => EntryKind::Record,
            2 => EntryKind::Checkpoint,
            3 => EntryKind::SyncMark,
            4 => EntryKind::Batch,
            5 => EntryKind::FirstPart,
            6 => EntryKind::MiddlePart,
            7 => EntryKind::LastPart,
            _ => return None,
        };
        Some(Self {
            sequence: u64_at(header, 16),
            synced: u64_at(header, 24),
            tag: Tag(u32_at(header, 32)),
            kind,
            payload: &bytes[HEADER_SIZE..end],
        })
    }

    pub(super) fn size(&self) -> u64 {
        padded_size(self.payload.len())
    }
}

/// Returns the bytes that an entry with a payload of this length takes, with its header and padding.
pub(super) const fn padded_size(payload: usize) -> u64 {
    (HEADER_SIZE + payload).next_multiple_of(ALIGNMENT) as u64
}

/// Returns the padded size of the entry with this header, if it has this segment's salt.
pub(super) fn size_from_header(header: &[u8], salt: u64) -> Option<u64> {
    (u64_at(header, 8) == salt).then(|| padded_size(u32_at(header, 4) as usize))
}

/// Encodes several records as one payload, each after its length.
pub(super) fn encode_records(records: &[Vec<u8>]) -> Vec<u8> {
    let mut encoded = Vec::with_capacity(encoded_length(records));
    for record in records {
        encoded.extend_from_slice(&(record.len() as u32).to_le_bytes());
        encoded.extend_from_slice(record);
    }
    encoded
}

pub(super) fn encoded_length(records: &[Vec<u8>]) -> usize {
    records.iter().map(|record| 4 + record.len()).sum()
}

/// Decodes a payload of [`encode_records`]. Returns `None` if it is malformed.
pub(super) fn decode_records(mut encoded: &[u8]) -> Option<Vec<Vec<u8>>> {
    let mut records = Vec::new();
    while !encoded.is_empty() {
        let (length, rest) = encoded.split_first_chunk::<4>()?;
        let (record, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        records.push(record.to_vec());
        encoded = rest;
    }
    Some(records)
}

pub(super) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    bytes[at..].first_chunk().copied().map_or(0, u64::from_le_bytes)
}

pub(super) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    bytes[at..].first_chunk().copied().map_or(0, u32::from_le_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(payload: &[u8]) -> Entry<'_> {
        Entry { sequence: 7, synced: 5, tag: Tag(3), kind: EntryKind::Record, payload }
    }

    #[test]
    fn the_bytes_of_an_entry_stay_as_they_are() {
        let mut bytes = Vec::new();
        entry(b"abc").encode(0x0102_0304_0506_0708, &mut bytes);
        assert_eq!(bytes.len(), 48);
        assert_eq!(&bytes[4..16], [3, 0, 0, 0, 8, 7, 6, 5, 4, 3, 2, 1]);
        assert_eq!(&bytes[16..40], [7, 0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 1, 0, 0, 0]);
        assert_eq!(&bytes[40..], b"abc\0\0\0\0\0");
        // RFC 3720, B.4: the checksum is CRC32C.
        assert_eq!(crc32c::crc32c(&[0; 32]), 0x8a91_36aa);
    }

    #[test]
    fn every_flipped_bit_is_seen_and_so_is_another_salt() {
        let mut bytes = Vec::new();
        entry(b"abcdefgh").encode(9, &mut bytes);
        assert_eq!(Entry::decode(&bytes, 9).map(|entry| entry.payload), Some(&b"abcdefgh"[..]));
        assert!(Entry::decode(&bytes, 8).is_none());
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(Entry::decode(&flipped, 9).is_none(), "bit {bit}");
        }
        for length in 0..bytes.len() {
            assert!(Entry::decode(&bytes[..length], 9).is_none());
        }
    }

    #[test]
    fn a_checkpoint_is_read_as_it_was_written() {
        let records = vec![b"one".to_vec(), Vec::new(), vec![0; 300]];
        let encoded = encode_records(&records);
        assert_eq!(encoded.len(), encoded_length(&records));
        assert_eq!(decode_records(&encoded), Some(records));
        assert_eq!(decode_records(&encoded[..encoded.len() - 1]), None);
    }
}
