//! Runs a property on drawn cases, and counts the situations that they reach.
//!
//! A property says nothing about a situation that no case reaches. So each property names the situations that it is meant
//! for, and fails if one of them is rare. `--nocapture` prints the counts.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};

/// Each required situation must occur in one in N cases, so that finding a mistake takes no lucky seed.
const RAREST: u32 = 100;

/// The situations that occurred in one case, each described by a few words.
pub(crate) type Situations = BTreeSet<&'static str>;

/// The same cases every time: `cases` of them, or as many as `PROPTEST_CASES` says. `PROPTEST_RNG_SEED` draws others.
pub(crate) fn config(cases: u32) -> ProptestConfig {
    let usual = ProptestConfig::default();
    ProptestConfig {
        cases: if std::env::var_os("PROPTEST_CASES").is_some() { usual.cases } else { cases },
        rng_seed: if has_own_seed() { usual.rng_seed } else { RngSeed::Fixed(1) },
        failure_persistence: None,
        ..usual
    }
}

fn has_own_seed() -> bool {
    std::env::var_os("PROPTEST_RNG_SEED").is_some()
}

/// Panics with the shrunk case if the property fails, or if a required situation is rare.
#[track_caller]
pub(crate) fn check_cases<S: Strategy>(
    cases: u32,
    strategy: S,
    required: &[&'static str],
    property: impl Fn(S::Value) -> Result<Situations, TestCaseError>,
) {
    let config = config(cases);
    let cases = config.cases;
    let counts = RefCell::new(required.iter().map(|&situation| (situation, 0)).collect::<BTreeMap<_, u32>>());
    let result = TestRunner::new(config).run(&strategy, |case| {
        for situation in property(case)? {
            counts.borrow_mut().entry(situation).and_modify(|count| *count += 1);
        }
        Ok(())
    });
    if let Err(failure) = result {
        panic!("{failure}");
    }
    let mut counts = counts.into_inner();
    println!("of {cases} cases: {counts:#?}");
    counts.retain(|_, count| *count < cases.div_ceil(RAREST));
    // Another seed may miss a rare situation by chance, which is no fault of the protocol.
    assert!(
        counts.is_empty() || has_own_seed(),
        "too few of {cases} cases reach these situations: {counts:#?}"
    );
}
