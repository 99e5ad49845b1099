//! The effects of a node: everything that a step can ask for.

use serde::{Deserialize, Serialize};

use super::{Blob, BlobId, CommandId, Duration, NodeId, Protocol, Tag};

/// Everything that a step can ask for. A protocol does not make effects itself: it calls the methods of
/// [`Context`](super::Context).
///
/// Effects are carried out in order. A message or reply marked `durable` waits until all earlier records of
/// the node are on disk, so that the node promises nothing that it could forget in a crash.
///
/// The type parameters are the protocol's message, timer, reply, record, notice and job: see [`EffectOf`].
// Recordings hold fingerprints of encoded effects, so variants are only appended.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Effect<M, T, A, R, N, J> {
    /// Sends a message, and perhaps a blob attached.
    Send {
        /// The receiver. A node may send to itself.
        to: NodeId,
        /// If true, the message waits until all earlier records are on disk.
        durable: bool,
        /// The message.
        message: M,
        /// The blob to send with the message.
        blob: Option<Blob>,
    },
    /// Sets a timer, in place of an earlier one with the same name.
    SetTimer {
        /// The name of the timer.
        timer: T,
        /// The time until it fires, by the node's own clock.
        after: Duration,
    },
    /// Cancels a timer, if it is set.
    CancelTimer {
        /// The name of the timer.
        timer: T,
    },
    /// Appends a record to the log, and syncs it.
    Persist {
        /// The part of the log to which the record belongs.
        tag: Tag,
        /// The record.
        record: R,
    },
    /// Replaces all records of one part of the log, usually by fewer ones. After a crash, the log has either
    /// all old records or all new ones.
    Checkpoint {
        /// The part of the log to replace.
        tag: Tag,
        /// The new records.
        records: Vec<R>,
    },
    /// Replies to a command.
    Reply {
        /// The number of the command.
        id: CommandId,
        /// If true, the reply waits until all earlier records are on disk.
        durable: bool,
        /// The reply.
        reply: A,
    },
    /// Reports an event to observers, and to an embedding protocol.
    Notify {
        /// The event.
        notice: N,
    },
    /// Stores a blob under its hash. The result comes as a [`BlobInput`](super::BlobInput).
    StoreBlob {
        /// The protocol that asks. The [`BlobInput`](super::BlobInput) repeats it.
        tag: Tag,
        /// The blob.
        blob: Blob,
    },
    /// Loads a blob. It comes as a [`BlobInput`](super::BlobInput).
    LoadBlob {
        /// The protocol that asks. The [`BlobInput`](super::BlobInput) repeats it.
        tag: Tag,
        /// The hash of the blob.
        id: BlobId,
    },
    /// Deletes a blob, if the node has stored it.
    DropBlob {
        /// The hash of the blob.
        id: BlobId,
    },
    /// Runs a job outside the step. Its outcome comes as [`Input::Ran`](super::Input::Ran).
    Run {
        /// The job.
        job: J,
    },
    /// Appends a record to the log without a sync.
    Write {
        /// The part of the log to which the record belongs.
        part: Tag,
        /// The record.
        record: R,
    },
    /// Syncs all earlier records.
    Sync,
    /// Sets a timer that fires when all earlier records are on disk. A [`Sync`](Self::Sync) comes before it.
    SetAfterSync {
        /// The name of the timer.
        timer: T,
    },
    /// Ends the node's process. Later effects of the step do not happen.
    Halt {
        /// Why the node cannot continue.
        reason: String,
    },
}

/// The [`Effect`] of a protocol.
pub type EffectOf<P> = Effect<
    <P as Protocol>::Message,
    <P as Protocol>::Timer,
    <P as Protocol>::Reply,
    <P as Protocol>::Record,
    <P as Protocol>::Notice,
    <P as Protocol>::Job,
>;
