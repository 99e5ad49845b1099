//! The chunkers that come with the store.

use seedbed_contract::policy::{Context, Decision, Definition, Policy};
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use serde::{Deserialize, Serialize};

use crate::CHUNK;
use crate::policy::ChunkerPolicy;

const SIZE_MIN: Bytes = Bytes(4 << 10);
/// The longest chunk of FastCDC is N times its `size`, and `size` is N times the shortest one.
const SPREAD: usize = 4;
const FASTCDC_SIZE_MAX: Bytes = Bytes((CHUNK / SPREAD) as u64);

pub(super) fn decision() -> Decision {
    Decision::new::<dyn ChunkerPolicy>("where a file is cut into chunks; by default, after each MiB")
        .with_ready_made(Definition::of::<dyn ChunkerPolicy, Fixed>())
        .with_ready_made(Definition::of::<dyn ChunkerPolicy, FastCdc>())
        .local()
}

settings! {
    /// Parameters of the chunker `fixed`.
    pub struct FixedParameters {
        /// The length of each chunk but the last.
        pub size: Bytes = Bytes(CHUNK as u64), in SIZE_MIN..=Bytes(CHUNK as u64);
    }
}

#[derive(Clone, Deserialize, Serialize)]
struct Fixed {
    size: usize,
}

impl Policy for Fixed {
    const NAME: &'static str = "fixed";
    const ABOUT: &'static str = "Chunks of equal length. An insertion changes all later ones.";
    type Params = FixedParameters;

    fn new(parameters: &FixedParameters) -> Self {
        Self { size: parameters.size.0 as usize }
    }
}

impl ChunkerPolicy for Fixed {
    fn cut(&self, data: &[u8], _: &mut Context<'_>) -> usize {
        self.size.min(data.len())
    }
}

settings! {
    /// Parameters of the chunker `fastcdc`.
    pub struct FastCdcParameters {
        /// The length that it aims at, a power of two. Chunks have from a quarter of it to four times as much.
        pub size: Bytes = FASTCDC_SIZE_MAX, in SIZE_MIN..=FASTCDC_SIZE_MAX;
    }
    verify = FastCdcParameters::consistent;
}

impl FastCdcParameters {
    /// The crate would round other sizes, and checks its bounds only in debug builds.
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match self.size.0.is_power_of_two() {
            true => Ok(()),
            false => Err(("size", "must be a power of two, such as 64KiB".into())),
        }
    }
}

/// Source: W. Xia and others, "The Design of Fast Content-Defined Chunking for Data Deduplication Based Storage Systems",
/// IEEE TPDS 31(9), 2020. This is normalisation level 1, with the unseeded table.
#[derive(Clone, Deserialize, Serialize)]
struct FastCdc {
    size: usize,
}

impl Policy for FastCdc {
    const NAME: &'static str = "fastcdc";
    const ABOUT: &'static str =
        "Cuts where the content has a certain hash, so an insertion changes only nearby chunks.";
    type Params = FastCdcParameters;

    fn new(parameters: &FastCdcParameters) -> Self {
        Self { size: parameters.size.0 as usize }
    }
}

impl ChunkerPolicy for FastCdc {
    fn cut(&self, data: &[u8], _: &mut Context<'_>) -> usize {
        let chunker = fastcdc::v2020::FastCDC::new(data, self.size / SPREAD, self.size, self.size * SPREAD);
        let (_hash, end) = chunker.cut(0, data.len());
        end
    }
}
