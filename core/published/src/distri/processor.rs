//! A single processor, which does its work in order. Each piece of work keeps it busy for some time.
//!
//! Each piece is a job on the CPU of the node, so it takes less time on a faster one.

use std::collections::VecDeque;

use seedbed_contract::Duration;
use serde::Serialize;

use super::Cx;

/// The queue of work, each piece with its CPU time. The processor is busy with the first one.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Processor<T> {
    work: VecDeque<(T, Duration)>,
}

/// The maximum length of the queue. Any more work is lost.
const WORK_MAX: usize = 1 << 20;

impl<T> Processor<T> {
    pub(super) const fn new() -> Self {
        Self { work: VecDeque::new() }
    }

    /// Adds a piece of work that needs the CPU time `takes`. Returns whether the queue had room.
    pub(super) fn push(&mut self, piece: T, takes: Duration, cx: &mut Cx<'_>) -> bool {
        if self.work.len() >= WORK_MAX {
            return false;
        }
        self.work.push_back((piece, takes));
        if self.work.len() == 1 {
            cx.run(takes);
        }
        true
    }

    /// Removes the work that the processor has finished, and starts the next.
    pub(super) fn pop(&mut self, cx: &mut Cx<'_>) -> Option<T> {
        let (done, _) = self.work.pop_front()?;
        if let Some(&(_, takes)) = self.work.front() {
            cx.run(takes);
        }
        Some(done)
    }
}
