//! The send queues of one lane of one peer. Each service has a queue of *runs*: buffers of whole frames, which the writer takes whole.
//!
//! A channel of messages would cost four times as much per message, and one write per message fifty times. A long run is never copied to
//! the end of another.

use std::collections::VecDeque;
use std::mem;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;

use super::frame_head;

const MERGED_FRAME_BYTES_MAX: usize = 64 << 10;
const SPARE_BUFFER_CAPACITY_MAX: usize = 2 << 20;

#[derive(Debug, Default)]
pub(super) struct Outbox {
    queues: Mutex<Queues>,
    queued_bytes: AtomicUsize,
    is_open: AtomicBool,
    /// Wakes the writer when it may have something to send: queued frames, grants or other link frames.
    pub(super) wake_writer: Notify,
}

#[derive(Debug, Default)]
pub(super) struct Queues {
    /// One queue per service. A service keeps its index as long as the connection lasts.
    queues: Vec<Queue>,
    spare: Vec<u8>,
    /// When the last connection began or ended.
    changed_at: Option<Instant>,
}

#[derive(Debug)]
struct Queue {
    service: u16,
    runs: VecDeque<Vec<u8>>,
    /// This queue's share of [`Outbox::queued_bytes`].
    bytes: usize,
    /// The start of the current stall, during which bytes are queued and none are sent.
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

    pub(super) fn time_since_open_or_close(&self) -> Duration {
        self.lock().changed_at.map_or(Duration::MAX, |moment| moment.elapsed())
    }

    /// The longest time for which a service has had bytes waiting, and none leaving.
    pub(super) fn longest_stall(&self) -> Option<Duration> {
        self.lock().queues.iter().filter_map(|queue| queue.stuck_since).min().map(|moment| moment.elapsed())
    }

    /// Starts to accept frames, because a connection has begun.
    pub(super) fn open(&self) {
        let mut queue = self.lock();
        queue.changed_at = Some(Instant::now());
        self.is_open.store(true, Relaxed);
    }

    /// Stops accepting frames and drops the queued ones, because the connection has ended. Returns how many bytes were lost.
    pub(super) fn close(&self) -> usize {
        let mut queue = self.lock();
        self.is_open.store(false, Relaxed);
        *queue = Queues { changed_at: Some(Instant::now()), ..Queues::default() };
        self.queued_bytes.swap(0, Relaxed)
    }

    /// Moves `frames` to the end of their queues. Returns false if there is no connection. `frames` is left empty in any case.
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

    /// Subtracts `bytes` that are being sent from the backlog of the queue at `index`.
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

    /// Replaces `run`, a buffer of sent frames, with the next buffer of the queue at `index`. Returns false if that queue is empty.
    pub(super) fn take_frame_run(&mut self, index: usize, run: &mut Vec<u8>) -> bool {
        let Some(next) = self.queues[index].runs.pop_front() else { return false };
        let mut spare = mem::replace(run, next);
        if (self.spare.capacity()..=SPARE_BUFFER_CAPACITY_MAX).contains(&spare.capacity()) {
            spare.clear();
            self.spare = spare;
        }
        true
    }

    fn push(&mut self, frames: &mut Vec<u8>) {
        let mut at = 0;
        while let Some(frame_head::FrameHead { service, .. }) = frames.get(at..).and_then(frame_head::parse) {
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
                Some(last) if last.len() + size <= MERGED_FRAME_BYTES_MAX => {
                    last.extend_from_slice(&frames[at..at + size])
                }
                _ if may_move => queue.runs.push_back(mem::replace(frames, mem::take(&mut self.spare))),
                _ => queue.runs.push_back(frames[at..at + size].to_vec()),
            }
            at += size;
        }
    }
}
