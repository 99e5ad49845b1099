//! The configuration of the property tests in this module.

use proptest::prelude::ProptestConfig;
use proptest::test_runner::RngSeed;

/// The default number of cases in proptest.
const UNTOLD: u32 = 256;

/// The same cases in every run: `usual` cases, or as many as `PROPTEST_CASES` says. `.ci/run` adds up the
/// usual numbers: all properties of this module together have at least ten thousand.
pub(super) fn cases(usual: u32) -> ProptestConfig {
    let config = ProptestConfig::default();
    let cases = if config.cases == UNTOLD { usual } else { config.cases };
    ProptestConfig { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..config }
}
