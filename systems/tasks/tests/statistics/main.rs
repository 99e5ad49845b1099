//! Statistics of the scheduler that take too long for `tests/quick`.

#[expect(dead_code, reason = "the quick tests use the rest")]
#[path = "../../../../tests/quick/ground.rs"]
mod ground;

#[path = "../../../../tests/quick/scheduler/bench.rs"]
mod bench;
mod queueing;
