//! A program with all commands of Seedbed for the algorithm in `algorithm.rs`, and for its rivals.

mod algorithm;

#[cfg(not(feature = "real"))]
use seedbed::cli;
#[cfg(feature = "real")]
use seedbed_real::cli;

type Protocol = WRAPPER<algorithm::MyAlgorithm>;

fn main() -> std::process::ExitCode {
    cli()
        .protocol::<Protocol>("my-algorithm")
        RIVALS
        .run()
}

/// A failure tells its story, and the command that replays it.
#[test]
fn all_checks_hold_under_random_faults() {
    seedbed::property_test::<Protocol>("my-algorithm", 100);
}
