//! The effects of a step are carried out, in order; what promises something waits for the disk.

use seedbed_contract::frame::{self, Header};
use seedbed_contract::reserved::Decoded;
use seedbed_contract::{Blob, CommandId, Data, Effect, Lane, NodeId, Protocol, Tag, Wire};

use super::disk::{BlobTask, Change, Write};
use super::gate::Promise;
use super::jobs::JobAdmission;
use super::lazy::LazyRecord;
use super::node::Node;
use crate::link::{Link, SendError};
use crate::store::pack::Caching;

/// Messages of one step are numbered within it by this many bits, as in the simulator.
pub(crate) const SENDS_BITS: u32 = 24;

impl<P: Protocol> Node<P> {
    pub(super) fn carry_out(&mut self, step: u64, is_from_peer: bool) {
        // Only the node that a client has asked keeps a new blob in the page cache. Replicas and repair would push out what
        // clients read, and fresh pages for them cost more CPU time than their writes.
        let caching = if is_from_peer { Caching::Bypass } else { Caching::Keep };
        let mut ordinal = step << SENDS_BITS;
        let mut has_asked_for_sync = false;
        while let Some(effect) = self.effects.pop_front() {
            match effect.decode() {
                Decoded::Write { part, record } if P::is_lazy(record) => self.write_lazily(part, record),
                Decoded::Write { part, record } => {
                    self.write_unsynced(step, part, Change::Append(encoded(record)))
                }
                Decoded::Sync => {
                    self.write_lazy_records(step);
                    self.gate.ask_for_sync();
                    has_asked_for_sync = true;
                }
                Decoded::SetAfterSync { timer } => self.set_after_sync(timer),
                Decoded::Halt { reason } => {
                    self.halted = Some(reason.into());
                    self.gate.drop_promises();
                    return self.effects.clear();
                }
                _ => match effect {
                    Effect::Send { to, durable, message, blob } => {
                        if durable && !self.gate.is_open() {
                            self.gate.hold(Promise::Send { to, ordinal, message, blob });
                        } else {
                            self.transmit(to, ordinal, message, blob);
                        }
                        ordinal += 1;
                    }
                    Effect::SetTimer { timer, after } => {
                        self.gate.cancel_timer(timer);
                        self.timers.set(timer, self.now + after);
                    }
                    Effect::CancelTimer { timer } => {
                        self.gate.cancel_timer(timer);
                        self.timers.cancel(timer);
                    }
                    // Notices are for observers, which have seen them.
                    Effect::Notify { .. } => {}
                    Effect::Reply { id, durable, reply } => {
                        if durable && !self.gate.is_open() {
                            self.gate.hold(Promise::Reply { id, reply });
                        } else {
                            self.answer(id, reply);
                        }
                    }
                    Effect::Persist { tag, record } if P::is_lazy(&record) => self.write_lazily(tag, &record),
                    Effect::Persist { tag, record } => {
                        self.write(step, tag, Change::Append(encoded(&record)))
                    }
                    Effect::Checkpoint { tag, records } => {
                        self.write(step, tag, Change::Replace(records.iter().map(encoded).collect()));
                    }
                    Effect::StoreBlob { tag, blob } => self.disk.blob(BlobTask::Store { tag, blob, caching }),
                    Effect::LoadBlob { tag, id } => self.disk.blob(BlobTask::Load { tag, id }),
                    Effect::DropBlob { id } => self.disk.blob(BlobTask::Drop { id }),
                    Effect::Run { job } => self.run(job),
                },
            }
        }
        // The disk was faster than the node's request, so it will report nothing more.
        if has_asked_for_sync && self.gate.is_open() {
            self.watch.watch.durable(step);
        }
    }

    fn set_after_sync(&mut self, timer: P::Timer) {
        self.gate.cancel_timer(timer);
        if self.gate.is_open() {
            self.timers.set(timer, self.now);
        } else {
            self.timers.cancel(timer);
            self.gate.hold_timer(timer);
        }
    }

    fn write(&mut self, step: u64, tag: Tag, change: Change) {
        self.write_unsynced(step, tag, change);
        self.gate.ask_for_sync();
    }

    /// Gives the disk a change for which no message or reply waits.
    fn write_unsynced(&mut self, step: u64, tag: Tag, change: Change) {
        self.write_lazy_records(step);
        self.counters.written += 1;
        let number = self.gate.write_unsynced(step);
        self.disk.write(Write { number, step, tag, change });
    }

    fn write_lazily(&mut self, tag: Tag, record: &P::Record) {
        self.lazy.push(LazyRecord { tag, bytes: encoded(record) }, self.now);
    }

    /// Gives the disk the lazy records that wait, as writes of this step.
    pub(super) fn write_lazy_records(&mut self, step: u64) {
        for LazyRecord { tag, bytes } in self.lazy.take() {
            let number = self.gate.write(step);
            self.disk.write(Write { number, step, tag, change: Change::AppendLazy(bytes) });
        }
    }

    /// What waited for writes that are durable now leaves the node.
    pub(super) fn keep_promises(&mut self) {
        while let Some(promise) = self.gate.release() {
            match promise {
                Promise::Send { to, ordinal, message, blob } => self.transmit(to, ordinal, message, blob),
                Promise::Reply { id, reply } => self.answer(id, reply),
            }
        }
        while let Some(timer) = self.gate.release_timer() {
            self.timers.set(timer, self.now);
        }
    }

    /// A message leaves the node.
    fn transmit(&mut self, to: NodeId, ordinal: u64, message: P::Message, blob: Option<Blob>) {
        if to == self.me {
            if self.own.len() < self.limits.inbox_max {
                self.counters.sent += 1;
                self.own.push_back((message, blob));
            } else {
                self.counters.overflowed += 1;
            }
            return;
        }
        let lane = message.lane();
        let longest = match lane {
            Lane::Control => self.limits.control_frame_max.0 as usize,
            Lane::Bulk => self.limits.bulk_frame_max.0 as usize,
        };
        let header = Header { protocol: self.protocol, life: self.life, ordinal };
        let mut fits = false;
        let sent = self.link.send(to, lane, &mut |out| {
            let start = out.len();
            fits = frame::encode_with(header, &message, blob.as_ref(), out).is_ok()
                && out.len() - start <= longest;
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

    fn answer(&mut self, id: CommandId, reply: P::Reply) {
        if let Some(asked) = self.asked.remove(&id) {
            self.counters.replies += 1;
            // Who asked may have given up.
            let _ = asked.send(Ok(reply));
        }
    }

    fn run(&mut self, job: P::Job) {
        let counters = &mut self.counters;
        *match self.jobs.ask(job, self.disk.for_job()) {
            JobAdmission::Taken => &mut counters.jobs,
            JobAdmission::Overflowed => &mut counters.jobs_overflowed,
            JobAdmission::Unknown => &mut counters.jobs_failed,
        } += 1;
    }
}

/// The initial room for a record, in bytes. Most records fit into it without asking for more.
const RECORD_ROOM: usize = 512;

/// A record as it goes to the disk.
///
/// # Panics
/// If it cannot be encoded: the protocol's type is wrong, and the life ends before anything is promised.
fn encoded(record: &impl Data) -> Vec<u8> {
    postcard::to_extend(record, Vec::with_capacity(RECORD_ROOM))
        .unwrap_or_else(|error| panic!("a record cannot be encoded: {error}"))
}
