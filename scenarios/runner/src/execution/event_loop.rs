//! Lets a small crate compile the event loop of a protocol, so that only this crate needs full optimisation.
//!
//! The compiler does not instantiate a generic function with `#[inline(never)]` again if a dependency has that instance. Rust does not
//! promise this. If it stops, each crate compiles the same source for itself: runs get slower, and their results stay the same.

use seedbed_contract::{Subject, Time};
use seedbed_sim::Watch;

use super::run::Run;

type UntilFn<P> = fn(&mut Run<'_, P>, Time, &mut Option<&mut dyn Watch<P>>);

/// A marker whose public static makes its crate compile `Run::until` for `P`. Crates that depend on that crate use its copy.
pub struct EventLoop<P: Subject> {
    _until: UntilFn<P>,
}

impl<P: Subject> EventLoop<P> {
    /// The value for a public static of this type.
    pub const COMPILED_HERE: Self = Self { _until: |run, limit, log| run.until(limit, log) };
}
