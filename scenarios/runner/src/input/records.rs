//! The binary cache traces of libCacheSim, as text with the key of one request on each line.
//!
//! Only lcs has a mark at its beginning. The other forms are known by fields that must fit in every record. The layouts are
//! those of the readers in libCacheSim's folder `traceReader/customizedReader`. All numbers are little-endian.

use std::fmt::Write as _;
use std::io::{self, BufReader, Read};

use seedbed_contract::ordered::OrderedSet;

/// The number of bytes at the start of a file that tell whether it is a trace of records.
pub(super) const START: usize = 1 << 16;

const LCS_MARK: u64 = 0x1234_5678_9abc_def0;
const LCS_HEADER_BYTES: usize = 8_192;
/// The length of a record in the versions 1 to 8 of lcs.
const LCS_RECORD_BYTES: [usize; 8] = [24, 28, 36, 40, 44, 52, 68, 100];
/// Where a record of oracleGeneral has the number of the next request for its object.
const NEXT_AT: usize = 16;
/// The limit for the number of a next request. No published trace has N requests, and eight bytes of any text are a larger number.
const NEXT_MAX: i64 = 1 << 36;

/// Where the records of a trace have their keys.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    name: &'static str,
    header_bytes: usize,
    record_bytes: usize,
    key_at: usize,
    /// Whether a record can be of this form.
    fits: fn(&[u8]) -> bool,
}

const ORACLE_GENERAL: Layout = Layout {
    name: "oracleGeneral",
    header_bytes: 0,
    record_bytes: 24,
    key_at: 4,
    fits: |record| next_request(record).is_none_or(|next| (0..NEXT_MAX).contains(&next)),
};
/// A record of vscsi has a command of one byte, and then its version.
const VSCSI_1: Layout = Layout {
    name: "vscsi",
    header_bytes: 0,
    record_bytes: 32,
    key_at: 16,
    fits: |record| record[13] == 0 && record[15] == 1,
};
const VSCSI_2: Layout = Layout {
    name: "vscsi",
    header_bytes: 0,
    record_bytes: 40,
    key_at: 16,
    fits: |record| record[1] == 0 && record[3] == 2,
};

impl Layout {
    /// The layout of a file that begins so, if it is a binary trace.
    pub(super) fn of(start: &[u8]) -> Result<Option<Self>, String> {
        if start.len() >= 16 && number(start, 0) == LCS_MARK {
            return Self::lcs(number(start, 8)).map(Some);
        }
        let fits = |layout: &Self| {
            let mut records = start.chunks_exact(layout.record_bytes);
            records.len() > 0 && records.all(layout.fits)
        };
        let vscsi = [VSCSI_2, VSCSI_1].into_iter().find(fits);
        Ok(vscsi.or_else(|| Some(ORACLE_GENERAL).filter(|layout| fits(layout) && looks_ahead(start))))
    }

    fn lcs(version: u64) -> Result<Self, String> {
        let known = (1..).zip(LCS_RECORD_BYTES).find(|(known, _)| *known == version);
        let (_, record_bytes) = known.ok_or_else(|| {
            format!("is a trace in version {version} of lcs: expected 1 to {}", LCS_RECORD_BYTES.len())
        })?;
        Ok(Self { name: "lcs", header_bytes: LCS_HEADER_BYTES, record_bytes, key_at: 4, fits: |_| true })
    }

    /// The keys of a whole file, in at most `limit` bytes of text.
    pub(super) fn text(self, file: impl Read, limit: u64) -> Result<String, String> {
        let Self { name, header_bytes, record_bytes, key_at, fits } = self;
        let mut file = BufReader::new(file);
        let mut record = Vec::new();
        let mut read = |record: &mut Vec<u8>, bytes: usize| {
            record.clear();
            let read = file.by_ref().take(bytes as u64).read_to_end(record);
            read.map_err(|error: io::Error| format!("cannot be read: {error}"))
        };
        if read(&mut record, header_bytes)? < header_bytes {
            return Err(format!("begins as a trace in {name}, and ends within its header"));
        }
        let mut text = format!("# The keys of a binary trace in {name}.\n");
        let mut count = 0u64;
        while read(&mut record, record_bytes)? > 0 {
            count += 1;
            if record.len() < record_bytes {
                return Err(format!(
                    "begins as a trace in {name}, and ends within record {count}: cut it to a multiple of {record_bytes} bytes"
                ));
            }
            if !fits(&record) {
                return Err(format!("begins as a trace in {name}, but record {count} is not of that form"));
            }
            // A string takes whatever is written to it.
            let _ = writeln!(text, "{}", number(&record, key_at));
            if text.len() as u64 > limit {
                let bytes = header_bytes as u64 + (count - 1) * record_bytes as u64;
                return Err(format!(
                    "has more than {} MiB of keys as text: take at most its first {bytes} bytes after unpacking",
                    limit >> 20
                ));
            }
        }
        Ok(text)
    }
}

fn number(bytes: &[u8], at: usize) -> u64 {
    bytes[at..].first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes))
}

/// The number of the next request for the object of a record, unless it has one of the marks for "never" and "unknown".
fn next_request(record: &[u8]) -> Option<i64> {
    Some(number(record, NEXT_AT).cast_signed()).filter(|next| ![-2, -1, 0, i64::MAX].contains(next))
}

/// Whether each record names a later request, and no two name the same. Records of another length fail here.
fn looks_ahead(start: &[u8]) -> bool {
    let records = start.chunks_exact(ORACLE_GENERAL.record_bytes);
    let mut named = OrderedSet::new();
    let is_new = |(record, place): (&[u8], i64)| {
        next_request(record).is_none_or(|next| next > place && named.insert(next))
    };
    let has_keys = records.clone().any(|record| number(record, ORACLE_GENERAL.key_at) != 0);
    has_keys && records.zip(0..).all(is_new)
}
