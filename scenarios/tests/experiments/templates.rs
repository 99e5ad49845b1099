//! The policies that `seedbed new --policy` writes in Rust, with their own tests and their scenarios.

use std::path::Path;

use seedbed::Check;
use seedbed::contract::policy::{Bench, Policy};
use seedbed_core_files::policy::ChunkerPolicy;
use seedbed_runner::registry::Registry;

fn ours() -> Registry {
    seedbed_full::protocols::built_in()
}

macro_rules! templates {
    ($($kind:ident in $path:literal,)*) => {$(
        #[path = $path]
        mod $kind;

        #[test]
        fn $kind() {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../framework/template/policy").join(stringify!($kind));
            let registry = |_| $kind::register(ours());
            Check::of_file(&folder.join("scenario.toml"), registry).quick().set("policy", "my-policy").seeds(0..2);
        }
    )*};
}

templates! {
    node in "../../../framework/template/policy/node/policy.rs",
    queue in "../../../framework/template/policy/queue/policy.rs",
    workflow in "../../../framework/template/policy/workflow/policy.rs",
    batch in "../../../framework/template/policy/batch/policy.rs",
    trust in "../../../framework/template/policy/trust/policy.rs",
    eviction in "../../../framework/template/policy/eviction/policy.rs",
    placement in "../../../framework/template/policy/placement/policy.rs",
    chunker in "../../../framework/template/policy/chunker/policy.rs",
    peer in "../../../framework/template/policy/peer/policy.rs",
    reconcile in "../../../framework/template/policy/reconcile/policy.rs",
    timeout in "../../../framework/template/policy/timeout/policy.rs",
}

/// `python/tests/test_chunkers.py` has the same bytes, and the same list.
#[test]
fn the_chunker_makes_the_cuts_of_the_one_in_python() {
    let policy = chunker::MyPolicy::new(&chunker::Params::default());
    let mut bench = Bench::of::<chunker::MyPolicy>(0);
    let content: Vec<u8> =
        (0..200_000_u64).map(|number| ((number * number).wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    let mut rest = content.as_slice();
    for length in include_str!("ram-cuts.txt").split_whitespace().map(|it| it.parse::<usize>().unwrap()) {
        assert_eq!(policy.cut(rest, &mut bench.context()), length);
        rest = &rest[length..];
    }
    assert!(rest.is_empty());
}
