//! Applies the effects of a step in order. Messages and replies that depend on writes wait until those are durable.

use seedbed_contract::encoded::why_not_encoded;
use seedbed_contract::frame::{self, Header};
use seedbed_contract::{Blob, CommandId, Data, Effect, Lane, NodeId, Protocol, Tag, Wire};

use super::disk::{BlobTask, LogChange, LogWrite};
use super::jobs::JobAdmission;
use super::lazy_records::LazyRecord;
use super::node::Node;
use super::sync_barrier::HeldOutput;
use crate::link::{Link, SendError};
use crate::store::pack::CacheMode;

/// The number of low bits of a message's ordinal that count the messages within a step, as in the simulator.
pub(crate) const SEND_INDEX_BITS: u32 = 24;

impl<P: Protocol> Node<P> {
    // Names an effect that the last arm would take.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub(super) fn apply_effects(&mut self, step: u64, is_from_peer: bool) {
        // Only the node that a client has asked keeps a new blob in the page cache. Replicas and repair would push out what
        // clients read, and fresh pages for them cost more CPU time than their writes.
        let caching = if is_from_peer { CacheMode::Bypass } else { CacheMode::Keep };
        let mut ordinal = step << SEND_INDEX_BITS;
        let mut has_requested_sync = false;
        while let Some(effect) = self.effects.pop_front() {
            match effect {
                Effect::Write { part, record } if P::is_lazy(&record) => self.buffer_lazy(part, &record),
                Effect::Write { part, record } => {
                    self.write_unsynced(step, part, LogChange::Append(encode_record(&record)))
                }
                Effect::Sync => {
                    self.write_lazy_records(step);
                    self.barrier.request_sync();
                    has_requested_sync = true;
                }
                Effect::SetAfterSync { timer } => self.set_timer_after_sync(timer),
                Effect::Halt { reason } => {
                    self.halt_reason = Some(reason);
                    self.barrier.drop_held_outputs();
                    return self.effects.clear();
                }
                Effect::Send { to, durable, message, blob } => {
                    if durable && !self.barrier.is_open() {
                        self.barrier.hold(HeldOutput::Send { to, ordinal, message, blob });
                    } else {
                        self.send_message(to, ordinal, message, blob);
                    }
                    ordinal += 1;
                }
                Effect::SetTimer { timer, after } => {
                    self.barrier.cancel_timer(timer);
                    self.timers.set(timer, self.now + after);
                }
                Effect::CancelTimer { timer } => {
                    self.barrier.cancel_timer(timer);
                    self.timers.cancel(timer);
                }
                // Notices are for observers, which have seen them.
                Effect::Notify { .. } => {}
                Effect::Reply { id, durable, reply } => {
                    if durable && !self.barrier.is_open() {
                        self.barrier.hold(HeldOutput::Reply { id, reply });
                    } else {
                        self.send_reply(id, reply);
                    }
                }
                Effect::Persist { tag, record } if P::is_lazy(&record) => self.buffer_lazy(tag, &record),
                Effect::Persist { tag, record } => {
                    self.write_synced(step, tag, LogChange::Append(encode_record(&record)))
                }
                Effect::Checkpoint { tag, records } => {
                    self.write_synced(
                        step,
                        tag,
                        LogChange::Checkpoint(records.iter().map(encode_record).collect()),
                    );
                }
                Effect::StoreBlob { tag, blob } => {
                    self.disk.submit_blob(BlobTask::Store { tag, blob, caching })
                }
                Effect::LoadBlob { tag, id } => self.disk.submit_blob(BlobTask::Load { tag, id }),
                Effect::DropBlob { id } => self.disk.submit_blob(BlobTask::Drop { id }),
                Effect::Run { job } => self.submit_job(job),
                _ => unreachable!("the engine knows each effect"),
            }
        }
        // The disk had synced everything before the node requested it, so no further report will come.
        if has_requested_sync && self.barrier.is_open() {
            self.watch.watch.durable(step);
        }
    }

    fn set_timer_after_sync(&mut self, timer: P::Timer) {
        self.barrier.cancel_timer(timer);
        if self.barrier.is_open() {
            self.timers.set(timer, self.now);
        } else {
            self.timers.cancel(timer);
            self.barrier.hold_timer(timer);
        }
    }

    fn write_synced(&mut self, step: u64, tag: Tag, change: LogChange) {
        self.write_unsynced(step, tag, change);
        self.barrier.request_sync();
    }

    /// Stages a write for which no message or reply waits, after the buffered lazy records.
    fn write_unsynced(&mut self, step: u64, tag: Tag, change: LogChange) {
        self.write_lazy_records(step);
        self.counters.written += 1;
        let number = self.barrier.add_unsynced_write(step);
        self.disk.stage_write(LogWrite { number, step, tag, change });
    }

    fn buffer_lazy(&mut self, tag: Tag, record: &P::Record) {
        self.lazy.push(LazyRecord { tag, bytes: encode_record(record) }, self.now);
    }

    pub(super) fn write_lazy_records(&mut self, step: u64) {
        for LazyRecord { tag, bytes } in self.lazy.take_all() {
            let number = self.barrier.add_write(step);
            self.disk.stage_write(LogWrite { number, step, tag, change: LogChange::AppendLazy(bytes) });
        }
    }

    /// Sends the held messages and replies, and sets the held timers, whose writes have become durable.
    pub(super) fn release_outputs(&mut self) {
        while let Some(output) = self.barrier.pop_ready_output() {
            match output {
                HeldOutput::Send { to, ordinal, message, blob } => {
                    self.send_message(to, ordinal, message, blob)
                }
                HeldOutput::Reply { id, reply } => self.send_reply(id, reply),
            }
        }
        while let Some(timer) = self.barrier.pop_ready_timer() {
            self.timers.set(timer, self.now);
        }
    }

    fn send_message(&mut self, to: NodeId, ordinal: u64, message: P::Message, blob: Option<Blob>) {
        if to == self.me {
            if self.loopback.len() < self.limits.inbox_max {
                self.counters.sent += 1;
                self.loopback.push_back((message, blob));
            } else {
                self.counters.overflowed += 1;
            }
            return;
        }
        let lane = message.lane();
        let frame_max = match lane {
            Lane::Control => self.limits.control_frame_max.0 as usize,
            Lane::Bulk => self.limits.bulk_frame_max.0 as usize,
        };
        let header = Header { protocol: self.protocol_id, life: self.life, ordinal };
        let mut fits = false;
        let sent = self.link.send(to, lane, &mut |out| {
            let start = out.len();
            fits = frame::encode_with(header, &message, blob.as_ref(), out).is_ok()
                && out.len() - start <= frame_max;
            if !fits {
                out.truncate(start);
            }
        });
        let counters = &mut self.counters;
        *match sent {
            Ok(()) if fits => &mut counters.sent,
            Ok(()) | Err(SendError::TooLong) => &mut counters.too_long,
            Err(SendError::Unconnected) => &mut counters.unconnected,
            Err(SendError::Full) => &mut counters.overflowed,
        } += 1;
    }

    fn send_reply(&mut self, id: CommandId, reply: P::Reply) {
        if let Some(client) = self.pending_replies.remove(&id) {
            self.counters.replies += 1;
            // The client may have stopped waiting.
            let _ = client.send(Ok(reply));
        }
    }

    fn submit_job(&mut self, job: P::Job) {
        let counters = &mut self.counters;
        let mut blobs = self.disk.blobs_for_job();
        blobs.permitted_until = self.jobs.permits.add(&job, &self.state, &self.clock);
        *match self.jobs.submit(job, blobs) {
            JobAdmission::Accepted => &mut counters.jobs,
            JobAdmission::QueueFull => &mut counters.jobs_overflowed,
            JobAdmission::NoService => &mut counters.jobs_failed,
        } += 1;
    }
}

/// The initial capacity of a record's buffer, in bytes. Most records fit without a reallocation.
const RECORD_CAPACITY: usize = 512;

/// Serialises a record for the disk.
///
/// # Panics
/// If it cannot be encoded: the protocol's type is wrong, and the life ends before anything is promised.
fn encode_record(record: &impl Data) -> Vec<u8> {
    postcard::serialize_with_flavor(record, Vec::with_capacity(RECORD_CAPACITY))
        .unwrap_or_else(|error| panic!("a record cannot be encoded: {}", why_not_encoded(&error)))
}
