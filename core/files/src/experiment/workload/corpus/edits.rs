//! Generates the versions of one file: random bytes, and then random changes.

use seedbed_contract::settings::Bytes;
use seedbed_contract::{choice, settings};

/// Two versions are in memory at a time.
const SIZE_MAX: Bytes = Bytes(1 << 30);
/// Each run generates and cuts all versions.
const TOTAL_MAX: Bytes = Bytes(16 << 30);

settings! {
    /// A file of random bytes, and its later versions. The bytes and the places of the edits follow the seed of the run.
    pub struct Edits {
        /// Size of the first version.
        pub size: Bytes = Bytes(16 << 20), in Bytes(1)..=SIZE_MAX;
        /// Number of versions, with the first one.
        pub versions: u32 = 2, in 1..=10_000;
        /// Number of edits between a version and the next one. They do not overlap.
        pub count: u32 = 1, in 0..=1_000_000;
        /// Bytes in each edit.
        pub length: Bytes = Bytes(1), in Bytes(1)..=SIZE_MAX;
        /// What an edit does.
        pub kind: EditKind = EditKind::Insert;
    }
    verify = Edits::consistent;
}

choice! {
    /// What an edit does.
    pub enum EditKind {
        /// It adds random bytes at a random place, which shifts all later ones.
        Insert,
        /// It removes bytes at a random place, which shifts all later ones.
        Delete,
        /// It changes each of its bytes, at a random place.
        Overwrite,
        /// It adds random bytes at the end.
        Append,
    }
}

impl Edits {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        // Sizes are computed only once they are known not to overflow.
        let all_edits = u128::from(self.edited()) * u128::from(self.versions - 1);
        let size = u128::from(self.size.0);
        let is_too_short = match self.kind {
            EditKind::Insert | EditKind::Append if size + all_edits > SIZE_MAX.0.into() => {
                return Err(("length", format!("makes the last version larger than {SIZE_MAX}")));
            }
            EditKind::Insert | EditKind::Append => false,
            EditKind::Delete => all_edits > size,
            EditKind::Overwrite => self.versions > 1 && self.edited() > self.size.0,
        };
        if is_too_short {
            return Err(("length", "is too large: the edits need more bytes than the file has".into()));
        }
        match (1..=self.versions).map(|version| self.size_of(version)).sum::<u64>() <= TOTAL_MAX.0 {
            true => Ok(()),
            false => Err(("versions", format!("must not have more than {TOTAL_MAX} together"))),
        }
    }

    /// The bytes in all edits between two versions.
    fn edited(&self) -> u64 {
        u64::from(self.count) * self.length.0
    }

    /// The size of a version, from 1. It is the same in all runs.
    pub(crate) fn size_of(&self, version: u32) -> u64 {
        let edited = self.edited() * u64::from(version - 1);
        match self.kind {
            EditKind::Insert | EditKind::Append => self.size.0 + edited,
            EditKind::Delete => self.size.0 - edited,
            EditKind::Overwrite => self.size.0,
        }
    }

    pub(super) fn generate(&self, seed: u64) -> Versions {
        Versions { edits: self.clone(), seed, version: 0, bytes: Vec::new() }
    }
}

/// The versions of one run, one after another.
pub(super) struct Versions {
    edits: Edits,
    seed: u64,
    version: u32,
    bytes: Vec<u8>,
}

impl Versions {
    pub(super) fn next_version(&mut self) -> &[u8] {
        self.version += 1;
        let mut random = Randomness::new(self.seed, self.version);
        let mut next = Vec::with_capacity(self.edits.size_of(self.version) as usize);
        if self.version == 1 {
            random.append(&mut next, self.edits.size.0 as usize);
        } else {
            self.edit(&mut next, &mut random);
        }
        debug_assert_eq!(next.len() as u64, self.edits.size_of(self.version));
        self.bytes = next;
        &self.bytes
    }

    fn edit(&self, next: &mut Vec<u8>, random: &mut Randomness) {
        let Edits { count, length, kind, .. } = self.edits;
        let old = &self.bytes;
        let length = length.0 as usize;
        // The old bytes that each edit takes away.
        let consumed = if matches!(kind, EditKind::Delete | EditKind::Overwrite) { length } else { 0 };
        // Places count only the bytes that stay, so edits cannot overlap.
        let kept = old.len() - count as usize * consumed;
        let place = |_| if kind == EditKind::Append { kept } else { random.up_to(kept) };
        let mut places: Vec<usize> = (0..count).map(place).collect();
        places.sort_unstable();
        let mut copied = 0;
        for (before, place) in places.into_iter().enumerate() {
            let start = place + before * consumed;
            next.extend_from_slice(&old[copied..start]);
            copied = start + consumed;
            match kind {
                EditKind::Insert | EditKind::Append => random.append(next, length),
                EditKind::Overwrite => random.append_unlike(next, &old[start..copied]),
                EditKind::Delete => {}
            }
        }
        next.extend_from_slice(&old[copied..]);
    }
}

/// The random bytes of one version of one run.
struct Randomness(blake3::OutputReader);

impl Randomness {
    fn new(seed: u64, version: u32) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key("seedbed edits 1");
        Self(hasher.update(&seed.to_le_bytes()).update(&version.to_le_bytes()).finalize_xof())
    }

    /// From 0 to `highest`, with both.
    fn up_to(&mut self, highest: usize) -> usize {
        let mut word = [0; 8];
        self.0.fill(&mut word);
        ((u128::from(u64::from_le_bytes(word)) * (highest as u128 + 1)) >> u64::BITS) as usize
    }

    fn append(&mut self, bytes: &mut Vec<u8>, length: usize) {
        let start = bytes.len();
        bytes.resize(start + length, 0);
        self.0.fill(&mut bytes[start..]);
    }

    /// Appends a different byte for each old one. Otherwise, one in 256 edits of a single byte would change nothing.
    fn append_unlike(&mut self, bytes: &mut Vec<u8>, old: &[u8]) {
        let start = bytes.len();
        self.append(bytes, old.len());
        for (new, old) in bytes[start..].iter_mut().zip(old) {
            *new = old ^ (*new).max(1);
        }
    }
}
