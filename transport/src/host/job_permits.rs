//! Tells jobs until when they may have effects: see [`Protocol::job_permitted_until`].

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use seedbed_contract::{Protocol, Time};

use crate::clock::{Clock, since_boot};

/// The jobs that have a permit. A cancelled job stays until its thread ends, because it may need time to stop.
pub(super) struct JobPermits<P: Protocol>(Vec<Permit<P::Job>>);

struct Permit<J> {
    job: J,
    until: Time,
    /// The same time since the machine's start, which the job reads.
    shared: Weak<AtomicU64>,
}

impl<P: Protocol> JobPermits<P> {
    pub(super) const fn new() -> Self {
        Self(Vec::new())
    }

    /// Returns the value that a new job reads, if it needs a permit.
    pub(super) fn add(&mut self, job: &P::Job, state: &P, clock: &Clock) -> Option<Arc<AtomicU64>> {
        let until = state.job_permitted_until(job)?;
        let shared = Arc::new(AtomicU64::new(by_machine(until, clock)));
        self.0.push(Permit { job: job.clone(), until, shared: Arc::downgrade(&shared) });
        Some(shared)
    }

    pub(super) fn renew(&mut self, state: &P, clock: &Clock) {
        self.0.retain_mut(|permit| {
            let Some(shared) = permit.shared.upgrade() else { return false };
            if let Some(until) = state.job_permitted_until(&permit.job).filter(|until| *until > permit.until)
            {
                permit.until = until;
                shared.store(by_machine(until, clock), Ordering::Relaxed);
            }
            true
        });
    }
}

/// Converts a time of the node's steady clock. One that has passed becomes 0.
fn by_machine(time: Time, clock: &Clock) -> u64 {
    // In this order, a pause between the two readings can only make the result earlier.
    let machine = since_boot();
    let left = time.since(clock.steady());
    if left.is_zero() { 0 } else { machine + left.as_nanos() }
}
