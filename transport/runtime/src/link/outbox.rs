//! What waits to leave for one lane of one peer: a queue for each service, with runs of frames that the writer takes whole.
//!
//! A channel of messages costs four times as much per message, and one write per message fifty times. What is long is
//! never copied after something else.

use std::collections::VecDeque;
use std::mem;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::frame_head;

/// Runs are joined up to this length, in bytes.
const MERGED_RUN_MAX: usize = 64 << 10;
/// More room than this is given back to the system, in bytes.
const SPARE_CAPACITY_MAX: usize = 2 << 20;

#[derive(Debug, Default)]
pub(super) struct Outbox {
    queues: Mutex<Queues>,
    /// Bytes that have come in and have not been written yet.
    queued_bytes: AtomicUsize,
    is_open: AtomicBool,
    /// Rings for whoever writes: there are bytes, credits, or something else to say.
    pub(super) wake_writer: Notify,
}

#[derive(Debug, Default)]
pub(super) struct Queues {
    /// A service keeps its place as long as the connection lasts.
    queues: Vec<Queue>,
    /// Room for the next run.
    spare: Vec<u8>,
    /// When the last connection began or ended.
    changed_at: Option<Instant>,
}

#[derive(Debug)]
struct Queue {
    service: u16,
    /// Each holds whole frames.
    runs: VecDeque<Vec<u8>>,
    /// Its part of [`Outbox::queued_bytes`].
    bytes: usize,
    /// Since when bytes wait and none leave.
    stuck_since: Option<Instant>,
}

impl Outbox {
    pub(super) fn is_open(&self) -> bool {
        self.is_open.load(Relaxed)
    }

    pub(super) fn queued_bytes(&self) -> usize {
        self.queued_bytes.load(Relaxed)
    }

    pub(super) fn queued_bytes_of(&self, service: u16) -> usize {
        self.lock().queues.iter().find(|queue| queue.service == service).map_or(0, |queue| queue.bytes)
    }

    /// How long it has been open, or closed.
    pub(super) fn unchanged_for(&self) -> Duration {
        self.lock().changed_at.map_or(Duration::MAX, |moment| moment.elapsed())
    }

    /// The longest time for which a service has had bytes waiting, and none leaving.
    pub(super) fn stuck_for(&self) -> Option<Duration> {
        self.lock().queues.iter().filter_map(|queue| queue.stuck_since).min().map(|moment| moment.elapsed())
    }

    /// A connection is there.
    pub(super) fn open(&self) {
        let mut queue = self.lock();
        queue.changed_at = Some(Instant::now());
        self.is_open.store(true, Relaxed);
    }

    /// The connection is gone, and what waited with it. Returns how many bytes were lost.
    pub(super) fn close(&self) -> usize {
        let mut queue = self.lock();
        self.is_open.store(false, Relaxed);
        *queue = Queues { changed_at: Some(Instant::now()), ..Queues::default() };
        self.queued_bytes.swap(0, Relaxed)
    }

    /// Moves `frames` after what waits. False if there is no connection; `frames` is empty in any case.
    pub(super) fn push(&self, frames: &mut Vec<u8>) -> bool {
        let mut queue = self.lock();
        let is_open = self.is_open.load(Relaxed);
        if is_open {
            self.queued_bytes.fetch_add(frames.len(), Relaxed);
            queue.push(frames);
            self.wake_writer.notify_one();
        }
        frames.clear();
        is_open
    }

    /// Notes that `bytes` of the bytes taken from the queue at `index` are leaving.
    pub(super) fn record_written(&self, index: usize, bytes: usize) {
        let queue = &mut self.lock().queues[index];
        queue.bytes -= bytes;
        queue.stuck_since = (queue.bytes > 0).then(Instant::now);
        self.queued_bytes.fetch_sub(bytes, Relaxed);
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queues {
    pub(super) fn services(&self) -> impl Iterator<Item = u16> {
        self.queues.iter().map(|queue| queue.service)
    }

    /// Exchanges a run that has left for the next one of the queue at this place, if there is one.
    pub(super) fn take_run(&mut self, index: usize, run: &mut Vec<u8>) -> bool {
        let Some(next) = self.queues[index].runs.pop_front() else { return false };
        let mut spare = mem::replace(run, next);
        if (self.spare.capacity()..=SPARE_CAPACITY_MAX).contains(&spare.capacity()) {
            spare.clear();
            self.spare = spare;
        }
        true
    }

    fn push(&mut self, frames: &mut Vec<u8>) {
        let mut at = 0;
        while let Some(frame_head::Head { service, .. }) = frames.get(at..).and_then(frame_head::parse) {
            let heads = frame_head::parse_all(&frames[at..]).take_while(|head| head.service == service);
            let size: usize = heads.map(|head| head.size).sum();
            assert!(size > 0, "the link accepts only whole frames");
            let known = self.services().position(|other| other == service);
            let index = known.unwrap_or_else(|| {
                self.queues.push(Queue { service, runs: VecDeque::new(), bytes: 0, stuck_since: None });
                self.queues.len() - 1
            });
            let queue = &mut self.queues[index];
            queue.bytes += size;
            queue.stuck_since.get_or_insert_with(Instant::now);
            // A run that has to wait must not keep a buffer of many times its size.
            let may_move = size == frames.len() && (queue.runs.is_empty() || frames.capacity() <= 2 * size);
            match queue.runs.back_mut() {
                Some(last) if last.len() + size <= MERGED_RUN_MAX => {
                    last.extend_from_slice(&frames[at..at + size])
                }
                _ if may_move => queue.runs.push_back(mem::replace(frames, mem::take(&mut self.spare))),
                _ => queue.runs.push_back(frames[at..at + size].to_vec()),
            }
            at += size;
        }
    }
}
